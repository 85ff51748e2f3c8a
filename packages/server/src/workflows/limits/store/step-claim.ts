/**
 * Statements about claims, the rows of `baton.step_claim`, and about the times of the keys that steps use. Only the steps of durable
 * functions have claims.
 *
 * A claim is one step's request for the permits of all its limits. Its id is its position in the order of arrival. Its columns give its
 * state. With `line`, it waits in the queue of that key. With only `due_ms`, its run was woken, and its worker is expected to ask again.
 * With `job_id`, it has its permits.
 *
 * No counter is stored. A claim's permits count only while the attempt of its job runs, so a lost worker cannot leak them.
 */
import { INTEGER_MAX } from "../../../base/limits.ts";
import { integerArray, textArray } from "../../../db/array-parameter.ts";
import { ms } from "../../../db/clock.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { StepLimitUseView } from "../../../engine/limits/domain/limit-view.ts";
import type { StepLimit } from "../../functions/domain/checked-record.ts";

/** The class of the advisory locks: "step" in ASCII. */
const CLAIM_LOCK = 0x73746570;

export interface ClaimRow {
  readonly id: number;
  readonly run_id: string;
  readonly step: string;
  readonly limits: readonly StepLimit[];
  /** The key in whose queue the step waits. */
  readonly line: string | null;
  /** When the step is due, in milliseconds since 1970. Null in a queue: that depends on other steps. */
  readonly due_ms: number | null;
  /** The job that runs the function, while the step has its permits. */
  readonly job_id: string | null;
}

interface AttemptOfStep extends Pick<ClaimRow, "run_id" | "step"> {
  readonly attempt: number;
}

export interface NewClaim extends AttemptOfStep, Pick<ClaimRow, "limits"> {
  readonly keys: readonly string[];
  readonly job_id: string;
  readonly job_attempt: number;
}

export interface ClaimQueue {
  readonly namespace_id: number;
  readonly line: string;
}

interface KeyRow {
  readonly key: string;
  readonly next_ms: number | null;
  readonly opens_ms: number | null;
}

const columns = sql`claim.id, claim.run_id, claim.step, claim.limits, claim.line, claim.due_ms, claim.job_id`;

/** Whether a claim's permits count: the attempt of the job that has asked for them is still running. */
const isRunning = sql`exists (
             select from baton.job
              where job.id = claim.job_id and job.attempt = claim.job_attempt and job.worker_id is not null offset 0)`;

/**
 * Whether a claim's run can use permits. A step whose run is paused or has no worker keeps its position, but later steps pass it. Otherwise
 * one paused run would stop all runs with its key. A run that is ending ignores pauses.
 */
const canStart = sql`exists (
             select from baton.run
              where run.id = claim.run_id
                and (run.is_ending or run.paused_at is null and not exists (
                      select from baton.pause
                       where pause.namespace_id = run.namespace_id and pause.kind = 'workflow' and pause.name = run.workflow))
                and exists (
                      select from baton.worker
                       where worker.namespace_id = run.namespace_id and worker.gone_at is null
                         and ('function:' || run.workflow) = any(worker.tasks))
             offset 0)`;

/**
 * Whether a later worker has replaced the one that asked, so that the step may have other limits now. Such a step is woken early to ask
 * again. Otherwise a deployment that raises a limit would leave the waiting steps under the old one.
 */
const isOutdated = sql`not exists (select from baton.worker where worker.id = claim.worker_id and worker.gone_at is null offset 0)
           and exists (
             select from baton.run join baton.worker using (namespace_id)
              where run.id = claim.run_id and worker.id > claim.worker_id and worker.gone_at is null and not worker.is_draining
                and ('function:' || run.workflow) = any(worker.tasks)
             offset 0)`;

function recordset(rows: readonly object[]): Statement {
  return sql`json_to_recordset(${JSON.stringify(rows)}::text::json)`;
}

/** Locks all claims and keys of these namespaces until the transaction ends. @param namespaceIds ascending */
export async function claimLock(tx: Db, namespaceIds: readonly number[]): Promise<void> {
  await tx.query(
    sql`select pg_advisory_xact_lock(${CLAIM_LOCK}::integer, id) from unnest(${integerArray(namespaceIds)}::integer[]) as id`,
    "step_claim_lock",
  );
}

/** The database's clock, including the time for which this transaction has waited for locks. */
export async function claimClockMs(tx: Db): Promise<number> {
  const [row] = await tx.query<{ readonly now_ms: number }>(
    sql`select ${ms(sql`baton.clock() + (clock_timestamp() - now())`)} as now_ms`,
    "step_claim_clock",
  );
  return row?.now_ms ?? Date.now();
}

