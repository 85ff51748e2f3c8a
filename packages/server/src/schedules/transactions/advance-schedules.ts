/**
 * Fires schedules: a tick, its job, and the schedule's new state are written in one transaction that holds the schedule's
 * lock. A server that dies before the commit leaves the tick to the next one, and no other can decide about it meanwhile:
 * no tick is missed, and none runs twice.
 *
 * Three round trips for up to 1,000 schedules: `begin` and the lock, all writes, `commit`.
 */
import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import type { Among } from "../../db/among.ts";
import { templateInput } from "../../base/expression/template-input.ts";
import { newJobId } from "../../base/job-id.ts";
import { readJson } from "../../base/json/exact-json.ts";
import type { Database } from "../../db/db.ts";
import type { Transaction } from "../../db/transaction.ts";
import { workflowOf } from "../../engine/jobs/domain/job-target.ts";
import { cancelJobsIn } from "../../engine/changes/transactions/change-jobs.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../engine/jobs/transactions/effects.ts";
import type { JobOwners, OwnedJob, OwnedWork } from "../../engine/jobs/transactions/job-owner.ts";
import {
  advanceSchedule,
  settleTicks,
  skippedTick,
  type Advance,
  type AdvancingSchedule,
  type LedgerEntry,
  type ScheduleState,
  type StartedTick,
} from "../domain/advance-schedule.ts";
import type { CompiledRule } from "../domain/compile-rule.ts";
import { orRuleFailure, type CustomKinds } from "../domain/custom-ticks.ts";
import { periodStartOf, type Periods } from "../domain/periods.ts";
import type { Calendar } from "../domain/rule.ts";
import { SharedRules } from "../domain/shared-rules.ts";
import { tickContext } from "../domain/tick-context.ts";
import { pendingTickInsert } from "../store/pending-tick.ts";
import { calendarList } from "../store/calendar.ts";
import * as store from "../store/schedule.ts";
import { tickInsert, type NewTick } from "../store/tick.ts";
import { templateHash, type Mapping } from "../../engine/deployments/domain/templates.ts";

/** What firing needs from the rest of the engine. */
export interface ScheduleParts extends OwnedWork {
  readonly owners: JobOwners;
  readonly serverName: string;
  readonly payloadBytesMax: number;
  readonly kinds: CustomKinds;
  /** Absent: no plugin is asked before a tick fires. */
  readonly gate: Gate | undefined;
}

/** Where ticks wait for the `beforeTick` hooks of plugins, see pending-ticks.ts. */
export interface Gate {
  readonly plugins: readonly string[];
  /** How long a server may take to decide about one. */
  readonly holdMs: number;
  readonly wake: () => void;
}

/** A locked schedule with what follows from its rule. */
export interface LockedSchedule<Row extends store.DueSchedule = store.DueSchedule> {
  readonly row: Row;
  readonly compiled: CompiledRule;
}

/** What a transaction does to one locked schedule. */
export interface ScheduleChange extends LockedSchedule {
  readonly advance: Advance;
  /** Its pause is over. */
  readonly isResumed?: boolean;
  /** A redriven or replayed tick may have stopped waiting, so the loops must look for due work. */
  readonly hasReleased?: boolean;
}

export interface FiredSchedules {
  /** How many schedules were due and not locked by another server. */
  readonly count: number;
  readonly effects: Effects;
  /** Milliseconds from the start of the transaction until the next schedule is due; Infinity when none ever is. */
  readonly dueInMs: number;
}

/** Fires up to `limit` schedules that are due. */
export function fireDueSchedules(
  database: Database,
  parts: ScheduleParts,
  limit: number,
  among: Among,
): Promise<FiredSchedules> {
  return database.transaction(async (tx) => {
    const rows = await store.scheduleLockDue(tx, limit, among);
    return { count: rows.length, ...(await advanceRows(tx, parts, rows, among)) };
  });
}

/** Skips the due ticks of a schedule that cannot be fired. The ledger says why. */
export function skipDueTicks(
  database: Database,
  parts: ScheduleParts,
  id: string,
  error: unknown,
): Promise<Effects> {
  return database.transaction(async (tx) => {
    const [locked] = await lockSchedules(tx, parts, [id]);
    if (locked === undefined || (locked.row.due_ms ?? Infinity) > locked.row.now_ms)
      return NO_EFFECTS;
    return writeSchedules(tx, parts, [advanceLocked(locked)], skipOf(error));
  });
}

