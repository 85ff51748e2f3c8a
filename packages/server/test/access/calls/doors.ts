/** An engine that is served over HTTP and gRPC. */
import type { Client } from "@grpc/grpc-js";
import type { FastifyInstance } from "fastify";
import { pino, type Logger } from "pino";

import type { CallTally } from "../../../src/api/call-tally.ts";
import { workerStream } from "../../../src/api/grpc/workers/worker-stream.ts";
import { createHttpApp } from "../../../src/api/http/http.ts";
import type { Entrance } from "../../../src/app/entrance.ts";
import type { App } from "../../../src/app/start-app.ts";
import { COMPATIBILITY_APIS } from "../../../src/compat/apis.ts";
import type { Database } from "../../../src/db/db.ts";
import { readSecretKeys } from "../../../src/engine/secrets/domain/sealed-secret.ts";
import type { SecretKeys } from "../../../src/engine/secrets/transactions/secrets.ts";
import { startGrpc } from "../../grpc.ts";
import type { suiteCleanup } from "../../suite.ts";

export const SECRET_KEYS: SecretKeys = async () => readSecretKeys("ab".repeat(32)) ?? [];

export interface Doors {
  readonly db: Database;
  readonly engine: App;
  readonly app: FastifyInstance;
  readonly origin: string;
  readonly client: Client;
  /** `host:port` of gRPC. */
  readonly address: string;
  /** Where webhooks go. */
  readonly hookUrl: string;
  /** All that are served, such as `GET /api/v1/jobs/{id}`. */
  readonly routes: readonly string[];
  /** The paths of all gRPC methods that are served, except those of gRPC's own services. */
  readonly methods: readonly string[];
}

interface DoorOptions extends Pick<Doors, "db" | "engine"> {
  /** @default that of the engine */
  readonly entrance?: Entrance;
  readonly logger?: Logger;
  readonly calls?: CallTally;
  /** @default one for an engine that sends nothing */
  readonly hookUrl?: string;
}

/** Serves until the end of the suite. */
export async function openDoors(
  cleanup: ReturnType<typeof suiteCleanup>,
  options: DoorOptions,
): Promise<Doors> {
  const { db, engine, calls, entrance = engine.entrance, hookUrl = "http://127.0.0.1/" } = options;
  const { logger = pino({ level: "warn" }, process.stderr) } = options;
  const worker = { serverName: "server", payloadBytesMax: 1_000_000, logger };
  const bench = await startGrpc(
    {},
    { entrance, logger, calls, workerConnect: workerStream(worker) },
  );
  cleanup.after(() => bench[Symbol.asyncDispose]());
  const app = createHttpApp({
    compat: COMPATIBILITY_APIS,
    entrance,
    logger,
    calls,
    version: "0.0.0",
  });
  cleanup.after(() => app.close());
  const routes = new Set<string>();
  app.addHook("onRoute", ({ method, url }) => {
    routes.add(`${String(method)} ${url.replace(/(?<=.)\/$/, "").replaceAll(/:(\w+)/g, "{$1}")}`);
  });
  const origin = await app.listen({ host: "127.0.0.1", port: 0 });
  // grpc-js has no public list of them.
  const handlers: ReadonlyMap<string, unknown> = Reflect.get(bench.grpc.server, "handlers");
  const methods = [...handlers.keys()].filter((path) => !path.startsWith("/grpc."));
  return {
    db,
    engine,
    app,
    origin,
    client: bench.client,
    address: bench.address,
    hookUrl,
    routes: [...routes],
    methods,
  };
}
