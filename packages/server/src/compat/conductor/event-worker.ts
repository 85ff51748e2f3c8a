/**
 * Carries out what event handlers say. A published event is a job of the task `conductor-event`: it is kept, and tried again when the
 * database or a server is unreachable. Each server runs these jobs itself.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { z } from "zod";

import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError, ERRORS } from "../../base/errors.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { PAYLOAD_BYTES_MAX_DEFAULT } from "../../base/limits.ts";
import type { Caller } from "../../base/scope.ts";
import type { JobDelivery } from "../../engine/dispatch/workers/worker-session.ts";
import { STATUS_TASK } from "../../engine/domain/check-spec.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../engine/domain/new-job.ts";
import type { ReportedOutcome } from "../../engine/domain/outcome.ts";
import { fillAction, type EventAction, type EventHandler } from "./domain/event-handler.ts";
import { KafkaPublish, StatusChange } from "./domain/published.ts";
import { executionOf, Publisher } from "./events/publisher.ts";
import { PolledWorkers } from "./polled-workers.ts";
import { handlersOf } from "./routes/events.ts";
import { startExecution } from "./routes/executions.ts";
import { FailedRun, startFailureWorkflow } from "./routes/failed-execution.ts";
import { terminate } from "./routes/recovery.ts";
import { update, updateByReference } from "./routes/task-updates.ts";

export interface EventWorkerOptions {
  readonly entrance: Pick<Entrance, "enterAs">;
  readonly onError: (error: unknown) => void;
  /** Largest input or result of a job. @default PAYLOAD_BYTES_MAX_DEFAULT */
  readonly payloadBytesMax?: number | undefined;
  /** @default one without brokers and listeners */
  readonly publisher?: Publisher | undefined;
}

const CALLER: Caller = { name: "event handlers", permissions: "all" };
const EVENTS_AT_ONCE = 100;
const POLL_MS = 50_000;
const RETRY_MS = 1_000;
const CONDITION_MS_MAX = 30_000;

const Event = z.looseObject({ event_produced: z.string() });
type Event = z.infer<typeof Event>;

export class EventWorker {
  readonly #options: EventWorkerOptions;
  readonly #publisher: Publisher;
  readonly #stopping = new AbortController();
  readonly #workers = new PolledWorkers();
  readonly #running = new Map<string, Promise<void>>();
  #reading: Promise<unknown> = Promise.resolve();

  constructor(options: EventWorkerOptions) {
    this.#options = options;
    this.#publisher = options.publisher ?? new Publisher();
  }

  /** Begins to run the events of a namespace, or its status changes. */
  take(namespace: string, task: string = EVENT_TASK): void {
    const key = `${namespace} ${task}`;
    if (!this.#running.has(key)) this.#running.set(key, this.#run(namespace, task));
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all(this.#running.values());
  }

  async #run(namespace: string, task: string): Promise<void> {
    const { signal } = this.#stopping;
    const request = { task, queue: SYSTEM_QUEUE, name: CALLER.name };
    while (!signal.aborted) {
      try {
        const operations = await this.#options.entrance.enterAs(CALLER, namespace);
        const poll = { ...request, count: EVENTS_AT_ONCE, waitMs: POLL_MS };
        const jobs = await this.#workers.poll(operations, poll, signal);
        const inOrder = async (some: readonly JobDelivery[]): Promise<void> => {
          for (const job of some.toSorted((a, b) => (a.id < b.id ? -1 : 1)))
            await this.#handle(operations, job);
        };
        await Promise.all([...Map.groupBy(jobs, orderKey).values()].map(inOrder));
      } catch (error) {
        if (signal.aborted) return;
        this.#options.onError(error);
        await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined);
      }
    }
  }

