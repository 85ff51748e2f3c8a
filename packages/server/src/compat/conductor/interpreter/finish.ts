/** The end of an execution: its output, the tasks that it cancels, and its failure workflow. */
import { cutText } from "../../../base/cut-text.ts";
import type { RunEnd } from "../../../workflows/runs/domain/decision.ts";
import { StepProblem } from "../../../workflows/definitions/domain/step-problem.ts";
import { FAILURE_WORKFLOW, fitExecution, followerName } from "../domain/failure.ts";
import { outputSoFar } from "../domain/reported.ts";
import { startExecution } from "./children.ts";
import { Failure, type EndStatus, type Execution } from "./execution.ts";
import { announce, showNow } from "./listeners.ts";
import { asPayload, resolve } from "./resolve.ts";
import { schemaProblem } from "./schemas.ts";
import { cancelScripts } from "./scripts.ts";
import { EARLIER_OUTPUT } from "./show.ts";
import type { Payload } from "./task-list.ts";
import { hasEnded, hasFailed, isOperator, shownReference, type Task } from "./task.ts";

export interface Ending {
  readonly status: EndStatus;
  readonly reason?: string | undefined;
  /** The failure workflow follows. */
  readonly failure?: { readonly task: Task | undefined };
}

/** The names of failed tasks and the reason are kept in the state of the run, so both are bounded. */
const FAILED_NAMES_MAX = 200;
const REASON_CHARACTERS_MAX = 20_000;
/** What the input of a failure workflow has besides the execution and its input. */
const OTHER_BYTES_MAX = 4 * REASON_CHARACTERS_MAX;

export async function finish(
  execution: Execution,
  { status, reason, failure }: Ending,
): Promise<void> {
  const { memo, tasks, host } = execution;
  // COMPLETED is set only after the output is made, so that `${workflow.status}` in `outputParameters` still gives RUNNING.
  if (status !== "COMPLETED") memo.status = status;
  await keepProgress(execution);
  const made = await outputOf(execution);
  if (status === "COMPLETED") {
    const problem =
      typeof made === "string"
        ? made
        : await schemaProblem(execution, tasks.workflow, "output", () => made);
    if (problem !== undefined)
      return finish(execution, { status: "FAILED", reason: problem, failure: { task: undefined } });
  }
  execution.output = typeof made === "string" ? {} : made;
  memo.status = status;
  memo.endMs = host.nowMs;
  memo.reason = reason && cutText(reason, REASON_CHARACTERS_MAX);
  const failed = [...tasks.all.values().filter((task) => task.status.startsWith("FAILED"))];
  memo.failedReferences = merged(memo.failedReferences, failed.map(shownReference));
  memo.failedNames = merged(
    memo.failedNames,
    failed.map(({ name }) => name),
  );
  cancelTasks(execution);
  if (failure !== undefined) {
    const id = repeatedFailure(execution) ?? (await startFailureWorkflow(execution, failure.task));
    if (id !== undefined) execution.output = { ...execution.output, [FAILURE_WORKFLOW]: id };
  }
  if (status !== "COMPLETED") keepOutput(execution, execution.output);
  await announce(execution, status === "COMPLETED" ? status : "TERMINATED");
  await announce(execution, "FINALIZED");
  host.state.signals = {};
}

/** Tasks that are cancelled keep their outputs so far. */
async function keepProgress(execution: Execution): Promise<void> {
  const { tasks, host } = execution;
  const running = [...tasks.open].filter((task) => !hasEnded(task));
  const ids = running.flatMap(({ isPolled, jobId }) => (isPolled && jobId) ?? []);
  const jobs = ids.length === 0 ? undefined : await host.jobs(ids);
  for (const task of running) {
    const output = outputSoFar(jobs?.get(task.jobId ?? ""));
    if (output !== undefined) execution.change(task, { reason: undefined }, { output });
    if (task.type !== "JOIN") continue;
    const members = (await tasks.membersOf(task)).filter((member) => !hasFailed(member));
    execution.change(task, { members: members.map(({ number }) => number) });
  }
}

export function keepOutput({ host }: Execution, output: Payload): void {
  host.journal.put({ number: EARLIER_OUTPUT }, { input: "{}", output: JSON.stringify(output) });
}

export function cancelTasks(execution: Execution): void {
  const { tasks } = execution;
  cancelScripts(execution);
  for (const task of [...tasks.open].filter((one) => !hasEnded(one)))
    execution.stop(task, { status: "CANCELED", reason: task.reason });
}

