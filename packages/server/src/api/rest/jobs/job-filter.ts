/** Filters of jobs, in query strings and in bodies. */
import { type Static, Type } from "@fastify/type-provider-typebox";
import { optional } from "../../../base/schema.ts";
import {
  BY_VERSION,
  Filter,
  IS_RETRYING,
  type JobFilter,
} from "../../../engine/jobs/domain/job-filter.ts";
import { State } from "../../../engine/jobs/domain/job-view.ts";
import { withoutNulls } from "../../http/view-json.ts";
import { parseOptionalInstantOrAge } from "../../../requests/instant.ts";
import { checkChangeFilter } from "../../../requests/change-filter.ts";

export const INSTANT =
  "RFC 3339 with an offset, a date (midnight UTC), or an age such as 15m, 24h or 7d.";
const FINISHED = `Only finished jobs. ${INSTANT}`;
const ERROR_CODE = "Code of the latest error, or the fingerprint of an error group.";

/** Query parameters that filter jobs. All given conditions must hold. */
export const filterQuery = {
  state: Type.Optional(
    Type.Array(State, { description: "Any of these; repeat the parameter for several." }),
  ),
  queue: Type.Optional(Type.String()),
  task: Type.Optional(Type.String()),
  tag: Type.Optional(Type.String()),
  createdAfter: Type.Optional(Type.String({ description: INSTANT })),
  createdBefore: Type.Optional(Type.String({ description: INSTANT })),
  jobId: Type.Optional(
    Type.Array(Type.String(), { description: "Any of these; repeat the parameter for several." }),
  ),
  idPrefix: Type.Optional(
    Type.String({ description: "The first characters of the id, at least 8." }),
  ),
  errorCode: Type.Optional(Type.String({ description: ERROR_CODE })),
  isRetrying: Type.Optional(Type.Boolean({ description: IS_RETRYING })),
  version: Type.Optional(Type.String({ description: BY_VERSION })),
  finishedAfter: Type.Optional(Type.String({ description: FINISHED })),
  finishedBefore: Type.Optional(Type.String({ description: FINISHED })),
};

/** The query parameters of lists and counts: the filter, and options that only reads have. */
export const listQuery = {
  ...filterQuery,
  hideEndedFunctions: Type.Optional(
    Type.Boolean({
      description:
        "Leaves out the succeeded and cancelled jobs that ran durable functions, unless a task or id is given.",
    }),
  ),
};
const FilterQuery = Type.Object(listQuery);

export const allField = {
  all: optional(Type.Boolean({ description: "A filter without conditions needs true." })),
};

/** The filter of a change. Its times may be ages. */
export const FilterBody = Type.Object(
  {
    ...Filter.properties,
    createdAfter: optional(Type.String({ description: INSTANT })),
    createdBefore: optional(Type.String({ description: INSTANT })),
    finishedAfter: optional(Type.String({ description: FINISHED })),
    finishedBefore: optional(Type.String({ description: FINISHED })),
    ...allField,
  },
  {
    additionalProperties: false,
    description: "All given conditions must match. None may be null or empty.",
  },
);

/** @throws AppError invalid_argument: a time is not an instant */
export function filterOfQuery(query: Static<typeof FilterQuery>): JobFilter {
  return {
    states: query.state,
    queue: query.queue,
    task: query.task,
    tag: query.tag,
    ...instantsOf(query),
    jobIds: query.jobId,
    idPrefix: query.idPrefix,
    errorCode: query.errorCode,
    ...(query.isRetrying !== undefined && { isRetrying: query.isRetrying }),
    ...(query.version && { version: query.version }),
    ...(query.hideEndedFunctions &&
      (query.task ?? query.jobId ?? query.idPrefix) === undefined && { hideEndedFunctions: true }),
  };
}

/** @throws AppError invalid_argument: a time is not an instant, a condition is empty, or there is neither a condition nor `all` */
export function filterOfBody(given: Static<typeof FilterBody>): JobFilter {
  checkChangeFilter(given);
  const { all: _all, ...body } = given;
  return {
    ...withoutNulls(body),
    ...instantsOf(body, "filter."),
  };
}

type TimeName = "createdAfter" | "createdBefore" | "finishedAfter" | "finishedBefore";

/**
 * Reads the four times of a filter of jobs or runs. Each can be an instant, or an age such as `24h`.
 *
 * @param path put before the name of a field in an error, such as `filter.`
 * @throws AppError invalid_argument
 */
export function instantsOf(
  given: Partial<Record<TimeName, string | null | undefined>>,
  path = "",
): Record<TimeName, Date | undefined> {
  const of = (name: TimeName): Date | undefined =>
    parseOptionalInstantOrAge(path + name, given[name]);
  return {
    createdAfter: of("createdAfter"),
    createdBefore: of("createdBefore"),
    finishedAfter: of("finishedAfter"),
    finishedBefore: of("finishedBefore"),
  };
}
