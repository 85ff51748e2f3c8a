/**
 * Statements about the code versions of workers, and the runs that are pinned to them.
 *
 * Only runs of durable functions are pinned. These statements serve the views of runs, the list of risks and the move of runs to another
 * version. Leases do not use them: a pinned run's job requires its version as a label.
 */
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { GROUPS_MAX, type RiskQuery } from "../../risks/domain/risk-list.ts";
import { CODE_LABEL_PREFIX, CODE_VALUE_PREFIX } from "../../jobs/domain/code-versions.ts";
import { isAsked, isAskedWork, namespaceName, type RiskRow } from "../../risks/store/risk.ts";
import { isOpen } from "./worker.ts";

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

/** The most runs that are counted for one version. */
const RUNS_COUNTED_MAX = 100_000;

const OTHERS_MAX = 3;

/** A version with pinned runs that no connected worker has. It is missing since its last worker left, if that is still known. */
interface MissingVersion extends RiskRow<"workflow" | "codeVersion"> {
  readonly count: number;
  /** Versions that connected workers have, the latest first. */
  readonly others: readonly string[];
}

/**
 * The code versions that have pinned runs but no connected worker. These runs cannot continue. The query skips through the index from
 * version to version, and counts runs only for the versions that it returns.
 *
 * A worker that drains or is detached does not count as having its version, because it takes no jobs. Otherwise the list of risks would not
 * warn of these runs while the last worker of their version shuts down.
 */
export function codeVersionsMissing(db: Db, query: RiskQuery): Promise<readonly MissingVersion[]> {
  const pinned = sql`select namespace_id, workflow, pinned_version from baton.run where pinned_version is not null
    and ${isAsked(query)} and ${isAskedWork(query, sql`id`)}`;
  const label = sql`worker.labels ->> (${CODE_LABEL_PREFIX}::text || pin.workflow)`;
  const first = sql`order by namespace_id, workflow, pinned_version limit 1`;
  return db.query(sql`
    with recursive pin(namespace_id, workflow, version) as (
      (${pinned} ${first})
      union all
      select next.* from pin cross join lateral (
        ${pinned} and (namespace_id, workflow, pinned_version) > (pin.namespace_id, pin.workflow, pin.version) ${first}) as next
    )
    select ${namespaceName}, pin.workflow, pin.version as "codeVersion",
           (select max(coalesce(detached_at, gone_at)) from baton.worker
             where worker.namespace_id = pin.namespace_id and ${label} = ${CODE_VALUE_PREFIX}::text || pin.version) as since,
           array(select substr(${label}, ${CODE_VALUE_PREFIX.length + 1}::integer) from baton.worker
                  where worker.namespace_id = pin.namespace_id and ${isOpen} and ${label} is not null
                  group by 1 order by max(worker.id) desc limit ${OTHERS_MAX}) as others,
           (select count(*)::integer
              from (${pinned} and (namespace_id, workflow, pinned_version) = (pin.namespace_id, pin.workflow, pin.version)
                     limit ${RUNS_COUNTED_MAX}) as run) as count
      from pin
     where not exists (select from ${workersOfPin})
     order by 1, 2, 3
     limit ${GROUPS_MAX}`);
}