/**
 * Writes the claims of asking steps as if they had their permits. `claimWait` then corrects those that get none, in the same transaction. A
 * step that already has a claim keeps its id, and so its position.
 *
 * @param claims of distinct steps
 */
export function claimPut(
  tx: Db,
  namespaceId: number,
  claims: readonly NewClaim[],
): Promise<readonly ClaimRow[]> {
  return tx.query(
    sql`
    insert into baton.step_claim as claim (namespace_id, run_id, step, attempt, limits, keys, job_id, job_attempt, worker_id)
    select ${namespaceId}::integer, run_id, step, attempt, limits, keys, job_id, job_attempt,
           (select job.worker_id from baton.job where job.id = given.job_id)
      from ${recordset(claims)} as given(run_id uuid, step text, attempt integer, limits json, keys text[], job_id uuid, job_attempt integer)
        on conflict (run_id, step) do update
       set attempt = excluded.attempt, limits = excluded.limits, keys = excluded.keys, line = null, due_ms = null,
           job_id = excluded.job_id, job_attempt = excluded.job_attempt, worker_id = excluded.worker_id
    returning ${columns}`,
    "step_claim_put",
  );
}

/** The keys that the claims of these steps have now. */
export function claimKeys(
  tx: Db,
  steps: readonly AttemptOfStep[],
): Promise<readonly { readonly key: string }[]> {
  return tx.query(sql`
    select distinct unnest(claim.keys) as key
      from ${recordset(steps)} as given(run_id uuid, step text)
      join baton.step_claim as claim using (run_id, step)`);
}

/**
 * Deletes the claims of attempts that have ended. It matches the attempt, so a repeated checkpoint cannot free the permits of the step's
 * next attempt, or report to its limits again.
 *
 * @returns the deleted claims
 */
export function claimRelease(
  tx: Db,
  ended: readonly AttemptOfStep[],
): Promise<readonly (AttemptOfStep & Pick<ClaimRow, "limits">)[]> {
  return tx.query(sql`
    delete from baton.step_claim as claim
     using ${recordset(ended)} as given(run_id uuid, step text, attempt integer)
     where claim.run_id = given.run_id and claim.step = given.step and claim.attempt = given.attempt and claim.job_id is not null
    returning claim.run_id, claim.step, claim.attempt, claim.limits`);
}

/** The first claims in the queue of each key whose runs can use permits, in their order of arrival. */
export function claimsWaiting(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
  limit: number,
): Promise<readonly (ClaimRow & { readonly is_outdated: boolean })[]> {
  return tx.query(
    sql`
    select ${columns}, (${isOutdated}) as is_outdated
      from unnest(${textArray(keys)}::text[]) as given(key)
     cross join lateral (
             select ${columns}, claim.worker_id from baton.step_claim as claim
              where claim.namespace_id = ${namespaceId} and claim.line = given.key and ${canStart}
              order by claim.id
              limit ${limit}) as claim
     order by claim.id`,
    "step_claims_waiting",
  );
}

/**
 * The claims with one of these keys that have permits, or that became due between `fromMs` and `toMs` and so have a reservation.
 *
 * Without the lower bound, a woken step whose worker never asks would keep its permits reserved, and the steps behind it would wait
 * although nothing runs.
 */
export function claimsActive(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
): Promise<readonly ClaimRow[]> {
  return tx.query(sql`
    select ${columns} from baton.step_claim as claim
     where namespace_id = ${namespaceId} and keys && ${textArray(keys)}::text[] and (due_ms is not null or job_id is not null)
       and (${isRunning} or due_ms between ${fromMs}::float8 and ${toMs}::float8 and ${canStart})`);
}

/** Puts claims into queues, without permits. */
export async function claimWait(
  tx: Db,
  claims: readonly Pick<ClaimRow, "id" | "line" | "due_ms">[],
): Promise<void> {
  await tx.query(sql`
    update baton.step_claim as claim
       set line = given.line, due_ms = given.due_ms, job_id = null, job_attempt = null
      from ${recordset(claims)} as given(id bigint, line text, due_ms float8)
     where claim.id = given.id`);
}

/**
 * Takes the due claims of a locked run out of their queues. It runs without the namespace's lock, so it skips locked claims instead of
 * waiting. The run is woken again for a claim that it skips.
 *
 * @returns the names of these steps
 */
export async function claimTakeDue(tx: Db, runId: string, nowMs: number): Promise<string[]> {
  const rows = await tx.query<Pick<ClaimRow, "step">>(sql`
    update baton.step_claim set line = null
     where id = any(array(
             select id from baton.step_claim
              where run_id = ${runId} and line is not null and due_ms <= ${nowMs}::float8 + 1
              order by id
                for update skip locked))
    returning step`);
  return rows.map(({ step }) => step);
}

