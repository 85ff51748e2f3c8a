/** Statements about rolling deployments that remove steps from a function. */
import { isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { textArray } from "../../../db/array-parameter.ts";
import { sql, type Db, type Statement } from "../../../db/sql.ts";
import { CODE_LABEL_PREFIX } from "../../../engine/jobs/domain/code-versions.ts";
import { FUNCTION_TASK_PREFIX } from "../../../engine/jobs/domain/job.ts";

export interface Rollout {
  readonly namespaceId: number;
  readonly workflow: string;
  readonly removedSteps: readonly string[];
}

/** Of the relation `rollout`. Draining and disconnected workers count, since they can still hold jobs. */
const fromWorkers: Statement = sql`
      from baton.worker
     where worker.namespace_id = rollout.namespace_id and gone_at is null
       and ${FUNCTION_TASK_PREFIX}::text || rollout.workflow = any(tasks)`;
const workerIds: Statement = sql`array(select worker.id ${fromWorkers})`;
/** Older SDKs report no version. */
const hasMixedVersions: Statement = sql`(
    select count(distinct coalesce(labels ->> (${CODE_LABEL_PREFIX}::text || rollout.workflow), '')) > 1 ${fromWorkers})`;
/** Under one code version, each worker that leaves can be the last with the older code. */
const mayHaveEnded: Statement = sql`
    (is_mixed or earlier_worker_ids && worker_ids and not worker_ids <@ ${workerIds}) and not ${hasMixedVersions}`;
const rolloutId: Statement = sql`(namespace_id || '/' || workflow)`;

/** During a rollout, it keeps the steps of all code. A function that has never removed a step gets no row. */
export async function rolloutPut(
  db: Db,
  { namespaceId, workflow, removedSteps }: Rollout,
): Promise<void> {
  await db.query(sql`
    insert into baton.function_rollout as stored
           (namespace_id, workflow, removed_steps, declared_steps, is_mixed, worker_ids, earlier_worker_ids)
    select namespace_id, workflow, steps, steps, ${hasMixedVersions}, ${workerIds}, ${workerIds}
      from (select ${namespaceId}::integer as namespace_id, ${workflow}::text as workflow,
                   ${textArray(removedSteps)}::text[] as steps) as rollout
     where ${removedSteps.length > 0}
        or exists (select from baton.function_rollout where namespace_id = rollout.namespace_id and workflow = rollout.workflow)
        on conflict (namespace_id, workflow) do update
       set is_mixed = excluded.is_mixed,
           declared_steps = excluded.declared_steps,
           worker_ids = excluded.worker_ids,
           earlier_worker_ids = case when stored.declared_steps = excluded.declared_steps
                                     then stored.earlier_worker_ids else excluded.worker_ids end,
           removed_steps = array(
             select unnest(excluded.removed_steps)
              union
             select unnest(stored.removed_steps)
              where excluded.is_mixed or stored.declared_steps <> excluded.declared_steps
                 or stored.earlier_worker_ids && excluded.worker_ids)`);
}

/** Those whose runs must be woken. Locks nothing. */
export function rolloutNextEnded(db: Db, most: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(sql`
    select ${rolloutId} as id, namespace_id, 0 as due_in_ms
      from baton.function_rollout as rollout
     where ${mayHaveEnded} and ${isAmong(rolloutId, among)}
     order by namespace_id, workflow
     limit ${most}`);
}

/** Marks the first of them as woken. The transaction must wake its runs. */
export async function rolloutTakeEnded(tx: Db, among: Among): Promise<Rollout | undefined> {
  const [ended] = await tx.query<Rollout>(sql`
    update baton.function_rollout as rollout
       set is_mixed = false, worker_ids = ${workerIds}
     where (namespace_id, workflow) = (
             select namespace_id, workflow
               from baton.function_rollout as rollout
              where ${mayHaveEnded} and ${isAmong(rolloutId, among)}
              order by namespace_id, workflow
              limit 1
                for update skip locked)
    returning namespace_id as "namespaceId", workflow, removed_steps as "removedSteps"`);
  return ended;
}
