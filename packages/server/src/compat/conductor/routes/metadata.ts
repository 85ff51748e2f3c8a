/** `/api/metadata`: definitions of workflows and tasks. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import type { Operations } from "../../../app/operations.ts";
import { cutText } from "../../../base/cut-text.ts";
import { AppError, ignoring } from "../../../base/errors.ts";
import {
  DESCRIPTION_CHARACTERS_MAX,
  JOB_LIMIT_MAX,
  RATE_MS_MAX,
  RETRY_BASE_MS_MAX,
} from "../../../base/limits.ts";
import type { SpecProblem } from "../../../base/names.ts";
import type { TaskDefinition } from "../../../engine/queues/domain/task-view.ts";
import type { WorkflowDefinition } from "../../../workflows/definitions/domain/definition.ts";
import type { WorkflowView } from "../../../workflows/runs/domain/run-view.ts";
import type { Templates } from "../domain/check-definition.ts";
import { allTasks, ConductorTaskDef, ConductorWorkflow, typeOf } from "../domain/definition.ts";
import { ownInputSchema, withEnforcement } from "../domain/enforced-schema.ts";
import { looseFlag, Named, NamedVersion } from "../domain/json-schemas.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { outlineWorkflow, type OutlinedWorkflow } from "../domain/outline.ts";
import { memberOf } from "../domain/references.ts";
import { shownTaskDef, shownWorkflow } from "../domain/shown-definition.ts";
import { jobOptionsOf, limitsOf, WITHOUT_DEFINITION } from "../domain/task-definition.ts";
import {
  unsupportedOfTask,
  unsupportedOfWorkflow,
  type Registered,
} from "../domain/unsupported-fields.ts";
import { invalid, issuesOf, read } from "./conductor-error.ts";
import { allPages } from "./search-query.ts";

const Version = z.object({ version: z.coerce.number().pipe(z.int32()).optional() });
const Overwrite = z.object({ overwrite: looseFlag });
const NamedWorkflow = ConductorWorkflow.pick({ name: true });

export function metadataRoutes(app: HttpApp): void {
  app.post("/metadata/workflow", async (request, reply) => {
    const { operations, body, query } = request;
    const definition = await translated(operations, body);
    const version = versionOf(body);
    const found = await findWorkflow(operations, definition.name, version);
    if (found !== undefined && read(Overwrite, query).overwrite !== true) {
      const message = `Workflow with ${definition.name}.${version} already exists!`;
      throw new AppError("unique_conflict", message);
    }
    await operations.workflowPut(definition, { version });
    return reply.send();
  });
  app.post("/metadata/workflow/validate", async ({ operations, body }, reply) => {
    translate(body, await tasksIfPermitted(operations));
    return reply.send();
  });
  app.put("/metadata/workflow", async ({ operations, body }) => {
    const batch = read(z.array(NamedWorkflow), body);
    const known = await tasksIfPermitted(operations);
    const problems = batch.flatMap((one, index) => problemsOf(one, `[${index}].`, known));
    if (problems.length > 0) throw invalid(problems);
    const errors = new Map<string, string>();
    const done: string[] = [];
    for (const one of read(z.array(z.unknown()), body)) {
      const { name } = read(NamedWorkflow, one);
      try {
        await operations.workflowPut(await translated(operations, one), {
          version: versionOf(one),
        });
        done.push(name);
      } catch (error) {
        if (!(error instanceof AppError)) throw error;
        errors.set(name, error.message);
      }
    }
    return bulkResponse(done, Object.fromEntries(errors));
  });
  app.get("/metadata/workflow", async ({ operations }) =>
    (await allVersions(operations)).map(workflowDef),
  );
  app.get("/metadata/workflow/latest-versions", async ({ operations }) => [
    ...latest(await allVersions(operations)).values(),
  ]);
  app.get("/metadata/workflow/names", async ({ operations }) => [
    ...latest(await allVersions(operations)).keys(),
  ]);
  app.get("/metadata/workflow/names-and-versions", async ({ operations }) =>
    Object.fromEntries(
      [...Map.groupBy(await allVersions(operations), ({ name }) => name)].map(([name, all]) => [
        name,
        all.map(nameAndVersion),
      ]),
    ),
  );
  app.get("/metadata/workflow/:name/versions", async ({ operations, params }) =>
    (await allVersions(operations, read(Named, params).name)).map(nameAndVersion),
  );
  app.get("/metadata/workflow/:name", async ({ operations, params, query }) => {
    const { version } = read(Version, query);
    const workflow = await operations.workflowGet(read(Named, params).name, version);
    return workflowDef(workflow);
  });
  app.delete("/metadata/workflow/:name/:version", async ({ operations, params }, reply) => {
    const { name, version } = read(NamedVersion, params);
    await operations.workflowDelete(name, version);
    return reply.send();
  });

  app.post("/metadata/taskdefs", async ({ operations, body }, reply) => {
    const audit = { createTime: Date.now(), updateTime: 0, createdBy: "" };
    const tasks = read(z.array(ConductorTaskDef), body).map((one) => toTask(one, audit));
    for (const task of tasks) await operations.taskPut(task);
    return reply.send();
  });
  app.post("/metadata/taskdefs/validate", async ({ body }, reply) => {
    toTask(body, {});
    return reply.send();
  });
  app.put("/metadata/taskdefs", async ({ operations, body }, reply) => {
    const before = await requireOrigin(operations, read(Named, body).name);
    const createTime = "createTime" in before ? before.createTime : 0;
    const audit = { createTime, updateTime: Date.now(), createdBy: "", updatedBy: "" };
    await operations.taskPut(toTask(body, audit));
    return reply.send();
  });
  app.get("/metadata/taskdefs", async ({ operations }) =>
    (await operations.taskList()).flatMap(({ origin }) => origin ?? []),
  );
  app.get("/metadata/taskdefs/:name", async ({ operations, params }) =>
    requireOrigin(operations, read(Named, params).name),
  );
  app.delete("/metadata/taskdefs/:name", async ({ operations, params }, reply) => {
    const { name } = read(Named, params);
    await requireOrigin(operations, name);
    // Stored jobs refer to the task, so it is not deleted. It only loses its definition.
    await operations.taskPut({ name, ...WITHOUT_DEFINITION });
    return reply.send();
  });
}

type Tasks = Awaited<ReturnType<Operations["taskList"]>>;

/** Undefined if the caller may not list tasks. A definition is then validated without their input templates. */
async function tasksIfPermitted(operations: Operations): Promise<Tasks | undefined> {
  return operations.taskList().catch(ignoring("permission_denied"));
}

