/** Polling clients have no connection, so the server connects a worker for each caller, namespace, type of task, domain and name. */
import assert from "node:assert/strict";

import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import type { WorkerConnection } from "../../engine/connections/dispatch/worker-connection.ts";
import type { JobDelivery } from "../../engine/workers/dispatch/worker-session.ts";
import { fenceOf, type AttemptRef, type JobError } from "../../engine/jobs/domain/job.ts";
import { updatingWorker } from "./domain/reported.ts";
import { jobTaskId, type NamedAttempt } from "./domain/task-id.ts";
import { PolledWorker, type PolledOptions, type PolledTask } from "./polled-worker.ts";

export interface PollRequest extends PolledTask {
  readonly count: number;
  readonly waitMs: number;
}

/** How long the end of an attempt is waited for. */
const END_MS_MAX = 60_000;
/** With jobs in its queue, the next one comes with the answer to an update if it is there within this time. */
const NEXT_MS_MAX = 50;

/** Workers of one caller that keep the names that their clients give them. */
const NAMED_MAX = 1_000;
const TASK_IDS_MAX = 100_000;

export class PolledWorkers {
  /** The entrance gives a caller the same operations each time. */
  readonly #workers = new WeakMap<Operations, Map<string, Promise<PolledWorker>>>();
  /** The worker that has each attempt, by `fenceOf(jobId, attempt)`. */
  readonly #holders = new Map<string, PolledWorker>();
  /** The attempts that were given out here under the id of a task, the oldest first. */
  readonly #byTaskId = new Map<string, AttemptRef>();
  readonly #options: PolledOptions;
  /** Changes with each restore of the database, and is 0 without one. Undefined until a worker has connected. */
  #epoch: number | undefined;

  constructor(options: PolledOptions = {}) {
    this.#options = options;
  }

  /** @param signal aborted when the client is gone */
  async poll(
    operations: Operations,
    request: PollRequest,
    signal: AbortSignal,
  ): Promise<readonly JobDelivery[]> {
    const worker = await this.#worker(operations, request);
    this.#epoch = worker.epoch;
    if (signal.aborted) return [];
    const poll = worker.poll(request.count, request.waitMs);
    const leave = (): void => poll.endIn(0);
    signal.addEventListener("abort", leave);
    const jobs = await poll.jobs;
    signal.removeEventListener("abort", leave);
    if (!signal.aborted) return jobs;
    this.giveBack(jobs);
    return [];
  }

  /**
   * Waits for the next job of the worker that runs this attempt, already while `end` ends it: what follows can come with the
   * same commit. Other callers end the attempt and get no job.
   */
  async pollWhile(
    operations: Operations,
    ref: AttemptRef,
    end: () => Promise<void>,
  ): Promise<readonly JobDelivery[]> {
    const worker = this.#holderOf(ref);
    if (worker?.operations !== operations) {
      await end();
      return [];
    }
    const next = worker.poll(1, END_MS_MAX);
    try {
      await end();
    } catch (error) {
      next.endIn(0);
      this.giveBack(await next.jobs);
      throw error;
    }
    next.endIn(worker.hasBacklog ? NEXT_MS_MAX : 0);
    return next.jobs;
  }

  /** Puts jobs back to their queue at once, whose client will not hear of them. */
  giveBack(jobs: readonly JobDelivery[]): void {
    for (const { id: jobId, attempt } of jobs) {
      this.#holderOf({ jobId, attempt })?.giveBack([{ jobId, attempt }]);
    }
  }

