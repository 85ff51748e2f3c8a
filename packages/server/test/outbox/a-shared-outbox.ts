/** A Baton with an outbox in its own database, and a worker. */
import { createClient, createOutbox, createWorker, task } from "@baton/sdk";
import type pg from "pg";

import { aPool } from "../a-pool.ts";
import { aServer } from "../cli.ts";
import { logger, strict } from "./an-outbox.ts";

export const echo = task({ name: "echo", run: (input: string) => input });

export async function aSharedOutbox(
  cleanup: Parameters<typeof aServer>[0],
  settings: Readonly<Record<string, string>> = {},
) {
  const server = await aServer(cleanup, settings);
  const url = server.databaseUrl;
  const pool = aPool(cleanup, { connectionString: url });
  const reach = { address: server.address, apiKey: settings["BATON_ADMIN_KEY"], logger };
  const client = createClient(reach);
  const worker = createWorker({ ...reach, tasks: [echo, strict] });
  cleanup.after(async () => {
    await worker.stop();
    client.close();
  });
  await worker.start();
  await client.workflows.put({ name: "waits", steps: { a: { wait: { signal: "go" } } } });
  const outbox = createOutbox(pool);
  await outbox.install();
  return {
    ...{ url, pool, reach, client, outbox },
    inTransaction: async <Result>(work: (tx: pg.PoolClient) => Promise<Result>, end = "commit") => {
      const tx = await pool.connect();
      try {
        await tx.query("begin");
        return await work(tx);
      } finally {
        await tx.query(end);
        tx.release();
      }
    },
  };
}
