/** Applies the updates and log lines that workers, event handlers and operators send for tasks. */
import { z } from "zod";

import type { Operations } from "../../../app/operations.ts";
import { cutText } from "../../../base/cut-text.ts";
import { AppError, ignoring } from "../../../base/errors.ts";
import { DELAY_MS_MAX } from "../../../base/limits.ts";
import { commandText } from "../../../base/shell/command-line.ts";
import type { AttemptRef } from "../../../engine/jobs/domain/job.ts";
import type { ReportedOutcome } from "../../../engine/outcomes/domain/outcome.ts";
import type { JobProgress } from "../../../workflows/interpreters/domain/interpreter.ts";
import { flag, option, Payload } from "../domain/json-schemas.ts";
import {
  outputSoFar,
  reportedError,
  reportedReason,
  reportedSeconds,
  type Report,
} from "../domain/reported.ts";
import { LIMIT_NAME } from "../domain/task-definition.ts";
import {
  entryTaskId,
  jobTaskId,
  parseTaskId,
  stepTaskId,
  type TaskPlace,
} from "../domain/task-id.ts";
import type { Command } from "../interpreter/commands.ts";
import { hasEnded, isNamed, isTask, SIGNALLED, type Task } from "../interpreter/task.ts";
import type { PolledWorkers } from "../polled-workers.ts";
import { read } from "./conductor-error.ts";
import { headsOf, readTasks, taskNotFound } from "./read-execution.ts";
import { stepOf } from "./recovery.ts";

export const STATUSES = [
  "IN_PROGRESS",
  "FAILED",
  "FAILED_WITH_TERMINAL_ERROR",
  "COMPLETED",
  "CANCELED",
] as const;
export const TaskResult = z.object({
  workflowInstanceId: z.string().nullish(),
  taskId: z.string(),
  status: z.enum(STATUSES).nullish(),
  outputData: Payload.nullish(),
  reasonForIncompletion: z.string().nullish(),
  // Clients send back the value that a WAIT without an end shows, which is longer than any delay of a job.
  callbackAfterSeconds: option(z.number().min(0).max(Number.MAX_SAFE_INTEGER)).nullish(),
  workerId: z.string().nullish(),
  extendLease: flag,
  logs: z
    .array(z.object({ log: z.string().nullish(), createdTime: option(z.number()).nullish() }))
    .nullish(),
});
export type TaskResult = z.infer<typeof TaskResult>;

type Logs = NonNullable<TaskResult["logs"]>;
type EntryPlace = Extract<TaskPlace, { readonly kind: "entry" }>;

const Note = z.object({ log: z.string(), createdTime: z.number() });
const NOTE_CHARACTERS_MAX = 4_000;

export const ByReference = z.object({
  workflowId: z.string(),
  reference: z.string(),
  status: z.enum(STATUSES),
});

/** @throws AppError step_not_found */
export function placeOf(taskId: string): TaskPlace {
  const place = parseTaskId(taskId);
  if (place !== undefined) return place;
  throw taskNotFound(taskId);
}

/**
 * Late updates change nothing, and are no error: Conductor's workers expect that.
 *
 * @param isAdded the output, the reason and the worker that the task has so far stay, unless the result has others
 */
export async function update(
  operations: Operations,
  workers: PolledWorkers,
  result: TaskResult,
  isAdded = false,
): Promise<void> {
  const place = placeOf(result.taskId);
  if (place.kind === "job") return void (await updateJob(operations, workers, place, result));
  if (place.kind === "entry")
    return updateEntry(operations, workers, place, { ...result, isAdded });
  // A task can name itself by `CPEWF_TASK_ID` before it has a job.
  const taskId = await taskOfStep(operations, place.runId, place.reference);
  const isOther = taskId !== undefined && placeOf(taskId).kind !== "step";
  return isOther
    ? update(operations, workers, { ...result, taskId })
    : signal(operations, place, result);
}

