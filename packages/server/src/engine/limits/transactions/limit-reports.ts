/**
 * Applies what ended attempts tell the limits of their jobs: it closes keys after a 429, settles rates, and updates circuit breakers.
 * All of that commits with the outcome, whose fence makes it count once. A job without a report causes no statement here.
 */
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Db } from "../../../db/db.ts";
import type { AttemptRef, NewLogLine } from "../../jobs/domain/job.ts";
import { mergeEffects, NO_EFFECTS, type Effects } from "../../jobs/transactions/effects.ts";
import { afterAttempt, longestWaitMs, type BreakerState } from "../domain/breaker.ts";
import { limitIdOf, type Permits } from "../domain/job-limit.ts";
import {
  limitsToClose,
  narrownessOf,
  reportWarnings,
  usedUnits,
  type LimitReport,
  type ReportedLimit,
} from "../domain/limit-report.ts";
import { settledMs } from "../domain/permits.ts";
import { breakerPut, suspectsRelease, type BreakerRow } from "../store/breaker.ts";
import { limitGet, type ClockedLimit } from "../store/job-limit.ts";
import { limitKeyClose, limitKeyGet, limitKeySettle, type KeyRow } from "../store/permit.ts";
import { changeKeys } from "./permits.ts";

export interface ReportingAttempt extends AttemptRef {
  readonly permits?: Permits | undefined;
  readonly report?: LimitReport | undefined;
  readonly startedAtMs: number;
  readonly ifExcused?: { readonly delayMs: number } | undefined;
}

/** A limit of one job, with that job's key and permits in it. */
interface TakenLimit extends ClockedLimit, Pick<ReportedLimit, "narrowness"> {
  readonly row: KeyRow;
  readonly taken: number;
}

type Reported<Attempt> = readonly {
  readonly attempt: Attempt;
  readonly report: LimitReport;
  readonly limits: readonly TakenLimit[];
}[];

/**
 * Finds the failures that a breaker excuses. Jobs must end before their keys are locked, so this reads the breakers without a lock. If two
 * servers record failures of one key at the same moment, a failure may therefore count although it turns out to trip the breaker.
 *
 * @returns for each excused attempt, how long its job must wait at least
 */
export async function excusedWaits<Attempt extends ReportingAttempt>(
  tx: Db,
  ended: readonly Attempt[],
): Promise<ReadonlyMap<Attempt, number>> {
  if (!ended.some(({ report }) => report?.judged?.failure)) return new Map();
  return judge(await withLimits(tx, ended)).excused;
}

/**
 * Call it after `givePermitsBack`, which has locked the keys.
 *
 * @returns also the lines that the caller must add to the logs of the jobs
 */
export async function applyReports(
  tx: Db,
  ended: readonly ReportingAttempt[],
): Promise<{ readonly effects: Effects; readonly warnings: readonly NewLogLine[] }> {
  if (!ended.some(({ report }) => report)) return { effects: NO_EFFECTS, warnings: [] };
  const reported = await withLimits(tx, ended);
  const { changed } = judge(reported);
  const settled = settle(reported);
  // A breaker that lets more jobs run must wake them: the ends of attempts wake only as many as have ended.
  const wakes = changed.flatMap(({ key, state, before }) =>
    (state?.concurrency ?? Infinity) > (before?.concurrency ?? Infinity)
      ? [{ key, freed: 0, wake: LEASE_BATCH_MAX }]
      : [],
  );
  const recovered = changed.flatMap(({ state, before }) =>
    before?.trip !== undefined && state?.trip === undefined ? [before] : [],
  );
  const [closing, , , , woken] = await Promise.all([
    closeKeys(tx, reported),
    suspectsRelease(tx, recovered),
    settled.size > 0 && limitKeySettle(tx, settled),
    changed.length > 0 && breakerPut(tx, changed),
    changeKeys(tx, wakes),
  ]);
  return {
    effects: mergeEffects([closing, woken, recovered.length > 0 ? { dueInMs: 0 } : NO_EFFECTS]),
    warnings: reported.flatMap(({ attempt, report, limits }) =>
      warningLines(attempt, limits, report),
    ),
  };
}

/** The lines for a job's log about the parts of a report that have no effect. */
export function warningLines(
  { jobId, attempt }: AttemptRef,
  limits: readonly ReportedLimit[],
  report: LimitReport,
): readonly NewLogLine[] {
  return reportWarnings(limits, report).map((message) => {
    return { jobId, attempt, at: new Date(), level: "warn", message, fields: undefined };
  });
}

