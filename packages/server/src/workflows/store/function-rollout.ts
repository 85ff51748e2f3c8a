/** Statements about rolling deployments that remove steps from a function. */
import { textArray } from "../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../db/sql.ts";
import { CODE_LABEL_PREFIX } from "../../engine/domain/workers/code-versions.ts";
import { FUNCTION_TASK_PREFIX } from "../../engine/domain/job.ts";

export interface Rollout {
  readonly namespaceId: number;
  readonly workflow: string;
  readonly removedSteps: readonly string[];
}

/** Of the relation `rollout`. Draining and disconnected workers count, since they can still hold jobs. Older SDKs report no version. */
const hasMixedVersions: Statement = sql`(
    select count(distinct coalesce(labels ->> (${CODE_LABEL_PREFIX}::text || rollout.workflow), '')) > 1
      from baton.worker
     where worker.namespace_id = rollout.namespace_id and gone_at is null
       and ${FUNCTION_TASK_PREFIX}::text || rollout.workflow = any(tasks))`;

/** While versions are mixed, it keeps the steps of all. A function that has never removed a step gets no row. */
export async function rolloutPut(
  db: Db,
  { namespaceId, workflow, removedSteps }: Rollout,
): Promise<void> {
  await db.query(sql`
    insert into baton.function_rollout as stored (namespace_id, workflow, removed_steps, is_mixed)
    select namespace_id, workflow, ${textArray(removedSteps)}::text[], ${hasMixedVersions}
      from (select ${namespaceId}::integer as namespace_id, ${workflow}::text as workflow) as rollout
     where ${removedSteps.length > 0}
        or exists (select from baton.function_rollout where namespace_id = rollout.namespace_id and workflow = rollout.workflow)
        on conflict (namespace_id, workflow) do update
       set is_mixed = excluded.is_mixed,
           removed_steps = array(
             select unnest(excluded.removed_steps) union select unnest(stored.removed_steps) where excluded.is_mixed)`);
}

/** Locks one that has ended. It is chosen at random, so that one whose transaction fails does not block the others. */
export async function rolloutLockEnded(tx: Db): Promise<Rollout | undefined> {
  const [ended] = await tx.query<Rollout>(sql`
    select namespace_id as "namespaceId", workflow, removed_steps as "removedSteps"
      from baton.function_rollout as rollout
     where is_mixed and not ${hasMixedVersions}
     order by random()
     limit 1
       for update`);
  return ended;
}
