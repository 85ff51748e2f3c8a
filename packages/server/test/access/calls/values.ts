/** Stored values. These calls know a value's id, which otherwise only the readers of its payload do. */
import { randomUUID } from "node:crypto";

import { ValueServiceService } from "@baton/sdk/contract";

import type { Permission } from "../../../src/base/scope.ts";
import { nothing, rest, rpc, type Call, type Cases } from "./call.ts";

const WRITERS: readonly Permission[] = [
  "jobs:submit",
  "runs:start",
  "runs:signal",
  "workers:connect",
];

function reading(call: Call): Call {
  return { ...call, knowsValueId: true, needsOneOf: ["payloads:read", "workers:connect"] };
}

export const VALUE_CASES = {
  valueLimits: {
    same: [rest("GET /api/v1/values/limits"), rpc(ValueServiceService.getLimits, nothing)],
  },
  childInputGet: {
    same: [
      rpc(ValueServiceService.getChildInput, ({ runIds }) => ({
        runId: runIds.waiting,
        jobId: "",
        name: "",
        compensates: "",
      })),
    ],
  },
  valuePartPut: {
    same: [
      rest("PUT /api/v1/values/{id}/parts/{index}", { param: () => randomUUID(), step: "0" }),
      rpc(ValueServiceService.putPart, () => ({
        id: randomUUID(),
        index: 0,
        data: Buffer.from("1"),
      })),
    ].map(({ through, ask }) => ({ through, ask, needsOneOf: WRITERS })),
  },
  valuePartGet: {
    shows: [
      rest("GET /api/v1/values/{id}/parts/{index}", { param: ({ valueId }) => valueId, step: "0" }),
      rpc(ValueServiceService.getPart, ({ valueId }) => ({ id: valueId, index: 0 })),
    ].map(reading),
  },
  valueRead: {
    shows: [reading(rest("GET /api/v1/values/{id}", { param: ({ valueId }) => valueId }))],
  },
} satisfies Cases;
