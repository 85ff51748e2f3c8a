/** A database whose server can be replaced, with a retention of one day. */
import { createClient, createWorker, type ClientOptions, type WorkerOptions } from "@baton/sdk";
import { pino } from "pino";

import { readConfig } from "../../src/config/config.ts";
import { openDatabase } from "../../src/db/db.ts";
import { startServer } from "../../src/main.ts";
import { aDatabaseConnection, databaseUrl } from "../database.ts";
import type { testCleanup } from "../suite.ts";

export const DAY_MS = 86_400_000;

const quiet = (): void => undefined;
export const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

export async function aSite(
  cleanup: ReturnType<typeof testCleanup>,
  usual: Readonly<Record<string, string>> = {},
) {
  const connection = await aDatabaseConnection(cleanup);
  const db = openDatabase({
    connection,
    connectionsMax: 2,
    applicationName: "test",
    onError: quiet,
  });
  cleanup.after(() => db.close());
  const stops: (() => unknown)[] = [];
  const stop = async (): Promise<void> => {
    for (const stopPart of stops.splice(0).reverse()) await stopPart();
  };
  cleanup.after(stop);

  /** Replaces the server, its client and its workers, so that no value stays cached. */
  const start = async (settings: Readonly<Record<string, string>> = {}) => {
    await stop();
    const config = readConfig({
      DATABASE_URL: databaseUrl(connection),
      ...{ BATON_HTTP_PORT: "0", BATON_GRPC_PORT: "0", BATON_METRICS_PORT: "off" },
      ...{ BATON_RETENTION_FINISHED_DAYS: "1", BATON_RETENTION_DEAD_DAYS: "1" },
      BATON_CLOCK_DIFFERENCE_MS_MAX: String(31 * DAY_MS),
      ...usual,
      ...settings,
    });
    const server = await startServer({ config, logger: pino({ level: "silent" }) });
    stops.push(() => server.stop());
    const address = `127.0.0.1:${server.grpcPort}`;
    const connect = (options: ClientOptions = {}) => {
      const client = createClient({ address, logger, ...options });
      stops.push(() => client.close());
      return client;
    };
    const work = async (options: Partial<WorkerOptions>) => {
      const worker = createWorker({ address, logger, tasks: [], ...options });
      stops.push(() => worker.stop());
      await worker.start();
      return worker;
    };
    const url = `http://127.0.0.1:${server.httpPort}`;
    return {
      client: connect(),
      connect,
      address,
      url,
      work,
      skipTime: (ms: number) => server.skipTime(ms),
    };
  };
  return { db, connection, start };
}
