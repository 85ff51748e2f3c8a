/** From JobFilter and JobChange messages to the domain's filters and changes. */
import type {
  JobChange as JobChangeMessage,
  JobFilter as JobFilterMessage,
} from "@baton/sdk/contract";
import { AppError } from "../../../base/errors.ts";
import { Change, type JobChange } from "../../../engine/changes/domain/job-change.ts";
import { Filter, type JobFilter } from "../../../engine/jobs/domain/job-filter.ts";
import { checkChangeFilter, sentFields } from "../../../requests/change-filter.ts";
import { fromMessage } from "../../../requests/present.ts";

/** Either one job or all that match. */
export type Target =
  | { readonly kind: "job"; readonly jobId: string }
  | { readonly kind: "filter"; readonly filter: JobFilterMessage };

/** @throws AppError invalid_argument for an unknown state or an invalid instant */
export function jobFilterFromMessage(message: JobFilterMessage | undefined): JobFilter {
  return fromMessage(Filter, message ?? {}, "filter.");
}

/** @throws AppError invalid_argument, also for an empty condition, and if there is neither a condition nor `all` */
export function changeFilterFromMessage(message: JobFilterMessage | undefined): JobFilter {
  checkChangeFilter(sentFields(message ?? {}));
  return jobFilterFromMessage(message);
}

/** An empty queue is kept, so that the operation refuses it instead of leaving the job where it is. */
export function changeFromMessage(message: JobChangeMessage | undefined): JobChange {
  return { ...fromMessage(Change, message ?? {}, "change."), queue: message?.queue };
}

/**
 * Reads which jobs a request applies to. A request with neither an id nor a filter is refused, because it rarely means all jobs.
 *
 * @throws AppError invalid_argument
 */
export function targetFromMessage(message: {
  readonly jobId: string;
  readonly filter: JobFilterMessage | undefined;
}): Target {
  const { jobId, filter } = message;
  if (jobId !== "" && filter === undefined) return { kind: "job", jobId };
  if (jobId === "" && filter !== undefined) return { kind: "filter", filter };
  throw new AppError(
    "invalid_argument",
    `Expected either job_id or filter, got ${jobId === "" ? "neither" : "both"}.`,
  );
}
