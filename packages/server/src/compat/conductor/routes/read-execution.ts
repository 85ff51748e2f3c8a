/** Executions and their tasks as Conductor answers with them. */
import type { Operations } from "../../../app/operations.ts";
import { AppError, ignoring } from "../../../base/errors.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { LIST_LIMIT_MAX } from "../../../base/limits.ts";
import type { AttemptView, JobView } from "../../../engine/jobs/domain/job-view.ts";
import type { RunView } from "../../../workflows/runs/domain/run-view.ts";
import { allTasks, readTask as readDefinedTask } from "../domain/definition.ts";
import {
  outputOf,
  workflowStatus,
  type Execution,
  type ExecutedTask,
  type ShownTask,
} from "../domain/execution.ts";
import type { ShownExecution } from "../domain/failure.ts";
import { isBranch } from "../domain/given-workflow.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { memberOf } from "../domain/references.ts";
import {
  SHOWN_TASK_DEFAULTS,
  shownTaskDef,
  shownWorkflow,
  shownWorkflowTask,
  type TaskDefs,
} from "../domain/shown-definition.ts";
import { asObject } from "../domain/system-output.ts";
import { withTemplate } from "../domain/task-definition.ts";
import { entryTaskId, parseTaskId, type TaskPlace } from "../domain/task-id.ts";
import { readShown, showExecution, showTasks, type Shown } from "../interpreter/show.ts";
import { isNamed, isTask, type Task } from "../interpreter/task.ts";
import { executionOf } from "../translations.ts";

/** Jobs with several attempts, and child runs, that are looked at one by one. */
const SINGLE_READS_MAX = 200;
/** Jobs that are read at once while their payloads are counted. */
const FEW_JOBS = 10;

/** Types that are over with the decision that starts them. */
const UNPOLLED: ReadonlySet<string> = new Set([
  ...["INLINE", "LAMBDA", "JSON_JQ_TRANSFORM", "SET_VARIABLE", "NOOP", "SWITCH", "DECISION"],
  ...["DO_WHILE", "FORK", "EVENT", "TERMINATE", "EXCLUSIVE_JOIN", "HUMAN"],
]);
export const FAILURES: ReadonlySet<string> = new Set([
  "FAILED",
  "FAILED_WITH_TERMINAL_ERROR",
  "TIMED_OUT",
]);

/**
 * An execution as Conductor shows it.
 *
 * @param payloadCharactersMax about as much is read of what tasks got and gave; the others are shown without
 * @throws AppError run_not_found
 */
export async function readExecution(
  operations: Operations,
  id: string,
  hasTasks: boolean,
  payloadCharactersMax = Number.POSITIVE_INFINITY,
): Promise<ShownExecution> {
  const shown = await readJournal(operations, id, hasTasks);
  if (shown !== undefined) return showExecution(shown, hasTasks ? [...shown.tasks.all] : []);
  const run = await operations.runGet(id);
  const [{ tasks, output }, taskDefs] = await Promise.all([
    hasTasks
      ? readFacts(operations, run, payloadCharactersMax)
      : { tasks: [], output: outputOf(run) },
    readTaskDefs(operations),
  ]);
  const failed = tasks.filter(({ status }) => FAILURES.has(status));
  const endMs = run.finishedAt?.getTime() ?? 0;
  const startMs = run.startedAt.getTime();
  const known = knownDefinition(run.origin);
  return {
    ownerApp: "",
    createTime: startMs,
    updateTime: Math.max(startMs, endMs, ...tasks.map(({ updateTime }) => updateTime)),
    status: workflowStatus(run),
    endTime: endMs,
    workflowId: run.id,
    parentWorkflowId: run.parentId,
    tasks: tasks.map((task, index) => shownTask(run, task, index + 1, taskDefs)),
    input: asObject(readJson(run.input)),
    output,
    correlationId: run.correlationId,
    reasonForIncompletion: reasonOf(run, tasks, failed),
    taskToDomain: run.jobDefaults?.queues ?? {},
    failedReferenceTaskNames: [...new Set(failed.map((task) => task.referenceTaskName))],
    ...(known && { workflowDefinition: shownWorkflow(known.workflow, taskDefs) }),
    priority: run.jobDefaults?.priority ?? 0,
    variables: run.variables,
    lastRetriedTime: 0,
    failedTaskNames: [...new Set(failed.map(({ taskDefName }) => taskDefName))],
    history: [],
    rateLimited: false,
    startTime: startMs,
    workflowVersion: run.workflowVersion ?? known?.workflow.version ?? 1,
    workflowName: run.workflow,
  };
}