async function updateEntry(
  operations: Operations,
  workers: PolledWorkers,
  place: EntryPlace,
  result: TaskResult & { readonly isAdded: boolean },
): Promise<void> {
  const { taskId, extendLease, logs, isAdded } = result;
  const polled = isAdded ? undefined : workers.polledAs(taskId);
  if (polled !== undefined && (await updateJob(operations, workers, polled, result))) return;
  const { task, job } = await polledEntry(operations, place, taskId);
  if (task !== undefined && hasEnded(task)) return;
  if (task?.jobId !== undefined) {
    const added = isAdded && reportSoFar(task, job, result.outputData);
    const attempt = await attemptOf(operations, task.jobId);
    return void (await updateJob(operations, workers, attempt, { ...result, ...added }));
  }
  const isThere =
    task ??
    (await headsOf(operations, place.runId)).find(
      (one) => entryTaskId(place.runId, one) === taskId,
    );
  if (isThere === undefined) throw taskNotFound(taskId);
  // To end a task that no signal can end, such as a JOIN, is to skip it.
  const refusal = SIGNALLED.has(isThere.type)
    ? undefined
    : operations.refusalOf(["runSkip"], place.runId);
  if (refusal !== undefined) throw refusal;
  await keepLogs(operations, workers, taskId, logs ?? []);
  if (extendLease === true) return;
  const command: Command = {
    ...{
      kind: "update",
      taskId,
      status: result.status ?? "IN_PROGRESS",
      output: result.outputData ?? {},
    },
    ...{
      reason: result.reasonForIncompletion ?? undefined,
      workerId: result.workerId ?? undefined,
    },
    callbackSeconds: result.callbackAfterSeconds ?? 0,
    isAdded,
  };
  // Ending a SUB_WORKFLOW from outside can bypass approvals in its child, so the permission to signal is not enough for that.
  const send = place.by === "child" ? operations.runCommand : operations.runTell;
  await send(place.runId, command).catch(ignoring("run_finished"));
}

function reportSoFar(
  task: Task,
  job: JobProgress | undefined,
  more?: TaskResult["outputData"],
): Pick<TaskResult, keyof Report> {
  const error = job?.error;
  const seconds = error === undefined ? (task.callbackSeconds ?? 0) : reportedSeconds(error);
  return {
    outputData: { ...outputSoFar(job), ...more },
    reasonForIncompletion: error === undefined ? task.reason : reportedReason(error),
    callbackAfterSeconds: job?.state === "running" ? 0 : seconds,
  };
}

/** Offers the tasks of an execution that wait for a callback or a retry to workers now. */
export async function resetCallbacks(
  operations: Operations,
  workers: PolledWorkers,
  runId: string,
): Promise<void> {
  // This acts as the tasks' worker. But a worker's permissions alone do not let it start delayed jobs early.
  const refusal = operations.refusalOf(["jobChange"], runId);
  if (refusal !== undefined) throw refusal;
  for (const task of await headsOf(operations, runId)) {
    const { jobId, number } = task;
    if (jobId === undefined || task.isPolled !== true || hasEnded(task)) continue;
    const { job } = (await operations.entryPlace({ runId, number })) ?? {};
    if (job?.state !== "scheduled") continue;
    const { polling } = await workers.connectionFor(operations, await attemptOf(operations, jobId));
    const attempt = await polling.take(jobId);
    if (attempt === undefined) continue;
    const error = reportedError("IN_PROGRESS", {
      ...reportSoFar(task, job),
      callbackAfterSeconds: 0,
    });
    await polling.outcome({ jobId, attempt, kind: "snoozed", delayMs: 0, error });
  }
}

/** @returns nothing for a task that is gone, or that no worker polls */
async function polledEntry(
  operations: Operations,
  place: EntryPlace,
  taskId: string,
): Promise<{ readonly task?: Task; readonly job?: JobProgress | undefined }> {
  if (place.by !== "worker") return {};
  const { head, job } = (await operations.entryPlace(place)) ?? {};
  const isThere = head !== undefined && isTask(head) && entryTaskId(place.runId, head) === taskId;
  return isThere ? { task: head, job } : {};
}

