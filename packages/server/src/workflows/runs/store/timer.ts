/**
 * Statements about timers. A timer is a row of `baton.timer` that brings a run event to a run when it is due: the end of a wait, a
 * timeout, or a notice from another run, such as a cancel or the end of a child.
 *
 * A timer is deleted in the transaction that locks its run and decides about it. So a crash neither loses it nor fires it twice.
 */
import { ALL, dueIn, isAmong, type Among, type DueItem } from "../../../db/among.ts";
import { isDue, isDueSoon } from "../../../db/due-index.ts";
import { integerArray, textArray, uuidArray } from "../../../db/array-parameter.ts";
import type { Db } from "../../../db/db.ts";
import { sql, type Statement } from "../../../db/sql.ts";
import type { TimerKind } from "../domain/decision.ts";

/**
 * Timers of the decider, and those that notify a run of another run or of the end of a pause. `start` begins a new child run or successor,
 * or lets a run that waits for its limit check for room. `RESUME_KINDS` has the meanings of `resume`.
 */
export type TimerWhat = Exclude<TimerKind, "wake"> | "start" | "resume" | "cancel" | "child_ended";

/** A `cancel` timer uses its column `step` as a flag. This value stops compensations and `finally` too. */
export const FORCED = 1;
/** The step of a `cancel` that passes on a person's repeated cancel. */
export const CANCELLED_AGAIN = 2;

/**
 * The meanings of a `resume` timer, which stores the index into this list in its column `step`. Never reorder it.
 */
export const RESUME_KINDS = ["resumed", "woken", "continued", "undone", "repeated"] as const;

export function resumeTimer(
  runId: string,
  kind: (typeof RESUME_KINDS)[number],
  dueMs?: number,
): NewTimer {
  return { runId, step: RESUME_KINDS.indexOf(kind), what: "resume", dueMs };
}

export interface NewTimer {
  readonly runId: string;
  readonly step: number;
  readonly branch?: number | undefined;
  readonly what: TimerWhat;
  /** Absent or in the past: now, because the loop of timers may not read earlier times (see db/due-index.ts). */
  readonly dueMs?: number | undefined;
  readonly childId?: string | undefined;
}

export interface TimerRow {
  readonly run_id: string;
  readonly step: number;
  readonly branch: number | null;
  readonly what: TimerWhat;
  readonly child_id: string | null;
  /** True for a `cancel` timer whose run has a parent. */
  readonly has_parent: boolean;
}

export async function timerInsert(tx: Db, timers: readonly NewTimer[]): Promise<void> {
  await tx.query(
    sql`
    insert into baton.timer (due_at, run_id, step, branch, what, child_id, namespace_id)
    select greatest(to_timestamp(due_ms::float8 / 1000), baton.clock()), run_id, step, branch::integer, what, child_id::uuid,
           coalesce((select namespace_id from baton.run where id = run_id), 0)
      from unnest(
             ${textArray(timers.map((timer) => timer.dueMs?.toString()))}::text[],
             ${uuidArray(timers.map((timer) => timer.runId))}::uuid[],
             ${integerArray(timers.map((timer) => timer.step))}::integer[],
             ${textArray(timers.map((timer) => timer.branch?.toString()))}::text[],
             ${textArray(timers.map((timer) => timer.what))}::text[],
             ${textArray(timers.map((timer) => timer.childId))}::text[]
           ) as new(due_ms, run_id, step, branch, what, child_id)`,
    "timer_insert",
  );
}

/**
 * The runs with due timers. It takes the first timer of each namespace, then the second of each, and so on, so that a backlog in one
 * namespace does not delay the others.
 */
export function timerDueRuns(
  db: Db,
  limit: number,
  among: Among = ALL,
): Promise<readonly { readonly run_id: string }[]> {
  // The condition on the time is tested inside the index, which spares reading the row of each dead entry.
  const spaceAfter = (id: Statement): Statement => sql`(
    select namespace_id from baton.timer where namespace_id > ${id} and ${isDue(sql`due_at`, among)} order by namespace_id, due_at limit 1)`;
  return db.query(
    sql`
    with recursive space as (
      select ${spaceAfter(sql`-1`)} as id
      union all
      select ${spaceAfter(sql`space.id`)} from space where id is not null
    )
    select distinct run_id
      from (select run_id
              from space
             cross join lateral (
                     select run_id, row_number() over (order by due_at) as turn
                       from baton.timer
                      where namespace_id = space.id and ${isDue(sql`due_at`, among)}
                        and ${isAmong(sql`run_id`, among)}
                      order by due_at
                      limit ${limit}) as own
             order by turn
             limit ${limit}) as due`,
    "timer_due_runs",
  );
}

