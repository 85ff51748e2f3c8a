/** An execution as Conductor's clients read it. */
import { readJson } from "../../../base/json/exact-json.ts";
import type { JobProgress } from "../../../workflows/interpreters/domain/interpreter.ts";
import { Journal, type Entry } from "../../../workflows/interpreters/domain/journal.ts";
import type { JournalView } from "../../../workflows/interpreters/operations/run-journals.ts";
import { allTasks, mapTasks, readTask, typeOf, type ConductorTask } from "../domain/definition.ts";
import { workflowStatus, type ShownTask, type WorkflowStatus } from "../domain/execution.ts";
import type { ShownExecution } from "../domain/failure.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { memberOf } from "../domain/references.ts";
import { outputSoFar } from "../domain/reported.ts";
import { shownWorkflow, shownWorkflowTask, type TaskDefs } from "../domain/shown-definition.ts";
import { readMemo, type Given, type Memo } from "./execution.ts";
import { asPayload } from "./resolve.ts";
import { unsealed } from "./secrets.ts";
import { showTask } from "./show-task.ts";
import { TaskList } from "./task-list.ts";
import { hasEnded, isTask, type Task } from "./task.ts";

/** The entry that keeps the output of an execution's last end while it runs again. */
export const EARLIER_OUTPUT = 0;

/** All that is shown of an execution. */
export interface Shown {
  readonly id: string;
  readonly workflow: string;
  readonly version: number;
  readonly parentId: string | undefined;
  readonly correlationId: string | undefined;
  readonly status: WorkflowStatus;
  readonly reason: string | undefined;
  readonly startedMs: number;
  readonly endMs: number;
  readonly priority: number;
  readonly taskToDomain: object;
  readonly input: object;
  readonly output: object;
  readonly variables: object;
  readonly memo: Memo;
  readonly given: Given;
  readonly tasks: TaskList;
  readonly jobs: ReadonlyMap<string, JobProgress>;
  readonly taskDefs?: TaskDefs;
}

export async function readShown(view: JournalView, taskDefs?: TaskDefs): Promise<Shown> {
  const workflow = knownDefinition(view.origin)?.workflow ?? { name: view.workflow, tasks: [] };
  const tasks = new TaskList(
    workflow,
    new Journal(view.entries.map(withOutputSoFar)),
    async () => new Map(),
  );
  const [memo, given]: readonly [Memo, Given] = [readMemo(view.memo), view.given ?? {}];
  const isOver = view.state !== "running";
  // If Baton has ended the run without the interpreter, its open tasks were never marked as cancelled.
  for (const task of isOver ? tasks.open : []) if (!hasEnded(task)) task.status = "CANCELED";
  return {
    ...{
      id: view.id,
      workflow: view.workflow,
      version: view.workflowVersion ?? workflow.version ?? 1,
    },
    ...{ parentId: view.parentId, correlationId: view.correlationId, status: workflowStatus(view) },
    reason: isOver ? (memo.status === undefined ? view.error?.message : memo.reason) : undefined,
    ...{
      startedMs: view.startedAt.getTime(),
      endMs: view.finishedAt?.getTime() ?? memo.endMs ?? 0,
    },
    priority: view.jobDefaults?.priority ?? 0,
    taskToDomain: given.taskToDomain ?? view.jobDefaults?.queues ?? {},
    input: asPayload(readJson(view.input ?? "{}")),
    output: isOver
      ? asPayload(readJson(view.output ?? "{}"))
      : await tasks.ownOutput({ number: EARLIER_OUTPUT }),
    ...{ variables: view.variables, memo, given, tasks, ...(taskDefs && { taskDefs }) },
    jobs: new Map(
      view.entries.flatMap(({ head, job }) => (job && head.jobId ? [[head.jobId, job]] : [])),
    ),
  };
}

/** Only the job of a postponed task has what its worker has given so far. */
function withOutputSoFar(entry: JournalView["entries"][number]): Entry {
  const isOpen = entry.output !== null && isTask(entry.head) && !hasEnded(entry.head);
  const output = isOpen ? outputSoFar(entry.job) : undefined;
  return output === undefined ? entry : { ...entry, output: JSON.stringify(output) };
}