/** Why no job of a schedule can start. */
export interface Skip {
  readonly reason: string;
  /** Whether it counts for `pauseAfterFailures`; a full limit and a plugin's refusal do not. */
  readonly isFailure: boolean;
}

export function skipOf(error: unknown): Skip {
  const code = error instanceof AppError ? error.code : undefined;
  const isFailure = code !== "run_limit_reached" && code !== "plugin_refused";
  return { reason: reasonOf(error), isFailure };
}

async function advanceRows(
  tx: Transaction,
  parts: ScheduleParts,
  rows: readonly store.DueSchedule[],
  among: Among,
): Promise<Omit<FiredSchedules, "count">> {
  // A change that was committed between the look and the lock shows in one of the two tables only: the next pass sees both.
  const whole = rows.filter((row) => row.revision === row.due_revision);
  const locked = await withRules(tx, parts, whole);
  const [effects, [next]] = await Promise.all([
    locked.length === 0 ? NO_EFFECTS : writeSchedules(tx, parts, locked.map(advanceLocked)),
    // Travels behind the writes, and so costs no round trip.
    store.scheduleNextDue(tx, 1, among),
  ]);
  return { effects, dueInMs: next?.due_in_ms ?? Infinity };
}

/** Locks schedules and reads them as they are now; those that are gone are missing. */
export async function lockSchedules(
  tx: Transaction,
  parts: ScheduleParts,
  ids: readonly string[],
): Promise<readonly LockedSchedule<store.ScheduleRow>[]> {
  const [, rows] = await Promise.all([store.scheduleLock(tx, ids), store.scheduleRead(tx, ids)]);
  return withRules(tx, parts, rows);
}

const rules = new SharedRules();

/** Compiles the rules of schedules; only those that name calendars cost a statement. */
export async function withRules<Row extends store.DueSchedule>(
  tx: Transaction,
  { kinds }: ScheduleParts,
  rows: readonly Row[],
): Promise<readonly LockedSchedule<Row>[]> {
  const calendars = new Map<number, readonly Calendar[]>();
  for (const { rule_text: text, namespace_id: namespaceId } of rows) {
    if (text.includes('"calendars"') && !calendars.has(namespaceId)) {
      calendars.set(namespaceId, await calendarList(tx, namespaceId));
    }
  }
  return rows.map((row) => ({
    row,
    compiled: rules.compile(
      row.rule_text,
      () => calendars.get(row.namespace_id) ?? [],
      row.id,
      kinds,
    ),
  }));
}

/** Decides about everything that is due for a schedule, the end of its pause included. */
export function advanceLocked({ row, compiled }: LockedSchedule): ScheduleChange {
  const schedule = advancing({ row, compiled });
  const untilMs = row.paused_until_ms ?? Infinity;
  if (!schedule.isPaused) return { row, compiled, advance: advanceSchedule(schedule) };
  if (untilMs > row.now_ms) {
    return {
      row,
      compiled,
      advance: { ...still(schedule.state), dueMs: row.paused_until_ms ?? undefined },
    };
  }
  const paused = advanceSchedule({ ...schedule, nowMs: untilMs });
  const next = advanceSchedule({ ...schedule, isPaused: false, state: paused.state });
  const advance = { ...next, entries: [...paused.entries, ...next.entries] };
  return { row, compiled, advance, isResumed: true };
}

/** A schedule as decisions want it. */
export function advancing({ row, compiled }: LockedSchedule): AdvancingSchedule {
  return {
    compiled,
    policy: row.policy,
    isPaused: row.paused_ms !== null,
    state: store.stateOf(row),
    nowMs: row.now_ms,
    newJobId: () => newJobId(row.now_ms),
  };
}

export function periodsOf({ row, compiled }: LockedSchedule): Periods {
  return { compiled, change: row.rule_change ?? undefined };
}

/** Wakes the ticker, which finds out when the next schedule is due. */
export const DUE_NOW: Effects = { dueInMs: 0 };

/** Nothing happens. */
export function still(state: ScheduleState): Advance {
  return {
    state,
    dueMs: undefined,
    started: [],
    entries: [],
    cancelledIds: [],
    pauseReason: undefined,
  };
}

/**
 * Writes what was decided about locked schedules: their states, the ledger, and the jobs of the ticks that start. Code that
 * makes a schedule due earlier returns {@link DUE_NOW} as well; the ticker asks by itself when the next one is due.
 *
 * @param skip of all their ticks; the ledger has the reason
 */