/** The outline of a definition that a caller sends, or all that is wrong with it. */
function outlineSent(
  workflow: ConductorWorkflow,
  body: unknown,
  known: Tasks | undefined,
): OutlinedWorkflow {
  const registered: Registered | undefined =
    known && ((name) => known.find((task) => task.name === name)?.origin);
  const problems = unsupportedOfWorkflow(workflow, registered);
  if (problems.length > 0) return { kind: "problems", problems };
  const templates: Templates | undefined =
    registered && ((name) => memberOf(registered(name), ["inputTemplate"]));
  return outlineWorkflow(workflow, withEnforcement(body), templates);
}

/** @param place in its batch, before the names of the fields */
function problemsOf(
  body: unknown,
  place: string,
  known: Tasks | undefined,
): readonly SpecProblem[] {
  const { data, error } = ConductorWorkflow.safeParse(body);
  const result = data && outlineSent(data, body, known);
  const problems = result?.kind === "problems" ? result.problems : issuesOf(error);
  return problems.map(({ field, message }) => ({ field: place + field, message }));
}

/** The workflow that a definition of Conductor is here. @throws AppError invalid_argument */
function translate(body: unknown, known: Tasks | undefined): WorkflowDefinition {
  const result = outlineSent(read(ConductorWorkflow, body), body, known);
  if (result.kind === "problems") throw invalid(result.problems);
  return { ...result.definition, ...descriptionOf(result.definition.description) };
}

