/**
 * Statements that save the state of a limit that leaves the code, and restore it when a limit of that name and task returns.
 *
 * Suppose that a deployment removes a limit by mistake, and is rolled back. Without the saved state, a daily rate could be used twice,
 * paused keys would resume, and jobs would pass the dead jobs that blocked their ordered keys.
 *
 * The returning limit has a new id, so keys are saved without it. Permits in use and the tickets of unfinished jobs are not restored: the
 * backlog scan computes them again.
 */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { StoredLimit } from "../domain/job-limit.ts";
import type { StateKind } from "../domain/limit-state.ts";
import { splitKeyName } from "../../pauses/domain/pause.ts";
import { INACTIVE_DAYS } from "../../../base/limits.ts";

/** Saves these kinds of state. It saves the tickets of unfinished jobs too, because such a job can die while the limit is inactive. */
export async function inactiveSave(
  tx: Db,
  { id, namespaceId, name, task = "" }: StoredLimit,
  kinds: readonly StateKind[],
): Promise<void> {
  const value = sql`substr(key, strpos(key, ':') + 1)`;
  await tx.query(sql`
    insert into baton.inactive_limit_state (namespace_id, limit_name, task, kind, value, job_id, holder_id, state)
    select ${namespaceId}, ${name}, ${task}, found.*
      from (select 'rate' as kind, ${value}, null::uuid as job_id, null::uuid, json_build_object('next_at', next_at)
              from baton.limit_key where limit_id = ${id} and next_at is not null
             union all
            select 'closed', ${value}, null, null, json_build_object('closed_until', closed_until)
              from baton.limit_key where limit_id = ${id} and closed_until > baton.clock()
             union all
            select 'pause', substr(name, length(${name}::text) + 2), null, null, to_json(pause)
              from baton.pause where namespace_id = ${namespaceId} and kind = 'key' and split_part(name, '=', 1) = ${name}
             union all
            select 'turn', ${value}, job_id, holder_id, to_json(job_turn)
              from baton.job_turn where key >= ${`${id}:`} and key < ${`${id};`}) as found
     where kind = any(${kinds}::text[])`);
}

/** The names of the limits of a namespace for which something is saved. */
export async function inactiveNames(tx: Db, namespaceId: number): Promise<readonly string[]> {
  const rows = await tx.query<{ readonly name: string }>(sql`
    select name from baton.job_limit
     where namespace_id = ${namespaceId}
       and exists (select from baton.inactive_limit_state where namespace_id = ${namespaceId} and limit_name = name offset 0)`);
  return rows.map(({ name }) => name);
}

/**
 * Moves the saved state of these kinds back to the limit.
 *
 * A ticket is restored only if its job is dead. The job of a run must also have been dead when the ticket was saved (`saved.is_dead`, at
 * `left_at`), and the run must not have been repaired since, which would have left a row in `run_command`. Otherwise the run may have gone
 * past the failure, and the key would stay blocked until an operator skips the job.
 */
export async function inactiveRestore(
  tx: Db,
  { id, namespaceId, name, task = "" }: StoredLimit,
  kinds: readonly StateKind[],
): Promise<void> {
  const saved = (table: Statement): Statement =>
    sql`taken cross join json_populate_record(null::${table}, taken.state) as saved`;
  await tx.query(sql`
    with taken as (
      delete from baton.inactive_limit_state
       where namespace_id = ${namespaceId} and limit_name = ${name} and task = ${task} and kind = any(${kinds}::text[])
      returning kind, ${`${id}:`}::text || value as key, job_id, state, left_at
    ),
    paused as (
      -- A pause whose end has passed is ended like any other.
      insert into baton.pause (namespace_id, kind, name, at, by, reason, until)
      select saved.namespace_id, saved.kind, saved.name, saved.at, saved.by, saved.reason, saved.until
        from ${saved(sql`baton.pause`)}
       where taken.kind = 'pause'
      on conflict do nothing
    ),
    keys as (
      insert into baton.limit_key (key, limit_id, next_at, closed_until, is_held)
      select taken.key, ${id}, max(saved.next_at), max(saved.closed_until), bool_or(taken.kind = 'pause')
        from ${saved(sql`baton.limit_key`)}
       where taken.kind <> 'turn'
       group by taken.key
       order by taken.key
      on conflict (key) do update
         set next_at = greatest(limit_key.next_at, excluded.next_at), is_held = limit_key.is_held or excluded.is_held,
             closed_until = greatest(limit_key.closed_until, excluded.closed_until)
    )
    insert into baton.job_turn (job_id, key, position, is_dead, holder_id, holder_step, passed_by)
    select taken.job_id, taken.key, saved.position, true, saved.holder_id, saved.holder_step, saved.passed_by
      from ${saved(sql`baton.job_turn`)}
     cross join lateral (select run_id from baton.job_dead where id = taken.job_id limit 1) as dead
     where dead.run_id is null
        or saved.is_dead and not exists (select from baton.run_command
                                          where run_id in (dead.run_id, saved.holder_id) and at >= taken.left_at
                                            and kind in ('redriven', 'rerun', 'restarted'))
    on conflict do nothing`);
}

/** Forgets the saved state, for a command that deletes a limit, or a task with its limits. */
export async function inactiveDelete(
  db: Db,
  namespaceId: number,
  of: { readonly name?: string; readonly task?: string },
): Promise<void> {
  await db.query(sql`
    with unlisted as (
      delete from baton.inactive_declaration
       where namespace_id = ${namespaceId} and (kind = 'limit' and name = ${of.name ?? null}::text or task = ${of.task ?? null}::text)
    )
    delete from baton.inactive_limit_state
     where namespace_id = ${namespaceId} and (limit_name = ${of.name ?? null}::text or task = ${of.task ?? null}::text)`);
}

/**
 * Resumes a key of an inactive limit, so that the pause does not return with the limit.
 *
 * @param keyName see {@link splitKeyName}
 * @returns whether the key was paused
 */
export async function inactivePauseDelete(
  tx: Db,
  namespaceId: number,
  keyName: string,
): Promise<boolean> {
  const { limit, value } = splitKeyName(keyName);
  const rows = await tx.query(sql`
    delete from baton.inactive_limit_state
     where namespace_id = ${namespaceId} and limit_name = ${limit} and kind = 'pause' and value = ${value}
    returning 1`);
  return rows.length > 0;
}

/** @returns how many of at most `limit` rows */
export async function inactivePrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.inactive_limit_state
     where ctid = any(array(select ctid from baton.inactive_limit_state
                             where left_at < baton.clock() - ${INACTIVE_DAYS}::integer * interval '1 day'
                             limit ${limit} for update skip locked))
    returning 1`);
  return rows.length;
}
