/** Calls of the operations on queues, holds, tasks and limits. */
import {
  HoldServiceService,
  JobLimit,
  LimitServiceService,
  PauseRequest,
  QueueServiceService,
  TaskDefinition,
  TaskServiceService,
} from "@baton/sdk/contract";

import { SECRET, type BusyTenant } from "../two-namespaces.ts";
import { again, events, nothing, rest, rpc, type Cases } from "./call.ts";

export const QUEUE_CASES = {
  watchSummary: {
    shows: [events("GET /api/v1/summary/events", () => "/api/v1/summary/events?")],
  },
  queueList: {
    shows: [rest("GET /api/v1/queues"), rpc(QueueServiceService.list, nothing)].flatMap((call) => [
      call,
      { ...call, sign: () => '"runningCount":1' },
      { ...call, sign: () => '"queuedCount":1' },
    ]),
  },
  queuePause: {
    changes: [
      rest("POST /api/v1/queues/{name}/pause", { param: () => "q" }),
      rpc(QueueServiceService.pause, () => ({ name: "q", reason: "" })),
    ],
  },
  queueResume: {
    changes: [
      rest("POST /api/v1/queues/{name}/resume", { param: () => "paused" }),
      rpc(QueueServiceService.resume, () => ({ name: "paused" })),
    ],
    renew: ({ operations }) => again(operations.queuePause("paused", SECRET)),
  },
  queueExplain: {
    shows: [
      rest("GET /api/v1/queues/{name}/explanation", { param: () => "paused" }),
      rpc(HoldServiceService.explain, () => ({ kind: "queue", name: "paused" })),
    ],
  },
  riskDismiss: {
    changes: [
      rest("POST /api/v1/risks/dismiss", {
        bodyOf: ({ fingerprint }) => ({ kind: "jobs_dead", name: fingerprint }),
      }),
      rpc(HoldServiceService.dismissRisk, ({ fingerprint }) => ({
        kind: "jobs_dead",
        name: fingerprint,
        before: undefined,
      })),
    ],
  },
  riskList: { shows: [rest("GET /api/v1/risks"), rpc(HoldServiceService.listRisks, nothing)] },
  holdList: { shows: [rest("GET /api/v1/holds"), rpc(HoldServiceService.list, nothing)] },
  holdSet: {
    changes: [
      rest("PUT /api/v1/holds/{kind}/{name}", { param: () => "queue", step: "q" }),
      rpc(HoldServiceService.pause, () => PauseRequest.fromPartial({ kind: "queue", name: "q" })),
    ].map((call) => ({ ...call, alsoNeeds: ["queues:change"] as const })),
  },
  holdLift: {
    changes: [
      rest("DELETE /api/v1/holds/{kind}/{name}", { param: () => "queue", step: "paused" }),
      rpc(HoldServiceService.resume, () => ({ kind: "queue", name: "paused" })),
    ].map((call) => ({ ...call, alsoNeeds: ["queues:change"] as const })),
    renew: ({ operations }) => again(operations.queuePause("paused", SECRET)),
  },
  taskList: { shows: [rest("GET /api/v1/tasks"), rpc(TaskServiceService.list, nothing)] },
  taskGet: {
    shows: [
      rest("GET /api/v1/tasks/{name}", { param: () => "t" }),
      rpc(TaskServiceService.get, () => ({ name: "t" })),
    ],
  },
  taskPut: {
    changes: [
      rest("PUT /api/v1/tasks/{name}", { param: () => "t", body: { maxAttempts: 9 } }),
      rpc(TaskServiceService.put, () => TaskDefinition.fromPartial({ name: "t", maxAttempts: 9 })),
    ],
  },
  limitList: {
    shows: [rest("GET /api/v1/limits"), rpc(LimitServiceService.list, nothing)],
  },
  // Neither namespace has any. step-limits.slow.test.ts tests the isolation.
  stepLimitList: {
    same: [rest("GET /api/v1/step-limits"), rpc(LimitServiceService.listSteps, nothing)],
  },
  // Neither namespace has a tripped breaker. provider-limits.slow.test.ts tests the isolation.
  breakerList: {
    same: [rest("GET /api/v1/breakers"), rpc(LimitServiceService.listBreakers, nothing)],
  },
  breakerReset: {
    same: [
      rest("POST /api/v1/breakers/reset", { body: { limit: "absent", key: "" } }),
      rpc(LimitServiceService.resetBreaker, () => ({ name: "absent", key: "" })),
    ].map((call) => ({ ...call, isRefused: true })),
    others: [
      rest("POST /api/v1/breakers/reset", { body: { limit: "api", key: "k" } }),
      rpc(LimitServiceService.resetBreaker, () => ({ name: "api", key: "k" })),
    ].map((call) => ({ ...call, renew: (theirs: BusyTenant) => again(theirs.tripBreaker()) })),
  },
  limitPut: {
    changes: [
      rest("PUT /api/v1/limits/{name}", {
        param: () => "their-limit",
        body: { task: "other", count: 2 },
      }),
      rpc(LimitServiceService.put, () =>
        JobLimit.fromPartial({ name: "their-limit", task: "other", count: 2 }),
      ),
    ],
  },
  limitDelete: {
    changes: [
      rest("DELETE /api/v1/limits/{name}", { param: () => "their-limit" }),
      rpc(LimitServiceService.delete, () => ({ name: "their-limit" })),
    ],
    renew: ({ operations }) =>
      again(operations.limitPut({ name: "their-limit", task: "other", count: 1 })),
  },
} satisfies Cases;
