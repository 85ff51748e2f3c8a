import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";

export const Server = resource(
  {
    id: Type.String(),
    name: Type.String(),
    version: Type.String(),
    startedAt: instant(),
    renewedAt: instant(),
    workerCount: Type.Integer(),
    isAlive: Type.Boolean(),
    term: optional(
      Type.Integer({
        description: "Leadership term; increases with each leader change. null: not the leader.",
      }),
    ),
    isDraining: Type.Boolean({
      description: "A drained server accepts no workers and cannot be the leader.",
    }),
    grpcAddress: optional(Type.String({ description: "host:port. null: it has just started." })),
    httpAddress: optional(Type.String()),
    clockAheadMs: Type.Integer({
      description: "Clock skew relative to the database; negative if the server is behind.",
    }),
  },
  { $id: "Server" },
);
export type ServerView = View<typeof Server>;

/** A server or worker that was not admitted to the cluster. */
export const Refusal = resource(
  {
    kind: Type.Enum(["server", "worker"], { type: "string" }),
    name: Type.String(),
    code: Type.String({ description: "Of the error." }),
    message: Type.String(),
    count: Type.Integer({ description: "Number of rejected attempts." }),
    lastAt: instant(),
  },
  { $id: "Refusal" },
);
export type RefusalView = View<typeof Refusal>;
export type NewRefusal = Pick<RefusalView, "name" | "code" | "message">;
