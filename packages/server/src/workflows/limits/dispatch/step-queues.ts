/** Moves the lines of limited steps after what no checkpoint tells of: a lost worker, a pause, a resume, a run that has ended. */
import type { LoopDependencies } from "../../../engine/background/dispatch/due-batches.ts";
import { claimQueues, claimLock, type ClaimQueue } from "../store/step-claim.ts";
import { advanceQueues } from "../transactions/step-limits.ts";

const LINES_MAX = 50;
/** Until the next pass: within a round over all lines, between two rounds, and while no step waits. */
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

  /** For the loop of timers, which must not wait for a lock here. Starts a pass if it is time. @returns milliseconds until the next one */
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
    const lines = await claimQueues(db, this.#after, LINES_MAX);
    if (lines.length === 0 && this.#after === START) return;
    this.#after = lines[LINES_MAX - 1] ?? START;
    for (const [namespaceId, own] of Map.groupBy(lines, (row) => row.namespace_id)) {
      const keys = own.map(({ line }) => line);
      await db
        .transaction(async (tx) => {
          await claimLock(tx, [namespaceId]);
          return advanceQueues(tx, namespaceId, keys);
        })
        .then(({ effects }) => announce(effects), onError);
    }
    const timerInMs = this.#after === START ? REST_MS.round : REST_MS.page;
    this.#nextAtMs = performance.now() + timerInMs;
    announce({ timerInMs });
  }
}
