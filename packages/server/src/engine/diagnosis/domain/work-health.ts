/** The schemas of the figures by which the dashboard compares tasks, workflows and queues, and the periods that the figures cover. */
import { Type } from "typebox";

import { optional, resource, type View } from "../../../base/schema.ts";
import { COUNTS_LOST_AT } from "../../jobs/domain/job-statistics.ts";

const MINUTE_MS = 60_000;

export const HEALTH_PERIODS = ["1h", "24h", "7d"] as const;
export type HealthPeriod = (typeof HEALTH_PERIODS)[number];

/** A period is divided into buckets for a small chart. The last bucket ends with the current minute. */
export const BUCKETS: Readonly<
  Record<HealthPeriod, { readonly stepMs: number; readonly count: number }>
> = {
  "1h": { stepMs: 3 * MINUTE_MS, count: 20 },
  "24h": { stepMs: 60 * MINUTE_MS, count: 24 },
  "7d": { stepMs: 360 * MINUTE_MS, count: 28 },
};

/** The most tasks or workflows in one answer. */
export const HEALTH_ITEMS_MAX = 500;

export interface HealthQuery {
  readonly period: HealthPeriod;
  /** Absent: all tasks or workflows. */
  readonly name?: string | undefined;
}

const RETRIES = {
  retrying: Type.Integer({
    description: "Unfinished jobs that have had a failed or lost attempt, whatever the period.",
  }),
  failedAttempts: Type.Integer({ description: "The failed and lost attempts of those jobs." }),
  isRetryingExact: Type.Boolean({
    description: "Otherwise retrying and failedAttempts are lower bounds.",
  }),
};

const trend = (description: string) => Type.Array(Type.Integer(), { description });

const WorkHealthSchema = resource({
  name: Type.String(),
  succeeded: Type.Integer({ description: "Jobs or runs that ended in the period." }),
  failed: Type.Integer({ description: "Dead jobs or failed runs." }),
  cancelled: Type.Integer(),
  ...RETRIES,
  waitMs: optional(
    Type.Integer({
      description: "Of a task: the longest that a job had waited for a worker. Sampled.",
    }),
  ),
  durationMs: optional(Type.Number({ description: "Mean duration of the attempts or runs." })),
  longestMs: optional(Type.Number({ description: "Duration of the longest of them." })),
  finishedTrend: trend("The jobs or runs that ended in each bucket, oldest first."),
  failedTrend: trend("The dead jobs or failed runs among them."),
});
export type WorkHealth = View<typeof WorkHealthSchema>;

const StallSchema = resource({
  task: Type.String(),
  queue: optional(Type.String()),
  kind: Type.String({ description: "A kind of risk whose harm is `stalled`, or `paused`." }),
  cause: Type.String(),
  count: Type.Integer({ description: "The jobs that do not move." }),
  isCountExact: Type.Boolean({ description: "Otherwise count is a lower bound." }),
});
export type Stall = View<typeof StallSchema>;

export const WorkHealthListSchema = resource(
  {
    stepMs: Type.Integer({ description: "Bucket width." }),
    items: Type.Array(WorkHealthSchema, {
      description: `Those with work in the period or with retrying jobs, at most ${HEALTH_ITEMS_MAX}. Those with the most failures and retrying jobs come first.`,
    }),
    isPartial: Type.Boolean({
      description: "A bound was reached, so items may be missing and counts may be too low.",
    }),
    countsLostAt: COUNTS_LOST_AT,
    stalls: optional(
      Type.Array(StallSchema, {
        description:
          "The tasks whose jobs do not move now, whatever the period. Null for workflows, and if the check has failed.",
      }),
    ),
  },
  { $id: "WorkHealthList", description: "The figures of each task, or of each workflow." },
);
export type WorkHealthList = View<typeof WorkHealthListSchema>;

export const QueueHealthListSchema = resource(
  {
    items: Type.Array(
      resource({
        name: Type.String(),
        ...RETRIES,
        dead: Type.Integer({ description: "Its jobs in the dead-letter queue." }),
        unservedCount: Type.Integer({
          description: "Tasks with queued jobs that no connected worker takes from this queue.",
        }),
        unservedTasks: Type.Array(Type.String(), { description: "The first of those by name." }),
      }),
      { description: "The queues with retrying jobs, dead jobs or missing workers, by name." },
    ),
    isDeadExact: Type.Boolean({
      description: "Otherwise each count of dead jobs is a lower bound.",
    }),
  },
  { $id: "QueueHealthList", description: "What is wrong in each queue." },
);
export type QueueHealthList = View<typeof QueueHealthListSchema>;

/** A task or workflow as a store reads it. `buckets` has the number, the finished and the failed count of each bucket with work. */
export interface HealthRow extends Omit<
  WorkHealth,
  "waitMs" | "durationMs" | "longestMs" | "finishedTrend" | "failedTrend"
> {
  readonly waitMs: number | null;
  readonly durationMs: number | null;
  readonly longestMs: number | null;
  readonly buckets: readonly (readonly [number, number, number])[] | null;
}

/**
 * @param rows up to one more than `HEALTH_ITEMS_MAX`, which shows that there are more
 * @param isCutOff whether the store has stopped counting at a bound
 */
export function healthListOf(
  period: HealthPeriod,
  rows: readonly HealthRow[],
  isCutOff: boolean,
): WorkHealthList {
  const { stepMs, count } = BUCKETS[period];
  const items = rows.slice(0, HEALTH_ITEMS_MAX).map(({ buckets, ...row }): WorkHealth => {
    const byNumber = new Map(buckets?.map((bucket) => [bucket[0], bucket]));
    const trendOf = (index: 1 | 2) =>
      Array.from({ length: count }, (_, number) => byNumber.get(number)?.[index] ?? 0);
    return {
      ...row,
      waitMs: row.waitMs ?? undefined,
      durationMs: row.durationMs ?? undefined,
      longestMs: row.longestMs ?? undefined,
      finishedTrend: trendOf(1),
      failedTrend: trendOf(2),
    };
  });
  return { stepMs, items, isPartial: isCutOff || rows.length > HEALTH_ITEMS_MAX };
}