export async function writeSchedules(
  tx: Transaction,
  parts: ScheduleParts,
  changes: readonly ScheduleChange[],
  skip?: Skip,
): Promise<Effects> {
  const written = changes.map((change) => withJobs(parts, change, skip));
  const ticks = written.flatMap((change) => change.ticks);
  const starts = written.flatMap((change) => change.starts);
  const pauses = written.flatMap(({ row, advance }) =>
    advance.pauseReason === undefined
      ? []
      : [{ id: row.id, by: "baton", reason: advance.pauseReason, untilMs: undefined }],
  );
  const resumedIds = written.flatMap(({ row, isResumed }) => (isResumed === true ? [row.id] : []));
  const [started] = await Promise.all([
    starts.length === 0 ? NO_EFFECTS : startTicks(tx, parts, starts),
    store.scheduleAdvance(tx, written.map(advancedRow)),
    ticks.length === 0 ? undefined : tickInsert(tx, parts.serverName, ticks),
    resumedIds.length === 0 ? undefined : store.scheduleResume(tx, resumedIds),
    pauses.length === 0 ? undefined : store.schedulePause(tx, pauses),
  ]);
  const hasReleased = changes.some((change) => change.hasReleased === true);
  const inserted = hasReleased ? mergeEffects([started, DUE_NOW]) : started;
  // Last: the end of a job that did not run yet starts the tick that waits for it, from the state as written.
  const replacedIds = written.flatMap(({ advance }) => advance.cancelledIds);
  if (replacedIds.length === 0) return inserted;
  const reason = "A newer tick of its schedule is due.";
  const cancelled = await cancelJobsIn(tx, parts.owners, replacedIds, reason);
  // Replaced runs are cancelled through a timer. Runs must be locked before schedules, so locking them here could deadlock.
  const runIds = written.flatMap(({ row, advance }) =>
    workflowOf(row.target.job) === undefined ? [] : advance.cancelledIds,
  );
  if (runIds.length === 0) return mergeEffects([inserted, cancelled]);
  await parts.cancelRuns?.(tx, runIds);
  return mergeEffects([inserted, cancelled, DUE_NOW]);
}

/** A tick with its job. */
export interface Start {
  readonly tick: StartedTick;
  readonly job: OwnedJob;
}

/** Inserts the jobs of ticks, or leaves them at the gate. Only in the first case does the caller write them into the ledger. */
export async function startTicks(
  tx: Transaction,
  { gate, insertJobs }: ScheduleParts,
  starts: readonly Start[],
): Promise<Effects> {
  if (gate === undefined)
    return insertJobs(
      tx,
      starts.map(({ job }) => job),
    );
  tx.onCommit(gate.wake);
  await pendingTickInsert(tx, starts, gate);
  return NO_EFFECTS;
}

function advancedRow({ row, advance, isResumed }: ScheduleChange): store.AdvancedSchedule {
  const isPaused = advance.pauseReason !== undefined;
  return {
    id: row.id,
    revision: row.revision + (isPaused || isResumed === true ? 1 : 0),
    state: advance.state,
    dueMs: isPaused ? undefined : advance.dueMs,
  };
}

interface Written extends ScheduleChange {
  readonly starts: readonly Start[];
  readonly ticks: readonly NewTick[];
}

/** Makes the jobs of started ticks. One whose input cannot be made counts as failed, and the next one may start. */
function withJobs(parts: ScheduleParts, change: ScheduleChange, skip?: Skip): Written {
  const { row, advance } = change;
  const starts: Start[] = [];
  const entries: LedgerEntry[] = [...advance.entries];
  let { state, pauseReason } = advance;
  const waiting = [...advance.started];
  for (let tick = waiting.shift(); tick !== undefined; tick = waiting.shift()) {
    const made = makeJob(parts, row, tick, () =>
      tick.isReplayed ? tick.previousMs : periodStartOf(periodsOf(change), tick.nominalMs),
    );
    const problem = skip?.reason ?? (made.kind === "problem" ? made.problem : undefined);
    if (made.kind === "job" && problem === undefined) {
      starts.push({ tick, job: made.job });
      continue;
    }
    entries.push(skippedTick(tick.nominalMs, problem ?? "failed"));
    const settled = settleTicks({ ...advancing(change), state }, [
      { jobId: tick.jobId, state: skip?.isFailure === false ? "cancelled" : "dead" },
    ]);
    state = settled.state;
    pauseReason ??= settled.pauseReason;
    waiting.push(...settled.started);
  }
  return {
    ...change,
    advance: { ...advance, state, pauseReason },
    starts,
    ticks: [
      ...entries.map((entry) => skippedRow(row, entry)),
      ...(parts.gate === undefined ? starts.map(({ tick }) => firedRow(row, tick)) : []),
    ].map((tick) => ({ ...tick, nextMs: advance.dueMs })),
  };
}

