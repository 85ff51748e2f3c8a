/** Statements that bring jobs in. */
import type { Fingerprints } from "../../../base/json/fingerprints.ts";
import { bigintArray, integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { JobState, Owner } from "../../domain/job.ts";
import type { NewJobExtra } from "../../domain/new-job.ts";
import { insertJobEvents } from "../event.ts";
import { insertBatches } from "./lease-batch.ts";
import { insertReceiptOf, insertReceipts, type Receipt } from "./receipt.ts";

/** A checked job on its way into the table. */
export interface NewJob {
  readonly id: string;
  readonly laneId: number;
  readonly priority: number;
  readonly maxAttempts: number;
  readonly input: string;
  /** The worker that has a slot ready for it: then it is inserted as leased. Set when the job is placed. */
  workerId: number | undefined;
  /** What few jobs have. */
  readonly extra: NewJobExtra | undefined;
}

export interface InsertedJob {
  readonly id: string;
  readonly state: JobState;
}

/** A column that some jobs have beyond the plain, and its values; those of runs come with the step and options. */
export type OneMore =
  | { readonly column: "schedule_id" | "permits"; readonly valueOf: (job: NewJob) => string }
  | { readonly column: "run_id"; readonly owners: ReadonlyMap<NewJob, RunOwner> };

export type RunOwner = Extract<Owner, { readonly kind: "run" }>;

/**
 * Inserts jobs without extras: the hot path. Everything about them is known beforehand, so nothing is computed for each row
 * that can be said for all, and nothing comes back.
 *
 * @param leased jobs that bring a worker: inserted as running
 * @param queued jobs that bring none
 * @param more absent: they have nothing more
 * @returns false when nothing was inserted, as a pause keeps a leased one from starting
 */
export async function jobInsertPlain(
  db: Db,
  leased: readonly NewJob[],
  queued: readonly NewJob[],
  more?: OneMore,
  receipts: readonly Receipt[] = [],
): Promise<boolean> {
  const jobs = leased.concat(queued);
  const [moreColumn, moreValues] = columnOf(jobs, more);
  const receipted = withReceipts(receipts, sql`not exists (select from held_lane)`);
  const rows = await db.query(
    sql`
    with given as materialized (
      select ${uuidArray(jobs.map((job) => job.id))}::uuid[] as ids,
             ${integerArray(jobs.map((job) => job.laneId))}::integer[] as lane_ids,
             ${bigintArray(leased.map((job) => job.workerId))}::bigint[] as worker_ids,
             ${leased.length}::integer as leased_count
    ),
    held_lane as (
      select lane.id
        from baton.lane
       where lane.is_held
         and lane.id = any(${integerArray([...new Set(leased.map((job) => job.laneId))])}::integer[])
    ),
    inserted as (
      insert into baton.job (id, lane_id, priority, max_attempts, input, worker_id, is_in_line, state, attempt, leased_at${moreColumn})
      select id, lane_id, priority, max_attempts, input, worker_id, worker_id is null,
             case when worker_id is null then 'queued'::baton.job_state else 'running'::baton.job_state end,
             case when worker_id is null then 0 else 1 end,
             case when worker_id is null then null else baton.clock() end${moreColumn}
        -- Several sets in one list advance together; unlike those of a FROM they are not stored first.
        from (select unnest(ids) as id,
                     unnest(lane_ids) as lane_id,
                     unnest(${integerArray(jobs.map((job) => job.priority))}::integer[]) as priority,
                     unnest(${integerArray(jobs.map((job) => job.maxAttempts))}::integer[]) as max_attempts,
                     unnest(${textArray(jobs.map((job) => job.input))}::text[]) as input,
                     -- The shorter set, padded with nulls: of jobs that bring no worker.
                     unnest(worker_ids) as worker_id${moreValues}
                from given
               where not exists (select from held_lane)) as row
    ),
    held as (${insertBatches(sql`
        (select unnest(ids[1:leased_count]) as id, unnest(worker_ids) as worker_id
           from given
          where not exists (select from held_lane))`)}
    )${receipted.clause}
    insert into baton.event (sequence, kind, job_ids, lane_ids, attempts)
    select baton.event_sequence(part.kind), part.kind, ids[part.first:part.last], lane_ids[part.first:part.last],
           array_fill(part.attempt, array[part.last - part.first + 1])
      from given
     cross join lateral (
             values ('running'::baton.event_kind, 1, leased_count, 1),
                    ('queued'::baton.event_kind, leased_count + 1, cardinality(ids), 0)
           ) as part(kind, first, last, attempt)
     where part.first <= part.last
       and not exists (select from held_lane)
    returning kind`,
    `job_insert_${more?.column ?? "plain"}${receipted.nameEnd}`,
  );
  return rows.length > 0;
}

/** The same for the job of a lone submit: PostgreSQL takes longer to set up the plan for a batch than to insert one row. */
export async function jobInsertOne(db: Db, job: NewJob, receipt: Receipt): Promise<boolean> {
  const isLeased = job.workerId !== undefined;
  const state = isLeased ? "running" : "queued";
  const lease = isLeased
    ? sql`false, 1, ${job.workerId}, baton.clock() from baton.lane where id = ${job.laneId} and not is_held`
    : sql`true, 0, null, null`;
  const held = isLeased
    ? sql`held as (insert into baton.lease_batch (worker_id, job_ids) select worker_id, array[id] from inserted),`
    : sql``;
  const rows = await db.query(
    sql`
    with inserted as (
      insert into baton.job (id, lane_id, priority, max_attempts, input, state, is_in_line, attempt, worker_id, leased_at)
      select ${job.id}, ${job.laneId}, ${job.priority}, ${job.maxAttempts}, ${job.input}, ${state}, ${lease}
      returning id, lane_id, attempt, worker_id
    ), ${held}
    receipted as (${insertReceiptOf(sql`inserted`, receipt)})
    insert into baton.event (sequence, kind, job_ids, lane_ids, attempts)
    select baton.event_sequence(${state}), ${state}, array[id], array[lane_id], array[attempt]
      from inserted
    returning kind`,
    `job_insert_one_${state}`,
  );
  return rows.length > 0;
}

/** {@link jobInsert} for a lone step of a run that brings a worker, and has nothing else but options. */
export function jobInsertStep(
  db: Db,
  job: NewJob,
  owner: RunOwner,
): Promise<readonly InsertedJob[]> {
  const { options } = job.extra ?? {};
  return db.query(
    sql`
    with inserted as (
      insert into baton.job
        (id, lane_id, priority, max_attempts, input, run_id, step, branch, options, is_in_line, state, attempt, worker_id, leased_at)
      select ${job.id}, ${job.laneId}, ${job.priority}, ${job.maxAttempts}, ${job.input}, ${owner.id}, ${owner.step}, ${owner.branch ?? null},
             ${options === undefined ? null : JSON.stringify(options)}, is_held,
             case when is_held then 'queued'::baton.job_state else 'running' end, (not is_held)::integer,
             case when not is_held then ${job.workerId}::bigint end, case when not is_held then baton.clock() end
        from (select exists (select from baton.lane where id = ${job.laneId} and is_held) as is_held offset 0) as lane
      returning id, lane_id, state, state::text::baton.event_kind as kind, attempt, worker_id
    ),
    held as (
      insert into baton.lease_batch (worker_id, job_ids) select worker_id, array[id] from inserted where state = 'running'
    ),
    told as (
      insert into baton.event (sequence, kind, job_ids, lane_ids, attempts)
      select baton.event_sequence(kind), kind, array[id], array[lane_id], array[attempt] from inserted
    )
    select id, state from inserted where state = 'queued'`,
    "job_insert_step",
  );
}

/** One more member of a `with`, and the end of the name of a prepared statement that has it. */
function withReceipts(
  receipts: readonly Receipt[],
  condition: Statement,
): { readonly clause: Statement; readonly nameEnd: string } {
  if (receipts.length === 0) return { clause: sql``, nameEnd: "" };
  const clause = sql`, receipted as (${insertReceipts(receipts)} where ${condition})`;
  return { clause, nameEnd: "_receipts" };
}

const NO_BRANCH = -1;

function columnOf(
  jobs: readonly NewJob[],
  more: OneMore | undefined,
): readonly [Statement, Statement] {
  switch (more?.column) {
    case undefined:
      return [sql``, sql``];
    case "run_id": {
      const owners = jobs.flatMap((job) => more.owners.get(job) ?? []);
      return [
        sql`, run_id, step, branch, options`,
        sql`, unnest(${uuidArray(owners.map(({ id }) => id))}::uuid[]) as run_id,
                     unnest(${integerArray(owners.map(({ step }) => step))}::integer[]) as step,
                     nullif(unnest(${integerArray(owners.map(({ branch = NO_BRANCH }) => branch))}::integer[]), ${NO_BRANCH}) as branch,
                     unnest(${textArray(jobs.map(({ extra }) => extra?.options && JSON.stringify(extra.options)))}::text[])::jsonb as options`,
      ];
    }
    case "schedule_id":
      return [
        sql`, schedule_id`,
        sql`, unnest(${uuidArray(jobs.map(more?.valueOf ?? String))}::uuid[]) as schedule_id`,
      ];
    case "permits":
      return [
        sql`, permits`,
        sql`, unnest(${textArray(jobs.map(more?.valueOf ?? String))}::text[])::json as permits`,
      ];
  }
}

/**
 * Inserts jobs: running when they bring a worker and no pause holds them, scheduled when their start lies ahead,
 * queued otherwise.
 *
 * @returns only the rows whose state is not what the caller could know: scheduled ones, and queued ones that brought a
 *   worker. With `skipConflicts` all inserted rows; those missing lost to another row's id or unique key.
 */
export function jobInsert(
  db: Db,
  jobs: readonly NewJob[],
  skipConflicts: boolean,
  receipts: readonly Receipt[] = [],
): Promise<readonly InsertedJob[]> {
  const receipted = withReceipts(receipts, sql`true`);
  const onConflict = skipConflicts ? sql`on conflict do nothing` : sql``;
  const surprising = skipConflicts
    ? sql``
    : // By a hashed set: a correlated subquery would read all of `new` for each row (1,000 rows: 117 ms instead of 0.3).
      sql`where inserted.state = 'scheduled'
             or (inserted.state = 'queued' and inserted.id in (select id from new where worker_id is not null))`;
  return db.query<InsertedJob>(
    sql`
    with new as (
      select given.id, given.lane_id, given.priority, given.max_attempts, given.worker_id, given.input, given.n,
             given.extra::jsonb as extra,
             case when given.extra is null then null
                  else coalesce((given.extra::jsonb->>'runAt')::timestamptz,
                                baton.clock() + (given.extra::jsonb->>'delayMs')::bigint * interval '1 ms')
             end as run_at
        from unnest(
               ${uuidArray(jobs.map((job) => job.id))}::uuid[],
               ${integerArray(jobs.map((job) => job.laneId))}::integer[],
               ${integerArray(jobs.map((job) => job.priority))}::integer[],
               ${integerArray(jobs.map((job) => job.maxAttempts))}::integer[],
               ${bigintArray(jobs.map((job) => job.workerId))}::bigint[],
               ${textArray(jobs.map((job) => job.input))}::text[],
               ${textArray(jobs.map((job) => job.extra && JSON.stringify(job.extra)))}::text[]
             ) with ordinality as given(id, lane_id, priority, max_attempts, worker_id, input, extra, n)
    ),
    held_lane as (
      select lane.id
        from baton.lane
       where lane.is_held
         and lane.id in (select lane_id from new where worker_id is not null)
    ),
    placed as (
      select new.*,
             case when new.run_at > baton.clock() then 'scheduled'::baton.job_state
                  when new.worker_id is not null and new.lane_id not in (select id from held_lane)
                  then 'running'::baton.job_state
                  else 'queued'::baton.job_state
             end as state
        from new
       order by new.n
    ),
    inserted as (
      insert into baton.job
        (id, lane_id, state, is_in_line, priority, max_attempts, input,
         attempt, worker_id, leased_at,
         run_at, start_by, leased_start_by, finish_by, input_content_type, unique_key, tags, options,
         run_id, step, branch, schedule_id, permits)
      select id, lane_id, state, state = 'queued', priority, max_attempts, input,
             coalesce((extra->>'attemptsBefore')::integer, 0) + case when state = 'running' then 1 else 0 end,
             case when state = 'running' then worker_id end,
             case when state = 'running' then baton.clock() end,
             case when state = 'scheduled' then run_at end,
             case when state <> 'running'
                  then greatest(run_at, baton.clock()) + (extra->>'queueTimeoutMs')::bigint * interval '1 ms' end,
             case when state = 'running' then baton.clock() + (extra->>'queueTimeoutMs')::bigint * interval '1 ms' end,
             baton.clock() + (extra->>'deadlineMs')::bigint * interval '1 ms',
             extra->>'inputContentType',
             extra->>'uniqueKey',
             case when extra ? 'tags' then array(select jsonb_array_elements_text(extra->'tags')) end,
             extra->'options',
             case extra->'owner'->>'kind' when 'run' then (extra->'owner'->>'id')::uuid end,
             (extra->'owner'->>'step')::integer,
             (extra->'owner'->>'branch')::integer,
             case extra->'owner'->>'kind' when 'schedule' then (extra->'owner'->>'id')::uuid end,
             extra->'permits'
        from placed
      ${onConflict}
      returning id, lane_id, state, attempt, worker_id
    ),
    held as (${insertBatches(sql`inserted`)}
    ),
    told as (${insertJobEvents(sql`inserted`)}
    )${receipted.clause}
    select inserted.id, inserted.state
      from inserted
      ${surprising}`,
    (skipConflicts ? "job_insert_skip" : "job_insert") + receipted.nameEnd,
  );
}

export interface PresentJob {
  readonly id: string;
  readonly state: JobState;
}

/** Of these ids, the jobs that exist, live or finished. */
export function jobPresent(db: Db, ids: readonly string[]): Promise<readonly PresentJob[]> {
  return db.query<PresentJob>(sql`
    select id, state from baton.job where id = any(${ids}::uuid[])
    union all
    select id, state from baton.job_finished where id = any(${ids}::uuid[])`);
}

export interface KeyHolder extends PresentJob {
  readonly task: string;
  /** See `JobOptions`. */
  readonly callerTasks: readonly string[] | null;
}

/** Of these ids, the jobs that exist, with what decides who may be told of them. */
export function jobHolders(db: Db, ids: readonly string[]): Promise<readonly KeyHolder[]> {
  return db.query<KeyHolder>(sql`
    select job.id, job.state, lane.task, job.options->'callerTasks' as "callerTasks"
      from (select id, state, lane_id, options from baton.job where id = any(${ids}::uuid[])
            union all
            select id, state, lane_id, options from baton.job_finished where id = any(${ids}::uuid[])) as job
      join baton.lane on lane.id = job.lane_id`);
}

/** The live jobs that hold these unique keys. */
export function jobByUniqueKey(
  db: Db,
  keys: readonly string[],
): Promise<
  readonly { readonly id: string; readonly state: JobState; readonly unique_key: string }[]
> {
  return db.query(sql`
    select id, state, unique_key from baton.job where unique_key = any(${keys}::text[])`);
}

export interface IdempotencyClaim extends Fingerprints {
  readonly key: string;
  readonly jobId: string;
}

export interface HeldKey {
  readonly key: string;
  readonly fingerprint: string;
  readonly unordered_fingerprint: string | null;
  readonly job_id: string;
}

/** Whether a key is held for the same request. */
export function isHeldFor(holder: HeldKey, { fingerprint, unordered }: Fingerprints): boolean {
  return (
    holder.fingerprint === fingerprint || holder.unordered_fingerprint === unordered + holder.job_id
  );
}

/**
 * Claims keys for new jobs; waits for transactions that claim the same. Keys that expired are claimed anew.
 *
 * @param claims distinct keys, sorted, so that two transactions never wait for each other
 * @returns the claims that were won
 */
export function idempotencyClaim(
  tx: Db,
  namespaceId: number,
  claims: readonly IdempotencyClaim[],
  keepMs: number,
): Promise<readonly HeldKey[]> {
  return tx.query<HeldKey>(
    sql`
    insert into baton.idempotency (namespace_id, key, fingerprint, unordered_fingerprint, job_id, expires_at)
    select ${namespaceId}::integer, claim.key, claim.fingerprint, claim.unordered || claim.job_id, claim.job_id,
           baton.clock() + ${keepMs}::bigint * interval '1 ms'
      from unnest(
             ${claims.map((claim) => claim.key)}::text[],
             ${claims.map((claim) => claim.fingerprint)}::text[],
             ${claims.map((claim) => claim.unordered)}::text[],
             ${claims.map((claim) => claim.jobId)}::uuid[]
           ) with ordinality as claim(key, fingerprint, unordered, job_id, n)
     order by claim.n
    on conflict (namespace_id, key) do update
       set fingerprint = excluded.fingerprint, unordered_fingerprint = excluded.unordered_fingerprint,
           job_id = excluded.job_id, expires_at = excluded.expires_at
     where idempotency.expires_at <= baton.clock()
    returning key, fingerprint, unordered_fingerprint, job_id`,
    "job_idempotency_claim",
  );
}

/** Who holds these keys. */
export function idempotencyHeld(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
): Promise<readonly HeldKey[]> {
  return tx.query<HeldKey>(sql`
    select key, fingerprint, unordered_fingerprint, job_id
      from baton.idempotency
     where namespace_id = ${namespaceId} and key = any(${keys}::text[])`);
}

/** Gives up claims whose jobs were not accepted after all. */
export async function idempotencyRelease(
  tx: Db,
  namespaceId: number,
  claims: readonly Pick<IdempotencyClaim, "key" | "jobId">[],
): Promise<void> {
  await tx.query(sql`
    delete from baton.idempotency
     where namespace_id = ${namespaceId}
       and key = any(${claims.map((claim) => claim.key)}::text[])
       and job_id = any(${claims.map((claim) => claim.jobId)}::uuid[])`);
}

/** Forgets keys that expired. @returns how many of at most `limit` */
export async function idempotencyPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.idempotency
     where ctid = any(array(
             select ctid from baton.idempotency
              where expires_at <= baton.clock()
              order by expires_at
              limit ${limit}
                for update skip locked))
    returning key`);
  return rows.length;
}
