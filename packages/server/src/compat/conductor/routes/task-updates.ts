/** What workers and others say of tasks. */
import { z } from "zod";

import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { DELAY_MS_MAX } from "../../../base/limits.ts";
import type { AttemptRef } from "../../../engine/domain/job.ts";
import type { ReportedOutcome } from "../../../engine/domain/outcome.ts";
import { option, Payload } from "../domain/json-schemas.ts";
import { jobTaskId, parseTaskId, stepTaskId, type TaskPlace } from "../domain/task-id.ts";
import type { PolledWorkers } from "../polled-workers.ts";
import { read } from "./conductor-error.ts";
import { stepOf } from "./executions.ts";
import { readTasks } from "./read-execution.ts";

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
  callbackAfterSeconds: option(
    z
      .number()
      .min(0)
      .max(DELAY_MS_MAX / 1_000),
  ).nullish(),
  workerId: z.string().nullish(),
  extendLease: z.boolean().nullish(),
  logs: z
    .array(z.object({ log: z.string().nullish(), createdTime: option(z.number()).nullish() }))
    .nullish(),
});
export type TaskResult = z.infer<typeof TaskResult>;

export const ByReference = z.object({
  workflowId: z.string(),
  reference: z.string(),
  status: z.enum(STATUSES),
});

/** @throws AppError step_not_found */
export function placeOf(taskId: string): TaskPlace {
  const place = parseTaskId(taskId);
  if (place !== undefined) return place;
  throw new AppError("step_not_found", `Task not found for taskId: ${taskId}`, { taskId });
}

/** Late updates change nothing, and are no error: Conductor's workers expect that. */
export async function update(
  operations: Operations,
  workers: PolledWorkers,
  result: TaskResult,
): Promise<void> {
  const place = placeOf(result.taskId);
  if (place.kind === "step") {
    // A task can name itself by `CPEWF_TASK_ID` before it has a job.
    const taskId = await taskOfStep(operations, place.runId, place.reference);
    const isJob = taskId !== undefined && placeOf(taskId).kind === "job";
    if (isJob) return update(operations, workers, { ...result, taskId });
    return signal(operations, place, result);
  }
  const named: AttemptRef = { jobId: place.jobId, attempt: place.attempt };
  if (result.extendLease === true) {
    await keepLogs(operations, workers, place, result.logs ?? []);
    return (await workers.connectionFor(operations, named)).polledHeartbeat(named);
  }
  const report = async (ref: AttemptRef): Promise<boolean> => {
    const connection = await workers.connectionFor(operations, ref);
    workers.forget(ref);
    return connection.polledOutcome({
      ...ref,
      ...outcomeOf(result),
      ...(result.status === "COMPLETED" && { result: JSON.stringify(result.outputData ?? {}) }),
    });
  };
  // Another server may have put the task off, and this one has not heard of it yet. An end is refused then, and follows the task.
  // A second IN_PROGRESS would pass as a repeat of the first, so it always asks.
  const isEnd = (result.status ?? "IN_PROGRESS") !== "IN_PROGRESS";
  const ref = isEnd && workers.isHere(named) ? named : await workers.follow(operations, named);
  await keepLogs(operations, workers, { ...place, ...ref }, result.logs ?? []);
  if (await report(ref)) return;
  const next = await workers.follow(operations, ref);
  if (next.attempt !== ref.attempt) await report(next);
}

function outcomeOf({
  status,
  outputData,
  reasonForIncompletion,
  callbackAfterSeconds,
}: TaskResult): ReportedOutcome {
  const message = reasonForIncompletion ?? "The worker gave no reason.";
  // Attempts that failed have no result: what they put out stands with their error.
  const stack = outputData ? JSON.stringify(outputData) : undefined;
  switch (status ?? "IN_PROGRESS") {
    case "COMPLETED":
      return { kind: "succeeded" };
    case "FAILED":
      return { kind: "retry", error: { code: "FAILED", message, stack } };
    case "FAILED_WITH_TERMINAL_ERROR":
      return { kind: "failed", error: { code: "FAILED_WITH_TERMINAL_ERROR", message, stack } };
    case "CANCELED":
      return { kind: "failed", error: { code: "CANCELED", message, stack } };
    case "IN_PROGRESS":
      return {
        kind: "snoozed",
        delayMs: Math.round((callbackAfterSeconds ?? 0) * 1_000),
        // The worker gets it back with the task.
        error: { code: "IN_PROGRESS", message: reasonForIncompletion ?? "In progress.", stack },
      };
  }
}

/** Ends a task that waits for something outside. */
export async function signal(
  operations: Operations,
  { runId, reference }: Extract<TaskPlace, { readonly kind: "step" }>,
  { status, outputData, reasonForIncompletion }: TaskResult,
): Promise<void> {
  if (status === "IN_PROGRESS") return;
  const message = reasonForIncompletion ?? `The task was ended as ${status}.`;
  try {
    await operations.runSignal(runId, {
      name: reference,
      payload: JSON.stringify(outputData ?? {}),
      ...(status !== "COMPLETED" && { error: { code: status ?? "FAILED", message } }),
    });
  } catch (error) {
    if (!(error instanceof AppError) || error.code !== "run_finished") throw error;
  }
}

/** @returns the id of the task; undefined when none of that name waits or runs */
export async function updateByReference(
  operations: Operations,
  workers: PolledWorkers,
  { workflowId, reference, status }: z.infer<typeof ByReference>,
  body: unknown,
): Promise<string | undefined> {
  const taskId =
    (await taskOfStep(operations, workflowId, reference)) ??
    // Those of loops and dynamic forks have names that no step has.
    (await readTasks(operations, workflowId)).find(
      (task) => task.referenceTaskName === reference && task.endTime === 0,
    )?.taskId;
  if (taskId === undefined) return undefined;
  await update(operations, workers, { taskId, status, outputData: read(Payload, body ?? {}) });
  return taskId;
}

/** The id of the task that a step runs now. */
async function taskOfStep(
  operations: Operations,
  runId: string,
  reference: string,
): Promise<string | undefined> {
  const run = await operations.runGet(runId);
  const name = stepOf(run, reference);
  const step = run.steps.find((one) => one.name === name && one.state === "running");
  // With `asyncComplete`, the update can come before the call has ended. The run keeps it.
  const isCalling = run.steps.some(
    (one) => one.name === `${name}__call` && one.state === "running",
  );
  if (step === undefined) return isCalling ? stepTaskId(runId, reference) : undefined;
  if (step.jobId === undefined) return stepTaskId(runId, reference);
  const { state, attempt } = await operations.jobGet(step.jobId);
  return jobTaskId({ jobId: step.jobId, attempt: state === "running" ? attempt : attempt + 1 });
}

export async function keepLogs(
  operations: Operations,
  workers: PolledWorkers,
  place: TaskPlace,
  logs: NonNullable<TaskResult["logs"]>,
): Promise<void> {
  if (place.kind === "step" || logs.length === 0) return;
  const { jobId, attempt } = place;
  const connection = await workers.connectionFor(operations, place);
  await connection.polledLogs(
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
