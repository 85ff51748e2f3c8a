/** Workflows under `/workflows`. */
import { Type } from "@fastify/type-provider-typebox";

import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import { Workflow, WorkflowPage, WorkflowWithSteps } from "../../workflows/domain/run-schemas.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { paging, routesOf } from "./route.ts";
import { WorkflowBody } from "./workflow-json.ts";

export function workflowRoutes(app: HttpApp): void {
  const route = routesOf(app, "workflows");
  route("GET /workflows", {
    operationId: "listWorkflows",
    summary: "The latest version of each workflow, by name",
    query: paging(),
    response: { 200: viewOf(WorkflowPage), ...refusals(400) },
    handler: (request) => request.operations.workflowList(request.query),
  });

  route("GET /workflows/:name", {
    operationId: "getWorkflow",
    summary: "One workflow with its steps",
    query: { version: Type.Optional(Type.Integer({ description: "Default: the latest." })) },
    response: { 200: viewOf(WorkflowWithSteps), ...refusals(404) },
    handler: ({ params, query, operations }) => operations.workflowGet(params.name, query.version),
  });

  route("PUT /workflows/:name", {
    operationId: "putWorkflow",
    summary: "Stores a definition as the next version of a workflow",
    description:
      "Active runs keep their version. 201 if the version is new, 200 if nothing changed.",
    calls: ["workflowPut"],
    body: WorkflowBody,
    response: { 200: viewOf(Workflow), 201: viewOf(Workflow), ...refusals(400, 413, 415, 429) },
    handler: async (request, reply) => {
      const { name } = request.params;
      const inBody = request.body.name ?? name;
      if (inBody !== name) {
        const message = `name is ${JSON.stringify(cutText(inBody, 200))} in the body, but ${JSON.stringify(name)} in the path. Make them equal, or omit it from the body.`;
        throw new AppError("invalid_argument", message, { field: "name" });
      }
      const body = exactJson(request.body, request.bodyText);
      const definition = { ...asObject(body), name };
      const workflow = await request.operations.workflowPut(definition);
      return reply.code(workflow.isNew ? 201 : 200).send(workflow);
    },
  });

  route("DELETE /workflows/:name", {
    operationId: "deleteWorkflow",
    summary: "Deletes one version of a workflow",
    description: "Its active runs continue.",
    query: { version: Type.Integer() },
    response: { 204: Type.Null(), ...refusals(400, 404) },
    handler: ({ params, query, operations }) =>
      operations.workflowDelete(params.name, query.version),
  });
}

function asObject(value: unknown): object {
  return typeof value === "object" && value !== null ? value : {};
}
