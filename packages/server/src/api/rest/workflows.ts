/** Workflows under `/workflows`. */
import { Type } from "@fastify/type-provider-typebox";

import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../base/limits.ts";
import { Workflow, WorkflowPage, WorkflowWithSteps } from "../../workflows/domain/run-schemas.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { Cursor, limitQuery, linkNext } from "./jobs/jobs.ts";
import { refusals } from "./refusals.ts";
import { WorkflowBody } from "./workflow-json.ts";

const Params = Type.Object({ name: Type.String() });
const tags = ["workflows"];

export function workflowRoutes(app: HttpApp): void {
  app.get(
    "/workflows",
    {
      schema: {
        operationId: "listWorkflows",
        summary: "The latest version of each workflow, by name",
        tags,
        querystring: Type.Object(
          { limit: Type.Optional(limitQuery(LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX)), cursor: Cursor },
          { additionalProperties: false },
        ),
        response: { 200: viewOf(WorkflowPage), ...refusals(400) },
      },
    },
    async (request, reply) => {
      const page = await request.operations.workflowList(request.query);
      linkNext(reply, request.url, page.nextCursor);
      return page;
    },
  );

  app.get(
    "/workflows/:name",
    {
      schema: {
        operationId: "getWorkflow",
        summary: "One workflow with its steps",
        tags,
        params: Params,
        querystring: Type.Object(
          { version: Type.Optional(Type.Integer({ description: "Default: the latest." })) },
          { additionalProperties: false },
        ),
        response: { 200: viewOf(WorkflowWithSteps), ...refusals(404) },
      },
    },
    ({ params, query, operations }) => operations.workflowGet(params.name, query.version),
  );

  app.put(
    "/workflows/:name",
    {
      config: { calls: ["workflowPut"] },
      schema: {
        operationId: "putWorkflow",
        summary: "Stores a definition as the next version of a workflow",
        description:
          "Active runs keep their version. 201 if the version is new, 200 if nothing changed.",
        tags,
        params: Params,
        body: WorkflowBody,
        response: { 200: viewOf(Workflow), 201: viewOf(Workflow), ...refusals(400, 413, 415, 429) },
      },
    },
    async (request, reply) => {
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
  );

  app.delete(
    "/workflows/:name",
    {
      schema: {
        operationId: "deleteWorkflow",
        summary: "Deletes one version of a workflow",
        description: "Its active runs continue.",
        tags,
        params: Params,
        querystring: Type.Object({ version: Type.Integer() }, { additionalProperties: false }),
        response: { 204: Type.Null(), ...refusals(400, 404) },
      },
    },
    async ({ params, query, operations }, reply) => {
      await operations.workflowDelete(params.name, query.version);
      return reply.code(204).send(null);
    },
  );
}

function asObject(value: unknown): object {
  return typeof value === "object" && value !== null ? value : {};
}
