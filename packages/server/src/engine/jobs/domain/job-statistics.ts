/** The schemas of statistics that callers get: counts of jobs by state, groups of dead jobs with the same error, and time series. */
import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";
import { JOB_STATES } from "./job.ts";

/** For each kind, this many tasks are counted by name. */
export const KIND_TASKS_MAX = 10;

export const JobKindCount = resource({
  kind: Type.Enum([...JOB_STATES, "retrying", "repaired"], {
    type: "string",
    description:
      "retrying: it waits for another attempt. repaired: it is dead, and a copy has taken over. Otherwise the state, so scheduled means delayed on purpose.",
  }),
  task: optional(
    Type.String({
      description: `Absent: all but the ${KIND_TASKS_MAX} tasks with the most such jobs.`,
    }),
  ),
  count: Type.Integer(),
  firstRunAt: optional(instant()),
  lastRunAt: optional(instant()),
});
export type JobKindCount = View<typeof JobKindCount>;

export const JobCountsSchema = resource(
  {
    counts: Type.Record(Type.Enum(JOB_STATES, { type: "string" }), Type.Integer()),
    isPartial: Type.Boolean({
      description: "More jobs may match: counting stopped at 1,000,000, or earlier when quick.",
    }),
    kinds: optional(
      Type.Array(JobKindCount, {
        description:
          "With includeKinds: the same jobs by kind and task, with the range of their start times.",
      }),
    ),
    countedAt: optional(
      instant(
        "With includeKinds: when the count began. As a filter's createdBefore or finishedBefore, it keeps later jobs out of a change.",
      ),
    ),
  },
  { $id: "JobCounts" },
);
export type JobCounts = View<typeof JobCountsSchema>;

export const RedrivePreviewSchema = resource(
  {
    matchedCount: Type.Integer({ description: "The dead jobs that match, skipped ones included." }),
    stepCount: Type.Integer({ description: "Skipped, because they are steps of runs." }),
    inDoubtCount: Type.Integer({
      description: "Skipped, because they may have had their effects.",
    }),
    repairedCount: Type.Integer({ description: "Skipped, because copies have taken over." }),
    duplicateCount: Type.Integer({
      description: "Skipped, because an unfinished job or another match has the same unique key.",
    }),
    isPartial: Type.Boolean({ description: "More jobs may match: counting stopped at 1,000,000." }),
  },
  { $id: "RedrivePreview", description: "What a redrive by filter would do now." },
);
export type RedrivePreview = View<typeof RedrivePreviewSchema>;

export const ErrorGroup = resource({
  task: Type.String(),
  code: Type.String(),
  fingerprint: Type.String({
    description:
      "As `errorCode` of a filter, it matches this group, and the retrying jobs with its error.",
  }),
  count: Type.Integer(),
  stepCount: Type.Integer({
    description: "Those that are steps of runs. Retry their runs to repeat them.",
  }),
  trend: Type.Array(Type.Integer(), { description: "Counts of the last 24 hours, oldest first." }),
  known: optional(
    resource({
      at: instant(),
      by: Type.String(),
      note: optional(Type.String()),
      sinceCount: Type.Integer({ description: "Jobs that have died since it was marked." }),
    }),
  ),
  firstAt: instant(),
  lastAt: instant(),
  message: Type.String({ description: "From the most recent job in the group." }),
  jobId: Type.String({
    format: "uuid",
    description: "From the most recent job in the group.",
  }),
  runId: optional(Type.String({ description: "The run of that job, if it is a step." })),
  workflow: optional(
    Type.String({ description: "The durable function whose own code has failed." }),
  ),
});
export type ErrorGroupView = View<typeof ErrorGroup>;

export const ErrorGroupsSchema = resource(
  {
    items: Type.Array(ErrorGroup),
    isPartial: Type.Boolean({
      description: "More than 100,000 dead jobs match: only the latest were grouped.",
    }),
  },
  { $id: "ErrorGroups", description: "Dead jobs by task, error code and normalised message." },
);

export interface ErrorGroups {
  /** The largest first. */
  readonly groups: readonly ErrorGroupView[];
  readonly isPartial: boolean;
}

/** Of the statistics that servers count in memory. */
export const COUNTS_LOST_AT = optional(
  instant(
    "When a server last stopped in this period without writing its counts, as in a crash. The counts of jobs may then be too low.",
  ),
);

export const JobHistorySchema = resource(
  {
    stepMs: Type.Integer({ description: "Bucket width." }),
    countsLostAt: COUNTS_LOST_AT,
    items: Type.Array(
      resource({
        at: instant(),
        submitted: Type.Integer(),
        succeeded: Type.Integer(),
        dead: Type.Integer(),
        cancelled: Type.Integer(),
        backlog: Type.Integer({
          description: "The most jobs that waited for a worker or a limit. Sampled.",
        }),
        waitMs: Type.Integer({
          description: "The longest that a job had waited for a worker. Sampled.",
        }),
        attempts: optional(
          Type.Integer({ description: "Attempts that ended, except those of lost workers." }),
        ),
        unsuccessful: optional(
          Type.Integer({
            description: "Those of them that failed, timed out, snoozed or were cancelled.",
          }),
        ),
        durationMs: optional(
          Type.Number({ description: "Mean duration of the attempts that ended." }),
        ),
        longestMs: optional(Type.Integer({ description: "Duration of the longest of them." })),
      }),
      { description: "Oldest first. Empty buckets are omitted." },
    ),
  },
  { $id: "JobHistory", description: "Time series of submitted and finished jobs." },
);
export type JobHistory = View<typeof JobHistorySchema>;
export type JobFlow = JobHistory["items"][number];
