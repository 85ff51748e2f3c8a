import type { Logger } from "pino";

import { reasonOf } from "../../../base/error-reason.ts";
import { AppError } from "../../../base/errors.ts";
import { isUnavailable } from "../../../db/errors.ts";

/** @param loop absent: a batch or a callback failed */
export function logFailure(logger: Logger, error: unknown, loop?: string): void {
  // The outage itself is in the log already, once for all passes: see outage-log.ts.
  const isOutage =
    isUnavailable(error) || (error instanceof AppError && error.code === "unavailable");
  if (isOutage)
    logger.debug({ err: error, loop }, "a background pass found the database unavailable");
  else
    logger[isRepeat(logger, error, loop) ? "debug" : "error"](
      { err: error, loop },
      "a background pass failed",
    );
}

/** A loop that keeps failing in the same way logs an error this often. */
const REPEAT_LOG_MS = 30_000;
const lastFailures = new WeakMap<Logger, Map<string, { reason: string; atMs: number }>>();

function isRepeat(logger: Logger, error: unknown, loop: string | undefined): boolean {
  if (loop === undefined) return false;
  const byLoop = lastFailures.get(logger) ?? new Map<string, { reason: string; atMs: number }>();
  const [last, now] = [byLoop.get(loop), { reason: reasonOf(error), atMs: performance.now() }];
  if (last?.reason === now.reason && now.atMs - last.atMs < REPEAT_LOG_MS) return true;
  lastFailures.set(logger, byLoop.set(loop, now));
  return false;
}