/** The attempt that runs, or the next one. */
async function attemptOf(
  operations: Operations,
  jobId: string,
): Promise<AttemptRef & { readonly isRunning: boolean }> {
  const { state, attempt } = await operations.jobGet(jobId);
  return {
    jobId,
    attempt: state === "running" ? attempt : attempt + 1,
    isRunning: state === "running",
  };
}

/** @returns false when the attempt was over */
async function updateJob(
  operations: Operations,
  workers: PolledWorkers,
  { jobId, attempt }: AttemptRef,
  result: TaskResult,
): Promise<boolean> {
  const named: AttemptRef = { jobId, attempt };
  if (result.extendLease === true) {
    await keepJobLogs(operations, workers, named, result.logs ?? []);
    await (await workers.connectionFor(operations, named)).polling.heartbeat(named);
    return true;
  }
  const report = async (ref: AttemptRef): Promise<boolean> => {
    const { polling } = await workers.connectionFor(operations, ref, result.workerId);
    workers.forget(ref);
    return polling.outcome({
      ...ref,
      ...outcomeOf(result),
      ...(result.status === "COMPLETED" && { result: JSON.stringify(result.outputData ?? {}) }),
    });
  };
  // Another server may have put the task off, and this one has not heard of it yet. An end is refused then, and follows the task.
  // A second IN_PROGRESS would pass as a repeat of the first, so it always asks.
  const isEnd = (result.status ?? "IN_PROGRESS") !== "IN_PROGRESS";
  const ref =
    isEnd && workers.isHere(named)
      ? named
      : await workers.follow(operations, named, result.workerId);
  await keepJobLogs(operations, workers, ref, result.logs ?? []);
  if (await report(ref)) return true;
  const next = await workers.follow(operations, ref, result.workerId);
  return next.attempt !== ref.attempt && report(next);
}

function outcomeOf(result: TaskResult): ReportedOutcome & { readonly keptLimit?: string } {
  const status = result.status ?? "IN_PROGRESS";
  if (status === "COMPLETED") return { kind: "succeeded" };
  const error = reportedError(status, result);
  if (status !== "IN_PROGRESS") return { kind: status === "FAILED" ? "retry" : "failed", error };
  return {
    kind: "snoozed",
    delayMs: Math.min(Math.round((result.callbackAfterSeconds ?? 0) * 1_000), DELAY_MS_MAX),
    error,
    keptLimit: LIMIT_NAME,
  };
}

/** Ends a task that waits for something outside. @throws AppError change_refused */
export async function signal(
  operations: Operations,
  { runId, reference }: Extract<TaskPlace, { readonly kind: "step" }>,
  { status, outputData, reasonForIncompletion, extendLease }: TaskResult,
): Promise<void> {
  if (!status || status === "IN_PROGRESS" || extendLease === true) return;
  const { steps } = await operations.runGet(runId);
  if (steps.some(({ name, kind }) => name === reference && kind === "approval")) {
    const way = commandText(
      { name: "runs approve", operands: [runId, reference] },
      operations.namespace,
    );
    throw new AppError("change_refused", `Step ${reference} is an approval. Use "${way}".`);
  }
  const message = reasonForIncompletion ?? `The task was ended as ${status}.`;
  await operations
    .runSignal(runId, {
      name: reference,
      payload: JSON.stringify(outputData ?? {}),
      ...(status !== "COMPLETED" && { error: { code: status, message } }),
    })
    .catch(ignoring("run_finished"));
}

/** @returns the id of the task; undefined when none of that name waits or runs */
export async function updateByReference(
  operations: Operations,
  workers: PolledWorkers,
  { workflowId, reference, status }: z.infer<typeof ByReference>,
  body: unknown,
  workerId?: string,
): Promise<string | undefined> {
  const taskId = await taskIdOf(operations, workflowId, reference);
  if (taskId === undefined) return undefined;
  await update(
    operations,
    workers,
    { taskId, status, outputData: read(Payload, body ?? {}), workerId },
    true,
  );
  return taskId;
}

