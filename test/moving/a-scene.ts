/** One server for all cases of a file, and a namespace with its own client and workers for each case. */
import { randomUUID } from "node:crypto";
import path from "node:path";

import {
  createClient,
  createWorker,
  OUTBOX_SQL,
  task,
  type Client,
  type HandlerContext,
  type Job,
  type JobState,
  type PlainTaskOptions,
  type WorkerOptions,
} from "@baton/sdk";
import type pg from "pg";

import { aTcpProxy } from "../../packages/torture/src/tcp-proxy.ts";
import { aPool } from "../../packages/server/test/a-pool.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { aServer } from "../server-process.ts";
import type { Stage } from "../stage.ts";
import { until } from "../until.ts";

export const WAIT_MS = 40_000;

const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

export interface SharedServer {
  readonly address: string;
  readonly origin: string;
  readonly url: string;
  readonly pool: pg.Pool;
  /** Delays everything that the server and its database send to each other. */
  slowDown(delayMs: number): void;
}

export async function aSharedServer(stage: Stage): Promise<SharedServer> {
  const database = await aDatabaseConnection(stage);
  const url = databaseUrl(database);
  const pool = aPool(stage, { connectionString: url });
  await pool.query(`${OUTBOX_SQL} create table effect (namespace text, name text)`);
  const proxy = await aTcpProxy(stage, path.join(database.host ?? "", `.s.PGSQL.${database.port}`));
  const [host, port] = proxy.address.split(":");
  const proxied = databaseUrl({ ...database, host, port: Number(port) });
  const { address, origin } = await aServer(stage, proxied, {
    environment: { BATON_OUTBOX: "on" },
  });
  return { address, origin, url, pool, slowDown: (delayMs) => proxy.delay(delayMs) };
}

type TaskSettings = Partial<Omit<PlainTaskOptions<unknown, unknown>, "run">>;
type Handler = (input: unknown, ctx: HandlerContext) => unknown;

export type Case = (scene: Scene) => Promise<void>;

export class Scene {
  readonly namespace: string = `case-${randomUUID()}`;
  readonly client: Client;
  readonly server: SharedServer;
  /** The input of each attempt that a task of {@link serve} has begun. */
  readonly started: unknown[] = [];
  readonly #stage: Stage;
  readonly #gate = Promise.withResolvers<void>();

  constructor(stage: Stage, server: SharedServer) {
    this.#stage = stage;
    this.server = server;
    this.client = createClient({ address: server.address, namespace: this.namespace, logger });
    stage.after(() => this.client.close());
  }

  async worker(
    options: Parameters<typeof createWorker>[0],
  ): Promise<ReturnType<typeof createWorker>> {
    const { address } = this.server;
    const worker = createWorker({ address, namespace: this.namespace, logger, ...options });
    this.#stage.after(() => worker.stop());
    await worker.start();
    return worker;
  }

  /** Starts a worker with the task "work", which by default returns its input and is retried at once. */
  serve(
    handler: Handler = (input) => input,
    options: TaskSettings = {},
    worker: Omit<WorkerOptions, "tasks"> = {},
  ) {
    const run: Handler = (input, ctx) => (this.started.push(input), handler(input, ctx));
    const work = task({ name: "work", retry: { baseMs: 1 }, ...options, run });
    return this.worker({ tasks: [work], ...worker });
  }

  /** A handler that runs until {@link release}, or until it is aborted. */
  readonly hold: Handler = async (input, { signal }) => {
    const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
    await Promise.race([this.#gate.promise, aborted]);
    signal.throwIfAborted();
    return input;
  };

  release(): void {
    this.#gate.resolve();
  }

  add(input: unknown, options: Parameters<Client["enqueue"]>[2] = {}) {
    return this.client.enqueue("work", input, options);
  }

  /** Waits until the job is in this state, and has had at least that many attempts. */
  reach({ id }: { readonly id: string }, state: JobState, attempt = 0): Promise<Job> {
    return until(`the state ${state}`, WAIT_MS, async () => {
      const job = await this.client.getJob(id);
      return job.state === state && job.attempt >= attempt ? job : undefined;
    });
  }

  async until(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
    await until(what, WAIT_MS, async () => (await isTrue()) || undefined);
  }

  /** Writes a row to the application's database. */
  async write(tx: Pick<pg.PoolClient, "query">, name: string): Promise<void> {
    await tx.query("insert into effect values ($1, $2)", [this.namespace, name]);
  }

  /** The rows of {@link write} that are committed. */
  async written(): Promise<readonly string[]> {
    const { rows } = await this.server.pool.query<{ name: string }>(
      "select name from effect where namespace = $1 order by name",
      [this.namespace],
    );
    return rows.map(({ name }) => name);
  }
}

export function fail(): never {
  throw new Error("no good");
}
