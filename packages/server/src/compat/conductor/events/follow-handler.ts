/** Runs the actions of one event handler for one event. */
import { z } from "zod";

import type { Operations } from "../../../app/operations.ts";
import { AppError, ERRORS } from "../../../base/errors.ts";
import { rounded } from "../../../base/json/exact-json.ts";
import { SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import {
  expanded,
  fillAction,
  type EventAction,
  type EventHandler,
} from "../domain/event-handler.ts";
import { Domains } from "../domain/json-schemas.ts";
import { knownDefinition } from "../domain/known-definition.ts";
import { memberOf } from "../domain/references.ts";
import { keepingIntegers } from "../domain/system-call.ts";
import type { PolledWorkers } from "../polled-workers.ts";
import { startExecution } from "../routes/executions.ts";
import { hasJournal, terminate } from "../routes/recovery.ts";
import { placeOf, taskIdOf, update } from "../routes/task-updates.ts";

export const Event = z.looseObject({ event_produced: z.string() });
type Event = z.infer<typeof Event>;

export interface Handling {
  readonly operations: Operations;
  readonly workers: PolledWorkers;
  readonly event: Event;
  /** The id of the event's job. */
  readonly eventId: string;
  /** Writes to that job's log. */
  readonly log: (message: string) => Promise<void>;
}

const CONDITION_MS_MAX = 30_000;

/** Logs a permanent error and continues with the next action, as in Conductor. @throws transient errors */
export async function followHandler(handling: Handling, handler: EventHandler): Promise<void> {
  const { operations, event, eventId, log } = handling;
  const logRefusal = async (error: unknown): Promise<false> => {
    if (!(error instanceof AppError) || ERRORS[error.code].isRetryable) throw error;
    await log(`Event handler ${handler.name}: ${error.message}`);
    return false;
  };
  // An event that is handled again starts nothing twice.
  const id = `${eventId}_${handler.name}`;
  if (!(await isTrue(operations, `${id}_condition`, handler, event).catch(logRefusal))) return;
  for (const [index, action] of handler.actions.entries())
    await act(handling, action, `${id}_${index}`).catch(logRefusal);
}

async function act(handling: Handling, given: EventAction, id: string): Promise<void> {
  const { operations, event } = handling;
  const filled = fillAction(given, event);
  if (filled.kind === "problem") throw new AppError("invalid_argument", filled.problem);
  const { action } = filled;
  const { start_workflow: start, terminate_workflow: end } = action;
  const marks = { "conductor.event.messageId": id, "conductor.event.name": event.event_produced };
  switch (action.action) {
    case "start_workflow":
      await startExecution(operations, {
        ...start,
        input: { ...start?.input, ...marks },
        taskToDomain: start?.taskToDomain ?? Domains.safeParse(event["taskToDomain"]).data,
        event: event.event_produced,
        idempotencyKey: id,
        idempotencyStrategy: "RETURN_EXISTING",
      });
      return;
    case "complete_task":
      return endTask(handling, "COMPLETED", action.complete_task, marks);
    case "fail_task":
      return endTask(handling, "FAILED", action.fail_task, marks);
    case "terminate_workflow":
      return terminate(operations, end?.workflowId ?? "", end?.terminationReason ?? undefined);
    case "update_workflow_variables":
    case "start_agent":
      throw new AppError("invalid_argument", `The action ${action.action} is not supported.`);
  }
}

/** @param marks are added to its output */
async function endTask(
  { operations, workers }: Handling,
  status: "COMPLETED" | "FAILED",
  given: EventAction["fail_task"],
  marks: object,
): Promise<void> {
  const {
    taskId = null,
    workflowId = null,
    taskRefName = null,
    reasonForIncompletion = null,
  } = given ?? {};
  const found =
    taskId || (workflowId && taskRefName && (await taskIdOf(operations, workflowId, taskRefName)));
  if (!found) {
    const message = `No task waits with the taskId ${taskId}, or the taskRefName ${taskRefName} in the workflow ${workflowId}.`;
    throw new AppError("invalid_argument", message);
  }
  const names = { workflowId, taskId, taskRefName, reasonForIncompletion };
  const outputData = (await isTranslated(operations, found))
    ? { ...given?.output }
    : { ...names, ...given?.output, ...marks };
  await update(operations, workers, {
    ...{ taskId: found, status, outputData },
    ...(status === "FAILED" && { reasonForIncompletion }),
  });
}

/** Whether a task is of an execution that schema 0075 has started. */
async function isTranslated(operations: Operations, taskId: string): Promise<boolean> {
  const place = placeOf(taskId);
  if (place.kind === "entry") return false;
  const { runId } = place.kind === "job" ? await operations.jobGet(place.jobId) : place;
  if (runId === undefined || (await hasJournal(operations, runId))) return false;
  return knownDefinition((await operations.runGet(runId)).origin) !== undefined;
}

/** A condition names a member of the event, or is JavaScript, which runs where all scripts run. */
async function isTrue(
  operations: Operations,
  id: string,
  { condition, evaluatorType }: EventHandler,
  event: Event,
): Promise<boolean> {
  if (!condition) return true;
  if (evaluatorType === "value-param") {
    const value = rounded(memberOf(event, [condition]));
    return value === true || (typeof value === "number" && value > 0);
  }
  const data = expanded(event);
  const code = `const $ = input; ${condition}`;
  const input = { code, input: data, ...keepingIntegers(data) };
  // The worker for scripts starts with the first event of a namespace.
  const known = await operations.taskList();
  if (!known.some(({ name }) => name === "script")) {
    throw new AppError("unavailable", "No worker has the task script yet.");
  }
  // When it takes long, the next try waits for the same job.
  const options = { queue: SYSTEM_QUEUE, maxAttempts: 1, idempotencyKey: id };
  const [submitted] = await operations.submit([
    { task: "script", input: JSON.stringify(input), ...options },
  ]);
  if (submitted === undefined) throw new Error("submit answered one job with no result");
  const late = AbortSignal.timeout(CONDITION_MS_MAX);
  try {
    for await (const job of operations.watchJob(submitted.jobId, late)) {
      if (job.state === "succeeded") return job.result === "true";
      if (job.state === "dead" || job.state === "cancelled") {
        const message = `the condition failed: ${job.error?.message ?? job.state}`;
        throw new AppError("invalid_argument", message);
      }
    }
  } catch (error) {
    if (!late.aborted) throw error;
  }
  throw new AppError("unavailable", "The condition still waits for its worker.");
}
