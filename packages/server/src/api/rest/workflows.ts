/** Workflows under `/workflows`. */
import { Type } from "@fastify/type-provider-typebox";

import { forDisplay } from "../../app/display.ts";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import type { SpecProblem } from "../../base/names.ts";
import { exactJson } from "../../base/json/exact-json.ts";
import { NO_PLACE, readDefinitions } from "../../config/definition-file.ts";
import {
  Workflow,
  WorkflowCheck,
  WorkflowPage,
  WorkflowWithSteps,
} from "../../workflows/runs/domain/run-schemas.ts";
import type { HttpApp } from "../http/app.ts";
import { viewOf } from "../http/view-json.ts";
import { conditionally, preconditionOf, setTag } from "./precondition.ts";
import { refusals } from "./refusals.ts";
import { closed, paging, routesOf } from "./route.ts";
import { WorkflowBody } from "./workflow-json.ts";

/** YAML is parsed in the server's own thread. Larger definitions are checked by `baton workflows validate`. */
const CHECKED_CHARACTERS_MAX = 100_000;

export function workflowRoutes(app: HttpApp): void {
  const route = routesOf(app, "workflows");
  route("GET /workflows", {
    operationId: "listWorkflows",
    summary: "The latest version of each workflow, by name",
    query: paging(),
    response: { 200: viewOf(WorkflowPage), ...refusals(400) },
    handler: (request) => forDisplay(request.operations).workflowList(request.query),
  });

  route("GET /workflows/:name", {
    operationId: "getWorkflow",
    summary: "One workflow with its steps",
    query: { version: Type.Optional(Type.Integer({ description: "Default: the latest." })) },
    response: { 200: viewOf(WorkflowWithSteps), ...refusals(404) },
    handler: async ({ params, query, operations }, reply) => {
      const workflow = await operations.workflowGet(params.name, query.version);
      setTag(reply, String(workflow.version));
      return workflow;
    },
  });

  route("PUT /workflows/:name", {
    operationId: "putWorkflow",
    summary: "Stores a definition as the next version of a workflow",
    description: `Active runs keep their version. 201 if the version is new, 200 if nothing changed. ${conditionally("its latest version")}`,
    calls: ["workflowPut"],
    body: WorkflowBody,
    response: {
      200: viewOf(Workflow),
      201: viewOf(Workflow),
      ...refusals(400, 412, 413, 415, 429),
    },
    handler: async (request, reply) => {
      const { name } = request.params;
      const inBody = request.body.name ?? name;
      if (inBody !== name) {
        const message = `name is ${JSON.stringify(cutText(inBody, 200))} in the body, but ${JSON.stringify(name)} in the path. Make them equal, or omit it from the body.`;
        throw new AppError("invalid_argument", message, { field: "name" });
      }
      const body = exactJson(request.body, request.bodyText);
      const definition = { ...asObject(body), name };
      const workflow = await request.operations.workflowPut(definition, preconditionOf(request));
      return reply.code(workflow.isNew ? 201 : 200).send(workflow);
    },
  });

  route("POST /workflow-checks", {
    operationId: "checkWorkflow",
    summary: "Checks the text of a definition, without storing it",
    calls: ["workflowCheck"],
    repeat: { isReadOnly: true },
    body: closed({
      text: Type.String({ maxLength: CHECKED_CHARACTERS_MAX, description: "YAML or JSON." }),
    }),
    response: { 200: viewOf(WorkflowCheck), ...refusals(400, 413, 415) },
    handler: async ({ body, operations }) => {
      const { definitions, problems, warnings } = readDefinitions("text", Buffer.from(body.text));
      const [first, second] = definitions;
      const checked = await operations.workflowCheck(first?.value ?? {});
      if (problems.length > 0) return { problems, warnings, steps: [] };
      const placed = (found: readonly SpecProblem[] = []) =>
        found.map(({ field, message }) => ({ ...(first?.placeOf(field) ?? NO_PLACE), message }));
      const all = placed(checked.problems);
      if (second) all.push({ ...second.placeOf(""), message: "starts a second document; use one" });
      const definition = all.length === 0 ? JSON.stringify(first?.value) : undefined;
      return {
        problems: all.toSorted((a, b) => a.line - b.line),
        warnings,
        steps: checked.steps,
        definition,
      };
    },
  });

  route("GET /workflows/:name/versions", {
    operationId: "listWorkflowVersions",
    summary: "The newest 1,000 versions of a workflow",
    description: "Newest first. A deleted version leaves a gap, because no number is reused.",
    response: {
      200: Type.Object({
        items: Type.Array(
          Type.Object({ version: Type.Integer(), createdAt: Type.String({ format: "date-time" }) }),
        ),
      }),
      ...refusals(404),
    },
    handler: async ({ params, operations }) => ({
      items: (await operations.workflowVersionNumbers(params.name)).map(
        ({ version, createdAt }) => ({ version, createdAt: createdAt.toISOString() }),
      ),
    }),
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
