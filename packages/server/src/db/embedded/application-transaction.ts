/** A transaction as an application would make it in an embedded PostgreSQL, for `baton torture`. */
import type pg from "pg";

import type { EmbeddedPostgres } from "./embedded.ts";
import { connected } from "./standby.ts";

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
