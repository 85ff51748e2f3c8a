/**
 * A proxy routes a WebSocket once, and keeps it through a reload. A client at the wrong installation would thus be refused until its own
 * restart. It gets a GOAWAY, which lets open calls finish: a broken connection would leave their outcome unknown.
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
  // The library can end only all connections of an injector.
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
