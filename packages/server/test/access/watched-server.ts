/** A server with access control, and everything that it writes besides its answers. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { text as readText } from "node:stream/consumers";

import { pino } from "pino";

import { CallTally } from "../../src/api/call-tally.ts";
import type { Entrance } from "../../src/app/entrance.ts";
import type { Operations } from "../../src/app/operations.ts";
import { startEventHandlers } from "../../src/compat/start-events.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { DatabaseMeasure } from "../../src/telemetry/database-measure.ts";
import { startMetrics } from "../../src/telemetry/start-metrics.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { aSend } from "../plugins/a-plugin.ts";
import type { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import type { Sink } from "./audiences.ts";
import { openDoors, SECRET_KEYS, type Doors } from "./calls/doors.ts";
import { OTHER_SERVER } from "./calls/servers.ts";

export interface WatchedServer {
  readonly doors: Doors;
  /** The names of the operations that its APIs have called, until the test clears them. */
  readonly reached: Set<string>;
  /** Lines of JSON, from level debug. */
  readonly log: readonly string[];
  /** The requests that channels have received. */
  readonly notifications: readonly string[];
  /** All that each sink has got so far. */
  readonly sinks: () => Promise<ReadonlyMap<Sink, string>>;
}

type Cleanup = ReturnType<typeof suiteCleanup>;

/** Puts the parts together as `startServer` does, which offers no engine to play workers on. */
export async function aWatchedServer(cleanup: Cleanup): Promise<WatchedServer> {
  const log: string[] = [];
  const logger = pino({ level: "debug" }, { write: (line) => void log.push(line) });
  const notifications: string[] = [];
  const hookUrl = await aReceiver(cleanup, notifications);
  const db = await aDatabase(cleanup);
  const options = {
    logger,
    access: {},
    audit: "database",
    secretKeys: SECRET_KEYS,
    send: aSend("local"),
  };
  const engine = await anEngine(db, cleanup, options);
  await anEngine(db, cleanup, { ...options, name: OTHER_SERVER });
  cleanup.after(
    startEventHandlers(engine, { queues: new Map(), payloadBytesMax: 1_000_000, logger }),
  );
  const calls = new CallTally();
  const databases = { engine: new DatabaseMeasure(), reads: new DatabaseMeasure() };
  const metrics = present(
    await startMetrics({
      config: {
        compatibility: {},
        metricsHost: "127.0.0.1",
        metricsPort: 0,
        metricsPrefix: "baton",
      },
      sources: {
        schedulingPolicy: "least-loaded",
        ...engine.counting,
        calls,
        databases,
        certificate: undefined,
        version: "0.0.0",
      },
      reads: db,
      logger,
    }),
  );
  cleanup.after(() => metrics.close());
  const reached = new Set<string>();
  const entrance = recording(engine.entrance, reached);
  const doors = await openDoors(cleanup, { db, engine, entrance, logger, calls, hookUrl });

  const sinks: WatchedServer["sinks"] = async () => {
    // Records are written in order, twice a second.
    const last = `last-${randomUUID()}`;
    await engine.operations.rolePut({ name: last, permissions: ["jobs:read"] });
    await until(async () => (await dump(db, /^audit/)).includes(last));
    return new Map([
      ["audit log", await dump(db, /^audit/)],
      ["database", await dump(db, /./)],
      ["metrics", await (await fetch(`http://127.0.0.1:${metrics.port}/metrics`)).text()],
      ["notifications", notifications.join("\n")],
      ["log", log.join("")],
    ]);
  };
  return { doors, reached, log, notifications, sinks };
}

/** Keeps each request. It refuses SMS and quotes the request, as gateways do. @returns its URL */
async function aReceiver(cleanup: Cleanup, received: string[]): Promise<string> {
  const server = createServer((request, response) => {
    void readText(request).then((body) => {
      received.push(JSON.stringify([request.url, request.headers, body]));
      if (body.startsWith("To="))
        response.writeHead(400).end(`Refused: ${new URLSearchParams(body).get("key")}`);
      else response.end();
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanup.after(() => server.close().closeAllConnections());
  const address = server.address();
  assert(typeof address === "object" && address !== null);
  return `http://127.0.0.1:${address.port}/`;
}

/** The rows of the tables whose names match. */
async function dump(db: Database, names: RegExp): Promise<string> {
  const tables = await db.query<{ readonly rows: string }>(sql`
    select query_to_xml(format('select t::text from %s t', oid::regclass), false, true, '')::text as rows
      from pg_class
     where relnamespace = 'baton'::regnamespace and relkind = 'r' and relname ~ ${names.source}`);
  return tables.map(({ rows }) => rows).join("\n");
}

function recording(entrance: Entrance, reached: Set<string>): Entrance {
  // APIs recognize a caller by its operations.
  const known = new WeakMap<Operations, Operations>();
  const recorded = (operations: Operations): Operations => {
    const get = (target: Operations, name: string): unknown => {
      reached.add(name);
      return Reflect.get(target, name);
    };
    if (!known.has(operations)) known.set(operations, new Proxy(operations, { get }));
    return present(known.get(operations));
  };
  return {
    enter: async (request) => recorded(await entrance.enter(request)),
    enterAs: async (caller, namespace) => recorded(await entrance.enterAs(caller, namespace)),
  };
}
