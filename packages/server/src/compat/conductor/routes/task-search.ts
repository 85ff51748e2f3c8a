/** `/api/tasks/search` and `/api/workflow/search-by-tasks`: what workers run, found by its task, state or workflow. */
import type { HttpApp } from "../../../api/http/app.ts";
import { forDisplay } from "../../../app/display.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import { LIST_LIMIT_MAX, RUN_HISTORY_MAX } from "../../../base/limits.ts";
import { JOB_STATES } from "../../../engine/jobs/domain/job.ts";
import { SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { JobView } from "../../../engine/jobs/domain/job-view.ts";
import { taskOfJob, type ExecutedTask } from "../domain/execution.ts";
import { javaText } from "../domain/java-values.ts";
import { entryTaskId, parseTaskId, type TaskPlace } from "../domain/task-id.ts";
import { read } from "./conductor-error.ts";
import { headsOf, readExecution, readTask } from "./read-execution.ts";
import {
  comparing,
  conditionsOf,
  fulfils,
  HITS_MAX,
  onlyValue,
  PageQuery,
  requireWholePage,
} from "./search-query.ts";
import { runsById, SHOWN_MAX, summaries } from "./search.ts";

interface FoundTask {
  readonly job: JobView;
  readonly workflowId: string;
  readonly task: ExecutedTask;
}

export function taskSearchRoutes(app: HttpApp): void {
  for (const path of ["/tasks/search", "/tasks/search-v2"] as const) {
    app.get(path, async ({ operations, query }) => {
      const { start, size, ...search } = read(PageQuery, query);
      const found = await findTasks(forDisplay(operations), search);
      requireWholePage({ ...search, start, size: Math.min(size, SHOWN_MAX) }, found);
      const page = found.slice(start, start + Math.min(size, SHOWN_MAX));
      const results =
        path === "/tasks/search"
          ? await taskSummaries(forDisplay(operations), page)
          : await readTasksOf(operations, page);
      return { totalHits: found.length, results };
    });
  }
  for (const path of ["/workflow/search-by-tasks", "/workflow/search-by-tasks-v2"] as const) {
    app.get(path, async ({ operations, query }) => {
      const { start, size, ...search } = read(PageQuery, query);
      const found = await findTasks(forDisplay(operations), search);
      const ids = [...new Set(found.map(({ workflowId }) => workflowId))];
      requireWholePage({ ...search, start, size: Math.min(size, SHOWN_MAX) }, found, ids.length);
      const page = ids.slice(start, start + Math.min(size, SHOWN_MAX));
      const results = path.endsWith("v2")
        ? await Promise.all(page.map((id) => readExecution(operations, id, true)))
        : await summaries(forDisplay(operations), page);
      return { totalHits: ids.length, results };
    });
  }
}

export async function findTasks(
  operations: Operations,
  { query, sort }: Pick<PageQuery, "query" | "sort">,
): Promise<readonly FoundTask[]> {
  const conditions = conditionsOf(query);
  const only = (name: string): string | undefined => onlyValue(conditions, name);
  const taskId = only("taskId");
  const workflowId = only("workflowId");
  const work =
    workflowId !== undefined && isUuid(workflowId) ? await operations.runWorkList(workflowId) : [];
  const place = taskId === undefined ? undefined : await jobOfTask(operations, taskId);
  if (
    (taskId !== undefined && place?.kind !== "job") ||
    (workflowId !== undefined && work.length === 0)
  ) {
    return [];
  }
  if (place === undefined && work.length >= RUN_HISTORY_MAX) {
    const message = `Cannot search an execution with ${RUN_HISTORY_MAX} or more tasks. Read them from /api/workflow/${workflowId}/tasks.`;
    throw new AppError("invalid_argument", message, { field: "query" });
  }
  const jobIds =
    place?.kind === "job"
      ? [place.jobId]
      : workflowId === undefined
        ? undefined
        : work.map(({ id }) => id).toReversed();
  const hasType = conditions.some(({ field }) => field === "workflowType");
  const filter = { task: only("taskDefName") ?? only("taskType"), states: JOB_STATES };
  const found: FoundTask[] = [];
  let cursor: string | undefined;
  // A filter takes a limited number of ids, so the jobs of a large execution are listed in parts.
  let someIds: string[] | undefined;
  const hasMore = (): boolean => cursor !== undefined || (jobIds?.length ?? 0) > 0;
  do {
    if (cursor === undefined) someIds = jobIds?.splice(0, LIST_LIMIT_MAX);
    const options = { filter: { ...filter, jobIds: someIds }, includePayloads: true };
    const page = await operations.jobList({ ...options, limit: LIST_LIMIT_MAX, cursor });
    const runIds = hasType ? new Set(page.items.flatMap(({ runId }) => runId ?? [])) : [];
    const runs = await runsById(operations, [...runIds]);
    for (const job of page.items) {
      const { runId: id, queue } = job;
      if (id === undefined || queue === SYSTEM_QUEUE) continue;
      const task = taskOfJob(job);
      const ofRun = { workflowId: id, workflowType: runs.get(id)?.workflow };
      if (fulfils({ ...task, ...ofRun, taskId: taskId ?? task.taskId }, conditions))
        found.push({ job, workflowId: id, task });
    }
    cursor = page.nextCursor;
  } while (hasMore() && found.length <= HITS_MAX);
  const order = comparing(sort);
  return found.toSorted((left, right) => order(left.task, right.task));
}

async function jobOfTask(operations: Operations, taskId: string): Promise<TaskPlace | undefined> {
  const place = parseTaskId(taskId);
  if (place?.kind !== "entry") return place;
  const jobId = (await headsOf(operations, place.runId)).find(
    (task) => entryTaskId(place.runId, task) === taskId,
  )?.jobId;
  return jobId === undefined ? undefined : { kind: "job", jobId, attempt: 0 };
}

/** The same tasks whole. */
export function readTasksOf(
  operations: Operations,
  found: readonly FoundTask[],
): Promise<readonly object[]> {
  return Promise.all(found.map(({ task }) => readTask(operations, task.taskId)));
}

async function taskSummaries(
  operations: Operations,
  found: readonly FoundTask[],
): Promise<readonly object[]> {
  const runs = await runsById(operations, [...new Set(found.map(({ workflowId }) => workflowId))]);
  const ids = new Map<string | undefined, string>();
  for (const id of runs.keys()) {
    for (const task of await headsOf(operations, id)) ids.set(task.jobId, entryTaskId(id, task));
  }
  return found.map(({ task, workflowId, job }) => {
    const { startTime, endTime, scheduledTime, updateTime, domain } = task;
    const run = runs.get(workflowId);
    const instant = (ms: number): string | undefined =>
      ms > 0 ? new Date(ms).toISOString() : undefined;
    return {
      workflowId,
      workflowType: run?.workflow,
      correlationId: run?.correlationId,
      scheduledTime: instant(scheduledTime),
      startTime: instant(startTime),
      updateTime: instant(updateTime || scheduledTime),
      endTime: instant(endTime),
      status: task.status,
      reasonForIncompletion: task.reasonForIncompletion,
      executionTime: endTime > 0 ? endTime - startTime : 0,
      queueWaitTime: startTime > 0 ? startTime - scheduledTime : 0,
      taskDefName: task.taskDefName,
      taskType: task.taskType,
      input: javaText(task.inputData),
      output: javaText(task.outputData),
      taskId: ids.get(job.id) ?? task.taskId,
      workflowPriority: Math.max(0, job.priority),
      domain,
    };
  });
}
