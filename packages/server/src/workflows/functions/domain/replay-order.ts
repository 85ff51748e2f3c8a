/**
 * The order in which a replay gets the results of steps. It is that of their records, until a repair keeps a step behind one that runs
 * again. By the numbers of records, a rerun of the kept step would then repeat payments that precede it in the code.
 */
import { isMarker } from "@baton/sdk/internal";

interface Placed {
  readonly name: string;
  readonly number: number;
  readonly after?: number | undefined;
  /** The step whose record `after` is. It stays when a repair discards that record. */
  readonly afterName?: string | undefined;
}

/** A whole history of kept steps fits between two records. */
const NEXT = 2 ** -18;
/** Beyond all records. */
const UNREACHED = 2 ** 20;

export class ReplayOrder {
  readonly #places = new Map<Placed, { readonly start: number; readonly end: number }>();

  constructor(byName: ReadonlyMap<string, Placed>) {
    const steps = [...byName.values()].toSorted((a, b) => a.number - b.number);
    const followers = Map.groupBy(steps, (one) =>
      isMarker(one.name) ? undefined : byName.get(one.afterName ?? ""),
    );
    // Reordered code can make a cycle, which no first step leads to.
    for (const first of [...(followers.get(undefined) ?? []), ...steps]) {
      const { name, after = 0, afterName } = first;
      const isReached = afterName === undefined || isMarker(name);
      const queue: [Placed, number][] = [[first, isReached ? after : UNREACHED + after]];
      for (const [step, start] of queue) {
        if (this.#places.has(step)) continue;
        const end = Math.max(step.number, start + NEXT);
        this.#places.set(step, { start, end });
        for (const next of followers.get(step) ?? []) queue.push([next, end]);
      }
    }
  }

  startOf(step: Placed): number {
    return this.#places.get(step)?.start ?? 0;
  }

  endOf(step: Placed): number {
    return this.#places.get(step)?.end ?? step.number;
  }

  /** Whether the code had the result of `earlier` when it started a step. */
  follows(step: Placed, earlier: Placed): boolean {
    return this.startOf(step) >= this.endOf(earlier);
  }
}
