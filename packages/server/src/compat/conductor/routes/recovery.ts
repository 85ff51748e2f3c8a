/** Retry, rerun, restart, skip, resume and terminate, as Conductor's API asks for them. */
import { z } from "zod";

import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { LIST_LIMIT_MAX } from "../../../base/limits.ts";
import { refuse } from "../../../base/pages.ts";
import { commandWords, shellText } from "../../../base/shell/command-line.ts";
import { checkRunOptions } from "../../../engine/jobs/domain/check-spec.ts";
import {
  UndecidedRepair,
  undecidedText,
} from "../../../workflows/repair-rules/domain/decisions.ts";
import type { RepairKind } from "../../../workflows/runs/domain/retry-plan.ts";
import type { RunView } from "../../../workflows/runs/domain/run-view.ts";
import { workflowStatus } from "../domain/execution.ts";
import { Payload } from "../domain/json-schemas.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { entryTaskId, parseTaskId } from "../domain/task-id.ts";
import type { Command } from "../interpreter/commands.ts";
import { hasFailed, type Task } from "../interpreter/task.ts";
import { headsOf } from "./read-execution.ts";
import { watchUntil } from "./until-blocked.ts";

/** How long the answer to a termination waits for what runs. */
const END_MS_MAX = 2_000;

export const RerunRequest = z.object({
  workflowInput: Payload.nullish(),
  reRunFromTaskId: z.string().nullish(),
  taskInput: Payload.nullish(),
  correlationId: z.string().nullish(),
});

export const SkipRequest = z.object({
  taskInput: Payload.nullish(),
  taskOutput: Payload.nullish(),
});

/** Whether the interpreter runs it. Otherwise it is one of Baton's own runs, or 0.1.0 has started it. @throws AppError run_not_found */
export async function hasJournal(operations: Operations, id: string): Promise<boolean> {
  return (await operations.journalGet(id, "none")) !== undefined;
}

/** @throws AppError run_not_found, change_refused, invalid_argument */
export async function rerun(
  operations: Operations,
  id: string,
  request: z.infer<typeof RerunRequest>,
): Promise<void> {
  const taskId = request.reRunFromTaskId || undefined;
  const taskInput = request.taskInput ?? undefined;
  const input = request.workflowInput ? JSON.stringify(request.workflowInput) : undefined;
  const correlationId = request.correlationId ?? undefined;
  refuse(checkRunOptions({ correlationId }));
  const run = await requireEnded(operations, id);
  if (!(await hasJournal(operations, id))) {
    if (taskId === undefined)
      return pointingTo("restart", [id], operations.runRestart(id, input, { correlationId }));
    if (Object.keys(request.workflowInput ?? {}).length > 0) {
      const message =
        `Cannot rerun workflow ${id} from a task with a new workflowInput: its other steps keep the old one. ` +
        "Pass a taskInput, or omit reRunFromTaskId to run all steps with the new input.";
      throw new AppError("change_refused", message, { runId: id });
    }
    if (correlationId && correlationId !== run.correlationId) {
      const message =
        `Cannot rerun workflow ${id} from a task with a new correlationId: its other steps have run with the old one. ` +
        "Omit correlationId, or omit reRunFromTaskId to run all steps with the new one.";
      throw new AppError("change_refused", message, { runId: id });
    }
    const step = await stepOfTask(operations, id, taskId);
    return pointingTo(
      "rerun",
      [id, step],
      operations.runRerun(id, step, taskInput && JSON.stringify(taskInput)),
    );
  }
  const own = { input, correlationId };
  const none = { input: undefined, correlationId: undefined };
  const [first = { runId: id }, ...above] =
    taskId === undefined ? [] : await wayTo(operations, id, taskId);
  const command: Command = {
    kind: "rerun",
    taskId,
    taskInput,
    ...(above.length === 0 ? own : none),
  };
  // A rerun reopens the parents implicitly, but not through an optional task or with a new input.
  const needsCommands =
    (input ?? correlationId) !== undefined || above.some(({ task }) => task.isOptional);
  const commands = (needsCommands ? above.toReversed() : []).map(({ runId, task }) => {
    const follow: Command = {
      kind: "follow",
      taskId: entryTaskId(runId, task),
      ...(runId === id ? own : none),
    };
    return { runId, command: follow };
  });
  await operations.runCommand(first.runId, command, commands);
}

/** A task, and the SUB_WORKFLOW tasks above it up to an execution. All their executions have ended. @throws AppError invalid_argument, change_refused */
async function wayTo(
  operations: Operations,
  id: string,
  taskId: string,
): Promise<readonly { readonly runId: string; readonly task: Task }[]> {
  const place = parseTaskId(taskId);
  const way: { readonly runId: string; readonly task: Task }[] = [];
  for (let runId = place?.kind === "entry" ? place.runId : undefined; runId !== undefined;) {
    const [current, below] = [runId, way.at(-1)?.runId];
    const isWanted = (task: Task): boolean =>
      below === undefined ? entryTaskId(current, task) === taskId : task.child?.id === below;
    const task = (await headsOf(operations, runId)).find(isWanted);
    if (task === undefined) break;
    way.push({ runId, task });
    if (runId === id) {
      for (const step of way) await requireEnded(operations, step.runId);
      return way;
    }
    runId = (await operations.journalGet(runId, "none"))?.parentId;
  }
  throw new AppError("invalid_argument", `Task ${taskId} not found`, { taskId });
}

/** The deepest execution that has failed below the first failed task. @returns undefined when no task has failed */
async function failedChild(operations: Operations, id: string): Promise<string | undefined> {
  const attempts = (await headsOf(operations, id)).filter(hasFailed);
  const failed = attempts.filter((task) => task.isRetried !== true);
  const [first] = failed;
  const { child } =
    (first?.type === "DO_WHILE" ? failed.find(({ type }) => type === "SUB_WORKFLOW") : first) ?? {};
  return attempts[0] && ((child && (await failedChild(operations, child.id))) ?? id);
}

