/**
 * Converts a caller's checked jobs to candidates for the admission, and the admission's verdicts to the results and errors that the caller
 * gets. The jobs that app events start pass through here too (app-events/dispatch/create-starts.ts).
 */
import assert from "node:assert/strict";

import { AppError } from "../../../base/errors.ts";
import type { SubmitResult } from "../../jobs/domain/job-spec.ts";
import { debounceKeyOf, fingerprintOf } from "../../jobs/domain/new-job.ts";
import {
  isAdmissionRefusal,
  type Candidate,
  type AdmissionRefusal,
  type AdmissionVerdict,
} from "../transactions/candidate.ts";
import type { CheckedJob } from "./submit-check.ts";
import { checkpointConflict, readKey } from "../../jobs/domain/follow-up-key.ts";

/**
 * A job's idempotency, unique and debounce keys, each prefixed by its kind. Two calls that have one of these in common cannot be in one
 * admission.
 */
export function keysOf({ keyed }: CheckedJob): readonly string[] {
  if (keyed === undefined) return [];
  const { idempotencyKey = "", uniqueKey = "" } = keyed;
  return [
    `i${readKey(idempotencyKey).key}`,
    `u${uniqueKey}`,
    `d${debounceKeyOf(keyed) ?? ""}`,
  ].filter((key) => key.length > 1);
}

/** The result for one job, or its error. A duplicate is answered with the id of the earlier job. */
export function answerOf(
  job: CheckedJob,
  verdict: AdmissionVerdict | undefined,
): SubmitResult | AppError {
  assert(verdict !== undefined, "each job has a verdict");
  if (isAdmissionRefusal(verdict)) return refusal(job, verdict);
  if (verdict.kind === "accepted")
    return { jobId: job.id, isDuplicate: false, state: verdict.state };
  const { jobId, state = "queued" } = verdict;
  return { jobId, isDuplicate: true, state };
}

function refusal(job: CheckedJob, result: AdmissionRefusal): AppError {
  if (result.kind === "limit_reached") {
    return new AppError(
      "job_limit_reached",
      `${result.message} Try again later, or raise the limit.`,
    );
  }
  const { jobId } = result;
  const holder = jobId === undefined ? "another job" : `job ${jobId}`;
  const details = jobId === undefined ? {} : { jobId };
  return result.kind === "idempotency_conflict"
    ? (checkpointConflict(readKey(job.keyed?.idempotencyKey ?? ""), holder, details) ??
        new AppError(
          "idempotency_conflict",
          `The idempotency key ${JSON.stringify(job.keyed?.idempotencyKey)} belongs to ${holder}, which was submitted with ` +
            "another task, input or options. This call has had no effect. Check whether that job already does this work.",
          details,
        ))
    : new AppError(
        "unique_conflict",
        `The unique key ${JSON.stringify(job.keyed?.uniqueKey)} is held by ${jobId === undefined ? holder : `unfinished ${holder}`}.` +
          (result.isStopping === true
            ? " That job is being cancelled. Submit again when it has ended."
            : ""),
        details,
      );
}

/** Adds to a job what the admission needs to know about its keys. @param callerTasks the tasks that its submitter is restricted to */
export function candidateOf(
  job: CheckedJob,
  callerTasks?: ReadonlySet<string>,
): Candidate<CheckedJob> {
  const { keyed, extra, lane } = job;
  if (keyed === undefined) return { job, task: lane.task, callerTasks };
  const debounceKey = debounceKeyOf(keyed);
  // After a lost response, a repeated write looks for its job's id to learn whether it was committed. A debounced job that replaces another
  // leaves no row with its id, so the repeat would replace again, perhaps over a newer input. This made-up idempotency key records the
  // commit instead. No caller's key can contain a newline.
  const key = keyed.idempotencyKey ?? (debounceKey === undefined ? undefined : `\n${job.id}`);
  // The job remembers its submitter's restriction, so that its unique key cannot swallow submits of other tasks. See `withHolder` in
  // transactions/job-keys.ts.
  const isMarked = callerTasks !== undefined && extra?.uniqueKey !== undefined;
  return {
    job: isMarked
      ? {
          ...job,
          extra: { ...extra, options: { ...extra.options, callerTasks: [...callerTasks] } },
        }
      : job,
    task: lane.task,
    callerTasks,
    idempotency:
      key === undefined ? undefined : { ...readKey(key, keyed), ...fingerprintOf(keyed) },
    debounce:
      keyed.debounce && debounceKey !== undefined
        ? { ...keyed.debounce, key: debounceKey }
        : undefined,
    onConflict: keyed.onConflict,
  };
}