/** @returns undefined when no task of that name waits or runs */
export async function taskIdOf(
  operations: Operations,
  workflowId: string,
  reference: string,
): Promise<string | undefined> {
  return (
    (await taskOfStep(operations, workflowId, reference)) ??
    // Those of loops and dynamic forks have names that no step has.
    (await readTasks(operations, workflowId)).find(
      (task) => task.referenceTaskName === reference && task.endTime === 0,
    )?.taskId
  );
}

/** The id of the task that a step runs now. */
async function taskOfStep(
  operations: Operations,
  runId: string,
  reference: string,
): Promise<string | undefined> {
  const tasks = await headsOf(operations, runId);
  if (tasks.length > 0) {
    const task = tasks.find((one) => !hasEnded(one) && isNamed(one, reference));
    return task && entryTaskId(runId, task);
  }
  const run = await operations.runGet(runId);
  const name = stepOf(run, reference);
  const step = run.steps.find((one) => one.name === name && one.state === "running");
  // With `asyncComplete`, the update can come before the call has ended. The run keeps it.
  const isCalling = run.steps.some(
    (one) => one.name === `${name}__call` && one.state === "running",
  );
  if (step === undefined) return isCalling ? stepTaskId(runId, reference) : undefined;
  if (step.jobId === undefined) return stepTaskId(runId, reference);
  return jobTaskId(await attemptOf(operations, step.jobId));
}

/** Lines of a running attempt go through its worker, which takes secrets out of them. Others are notes of the task's entry. */
export async function keepLogs(
  operations: Operations,
  workers: PolledWorkers,
  taskId: string,
  logs: Logs,
): Promise<void> {
  const place = placeOf(taskId);
  if (place.kind === "job") return keepJobLogs(operations, workers, place, logs);
  if (place.kind === "step" || logs.length === 0) return;
  const polled = workers.polledAs(taskId);
  if (polled !== undefined) return keepJobLogs(operations, workers, polled, logs);
  const { task } = await polledEntry(operations, place, taskId);
  // A rerun or a restart has removed it.
  if (place.by === "worker" && task === undefined) return;
  const attempt =
    task?.jobId === undefined || hasEnded(task)
      ? undefined
      : await attemptOf(operations, task.jobId);
  if (attempt?.isRunning === true) return keepJobLogs(operations, workers, attempt, logs);
  // Nothing takes secrets out of notes, so late lines of a task that has got secrets are dropped.
  if (task?.hasSecrets === true) return;
  const notes = logs.map(({ log, createdTime }) =>
    JSON.stringify({
      log: cutText(log ?? "", NOTE_CHARACTERS_MAX),
      createdTime: createdTime ?? Date.now(),
    }),
  );
  await operations.entryNoteAdd(place, notes).catch((error: unknown) => {
    // A worker that is late gets no error, although it may not change runs.
    if (task === undefined || !(error instanceof AppError) || error.code !== "permission_denied")
      throw error;
  });
}

/** Oldest first. */
export async function readLogs(operations: Operations, taskId: string): Promise<readonly object[]> {
  const place = parseTaskId(taskId);
  const entry = place?.kind === "entry" ? await operations.entryNoteList(place) : undefined;
  const { jobId = entry?.head.jobId, attempt } = place?.kind === "job" ? place : {};
  const lines = jobId === undefined ? [] : (await operations.logList({ jobId, attempt })).items;
  return [
    ...lines.map(({ at, message }) => ({ log: message, createdTime: at.getTime() })),
    ...(entry?.notes ?? []).map((note) => Note.parse(JSON.parse(note))),
  ]
    .toSorted((left, right) => left.createdTime - right.createdTime)
    .map((line) => ({ ...line, taskId }));
}

async function keepJobLogs(
  operations: Operations,
  workers: PolledWorkers,
  { jobId, attempt }: AttemptRef,
  logs: Logs,
): Promise<void> {
  if (logs.length === 0) return;
  const { polling } = await workers.connectionFor(operations, { jobId, attempt });
  await polling.logs(
    { jobId, attempt },
    logs.map(({ log, createdTime }) => ({
      jobId,
      attempt,
      at: new Date(createdTime ?? Date.now()),
      level: "info",
      message: log ?? "",
      fields: undefined,
    })),
  );
}
