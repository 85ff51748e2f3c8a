/**
 * A commit waits for synchronous standbys. If that wait is cancelled or its session ends, the commit still counts on the primary,
 * and a failover would lose it. So a call that finds its row already there, as a repeated submit does, must wait for the standbys too.
 */
import { DEFAULT_NAMESPACE } from "../base/scope.ts";
import { sql, type Db } from "./sql.ts";

/** A read-only transaction never waits for standbys, so this takes the weakest row lock, which counts as a write. */
export const REQUIRE_REPLICATED = sql`
    select from baton.namespace
     where id = ${DEFAULT_NAMESPACE.namespaceId} and current_setting('synchronous_standby_names') <> ''
       for key share`;

/** Makes the commit wait until synchronous standbys have everything that was committed before. Without any it writes nothing. */
export async function requireReplicated(tx: Db): Promise<void> {
  await tx.query(REQUIRE_REPLICATED);
}

/** Whether a notice says that a commit has stopped waiting. It has only the general code of warnings. */
export function isCancelledWait(notice: { readonly routine: string | undefined }): boolean {
  return notice.routine === "SyncRepWaitForLSN";
}