/** The same, with the tasks that it names: those without a definition get Conductor's defaults. */
export async function translated(
  operations: Operations,
  body: unknown,
): Promise<WorkflowDefinition> {
  const known = await operations.taskList();
  const definition = translate(body, known);
  const tasks = allTasks(read(ConductorWorkflow, body).tasks);
  const names = new Set(
    tasks.filter((task) => typeOf(task) === "SIMPLE").map((task) => task.name ?? ""),
  );
  const knownNames = new Set(known.map(({ name }) => name));
  for (const name of names) {
    // The task's definition may have been registered since the list was read, and the defaults must not replace it.
    if (name !== "" && !knownNames.has(name))
      await operations.taskPut({ name, ...WITHOUT_DEFINITION }, { isNewOnly: true });
  }
  const inputSchema = ownInputSchema(read(ConductorWorkflow, definition.origin));
  return { ...definition, ...(inputSchema && { inputSchema }) };
}

export function bulkResponse(
  done: readonly (string | object)[],
  errors: Readonly<Record<string, string>>,
): object {
  return { bulkErrorResults: errors, bulkSuccessfulResults: done };
}

function versionOf(body: unknown): number {
  return read(ConductorWorkflow, body).version ?? 1;
}

export function findWorkflow(
  operations: Operations,
  name: string,
  version: number | undefined,
): Promise<WorkflowView | undefined> {
  return operations.workflowGet(name, version).catch(ignoring("workflow_not_found"));
}

function allVersions(operations: Operations, name?: string): Promise<readonly WorkflowView[]> {
  return allPages((page) => operations.workflowVersionList({ name, ...page }));
}

function latest(workflows: readonly WorkflowView[]): ReadonlyMap<string, object> {
  return new Map(workflows.map((workflow) => [workflow.name, workflowDef(workflow)]));
}

function nameAndVersion({ name, version, createdAt }: WorkflowView): object {
  return { name, version, createTime: createdAt.getTime() };
}

/** As it was sent, with what Conductor adds. A workflow that Baton's own doors took has no tasks to show. */
function workflowDef({ name, version, createdAt, definition }: WorkflowView): object {
  const { description, origin } = definition;
  const known = knownDefinition(origin)?.workflow ?? { name, tasks: [], description };
  const createTime = createdAt.getTime();
  return { ...shownWorkflow(known), name, version, createTime, updateTime: 0 };
}

/** @param audit when it was made and changed */
function toTask(body: unknown, audit: object): TaskDefinition {
  const given = read(ConductorTaskDef, body);
  const problems = unsupportedOfTask(given);
  if (problems.length > 0) throw invalid(problems);
  const { name, description } = given;
  const { retry, ...options } = jobOptionsOf(given);
  // Conductor takes larger values, such as the largest integer for no limit. They stay in `origin`.
  const limits = limitsOf({
    name,
    concurrentExecLimit: Math.min(given.concurrentExecLimit ?? 0, JOB_LIMIT_MAX),
    rateLimitPerFrequency: Math.min(given.rateLimitPerFrequency ?? 0, JOB_LIMIT_MAX),
    rateLimitFrequencyInSeconds: Math.min(
      given.rateLimitFrequencyInSeconds ?? 0,
      RATE_MS_MAX / 1_000,
    ),
  });
  return {
    ...options,
    retry: { ...retry, baseMs: Math.min(retry?.baseMs ?? 0, RETRY_BASE_MS_MAX) },
    limits,
    name,
    ...descriptionOf(description),
    origin: shownTaskDef({ ...given, ...audit }),
  };
}

function descriptionOf(text: string | null | undefined): { readonly description?: string } {
  return typeof text === "string" ? { description: cutText(text, DESCRIPTION_CHARACTERS_MAX) } : {};
}

/** The definition as it was sent. @throws AppError task_not_found: Conductor does not know a task that only workers named */
async function requireOrigin(operations: Operations, name: string): Promise<object> {
  const { origin } = await operations.taskGet(name);
  if (origin !== undefined) return origin;
  throw new AppError("task_not_found", `No such taskType found by name: ${name}`, { name });
}
