/** Manifests, code versions and overrides. */
import { Type } from "@fastify/type-provider-typebox";

import {
  AbortedVersion,
  DeclarationOverride,
  DeploymentList,
  VersionComparison,
} from "../../../app/domain/deployments/deployment-view.ts";
import type { HttpApp } from "../../http/app.ts";
import { listOf, viewOf } from "../../http/view-json.ts";
import { refusals } from "../refusals.ts";
import { routesOf } from "../route.ts";

export function deploymentRoutes(app: HttpApp): void {
  const route = routesOf(app, "workers");
  route("GET /deployments", {
    operationId: "listDeployments",
    summary: "Manifests, code versions, notes and overrides",
    description: "Without the kinds that the caller may not read.",
    response: { 200: viewOf(DeploymentList), ...refusals(404) },
    handler: ({ operations }) => operations.deploymentList(),
  });

  route("GET /overrides", {
    operationId: "listOverrides",
    summary: "Operators' changes of what code declares",
    description: "The first 1,000 of the kinds that the caller may read.",
    response: { 200: listOf(DeclarationOverride), ...refusals(404) },
    handler: async ({ operations }) => ({ items: await operations.overrideList() }),
  });

  const { kind, name } = DeclarationOverride.properties;
  const isPending = Type.Boolean({
    description: "No connected worker declares it, so it stays until one connects.",
  });
  route("DELETE /overrides/:kind/:name", {
    operationId: "resetOverride",
    summary: "Puts the declaration of the code back in force",
    description:
      "Also hands a subscription or schedule to the code that declares it. Needs the permission to change that kind.",
    params: Type.Object({ kind, name }),
    response: { 200: Type.Object({ isPending }), ...refusals(400, 404, 409) },
    handler: ({ params, operations }) => operations.overrideReset(params),
  });

  const hasWorkers = Type.Boolean({ description: "A worker of that version takes jobs." });
  route("PUT /current-versions/:source", {
    operationId: "setCurrentVersion",
    calls: ["currentVersionSet"],
    summary: "States which version of an application is current",
    description:
      "Its declarations are in force, whichever workers run. After the rollback of a promoted version, `kept` has the work that stays with that version. Needs the permissions to change every kind of declaration.",
    body: Type.Object(
      {
        version: Type.String({
          description: "A version or a code version with which a worker has connected.",
        }),
      },
      { additionalProperties: false },
    ),
    response: {
      200: Type.Object({ hasWorkers, kept: Type.Optional(viewOf(AbortedVersion)) }),
      ...refusals(400, 404, 409),
    },
    handler: ({ params, body, operations }) =>
      operations.currentVersionSet(params.source, body.version),
  });

  route("DELETE /current-versions/:source", {
    operationId: "unsetCurrentVersion",
    summary: "Lets the newest running version of an application apply again",
    response: { 200: Type.Object({ wasSet: Type.Boolean() }), ...refusals(400, 404, 409) },
    handler: ({ params, operations }) => operations.currentVersionUnset(params.source),
  });

  route("PUT /shares/:source/:version", {
    operationId: "setShare",
    calls: ["shareSet"],
    summary: "Gives one version of an application a share of the new work",
    description:
      "The current version gets the rest, and its declarations stay in force. Needs the permissions to change every kind of declaration.",
    body: Type.Object(
      { percent: Type.Number({ minimum: 0, maximum: 100 }) },
      { additionalProperties: false },
    ),
    response: {
      200: Type.Object({ current: Type.String(), hasWorkers }),
      ...refusals(400, 404, 409),
    },
    handler: ({ params, body, operations }) =>
      operations.shareSet(params.source, params.version, body.percent),
  });

  route("POST /shares/:source/:version/promote", {
    operationId: "promoteShare",
    calls: ["sharePromote"],
    summary: "Makes the version with the share current, and gives it all work",
    response: { 200: Type.Object({ hasWorkers }), ...refusals(400, 404, 409) },
    handler: ({ params, operations }) => operations.sharePromote(params.source, params.version),
  });

  route("POST /shares/:source/:version/abort", {
    operationId: "abortShare",
    calls: ["shareAbort"],
    summary: "Ends a share; its version keeps only its unfinished runs",
    response: { 200: viewOf(AbortedVersion), ...refusals(400, 404, 409) },
    handler: ({ params, operations }) => operations.shareAbort(params.source, params.version),
  });

  route("GET /version-comparisons/:source", {
    operationId: "compareVersions",
    calls: ["versionCompare"],
    summary: "Attempts, failures and durations of an application, by task and version",
    response: { 200: viewOf(VersionComparison), ...refusals(400, 404) },
    handler: ({ params, operations }) => operations.versionCompare(params.source),
  });
}
