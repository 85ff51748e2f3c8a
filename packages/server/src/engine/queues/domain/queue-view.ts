import { Type } from "typebox";

import { instant, optional, refTo, resource, type View } from "../../../base/schema.ts";

const count = (description: string) =>
  Type.Integer({ description: `${description} Capped at 10000.` });

export const Queue = resource(
  {
    name: Type.String(),
    isPaused: Type.Boolean(),
    pausedAt: optional(instant()),
    pauseReason: optional(Type.String()),
    queuedCount: count("Jobs that are ready to run."),
    waitingCount: count("Jobs that wait for a limit."),
    scheduledCount: count("Jobs that are not due yet."),
    runningCount: count("Jobs that run."),
    oldestQueuedAt: optional(instant()),
  },
  { $id: "Queue" },
);
export type QueueView = View<typeof Queue>;

export const Summary = resource(
  {
    sequence: Type.Integer({ description: "Changes whenever any job changes." }),
    queues: Type.Array(refTo(Queue)),
  },
  { $id: "Summary", description: "Summary of a namespace." },
);
export type SummaryView = View<typeof Summary>;
