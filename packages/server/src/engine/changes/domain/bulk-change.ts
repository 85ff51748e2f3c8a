/**
 * A bulk change cancels, redrives, changes or deletes all jobs of a filter, in steps, in the background. These are its schemas, and the
 * rules that fix its set of jobs.
 */
import { Type } from "typebox";

import type { AppError } from "../../../base/errors.ts";
import { BULK_CHANGE_IDS_MAX } from "../../../base/limits.ts";
import { instant, optional, resource, type View, withDefault } from "../../../base/schema.ts";
import { cutOffAt } from "../../../base/time/cut-off.ts";
import { Filter, type JobFilter } from "../../jobs/domain/job-filter.ts";
import { FINAL_STATES, LIVE_STATES, type JobState } from "../../jobs/domain/job.ts";
import { Change } from "./job-change.ts";

export const BULK_CHANGE_KINDS = ["cancel", "redrive", "change", "delete", "erase"] as const;
export type BulkChangeKind = (typeof BULK_CHANGE_KINDS)[number];

/** The states of the jobs that each kind applies to. */
export const STATES_OF_KIND: Readonly<Record<BulkChangeKind, readonly JobState[]>> = {
  cancel: LIVE_STATES,
  redrive: ["dead"],
  change: ["waiting", "scheduled", "queued"],
  delete: FINAL_STATES,
  erase: [...LIVE_STATES, ...FINAL_STATES],
};

export const BULK_CHANGE_STATES = ["running", "done", "stopped", "failed"] as const;
export type BulkChangeState = (typeof BULK_CHANGE_STATES)[number];

/** Why a job that matched was left as it is. */
export const SKIP_REASONS = [
  "changed_meanwhile",
  "step_of_run",
  "unique_key_in_use",
  "set_aside",
  "in_doubt",
  "past_deadline",
  "ordered",
  "limit_reached",
  "system_queue",
  "blocks_key",
  "hook_unfinished",
  "unfinished",
  "unresolved",
  "shared",
  "event_needed",
  "needs_erasure",
  "starter_kept",
  "repaired",
] as const;
export type SkipReason = (typeof SKIP_REASONS)[number];

const WORK_KINDS = ["job", "run", "event", "schedule", "undelivered"] as const;
export type WorkKind = (typeof WORK_KINDS)[number];

/** Every erasure reports these, because Baton cannot see whether they have a copy. */
export const OUT_OF_REACH = [
  "Backups, standbys that lag, and PostgreSQL's write-ahead log and unvacuumed rows.",
  "Events that the Kafka export or a plugin has received.",
  "Notifications that were sent, their titles in the list of deliveries, and notes that operators have typed.",
  "The errors of refused requests and webhook deliveries that have created no work.",
  "The logs and traces of workers and servers, and whatever handlers have written elsewhere.",
  "Outbox entries, the stored results of transactions, unread broker messages and their quarantine records, and other namespaces.",
  "Work that Baton cannot connect to the tag, such as jobs that a handler has submitted without an SDK.",
  "The bytes of large values and the keys of limits, until the next sweeps. The values are unreadable already.",
  "The tag and the reason of this erasure, in this report and in the audit log.",
];

/** Why one job is not changed or deleted: the reason that a bulk change records, and the error that a call for that job gets. */
export interface ChangeRefusal {
  readonly reason: SkipReason;
  readonly error: AppError;
}

export const BulkChange = resource(
  {
    id: Type.String(),
    kind: Type.Enum(BULK_CHANGE_KINDS, { type: "string" }),
    filter: Filter,
    change: optional(Change),
    reason: optional(Type.String()),
    by: Type.String({ description: "The caller that started it." }),
    state: Type.Enum(BULK_CHANGE_STATES, { type: "string" }),
    createdAt: instant(),
    finishedAt: optional(instant()),
    error: optional(Type.String({ description: "Why it failed." })),
    matchedCount: Type.Integer({ description: "Jobs that matched when it began." }),
    isPartial: Type.Boolean({ description: "More than matchedCount may match." }),
    changedCount: Type.Integer({
      description: "Jobs changed so far, including running jobs whose cancellation was requested.",
    }),
    skippedCount: Type.Integer({ description: "Jobs that matched and could not be changed." }),
    isDryRun: optional(Type.Boolean({ description: "Of an erasure: it only counts and reports." })),
    cancelUnfinished: optional(
      Type.Boolean({ description: "Of an erasure: it cancels unfinished work." }),
    ),
    outOfReach: withDefault(
      Type.Array(Type.String(), { description: "Of an erasure: where copies can remain." }),
      [],
    ),
  },
  { $id: "BulkChange", description: "A change of all jobs that match a filter." },
);
export const BulkChangeWithJobs = resource(
  {
    ...BulkChange.properties,
    changedIds: withDefault(
      Type.Array(Type.String(), {
        description: `The first ${BULK_CHANGE_IDS_MAX} changed jobs.`,
      }),
      [],
    ),
    skipped: withDefault(
      Type.Array(
        resource({
          jobId: Type.String({ description: "With kind, the id of that run or app event." }),
          kind: optional(Type.Enum(WORK_KINDS, { type: "string", description: "Absent: a job." })),
          name: optional(Type.String({ description: "Of an app event." })),
          reason: Type.Enum(SKIP_REASONS, { type: "string" }),
        }),
        { description: `The first ${BULK_CHANGE_IDS_MAX} skipped jobs.` },
      ),
      [],
    ),
  },
  { $id: "BulkChangeWithJobs" },
);
/** Lists have no jobs. */
export type BulkChangeView = View<typeof BulkChangeWithJobs>;
export type SkippedJob = NonNullable<BulkChangeView["skipped"]>[number];

/**
 * Narrows a filter to the jobs that were created (cancel, change) or had ended (redrive, delete) when the change was requested.
 * Otherwise a long cancel would also hit jobs that were submitted later, which its operator has never seen.
 *
 * @param at when the change was requested, by the database's clock
 */
export function frozenFilter(kind: BulkChangeKind, filter: JobFilter, at: Date): JobFilter {
  // Work that tagged work starts during an erasure has copies of its data.
  if (kind === "erase") return filter;
  const end = kind === "redrive" || kind === "delete" ? "finishedBefore" : "createdBefore";
  return cutOffAt(filter, end, at);
}
