/**
 * Takes back the permits of ended steps, and applies what they tell their limits: a 429, their real use, and their outcome for circuit
 * breakers. The rules are those of jobs. The transaction must have locked the claims of the namespace.
 */
import type { Db } from "../../../db/db.ts";
import type { AttemptRef } from "../../../engine/jobs/domain/job.ts";
import {
  afterAttempt,
  longestWaitMs,
  type BreakerState,
  type JudgedAttempt,
} from "../../../engine/limits/domain/breaker.ts";
import {
  limitsToClose,
  usedUnits,
  type ReportedLimit,
} from "../../../engine/limits/domain/limit-report.ts";
import { settledMs } from "../../../engine/limits/domain/permits.ts";
import { breakerGet, breakerPut } from "../../../engine/limits/store/breaker.ts";
import { warningLines } from "../../../engine/limits/transactions/limit-reports.ts";
import { logAppend } from "../../../engine/outcomes/store/job-notes.ts";
import type { PermitRelease, StepLimit } from "../../functions/domain/checked-record.ts";
import { keyOf, type Grant } from "../../functions/domain/step-limit.ts";
import type { ScopedCheckpoint } from "../../functions/store/function-record.ts";
import * as store from "../store/step-claim.ts";

type Step = Pick<store.ClaimRow, "run_id" | "step">;
type Breakers = ReadonlyMap<string, BreakerState | undefined>;

interface EndedStep extends Step {
  readonly limits: readonly (StepLimit & ReportedLimit)[];
  readonly release: PermitRelease;
  readonly durationMs: number;
  /** The job that runs the function. */
  readonly job: AttemptRef;
}

/** Deletes the claims of ended attempts, and applies their reports. @returns the keys whose permits are free again */
export async function releaseSteps(
  tx: Db,
  namespaceId: number,
  checkpoints: readonly ScopedCheckpoint[],
): Promise<readonly string[]> {
  const sent = checkpoints.flatMap(({ runId, records, ...job }) =>
    records.flatMap(({ record: { name, attempts = 0, durationMs = 0 }, release }) =>
      release ? [{ run_id: runId, step: name, attempt: attempts, release, durationMs, job }] : [],
    ),
  );
  if (sent.length === 0) return [];
  const attempts = sent.map(({ run_id, step, attempt }) => ({ run_id, step, attempt }));
  const [rows, nowMs] = await Promise.all([
    store.claimRelease(tx, attempts),
    store.claimClockMs(tx),
  ]);
  const reports = new Map(sent.map((one) => [`${nameOf(one)} ${one.attempt}`, one]));
  const ended = rows.flatMap((row): EndedStep[] => {
    const report = reports.get(`${nameOf(row)} ${row.attempt}`);
    const limits = row.limits.map(({ name = "", ...limit }) => {
      return { ...limit, name, narrowness: limit.key === undefined ? 1 : 2 };
    });
    return report ? [{ ...report, limits }] : [];
  });
  const warnings = ended.flatMap(({ job, limits, release }) => warningLines(job, limits, release));
  await Promise.all([
    changeTimes(tx, namespaceId, ended, nowMs),
    changeBreakers(tx, namespaceId, ended, nowMs),
    warnings.length > 0 && logAppend(tx, warnings),
  ]);
  return ended.flatMap(({ limits }) => limits.map(keyOf));
}

/** Reads the breakers of those of these limits that have one. */
export async function breakersOf(
  tx: Db,
  namespaceId: number,
  steps: readonly Pick<store.ClaimRow, "limits">[],
): Promise<Breakers> {
  const keys = steps.flatMap(({ limits }) => limits.filter(({ breaker }) => breaker).map(keyOf));
  return keys.length === 0 ? new Map() : breakerGet(tx, namespaceId, [...new Set(keys)]);
}

/**
 * What a step is told with its permits. Its worker decides about a retry without asking the server, so it must know beforehand whether a
 * breaker would excuse the attempt's failure.
 */
export function grantOf(claim: store.ClaimRow, breakers: Breakers, nowMs: number): Grant {
  const failure = { code: "", message: "" };
  const changes = claim.limits.flatMap((limit) => {
    const attempt = { ...judged(claim, limit, nowMs), failure };
    return limit.breaker
      ? afterAttempt(breakers.get(keyOf(limit)), limit.breaker, attempt, nowMs)
      : [];
  });
  return { excusedWaitMs: longestWaitMs(changes) };
}

export function nameOf({ run_id: runId, step }: Step): string {
  return `${runId} ${step}`;
}

function judged(step: Step, limit: StepLimit, startedAtMs: number): JudgedAttempt {
  return {
    callId: nameOf(step),
    workId: step.run_id,
    maxAttempts: limit.maxAttempts ?? 1,
    startedAtMs,
  };
}

/** Closes keys after a `RateLimited`, and charges or refunds rates. */
async function changeTimes(
  tx: Db,
  namespaceId: number,
  ended: readonly EndedStep[],
  nowMs: number,
): Promise<void> {
  const closed = ended.flatMap(({ limits, release }) =>
    (release.closesMs > 0 ? limitsToClose(limits, release) : []).map((limit) => {
      return { key: keyOf(limit), next_ms: null, opens_ms: nowMs + release.closesMs };
    }),
  );
  const differences = ended.flatMap(({ limits, release, durationMs }) =>
    limits.flatMap((limit) => {
      const { rate, permits = 1 } = limit;
      const units = (usedUnits(limit, release) ?? permits) - permits;
      return rate && units !== 0 ? [{ key: keyOf(limit), rate, units, durationMs }] : [];
    }),
  );
  const keys = differences.map(({ key }) => key);
  const stored = keys.length === 0 ? [] : await store.stepKeyGet(tx, namespaceId, keys);
  const nextMs = new Map(stored.map(({ key, next_ms: next }) => [key, next ?? 0]));
  for (const { key, rate, units, durationMs } of differences) {
    const before = { inUse: 0, nextInMs: (nextMs.get(key) ?? 0) - nowMs, clockMs: nowMs };
    nextMs.set(key, nowMs + settledMs(before, rate, units, durationMs));
  }
  const settled = Array.from(nextMs, ([key, next]) => ({ key, next_ms: next, opens_ms: null }));
  if (closed.length + settled.length > 0)
    await store.stepKeyPut(tx, namespaceId, [...closed, ...settled]);
}

async function changeBreakers(
  tx: Db,
  namespaceId: number,
  ended: readonly EndedStep[],
  nowMs: number,
): Promise<void> {
  const telling = ended.filter(({ release }) => release.hasSucceeded === true || release.failure);
  const before = await breakersOf(tx, namespaceId, telling);
  const states = new Map(before);
  for (const step of telling) {
    for (const limit of step.limits) {
      if (limit.breaker === undefined) continue;
      const { failure } = step.release;
      const attempt = { ...judged(step, limit, nowMs - step.durationMs), failure };
      const { state } = afterAttempt(states.get(keyOf(limit)), limit.breaker, attempt, nowMs);
      states.set(keyOf(limit), state);
    }
  }
  const changed = [...states].flatMap(([key, state]) =>
    state === before.get(key) ? [] : [{ key, namespaceId, state }],
  );
  if (changed.length > 0) await breakerPut(tx, changed);
}
