/** Jobs, attempts, events and log lines as callers see them. */
import { Type } from "typebox";

import {
  instant,
  jsonText,
  optional,
  refTo,
  resource,
  type View,
  withDefault,
} from "../../../base/schema.ts";
import { JOB_STATES, OUTCOMES } from "./job.ts";
import { WaitReasonSchema } from "./wait-reason-view.ts";

export const State = Type.Enum(JOB_STATES, { type: "string" });

export const JobError = resource({
  code: Type.String({
    description: "A code of docs/errors.md or the name of the handler's error class.",
  }),
  message: Type.String(),
  stack: optional(Type.String()),
});

export const Attempt = resource(
  {
    attempt: Type.Integer(),
    outcome: optional(
      Type.Enum(OUTCOMES, { type: "string", description: "null while the attempt runs." }),
    ),
    worker: optional(Type.String()),
    version: optional(
      Type.String({ description: "The `version` of its worker, or else the code version." }),
    ),
    leasedAt: optional(instant()),
    startedAt: optional(instant()),
    finishedAt: optional(instant()),
    error: optional(JobError),
  },
  { $id: "Attempt", description: "One attempt of a job." },
);
export type AttemptView = View<typeof Attempt>;

export const Job = resource(
  {
    id: Type.String({ format: "uuid" }),
    task: Type.String(),
    queue: Type.String(),
    state: State,
    priority: Type.Integer(),
    attempt: Type.Integer({ description: "Number of the latest attempt; 0 before the first." }),
    maxAttempts: Type.Integer(),
    failureCount: Type.Integer({ description: "Attempts that count against maxAttempts." }),
    error: optional(JobError),
    tags: Type.Array(Type.String()),
    createdAt: instant(),
    runAt: optional(instant()),
    startedAt: optional(instant()),
    finishedAt: optional(instant()),
    cancelRequestedAt: optional(instant()),
    cancelReason: optional(Type.String()),
    uniqueKey: optional(Type.String()),
    worker: optional(Type.String()),
    inputContentType: optional(
      Type.String({ description: "null: input is JSON. Otherwise input is base64." }),
    ),
    attemptTimeoutMs: optional(Type.Integer({ description: "The timeout set on the job itself." })),
    runId: optional(Type.String({ description: "The run that owns the job." })),
    step: optional(
      resource(
        {
          name: Type.String(),
          branch: optional(Type.Integer({ description: "Item index, for a step with each." })),
        },
        { description: "The step of that run. null in lists." },
      ),
    ),
    holds: withDefault(
      Type.Array(refTo(WaitReasonSchema), {
        description: "Why a waiting job does not run. Not in lists of more than 100 jobs.",
      }),
      [],
    ),
    input: jsonText("Absent unless payloads were requested."),
    result: jsonText("Present when succeeded."),
    progress: jsonText("The latest progress that the handler reported."),
    checkpoint: jsonText(
      "What a handler has saved for later attempts. Absent in lists, and after a success.",
    ),
  },
  { $id: "Job" },
);
/** A job as callers see it. Its `input` is base64 where it has an `inputContentType`. */
export interface JobView extends View<typeof Job> {
  /** The job's worker selector as text, see worker-selector.ts. Absent: any worker with its task and queue can run it. */
  readonly wants?: string | undefined;
}

export const JobWithAttempts = resource(
  { ...Job.properties, attempts: Type.Array(refTo(Attempt), { description: "Oldest first." }) },
  { $id: "JobWithAttempts" },
);
export const JobPage = resource(
  {
    items: Type.Array(refTo(Job)),
    nextCursor: optional(Type.String()),
    searchedBackTo: optional(
      instant(
        "Present if the search timed out: older jobs were not scanned. The next page continues from here.",
      ),
    ),
  },
  { $id: "JobPage", description: "nextCursor is null on the last page." },
);
export const JobResult = resource(
  {
    id: Type.String({ format: "uuid" }),
    state: State,
    error: optional(JobError),
    result: jsonText("Present when succeeded."),
  },
  { $id: "JobResult" },
);

export const JobEvent = resource(
  {
    sequence: Type.Integer({ description: "Send it as Last-Event-ID to resume after this event." }),
    at: instant(),
    jobId: Type.String({ format: "uuid" }),
    task: Type.String(),
    queue: Type.String(),
    state: State,
    attempt: Type.Integer(),
  },
  { $id: "JobEvent", description: "A change of a job's state." },
);
export type JobEventView = View<typeof JobEvent>;

/** Where a watch can resume: it has delivered all matching events up to this sequence. */
export type EventPosition = Pick<JobEventView, "sequence"> &
  Partial<Record<Exclude<keyof JobEventView, "sequence">, undefined>>;

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export const LogLine = resource(
  {
    attempt: Type.Integer(),
    at: instant(),
    level: Type.Enum(LOG_LEVELS, { type: "string" }),
    message: Type.String(),
    fields: jsonText("An object; absent when there are none."),
  },
  { $id: "LogLine" },
);
export type LogLineView = View<typeof LogLine>;

export const LogPage = resource(
  { items: Type.Array(refTo(LogLine)), nextCursor: optional(Type.String()) },
  { $id: "LogPage", description: "Oldest first. nextCursor is null on the last page." },
);
