/** Opens a running engine to the network. */
import type { Server } from "node:http";
import { hostname } from "node:os";

import { addressOfSocket } from "@baton/sdk/internal";
import type { FastifyInstance } from "fastify";

import { CallTally } from "../api/call-tally.ts";
import { certifiedEntrance } from "../api/certified-entrance.ts";
import type { CompatibilityApis } from "../api/compatibility.ts";
import { directEntrance } from "../api/direct-entrance.ts";
import { createGrpcServer } from "../api/grpc/server.ts";
import { workerStream } from "../api/grpc/workers/worker-stream.ts";
import type { FreePort } from "../api/http/startup-listener.ts";
import { hostInAddress } from "../api/ports.ts";
import { proxiedEntrance, TrustedProxies } from "../api/trusted-proxies.ts";
import { limitedEntrance } from "../app/limited-entrance.ts";
import type { App } from "../app/start-app.ts";
import { VERSION } from "../base/version.ts";
import type { Config } from "../config/config.ts";
import { startMetrics } from "../telemetry/start-metrics.ts";
import { watchCalls } from "../telemetry/watch-calls.ts";
import { localEntrance, serveForeignGrpc, serveHttpOnDemand } from "./listen-on-sockets.ts";
import type { Prepared } from "./prepare-process.ts";
import type { ServerDatabase } from "./start-database.ts";
import type { Startup } from "./startup.ts";

/** Grace period for calls in flight at shutdown. */
const SHUTDOWN_MS = 10_000;

/** 0 for an API on a socket. */
export interface Ports {
  readonly httpPort: number;
  readonly grpcPort: number;
  /** Absent: metrics are off. */
  readonly metricsPort: number | undefined;
}

interface ApiParts {
  readonly engine: App;
  readonly database: ServerDatabase;
  readonly compat?: CompatibilityApis | undefined;
  readonly callLimit: () => Config["callLimit"];
  /** Ends the listener that has answered during the start. */
  readonly freeHttpPort: FreePort | undefined;
}

/** Starts metrics, gRPC and HTTP, and tells the cluster their addresses. @throws AppError address_in_use */
export async function startApis(
  {
    config,
    logger,
    shutdown,
    tls,
    tracing,
    sockets,
    foreignGuests,
    isStarting,
  }: Startup & Prepared,
  { engine, database, compat, callLimit, freeHttpPort }: ApiParts,
): Promise<Ports> {
  const limited = limitedEntrance(engine.entrance, callLimit);
  const proxies = config.trustedProxies && new TrustedProxies(config.trustedProxies);
  const isDirectOnly = config.access === undefined && !config.allowsUnauthenticated;
  const guarded = isDirectOnly ? directEntrance(limited) : limited;
  const proxied = proxies === undefined ? guarded : proxiedEntrance(guarded, proxies);
  const certified = tls === undefined ? proxied : certifiedEntrance(proxied, tls);
  const entrance = sockets === undefined ? certified : localEntrance(limited);
  const calls = new CallTally();
  const metrics = await startMetrics({
    config,
    sources: {
      ...engine.counting,
      schedulingPolicy: config.schedulingPolicy ?? "least-loaded",
      calls,
      databases: database.measures,
      replica: database.replica,
      certificate: tls,
      version: VERSION,
    },
    reads: database.pools.reads,
    logger,
  });
  if (metrics !== undefined) shutdown.add("the metrics", () => metrics.close());

  const shared = {
    compat,
    compatSettings: config,
    entrance,
    serverId: engine.serverId,
    tls,
    logger,
    calls,
    payloadBytesMax: config.payloadBytesMax,
  };
  const grpc = createGrpcServer({
    ...shared,
    idleness: engine.counting.idleness,
    isPrivate: sockets !== undefined,
    watch: watchCalls(logger, tracing),
    workerConnect: workerStream({ ...config, ...engine, logger, upgradedAt: database.upgradedAt }),
  });
  const isShared =
    !sockets &&
    config.grpcPort !== 0 &&
    [config.httpPort, config.platformPort].includes(config.grpcPort);
  const address = sockets
    ? addressOfSocket(sockets.grpc)
    : `${hostInAddress(config.host)}:${config.grpcPort}`;
  const ownPort = isShared ? undefined : await grpc.listen(address);
  grpc.start();
  let stopped: Promise<void> | undefined;
  const stopGrpc = (): Promise<void> =>
    (stopped ??= Promise.resolve()
      .then(engine.drain)
      .then(() => grpc.shutdown(SHUTDOWN_MS)));
  shutdown.add("gRPC", stopGrpc);

  const loadHttp = async (server?: Server): Promise<{ readonly http: FastifyInstance }> => {
    const { createHttpApp } = await import("../api/http/http.ts");
    const http = createHttpApp({
      ...shared,
      server,
      allowedHosts: config.allowedHosts,
      proxies,
      isStarting,
      publicUrl: config.publicUrl,
      singleSignOn:
        config.access?.singleSignOn &&
        new (await import("../access/dispatch/single-sign-on.ts")).SingleSignOn(
          config.access.singleSignOn,
          config.access.claims,
        ),
      version: VERSION,
      retention: () => database.settings.config.retention,
      valueBytesMax: config.valueBytesMax,
      upgradedAt: database.upgradedAt,
    });
    await http.ready();
    return { http };
  };
  if (sockets !== undefined) {
    if (foreignGuests !== undefined) serveForeignGrpc(foreignGuests, grpc.server);
    await serveHttpOnDemand({ logger, shutdown, foreignGuests }, sockets.http, loadHttp);
    return { httpPort: 0, grpcPort: 0, metricsPort: metrics?.port };
  }

  const { http } = await loadHttp();
  const { listenOnPorts } = await import("./listen-on-ports.ts");
  const apis = { http, grpc, grpcPort: ownPort, stopGrpc, freeHttpPort, homes: engine.homes };
  const httpPort = await listenOnPorts({ config, logger, shutdown }, apis);
  const grpcPort = ownPort ?? config.grpcPort;
  shutdown.add("new traffic", async () => {
    // A TCP load balancer, such as a Kubernetes Service, moves no open connection. Its client would go on using it, and the
    // close of the port would reset a request.
    http.server.prependListener("request", (_request, response) => {
      response.setHeader("connection", "close");
    });
    await engine.retire();
  });
  const ownHost = isAnyHost(config.host) ? hostname() : config.host;
  engine.announce({
    grpcAddress: `${hostInAddress(ownHost)}:${grpcPort}`,
    httpAddress: `${tls === undefined ? "http" : "https"}://${hostInAddress(ownHost)}:${httpPort}`,
  });
  return { httpPort, grpcPort, metricsPort: metrics?.port };
}

/** Whether a host stands for all addresses of the machine. */
function isAnyHost(host: string): boolean {
  return host === "0.0.0.0" || host === "::";
}
