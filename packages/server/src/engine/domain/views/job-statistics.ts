/** Counts of jobs: by state, by error and over time. */
import { Type } from "typebox";

import { instant, resource, type View } from "../../../base/schema.ts";
import { JOB_STATES } from "../job.ts";

export const JobCountsSchema = resource(
  {
    counts: Type.Record(Type.Enum(JOB_STATES, { type: "string" }), Type.Integer()),
    isPartial: Type.Boolean({
      description: "More jobs may match: counting stopped at 1,000,000, or earlier when quick.",
    }),
  },
  { $id: "JobCounts" },
);
export type JobCounts = View<typeof JobCountsSchema>;

export const ErrorGroup = resource({
  task: Type.String(),
  code: Type.String(),
  count: Type.Integer(),
  firstAt: instant(),
  lastAt: instant(),
  message: Type.String({ description: "From the most recent job in the group." }),
  jobId: Type.String({
    format: "uuid",
    description: "From the most recent job in the group.",
  }),
});
export type ErrorGroupView = View<typeof ErrorGroup>;

export const ErrorGroupsSchema = resource(
  {
    items: Type.Array(ErrorGroup),
    isPartial: Type.Boolean({
      description: "More than 100,000 dead jobs match: only the latest were grouped.",
    }),
  },
  { $id: "ErrorGroups", description: "Dead jobs by task and error code." },
);

export interface ErrorGroups {
  /** The largest first. */
  readonly groups: readonly ErrorGroupView[];
  readonly isPartial: boolean;
}

export const JobHistorySchema = resource(
  {
    stepMs: Type.Integer({ description: "Bucket width." }),
    items: Type.Array(
      resource({
        at: instant(),
        submitted: Type.Integer(),
        succeeded: Type.Integer(),
        dead: Type.Integer(),
        cancelled: Type.Integer(),
      }),
      { description: "Oldest first. Empty buckets are omitted." },
    ),
  },
  { $id: "JobHistory", description: "Time series of submitted and finished jobs." },
);
export type JobHistory = View<typeof JobHistorySchema>;
export type JobFlow = JobHistory["items"][number];