type MadeJob =
  | { readonly kind: "job"; readonly job: OwnedJob }
  | { readonly kind: "problem"; readonly problem: string };

/** The job of a tick, its input filled in. */
export function makeJob(
  { payloadBytesMax }: Pick<ScheduleParts, "payloadBytesMax">,
  {
    id: scheduleId,
    namespace_id: namespaceId,
    now_ms: nowMs,
    target,
    rule_text: ruleText,
    declared,
  }: store.DueSchedule,
  tick: StartedTick,
  intervalStart: () => number | undefined,
): MadeJob {
  const { job: spec } = target;
  const own =
    declared !== null && declared.hash === templateHash(spec.input) ? declared : undefined;
  const run = own?.boundVersion
    ? { ...target.run, version: target.run?.version ?? own.boundVersion }
    : target.run;
  // The mapping stores all values of the tick, because the template of another version may refer to others than this one does.
  const values =
    own &&
    orRuleFailure(() =>
      JSON.stringify(tickContext({ ...tick, ruleText }, nowMs, intervalStart).tick),
    );
  const mapping: Mapping | undefined = own && {
    kind: "schedule",
    name: own.name,
    hash: own.hash,
    from: typeof values === "string" ? values : "{}",
  };
  const made = (input: string): MadeJob => ({
    kind: "job",
    job: {
      id: tick.jobId,
      namespaceId,
      owner: { kind: "schedule", id: scheduleId },
      spec: { ...spec, input, ...(mapping && { mapping }) },
      run,
    },
  });
  // Most inputs refer to nothing, and stay exactly as they came.
  if (!spec.input.includes("${")) return made(spec.input);
  const filled = orRuleFailure(() =>
    templateInput(
      readJson(spec.input),
      { ...tickContext({ ...tick, ruleText }, nowMs, intervalStart) },
      { charactersMax: payloadBytesMax, isPlainData: workflowOf(spec) !== undefined },
    ),
  );
  if (filled instanceof AppError) return { kind: "problem", problem: filled.message };
  if (filled.kind === "problem") return { kind: "problem", problem: filled.problem.message };
  const input = JSON.stringify(filled.input);
  if (Buffer.byteLength(input) <= payloadBytesMax) return made(input);
  return { kind: "problem", problem: `input must be at most ${payloadBytesMax} bytes` };
}

/** What the ledger needs of a schedule. */
type Ledger = Pick<store.DueSchedule, "id" | "namespace_id" | "target">;

export function firedRow(
  { id: scheduleId, namespace_id: namespaceId, target }: Ledger,
  { nominalMs, jobId, cause }: Pick<StartedTick, "nominalMs" | "jobId" | "cause">,
): NewTick {
  const range = { lastNominalMs: nominalMs, count: 1, isCountExact: true };
  const workflowVersion = target.run?.version;
  const common = { scheduleId, namespaceId, workflowVersion, cause, reason: undefined };
  return { ...common, outcome: "fired", nominalMs, ...range, jobId };
}

export function skippedRow(
  { id: scheduleId, namespace_id: namespaceId, target }: Ledger,
  entry: LedgerEntry,
): NewTick {
  const workflowVersion = target.run?.version;
  const common = {
    scheduleId,
    namespaceId,
    workflowVersion,
    cause: "rule",
    jobId: undefined,
  } as const;
  if (entry.outcome === "buffered") {
    const { outcome, nominalMs } = entry;
    const range = { lastNominalMs: nominalMs, count: 1, isCountExact: true };
    return { ...common, outcome, nominalMs, ...range, reason: undefined };
  }
  const { outcome, firstMs, lastMs, count, isCountExact, reason } = entry;
  return {
    ...common,
    outcome,
    nominalMs: firstMs,
    lastNominalMs: lastMs,
    count,
    isCountExact,
    reason,
  };
}
