/** Recurring jobs and DAGs of the job platform's clients: schedules, whose names are their ids. */
import { createHash } from "node:crypto";

import type { Operations } from "../../app/operations.ts";
import { AppError, ERRORS } from "../../base/errors.ts";
import { NAME_CHARACTERS_MAX } from "../../base/limits.ts";
import { workflowOf } from "../../engine/jobs/domain/job-target.ts";
import type { ScheduleView } from "../../schedules/domain/schedule-view.ts";

export interface CronRequest {
  readonly name: string;
  /** Of the cron job that it replaces. */
  readonly jobId: string | undefined;
  /** What it does to a different one of its name. Undefined: it is refused. */
  readonly onConflict: "replace" | "add" | undefined;
  readonly cron: string;
  readonly task: string;
  readonly priority: number | undefined;
  readonly payload: unknown;
}

/** Marks the schedules that this API has created. */
export const DESCRIPTION = "A cron job of POST /api/jobs.";

/** This API has no templates, so a payload with `${secret.name}` or `${tick.at}` must reach the handler as it is. */
function asTemplateText(payload: unknown): string {
  return JSON.stringify(payload, (_name, value: unknown) =>
    typeof value === "string" ? value.replaceAll("${", () => "$${") : value,
  );
}

/**
 * Saves a cron job. A different one of this name is replaced only on request. A schedule that is not this cron job stays, and the job is added beside it.
 *
 * @throws AppError invalid_argument, schedule_not_found, change_refused
 */
export async function putCron(
  operations: Operations,
  { name, jobId, onConflict, cron, task, priority, payload }: CronRequest,
): Promise<{ readonly id: string; readonly warnings: readonly string[] }> {
  const first = name.replaceAll(/[^\w.:/-]+/g, "-");
  const otherName = withHash(first, [cron, task, priority ?? 0, payload]);
  // A misspelt id must not add a job beside the one that was meant.
  if (jobId !== undefined) await operations.scheduleGet(jobId);
  const isAdded = onConflict === "add";
  const isByName = jobId === undefined && !isAdded;
  const [stored, added] = isByName
    ? await Promise.all([find(operations, first), find(operations, otherName)])
    : [];
  // A request that repeats one which was added beside the first must not replace the first.
  const replaces = jobId !== undefined || (isByName && added === undefined && isOwn(stored, task));
  const request = {
    name: jobId ?? first,
    description: DESCRIPTION,
    rule: { cron },
    job: { task, input: asTemplateText(payload), priority },
  };
  const mustBeSame = replaces && jobId === undefined && onConflict === undefined;
  // With no other name to take, the schedule is created, is found unchanged, or is refused.
  const options = replaces ? (mustBeSame ? { otherName: first } : undefined) : { otherName };
  const put = await operations.schedulePut(request, options).catch((error: unknown) => {
    if (mustBeSame && error instanceof AppError && error.code === "change_refused") {
      const message = `A different cron job named ${JSON.stringify(first)} exists. Send "on_conflict": "replace" to replace it, or "add" to run both.`;
      throw new AppError(error.code, message, { schedule: first }, { cause: error });
    }
    throw inThisDoorsWords(error);
  });
  const { name: id, warnings } = put;
  if (id === request.name || isAdded) return { id, warnings };
  const beside = `The schedule ${JSON.stringify(first)} differs and goes on, too. To replace it, send its job_id.`;
  return { id, warnings: [...warnings, beside] };
}

function find(operations: Operations, name: string): Promise<ScheduleView | undefined> {
  return operations.scheduleGet(name).catch((error: unknown) => {
    if (error instanceof AppError && !ERRORS[error.code].isRetryable) return undefined;
    throw error;
  });
}

/** Whether the name is free, or that of a cron job of this API with this task. */
function isOwn(stored: ScheduleView | undefined, task: string): boolean {
  if (stored === undefined) return true;
  const { description, source, target } = stored;
  // The workflow of a DAG is named after its content.
  const isSameDag = [target.job, { task }].every((job) => workflowOf(job) !== undefined);
  // Schema 0075 wrote no description.
  if (description === undefined) return source === undefined && target.job.task === task;
  return description === DESCRIPTION && (target.job.task === task || isSameDag);
}

/** A name that is the same for the same content, whatever the order of its members. */
export function withHash(name: string, content: unknown): string {
  const text = JSON.stringify(content, (_key, value: unknown) =>
    typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype
      ? Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
  const suffix = `-${createHash("sha256").update(text).digest("hex").slice(0, 12)}`;
  // A schedule starts a workflow by the task `workflow:NAME`, which must also fit into the limit for names.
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
