/** `/api/workflow/search` and the other ways to find executions. */
import { z } from "zod";

import type { HttpApp } from "../../../api/http/app.ts";
import { forDisplay } from "../../../app/display.ts";
import type { Operations } from "../../../app/operations.ts";
import { isUuid } from "../../../base/job-id.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { LIST_LIMIT_MAX } from "../../../base/limits.ts";
import type { RunFilter } from "../../../workflows/runs/domain/run-filter.ts";
import type { RunOutcome, RunSummary } from "../../../workflows/runs/domain/run-view.ts";
import { workflowStatus, type WorkflowStatus } from "../domain/execution.ts";
import { javaText } from "../domain/java-values.ts";
import { flag, Id, Named } from "../domain/json-schemas.ts";
import { asObject } from "../domain/system-output.ts";
import { inBulk } from "./bulk.ts";
import { read } from "./conductor-error.ts";
import { readExecution, readTasks } from "./read-execution.ts";
import {
  allPages,
  comparing,
  conditionsOf,
  fulfils,
  HITS_MAX,
  onlyValue,
  pageOf,
  PageQuery,
  requireWholePage,
  tooWide,
  type Condition,
} from "./search-query.ts";

/** Executions that one search reads at most, including those that do not match. */
const READ_MAX = 100_000;

/** Executions that one answer shows whole. */
export const SHOWN_MAX = 100;
/** Executions in which one search looks for a text. */
const TEXTS_MAX = 1_000;

const TasksQuery = z.object({
  start: z.coerce.number().int().min(0).default(0),
  count: z.coerce.number().int().min(0).default(15),
  status: z.union([z.string(), z.array(z.string())]).default([]),
});
const CorrelationIds = z.array(z.string()).max(SHOWN_MAX);
const Correlated = z.object({ name: z.string(), correlationId: z.string() });
const optionalMs = z.coerce.number().optional();
const RunningQuery = z.object({
  version: z.coerce.number().int().default(1),
  startTime: optionalMs,
  endTime: optionalMs,
});
const CorrelatedQuery = z.object({ includeClosed: flag, includeTasks: flag });

const RUN_STATES = {
  RUNNING: ["running"],
  PAUSED: ["running"],
  COMPLETED: ["succeeded"],
  FAILED: ["failed"],
  TIMED_OUT: ["failed"],
  TERMINATED: ["cancelled", "failed"],
} as const satisfies Record<WorkflowStatus, readonly RunOutcome[]>;

export function searchRoutes(app: HttpApp): void {
  app.get("/workflow/:id/tasks", async ({ operations, params, query }) => {
    const { start, count, status } = read(TasksQuery, query);
    const wanted = new Set([status].flat());
    const tasks = (await readTasks(operations, read(Id, params).id)).filter(
      (task) => wanted.size === 0 || wanted.has(task.status),
    );
    return { totalHits: tasks.length, results: tasks.slice(start, start + count) };
  });
  app.post("/workflow/:name/correlated", async ({ operations, params, query, body }) => {
    const { name: workflow } = read(Named, params);
    const found: Record<string, readonly object[]> = {};
    for (const correlationId of read(CorrelationIds, body)) {
      found[correlationId] = await correlated(operations, { workflow, correlationId }, query);
    }
    return found;
  });
  app.get("/workflow/search", async ({ operations, query }) => {
    const search = read(PageQuery, query);
    const { start, size } = search;
    const found = await sorted(forDisplay(operations), search);
    return {
      totalHits: found.length,
      results: await summaries(forDisplay(operations), found.slice(start, start + size)),
    };
  });
  app.get("/workflow/search-v2", async ({ operations, query }) => {
    const search = read(PageQuery, query);
    const page = { ...search, size: Math.min(search.size, SHOWN_MAX) };
    const found = await sorted(forDisplay(operations), page);
    return pageOf(page, found, (id) => readExecution(operations, id, false));
  });
  app.post("/workflow/bulk/search", async ({ operations, query, body }) => {
    const { includeTasks } = read(CorrelatedQuery, query);
    return inBulk(body, (id) => readExecution(operations, id, includeTasks !== false));
  });
  app.get("/workflow/running/:name", async ({ operations, params, query }) => {
    const { name: workflow } = read(Named, params);
    const { version, startTime, endTime } = read(RunningQuery, query);
    const found = await list(forDisplay(operations), {
      workflow,
      states: ["running"],
      createdAfter: dateOf(startTime),
      createdBefore: dateOf((endTime ?? NaN) + 1),
    });
    return found
      .filter((run) => startTime === undefined || (run.workflowVersion ?? 1) === version)
      .map(({ id }) => id);
  });
  app.get("/workflow/:name/correlated/:correlationId", async (request) => {
    const { name: workflow, correlationId } = read(Correlated, request.params);
    return correlated(request.operations, { workflow, correlationId }, request.query);
  });
}

/** Ids of executions. */
async function sorted(operations: Operations, search: PageQuery): Promise<readonly string[]> {
  const { query, sort, freeText } = search;
  const order = comparing(sort);
  const found = await findExecutions(operations, query);
  requireWholePage(search, found);
  return (freeText === "*" || freeText === "" ? found : await withText(operations, found, freeText))
    .map((run) => ({ id: run.id, fields: fieldsOf(run) }))
    .toSorted((left, right) => order(left.fields, right.fields))
    .map(({ id }) => id);
}