function reasonOf(
  { state, error }: RunView,
  tasks: readonly ExecutedTask[],
  failures: readonly ExecutedTask[],
): string | undefined {
  const end = tasks.find(({ taskType }) => taskType === "TERMINATE");
  const reason = memberOf(end?.inputData, ["terminationReason"]);
  if (typeof reason === "string") return reason;
  // A JOIN fails with its branches.
  const failed =
    failures.findLast(({ reasonForIncompletion }) => reasonForIncompletion) ?? failures.at(-1);
  if (state !== "failed" || failed === undefined || error?.code === "run_timed_out") {
    return error?.message;
  }
  const { taskId, status, reasonForIncompletion } = failed;
  return `Task ${taskId} failed with status: ${status} and reason: '${reasonForIncompletion}'`;
}

/** The tasks of an execution, as Conductor shows them. @throws AppError run_not_found */
export async function readTasks(operations: Operations, id: string): Promise<readonly ShownTask[]> {
  const shown = await readJournal(operations, id, true);
  if (shown !== undefined) return showTasks(shown, [...shown.tasks.all]);
  const run = await operations.runGet(id);
  const [{ tasks }, taskDefs] = await Promise.all([
    readFacts(operations, run, Number.POSITIVE_INFINITY),
    readTaskDefs(operations),
  ]);
  return tasks.map((task, index) => shownTask(run, task, index + 1, taskDefs));
}

/** One task of an execution. @throws AppError step_not_found */
export async function readTask(operations: Operations, taskId: string): Promise<ShownTask> {
  const place = parseTaskId(taskId);
  const runId = place?.kind === "job" ? (await operations.jobGet(place.jobId)).runId : place?.runId;
  const task =
    place === undefined || runId === undefined
      ? undefined
      : await findTask(operations, runId, place, taskId).catch(ignoring("run_not_found"));
  if (task) return task;
  throw taskNotFound(taskId);
}

export function taskNotFound(taskId: string): AppError {
  return new AppError("step_not_found", `Task not found for taskId: ${taskId}`, { taskId });
}

async function findTask(
  operations: Operations,
  runId: string,
  place: TaskPlace,
  taskId: string,
): Promise<ShownTask | undefined> {
  const shown = await readJournal(operations, runId, true);
  if (shown !== undefined) {
    const task = [...shown.tasks.all].findLast((one) => {
      if (place.kind === "entry") return entryTaskId(runId, one) === taskId;
      return place.kind === "job" ? one.jobId === place.jobId : isNamed(one, place.reference);
    });
    return task && (await showTasks(shown, [task]))[0];
  }
  const tasks = await readTasks(operations, runId);
  // A task that was put off has another id by now.
  return (
    tasks.find((one) => one.taskId === taskId) ??
    tasks.findLast((one) => place.kind === "job" && one.taskId.startsWith(`${place.jobId}.`))
  );
}

/** The tasks of an execution without their payloads, in the order of `seq`. None for a run that is gone or has no journal. */
export async function headsOf(operations: Operations, id: string): Promise<readonly Task[]> {
  const view = await operations.journalGet(id, "heads").catch(ignoring("run_not_found"));
  const tasks = (view?.entries ?? []).map(({ head }) => head).filter(isTask);
  return tasks.toSorted((left, right) => left.seq - right.seq);
}

/** @returns undefined for a run without a journal @throws AppError run_not_found */
async function readJournal(
  operations: Operations,
  id: string,
  hasTasks: boolean,
): Promise<Shown | undefined> {
  const view = await operations.journalGet(id, hasTasks ? "payloads" : "none");
  if (view === undefined) return undefined;
  const defined = allTasks(knownDefinition(view.origin)?.workflow.tasks ?? []);
  const names = [...defined, ...view.entries.map(({ head }) => head).filter(isTask)].map(
    ({ name }) => name ?? "",
  );
  return readShown(view, await readTaskDefs(operations, [...new Set(names)]));
}

