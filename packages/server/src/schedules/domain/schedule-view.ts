/** Schedules and ticks as callers see them. */
import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../base/schema.ts";
import { JOB_STATES } from "../../engine/jobs/domain/job.ts";
import { TICK_CAUSES } from "./advance-schedule.ts";
import type { ScheduleSpec } from "./schedule-spec.ts";
import type { SkippedTime, Tick } from "./tick.ts";

/** What a schedule has besides its rule, policy and job. */
export const ScheduleStatus = resource({
  id: Type.String({ format: "uuid" }),
  name: Type.String(),
  description: optional(Type.String()),
  summary: Type.String({ description: "Human-readable description of the rule." }),
  nextAt: optional(instant("When the next tick runs. null: never, or it is paused.")),
  lastAt: optional(instant("Nominal time of the latest tick that ran.")),
  lastSuccessAt: optional(instant("Nominal time of the latest tick whose job succeeded.")),
  failureCount: Type.Integer({ description: "Consecutive failed ticks." }),
  runningCount: Type.Integer(),
  bufferedCount: Type.Integer(),
  pause: optional(
    resource({
      at: instant(),
      by: Type.String(),
      reason: optional(Type.String()),
      until: optional(instant()),
    }),
  ),
  source: optional(resource({ name: Type.String(), version: Type.String() })),
  createdAt: instant(),
  updatedAt: instant(),
  warnings: Type.Array(Type.String(), {
    description: "Warnings about valid but probably unintended settings.",
  }),
});
export type ScheduleView = ScheduleSpec & View<typeof ScheduleStatus>;

export const TICK_OUTCOMES = ["fired", "skipped", "buffered"] as const;
export type TickOutcome = (typeof TICK_OUTCOMES)[number];

export const TickEntry = resource(
  {
    outcome: Type.Enum(TICK_OUTCOMES, { type: "string" }),
    cause: Type.Enum(TICK_CAUSES, { type: "string" }),
    nominalAt: instant(),
    lastNominalAt: instant("The last tick of a skipped range; otherwise equal to nominalAt."),
    count: Type.Integer(),
    isCountExact: Type.Boolean({ description: "If false, count is a lower bound." }),
    at: instant("When it was decided."),
    jobId: optional(Type.String({ format: "uuid" })),
    jobState: optional(Type.Enum(JOB_STATES, { type: "string" })),
    reason: optional(Type.String({ description: "Why it was skipped." })),
  },
  { $id: "Tick", description: "A tick, or a range of ticks that were skipped together." },
);
export type TickView = View<typeof TickEntry>;

/** A tick that started something, or that could not. */
export interface StartView {
  readonly schedule: string;
  readonly isDeleted: boolean;
  readonly nominalAt: Date;
  readonly at: Date;
  /** The job or run. Absent: nothing could be started, for this reason. */
  readonly jobId: string | undefined;
  readonly reason: string | undefined;
  readonly serverName: string | undefined;
  readonly workflowVersion: number | undefined;
  /** When the schedule was due next, at that time. */
  readonly nextAt: Date | undefined;
  /** Of the start before it. */
  readonly previousAt: Date | undefined;
}

/** The next ticks of a rule. */
export interface SchedulePreview {
  readonly summary: string;
  readonly timeZone: string;
  readonly ticks: readonly Tick[];
  /** Local times within the range of the ticks that a clock change leaves out. */
  readonly skippedTimes: readonly SkippedTime[];
}

export const APPLY_RESULTS = ["created", "updated", "unchanged", "newer", "foreign"] as const;
/**
 * What became of a schedule that a program sent: a newer version of the program has set it (`newer`), or it belongs to
 * another source or to a person (`foreign`), and it stays as it is.
 */
export type ApplyResult = (typeof APPLY_RESULTS)[number];

export interface AppliedSchedule {
  readonly name: string;
  readonly result: ApplyResult | "removed";
}
