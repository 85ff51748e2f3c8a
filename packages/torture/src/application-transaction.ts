/** A transaction as an application would make it in an embedded PostgreSQL. */
import { connected, type EmbeddedPostgres } from "@baton/server/internal";
import type pg from "pg";

/** @throws Error of the driver; a commit may then have happened or not */
export function applicationTransaction<Result>(
  postgres: EmbeddedPostgres,
  end: "commit" | "rollback",
  work: (tx: pg.Client) => Promise<Result>,
): Promise<Result> {
  return connected(postgres, async (client) => {
    await client.query("begin");
    const result = await work(client);
    await client.query(end);
    return result;
  });
}
