/** gRPC on the port of the HTTP server. The first bytes of a connection, or its TLS handshake, tell which of them it is for. */
import type { Server as HttpServer } from "node:http";
import type { Socket } from "node:net";
import { Server as TlsServer } from "node:tls";

import { REQUEST_RECEIVE_MS_MAX } from "../../base/limits.ts";

/** The start of the HTTP/2 connection preface (RFC 9113 §3.4). No HTTP/1 request begins like this. */
const PREFACE = "PRI ";

/** @returns a function that ends the connections which have sent nothing yet. The HTTP server's `close` would wait for them */
export function sharePort(http: HttpServer, serve: (socket: Socket) => void): () => void {
  if (http instanceof TlsServer) {
    shareByAlpn(http, serve);
    return () => undefined;
  }
  const ofHttp = http.listeners("connection");
  const undecided = new Set<Socket>();
  let isClosing = false;
  http.removeAllListeners("connection").on("connection", (socket: Socket) => {
    const drop = (): void => void socket.destroy();
    if (isClosing) return drop();
    const timer = setTimeout(drop, REQUEST_RECEIVE_MS_MAX).unref();
    const forget = (): void => {
      clearTimeout(timer);
      undecided.delete(socket);
    };
    const decide = (): void => {
      const head: unknown = socket.read(PREFACE.length);
      if (!Buffer.isBuffer(head)) return;
      forget();
      socket.off("readable", decide).off("end", drop).unshift(head);
      if (head.toString() === PREFACE) serve(socket);
      else for (const listener of ofHttp) Reflect.apply(listener, http, [socket]);
    };
    undecided.add(socket);
    socket.on("error", drop).on("end", drop).once("close", forget).on("readable", decide);
  });
  return () => {
    isClosing = true;
    for (const socket of undecided) socket.destroy();
  };
}

/** Passes TLS connections that have negotiated `h2` to gRPC. Browsers offer both protocols, and the server chooses HTTP/1.1 for them. */
function shareByAlpn(https: TlsServer, serve: (socket: Socket) => void): void {
  const [ofHttp, ...others] = https.listeners("secureConnection");
  https.removeAllListeners("secureConnection").on("secureConnection", (socket) => {
    for (const listener of others) Reflect.apply(listener, https, [socket]);
    if (socket.alpnProtocol === "h2") serve(socket.on("error", () => undefined));
    else if (ofHttp !== undefined) Reflect.apply(ofHttp, https, [socket]);
  });
}
