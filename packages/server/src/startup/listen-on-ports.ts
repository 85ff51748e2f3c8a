/** Opens the ports of HTTP and gRPC. Both can share one port. */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";

import { ServerCredentials } from "@grpc/grpc-js";
import type { FastifyInstance } from "fastify";

import { serveUntilMisrouted } from "../api/grpc/misrouted-tunnel.ts";
import type { GrpcServer } from "../api/grpc/server.ts";
import { sharePort } from "../api/grpc/shared-port.ts";
import type { FreePort } from "../api/http/startup-listener.ts";
import { acceptTunnels } from "../api/http/tunnel.ts";
import { asAddressInUse, hostInAddress } from "../api/ports.ts";
import type { Homes } from "../homes/dispatch/homes.ts";
import type { Startup } from "./startup.ts";

interface Apis {
  readonly http: FastifyInstance;
  readonly grpc: GrpcServer;
  /** Absent: gRPC has no port of its own. */
  readonly grpcPort: number | undefined;
  /** Sends the workers away, and ends all connections of gRPC. */
  readonly stopGrpc: () => Promise<void>;
  readonly freeHttpPort: FreePort | undefined;
  readonly homes: Homes;
}

/** @returns the HTTP port @throws AppError address_in_use */
export async function listenOnPorts(
  { config, logger, shutdown }: Pick<Startup, "config" | "logger" | "shutdown">,
  { http, grpc, grpcPort, stopGrpc, freeHttpPort, homes }: Apis,
): Promise<number> {
  const { host, httpPort, platformPort } = config;
  const { grpcPort: furtherPort = grpcPort ?? httpPort } = config.compatibility;
  const injector = grpc.server.createConnectionInjector(ServerCredentials.createInsecure());
  let state: "unused" | "used" | "closing" = "unused";
  const serve = (socket: Socket, namespace?: string): void => {
    if (state === "closing") return void socket.destroy();
    state = "used";
    if (namespace === undefined || homes.isSingle) injector.injectConnection(socket);
    else serveUntilMisrouted(grpc.server, socket, () => homes.elsewhere(namespace) !== undefined);
  };
  acceptTunnels(http.server, config.allowedHosts, serve);
  const isShared = grpcPort === undefined || furtherPort === httpPort || platformPort !== undefined;
  const endSharing = isShared ? sharePort(http.server, serve) : undefined;
  const platform = createServer({ noDelay: true, allowHalfOpen: true }, (socket) =>
    http.server.emit("connection", socket),
  );
  shutdown.add("HTTP", async () => {
    const hasGrpc = state === "used";
    state = "closing";
    endSharing?.();
    // A listener closes only after its connections, and workers keep theirs until they are sent away.
    await Promise.all([
      http.close(),
      once(platform.close(), "close"),
      ...(hasGrpc ? [stopGrpc()] : []),
    ]);
  });
  if (![httpPort, grpcPort, platformPort].includes(furtherPort))
    await grpc.listen(`${hostInAddress(host)}:${furtherPort}`);

  freeHttpPort?.((request, response) => http.routing(request, response));
  // Fastify's own line would say `http://` also for a port that takes only TLS.
  const listenTextResolver = (url: string): string =>
    `HTTP API listening at ${url.replace(/^\w+:\/\//, "")}`;
  await http.listen({ host, port: httpPort, listenTextResolver }).catch((error: unknown) => {
    throw asAddressInUse(error, "HTTP", host, httpPort, "BATON_HTTP_PORT");
  });
  if (platformPort !== undefined && platformPort !== httpPort) {
    await once(platform.listen({ host, port: platformPort }), "listening").then(
      () => logger.info({ port: platformPort }, "also listening on PORT"),
      (err: unknown) => logger.warn({ err }, "cannot listen on PORT"),
    );
  }
  const address = http.server.address();
  if (address === null || typeof address === "string") throw new Error("HTTP listens on no port");
  return address.port;
}
