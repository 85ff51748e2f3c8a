/** Lets a gRPC server listen on an address of any kind. */
import { once } from "node:events";
import net from "node:net";
import { createServer } from "node:tls";
import { listenPrivately, portFileOf } from "@baton/sdk/internal";
import { ServerCredentials, type Server } from "@grpc/grpc-js";
import { AppError } from "../../base/errors.ts";
import type { ServerTls } from "../server-tls.ts";

/**
 * Lets the server accept connections at an address.
 *
 * @param closing closes the listeners that this file opens. grpc-js closes its own listener at its shutdown
 * @returns the port, or 0 for an address that names a port file
 */
export async function bind(
  server: Server,
  address: string,
  tls: ServerTls | undefined,
  closing: AbortSignal,
): Promise<number> {
  const portFile = portFileOf(address);
  if (portFile !== undefined) {
    const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
    const listener = net.createServer((socket) => injector.injectConnection(socket));
    await listenPrivately(listener, portFile, closing);
    return 0;
  }
  if (tls !== undefined) {
    return listenWithTls(server, address, tls, closing).catch((error: unknown) => {
      throw error instanceof Error ? bindError(address, error) : error;
    });
  }
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  server.bindAsync(address, ServerCredentials.createInsecure(), (error, port) => {
    if (error === null) resolve(port);
    else reject(bindError(address, error));
  });
  return promise;
}

function bindError(address: string, error: Error): Error {
  if (!error.message.includes("EADDRINUSE")) return error;
  return new AppError(
    "address_in_use",
    `gRPC cannot listen on ${address}: another program uses this address. Stop it or choose another port.`,
    { address },
    { cause: error },
  );
}

/**
 * Accepts TLS connections, and hands them to grpc-js after the handshake. The library's own TLS listener does not report failed
 * handshakes, so the log could not say why a client cannot connect.
 *
 * @param address `host:port`, with an IPv6 host in brackets
 * @param closing ends the listener; open connections belong to the gRPC server
 * @returns the port
 */
async function listenWithTls(
  server: Server,
  address: string,
  tls: ServerTls,
  closing: AbortSignal,
): Promise<number> {
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const listener = createServer({ ...tls.options, ALPNProtocols: ["h2"] }, (socket) => {
    // Without a listener, a connection that breaks ends the process.
    socket.on("error", () => undefined);
    injector.injectConnection(socket);
  });
  tls.attach(listener, "gRPC");
  const at = address.lastIndexOf(":");
  const host = address.slice(0, at).replace(/^\[(.*)\]$/, "$1");
  await once(listener.listen({ host, port: Number(address.slice(at + 1)) }), "listening");
  const bound = listener.address();
  if (bound === null || typeof bound === "string") throw new Error("gRPC listens on no port");
  closing.addEventListener("abort", () => listener.close(), { once: true });
  return bound.port;
}
