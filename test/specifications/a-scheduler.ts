/** A server in the test's process, configured by the files and variables of the system that it replaces. */
import type { TestContext } from "node:test";

import { createClient, createWorker, type Client, type Task } from "@baton/sdk";
import { pino } from "pino";

import { loadConfig } from "../../packages/server/src/config/load-config.ts";
import { startServer, type RunningServer } from "../../packages/server/src/main.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { ROOT } from "../deploy/documented.ts";
import { Terminal } from "../terminal.ts";

export interface Scheduler {
  readonly server: RunningServer;
  readonly client: Client;
  /** In the clone. The default ports in its lines lead to this server. */
  readonly terminal: Terminal;
}

export interface SchedulerOptions {
  readonly environment?: Readonly<Record<string, string>>;
  /** Where the server looks for `config/`. @default the clone */
  readonly directory?: string;
  /** Absent: there is no worker. */
  readonly tasks?: readonly Task[];
}

/** @param cleanup must run its steps in reverse order */
export async function aScheduler(
  cleanup: Pick<TestContext, "after">,
  { environment, directory = ROOT, tasks }: SchedulerOptions = {},
): Promise<Scheduler> {
  const { config } = loadConfig({
    directory,
    environment: {
      DATABASE_URL: databaseUrl(await aDatabaseConnection(cleanup)),
      ...{ BATON_HTTP_PORT: "0", BATON_GRPC_PORT: "0", BATON_METRICS_PORT: "0" },
      ...environment,
    },
  });
  const server = await startServer({ config, logger: pino({ level: "silent" }) });
  cleanup.after(() => server.stop());
  const address = `127.0.0.1:${server.grpcPort}`;
  const client = createClient({ address });
  cleanup.after(() => client.close());
  if (tasks !== undefined) {
    const ignore = (): void => undefined;
    const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };
    const worker = createWorker({ address, tasks, logger });
    cleanup.after(() => worker.stop());
    await worker.start();
  }
  const ports = { 8080: server.httpPort, 9000: server.grpcPort, 9090: server.metricsPort };
  return { server, client, terminal: new Terminal(ROOT, { ports }) };
}
