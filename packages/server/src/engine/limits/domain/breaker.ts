/**
 * The circuit breaker of one key, for jobs and for steps. The caller stores the state.
 *
 * Consecutive failures trip the breaker. The key then runs one attempt at a time, a **probe**, at growing intervals. A failure that trips
 * the breaker or follows the trip is **excused**: it uses up no attempt of its job. After a successful probe, each success lets one more
 * attempt run at the same time, until the state is forgotten.
 *
 * Poison jobs must not stop a healthy key. So if the same job fails twice in a row, only that job waits. And a job whose probe has failed
 * is a **suspect**, which sits out the next probes, whatever its priority. After any success, a poison job's failures count again.
 */
import { cutText, storableText } from "../../../base/cut-text.ts";
import { JOB_LIMIT_MAX, RATE_MS_MAX } from "../../../base/limits.ts";
import type { SpecProblem } from "../../../base/names.ts";
import type { JobError } from "../../jobs/domain/job.ts";
import { checkWhole } from "./check-whole.ts";
import type { Breaker } from "./limit-view.ts";

/** With these, an outage of an hour sees 17 probes, and work resumes within 5 minutes of its end. */
const DEFAULTS = { failures: 5, probeMs: 5_000, probeMaxMs: 300_000, giveUpMs: 86_400_000 };
/** A key that runs this many attempts at once after an outage has recovered. */
const CONCURRENCY_MAX = 64;
/** The most suspects that one trip stores. When the list is full, a job whose probe fails waits only for its ordinary retry delay. */
const SUSPECTS_MAX = 10;
const ERROR_CHARACTERS_MAX = 500;
/** An unused breaker is forgotten after a day, so its probes must come more often. */
const PROBE_MS_MAX = 3_600_000;

/** Times are milliseconds since 1970, by the database's clock. Statements read `concurrency`, `trip` and `last` from the stored JSON. */
export interface BreakerState {
  /** Failures since the latest success. */
  readonly failureCount: number;
  /** The most attempts that may run at the same time. Absent: any number. */
  readonly concurrency?: number | undefined;
  readonly last?: Pick<JudgedAttempt, "callId" | "workId" | "batchId"> & { readonly error: string };
  readonly trip?: {
    readonly atMs: number;
    readonly failedProbeCount: number;
    readonly probeAtMs: number;
    /** If true, no attempt starts before `probeAtMs`. If false, only the job that has failed last waits for that time. */
    readonly isClosed: boolean;
    readonly suspects: readonly Suspect[];
  };
}

/** A job that waits for the breaker outside its key. When the trip ends, it must be made due at the time of its own retry policy. */
export interface Suspect {
  readonly id: string;
  /** The attempt that has failed. A job that has run again since then waits for another reason. */
  readonly attempt: number;
  readonly dueMs: number;
}

/** An attempt that says something about the provider. A fatal error, a snooze, a cancel or a lost worker does not. */
export interface JudgedAttempt {
  /** Identifies the job or the step. */
  readonly callId: string;
  /** The id of the job, or of the step's run. */
  readonly workId: string;
  readonly batchId?: string | undefined;
  readonly startedAtMs: number;
  /**
   * Set if a job has failed and can be retried, so that it can sit out the next probes. A step never sits out: its worker records its wait,
   * and the server could not shorten that wait after the provider has recovered.
   */
  readonly suspect?: Suspect | undefined;
  readonly maxAttempts: number;
  /** Absent: the attempt has succeeded. */
  readonly failure?: JobError | undefined;
}

export interface BreakerChange {
  /** Undefined: the key is healthy. It is the given object if nothing has changed. */
  readonly state: BreakerState | undefined;
  /** Set if the failure is excused: how long its job must wait at least. */
  readonly excusedWaitMs?: number | undefined;
}

/** How long the breaker keeps all attempts of its key from starting. */
export function closedForMs(state: BreakerState | undefined, nowMs: number): number {
  return state?.trip?.isClosed === true ? Math.max(0, state.trip.probeAtMs - nowMs) : 0;
}

