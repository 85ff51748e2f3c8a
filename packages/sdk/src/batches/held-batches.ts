/** The batches of a worker. Each batch takes its slots through one placeholder attempt, its `holder`. */
import { stepsOf, type Task } from "../jobs/task.ts";
import type { Attempt } from "../worker/attempt.ts";
import { HeldBatch, shareSecrets } from "./held-batch.ts";

export class HeldBatches {
  readonly #tasks: ReadonlyMap<string, Task>;

  constructor(tasks: ReadonlyMap<string, Task>) {
    this.#tasks = tasks;
  }

  of(attempt: Attempt): HeldBatch | undefined {
    return attempt.batch instanceof HeldBatch ? attempt.batch : undefined;
  }

  /** The items of a holder, or else the attempt itself. */
  itemsOf(attempt: Attempt): readonly Attempt[] {
    return [...(this.of(attempt)?.items ?? [attempt])];
  }

  /** Groups the items of one message. @returns what needs slots */
  group(attempts: readonly Attempt[]): readonly Attempt[] {
    const byId = new Map<string | undefined, HeldBatch>();
    const holders = new Set<Attempt>();
    for (const attempt of attempts) {
      const task = this.#tasks.get(attempt.job.task);
      const handler = task && stepsOf(task).handleBatch;
      const batch = handler && (byId.get(attempt.job.batchId) ?? new HeldBatch(handler, attempt));
      holders.add(batch?.holder ?? attempt);
      if (batch === undefined) continue;
      batch.add(attempt);
      byId.set(attempt.job.batchId, batch);
    }
    for (const { items } of byId.values()) shareSecrets([...items].map(({ job }) => job));
    return [...holders];
  }
}
