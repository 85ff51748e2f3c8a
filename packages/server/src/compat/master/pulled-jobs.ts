/**
 * Workers of other schedulers, whose messages name no attempt: their jobs get ids that contain it, so that a late result changes
 * nothing. A job whose worker falls silent goes to another one, by the heartbeat timeout of its task.
 */
import type { Operations } from "../../app/operations.ts";
import { DEFAULT_NAMESPACE } from "../../base/scope.ts";
import type { JobDelivery } from "../../engine/workers/dispatch/worker-session.ts";
import { fenceOf, type AttemptRef } from "../../engine/jobs/domain/job.ts";
import type { ReportedOutcome } from "../../engine/outcomes/domain/outcome.ts";
import { parseTaskId } from "../conductor/domain/task-id.ts";
import { PolledWorkers } from "../conductor/polled-workers.ts";

export interface PullingWorker {
  /** @default "default" */
  readonly namespace?: string | undefined;
  /** As the worker calls itself. */
  readonly worker: string;
}

export interface PullOptions extends PullingWorker {
  readonly tasks: readonly string[];
  /** @default that of jobs that name none */
  readonly queue?: string | undefined;
  readonly count: number;
  readonly waitMs: number;
}

/** Both forms of a job's id lead to the job. */
export function plainJobId(jobId: string): string {
  const place = parseTaskId(jobId);
  return place?.kind === "job" ? place.jobId : jobId;
}

export class PulledJobs {
  readonly #workers = new PolledWorkers();
  /** What each worker runs. A worker without jobs is forgotten. */
  readonly #held = new Map<string, Map<string, AttemptRef>>();

  /** Jobs of some tasks, as soon as there is one. */
  async pull(
    operations: Operations,
    { namespace, worker, tasks, queue, count, waitMs }: PullOptions,
    signal: AbortSignal,
  ): Promise<readonly JobDelivery[]> {
    const enough = new AbortController();
    const either = AbortSignal.any([signal, enough.signal]);
    const polls = tasks.map(async (task) => {
      const request = { task, queue, name: worker, count, waitMs };
      const jobs = await this.#workers.poll(operations, request, either);
      // One task has jobs, so the polls for the other tasks end. A job that reaches them after this goes back to its queue.
      if (jobs.length > 0) enough.abort();
      return jobs;
    });
    const jobs = (await Promise.all(polls)).flat();
    const key = keyOf({ namespace, worker });
    const held = this.#held.get(key) ?? new Map<string, AttemptRef>();
    for (const { id: jobId, attempt } of jobs) {
      held.set(fenceOf(jobId, attempt), { jobId, attempt });
    }
    if (held.size > 0) this.#held.set(key, held);
    return jobs;
  }

  /** The id of a job as its worker knows it. */
  idOf(job: JobDelivery): string {
    return this.#workers.idOf(job);
  }

  /** Puts the jobs of a worker back that has restarted: its heartbeats would keep them until their timeout. */
  async restarted(operations: Operations, worker: PullingWorker): Promise<void> {
    const error = { code: "worker_lost", message: `The worker ${worker.worker} has restarted.` };
    const held = [...this.#heldBy(operations, worker)];
    for (const ref of held.filter((one) => this.#workers.isHere(one))) {
      await this.finish(operations, ref, { kind: "lost", error });
    }
  }

  /** @throws AppError wrong_home: a heartbeat must not succeed while the worker's leases run out at its home; permission_denied */
  #heldBy(operations: Operations, worker: PullingWorker): Iterable<AttemptRef> {
    const refusal =
      operations.homeRefusal ?? operations.refusalOf(["workerConnect"], worker.worker);
    if (refusal !== undefined) throw refusal;
    return this.#held.get(keyOf(worker))?.values() ?? [];
  }

  /** The worker is alive, and so are its jobs. */
  async heartbeat(operations: Operations, worker: PullingWorker): Promise<void> {
    for (const ref of this.#heldBy(operations, worker)) {
      if (!this.#workers.isHere(ref)) this.#drop(ref);
      else
        (await this.#workers.connectionFor(operations, ref)).progress([
          { ...ref, value: undefined },
        ]);
    }
  }

  /**
   * Ends the attempt of a job.
   *
   * @returns whether it counts: not when the job has gone on without this worker
   * @throws AppError job_not_found
   */
  async finish(
    operations: Operations,
    ref: AttemptRef,
    outcome: ReportedOutcome & { readonly result?: string | undefined },
  ): Promise<boolean> {
    const connection = await this.#workers.connectionFor(operations, ref);
    this.#workers.forget(ref);
    this.#drop(ref);
    return connection.polling.outcome({ ...ref, ...outcome });
  }

  /** Keeps a line that a job's worker says. @throws AppError job_not_found */
  async log(operations: Operations, jobId: string, message: string): Promise<void> {
    const ref = await this.refOf(operations, jobId);
    const connection = await this.#workers.connectionFor(operations, ref);
    await connection.polling.logs(ref, [
      { ...ref, at: new Date(), level: "info", message, fields: undefined },
    ]);
  }

  /** Puts jobs back that their worker does not take. */
  giveBack(jobs: readonly JobDelivery[]): void {
    for (const { id: jobId, attempt } of jobs) this.#drop({ jobId, attempt });
    this.#workers.giveBack(jobs);
  }

  /** @param jobId with or without its attempt @throws AppError job_not_found, change_refused */
  async refOf(operations: Operations, jobId: string): Promise<AttemptRef> {
    const place = parseTaskId(jobId);
    if (place?.kind === "job") {
      await this.#workers.requireKept(operations, place);
      return place;
    }
    const { id, attempt } = await operations.jobGet(jobId);
    return { jobId: id, attempt };
  }

  #drop({ jobId, attempt }: AttemptRef): void {
    for (const [worker, held] of this.#held) {
      if (held.delete(fenceOf(jobId, attempt)) && held.size === 0) this.#held.delete(worker);
    }
  }
}

function keyOf({ namespace = DEFAULT_NAMESPACE.namespace, worker }: PullingWorker): string {
  return JSON.stringify([namespace, worker]);
}
