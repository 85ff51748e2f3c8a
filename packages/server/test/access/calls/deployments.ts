/** Calls of the operations on what code declares. */
import {
  CheckDeploymentRequest,
  DeploymentServiceService,
  TaskServiceService,
} from "@baton/sdk/contract";

import { again, named, nothing, rest, rpc, type Cases, type Renew } from "./call.ts";

const CHANGES_OTHER_KINDS = [
  "queues:change",
  "workflows:change",
  "app_events:change",
  "schedules:change",
] as const;

const ofVersion = (version: string) => ({ param: () => ["shop", version] });
/** The current version cannot change while another case has left a share. */
const withoutShare: Renew = async ({ operations }) => {
  await operations.currentVersionSet("shop", "1").catch(() => operations.shareAbort("shop", "2"));
  return {};
};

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
    renew: withoutShare,
  },
  currentVersionUnset: {
    changes: [
      rest("DELETE /api/v1/current-versions/{source}", named("shop")),
      rpc(DeploymentServiceService.unsetCurrent, () => ({ source: "shop" })),
    ].map((call) => ({ ...call, alsoNeeds: CHANGES_OTHER_KINDS })),
    renew: withoutShare,
  },
  shareSet: {
    changes: [
      rest("PUT /api/v1/shares/{source}/{version}", { ...ofVersion("2"), body: { percent: 5 } }),
      rpc(DeploymentServiceService.share, () => ({ source: "shop", version: "2", percent: 6 })),
    ].map((call) => ({ ...call, alsoNeeds: CHANGES_OTHER_KINDS })),
    renew: withoutShare,
  },
  shareAbort: {
    changes: [
      rest("POST /api/v1/shares/{source}/{version}/abort", { param: () => ["blog", "2"] }),
      rpc(DeploymentServiceService.abort, () => ({ source: "blog", version: "2" })),
    ].map((call) => ({ ...call, alsoNeeds: CHANGES_OTHER_KINDS })),
    renew: ({ operations }) => again(operations.shareSet("blog", "2", 5)),
  },
  sharePromote: {
    changes: [
      rest("POST /api/v1/shares/{source}/{version}/promote", ofVersion("1")),
      rpc(DeploymentServiceService.promote, () => ({ source: "shop", version: "1" })),
    ].map((call) => ({ ...call, alsoNeeds: CHANGES_OTHER_KINDS })),
    renew: withoutShare,
  },
  versionCompare: {
    shows: [
      rest("GET /api/v1/version-comparisons/{source}", named("shop")),
      rpc(DeploymentServiceService.compare, () => ({ source: "shop" })),
    ].map((call) => ({ ...call, alsoNeeds: ["jobs:read"] as const, sign: () => "attemptCount" })),
  },
  taskDelete: {
    changes: [
      rest("DELETE /api/v1/tasks/{name}", named("unused")),
      rpc(TaskServiceService.delete, () => ({ name: "unused" })),
    ],
    renew: ({ operations }) => again(operations.taskPut({ name: "unused" })),
  },
} satisfies Cases;
