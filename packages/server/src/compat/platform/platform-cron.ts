/** Recurring jobs and DAGs of the job platform's clients: schedules, whose names are their ids. */
import { createHash } from "node:crypto";

import type { Operations } from "../../app/operations.ts";
import { AppError, ERRORS } from "../../base/errors.ts";
import { NAME_CHARACTERS_MAX } from "../../base/limits.ts";

export interface CronRequest {
  readonly name: string;
  /** Of the cron job that it replaces. */
  readonly jobId: string | undefined;
  readonly cron: string;
  readonly task: string;
  readonly priority: number | undefined;
  readonly payload: unknown;
}

const DESCRIPTION = "A cron job of POST /api/jobs.";

/** Adds a cron job, unless the same one exists. @throws AppError invalid_argument, schedule_not_found, change_refused */
export async function putCron(
  operations: Operations,
  { name, jobId, cron, task, priority, payload }: CronRequest,
): Promise<{ readonly id: string; readonly warnings: readonly string[] }> {
  const first = name.replaceAll(/[^\w.:/-]+/g, "-");
  const otherName = withHash(first, [cron, task, priority ?? 0, payload]);
  // A misspelt id must not add a job beside the one that was meant.
  if (jobId !== undefined) await operations.scheduleGet(jobId);
  const isOfRelease = await isMadeByRelease(operations, jobId ?? first, task);
  const request = {
    name: jobId ?? first,
    description: isOfRelease ? undefined : DESCRIPTION,
    rule: { cron },
    job: { task, input: JSON.stringify(payload), priority },
  };
  const { name: id, warnings } = await operations
    .schedulePut(request, jobId === undefined && !isOfRelease ? { otherName } : undefined)
    .catch((error: unknown) => {
      throw inThisDoorsWords(error);
    });
  if (id === request.name) return { id, warnings };
  const beside = `The cron job ${JSON.stringify(first)} differs and goes on, too. To replace a cron job, send its job_id.`;
  return { id, warnings: [...warnings, beside] };
}

/** 7599a007 wrote no description, and replaced a cron job by its name. A program that relies on it must not get two. */
async function isMadeByRelease(
  operations: Operations,
  name: string,
  task: string,
): Promise<boolean> {
  try {
    const { description, source, target } = await operations.scheduleGet(name);
    return description === undefined && source === undefined && target.job.task === task;
  } catch (error) {
    if (error instanceof AppError && !ERRORS[error.code].isRetryable) return false;
    throw error;
  }
}

/** A name that is the same for the same content, whatever the order of its members. */
export function withHash(name: string, content: unknown): string {
  const text = JSON.stringify(content, (_key, value: unknown) =>
    typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
      ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
  const suffix = `-${createHash("sha256").update(text).digest("hex").slice(0, 12)}`;
  // A schedule names a workflow with a prefix.
  return name.slice(0, NAME_CHARACTERS_MAX - suffix.length - "workflow:".length) + suffix;
}

/** Names the fields as the caller did. */
function inThisDoorsWords(error: unknown): unknown {
  if (!(error instanceof AppError) || error.code !== "invalid_argument") return error;
  const message = error.message
    .replaceAll("rule.cron[0]", "schedule")
    .replaceAll("job.input", "payload")
    .replaceAll("job.", "");
  return new AppError(error.code, message, { field: "schedule" }, { cause: error });
}
