/** gRPC in a WebSocket, for proxies that pass only HTTP/1.1 (ADR 29). Each call inside is authenticated like any other. */
import { STATUS_CODES, type IncomingMessage, type Server } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

import { carry, socketPair, TUNNEL_OPTIONS } from "@baton/sdk/internal";
import { WebSocketServer } from "ws";

import { reasonOf } from "../../base/error-reason.ts";
import { tunnelledPort } from "../grpc/entrance-request.ts";
import { createHostCheck } from "./allowed-hosts.ts";

/** @param serve gets each connection, with the address of its peer, and the namespace by which a proxy has routed it */
export function acceptTunnels(
  http: Server,
  allowedHosts: readonly string[],
  serve: (socket: Socket, namespace: string | undefined) => void,
): void {
  const upgrades = new WebSocketServer({
    ...TUNNEL_OPTIONS,
    noServer: true,
    clientTracking: false,
  });
  const checkHost = createHostCheck(allowedHosts);
  const accept = async (request: IncomingMessage, outer: Duplex, head: Buffer): Promise<void> => {
    const { remoteAddress, remotePort } = request.socket;
    const [near, far] = await socketPair();
    const drop = (): void => [near, far].forEach((socket) => socket.destroy());
    if (outer.destroyed) return drop();
    outer.once("close", drop);
    upgrades.handleUpgrade(request, outer, head, (webSocket) => {
      outer.off("close", drop);
      carry(far, webSocket);
      const port = tunnelledPort(remotePort, request.headers);
      serve(
        Object.defineProperties(near, {
          remoteAddress: { value: remoteAddress },
          remotePort: { value: port },
        }),
        request.headers["baton-namespace"]?.toString(),
      );
    });
  };
  http.on("upgrade", (request, outer, head) => {
    outer.on("error", () => undefined);
    try {
      checkHost({ headers: request.headers, method: "GET", routeOptions: {} });
    } catch (error) {
      return refuseTunnel(outer, 403, reasonOf(error));
    }
    // Any web page can open a WebSocket to any origin. The browser would add its user's client certificate, and the page could act as that
    // user.
    if (request.headers.origin !== undefined)
      return refuseTunnel(outer, 403, "Web pages cannot use gRPC.");
    return void accept(request, outer, head).catch(() => refuseTunnel(outer, 503));
  });
}

/** Refuses the handshake of a WebSocket. @param reason sent to the client; given only if a retry would be refused too */
export function refuseTunnel(socket: Duplex, status: number, reason?: string): void {
  const told =
    reason === undefined ? "" : `baton-refusal: ${reason.replaceAll(/[^ -~]/g, "?")}\r\n`;
  socket
    .on("error", () => undefined)
    .end(
      `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${told}content-length: 0\r\nconnection: close\r\n\r\n`,
      () => socket.destroy(),
    );
}
