/**
 * A free permit returns one waiting job to the queue. If that job is too long for a worker with a deadline, the permit would stay unused
 * while shorter jobs wait behind it. So one of the shorter jobs returns too. An ordered key is not affected: its jobs wait for their
 * tickets.
 */
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import { unfitKeys } from "../../lease/store/time-fit.ts";
import { waitingWake } from "../../limits/store/waiting.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { LoopDependencies } from "../../background/dispatch/due-batches.ts";
import type { WorkerDeadline } from "../../workers/dispatch/worker-deadline.ts";

export class UnfitJobs {
  readonly #dependencies: LoopDependencies;
  /**
   * By lane view and limit key, the version of the unfit jobs that were last bypassed. The same jobs are bypassed only once: a job that
   * returns and still cannot start would otherwise move between waiting and queued for ever.
   */
  readonly #passed = new WeakMap<Lane, ReadonlyMap<string, string>>();

  constructor(dependencies: LoopDependencies) {
    this.#dependencies = dependencies;
  }

  /** Requeues jobs that fit, in the lanes where a lease found nothing more. @param views the lane views that a lease has just searched */
  async passOver(views: readonly Lane[], deadline: WorkerDeadline): Promise<void> {
    const { db, announce } = this.#dependencies;
    for (const view of views.filter(({ isLimited, hasBacklog }) => isLimited && !hasBacklog)) {
      const fit = deadline.fit([view]);
      const keys = await unfitKeys(db, view.id, fit, LEASE_BATCH_MAX);
      const news = keys.filter(({ key, version }) => this.#passed.get(view)?.get(key) !== version);
      if (news.length > 0) announce({ returned: await waitingWake(db, news, fit) });
      this.#passed.set(view, new Map(keys.map(({ key, version }) => [key, version])));
    }
  }
}
