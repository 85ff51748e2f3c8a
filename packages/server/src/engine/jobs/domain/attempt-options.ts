/**
 * The options that an attempt takes from its task when it begins, and keeps to its end. If they followed the task's definition, a
 * deployment that shortens a timeout would abort the jobs that old workers are still finishing. docs/deployments.md has the rule.
 */
import { isAtMostOnce } from "./at-most-once.ts";
import type { JobOptions } from "./check-spec.ts";

export type AttemptOptions = Pick<
  JobOptions,
  "attemptTimeoutMs" | "heartbeatTimeoutMs" | "cancelGraceMs" | "idempotent"
>;

/** A job's own options, completed with those of its task. Returns `own` itself if the task sets none. */
export function attemptOptions(
  own: JobOptions | undefined,
  task: AttemptOptions | undefined,
): JobOptions | undefined {
  if (task === undefined) return own;
  const { attemptTimeoutMs, heartbeatTimeoutMs, cancelGraceMs } = task;
  const isOnce = isAtMostOnce(task);
  if ((attemptTimeoutMs ?? heartbeatTimeoutMs ?? cancelGraceMs) === undefined && !isOnce)
    return own;
  return {
    ...own,
    attemptTimeoutMs: own?.attemptTimeoutMs ?? attemptTimeoutMs,
    heartbeatTimeoutMs: own?.heartbeatTimeoutMs ?? heartbeatTimeoutMs,
    cancelGraceMs: own?.cancelGraceMs ?? cancelGraceMs,
    idempotent: isOnce ? false : own?.idempotent,
  };
}
