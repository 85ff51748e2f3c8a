/**
 * The sweep over the queues of limited steps. Only the steps of durable functions wait in these queues.
 *
 * Usually a checkpoint frees permits, and wakes the next steps. No checkpoint arrives when a worker is lost, or a run is paused, resumed or
 * ended. Without this sweep, the steps behind it would wait although permits are free.
 */
import type { LoopDependencies } from "../../../engine/background/dispatch/due-batches.ts";
import { claimQueues, claimLock, type ClaimQueue } from "../store/step-claim.ts";
import { advanceQueues } from "../transactions/step-limits.ts";

/** How many queues one pass advances. */
const QUEUES_MAX = 50;
/** The time until the next pass: between two pages of queues, after the last page, and while no step waits. */
const REST_MS = { page: 100, round: 500, idle: 5_000 };
const START: ClaimQueue = { namespace_id: 0, line: "" };

export class StepQueues {
  readonly #dependencies: LoopDependencies;
  #after = START;
  #nextAtMs = 0;
  #pass: Promise<void> | undefined;

  constructor(dependencies: LoopDependencies) {
    this.#dependencies = dependencies;
  }

  /**
   * Starts a pass if one is due. It does not wait for the pass, because the loop of timers calls it and must not wait for a lock.
   *
   * @returns milliseconds until it should be called again
   */
  startIfDue(): number {
    const leftMs = Math.ceil(this.#nextAtMs - performance.now());
    if (leftMs > 0) return leftMs;
    this.#nextAtMs = performance.now() + REST_MS.idle;
    this.#pass ??= this.#movePage()
      .catch(this.#dependencies.onError)
      .finally(() => (this.#pass = undefined));
    return REST_MS.idle;
  }

  async idle(): Promise<void> {
    await this.#pass;
  }

  async #movePage(): Promise<void> {
    const { db, announce, onError } = this.#dependencies;
    const queues = await claimQueues(db, this.#after, QUEUES_MAX);
    // No step waits, so the long rest that `startIfDue` has set stays.
    if (queues.length === 0 && this.#after === START) return;
    this.#after = queues[QUEUES_MAX - 1] ?? START;
    for (const [namespaceId, own] of Map.groupBy(queues, (row) => row.namespace_id)) {
      const keys = own.map(({ line: key }) => key);
      await db
        .transaction(async (tx) => {
          await claimLock(tx, [namespaceId]);
          return advanceQueues(tx, namespaceId, keys);
        })
        .then(({ effects }) => announce(effects), onError);
    }
    const timerInMs = this.#after === START ? REST_MS.round : REST_MS.page;
    this.#nextAtMs = performance.now() + timerInMs;
    // The loop of timers was given the long rest. Wake it in time for the next pass.
    announce({ timerInMs });
  }
}
