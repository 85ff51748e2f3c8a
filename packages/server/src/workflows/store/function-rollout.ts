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

/** Stores nothing if all workers of the function have one code version. */
export async function rolloutInsert(
  db: Db,
  { namespaceId, workflow, removedSteps }: Rollout,
): Promise<void> {
  await db.query(sql`
    insert into baton.function_rollout as stored (namespace_id, workflow, removed_steps)
    select namespace_id, workflow, ${textArray(removedSteps)}::text[]
      from (select ${namespaceId}::integer as namespace_id, ${workflow}::text as workflow) as rollout
     where ${hasMixedVersions}
        on conflict (namespace_id, workflow) do update
       set removed_steps = array(select distinct unnest(stored.removed_steps || excluded.removed_steps))`);
}

/** Deletes one that has ended. It is chosen at random, so that one whose transaction fails does not block the others. */
export async function rolloutTakeEnded(tx: Db): Promise<Rollout | undefined> {
  const [ended] = await tx.query<Rollout>(sql`
    delete from baton.function_rollout
     where (namespace_id, workflow) = (
             select namespace_id, workflow from baton.function_rollout as rollout
              where not ${hasMixedVersions}
              order by random()
              limit 1)
    returning namespace_id as "namespaceId", workflow, removed_steps as "removedSteps"`);
  return ended;
}
