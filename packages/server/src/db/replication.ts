import { DEFAULT_NAMESPACE } from "../base/scope.ts";
import { sql, type Db } from "./sql.ts";

/**
 * Makes the commit wait until synchronous standbys have everything that this transaction has read. Call it before confirming
 * work that an earlier transaction wrote: if that session ended during its commit, only the primary may have the work.
 * A read-only transaction never waits for standbys, so this takes the weakest row lock, which counts as a write.
 */
export async function requireReplicated(tx: Db): Promise<void> {
  await tx.query(
    sql`select from baton.namespace where id = ${DEFAULT_NAMESPACE.namespaceId} for key share`,
  );
}