/** Bounds of one transaction: the timers of each run, and the bytes of all outputs of ended children. The other timers stay due. */
const TAKEN_MAX = 2_000;
const TAKEN_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Deletes and returns the due timers of locked runs, in the order in which they must be applied.
 *
 * A parent's commands (continue, undo, repeat) come first. Otherwise a command that is applied after a cancel would start the cancelled
 * work again.
 *
 * A cancel comes before all other timers, so that the bounds above do not leave it behind. Otherwise a run with thousands of due timers, as
 * from the items of an `each`, would go on starting work until the cancel is reached. A single wait that is due with the cancel starts no
 * step of a graph in either order, because its decider applies all run events before it starts anything.
 *
 * The byte bound counts only the timers before each one, so the first timer is always taken, however large its output is. Otherwise
 * a child whose output alone exceeds the bound would never reach its parent.
 */
export function timerTake(tx: Db, runIds: readonly string[]): Promise<readonly TimerRow[]> {
  const rank = sql`case when what = 'resume' and step >= ${RESUME_KINDS.indexOf("continued")} then 0 when what = 'cancel' then 1 else 2 end`;
  return tx.query<TimerRow>(
    sql`
    with due as (
      select id, rank, sum(bytes) over (order by rank, id) - bytes as bytes_before
        from unnest(${uuidArray(runIds)}::uuid[]) as run(run_id)
       cross join lateral (
               select id, rank, coalesce((select octet_length(output) from baton.run_finished
                                           where child_id is not null and run_finished.id = child_id limit 1), 0) as bytes
                 from (select id, child_id, ${rank} as rank
                         from baton.timer
                        where timer.run_id = run.run_id and due_at <= baton.clock()
                        order by rank, id
                        limit ${TAKEN_MAX}) as first) as own
    ),
    taken as (
      delete from baton.timer
       where id = any(array(select id from due where bytes_before < ${TAKEN_BYTES_MAX}))
      returning id, run_id, step, branch, what, child_id
    )
    select run_id, step, branch, what, child_id,
           what = 'cancel' and (select parent_id is not null from baton.run where run.id = run_id) as has_parent
      from taken
     order by ${rank}, id`,
    "timer_take",
  );
}

/** Deletes the timers of runs that are over. */
export async function timerDelete(tx: Db, runIds: readonly string[]): Promise<void> {
  await tx.query(
    sql`delete from baton.timer where run_id = any(${uuidArray(runIds)}::uuid[])`,
    "timer_delete",
  );
}

/** Deletes the timeouts of runs that get their whole time again. */
export async function timerDeleteTimeouts(tx: Db, runId: string): Promise<void> {
  await tx.query(sql`delete from baton.timer where run_id = ${runId} and what = 'run_timeout'`);
}

/** Deletes the pending cancellation timers of a run that continues. */
export async function timerDeleteCancels(tx: Db, runId: string): Promise<void> {
  await tx.query(sql`delete from baton.timer where run_id = ${runId} and what = 'cancel'`);
}

/** The runs of timers that are due soon, earliest first. */
export function timerNextDue(db: Db, limit: number, among: Among): Promise<readonly DueItem[]> {
  return db.query(
    sql`
    select run_id as id, namespace_id, ${dueIn(sql`due_at`)}
      from baton.timer
     where ${isDueSoon(sql`due_at`, among)} and ${isAmong(sql`run_id`, among)}
     order by due_at
     limit ${limit}`,
    "timer_next_due",
  );
}

/** Deletes timers whose runs are over: a child can end after its parent. */
export async function timerDeleteOrphans(tx: Db, runIds: readonly string[]): Promise<void> {
  await tx.query(sql`
    delete from baton.timer
     -- Two servers find the same ones.
     where id = any(array(
             select id
               from baton.timer
              where run_id = any(${uuidArray(runIds)}::uuid[])
                and not exists (select from baton.run where run.id = timer.run_id)
              order by id
                for update skip locked))`);
}

/** Deletes the timers of waits that have ended early. */
export async function timerDeleteWaits(
  tx: Db,
  runId: string,
  steps: readonly number[],
): Promise<void> {
  await tx.query(
    sql`delete from baton.timer where run_id = ${runId} and what = 'wait' and step = any(${integerArray(steps)}::integer[])`,
    "timer_delete_waits",
  );
}