  /** Fails the attempt of a job that its client will not get. */
  fail({ id: jobId, attempt }: JobDelivery, error: JobError): void {
    this.#holderOf({ jobId, attempt })?.giveBack([{ jobId, attempt }], {
      kind: "retry",
      error,
      isUnstarted: true,
    });
  }

  /** Ends the attempt of a job whose time is up before its client gets it. */
  timeOut({ id: jobId, attempt }: JobDelivery): void {
    const ref = { jobId, attempt };
    this.#holderOf(ref)?.end([ref], "timed_out", "The task took longer than its timeout.");
  }

  /**
   * A connection that can say something of an attempt, also of one that another caller or another server has.
   *
   * @throws AppError job_not_found, permission_denied: the caller could not be a worker of the job
   */
  async connectionFor(
    operations: Operations,
    ref: AttemptRef,
    workerId?: string | null,
  ): Promise<WorkerConnection> {
    const holder = this.#holderOf(ref);
    const isHeld = holder !== undefined && !holder.isOver;
    if (isHeld && holder.operations === operations) return holder.connection;
    const { task } = await operations.jobGet(ref.jobId);
    const place = { task, queue: undefined, name: updatingWorker(workerId) };
    // Connects with the caller's own rights, also where the holder's connection is used then.
    const own = await this.#worker(operations, place);
    this.#epoch = own.epoch;
    return isHeld && !holder.isOver ? holder.connection : own.connection;
  }

  /**
   * The attempt that a task's id names now. When a worker postpones a task with IN_PROGRESS, the task keeps its id, but its job goes on
   * with the next attempt. If that attempt is still waiting, it is leased here, so that the update can end it.
   *
   * @returns the same attempt when it is over
   * @throws AppError job_not_found
   */
  async follow(
    operations: Operations,
    ref: AttemptRef,
    workerId?: string | null,
  ): Promise<AttemptRef> {
    const { jobId } = ref;
    const job = await operations.jobGet(jobId);
    if (job.attempt === ref.attempt && job.state === "running") return ref;
    const isWaiting = ["waiting", "scheduled", "queued"].includes(job.state);
    if ((job.state !== "running" && !isWaiting) || ref.attempt > job.attempt + 1) return ref;
    const since = (await operations.attemptList(jobId)).filter(
      ({ attempt, outcome }) => attempt >= ref.attempt && outcome !== undefined,
    );
    if (since.some(({ outcome }) => outcome !== "snoozed")) return ref;
    if (!isWaiting) return { jobId, attempt: job.attempt };
    const { polling } = await this.connectionFor(operations, ref, workerId);
    const attempt = await polling.take(jobId);
    return attempt === undefined ? ref : { jobId, attempt };
  }

  /** The id under which a client gets a job that it has polled. */
  idOf({ id: jobId, attempt }: JobDelivery): string {
    return jobTaskId({ jobId, attempt }, this.#epoch);
  }

  /** @throws AppError change_refused: the attempt was given out before a restore that has lost it; job_not_found */
  async requireKept(
    operations: Operations,
    named: NamedAttempt,
    workerId?: string | null,
  ): Promise<void> {
    if (this.#epoch === undefined) await this.connectionFor(operations, named, workerId);
    const epoch = this.#epoch ?? assert.fail("a worker has connected");
    if (epoch === 0 || named.epoch === epoch) return;
    const { jobId } = named;
    if ((await operations.jobGet(jobId)).createdAt.getTime() > epoch) return;
    const attempt = (await operations.attemptList(jobId)).find(
      (one) => one.attempt === named.attempt,
    );
    if ((attempt?.leasedAt?.getTime() ?? Infinity) < epoch) return;
    const message = `This id is from before a restore of the database. Attempt ${named.attempt} is now ${jobTaskId(named, epoch)}.`;
    throw new AppError("change_refused", message, { jobId });
  }

  /** Notes the id under which a client has got a job, so that its updates need no look into the database. */
  name({ id: jobId, attempt }: JobDelivery, taskId: string): void {
    this.#byTaskId.delete(taskId);
    this.#byTaskId.set(taskId, { jobId, attempt });
    for (const [oldest, ref] of this.#byTaskId) {
      if (this.isHere(ref) && this.#byTaskId.size <= TASK_IDS_MAX) break;
      this.#byTaskId.delete(oldest);
    }
  }

  /** The attempt of a task, if it was given out here and is not over. */
  polledAs(taskId: string): AttemptRef | undefined {
    const ref = this.#byTaskId.get(taskId);
    return ref !== undefined && this.isHere(ref) ? ref : undefined;
  }

  /** Whether an attempt was given out here, and is not over. */
  isHere(ref: AttemptRef): boolean {
    return this.#holderOf(ref) !== undefined;
  }

  /** An attempt is over. */
  forget(ref: AttemptRef): void {
    this.#holderOf(ref)?.forget(ref);
  }

  #holderOf({ jobId, attempt }: AttemptRef): PolledWorker | undefined {
    return this.#holders.get(fenceOf(jobId, attempt));
  }

  #worker(operations: Operations, { task, queue, name }: PolledTask): Promise<PolledWorker> {
    const workers = this.#workers.get(operations) ?? new Map<string, Promise<PolledWorker>>();
    this.#workers.set(operations, workers);
    // Of clients with a new name for each poll, the later ones share a worker.
    const isKept = workers.size < NAMED_MAX || workers.has(JSON.stringify([task, queue, name]));
    const place = { ...this.#options, task, queue, name: isKept ? name : undefined };
    const key = JSON.stringify([task, queue, place.name]);
    const known = workers.get(key);
    if (known !== undefined) return known;
    const forget = (): void => void workers.delete(key);
    const worker = PolledWorker.connect(operations, place, this.#holders, forget);
    workers.set(key, worker);
    worker.catch(forget);
    return worker;
  }
}
