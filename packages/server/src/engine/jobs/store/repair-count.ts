/** The repair count of a run. It is in the engine because the advice for a blocked key prints it. */
import { COUNTED_REPAIRS } from "@baton/sdk/internal";

import { sql, type Db, type Statement } from "../../../db/sql.ts";

/** An expression for the number of repairs that a run has accepted. A run's commands are kept as long as the run, so it never goes down. */
export function repairCountOf(runId: Statement): Statement {
  return sql`(select count(*)::integer from baton.run_command where run_id = ${runId} and kind = any(${COUNTED_REPAIRS}::text[]))`;
}

/** Lock the run first. Otherwise two simultaneous repairs would read the same count. */
export async function repairCountRead(tx: Db, runId: string): Promise<number> {
  const [row] = await tx.query<{ readonly count: number }>(
    sql`select ${repairCountOf(sql`${runId}::uuid`)} as count`,
  );
  return row?.count ?? 0;
}
