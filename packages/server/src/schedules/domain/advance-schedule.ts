/**
 * What becomes of a schedule when its ticks are due, when jobs of its ticks end, and when a user changes it.
 *
 * Pure: a caller that holds the schedule's lock gives the state that it read, and writes the state and everything else that
 * comes back in one transaction.
 */
import { RUNNING_TICKS_MAX } from "../../base/limits.ts";
import type { FinalState } from "../../engine/jobs/domain/job.ts";
import type { CompiledRule } from "./compile-rule.ts";
import { decideTicks, type SkippedTicks } from "./decide-ticks.ts";
import type { SchedulePolicy } from "./rule.ts";
import type { PastTick } from "./rules-in-force.ts";

/** A tick whose job has not reached its final state. */
export interface RunningTick {
  readonly jobId: string;
  readonly nominalMs: number;
  /** It had ended, and an operator tries it again. */
  readonly isRedriven?: boolean;
  /** The schedule missed this tick while it was inactive, and an operator has replayed the tick. */
  readonly isReplayed?: boolean;
}

export interface EndedTick {
  readonly jobId: string;
  readonly state: FinalState;
}

/** What is kept between two decisions. */
export interface ScheduleState {
  /** Nominal time of the latest tick that was decided about. */
  readonly handledMs: number;
  /** Of the latest tick that ran. */
  readonly firedMs: number | undefined;
  /** Of the latest tick whose job succeeded. */
  readonly succeededMs: number | undefined;
  /** Ticks in a row whose jobs died. */
  readonly failureCount: number;
  readonly running: readonly RunningTick[];
  /** Nominal times of ticks that wait for the running ones, oldest first. */
  readonly buffered: readonly number[];
}

export const TICK_CAUSES = ["rule", "run_now", "backfill"] as const;
export type TickCause = (typeof TICK_CAUSES)[number];

/** A tick whose job starts now. */
export interface StartedTick extends RunningTick {
  readonly cause: TickCause;
  readonly previousMs: number | undefined;
  readonly lastSuccessMs: number | undefined;
}

/** What the ledger says about ticks that did not start. */
export type LedgerEntry =
  | ({ readonly outcome: "skipped" } & Omit<SkippedTicks, "reason"> & { readonly reason: string })
  | { readonly outcome: "buffered"; readonly nominalMs: number };

export interface Advance {
  readonly state: ScheduleState;
  /** When to decide again; undefined when there is nothing more to decide. */
  readonly dueMs: number | undefined;
  readonly started: readonly StartedTick[];
  readonly entries: readonly LedgerEntry[];
  /** Jobs of running ticks that a newer tick replaces. */
  readonly cancelledIds: readonly string[];
  /** Why the schedule pauses itself, or undefined. */
  readonly pauseReason: string | undefined;
}

export interface AdvancingSchedule {
  readonly compiled: CompiledRule;
  readonly policy: SchedulePolicy;
  readonly isPaused: boolean;
  readonly state: ScheduleState;
  readonly nowMs: number;
  readonly newJobId: () => string;
}

/** Decides about the ticks that are due. It may be asked too early: then only `dueMs` follows. */
export function advanceSchedule(schedule: AdvancingSchedule): Advance {
  const { compiled, policy, isPaused, nowMs } = schedule;
  const waiting = isPaused ? unchanged(schedule.state) : startBuffered(schedule);
  const { state } = waiting;
  const decision = decideTicks({
    ...policy,
    ...overlapNow(policy, state.running),
    compiled,
    lastNominalMs: state.handledMs,
    nowMs,
    isPaused,
    isRunning: state.running.length > 0,
    bufferedCount: state.buffered.length,
  });
  const { fire, buffer, isRunningReplaced } = decision;
  const entries: LedgerEntry[] = decision.skipped.map((range) => ({
    outcome: "skipped",
    ...range,
  }));
  if (isRunningReplaced) entries.push(...state.buffered.map((ms) => skippedTick(ms, "replaced")));
  if (buffer !== undefined) entries.push({ outcome: "buffered", nominalMs: buffer.nominalMs });
  const handled: ScheduleState = {
    ...state,
    handledMs: decision.lastNominalMs,
    buffered: [
      ...(isRunningReplaced ? [] : state.buffered),
      ...(buffer === undefined ? [] : [buffer.nominalMs]),
    ],
  };
  const fired =
    fire === undefined
      ? unchanged(handled)
      : startTick(handled, fire.nominalMs, "rule", schedule.newJobId());
  return {
    state: fired.state,
    dueMs: decision.nextDueMs,
    started: [...waiting.started, ...fired.started],
    entries,
    cancelledIds: isRunningReplaced ? state.running.map(({ jobId }) => jobId) : [],
    pauseReason: undefined,
  };
}

