/** The reasons for which a job or run can wait, as callers see them. The API calls such a reason a hold. */
import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";

export const WAIT_REASON_KINDS = [
  "scheduled",
  "retry_delayed",
  "namespace_paused",
  "queue_paused",
  "task_paused",
  "workers_paused",
  "key_paused",
  "no_worker",
  "queue_not_served",
  "labels_missing",
  "code_version_missing",
  "slots_missing",
  "time_missing",
  "slots_busy",
  "crash_suspected",
  "limit_reached",
  "rate_limited",
  "breaker_tripped",
  "batch_filling",
  "turn_awaited",
  "key_blocked",
  // The remaining kinds apply to runs.
  "run_paused",
  "workflow_paused",
  "schedule_paused",
  "run_limit_reached",
  "run_awaited",
  "signal_awaited",
  "approval_awaited",
  "time_awaited",
] as const;
export type WaitReasonKind = (typeof WAIT_REASON_KINDS)[number];

export const WaitReasonSchema = resource(
  {
    kind: Type.Enum(WAIT_REASON_KINDS, { type: "string" }),
    message: Type.String({ description: "The cause and how to resolve it." }),
    since: optional(instant()),
    by: optional(Type.String({ description: "Who caused it." })),
    until: optional(instant()),
    command: optional(
      Type.String({ description: "The command that resolves it; also included in the message." }),
    ),
    blocker: optional(
      resource(
        {
          jobId: optional(Type.String()),
          event: optional(Type.String()),
          eventId: optional(Type.String()),
        },
        {
          description:
            "Of turn_awaited and key_blocked: the job or quarantined app event that comes first.",
        },
      ),
    ),
    slots: optional(
      resource(
        {
          needed: Type.Integer({ description: "Slots that the job takes." }),
          freeMax: Type.Integer({ description: "Free slots of the worker that has the most." }),
          workerCount: Type.Integer({ description: "Workers that can run the job." }),
        },
        { description: "Of slots_busy." },
      ),
    ),
  },
  { $id: "Hold", description: "A wait reason." },
);
export type WaitReason = View<typeof WaitReasonSchema>;