/** The attempts that have reports, with their limits. A deleted limit is left out. */
async function withLimits<Attempt extends ReportingAttempt>(
  tx: Db,
  ended: readonly Attempt[],
): Promise<Reported<Attempt>> {
  const reporting = ended.flatMap((attempt) =>
    attempt.report ? [{ attempt, report: attempt.report }] : [],
  );
  const keys = [...new Set(reporting.flatMap(({ attempt }) => Object.keys(attempt.permits ?? {})))];
  const [rows, limits] = await Promise.all([
    limitKeyGet(tx, keys),
    limitGet(tx, [...new Set(keys.map(limitIdOf))]),
  ]);
  const rowsByKey = new Map(rows.map((row) => [row.key, row]));
  const limitsById = new Map(limits.map((limit) => [limit.id, limit]));
  return reporting.map((one) => ({
    ...one,
    limits: Object.entries(one.attempt.permits ?? {}).flatMap(([key, taken]) => {
      const [row, limit] = [rowsByKey.get(key), limitsById.get(limitIdOf(key))];
      return row && limit ? [{ ...limit, row, taken, narrowness: narrownessOf(limit) }] : [];
    }),
  }));
}

/** Passes the attempts through the breakers of their keys, in order. */
function judge<Attempt extends ReportingAttempt>(
  reported: Reported<Attempt>,
): {
  readonly changed: readonly (BreakerRow & { readonly before: BreakerState | undefined })[];
  readonly excused: ReadonlyMap<Attempt, number>;
} {
  const states = new Map<string, BreakerRow & { readonly before: BreakerState | undefined }>();
  const excused = new Map<Attempt, number>();
  for (const { attempt, report, limits } of reported) {
    const changes = limits.flatMap(({ breaker, row: { key, ...row }, namespaceId, clockMs }) => {
      if (breaker === undefined || report.judged === undefined) return [];
      const before = row.breaker ?? undefined;
      const { state } = states.get(key) ?? { state: before };
      const { jobId: id, startedAtMs, ifExcused } = attempt;
      const suspect = ifExcused && {
        id,
        attempt: attempt.attempt,
        dueMs: clockMs + ifExcused.delayMs,
      };
      const judged = { ...report.judged, startedAtMs, suspect };
      const change = afterAttempt(state, breaker, judged, clockMs);
      states.set(key, { key, namespaceId, state: change.state, before });
      return [change];
    });
    const waitMs = longestWaitMs(changes);
    if (waitMs !== undefined) excused.set(attempt, waitMs);
  }
  return { changed: [...states.values()].filter(({ state, before }) => state !== before), excused };
}

/** @returns the milliseconds until the next planned start of each key whose rate is charged or refunded */
function settle(reported: Reported<ReportingAttempt>): ReadonlyMap<string, number> {
  const settled = new Map<string, number>();
  for (const { attempt, report, limits } of reported) {
    for (const limit of limits) {
      const { rate, row, taken, clockMs } = limit;
      const used = usedUnits(limit, report) ?? taken;
      // A rate that counts batches was charged only for the first item, so it has no estimate for the others.
      if (rate === undefined || used === taken || limit.counts === "batches") continue;
      const nextInMs = settled.get(row.key) ?? row.next_in_ms ?? undefined;
      const key = { inUse: 0, nextInMs, clockMs };
      settled.set(row.key, settledMs(key, rate, used - taken, clockMs - attempt.startedAtMs));
    }
  }
  return settled;
}

/** Closes keys after a handler has thrown `RateLimited`, so that no other job calls the same API before the delay is over. */
async function closeKeys(tx: Db, reported: Reported<unknown>): Promise<Effects> {
  const closings = reported.map(async ({ report, limits }): Promise<Effects> => {
    if (report.closesMs === undefined) return NO_EFFECTS;
    const closed = limitsToClose(limits, report);
    const keys = closed.map(({ row }) => row.key);
    await limitKeyClose(tx, keys, report.closesMs, LEASE_BATCH_MAX);
    // Prefetched jobs already have their permits, and would start although the key is closed. `isHoldChanged` has them recalled. Jobs with
    // a rate are never prefetched, so they need no recall.
    return { dueInMs: report.closesMs, isHoldChanged: closed.some(({ rate }) => !rate) };
  });
  return mergeEffects(await Promise.all(closings));
}
