/**
 * Automatic prefetch: jobs are leased ahead for workers with short handlers, so that a free slot does not wait for a commit.
 *
 * The jobs wait in this server, not in the worker (ADR 14). No worker has seen their fences, so their leases can be undone without
 * using an attempt, even while the worker is blocked or after it has crashed. That happens when one has waited too long, and whenever
 * the queue might decide otherwise now: after a pause, a cancel, a changed limit or a more urgent job.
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
  /** Sessions with a timer. */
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

  /** Waits until a closed session has returned everything, also the jobs of statements under way. */
  async emptied(session: WorkerSession): Promise<void> {
    while ((session.prefetched?.reservedCount ?? 0) > 0)
      await (this.#nextRun ??= Promise.withResolvers()).promise;
    await this.idle();
  }

  /** All outcomes of a message are answered by one message of jobs. */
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
      // A lease of few jobs costs nearly as much as one of many.
      if (session.group?.backlogCount === 0 || prefetched.count <= prefetched.window / 2)
        session.group?.offerPrefetch(session);
    }
  }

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

  async #giveBack(session: WorkerSession, prefetched: Buffer): Promise<void> {
    const { db, owners, workers, announce } = this.#options;
    const jobs = prefetched.take(Infinity).map(({ job }) => job);
    const refs = jobs.map(({ id, attempt }) => ({ jobId: id, attempt }));
    for (const ref of refs) session.ending.add(ref);
    prefetched.isRecalled = false;
    const resume = holdBack(session, prefetched);
    try {
      announce(await undoLeases(db, owners, session.key, jobs));
    } catch (error) {
      if (session.isClosed) throw error;
      // It may still commit, and a repeat could undo the next lease. The worker's next connection fences it, and reads the table.
      if (isDatabaseTrouble(error)) workers.close(session, "connection_replaced");
      // The worker returns what it has no slot for, by outcomes, which isolate a bad job.
      else workers.send(session, jobs);
      throw error;
    } finally {
      session.ending.deleteAll(refs);
      resume();
      if (session.isClosed) workers.reconcile(session.id);
    }
  }
}

/** A return can wait for the lock of one run, which must not idle the whole worker. */
const HOLD_BACK_MS_MAX = 1_000;

/** Gives a worker no jobs that would overtake returning ones. @returns ends that */
function holdBack(session: WorkerSession, prefetched: Buffer): () => void {
  let isHeld = true;
  const resume = (): void => {
    clearTimeout(timer);
    if (isHeld) prefetched.returningCount -= 1;
    isHeld = false;
    session.group?.recount();
  };
  const timer = setTimeout(resume, HOLD_BACK_MS_MAX);
  prefetched.returningCount += 1;
  session.group?.recount();
  return resume;
}