async function readFacts(
  operations: Operations,
  run: RunView,
  payloadCharactersMax: number,
): Promise<Execution> {
  let left = payloadCharactersMax;
  const work = await operations.runWorkList(run.id);
  const ids = work.map(({ id }) => id);
  const jobs = new Map<string, JobView>();
  for (let from = 0; from < ids.length;) {
    const includePayloads = left > 0;
    // Each can be as large as a payload may be.
    const limit = includePayloads && Number.isFinite(left) ? FEW_JOBS : LIST_LIMIT_MAX;
    const options = { filter: { jobIds: ids.slice(from, from + limit) }, includePayloads, limit };
    for (const job of (await operations.jobList(options)).items) {
      jobs.set(job.id, job);
      left -= (job.input?.length ?? 0) + (job.result?.length ?? 0);
    }
    from += limit;
  }
  const attempts = new Map<string, readonly AttemptView[]>();
  const tried = [...jobs.values()].filter(({ failureCount, state }) =>
    state === "dead" ? failureCount > 1 : failureCount > 0,
  );
  for (const { id } of tried.slice(0, SINGLE_READS_MAX)) {
    attempts.set(id, await operations.attemptList(id));
  }
  const children = new Map<string, RunView>();
  const branches = new Map<string, readonly ExecutedTask[]>();
  for (const id of ids.filter((one) => !jobs.has(one)).slice(0, SINGLE_READS_MAX)) {
    if (left <= 0) break;
    const child = await operations.runGet(id);
    children.set(id, child);
    left -= child.input.length + (child.output?.length ?? 0);
    if (isBranch(child.origin)) {
      const shown = await readJournal(operations, id, true);
      const own = shown && (await showTasks(shown, [...shown.tasks.all]));
      const tasks = own?.map((task) => ({
        ...task,
        workflowTask: readDefinedTask(task.workflowTask),
      }));
      branches.set(id, tasks ?? (await readFacts(operations, child, left)).tasks);
    }
  }
  return executionOf({ run, work, jobs, attempts, children, branches });
}

/** Without a definition, only a SIMPLE task is tried again. */
async function readTaskDefs(operations: Operations, names?: readonly string[]): Promise<TaskDefs> {
  const tasks = await operations.taskList(names);
  const known = new Map(tasks.flatMap(({ name, origin }) => (origin ? [[name, origin]] : [])));
  return (name, type) => {
    const none = {
      createTime: 0,
      updateTime: 0,
      name,
      ...(type !== "SIMPLE" && { retryCount: 0, responseTimeoutSeconds: 0 }),
    };
    return shownTaskDef(known.get(name) ?? none);
  };
}

function shownTask(
  run: RunView,
  { workflowTask, ...task }: ExecutedTask,
  seq: number,
  taskDefs: TaskDefs,
): ShownTask {
  const taskDefinition = taskDefs(
    workflowTask?.name ?? task.taskDefName,
    workflowTask?.type ?? "SIMPLE",
  );
  const { inputTemplate, responseTimeoutSeconds }: Partial<Record<string, unknown>> = {
    ...taskDefinition,
  };
  const more = {
    ...SHOWN_TASK_DEFAULTS,
    seq,
    correlationId: run.correlationId,
    pollCount: task.startTime > 0 && !UNPOLLED.has(task.taskType) ? 1 : 0,
    executed: task.endTime > 0,
    responseTimeoutSeconds,
    workflowInstanceId: run.id,
    workflowType: run.workflow,
    workflowPriority: run.jobDefaults?.priority ?? 0,
    taskDefinition,
    queueWaitTime: task.startTime > 0 ? task.startTime - task.scheduledTime : 0,
  };
  return {
    ...task,
    ...more,
    inputData: withTemplate(task.inputData, asObject(inputTemplate)),
    workflowTask: workflowTask && shownWorkflowTask(workflowTask, taskDefs),
  };
}
