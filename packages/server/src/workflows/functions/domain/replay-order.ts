/**
 * The order in which a replay gets the results of steps. Without repairs, that is the order of their records.
 *
 * Suppose that the code runs `pay` and then `mail`, and that a repair repeats `pay` and keeps `mail`. The new record of `pay` now has a
 * higher number than that of `mail`. Judged by numbers, a later rerun of `mail` would discard `pay` as a later step, and pay again. So each
 * step gets a start and an end on the scale of record numbers, and never ends before the step that it follows.
 */
import { isMarker } from "@baton/sdk/internal";

interface OrderedStep {
  readonly name: string;
  readonly number: number;
  readonly after?: number | undefined;
  /** The name of the step that has the record `after`. It stays known when a repair discards that record. */
  readonly afterName?: string | undefined;
}

/** The distance from a kept step to the one that it follows. It is so small that a whole history fits between two record numbers. */
const NEXT = 2 ** -18;
/** Higher than any record number. A step goes there if the step that it follows was discarded, and has not run again. */
const UNREACHED = 2 ** 20;

export class ReplayOrder {
  readonly #spans = new Map<OrderedStep, { readonly start: number; readonly end: number }>();

  constructor(byName: ReadonlyMap<string, OrderedStep>) {
    const steps = [...byName.values()].toSorted((a, b) => a.number - b.number);
    const followers = Map.groupBy(steps, (one) =>
      isMarker(one.name) ? undefined : byName.get(one.afterName ?? ""),
    );
    // The walk begins with the steps that follow no other. All steps are tried after them, because reordered code can make a cycle of
    // followers that no first step leads to.
    for (const first of [...(followers.get(undefined) ?? []), ...steps]) {
      const { name, after = 0, afterName } = first;
      const isReached = afterName === undefined || isMarker(name);
      const queue: [OrderedStep, number][] = [[first, isReached ? after : UNREACHED + after]];
      for (const [step, start] of queue) {
        if (this.#spans.has(step)) continue;
        const end = Math.max(step.number, start + NEXT);
        this.#spans.set(step, { start, end });
        for (const next of followers.get(step) ?? []) queue.push([next, end]);
      }
    }
  }

  startOf(step: OrderedStep): number {
    return this.#spans.get(step)?.start ?? 0;
  }

  endOf(step: OrderedStep): number {
    return this.#spans.get(step)?.end ?? step.number;
  }

  /** Whether the code had the result of `earlier` when it started a step. */
  follows(step: OrderedStep, earlier: OrderedStep): boolean {
    return this.startOf(step) >= this.endOf(earlier);
  }
}
