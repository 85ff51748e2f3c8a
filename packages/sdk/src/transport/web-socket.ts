/** The bytes of a gRPC connection in a WebSocket (ADR 29). Clients and servers share this. */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";

import { trusted } from "../base/trusted.ts";
import { PLATFORM } from "../platform/platform.ts";

/** The path of the WebSocket, relative to the server's URL. */
export const TUNNEL_PATH = "/api/v1/grpc";
/** Each message carries one read of a socket, which has at most 256 KiB, so `maxPayload` is never reached. */
export const TUNNEL_OPTIONS = { maxPayload: 1_048_576, perMessageDeflate: false } as const;
const PAIR_MS_MAX = 10_000;
/** How long a closing WebSocket may flush. If the peer is gone, `ws` would keep the process alive for 30 s. */
const CLOSE_MS_MAX = 2_000;

/** The used part of the WebSocket of the package `ws`. It is declared here, so that users need not install that package's types. */
interface WebSocket {
  on(event: "message" | "close" | "error", listener: (data: Uint8Array) => void): unknown;
  send(data: Uint8Array, onSent: () => void): void;
  pause(): void;
  resume(): void;
  close(): void;
  terminate(): void;
}

/**
 * Two connected sockets: one for HTTP/2, and one for {@link carry}. Over any other stream, HTTP/2 knows no peer, and cannot let an idle
 * process end.
 */
export async function socketPair(): Promise<readonly [Socket, Socket]> {
  const signal = AbortSignal.timeout(PAIR_MS_MAX);
  // Without a secret, another process on this host could connect to the listener first, and get this connection's identity.
  const secret = randomUUID();
  const unauthenticated = new Set<Socket>();
  const listener = createServer({ noDelay: true }, (socket) => {
    unauthenticated.add(socket.on("error", () => undefined));
    socket.once("data", (data) => String(data) === secret && listener.emit("paired", socket));
  });
  // Prefer an abstract Unix socket: over TCP, a job costs a tenth more CPU time.
  const named = PLATFORM.hasAbstractSockets && { path: `\0baton-${randomUUID()}` };
  try {
    const own = named || { host: "127.0.0.1", port: 0 };
    await once(listener.listen({ ...own, exclusive: true }), "listening");
    const port = Number(Reflect.get(Object(listener.address()), "port"));
    const near = connect(named || { host: "127.0.0.1", port, noDelay: true });
    near.on("error", () => undefined).write(secret);
    const [far]: readonly [Socket] = trusted(await once(listener, "paired", { signal }));
    unauthenticated.delete(far);
    return [near, far.unref()];
  } finally {
    for (const socket of unauthenticated) socket.destroy();
    listener.close();
  }
}

/** Copies in both directions, with backpressure, until either side ends. */
export function carry(socket: Socket, webSocket: WebSocket): void {
  webSocket.on("message", (data) => socket.write(data) || socket.destroyed || webSocket.pause());
  socket.on("drain", () => webSocket.resume());
  socket.on("data", (data: Buffer) => {
    socket.pause();
    webSocket.send(data, () => socket.resume());
  });
  webSocket.on("error", () => socket.destroy());
  webSocket.on("close", () => socket.destroySoon());
  socket.once("close", () => {
    webSocket.close();
    setTimeout(() => webSocket.terminate(), CLOSE_MS_MAX).unref();
  });
}
