/** What others learn of a decision: status listeners, and Baton's own view of the run. */
import { cutText } from "../../../base/cut-text.ts";
import { SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { StepState } from "../../../workflows/runs/domain/run-state.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import type { ShownExecution } from "../domain/failure.ts";
import { taskStatusJob, workflowStatusJob, type WorkflowEvent } from "../domain/published.ts";
import type { SystemJob } from "../domain/system-call.ts";
import type { Execution } from "./execution.ts";
import { asPayload } from "./resolve.ts";
import { showExecution, showTasks, type Shown } from "./show.ts";
import { hasFailed, isOperator, isScript, type Status, type Task } from "./task.ts";

/** With the default backoff, a delivery to a listener is retried for days. */
const DELIVERY_ATTEMPTS_MAX = 100;
const ERROR_CHARACTERS_MAX = 1_000;
/** A failure workflow gets at most this many tasks of the failed execution, the latest ones. */
const SHOWN_TASKS_MAX = 2_000;

const STEP_STATES = {
  SCHEDULED: "running",
  IN_PROGRESS: "running",
  COMPLETED: "succeeded",
  COMPLETED_WITH_ERRORS: "ignored",
  SKIPPED: "skipped",
  FAILED: "failed",
  FAILED_WITH_TERMINAL_ERROR: "failed",
  TIMED_OUT: "failed",
  CANCELED: "cancelled",
} as const satisfies Record<Status, StepState>;

export async function announce(execution: Execution, event: WorkflowEvent): Promise<void> {
  const { publishing } = execution.options;
  const isEnabled = execution.tasks.workflow.workflowStatusListenerEnabled === true;
  const isForced = publishing.hearsAllEnds === true && ["COMPLETED", "TERMINATED"].includes(event);
  if (!publishing.hasWorkflowListener || !(isEnabled || isForced)) return;
  const job = workflowStatusJob(publishing, event, await showNow(execution, false));
  if (job !== undefined) deliver(execution, job);
}

/** At the end of a decision. */
export async function announceTasks(execution: Execution): Promise<void> {
  const { host, tasks, options } = execution;
  const changed = [...execution.changed].filter(([task, before]) => task.status !== before);
  for (const [task] of changed) {
    if (task.fork === undefined) markStep(execution, task);
    const isHeard =
      !isOperator(task.type) &&
      !isScript(task.type) &&
      options.publishing.taskStatuses.has(task.status);
    if (!isHeard || task.path.length === 0 || !tasks.all.has(task)) continue;
    const policy = await execution.policyOf(task, await execution.definitionOf(task));
    if (policy.taskStatusListenerEnabled === false) continue;
    const jobs = await host.jobs(task.jobId === undefined ? [] : [task.jobId]);
    for (const shown of await showTasks({ ...(await shownOf(execution)), jobs }, [task]))
      deliver(execution, taskStatusJob(shown));
  }
}

/** Shows the latest task of a reference as the step of the outline. */
export function markStep(execution: Execution, of: Task): void {
  const task = execution.tasks.named(of.reference);
  if (task === undefined) return execution.host.mark(execution.placeOf(of), "pending");
  const { status, reason } = task;
  const isError = (hasFailed(task) && status !== "CANCELED") || status === "COMPLETED_WITH_ERRORS";
  const error = isError
    ? { code: status, message: cutText(reason ?? status, ERROR_CHARACTERS_MAX) }
    : undefined;
  execution.host.mark(execution.placeOf(task), STEP_STATES[status], error);
}

/** The execution as `GET /workflow/{id}` would show it now. */
export async function showNow(execution: Execution, hasTasks: boolean): Promise<ShownExecution> {
  const { host, tasks } = execution;
  const shown = await shownOf(execution);
  const listed = hasTasks ? [...tasks.all].slice(-SHOWN_TASKS_MAX) : [];
  try {
    const ids = listed.flatMap(({ jobId }) => jobId ?? []);
    return await showExecution(
      { ...shown, jobs: ids.length === 0 ? shown.jobs : await host.jobs(ids) },
      listed,
    );
  } catch (error) {
    if (error instanceof StepProblem) return showExecution(shown, []);
    throw error;
  }
}

async function shownOf(execution: Execution): Promise<Shown> {
  const { host, memo, tasks, given, version, priority, taskToDomain, output = {} } = execution;
  const status = memo.status ?? (host.run.isPaused ? "PAUSED" : "RUNNING");
  return {
    ...{ ...host.run, version, priority, taskToDomain, status, reason: memo.reason },
    ...{ endMs: memo.endMs ?? 0, memo, given, tasks, jobs: new Map() },
    ...{ input: asPayload(await execution.input()), output, variables: host.state.variables },
  };
}

function deliver({ host }: Execution, { task, input }: SystemJob): void {
  const text = JSON.stringify(input);
  host.startJob(undefined, {
    task,
    input: text,
    queue: SYSTEM_QUEUE,
    maxAttempts: DELIVERY_ATTEMPTS_MAX,
  });
}