/**
 * Deletes claims of a locked run. A claim whose code still runs stays. Otherwise the next step would start while a cancelled one is still
 * at work, and exceed the limit.
 *
 * It runs without the namespace's lock, so it skips locked claims instead of waiting. A skipped claim may become due, but no worker asks
 * for it.
 *
 * @param steps absent: all
 */
export async function claimWithdraw(
  tx: Db,
  runId: string,
  steps?: readonly string[],
): Promise<void> {
  await tx.query(sql`
    delete from baton.step_claim
     where id = any(array(
             select id from baton.step_claim as claim
              where run_id = ${runId} and not ${isRunning}
                and (${steps === undefined}::boolean or step = any(${textArray(steps ?? [])}::text[]))
              order by id
                for update skip locked))`);
}

/** The keys that steps wait for, in order. */
export function claimQueues(
  db: Db,
  after: ClaimQueue,
  limit: number,
): Promise<readonly ClaimQueue[]> {
  return db.query(
    sql`
    select distinct namespace_id, line from baton.step_claim
     where line is not null and (namespace_id, line) > (${after.namespace_id}::integer, ${after.line}::text)
     order by namespace_id, line
     limit ${limit}`,
    "step_claim_lines",
  );
}

/** The keys whose permits steps have or wait for, the longest queues first. For display. */
export async function claimUse(
  db: Db,
  namespaceId: number,
  limit: number,
): Promise<readonly StepLimitUseView[]> {
  const rows = await db.query<{ latest: StepLimit; in_use: number; waiting: number }>(sql`
    select claim.limits -> (array_position(claim.keys, key) - 1) as latest, in_use, waiting
      from (select key, max(id) as id, least(sum(in_use), ${INTEGER_MAX})::integer as in_use, sum(waiting)::integer as waiting
              from (select line as key, id, 0 as in_use, 1 as waiting from baton.step_claim
                     where namespace_id = ${namespaceId} and line is not null
                    union all
                    select key, id, coalesce((limits -> (n::integer - 1) ->> 'permits')::numeric, 1), 0
                      from baton.step_claim as claim, unnest(keys) with ordinality as own(key, n)
                     where namespace_id = ${namespaceId} and job_id is not null and ${isRunning}) as step
             group by key) as used
      join baton.step_claim as claim using (id)
     where key = any(claim.keys)
     order by waiting desc, in_use desc, key
     limit ${limit}`);
  return rows.map(({ latest: { name = "", key, count, rate }, in_use: inUse, waiting }) => {
    return { name, key, count, rate, inUse, waitingCount: waiting };
  });
}

/** Deletes what ended runs have left. @returns how many */
export async function claimPrune(db: Db, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.step_claim
     where id = any(array(
             select id from baton.step_claim as claim
              where not exists (select from baton.run where run.id = claim.run_id) and not ${isRunning}
              order by id
              limit ${limit}
                for update skip locked))
    returning id`);
  return rows.length;
}

export function stepKeyGet(
  tx: Db,
  namespaceId: number,
  keys: readonly string[],
): Promise<readonly KeyRow[]> {
  return tx.query(sql`
    select key, next_ms, opens_ms from baton.step_limit_key
     where namespace_id = ${namespaceId} and key = any(${textArray(keys)}::text[])`);
}

/** Writes the times of keys: `next_ms` is the rate's next planned start, and `opens_ms` the end of a `RateLimited`, which never moves back. */
export async function stepKeyPut(
  tx: Db,
  namespaceId: number,
  keys: readonly KeyRow[],
): Promise<void> {
  await tx.query(
    sql`
    insert into baton.step_limit_key as stored (namespace_id, key, next_ms, opens_ms)
    select ${namespaceId}::integer, key, max(next_ms), max(opens_ms)
      from ${recordset(keys)} as given(key text, next_ms float8, opens_ms float8)
     group by key
        on conflict (namespace_id, key) do update
       set next_ms = coalesce(excluded.next_ms, stored.next_ms), opens_ms = greatest(stored.opens_ms, excluded.opens_ms)`,
    "step_limit_key_put",
  );
}

/** Deletes keys whose times have been over for `ageMs`. @returns how many */
export async function stepKeyPrune(db: Db, ageMs: number, limit: number): Promise<number> {
  const rows = await db.query(sql`
    delete from baton.step_limit_key
     where (namespace_id, key) in (
             select namespace_id, key from baton.step_limit_key
              where greatest(next_ms, opens_ms) < ${ms(sql`baton.clock()`)} - ${ageMs}::float8
              order by namespace_id, key
              limit ${limit}
                for update skip locked)
    returning namespace_id`);
  return rows.length;
}
