/** Statements about the code versions of workers, and the runs that are pinned to them. */
import { sql, type Db, type Statement } from "../../db/sql.ts";
import {
  CODE_LABEL_PREFIX,
  CODE_VALUE_PREFIX,
  type MissingVersion,
} from "../domain/workers/code-versions.ts";
import { isOpen } from "./hold.ts";

/** The connected workers that have the `version` of the `workflow` in the relation `pin`. */
const workersOfPin: Statement = sql`baton.worker
     where worker.namespace_id = pin.namespace_id and ${isOpen}
       and worker.labels ->> (${CODE_LABEL_PREFIX}::text || pin.workflow) = ${CODE_VALUE_PREFIX}::text || pin.version`;

/** The queues of the connected workers that have a version. Empty: there is no such worker. */
export async function codeVersionQueues(
  db: Db,
  namespaceId: number,
  workflow: string,
  version: string,
): Promise<readonly string[]> {
  const rows = await db.query<{ readonly queue: string }>(sql`
    select distinct unnest(worker.queues) as queue
      from (select ${namespaceId}::integer as namespace_id, ${workflow}::text as workflow, ${version}::text as version) as pin,
           ${workersOfPin}
     order by queue`);
  return rows.map(({ queue }) => queue);
}

/** Of one version. */
const RUNS_COUNTED_MAX = 100_000;

/** Of all namespaces. It skips through the index from version to version, and counts only the runs of those that it returns. */
export function codeVersionsMissing(db: Db, limit: number): Promise<readonly MissingVersion[]> {
  const pinned = sql`select namespace_id, workflow, pinned_version from baton.run where pinned_version is not null`;
  const first = sql`order by namespace_id, workflow, pinned_version limit 1`;
  return db.query(sql`
    with recursive pin(namespace_id, workflow, version) as (
      (${pinned} ${first})
      union all
      select next.* from pin cross join lateral (
        ${pinned} and (namespace_id, workflow, pinned_version) > (pin.namespace_id, pin.workflow, pin.version) ${first}) as next
    )
    select namespace.name as namespace, pin.workflow, pin.version,
           (select count(*)::integer
              from (${pinned} and (namespace_id, workflow, pinned_version) = (pin.namespace_id, pin.workflow, pin.version)
                     limit ${RUNS_COUNTED_MAX}) as run) as "runCount"
      from pin
      join baton.namespace on namespace.id = pin.namespace_id
     where not exists (select from ${workersOfPin})
     order by 1, 2, 3
     limit ${limit}`);
}
