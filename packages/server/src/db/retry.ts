import { setTimeout as sleep } from "node:timers/promises";

import { backoffMs } from "@baton/sdk/internal";

import { AppError } from "../base/errors.ts";
import { DATABASE_WAIT_MS_MAX } from "../base/limits.ts";
import {
  asUnavailable,
  isConflictError,
  isDatabaseDown,
  isOutage,
  isUnavailable,
  isUnwritable,
} from "./errors.ts";

const FIRST_WAIT_MS = 50;
const WAIT_MS_MAX = 500;
/** 350 ms of waits between them: a caller whose batch is in line behind others still hears within 2 s. */
const UNWRITABLE_TRIES_MAX = 4;

/** Ends all waiting: a server that stops does not wait for its database to come back. */
interface Abandonable {
  readonly abandoned: AbortSignal;
}

/**
 * Runs work, and retries it while the database is unavailable or has rolled it back to resolve a deadlock.
 *
 * @param work must be safe to repeat even when an earlier run was committed; it is told whether there was one
 * @param patienceMs absent: a caller waits, so it gives up as soon as the database is down or keeps refusing
 *   writes, or after DATABASE_WAIT_MS_MAX
 * @throws AppError unavailable when it gives up, also while `work` still waits for an answer, or when the database is
 *   abandoned; everything else at once
 */
export async function withRetry<Result>(
  { abandoned }: Abandonable,
  work: (isRepeat: boolean) => Promise<Result>,
  patienceMs?: number,
): Promise<Result> {
  const waitMsMax = patienceMs ?? DATABASE_WAIT_MS_MAX;
  const startMs = performance.now();
  let isRepeat = false;
  let unwritableCount = 0;
  for (let failures = 0; ; failures += 1) {
    try {
      return await withinMs(work(isRepeat), waitMsMax - (performance.now() - startMs));
    } catch (error) {
      if (!isUnavailable(error) && !isConflictError(error)) throw error;
      if (isUnwritable(error)) unwritableCount += 1;
      const isOut = isDatabaseDown(error) || unwritableCount >= UNWRITABLE_TRIES_MAX;
      if (patienceMs === undefined && isOut) throw asUnavailable(error);
      const waitMs = backoffMs(failures, FIRST_WAIT_MS, WAIT_MS_MAX);
      if (performance.now() - startMs + waitMs > waitMsMax) throw asUnavailable(error);
      await wait(waitMs, abandoned, error);
      isRepeat = true;
    }
  }
}

/** Like {@link withRetry}, for work whose failure no caller would repeat: it outlasts a failover. */
export function withPatientRetry<Result>(
  database: Abandonable,
  work: () => Promise<Result>,
): Promise<Result> {
  return withRetry(database, work, DATABASE_WAIT_MS_MAX);
}

/**
 * Runs work that must not be repeated when it may have been committed. It is retried only after a deadlock or a serialization
 * failure.
 *
 * @throws AppError unavailable when the database is unavailable, or after DATABASE_WAIT_MS_MAX: the work was done, or it
 *   was not
 */
export async function withConflictRetry<Result>(
  { abandoned }: Abandonable,
  work: () => Promise<Result>,
): Promise<Result> {
  for (;;) {
    try {
      return await withinMs(work(), DATABASE_WAIT_MS_MAX);
    } catch (error) {
      if (!isConflictError(error)) throw asUnavailable(error);
      await wait(FIRST_WAIT_MS, abandoned, error);
    }
  }
}

/**
 * Runs work that must not be given up, until it succeeds or fails for a reason of its own: a disk that is full, or a
 * lock that is held, is a reason to wait, not to forget.
 *
 * @param onError told of every failure but that of an unavailable database
 * @throws what is no outage; AppError unavailable when the database is abandoned
 */
export async function withEndlessRetry<Result>(
  database: Abandonable,
  work: () => Promise<Result>,
  onError: (error: unknown) => void,
): Promise<Result> {
  for (;;) {
    try {
      return await withRetry(database, work, Number.POSITIVE_INFINITY);
    } catch (error) {
      if (!isOutage(error)) throw error;
      if (database.abandoned.aborted) throw asUnavailable(error);
      onError(error);
      await wait(WAIT_MS_MAX, database.abandoned, error);
    }
  }
}

const unfinished = new WeakMap<AppError, Promise<unknown>>();

/** If `failure` is a timeout of {@link withinMs}, waits for the work and returns its own error, if it has one. Otherwise `failure`. */
export async function lateFailure(failure: unknown): Promise<unknown> {
  const work = failure instanceof AppError ? unfinished.get(failure) : undefined;
  return work === undefined ? failure : work.then(() => failure, lateFailure);
}

/** The error for a caller that has waited too long for the database. */
export function databaseTimedOut(): AppError {
  return new AppError("unavailable", "The database timed out. Try again.");
}

/** Waits for work, but not for longer than this. @throws AppError unavailable: the work was done, or it was not */
export async function withinMs<Result>(work: Promise<Result>, waitMsMax: number): Promise<Result> {
  if (waitMsMax === Number.POSITIVE_INFINITY) return work;
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(
    () => {
      const error = databaseTimedOut();
      unfinished.set(error, work);
      late.reject(error);
    },
    // Below zero after a sleep that took longer than it should.
    Math.max(0, waitMsMax),
  );
  try {
    return await Promise.race([work, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}

async function wait(waitMs: number, abandoned: AbortSignal, cause: unknown): Promise<void> {
  await sleep(waitMs, undefined, { signal: abandoned }).catch(() => {
    throw asUnavailable(cause);
  });
}