/** Where the running ticks call for another `overlap` than the schedule's. */
function overlapNow(
  { overlap }: SchedulePolicy,
  running: readonly RunningTick[],
): Pick<SchedulePolicy, "overlap"> {
  // More jobs of one schedule at once do not help: its workers are too slow, or missing.
  if (overlap === "allow") return running.length >= RUNNING_TICKS_MAX ? { overlap: "skip" } : {};
  // A replay keeps the schedule busy. If regular ticks were skipped meanwhile, or cancelled the replayed ones, the replay would open new gaps.
  return running.some((tick) => tick.isReplayed) ? { overlap: "buffer_all" } : {};
}

/**
 * Reacts to the end of jobs. Those of backfills are none of the running ticks, and change nothing.
 *
 * @returns without `dueMs`: when the next tick is due does not change
 */
export function settleTicks(
  schedule: AdvancingSchedule,
  ended: readonly EndedTick[],
): Omit<Advance, "dueMs"> {
  let { succeededMs, failureCount, running } = schedule.state;
  for (const { jobId, state } of ended) {
    const tick = running.find((candidate) => candidate.jobId === jobId);
    if (tick === undefined) continue;
    running = running.filter((candidate) => candidate !== tick);
    failureCount = failuresAfter({ ...schedule.state, succeededMs, failureCount }, tick, state);
    if (state === "succeeded" && tick.nominalMs > (succeededMs ?? 0)) succeededMs = tick.nominalMs;
  }
  const { pauseAfterFailures = Infinity } = schedule.policy;
  const hasFailed =
    failureCount > schedule.state.failureCount && failureCount >= pauseAfterFailures;
  const settled = { ...schedule.state, succeededMs, failureCount, running };
  const { state, started } =
    schedule.isPaused || hasFailed
      ? unchanged(settled)
      : startBuffered({ ...schedule, state: settled });
  return {
    state,
    started,
    entries: [],
    cancelledIds: [],
    pauseReason: hasFailed ? `${failureCount} ticks failed in a row` : undefined,
  };
}

/** A redriven tick has been counted before. Its success takes one failure back, or all if it is the latest tick. */
function failuresAfter(
  { failureCount, firedMs = 0, succeededMs = 0 }: ScheduleState,
  { isRedriven = false, nominalMs }: RunningTick,
  end: FinalState,
): number {
  if (end === "cancelled") return failureCount;
  if (end === "dead") return isRedriven ? failureCount : failureCount + 1;
  if (!isRedriven || nominalMs >= firedMs) return 0;
  return nominalMs > succeededMs ? Math.max(0, failureCount - 1) : failureCount;
}

/** A tick that a user starts now, whatever the policies say. Later ticks see it as a running one. */
export function runTickNow({ state, nowMs, newJobId }: AdvancingSchedule): Started {
  return startTick(state, nowMs, "run_now", newJobId());
}

export function isIdle({ isPaused, state }: AdvancingSchedule): boolean {
  return !isPaused && state.running.length === 0 && state.buffered.length === 0;
}

/** Starts a missed tick. Later ticks may have run, so its input gets the tick before it as the previous one, as in a backfill. */
export function replayTick(
  { state, newJobId }: AdvancingSchedule,
  { nominalMs, intervalStartMs }: PastTick,
): Started {
  const tick = { jobId: newJobId(), nominalMs, isReplayed: true };
  const times = { previousMs: intervalStartMs, lastSuccessMs: intervalStartMs };
  return {
    state: { ...state, running: [...state.running, tick] },
    started: [{ ...tick, ...times, cause: "rule" }],
  };
}

interface Started {
  readonly state: ScheduleState;
  readonly started: readonly StartedTick[];
}

function unchanged(state: ScheduleState): Started {
  return { state, started: [] };
}

function startTick(
  state: ScheduleState,
  nominalMs: number,
  cause: TickCause,
  jobId: string,
): Started {
  const tick: StartedTick = {
    jobId,
    nominalMs,
    cause,
    previousMs: state.firedMs,
    lastSuccessMs: state.succeededMs,
  };
  return {
    state: {
      ...state,
      firedMs: Math.max(nominalMs, state.firedMs ?? 0),
      running: [...state.running, { jobId, nominalMs }],
    },
    started: [tick],
  };
}

/** Starts the ticks that need not wait any more: one behind another, or all when they may overlap. */
function startBuffered({ policy, state, newJobId }: AdvancingSchedule): Started {
  let current = state;
  const started: StartedTick[] = [];
  while (policy.overlap === "allow" || current.running.length === 0) {
    const [first, ...buffered] = current.buffered;
    if (first === undefined) break;
    const next = startTick({ ...current, buffered }, first, "rule", newJobId());
    current = next.state;
    started.push(...next.started);
  }
  return { state: current, started };
}

/** The ledger's entry of one tick that does not run. */
export function skippedTick(nominalMs: number, reason: string): LedgerEntry {
  const range = { firstMs: nominalMs, lastMs: nominalMs, count: 1, isCountExact: true };
  return { outcome: "skipped", reason, ...range };
}
