/**
 * Carries out what event handlers say. A published event is a job of the task `conductor-event`: it is kept, and tried again when the
 * database or a server is unreachable. Each server runs these jobs itself.
 */
import { setTimeout as sleep } from "node:timers/promises";

import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError, ERRORS } from "../../base/errors.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { heldBytesOf } from "../../base/json/json-outline.ts";
import { PAYLOAD_BYTES_MAX_DEFAULT } from "../../base/limits.ts";
import { PROCESS_BUDGET } from "../../base/memory/memory-budget.ts";
import type { Caller } from "../../base/scope.ts";
import type { JobDelivery } from "../../engine/workers/dispatch/worker-session.ts";
import { STATUS_TASK } from "../../engine/jobs/domain/check-spec.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../engine/jobs/domain/new-job.ts";
import type { ReportedOutcome } from "../../engine/outcomes/domain/outcome.ts";
import { KafkaPublish, StatusChange } from "./domain/published.ts";
import { Event, followHandler } from "./events/follow-handler.ts";
import { executionOf, Publisher } from "./events/publisher.ts";
import { PolledWorkers } from "./polled-workers.ts";
import { handlersOf } from "./routes/events.ts";
import { FailedRun, startFailureWorkflow } from "./routes/failed-execution.ts";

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
            await PROCESS_BUDGET.inTurn("event handlers", heldBytesOf(job.input), () =>
              this.#handle(operations, job),
            );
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
          const handling = { operations, workers: this.#workers, event, eventId: job.id, log };
          for (const handler of await handlersOf(operations, sink))
            if (handler.active) await followHandler(handling, handler);
        }
      }
    } catch (error) {
      const { message } = error instanceof Error ? error : new Error(String(error));
      // A retryable error, such as a worker for scripts that has not started yet, snoozes the job and costs no attempt.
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
}

/** Jobs with one key run in turn: the status changes of an execution. */
function orderKey({ id, lane, input }: JobDelivery): string {
  const change = lane.task === STATUS_TASK && StatusChange.safeParse(readJson(input)).data;
  return change ? executionOf(change) : id;
}
