/** Two servers and a worker of the `baton` command, on which the sample commands run. */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";

import { startTestPostgres } from "../../packages/server/test/run-postgres.ts";
import { commandOf } from "../revisions.ts";

export interface SampleSite extends AsyncDisposable {
  readonly origin: string;
  /** Accepts any request. */
  readonly webhookUrl: string;
}

/** Starts them on a throw-away PostgreSQL, and points this process's environment at them. */
export async function startSampleSite(root: string): Promise<SampleSite> {
  await using started = new AsyncDisposableStack();
  const start = (...args: readonly string[]): Promise<Readonly<Record<string, number>>> => {
    const child = fork(commandOf(root), args, { stdio: ["ignore", "ignore", "inherit", "ipc"] });
    started.defer(() => stop(child));
    return new Promise((resolve, reject) => {
      child.once("message", resolve);
      child.once("exit", () => reject(new Error(`baton ${args[0]} did not start`)));
    });
  };
  const postgres = started.adopt(await startTestPostgres(), (one) => one.stop());
  const { user, password, host, port, database } = postgres.connection;
  const key = "0123456789abcdef".repeat(4);
  const url = `postgres://${user}:${String(password)}@localhost/${database}?host=${host}&port=${port}`;
  Object.assign(process.env, {
    DATABASE_URL: url,
    BATON_INSTALLATION: "east",
    BATON_HOMES_DATABASE_URL: url,
    BATON_SECRETS_KEY: key,
    BATON_ACCESS: "on",
    BATON_ADMIN_KEY: key,
    BATON_API_KEY: key,
    BATON_JWT_SECRET: key,
    BATON_CHANNEL_ADDRESSES: "local",
    BATON_HTTP_PORT: "0",
    BATON_GRPC_PORT: "0",
    BATON_METRICS_PORT: "off",
    BATON_LOG_LEVEL: "error",
  });
  const { httpPort, grpcPort } = await start("server", "--server-name=first");
  await start("server", "--server-name=second");
  process.env["BATON_ADDRESS"] = `127.0.0.1:${grpcPort}`;
  process.env["BATON_OUTBOX_DATABASE_URL"] = url;
  const tasks = join(import.meta.dirname, "sample-tasks.ts");
  await start(
    "worker",
    "--name=worker",
    "--no-built-in",
    "--label=a=b",
    "--lease-ms=60s",
    `--tasks=${tasks}`,
  );
  const webhook = started.use(createServer((_request, response) => response.end()));
  await once(webhook.listen(0, "127.0.0.1"), "listening");
  const address = webhook.address();
  const running = started.move();
  return {
    origin: `http://127.0.0.1:${httpPort}`,
    webhookUrl: `http://127.0.0.1:${typeof address === "object" ? address?.port : address}`,
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.kill()) await once(child, "exit");
}
