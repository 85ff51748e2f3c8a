import { Type } from "typebox";

import { instant, resource, type View } from "../../../base/schema.ts";

/** active, paused (is given no jobs), draining (wants no more jobs), detached (no connection, lease not over), gone. */
const WORKER_STATES = ["active", "paused", "draining", "detached", "gone"] as const;
export type WorkerState = (typeof WORKER_STATES)[number];

const WORKER_HEALTH = ["active", "suspected", "failed", "recovered", "left"] as const;
export type WorkerHealth = (typeof WORKER_HEALTH)[number];

export const Worker = resource(
  {
    id: Type.String(),
    name: Type.String(),
    state: Type.Enum(WORKER_STATES, { type: "string" }),
    health: Type.Enum(WORKER_HEALTH, {
      type: "string",
      description:
        "suspected: disconnected, lease not yet expired. failed: its jobs were reclaimed. recovered: reconnected less than a minute ago. left: shut down gracefully.",
    }),
    server: Type.String({ description: "Name of the server it is connected to." }),
    host: Type.String(),
    pid: Type.Integer(),
    sdk: Type.String(),
    slots: Type.Integer({ description: "Maximum number of concurrent jobs." }),
    runningCount: Type.Integer(),
    busySlots: Type.Integer({ description: "Slots in use." }),
    tasks: Type.Array(Type.String()),
    queues: Type.Array(Type.String()),
    labels: Type.Record(Type.String(), Type.String()),
    codeVersions: Type.Record(Type.String(), Type.String(), {
      description: "Of its functions, by workflow.",
    }),
    connectedAt: instant(),
    seenAt: instant(),
  },
  { $id: "Worker" },
);
export type WorkerView = View<typeof Worker>;
