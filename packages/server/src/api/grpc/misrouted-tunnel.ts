/**
 * Ends a WebSocket that leads to the wrong installation. A proxy routes a WebSocket once, and keeps it when its routes are reloaded. A
 * client whose namespace has its home elsewhere would thus be refused until it restarts. The client gets a GOAWAY, so its open calls
 * finish and it connects again. Breaking the connection would leave the outcome of those calls unknown.
 */
import type { Socket } from "node:net";

import { ServerCredentials, type Server } from "@grpc/grpc-js";

const CHECK_INTERVAL_MS = 2_000;

/** @param isMisrouted can become true later, when the namespace gets its home */
export function serveUntilMisrouted(
  server: Server,
  socket: Socket,
  isMisrouted: () => boolean,
): void {
  // grpc-js can send a GOAWAY only to all connections of an injector, so each connection gets its own injector.
  const injector = server.createConnectionInjector(ServerCredentials.createInsecure());
  const end = (): void => {
    clearTimeout(timer);
    socket.off("close", end);
    injector.destroy();
  };
  const timer: NodeJS.Timeout = setTimeout(
    () => (isMisrouted() ? end() : timer.refresh()),
    CHECK_INTERVAL_MS,
  ).unref();
  injector.injectConnection(socket.once("close", end));
}
