import { Type } from "typebox";

import { BULK_JOBS_MAX } from "../../../base/limits.ts";
import { instant, optional, type View } from "../../../base/schema.ts";
import { State } from "./job-view.ts";

export const IS_RETRYING =
  "True: only unfinished jobs that have had a failed or lost attempt, in any state. False: only the others.";

export const BY_VERSION = "Only jobs with an attempt on a worker of this application version.";

export const Filter = Type.Object(
  {
    states: optional(Type.Array(State, { description: "Any of these." })),
    queue: optional(Type.String()),
    task: optional(Type.String()),
    tag: optional(Type.String()),
    createdAfter: optional(instant()),
    createdBefore: optional(instant()),
    jobIds: optional(
      Type.Array(Type.String(), { description: `Any of these, at most ${BULK_JOBS_MAX}.` }),
    ),
    idPrefix: optional(Type.String({ description: "The first characters of the id, at least 8." })),
    errorCode: optional(
      Type.String({
        description: "Code of the latest error, or the fingerprint of an error group.",
      }),
    ),
    isRetrying: optional(Type.Boolean({ description: IS_RETRYING })),
    version: optional(Type.String({ description: BY_VERSION })),
    finishedAfter: optional(instant()),
    finishedBefore: optional(instant()),
  },
  {
    additionalProperties: false,
    description: "All given conditions must match. An empty object matches every job.",
  },
);
export type JobFilter = View<typeof Filter> & {
  /**
   * Hides the succeeded and cancelled jobs that run durable functions; only for lists and counts. No cancel or redrive can touch those
   * jobs, so a bulk change with the same filter changes only jobs that its user has seen.
   */
  readonly hideEndedFunctions?: boolean | undefined;
  /** A fingerprint also matches the jobs that a copy has taken out of its group, so that a redrive can report them as skipped. */
  readonly includeRepaired?: boolean | undefined;
};
