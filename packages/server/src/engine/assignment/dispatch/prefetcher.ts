/**
 * Automatic prefetch: jobs are leased ahead for workers with short handlers, so that a free slot does not wait for a commit.
 *
 * The jobs wait in this server, not in the worker (ADR 14). No worker has seen their fences, so their leases can be undone without
 * using an attempt, even while the worker is blocked or after it has crashed. That happens when one has waited too long, and whenever
 * the queue might decide otherwise now: after a pause, a cancel, a changed limit or a more urgent job.
 *
 * This applies only to workers whose hello has `isPrefetchAutomatic`. The TypeScript SDK sets it unless `prefetch` is a number.
 */
import { isDatabaseTrouble } from "../../../db/errors.ts";
import { undoLeases } from "../../outcomes/transactions/undo-leases.ts";
import type { EndWriterOptions } from "../../outcomes/dispatch/end-writer.ts";
import {
  PREFETCH_WAIT_MS_MAX,
  type PrefetchBuffer,
} from "../../workers/dispatch/prefetch-buffer.ts";
import type { JobDelivery, WorkerSession } from "../../workers/dispatch/worker-session.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";

export interface PrefetcherOptions extends EndWriterOptions {
  readonly workers: Workers;
  readonly now: () => number;
}

type Buffer = PrefetchBuffer<JobDelivery>;

export class Prefetcher {
  readonly #options: PrefetcherOptions;
  readonly #woken = new Set<WorkerSession>();
  /** The sessions that have a timer for their oldest prefetched job. */
  readonly #timed = new Set<WorkerSession>();
  readonly #returning = new Set<Promise<void>>();
  #nextRun: PromiseWithResolvers<void> | undefined;

  constructor(options: PrefetcherOptions) {
    this.#options = options;
    options.workers.onPrefetch((session) => this.#wake(session));
  }

  recallAll(): void {
    for (const session of this.#options.workers.all()) session.recall();
  }

  /** Waits until the jobs that were recalled so far have returned. */
  async idle(): Promise<void> {
    this.#run();
    await Promise.all(this.#returning);
  }

  /** Waits until a closed session has returned all its prefetched jobs, including those whose leases were still in progress. */
  async emptied(session: WorkerSession): Promise<void> {
    while ((session.prefetched?.reservedCount ?? 0) > 0)
      await (this.#nextRun ??= Promise.withResolvers()).promise;
    await this.idle();
  }

  /** Defers the work to a microtask, so that all outcomes of one message are answered by one message of jobs. */
  #wake(session: WorkerSession): void {
    if (this.#woken.size === 0) queueMicrotask(() => this.#run());
    this.#woken.add(session);
  }

  #run(): void {
    this.#nextRun?.resolve();
    this.#nextRun = undefined;
    for (const session of this.#woken) {
      this.#woken.delete(session);
      const { prefetched } = session;
      if (prefetched === undefined) continue;
      if (prefetched.isRecalled) {
        const returning = this.#giveBack(session, prefetched)
          .catch(this.#options.onError)
          .finally(() => this.#returning.delete(returning));
        this.#returning.add(returning);
        continue;
      }
      if (session.takesJobs)
        this.#options.workers.send(session, session.takeStartable(this.#options.now()));
      this.#watch(session, prefetched);
      // A lease of few jobs costs nearly as much as one of many. So with a backlog, the buffer is refilled only when it is half empty.
      if (session.group?.backlogCount === 0 || prefetched.count <= prefetched.window / 2)
        session.group?.offerPrefetch(session);
    }
  }

  /** Recalls the buffer when its oldest job has waited too long. Otherwise a slow handler would keep jobs from idle workers. */
  #watch(session: WorkerSession, prefetched: Buffer): void {
    if (prefetched.entries.length === 0 || this.#timed.has(session)) return;
    const sinceMs = prefetched.entries.reduce(
      (least, entry) => Math.min(least, entry.sinceMs),
      Infinity,
    );
    const leftMs = sinceMs + PREFETCH_WAIT_MS_MAX - this.#options.now();
    if (leftMs <= 0) return session.recall();
    this.#timed.add(session);
    setTimeout(() => {
      this.#timed.delete(session);
      this.#wake(session);
    }, leftMs).unref();
  }

  /** Undoes the leases of all jobs in a recalled buffer. */
  async #giveBack(session: WorkerSession, prefetched: Buffer): Promise<void> {
    const { db, owners, workers, announce } = this.#options;
    const jobs = prefetched.take(Infinity).map(({ job }) => job);
    const refs = jobs.map(({ id, attempt }) => ({ jobId: id, attempt }));
    // The table shows these jobs as running until the commit. `ending` lists the attempts that a reconciliation skips. Without it, one that
    // runs during the undo would take these jobs for undelivered, and put them back into the buffer. They would be sent from there and also
    // be leased again, and so run twice.
    for (const ref of refs) session.ending.add(ref);
    prefetched.isRecalled = false;
    const resume = pauseDeliveries(session, prefetched);
    try {
      announce(await undoLeases(db, owners, session.key, jobs));
    } catch (error) {
      // A closed session has no stream to close or to send on. The jobs stay leased, until the worker's next connection gets them or they
      // are taken back.
      if (session.isClosed) throw error;
      // After an outage or a timeout the undo may still commit, so the jobs cannot be sent. A retry could undo their next lease, which has
      // the same fence. The worker's next connection makes a late undo do nothing, and reads from the table which jobs the worker has.
      if (isDatabaseTrouble(error)) workers.close(session, "connection_replaced");
      // The database has refused the undo, so the jobs are still leased. The worker returns those that it has no slot for as outcomes, and
      // the writer of outcomes isolates a bad job.
      else workers.send(session, jobs);
      throw error;
    } finally {
      session.ending.deleteAll(refs);
      resume();
      // A newer connection of the worker makes the undo do nothing. If that connection is on this server, it gets the jobs.
      if (session.isClosed) workers.reconcile(session.id);
    }
  }
}

/** How long a return keeps new jobs from its worker. It can wait for the lock of one run, which must not idle the whole worker. */
const DELIVERY_PAUSE_MS_MAX = 1_000;

/** Stops deliveries to a worker, because new jobs would overtake the returning ones. @returns a function that resumes them */
function pauseDeliveries(session: WorkerSession, prefetched: Buffer): () => void {
  let isPaused = true;
  const resume = (): void => {
    clearTimeout(timer);
    if (isPaused) prefetched.returningCount -= 1;
    isPaused = false;
    session.group?.recount();
  };
  const timer = setTimeout(resume, DELIVERY_PAUSE_MS_MAX);
  prefetched.returningCount += 1;
  session.group?.recount();
  return resume;
}
