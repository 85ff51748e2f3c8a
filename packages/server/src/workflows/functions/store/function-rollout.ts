/**
 * Statements about rolling deployments that remove steps from a function, in `baton.function_rollout`.
 *
 * A run that waits in a removed step is woken when a worker with the new code connects. But an old worker can take that job and go on
 * waiting, or begin the same wait in another run. So the row remembers the removed steps, and wake-for-code.ts wakes the runs again when
 * the old workers may be gone. Without that, such a run could wait for ever for a signal that is no longer sent.
 *
 * - `declared_steps` are the removed steps of the latest registration, and `removed_steps` those of all code in the rollout.
 * - `is_mixed` and `worker_ids` describe the workers at the last wake: whether they had several code versions, and who they were.
 * - `earlier_worker_ids` are the workers that were present when `declared_steps` last changed. Any of them can have the older code.
 */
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

/** The workers of the function in the relation `rollout`. Draining and disconnected ones count, since jobs can still be leased to them. */
const fromWorkers: Statement = sql`
      from baton.worker
     where worker.namespace_id = rollout.namespace_id and gone_at is null
       and ${FUNCTION_TASK_PREFIX}::text || rollout.workflow = any(tasks)`;
const workerIds: Statement = sql`array(select worker.id ${fromWorkers})`;
/** A worker need not report a version. */
const hasMixedVersions: Statement = sql`(
    select count(distinct coalesce(labels ->> (${CODE_LABEL_PREFIX}::text || rollout.workflow), '')) > 1 ${fromWorkers})`;
/**
 * The workers have one code version now, and either had several at the last wake, or one of them has left since. The second case is for
 * deployments that keep their code version: while earlier workers remain, each one that leaves can be the last with the older code.
 */
const mayHaveEnded: Statement = sql`
    (is_mixed or earlier_worker_ids && worker_ids and not worker_ids <@ ${workerIds}) and not ${hasMixedVersions}`;
const rolloutId: Statement = sql`(namespace_id || '/' || workflow)`;

/**
 * Stores a worker's registration. While old workers may remain, the removed steps of earlier registrations are kept, so that an old worker
 * that reconnects does not erase them. A function that has never removed a step gets no row.
 */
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

/** The rollouts that may have ended, and whose runs must be woken. Locks nothing. */
export function rolloutNextEnded(db: Db, most: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(sql`
    select ${rolloutId} as id, namespace_id, 0 as due_in_ms
      from baton.function_rollout as rollout
     where ${mayHaveEnded} and ${isAmong(rolloutId, among)}
     order by namespace_id, workflow
     limit ${most}`);
}

/** Marks the first such rollout as woken. The same transaction must wake its runs, or that wake is lost. */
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