const NOT_RETRYABLE =
  "There are no retryable tasks! Use restart if you want to attempt entire workflow execution again.";

/**
 * @param isInChild a SUB_WORKFLOW that has failed goes on from its own failed task, and does not start anew
 * @throws AppError run_not_found (also while it runs, as in Conductor), change_refused
 */
export async function retry(operations: Operations, id: string, isInChild = false): Promise<void> {
  const status = workflowStatus(await operations.runGet(id));
  if (status === "RUNNING" || status === "PAUSED") {
    throw new AppError("run_not_found", `Workflow is still running.  status=${status}`);
  }
  if (await hasJournal(operations, id)) {
    if (status === "TIMED_OUT" && (await headsOf(operations, id)).length === 0)
      throw new AppError("change_refused", "Workflow has not started yet", { runId: id });
    const failedId = isInChild ? await failedChild(operations, id) : id;
    return failedId === undefined ? undefined : operations.runRetry(failedId);
  }
  if (status === "COMPLETED") {
    throw new AppError("change_refused", NOT_RETRYABLE);
  }
  await pointingTo("retry", [id], operations.runRetry(id));
}

/** @throws AppError run_not_found, change_refused */
export async function skip(
  operations: Operations,
  id: string,
  {
    reference,
    taskInput,
    taskOutput,
  }: z.infer<typeof SkipRequest> & { readonly reference: string },
): Promise<void> {
  if (!(await hasJournal(operations, id))) {
    const step = stepOf(await operations.runGet(id), reference);
    return pointingTo("skip", [id, step], operations.runSkip(id, step));
  }
  const command = {
    kind: "skip",
    reference,
    input: taskInput ?? {},
    output: taskOutput ?? {},
  } as const;
  await operations.runCommand(id, command satisfies Command);
}

/** @throws AppError run_not_found, change_refused */
export async function resume(operations: Operations, id: string): Promise<void> {
  const status = workflowStatus(await operations.runGet(id));
  if (status !== "PAUSED" && status !== "RUNNING") {
    const message = `The workflow ${id} is not PAUSED so cannot resume. Current status is ${status}`;
    throw new AppError("change_refused", message, { runId: id });
  }
  await operations.runResume(id);
}

/** @param isLatest with the latest version of its workflow */
export async function restart(
  operations: Operations,
  id: string,
  isLatest: boolean,
): Promise<void> {
  const { state, origin } = await requireEnded(operations, id);
  if (state === "succeeded" && knownDefinition(origin)?.workflow.restartable === false) {
    // Conductor answers 404, too.
    throw new AppError("run_not_found", `Workflow ${id} has completed and is non-restartable.`, {
      runId: id,
    });
  }
  await pointingTo("restart", [id], operations.runRestart(id, undefined, { isLatest }));
}

export async function terminate(
  operations: Operations,
  id: string,
  reason: string | undefined,
): Promise<void> {
  try {
    await operations.runCancel(id, reason);
    await untilEnded(operations, id, AbortSignal.timeout(END_MS_MAX));
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== "run_finished") throw error;
    const { state } = await operations.runGet(id);
    const command: Command = { kind: "terminate", reason };
    if (state === "failed" && (await hasJournal(operations, id)))
      await operations.runCommand(id, command);
    if (state !== "succeeded") return;
    throw new AppError("run_finished", "Cannot terminate a COMPLETED workflow.", { runId: id });
  }
}

/** Clients look at once whether it and its children are over; what runs elsewhere may take longer to stop. */
async function untilEnded(operations: Operations, id: string, late: AbortSignal): Promise<void> {
  await watchUntil(operations, id, late, ({ state }) => state !== "running");
  if (late.aborted) return;
  const { items } = await operations.runList({
    filter: { parentId: id, states: ["running", "cancelled"] },
    limit: LIST_LIMIT_MAX,
  });
  for (const child of items) if (!late.aborted) await untilEnded(operations, child.id, late);
}

/** Baton's own runs ask about their effects, and the calls of Conductor's API have no field for the answers. */
async function pointingTo(
  kind: RepairKind,
  operands: readonly string[],
  repair: Promise<void>,
): Promise<void> {
  try {
    await repair;
  } catch (error) {
    if (!(error instanceof AppError && error.cause instanceof UndecidedRepair)) throw error;
    const command = shellText(
      commandWords({ name: `runs ${kind}`, operands, flags: { "dry-run": true } }, undefined),
    );
    const advice = `Conductor's API cannot answer these questions. See them with: ${command}`;
    throw new AppError("change_refused", undecidedText(error.cause.steps, advice), error.details);
  }
}

async function requireEnded(operations: Operations, id: string): Promise<RunView> {
  const run = await operations.runGet(id);
  if (run.state !== "running") return run;
  const message = `Workflow ${id} is ${workflowStatus(run)}: it must have ended first.`;
  throw new AppError("change_refused", message, { runId: id });
}

/** The step of a reference name. */
export function stepOf({ origin }: RunView, reference: string): string {
  return knownDefinition(origin)?.names.get(reference) ?? reference;
}

/** @throws AppError invalid_argument */
async function stepOfTask(operations: Operations, runId: string, taskId: string): Promise<string> {
  const place = parseTaskId(taskId);
  if (place?.kind === "step") return stepOf(await operations.runGet(runId), place.reference);
  const work = await operations.runWorkList(runId);
  const found = work.find(({ id }) => place?.kind === "job" && id === place.jobId);
  if (found !== undefined) return found.step;
  throw new AppError("invalid_argument", `Task ${taskId} not found`, { taskId });
}
