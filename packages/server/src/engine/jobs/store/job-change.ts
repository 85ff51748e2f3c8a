/**
 * Statements that change jobs outside of attempts: cancel, redrive, queueing scheduled jobs that are due, and finding jobs that have
 * waited too long. Most of their transactions are in `changes` and `outcomes`. The admission, limits and runs use some too, and
 * `filterConditions` also serves lists, counts and error groups.
 *
 * Jobs that may end are found and locked by separate statements. The caller locks their owners in between, as the lock order demands
 * (transactions/job-owner.ts). So each locking statement checks its condition again.
 */
import { ALL, dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { isDue, isDueSoon } from "../../../db/due-index.ts";
import { uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import { IN_DOUBT } from "../domain/at-most-once.ts";
import type { JobError, JobState } from "../domain/job.ts";
import type { RedrivePreview } from "../domain/job-statistics.ts";
import type { JobFilter } from "../domain/job-filter.ts";
import { insertJobEvents } from "./event.ts";
import { inNamespace, isOfNamespace } from "./namespace.ts";
import { rarerConditions } from "./job-filter.ts";
import { hasNoOwner, ownerColumns, type OwnerColumns } from "./owner.ts";
import { awaitsTick, TICK_POLL } from "./awaited-tick.ts";
import { hasCode } from "./error-fingerprint.ts";
import { hasJobRival } from "./work-copy.ts";

export interface LockedJob {
  readonly id: string;
  readonly state: JobState;
  readonly attempt: number;
  readonly lane_id: number;
  readonly worker_id: number | null;
}

/**
 * The conditions of a filter on a row called `job`. The caller adds the condition on states.
 *
 * @param isLive whether the row is of the table of live jobs, of which none has finished
 */
export function filterConditions(
  namespaceId: number,
  filter: JobFilter,
  isLive: boolean,
): Statement {
  const { tag, createdAfter, createdBefore } = filter;
  const tagged = tag === undefined ? sql`` : sql`and job.tags @> array[${tag}]::text[]`;
  const after = createdAfter === undefined ? sql`` : sql`and job.created_at >= ${createdAfter}`;
  const before = createdBefore === undefined ? sql`` : sql`and job.created_at < ${createdBefore}`;
  return sql`${inNamespace(namespaceId, filter)} ${tagged} ${after} ${before}
         ${rarerConditions(filter, isLive)}`;
}

/** Locks one live job. */
export function jobLock(tx: Db, namespaceId: number, jobId: string): Promise<readonly LockedJob[]> {
  return tx.query<LockedJob>(sql`
    select id, state, attempt, lane_id, worker_id
      from baton.job
     where id = ${jobId} and ${isOfNamespace(namespaceId)}
       for update`);
}

/**
 * Live jobs in these states that match, oldest first. Locks nothing, because the caller must lock their owners first.
 *
 * @param after only jobs whose ids sort after this one
 */
export function jobFind(
  tx: Db,
  namespaceId: number,
  states: readonly JobState[],
  filter: JobFilter,
  limit: number,
  after?: string,
): Promise<readonly (OwnerColumns & { readonly id: string })[]> {
  return tx.query(sql`
    select job.id, ${ownerColumns}
      from baton.job
     where state = any(${states}::baton.job_state[])
       and ${filterConditions(namespaceId, filter, true)}
       ${after === undefined ? sql`` : sql`and job.id > ${after}`}
     order by id
     limit ${limit}`);
}

/**
 * Locks those of these jobs that are in these states, in the order of their ids, so that two callers cannot deadlock. It waits for a job
 * that another transaction is changing, and then checks its state again.
 */
export function jobLockMany(
  tx: Db,
  jobIds: readonly string[],
  states: readonly JobState[],
): Promise<readonly LockedJob[]> {
  return tx.query<LockedJob>(sql`
    select id, state, attempt, lane_id, worker_id
      from baton.job
     where id = any(${uuidArray(jobIds)}::uuid[])
       and state = any(${states}::baton.job_state[])
     order by id
       for update`);
}

/** The owner of a job, live or finished; no row for one without. */
export function jobOwner(db: Db, jobId: string): Promise<readonly OwnerColumns[]> {
  return db.query(sql`
    select ${ownerColumns} from baton.job where id = ${jobId} and not (${hasNoOwner})
    union all
    select ${ownerColumns} from baton.job_finished as job where id = ${jobId} and not (${hasNoOwner})`);
}

/** Records on running jobs that they should stop. A repeated request keeps the time of the first one, and its reason if it had one. */
export function jobRequestCancel(
  tx: Db,
  jobIds: readonly string[],
  reason: string | undefined,
): Promise<
  readonly { readonly id: string; readonly attempt: number; readonly worker_id: number }[]
> {
  return tx.query(sql`
    update baton.job
       set cancel_requested_at = coalesce(cancel_requested_at, baton.clock()),
           cancel_reason = coalesce(cancel_reason, ${reason ?? null})
     where id = any(${jobIds}::uuid[]) and state = 'running'
    returning id, attempt, worker_id`);
}

/** Locks one finished job. */
export function finishedLock(
  tx: Db,
  namespaceId: number,
  jobId: string,
): Promise<readonly { readonly state: JobState; readonly unique_key: string | null }[]> {
  return tx.query(sql`
    select state, unique_key
      from baton.job_finished as job
     where id = ${jobId} and ${isOfNamespace(namespaceId)}
       for update`);
}

/** The live jobs whose unique keys keep a dead row called `job` from being redriven. It mirrors the two unique indexes. */
const keyHolders = sql`
  select live.id, live.unique_task as task
    from baton.job as live
   where live.unique_key = job.unique_key
     and (live.unique_task = (select task from baton.lane where lane.id = job.lane_id)
          or live.is_unique_in_namespace and job.options->>'uniqueScope' is distinct from 'task')`;

/** The live jobs that have taken the unique key of a dead one. */
export function deadKeyHolders(
  tx: Db,
  jobId: string,
): Promise<readonly { readonly id: string; readonly task: string }[]> {
  return tx.query(sql`
    select holder.id, holder.task from baton.job_dead as job cross join lateral (${keyHolders}) as holder where job.id = ${jobId}`);
}

/**
 * The condition that a row called `job` has died in doubt, like `isDoubt` in domain/at-most-once.ts. It needs the flag besides the code,
 * because a handler can throw an error with the code `in_doubt`. Redrives by filter would otherwise leave that ordinary job dead.
 */
export const isInDoubt = sql`(${hasCode(sql`job.error`, IN_DOUBT)} and job.error::text like '%"isInDoubt":true%')`;

/** Counts the jobs that {@link deadLockMany} leaves out because they are in doubt, or because a copy has taken over. */
export async function deadCountLeftOut(
  db: Db,
  namespaceId: number,
  filter: JobFilter,
): Promise<LeftOut> {
  const [row] = await db.query<LeftOut>(sql`
    select count(*) filter (where is_in_doubt and not is_copied) as "inDoubtCount", count(*) filter (where is_copied) as "repairedCount"
      from (select ${isInDoubt} as is_in_doubt, ${hasJobRival} as is_copied
              from baton.job_dead as job
             where ${filterConditions(namespaceId, { ...filter, includeRepaired: true }, false)} and job.run_id is null
            offset 0) as job`);
  return row ?? { inDoubtCount: 0, repairedCount: 0 };
}

export type LeftOut = Pick<RedrivePreview, "inDoubtCount" | "repairedCount">;

/**
 * Locks the dead jobs that a redrive by filter may repeat, oldest first. It leaves out steps of runs, jobs in doubt or with a copy, whose
 * effect could happen twice, and jobs whose unique key a live job has taken.
 *
 * The unique index would keep the last kind dead anyway. But those jobs would use up `limit` in every call, so a caller that repeats the
 * redrive while it has more might never reach the later jobs.
 */
export function deadLockMany(
  tx: Db,
  namespaceId: number,
  filter: JobFilter,
  limit: number,
): Promise<
  readonly { readonly id: string; readonly lane_id: number; readonly unique_key: string | null }[]
> {
  return tx.query(sql`
    select id, lane_id, unique_key
      from baton.job_dead as job
     where ${filterConditions(namespaceId, filter, false)}
       -- A step runs again when its run is retried.
       and job.run_id is null
       and not ${isInDoubt}
       and not ${hasJobRival}
       -- A case keeps this from becoming a join with the whole table: few jobs have a key, and those look it up.
       and case when job.unique_key is null then true
                else not exists (${keyHolders})
           end
     order by id
     limit ${limit}
       for update skip locked`);
}

/** Counts the dead jobs of a filter, and those that a redrive by that filter leaves out. Keep it in line with {@link deadLockMany}. */
export async function deadCountSkipped(
  db: Db,
  namespaceId: number,
  filter: JobFilter,
  most: number,
): Promise<RedrivePreview> {
  const [row] = await db.query<RedrivePreview>(sql`
    select count(*) as "matchedCount", count(*) >= ${most} as "isPartial",
           count(*) filter (where fate = 'step') as "stepCount",
           count(*) filter (where fate = 'doubt') as "inDoubtCount",
           count(*) filter (where fate = 'repaired') as "repairedCount",
           -- Of several dead jobs with one free key, one is redriven.
           count(*) filter (where fate in ('key_taken', 'key_free'))
             - count(distinct (lane_id, unique_key)) filter (where fate = 'key_free') as "duplicateCount"
      from (select job.lane_id, job.unique_key,
                   case when job.run_id is not null then 'step'
                        when ${hasJobRival} then 'repaired'
                        when ${isInDoubt} then 'doubt'
                        when job.unique_key is null then 'plain'
                        when exists (${keyHolders}) then 'key_taken'
                        else 'key_free' end as fate
              from baton.job_dead as job
             where ${filterConditions(namespaceId, { ...filter, includeRepaired: true }, false)}
             limit ${most}) as job`);
  if (row === undefined) throw new Error("an aggregate gave no row");
  return row;
}

/**
 * A job's last attempt is stored in its finished row. This copies it to `baton.attempt` when that row is deleted, or the history would
 * lose it.
 */
const keepLastAttempts = sql`
      insert into baton.attempt (job_id, attempt, outcome, worker_id, leased_at, started_at, finished_at, error)
      select id, attempt, outcome, worker_id, leased_at, started_at, finished_at, error
        from gone
       where outcome is not null`;

/**
 * Deletes finished jobs that this transaction inserts again, and keeps their attempts.
 *
 * @param jobIds whose owners are locked
 * @returns those that existed; `attempt` is null if the job is still live
 */
export function jobTakeBack(
  tx: Db,
  jobIds: readonly string[],
): Promise<
  readonly {
    readonly id: string;
    readonly attempt: number | null;
    readonly effect_key: string | null;
  }[]
> {
  return tx.query(sql`
    with gone as (
      delete from baton.job_finished where id = any(${jobIds}::uuid[]) returning *
    ),
    kept as (${keepLastAttempts})
    select id, attempt, options->>'effectKey' as effect_key from gone
    union all
    select id, null, options->>'effectKey' from baton.job where id = any(${jobIds}::uuid[])`);
}

/** The earlier attempts of these jobs that ended with a fatal error. */
export function attemptsFailed(
  db: Db,
  jobIds: readonly string[],
): Promise<readonly { readonly job_id: string; readonly error: JobError | null }[]> {
  return db.query(sql`
    select job_id, error from baton.attempt where job_id = any(${jobIds}::uuid[]) and outcome = 'failed'`);
}

/**
 * Puts dead jobs back to their queues with their failures forgiven and their deadline lifted; the attempt number goes on,
 * and the last attempt moves to the kept ones.
 *
 * Two notes are removed from the options. With `isSuperseded`, the redriven job would get no retry. With `batchSizeMax`, it would stay
 * restricted to the small batches that its earlier failures have led to.
 *
 * @param jobIds dead jobs locked by this transaction
 */
export function jobRedrive(
  tx: Db,
  jobIds: readonly string[],
): Promise<
  readonly { readonly id: string; readonly lane_id: number; readonly schedule_id?: string | null }[]
> {
  return tx.query(sql`
    with gone as (
      delete from baton.job_dead
       where id = any(${jobIds}::uuid[])
      returning *
    ),
    kept as (${keepLastAttempts}),
    moved as (
      insert into baton.job
        (id, created_at, lane_id, attempt, max_attempts, state, is_in_line, priority, input, input_content_type, unique_key,
         tags, options, error, run_id, step, branch, schedule_id, permits, due_at)
      select id, created_at, lane_id, attempt, max_attempts, 'queued', true, priority, input, input_content_type, unique_key,
             tags, options - 'isSuperseded' - 'batchSizeMax', error, run_id, step, branch, schedule_id, permits,
             -- Otherwise the time for which the job was dead would count as a wait for a worker, and raise an alert.
             baton.clock()
        from gone
       order by id
      returning id, lane_id, attempt, schedule_id
    ),
    told as (${insertJobEvents(sql`moved`, "queued")}
    )
    select id, lane_id, schedule_id from moved`);
}

/**
 * How often a debounced job checks whether the jobs before it have ended. It polls so that the statements that end jobs need not look for
 * followers.
 */
const FOLLOWER_POLL = sql`interval '250 ms'`;

/**
 * Queues scheduled jobs that are due, earliest first, each at the end of its queue.
 *
 * Two kinds of job are postponed instead (`is_early`): a debounced job while an earlier job with its key (the option `afterIds`) is live,
 * and a redriven tick while another tick of its schedule runs. Queueing them would let both jobs run at once. Their `start_by` moves too,
 * so that this wait does not use up their queue timeout.
 */
export function jobPromote(
  db: Db,
  limit: number,
  among: Among = ALL,
): Promise<readonly { readonly id: string; readonly lane_id: number }[]> {
  return db.query(
    sql`
    with due as (
      select id, run_at, case when options ? 'afterIds' then ${FOLLOWER_POLL} else ${TICK_POLL} end as poll,
             case when schedule_id is not null and ${awaitsTick(sql`job.id`)} then true
                  when options ? 'afterIds'
                  then exists (select from baton.job as earlier
                                where earlier.id = any(array(select jsonb_array_elements_text(job.options->'afterIds')::uuid)))
                  else false end as is_early
        from baton.job
       where state = 'scheduled' and ${isDue(sql`run_at`, among)} and ${isAmong(sql`id`, among)}
       order by run_at
       limit ${limit}
         for update skip locked
    ),
    postponed as (
      update baton.job
         set run_at = baton.clock() + poll, start_by = start_by + (baton.clock() + poll - job.run_at)
        from due
       where job.id = due.id and job.id = any(array(select id from due where is_early))
    ),
    placed as (
      select id, nextval('baton.job_queue_position_seq') as queue_position
        from (select id from due where not is_early order by run_at) as due
    ),
    moved as (
      update baton.job
         set state = 'queued', is_in_line = true, run_at = null, due_at = job.run_at, queue_position = placed.queue_position
        from placed
       where job.id = placed.id
         and job.id = any(array(select id from placed))
      returning job.id, job.lane_id, job.attempt
    ),
    told as (${insertJobEvents(sql`moved`, "queued")}
    )
    select id, lane_id from moved`,
    "job_promote",
  );
}

const namespaceOfJob = sql`(select namespace_id from baton.lane where lane.id = job.lane_id) as namespace_id`;

/** Scheduled jobs that are due soon, earliest first. */
export function jobNextDue(db: Db, limit: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select id, ${namespaceOfJob}, ${dueIn(sql`run_at`)}
      from baton.job
     where state = 'scheduled' and ${isDueSoon(sql`run_at`, among)} and ${isAmong(sql`id`, among)}
     order by run_at
     limit ${limit}`,
    "job_next_due",
  );
}

/** A job that waits past its queue timeout or total deadline. */
function isExpired(among: Among): Statement {
  return sql`state in ('waiting', 'scheduled', 'queued')
       and (start_by is not null or finish_by is not null)
       and ${isDue(sql`least(start_by, finish_by)`, among)}`;
}

/** Jobs that wait past their queue timeout or total deadline. Locks nothing, because the caller must lock their owners first. */
export function jobExpired(
  tx: Db,
  limit: number,
  among: Among,
): Promise<readonly (OwnerColumns & DueItem)[]> {
  return tx.query(
    sql`
    select job.id, ${ownerColumns}, ${namespaceOfJob}, ${dueIn(sql`least(start_by, finish_by)`)}
      from baton.job
     where ${isExpired(among)} and ${isAmong(sql`id`, among)}
     order by least(start_by, finish_by)
     limit ${limit}`,
    "job_expired",
  );
}

/** Locks those of these jobs that still wait past their queue timeout or total deadline, skipping locked ones. */
export function jobLockExpired(
  tx: Db,
  jobIds: readonly string[],
): Promise<readonly { readonly id: string }[]> {
  return tx.query(
    sql`
    select id
      from baton.job
     where id = any(${uuidArray(jobIds)}::uuid[])
       and ${isExpired(ALL)}
     order by id
       for update skip locked`,
    "job_lock_expired",
  );
}
