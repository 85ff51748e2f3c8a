import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import type { JobFilter as WireJobFilter } from "../gen/baton/v1/job.ts";
import { readBound } from "../time/instant.ts";
import { toDate } from "../time/time-options.ts";
import { checkMessage } from "../transport/check-message.ts";
import type { JobFilter } from "./views.ts";

const FIELDS = [
  "states",
  "queue",
  "task",
  "tag",
  "createdAfter",
  "createdBefore",
  "jobIds",
  "errorCode",
  "isRetrying",
  "version",
  "finishedAfter",
  "finishedBefore",
];

/**
 * A filter as a message. A misspelt condition must not widen a cancel or a redrive, so unknown ones are refused.
 *
 * @throws BatonError invalid_argument
 */
export function toWireFilter(filter: JobFilter): WireJobFilter {
  if (typeof filter !== "object" || filter === null) {
    throw new BatonError("invalid_argument", `a filter must be an object, got ${shown(filter)}`);
  }
  for (const field of Object.keys(filter)) {
    if (!FIELDS.includes(field)) {
      throw new BatonError(
        "invalid_argument",
        `unknown filter field "${field}"; fields are ${FIELDS.join(", ")}`,
        { field },
      );
    }
  }
  const bound = (field: `${"created" | "finished"}${"After" | "Before"}`): Date | undefined =>
    toDate(`filter.${field}`, filter[field], (text) => readBound(text, Date.now()));
  const bounds = {
    createdAfter: bound("createdAfter"),
    createdBefore: bound("createdBefore"),
    finishedAfter: bound("finishedAfter"),
    finishedBefore: bound("finishedBefore"),
  };
  checkMessage({ ...filter, ...bounds }, "filter.");
  // On the wire, an empty list of ids would match every job.
  if (filter.jobIds?.length === 0) {
    throw new BatonError("invalid_argument", "filter.jobIds must hold at least one id, got none", {
      field: "jobIds",
    });
  }
  return {
    states: [...(filter.states ?? [])],
    queue: filter.queue,
    task: filter.task,
    tag: filter.tag,
    jobIds: [...(filter.jobIds ?? [])],
    errorCode: filter.errorCode,
    isRetrying: filter.isRetrying,
    version: filter.version,
    ...bounds,
  };
}

/** A filter without conditions needs `all: true`, so that an unset variable cannot match everything. */
export type ChangeFilter<Filter> = Filter & { readonly all?: boolean | undefined };

/**
 * Converts the filter of a change. Empty conditions are refused here, because the wire drops them and the server would never see them.
 *
 * @throws BatonError invalid_argument
 */
export function toChangeFilter(filter: ChangeFilter<JobFilter>, verb: string): WireJobFilter {
  if (typeof filter !== "object" || filter === null) return toWireFilter(filter);
  const { all, ...conditions } = filter;
  const message = toWireFilter(conditions);
  refuseUnset(conditions);
  if (all !== true) requireCondition(conditions, `${verb} every job`);
  return { ...message, all: all === true };
}

/**
 * Refuses a condition of a change that is named but has no value, because leaving it out would widen the change.
 *
 * @throws BatonError invalid_argument
 */
export function refuseUnset(conditions: object, path = "filter."): void {
  const [field] = Object.entries(conditions).find(([, value]) => isEmpty(value ?? "")) ?? [];
  if (field !== undefined)
    throw new BatonError("invalid_argument", emptyText(path + field), { field });
}

/** @param action such as `cancel every job` @throws BatonError invalid_argument */
export function requireCondition(conditions: object, action: string): void {
  if (Object.keys(conditions).length > 0) return;
  const message = `filter has no condition. To ${action}, pass { all: true }.`;
  throw new BatonError("invalid_argument", message, { field: "filter" });
}

/** @throws BatonError invalid_argument */
export function refuseEmpty(filter: object, name: string = "filter"): void {
  const [field] = Object.entries(filter).find(([, value]) => isEmpty(value)) ?? [];
  if (field !== undefined)
    throw new BatonError("invalid_argument", emptyText(`${name}.${field}`), { field });
}

function emptyText(field: string): string {
  return `${field} must not be empty; give it a value, or omit it`;
}

export function isEmpty(condition: unknown): boolean {
  return condition === "" || (Array.isArray(condition) && condition.length === 0);
}