  async #handle(operations: Operations, job: JobDelivery): Promise<void> {
    const ref = { jobId: job.id, attempt: job.attempt };
    const connection = await this.#workers.connectionFor(operations, ref);
    const log = (message: string): Promise<void> =>
      connection.logs([{ ...ref, at: new Date(), level: "warn", message, fields: undefined }]);
    let outcome: ReportedOutcome = { kind: "succeeded" };
    let result = job.input;
    try {
      const input: unknown = readJson(job.input);
      const failed = FailedRun.safeParse(input).data;
      const kafka = KafkaPublish.safeParse(input).data;
      if (job.lane.task === STATUS_TASK) {
        if (job.owner !== undefined)
          throw new AppError("invalid_argument", `Workflows cannot use the task ${STATUS_TASK}.`);
        await this.#publisher.status(job.id, StatusChange.parse(input));
        result = "{}";
      } else if (kafka !== undefined && job.owner !== undefined) {
        await this.#publisher.kafka(job.id, kafka);
        result = "{}";
      } else if (failed !== undefined) {
        const isStarted = await this.#followFailure(operations, failed);
        if (!isStarted) await log(`Run ${failed.failedRunId} has no failure to follow.`);
      } else {
        const event = Event.parse(input);
        const { event_produced: sink } = event;
        // What a task sends to a broker comes back as a job without an owner, if the queue has handlers.
        if (job.owner !== undefined && sink.split(":")[0] !== "conductor") {
          const message = {
            id: job.id,
            key: Buffer.from(job.owner.id),
            body: JSON.stringify(event),
          };
          await this.#publisher.event(sink, message);
        } else {
          for (const handler of await handlersOf(operations, sink))
            if (handler.active) await this.#follow(operations, job.id, handler, event, log);
        }
      }
    } catch (error) {
      const { message } = error instanceof Error ? error : new Error(String(error));
      // What comes by itself, such as the worker for scripts, costs no attempt.
      const known = error instanceof AppError ? ERRORS[error.code] : undefined;
      const kind = known === undefined ? "retry" : "failed";
      outcome =
        known?.isRetryable === true
          ? { kind: "snoozed", delayMs: RETRY_MS }
          : { kind, error: { code: "event_not_handled", message } };
    }
    this.#workers.forget(ref);
    await connection.outcomes([
      { ...ref, ...outcome, ...(outcome.kind === "succeeded" && { result }) },
    ]);
  }

  /** One after the other: an execution can be large. */
  async #followFailure(operations: Operations, failed: FailedRun): Promise<boolean> {
    const { payloadBytesMax = PAYLOAD_BYTES_MAX_DEFAULT } = this.#options;
    const starting = this.#reading.then(() =>
      startFailureWorkflow(operations, failed, payloadBytesMax),
    );
    this.#reading = starting.catch(() => undefined);
    return starting;
  }

  /** What a handler cannot do stands in the log of the event's job: the other handlers go on, as in Conductor. */
  async #follow(
    operations: Operations,
    eventId: string,
    { name, condition, actions }: EventHandler,
    event: Event,
    log: (message: string) => Promise<void>,
  ): Promise<void> {
    try {
      const conditionId = `${eventId}_${name}_condition`;
      if (condition && !(await isTrue(operations, conditionId, condition, event))) return;
      for (const [index, action] of actions.entries()) {
        const filled = fillAction(action, event);
        if (filled.kind === "problem") throw new AppError("invalid_argument", filled.problem);
        // An event that is handled again starts nothing twice.
        const id = `${eventId}_${name}_${index}`;
        await this.#act(operations, filled.action, id, event);
      }
    } catch (error) {
      if (!(error instanceof AppError) || ERRORS[error.code].isRetryable) throw error;
      await log(`Event handler ${name}: ${error.message}`);
    }
  }

  async #act(operations: Operations, action: EventAction, id: string, event: Event): Promise<void> {
    const { start_workflow: start, terminate_workflow: end } = action;
    switch (action.action) {
      case "start_workflow":
        await startExecution(operations, {
          ...start,
          input: {
            ...start?.input,
            "conductor.event.messageId": id,
            "conductor.event.name": event.event_produced,
          },
          idempotencyKey: id,
          idempotencyStrategy: "RETURN_EXISTING",
        });
        return;
      case "complete_task":
      case "fail_task": {
        const isDone = action.action === "complete_task";
        const task = isDone ? action.complete_task : action.fail_task;
        const status = isDone ? "COMPLETED" : "FAILED";
        const { taskId, workflowId, taskRefName: reference, output } = task ?? {};
        if (taskId) {
          const { reasonForIncompletion } = task ?? {};
          const result = { taskId, status, outputData: output, reasonForIncompletion } as const;
          return update(operations, this.#workers, result);
        }
        if (!workflowId || !reference) {
          const message = "names neither a taskId nor a workflowId and a taskRefName";
          throw new AppError("invalid_argument", `${action.action} ${message}.`);
        }
        const place = { workflowId, reference, status } as const;
        await updateByReference(operations, this.#workers, place, output ?? {});
        return;
      }
      case "terminate_workflow":
        await terminate(operations, end?.workflowId ?? "", end?.terminationReason ?? undefined);
    }
  }
}

/** Jobs with one key run in turn: the status changes of an execution. */
function orderKey({ id, lane, input }: JobDelivery): string {
  const change = lane.task === STATUS_TASK && StatusChange.safeParse(readJson(input)).data;
  return change ? executionOf(change) : id;
}

/** Conditions are JavaScript, which runs where all scripts run. */
async function isTrue(
  operations: Operations,
  id: string,
  condition: string,
  event: Event,
): Promise<boolean> {
  const input = { code: `const $ = input; ${condition}`, input: event };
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
