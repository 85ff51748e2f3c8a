/**
 * Statements about the checkpoint that a handler saves for the later attempts of its job. It has a table of its own, so that no lease or end
 * of a job reads or writes it, and so that it outlasts the job's death for a redrive. It is kept as long as its job.
 */
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { AttemptRef } from "../domain/job.ts";

/** An attempt, and who claims to run it. */
export interface ClaimedAttempt extends AttemptRef {
  readonly namespaceId: number;
  /** The identity that has connected the attempt's worker. Absent without access control. */
  readonly callerName: string | undefined;
  /** The tasks that the caller is restricted to. Absent: all. */
  readonly tasks: readonly string[] | undefined;
}

const effectKey = sql`coalesce(job.options ->> 'effectKey', job.id::text)`;

/**
 * The checkpoint of a row called `job`, or null. A debounce can give a job that waits for a retry another input, together with another
 * idempotency key. Without the comparison of keys, the handler would skip a part of the new input.
 */
export const checkpointOfJob: Statement = sql`(
  select checkpoint.value
    from baton.job_checkpoint as checkpoint
   where checkpoint.job_id = job.id and checkpoint.effect_key = ${effectKey})`;

/** A time as the text of its microseconds since 1970, in which the times of checkpoints and of follow-up keys are compared. */
export function microsecondsOf(time: Statement): Statement {
  return sql`(extract(epoch from ${time}) * 1000000)::bigint::text`;
}

/** The `from` and `where` of a row called `job`, if it runs as claimed. */
function runningAs({ jobId, attempt, namespaceId, callerName, tasks }: ClaimedAttempt): Statement {
  return sql`
      from baton.job
      join baton.lane on lane.id = job.lane_id
      join baton.worker on worker.id = job.worker_id
     where job.id = ${jobId}::uuid and job.attempt = ${attempt}::integer and lane.namespace_id = ${namespaceId}::integer
       and coalesce(worker.caller = ${callerName ?? null}::text, true)
       and coalesce(lane.task = any(${tasks ?? null}::text[]), true)`;
}

interface CheckpointRow {
  readonly value: string | null;
  /** When an earlier attempt has saved the value, in microseconds since 1970. Null if this attempt has saved it. */
  readonly inherited_at_us: string | null;
}

/** @returns undefined if the attempt does not run */
export async function checkpointGet(
  db: Db,
  claimed: ClaimedAttempt,
): Promise<CheckpointRow | undefined> {
  const [row] = await db.query<CheckpointRow>(
    sql`
    select checkpoint.value,
           case when checkpoint.attempt <> held.attempt then ${microsecondsOf(sql`checkpoint.saved_at`)} end as inherited_at_us
      from (select job.id, job.attempt, ${effectKey} as effect_key ${runningAs(claimed)}) as held
      left join baton.job_checkpoint as checkpoint on checkpoint.job_id = held.id and checkpoint.effect_key = held.effect_key`,
    "job_checkpoint_get",
  );
  return row;
}

/**
 * Replaces a job's checkpoint, unless the attempt has saved a later one: a request that has timed out can still arrive after its successor.
 *
 * The job's row is locked until the commit. Otherwise the attempt could end, and the next one could read the old checkpoint, between this
 * statement's test of the fence and its write.
 *
 * @param value JSON text
 * @returns false if the attempt does not run
 */
export async function checkpointPut(
  db: Db,
  claimed: ClaimedAttempt,
  { sequence, value }: { readonly sequence: number; readonly value: string },
): Promise<boolean> {
  const rows = await db.query(
    sql`
    with held as materialized (
      -- The lane is tested in a subquery. A new limit can move the job to another lane while this waits for the lock, and a join would then
      -- drop the job.
      select job.id, job.attempt, ${effectKey} as effect_key
        from baton.job
       where job.id = (select job.id ${runningAs(claimed)}) and job.attempt = ${claimed.attempt}::integer and job.state = 'running'
         for share
    ),
    saved as (
      insert into baton.job_checkpoint as old (job_id, attempt, sequence, effect_key, value)
      select id, attempt, ${sequence}::integer, effect_key, ${value}::text from held
          on conflict (job_id) do update
         set saved_at = excluded.saved_at, attempt = excluded.attempt, sequence = excluded.sequence,
             effect_key = excluded.effect_key, value = excluded.value
       where old.attempt <> excluded.attempt or old.sequence <= excluded.sequence
    )
    select from held`,
    "job_checkpoint_put",
  );
  return rows.length > 0;
}

/**
 * Looks at the next `limit` checkpoints, and deletes those whose jobs are gone. One snapshot sees a job also while it moves between its
 * tables.
 *
 * @returns the job id to continue after; undefined at the end
 */
export async function checkpointPrune(
  db: Db,
  afterId: string | undefined,
  limit: number,
): Promise<string | undefined> {
  const [row] = await db.query<{ readonly job_id: string }>(sql`
    with page as materialized (
      select job_id
        from baton.job_checkpoint
       where ${afterId === undefined ? sql`true` : sql`job_id > ${afterId}::uuid`}
       order by job_id
       limit ${limit}
    ),
    deleted as (
      delete from baton.job_checkpoint
       where job_id = any(array(
               select job_id
                 from page
                where not exists (select from baton.job where id = page.job_id offset 0)
                  and not exists (select from baton.job_finished where id = page.job_id offset 0)))
    )
    select job_id from page order by job_id offset ${limit - 1} limit 1`);
  return row?.job_id;
}