/** What follows from the end of an attempt. */
export function afterAttempt(
  state: BreakerState | undefined,
  breaker: Breaker,
  attempt: JudgedAttempt,
  nowMs: number,
): BreakerChange {
  const { callId, workId, batchId, failure, maxAttempts } = attempt;
  // An attempt that began before the key was closed is no probe, however late it ends.
  const isLate = closedForMs(state, attempt.startedAtMs) > 0;
  if (failure === undefined) return { state: isLate ? state : afterSuccess(state) };
  const { failures = DEFAULTS.failures, giveUpMs = DEFAULTS.giveUpMs } = breaker;
  const trip = state?.trip;
  // With one attempt, the user has asked that the job is never repeated.
  const mayExcuse = maxAttempts > 1 && nowMs - (trip?.atMs ?? nowMs) < giveUpMs;
  // The items of a batch share one request.
  if (isLate || (batchId !== undefined && state?.last?.batchId === batchId))
    return { state, excusedWaitMs: mayExcuse && trip !== undefined ? 0 : undefined };

  const error = storableText(cutText(`${failure.code}: ${failure.message}`, ERROR_CHARACTERS_MAX));
  const failureCount = (state?.failureCount ?? 0) + 1;
  const counted = { ...state, failureCount, last: { callId, workId, batchId, error } };
  // The only job of a key, such as the first in an order, would die before the trip if it had fewer attempts than `failures`.
  const threshold = maxAttempts > 1 ? Math.min(failures, maxAttempts) : failures;
  if (trip === undefined && failureCount < threshold) return { state: counted };

  const isClosed = state?.last?.callId !== callId;
  const { ownWaitMs, ...next } = nextProbe(trip, breaker, { ...attempt, isClosed }, nowMs);
  return {
    state: { ...counted, concurrency: isClosed ? 1 : state?.concurrency, trip: next },
    excusedWaitMs: mayExcuse ? ownWaitMs : undefined,
  };
}

/** The trip after one more failure, and how long the job that has failed must wait. */
function nextProbe(
  trip: BreakerState["trip"],
  breaker: Breaker,
  { suspect, isClosed }: Pick<JudgedAttempt, "suspect"> & { readonly isClosed: boolean },
  nowMs: number,
): NonNullable<BreakerState["trip"]> & { readonly ownWaitMs: number } {
  const failedProbeCount = trip === undefined ? 0 : trip.failedProbeCount + 1;
  const waitMs = (later: number): number => probeWaitMs(breaker, failedProbeCount + later);
  const others = trip?.suspects.filter(({ id }) => id !== suspect?.id) ?? [];
  const isSuspect = suspect !== undefined && others.length < SUSPECTS_MAX;
  const suspects = isSuspect ? [...others, suspect] : others;
  // A suspect sits out as many probes as there are suspects, so that at least one of those probes is another job.
  const satOutMs = suspects.reduce((sum, _, at) => sum + waitMs(at), waitMs(suspects.length) / 2);
  const closedWaitMs = isSuspect ? Math.ceil(satOutMs) : 0;
  return {
    ...{ atMs: trip?.atMs ?? nowMs, failedProbeCount, probeAtMs: nowMs + waitMs(0) },
    ...{ isClosed, suspects, ownWaitMs: isClosed ? closedWaitMs : waitMs(0) },
  };
}

function afterSuccess(state: BreakerState | undefined): BreakerState | undefined {
  const concurrency = (state?.concurrency ?? CONCURRENCY_MAX) + 1;
  return concurrency > CONCURRENCY_MAX ? undefined : { failureCount: 0, concurrency };
}

function probeWaitMs(breaker: Breaker, failedProbeCount: number): number {
  const { probeMs = DEFAULTS.probeMs } = breaker;
  const { probeMaxMs = Math.max(probeMs, DEFAULTS.probeMaxMs) } = breaker;
  return Math.min(probeMaxMs, probeMs * 2 ** failedProbeCount);
}

/** The longest of the waits with which a failure is excused under several breakers. One excuse is enough. */
export function longestWaitMs(changes: readonly BreakerChange[]): number | undefined {
  const waits = changes.flatMap(({ excusedWaitMs }) => excusedWaitMs ?? []);
  return waits.length === 0 ? undefined : Math.max(...waits);
}

/** The first problem of a breaker's settings, or undefined. */
export function checkBreaker({
  failures,
  probeMs,
  probeMaxMs,
  giveUpMs,
}: Breaker): SpecProblem | undefined {
  return (
    checkWhole("breaker.failures", failures, JOB_LIMIT_MAX) ??
    checkWhole("breaker.probeMaxMs", probeMaxMs, PROBE_MS_MAX) ??
    checkWhole("breaker.probeMs", probeMs, probeMaxMs ?? PROBE_MS_MAX) ??
    checkWhole("breaker.giveUpMs", giveUpMs, RATE_MS_MAX)
  );
}
