import { type Static, Type } from "@fastify/type-provider-typebox";
import {
  type RefusalView,
  type ServerView,
  WORKER_HEALTH,
  WORKER_STATES,
  type WorkerView,
} from "../../domain/views.ts";
import type { HttpApp } from "./app.ts";
import { Instant } from "./job-json.ts";
import { acceptNoBody } from "./job-change.ts";
import { orNull, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

export const Worker = Type.Object(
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
    connectedAt: Instant,
    seenAt: Instant,
  },
  { $id: "Worker" },
);
export const Server = Type.Object(
  {
    id: Type.String(),
    name: Type.String(),
    version: Type.String(),
    startedAt: Instant,
    renewedAt: Instant,
    workerCount: Type.Integer(),
    isAlive: Type.Boolean(),
    term: orNull(
      Type.Integer({
        description: "Leadership term; increases with each leader change. null: not the leader.",
      }),
    ),
    isDraining: Type.Boolean({
      description: "A drained server accepts no workers and cannot be the leader.",
    }),
    grpcAddress: orNull(Type.String()),
    httpAddress: orNull(Type.String()),
    clockAheadMs: Type.Integer({
      description: "Clock skew relative to the database; negative if the server is behind.",
    }),
  },
  { $id: "Server" },
);

export const Refusal = Type.Object(
  {
    kind: Type.Enum(["server", "worker"], { type: "string" }),
    name: Type.String(),
    code: Type.String({ description: "Of the error." }),
    message: Type.String(),
    count: Type.Integer({ description: "Number of rejected attempts." }),
    lastAt: Instant,
  },
  { $id: "Refusal" },
);

const ServerParams = Type.Object({ server: Type.String({ description: "Name or id." }) });

/** Looking at the processes: workers and servers. */
export function workerRoutes(app: HttpApp): void {
  app.get(
    "/workers",
    {
      schema: {
        operationId: "listWorkers",
        summary: "Workers, connected ones first",
        tags: ["cluster"],
        response: { 200: Type.Object({ items: Type.Array(refTo(Worker)) }) },
      },
    },
    async (request) => ({ items: (await request.operations.workerList()).map(workerJson) }),
  );

  app.get(
    "/servers",
    {
      schema: {
        operationId: "listServers",
        summary: "Servers of this cluster",
        tags: ["cluster"],
        response: { 200: Type.Object({ items: Type.Array(refTo(Server)) }) },
      },
    },
    async (request) => ({ items: (await request.operations.serverList()).map(serverJson) }),
  );

  app.get(
    "/refusals",
    {
      schema: {
        operationId: "listRefusals",
        summary: "Lists servers and workers rejected in the last day, newest first",
        tags: ["cluster"],
        response: { 200: Type.Object({ items: Type.Array(refTo(Refusal)) }) },
      },
    },
    async (request) => ({ items: (await request.operations.refusalList()).map(refusalJson) }),
  );

  app.post(
    "/cluster/step-down",
    {
      preValidation: acceptNoBody,
      schema: {
        operationId: "stepDown",
        summary: "Makes the leader step down",
        tags: ["cluster"],
        response: { 200: refTo(Server), ...refusals(409) },
      },
    },
    async (request) => serverJson(await request.operations.leaderStepDown()),
  );

  for (const [action, isDraining, summary] of [
    [
      "drain",
      true,
      "Drains a server: its workers move to other servers and its readiness check fails",
    ],
    ["undrain", false, "Returns a drained server to service"],
  ] as const) {
    app.post(
      `/servers/:server/${action}`,
      {
        preValidation: acceptNoBody,
        schema: {
          operationId: `${action}Server`,
          summary,
          tags: ["cluster"],
          params: ServerParams,
          response: { 200: refTo(Server), ...refusals(404, 409) },
        },
      },
      async (request) =>
        serverJson(await request.operations.serverDrain(request.params.server, isDraining)),
    );
  }
}

function workerJson(worker: WorkerView): Static<typeof Worker> {
  return {
    id: worker.id,
    name: worker.name,
    state: worker.state,
    health: worker.health,
    server: worker.server,
    host: worker.host,
    pid: worker.pid,
    sdk: worker.sdk,
    slots: worker.slots,
    runningCount: worker.runningCount,
    busySlots: worker.busySlots,
    tasks: [...worker.tasks],
    queues: [...worker.queues],
    labels: { ...worker.labels },
    connectedAt: worker.connectedAt.toISOString(),
    seenAt: worker.seenAt.toISOString(),
  };
}

function refusalJson({ lastAt, ...refusal }: RefusalView): Static<typeof Refusal> {
  return { ...refusal, lastAt: lastAt.toISOString() };
}

function serverJson(server: ServerView): Static<typeof Server> {
  return {
    id: server.id,
    name: server.name,
    version: server.version,
    startedAt: server.startedAt.toISOString(),
    renewedAt: server.renewedAt.toISOString(),
    workerCount: server.workerCount,
    isAlive: server.isAlive,
    term: server.term ?? null,
    isDraining: server.isDraining,
    grpcAddress: server.grpcAddress ?? null,
    httpAddress: server.httpAddress ?? null,
    clockAheadMs: server.clockAheadMs,
  };
}
