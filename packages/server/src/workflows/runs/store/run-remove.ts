/** Statements that delete finished runs before their retention is over. A table that keeps data of a run belongs in {@link runRemove}. */
import { uuidArray } from "../../../db/array-parameter.ts";
import { readableJson, sql, type Db } from "../../../db/sql.ts";
import { keyWindow } from "../../../engine/jobs/store/job-by-key.ts";
import { isInDoubt } from "../../../engine/jobs/store/job-change.ts";
import { blockingRuns } from "../../../engine/ordering/store/dead-ticket.ts";

/** Locks those of these runs that are finished. It waits for a repair that is reopening one. */
export async function runFinishedLock(
  tx: Db,
  namespaceId: number,
  ids: readonly string[],
): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    select id from baton.run_finished
     where id = any(${uuidArray(ids)}::uuid[]) and namespace_id = ${namespaceId}
     order by id
       for update`);
  return rows.map(({ id }) => id);
}

/** A run and its finished descendants. Each run comes before its parent. */
export async function runTreeIds(tx: Db, id: string): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    with recursive tree as (
      select ${id}::uuid as id, 0 as depth
       union all
      select child.id, tree.depth + 1
        from tree
       cross join lateral (select id from baton.run_finished where parent_id = tree.id offset 0) as child
    )
    select id from tree order by depth desc, id`);
  return rows.map((row) => row.id);
}

/** What still needs a tree of finished runs. */
export interface TreeUse {
  /** The parent of its top run, if that is still kept. */
  readonly parent_id: string | null;
  readonly is_unresolved: boolean;
  readonly has_live_work: boolean;
  /** It blocks an ordered key, or holds a unique key for an earlier run that has not ended (`liveHolder` in run-key.ts). */
  readonly is_blocking: boolean;
  readonly is_in_doubt: boolean;
  readonly dead_job_ids: readonly string[];
}

export async function runTreeUse(
  tx: Db,
  topId: string,
  runIds: readonly string[],
): Promise<TreeUse | undefined> {
  const ids = sql`${uuidArray(runIds)}::uuid[]`;
  const [row] = await tx.query<TreeUse>(sql`
    select case when exists (select from baton.run where id = top.parent_id)
                  or exists (select from baton.run_finished where id = top.parent_id) then parent_id end as parent_id,
           exists (select from baton.run_unresolved where run_id = any(${ids})) as is_unresolved,
           exists (select from baton.run where id = any(${ids}) or parent_id = any(${ids}))
             or exists (select from baton.job where run_id = any(${ids}))
             -- Without the failed run, an erasure could not tell that its onFailure run must not be cancelled.
             or exists (select from baton.run where id = any(array(
                          select (${readableJson(sql`state`)} ->> 'followerId')::uuid
                            from baton.run_finished where id = any(${ids}) and outcome = 'failed'))) as has_live_work,
           exists (select from (${blockingRuns}) as blocking where run_id = any(${ids}))
             or exists (select from baton.run
                         where top.outcome <> 'succeeded'
                           and id = any(array(select json_array_elements_text(${readableJson(sql`top.state`)} #> '{delay,afterIds}')::uuid))
                       ) as is_blocking,
           exists (select from baton.job_dead as job where run_id = any(${ids}) and ${isInDoubt}) as is_in_doubt,
           array(select id::text from baton.job_finished where run_id = any(${ids}) and state = 'dead') as dead_job_ids
      from baton.run_finished as top
     where id = ${topId}`);
  return row;
}

export async function runFinishedJobIds(
  tx: Db,
  runIds: readonly string[],
  limit: number,
): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly id: string }>(sql`
    select id from baton.job_finished where run_id = any(${uuidArray(runIds)}::uuid[]) limit ${limit}`);
  return rows.map(({ id }) => id);
}

/** Deletes locked runs, except for their jobs and for what `attachedDelete` deletes. */
export async function runRemove(
  tx: Db,
  namespaceId: number,
  runIds: readonly string[],
): Promise<void> {
  const ids = sql`${uuidArray(runIds)}::uuid[]`;
  await tx.query(sql`
    with steps as (delete from baton.run_step where run_id = any(${ids})),
    entries as (delete from baton.run_entry where run_id = any(${ids})),
    records as (delete from baton.function_record where run_id = any(${ids})),
    generations as (delete from baton.run_generation where run_id = any(${ids})),
    messages as (delete from baton.run_message where run_id = any(${ids})),
    outgoing as (delete from baton.run_outgoing where run_id = any(${ids})),
    published as (delete from baton.run_published where run_id = any(${ids})),
    commands as (delete from baton.run_command where run_id = any(${ids})),
    subscriptions as (delete from baton.run_subscription where run_id = any(${ids})),
    values_left as (delete from baton.run_value where run_id = any(${ids})),
    keys as (
      -- A key lasts for its window after the end of its run, and that time is gone with the run.
      update baton.idempotency set expires_at = greatest(expires_at, baton.clock() + ${keyWindow}) where job_id = any(${ids})
    ),
    incidents as (
      delete from baton.incident
       where kind in ('runs_failed', 'messages_unread') and namespace_id = ${namespaceId} and subject = any(${ids}::text[])
    )
    delete from baton.run_finished where id = any(${ids})`);
}
