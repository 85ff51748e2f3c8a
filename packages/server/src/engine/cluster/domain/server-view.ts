import { Type } from "typebox";

import { instant, optional, resource, type View } from "../../../base/schema.ts";

export const Server = resource(
  {
    id: Type.String(),
    name: Type.String(),
    version: Type.String(),
    startedAt: instant(),
    renewedAt: instant(),
    workerCount: Type.Integer({
      description:
        "Connected workers; during a drain, those that depend on the server. Of all namespaces, unless the caller is restricted to some: then of the request's namespace.",
    }),
    isAlive: Type.Boolean(),
    term: optional(
      Type.Integer({
        description: "Leadership term; increases with each leader change. null: not the leader.",
      }),
    ),
    isDraining: Type.Boolean({
      description:
        "A drain was requested: the server moves its workers away, is not ready, and cannot be the leader.",
    }),
    isDrained: Type.Boolean({
      description: "The drain is complete: no worker depends on the server, so it is safe to stop.",
    }),
    dependentWorkers: Type.Array(Type.String(), {
      description:
        "During a drain, the names of up to 20 workers that have not arrived at another server. Needs workers:read.",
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