/** How the run of an execution ends. */
export async function runEndOf(execution: Execution): Promise<RunEnd | undefined> {
  const { status, reason } = execution.memo;
  if (status === undefined) return undefined;
  const made =
    execution.output ??
    (await (status === "COMPLETED"
      ? outputOf(execution)
      : execution.tasks.ownOutput({ number: EARLIER_OUTPUT })));
  const output = JSON.stringify(typeof made === "string" ? {} : made);
  const message = reason ?? "The run was cancelled.";
  switch (status) {
    case "COMPLETED":
      return { state: "succeeded", output, error: undefined };
    case "TERMINATED":
      return { state: "cancelled", output, error: { code: "run_cancelled", message } };
    case "TIMED_OUT":
      return { state: "failed", output, error: { code: "run_timed_out", message } };
    case "FAILED":
      return {
        state: "failed",
        output,
        error: { code: execution.brokenCode ?? "FAILED", message },
      };
  }
}

/** That of its TERMINATE, of its `outputParameters`, or of its last task. @returns the reason when there can be none */
export async function outputOf(execution: Execution): Promise<Payload | string> {
  const { tasks, host } = execution;
  const { termination, last, workflow } = tasks;
  try {
    const hasParameters = Object.keys(workflow.outputParameters ?? {}).length > 0;
    const isOfTask = termination !== undefined || !hasParameters;
    if (last === undefined) return await tasks.ownOutput({ number: EARLIER_OUTPUT });
    const output = await (isOfTask
      ? tasks.output(termination ?? last)
      : resolve(execution, workflow.outputParameters));
    const bytes = Buffer.byteLength(JSON.stringify(output));
    return bytes <= host.payloadBytesMax
      ? output
      : `The output has ${bytes} bytes. The limit is ${host.payloadBytesMax}.`;
  } catch (error) {
    if (error instanceof Failure || error instanceof StepProblem) return error.message;
    throw error;
  }
}

function merged(
  known: readonly string[] = [],
  more: readonly string[],
): readonly string[] | undefined {
  const names = [...new Set([...known, ...more])].slice(0, FAILED_NAMES_MAX);
  return names.length === 0 ? undefined : names;
}

/**
 * The recovery of a child reopens its parent, which fails again if its failure was another: with a task that has stayed failed, or at once.
 *
 * @returns the id of the failure workflow that was already started for this failure; undefined for a new failure
 */
function repeatedFailure({ memo, tasks, host }: Execution): string | undefined {
  const { follower, retriedMs } = memo;
  if (follower === undefined) return undefined;
  const isCause = (task: Task): boolean =>
    task === tasks.termination ||
    (hasFailed(task) && task.status !== "CANCELED" && !task.isRetried && !isOperator(task.type));
  const causes = [...tasks.all].filter(isCause);
  const isNew = causes.some(({ endMs = 0 }) => endMs > follower.atMs);
  return !isNew && (causes.length > 0 || retriedMs === host.nowMs) ? follower.id : undefined;
}

/** @returns its id, or why it did not start; undefined when there is none */
async function startFailureWorkflow(
  execution: Execution,
  task: Task | undefined,
): Promise<string | undefined> {
  const { host, memo, tasks } = execution;
  const { failureWorkflow, failureWorkflowVersion: version } = tasks.workflow;
  if (!failureWorkflow?.trim()) return undefined;
  const text = await host.input();
  const input = asPayload(await execution.input());
  const name = followerName(failureWorkflow, input);
  const left = host.payloadBytesMax - Buffer.byteLength(text) - OTHER_BYTES_MAX;
  // A character takes up to three bytes, and a task of that workflow gets more than this.
  const charactersMax = Math.max(0, Math.floor(Math.min(left / 3, host.payloadBytesMax / 4)));
  const told = {
    ...{ workflowId: host.run.id, reason: memo.reason ?? null, failureStatus: memo.status },
    ...(task && { failureTaskId: execution.idOf(task) }),
    failedWorkflow: fitExecution(await showNow(execution, true), charactersMax),
  };
  const place = { entry: 0, step: "", branch: undefined };
  const started = await startExecution(execution, place, {
    name,
    version,
    input: { ...input, ...told },
  });
  if (!("id" in started))
    return `Error workflow ${name} failed to start.  reason: ${started.message}`;
  memo.follower = { id: started.id, atMs: host.nowMs };
  return started.id;
}
