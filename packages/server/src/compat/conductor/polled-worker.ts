/**
 * A worker that the server connects on behalf of the clients that poll for one type of task. Each waiting poll counts as free slots of
 * this worker. So the engine hands jobs to polls as it does to streams, in the same commit that ends a workflow's previous step.
 */
import { randomUUID } from "node:crypto";
import { hostname } from "node:os";

import type { Operations } from "../../app/operations.ts";
import { cutText } from "../../base/cut-text.ts";
import { POLLING_LEASE_MS, WORKER_SLOTS_MAX } from "../../base/limits.ts";
import type { WorkerConnection } from "../../engine/connections/dispatch/worker-connection.ts";
import type {
  JobDelivery,
  StopReason,
  WorkerSink,
} from "../../engine/workers/dispatch/worker-session.ts";
import { fenceOf, type AttemptRef } from "../../engine/jobs/domain/job.ts";
import { GIVEN_BACK, type ReportedOutcome } from "../../engine/outcomes/domain/outcome.ts";
import type { TaskDefinition } from "../../engine/queues/domain/task-view.ts";
import type { WorkerHello } from "../../engine/workers/domain/worker-hello.ts";
import { unnamedWorker } from "./domain/reported.ts";

/** Without polls and tasks it is closed after this time. */
const IDLE_MS_MAX = 60_000;
/** How long a job that came too late for its poll waits for the next one, before it goes back to its queue. */
const LATE_MS_MAX = 250;
const NAME_CHARACTERS_MAX = 200;

export interface PolledTask {
  readonly task: string;
  readonly queue: string | undefined;
  /** As the clients call their worker. */
  readonly name: string | undefined;
}

export interface PolledOptions extends Pick<WorkerHello, "outlivesServer"> {
  /** For tasks without a definition. @default one attempt */
  readonly taskDefaults?: Omit<TaskDefinition, "name">;
}

/** A poll that waits: free slots. */
export interface WaitingPoll {
  /** Settles with up to as many jobs as were asked for as soon as there is one; with none at its end. */
  readonly jobs: Promise<readonly JobDelivery[]>;
  /** Waits no longer than this from now on. */
  endIn(waitMs: number): void;
}

interface Poll {
  readonly count: number;
  readonly resolve: (jobs: readonly JobDelivery[]) => void;
}

export class PolledWorker {
  /** See `WorkerWelcome`. */
  epoch = 0;
  /** Of its caller. */
  readonly operations: Operations;
  readonly #onClosed: () => void;
  /** The worker that has each attempt, by `fenceOf(jobId, attempt)`. All these workers share the map. */
  readonly #holders: Map<string, PolledWorker>;
  #connection: WorkerConnection | undefined;
  readonly #polls = new Set<Poll>();
  /** Jobs that no poll has taken. */
  #waiting: JobDelivery[] = [];
  readonly #running = new Map<string, AttemptRef>();
  #usedAtMs = performance.now();
  #isOver = false;

  private constructor(
    operations: Operations,
    holders: Map<string, PolledWorker>,
    onClosed: () => void,
  ) {
    this.operations = operations;
    this.#holders = holders;
    this.#onClosed = onClosed;
  }