export async function showExecution(
  shown: Shown,
  listed: readonly Task[],
): Promise<ShownExecution & { readonly tasks: readonly ShownTask[] }> {
  const { memo, startedMs, endMs } = shown;
  const { workflow } = shown.tasks;
  const plain = plainOf(shown);
  return {
    ownerApp: "",
    createTime: startedMs,
    updateTime: listed.reduce(
      (latest, task) => Math.max(latest, task.endMs ?? 0),
      Math.max(startedMs, endMs),
    ),
    status: shown.status,
    endTime: endMs,
    workflowId: shown.id,
    parentWorkflowId: shown.parentId,
    parentWorkflowTaskId: shown.given.parentTaskId,
    tasks: await showTasks(shown, listed),
    input: plain(shown.input),
    output: plain(shown.output),
    correlationId: shown.correlationId,
    reasonForIncompletion: shown.reason,
    event: shown.given.event,
    taskToDomain: shown.taskToDomain,
    failedReferenceTaskNames: memo.failedReferences ?? [],
    workflowDefinition: shownWorkflow(
      { ...workflow, tasks: workflow.tasks.map((task) => withVersions(task, memo)) },
      shown.taskDefs,
    ),
    priority: shown.priority,
    variables: plain(shown.variables),
    lastRetriedTime: memo.retriedMs ?? 0,
    failedTaskNames: memo.failedNames ?? [],
    history: [],
    rateLimited: false,
    startTime: startedMs,
    workflowVersion: shown.version,
    workflowName: shown.workflow,
  };
}

export async function showTasks(
  shown: Shown,
  listed: readonly Task[],
): Promise<readonly ShownTask[]> {
  const { tasks, jobs, taskDefs } = shown;
  const plain = plainOf(shown);
  const found: ShownTask[] = [];
  for (const task of listed) {
    const { reference: taskReferenceName, name, type, path } = task;
    const own =
      path.length === 0
        ? allTasks(tasks.workflow.tasks).find((one) => one.taskReferenceName === taskReferenceName)
        : await tasks.definitionAt(path);
    const pinned = own && !task.fork ? withVersions(own, shown.memo) : own;
    const workflowTask = plain(
      shownWorkflowTask(pinned ?? { name, taskReferenceName, type }, taskDefs),
    );
    found.push(
      showTask(task, {
        ...{ run: shown, job: jobs.get(task.jobId ?? ""), workflowTask },
        ...{ input: plain(await inputOf(shown, task)), output: plain(await tasks.output(task)) },
        taskDefinition: asPayload(memberOf(workflowTask, ["taskDefinition"])),
      }),
    );
  }
  return found;
}

/** With the versions that sub-workflows got at the start of the execution. */
function withVersions(task: ConductorTask, { versions }: Memo): ConductorTask {
  if (versions === undefined) return task;
  return mapTasks(task, (one) => {
    const { name, version: own, workflowDefinition } = one.subWorkflowParam ?? {};
    const version = versions.find(([pinned]) => pinned === name)?.[1];
    if (version === undefined || (own ?? workflowDefinition ?? null) !== null) return one;
    return { ...one, subWorkflowParam: { ...one.subWorkflowParam, version } };
  });
}

/** The branches of a dynamic fork are stored without their defaults. */
async function inputOf({ tasks, taskDefs }: Shown, task: Task): Promise<object> {
  const input = await tasks.input(task);
  if (task.type !== "FORK_JOIN_DYNAMIC" || task.path.length === 0) return input;
  const forkedTaskDefs = (await tasks.branchesOf(task.path))
    .flatMap((branch) => readTask(branch) ?? [])
    .map((branch) => {
      const taskDefinition = taskDefs?.(branch.name ?? "", typeOf(branch));
      const isRegistered = Boolean(memberOf(taskDefinition, ["createTime"]));
      return { ...(isRegistered && { taskDefinition }), ...shownWorkflowTask(branch) };
    });
  return { ...input, forkedTaskDefs };
}

function plainOf({ memo, given }: Shown): (value: object) => object {
  return (given.seal ?? memo.seal) === undefined ? (value) => value : unsealed;
}
