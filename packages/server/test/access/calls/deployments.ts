/** Calls of the operations on what code declares. */
import {
  CheckDeploymentRequest,
  DeploymentServiceService,
  TaskServiceService,
} from "@baton/sdk/contract";

import { again, named, nothing, rest, rpc, type Cases } from "./call.ts";

const CHANGES_OTHER_KINDS = [
  "queues:change",
  "workflows:change",
  "app_events:change",
  "schedules:change",
] as const;

export const DEPLOYMENT_CASES = {
  deploymentList: {
    shows: [rest("GET /api/v1/deployments"), rpc(DeploymentServiceService.list, nothing)],
  },
  deploymentCheck: {
    shows: [
      {
        ...rpc(DeploymentServiceService.check, () =>
          CheckDeploymentRequest.fromPartial({
            definitions: [{ name: "t" }],
            manifest: { source: "shop" },
          }),
        ),
        alsoNeeds: [
          "tasks:read",
          "queues:read",
          "workflows:read",
          "app_events:read",
          "schedules:read",
          "runs:read",
        ],
      },
    ],
  },
  overrideList: { shows: [{ ...rest("GET /api/v1/overrides"), sign: () => "overridden" }] },
  overrideReset: {
    changes: [
      rest("DELETE /api/v1/overrides/{kind}/{name}", { param: () => ["task", "overridden"] }),
      rpc(DeploymentServiceService.reset, () => ({ kind: "task", name: "overridden" })),
    ].map((call) => ({ ...call, alsoNeeds: ["tasks:change"] as const })),
  },
  currentVersionSet: {
    changes: [
      rest("PUT /api/v1/current-versions/{source}", {
        ...named("shop"),
        body: { version: "1" },
      }),
      rpc(DeploymentServiceService.setCurrent, () => ({ source: "shop", version: "1" })),
    ].map((call) => ({ ...call, alsoNeeds: CHANGES_OTHER_KINDS })),
  },
  currentVersionUnset: {
    changes: [
      rest("DELETE /api/v1/current-versions/{source}", named("shop")),
      rpc(DeploymentServiceService.unsetCurrent, () => ({ source: "shop" })),
    ].map((call) => ({ ...call, alsoNeeds: CHANGES_OTHER_KINDS })),
  },
  taskDelete: {
    changes: [
      rest("DELETE /api/v1/tasks/{name}", named("unused")),
      rpc(TaskServiceService.delete, () => ({ name: "unused" })),
    ],
    renew: ({ operations }) => again(operations.taskPut({ name: "unused" })),
  },
} satisfies Cases;