  /** @param onClosed called when it takes no more polls @throws AppError invalid_argument, resource_exhausted, unavailable */
  static async connect(
    operations: Operations,
    place: PolledTask & PolledOptions,
    holders: Map<string, PolledWorker>,
    onClosed: () => void,
  ): Promise<PolledWorker> {
    const { task, queue, name, outlivesServer, taskDefaults = { maxAttempts: 1 } } = place;
    const worker = new PolledWorker(operations, holders, onClosed);
    let heartbeatMs = 0;
    worker.#connection = await operations.workerConnect(
      {
        instance: randomUUID(),
        connection: 1,
        name: name === undefined ? unnamedWorker(task) : cutText(name, NAME_CHARACTERS_MAX),
        tasks: [{ name: task, ...taskDefaults }],
        queues: queue === undefined ? [] : [queue],
        slots: WORKER_SLOTS_MAX,
        prefetch: 0,
        labels: {},
        host: hostname(),
        pid: process.pid,
        sdk: "conductor",
        leaseMs: POLLING_LEASE_MS,
        held: [],
        isPolling: true,
        outlivesServer,
      },
      worker.#sink(),
      ({ heartbeatIntervalMs, epoch = 0 }) => {
        worker.epoch = epoch;
        heartbeatMs = heartbeatIntervalMs;
      },
    );
    // The server may have begun to stop meanwhile.
    if (worker.#isOver) await worker.#connection.closed(false);
    else worker.#beat(heartbeatMs);
    return worker;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** Begins to wait for up to `count` jobs. */
  poll(count: number, waitMs: number): WaitingPoll {
    this.#usedAtMs = performance.now();
    if (this.#waiting.length > 0 || this.#isOver) {
      return { jobs: Promise.resolve(this.#take(count)), endIn: () => undefined };
    }
    const { promise: jobs, resolve } = Promise.withResolvers<readonly JobDelivery[]>();
    const poll: Poll = {
      count,
      resolve: (taken) => {
        clearTimeout(timer);
        resolve(taken);
      },
    };
    const giveUp = (): void => {
      if (!this.#polls.delete(poll)) return;
      this.#openSlots(-count);
      poll.resolve([]);
    };
    let timer = setTimeout(giveUp, waitMs);
    this.#polls.add(poll);
    this.#openSlots(count);
    const endIn = (ms: number): void => {
      clearTimeout(timer);
      if (ms === 0) giveUp();
      else timer = setTimeout(giveUp, ms);
    };
    return { jobs, endIn };
  }

  /** Whether there may be jobs for a poll that waits. */
  get hasBacklog(): boolean {
    return this.#connected().polling.hasBacklog;
  }

  /** Gives jobs back whose client has gone. */
  giveBack(jobs: readonly AttemptRef[], outcome: ReportedOutcome = GIVEN_BACK): void {
    if (jobs.length === 0) return;
    for (const ref of jobs) this.forget(ref);
    const outcomes = jobs.map((ref) => ({ ...ref, ...outcome }));
    this.#connected().outcomes(outcomes).catch(ignore);
  }

  /** The connection for what a client says of an attempt. */
  get connection(): WorkerConnection {
    this.#usedAtMs = performance.now();
    return this.#connected();
  }

  /** An attempt is over. */
  forget({ jobId, attempt }: AttemptRef): void {
    const fence = fenceOf(jobId, attempt);
    this.#running.delete(fence);
    if (this.#holders.get(fence) === this) this.#holders.delete(fence);
  }

  #connected(): WorkerConnection {
    if (this.#connection === undefined) throw new Error("the worker is not connected yet");
    return this.#connection;
  }

  #openSlots(by: number): void {
    if (!this.#isOver && by !== 0) this.#connected().polling.openSlots(by);
  }

  #sink(): WorkerSink {
    const isOver = (): boolean => this.#isOver;
    return {
      isFull: false,
      get isOver() {
        return isOver();
      },
      jobs: (jobs) => this.#deliver(jobs),
      // A polling client cannot be told to stop. The attempt is ended here, and the client's later update is ignored as stale.
      stop: (refs, reason, _graceMs, message) =>
        setImmediate(() => this.end(refs, reason, message)),
      goodbye: () => this.#close(false),
    };
  }

  #deliver(jobs: readonly JobDelivery[]): void {
    for (const { id: jobId, attempt } of jobs) {
      // Another server may have ended the attempt before.
      this.forget({ jobId, attempt: attempt - 1 });
      const fence = fenceOf(jobId, attempt);
      this.#running.set(fence, { jobId, attempt });
      this.#holders.set(fence, this);
    }
    this.#waiting.push(...jobs);
    if (this.#isOver) return this.#giveLateBack();
    let answered = 0;
    for (const poll of this.#polls) {
      if (this.#waiting.length === 0) break;
      this.#polls.delete(poll);
      answered += poll.count;
      poll.resolve(this.#take(poll.count));
    }
    // The session holds the jobs now; a slot is open for each poll that still waits.
    this.#openSlots(jobs.length - answered);
    if (this.#waiting.length > 0) setTimeout(() => this.#giveLateBack(), LATE_MS_MAX).unref();
  }

  #take(count: number): readonly JobDelivery[] {
    return this.#waiting.splice(0, count);
  }

  #giveLateBack(): void {
    this.giveBack(this.#waiting.splice(0).map(({ id: jobId, attempt }) => ({ jobId, attempt })));
  }

  /** Ends attempts in their clients' place. */
  end(refs: readonly AttemptRef[], reason: StopReason, message: string): void {
    for (const ref of refs) this.forget(ref);
    if (reason === "stale_lease" || this.#isOver) return;
    const outcomes = refs.map(({ jobId, attempt }) =>
      reason === "cancelled"
        ? ({ jobId, attempt, kind: "cancelled" } as const)
        : ({ jobId, attempt, kind: "timed_out", error: { code: reason, message } } as const),
    );
    this.#connected().outcomes(outcomes).catch(ignore);
  }

  #beat(intervalMs: number): void {
    setTimeout(() => {
      if (this.#isOver) return;
      this.#connected().heartbeat();
      const isUsed = this.#polls.size > 0 || this.#running.size > 0;
      if (isUsed || performance.now() - this.#usedAtMs < IDLE_MS_MAX) this.#beat(intervalMs);
      else this.#close(true);
    }, intervalMs).unref();
  }

  #close(inOrder: boolean): void {
    if (this.#isOver) return;
    if (inOrder) this.#connected().drain();
    this.#isOver = true;
    this.#onClosed();
    this.#giveLateBack();
    for (const ref of this.#running.values()) this.forget(ref);
    for (const poll of this.#polls) poll.resolve([]);
    this.#polls.clear();
    this.#connection?.closed(inOrder).catch(ignore);
  }
}

/** If an outcome or a close cannot be recorded, the attempt stays as it is, and ends with its lease. */
function ignore(): void {}