/** Of the newest ones, those in which a text stands: in their names, inputs, outputs or errors. */
async function withText(
  operations: Operations,
  found: readonly RunSummary[],
  text: string,
): Promise<readonly RunSummary[]> {
  const ids = found.slice(0, TEXTS_MAX).map(({ id }) => id);
  const runs = await runsById(operations, ids, true);
  return ids.flatMap((id) => {
    const run = runs.get(id);
    return run !== undefined && JSON.stringify(summary(run)).includes(text) ? [run] : [];
  });
}

async function correlated(
  operations: Operations,
  filter: RunFilter,
  query: unknown,
): Promise<readonly object[]> {
  const { includeClosed, includeTasks } = read(CorrelatedQuery, query);
  const states = includeClosed === true ? undefined : (["running"] as const);
  const found = await list(forDisplay(operations), { ...filter, states }, SHOWN_MAX);
  return Promise.all(
    found.slice(0, SHOWN_MAX).map(({ id }) => readExecution(operations, id, includeTasks === true)),
  );
}

/** All executions that match, or at least the newest `countMin` of them. @throws AppError invalid_argument: too many to read */
async function list(
  operations: Operations,
  filter: RunFilter,
  countMin = Infinity,
  conditions: readonly Condition[] = [],
): Promise<readonly RunSummary[]> {
  let readCount = 0;
  return allPages(async (page) => {
    if (readCount >= READ_MAX) throw tooWide(`would read more than ${READ_MAX} executions`);
    const { items, nextCursor } = await operations.runList({ filter, ...page });
    readCount += items.length;
    // Runs without a name are parts of others.
    const hits = items.filter((run) => run.workflow !== "" && fulfils(fieldsOf(run), conditions));
    return { items: hits, nextCursor };
  }, countMin);
}

/** Limits a time to what the database can hold. Undefined for no number. */
function dateOf(ms = NaN): Date | undefined {
  return Number.isNaN(ms) ? undefined : new Date(Math.min(Math.max(ms, 0), Date.UTC(9999, 0)));
}

/** Executions that match all conditions of a query such as `workflowType = order AND status IN (FAILED, TIMED_OUT)`. */
async function findExecutions(
  operations: Operations,
  query: string,
): Promise<readonly RunSummary[]> {
  const conditions = conditionsOf(query);
  const statuses = conditions.find(({ field }) => field === "status")?.values;
  const states = Object.entries(RUN_STATES).filter(([status]) => statuses?.includes(status));
  const workflowId = onlyValue(conditions, "workflowId");
  if (workflowId !== undefined && !isUuid(workflowId)) return [];
  const startBound = (wanted: string): number =>
    Number(
      conditions.find(({ field, sign }) => field === "startTime" && sign === wanted)?.values[0],
    );
  const filter: RunFilter = {
    createdAfter: dateOf(startBound(">")),
    createdBefore: dateOf(Math.ceil(startBound("<"))),
    workflow: onlyValue(conditions, "workflowType"),
    correlationId: onlyValue(conditions, "correlationId"),
    ...(workflowId !== undefined && { runIds: [workflowId] }),
    ...(statuses && { states: [...new Set(states.flatMap(([, outcomes]) => outcomes))] }),
  };
  return list(operations, filter, HITS_MAX + 1, conditions);
}

/** What queries and orders can name. */
function fieldsOf(run: RunSummary): object {
  const startTime = run.startedAt.getTime();
  const endTime = run.finishedAt?.getTime() ?? 0;
  return {
    workflowId: run.id,
    workflowType: run.workflow,
    version: run.workflowVersion ?? 1,
    correlationId: run.correlationId ?? "",
    status: workflowStatus(run),
    startTime,
    endTime,
    updateTime: Math.max(startTime, endTime),
    parentWorkflowId: run.parentId ?? "",
  };
}

/** The same executions in the same order, as Conductor's searches show them. */
export async function summaries(
  operations: Operations,
  ids: readonly string[],
): Promise<readonly object[]> {
  const found = await runsById(operations, ids, true);
  return ids.flatMap((id) => {
    const run = found.get(id);
    return run === undefined ? [] : [summary(run)];
  });
}

export async function runsById(
  operations: Operations,
  ids: readonly string[],
  includePayloads = false,
): Promise<ReadonlyMap<string, RunSummary>> {
  const found = new Map<string, RunSummary>();
  for (let from = 0; from < ids.length; from += LIST_LIMIT_MAX) {
    const filter = { runIds: ids.slice(from, from + LIST_LIMIT_MAX) };
    const options = { filter, includePayloads, limit: LIST_LIMIT_MAX };
    for (const run of (await operations.runList(options)).items) found.set(run.id, run);
  }
  return found;
}

function summary(run: RunSummary): object {
  const { startedAt, finishedAt, jobDefaults, error } = run;
  const input = javaText(readJson(run.input ?? "{}"));
  const output = javaText(run.output === undefined ? {} : asObject(readJson(run.output)));
  return {
    workflowType: run.workflow,
    version: run.workflowVersion ?? 1,
    workflowId: run.id,
    correlationId: run.correlationId,
    startTime: startedAt.toISOString(),
    updateTime: (finishedAt ?? startedAt).toISOString(),
    ...(finishedAt && { endTime: finishedAt.toISOString() }),
    status: workflowStatus(run),
    input,
    output,
    reasonForIncompletion: error?.message,
    executionTime: finishedAt === undefined ? 0 : finishedAt.getTime() - startedAt.getTime(),
    parentWorkflowId: run.parentId ?? "",
    classifier: "workflow",
    priority: jobDefaults?.priority ?? 0,
    taskToDomain: jobDefaults?.queues ?? {},
    failedReferenceTaskNames: "",
    failedTaskNames: [],
    inputSize: input.length,
    outputSize: output.length,
  };
}
