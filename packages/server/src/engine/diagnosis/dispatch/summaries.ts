/**
 * The state of a namespace in a few numbers, for dashboards that stay open all day. However many watch, the database is
 * asked once a second, and less often when it takes long to answer.
 */
import { setTimeout as sleep } from "node:timers/promises";

import { SUMMARY_COST_FACTOR, SUMMARY_MS } from "../../../base/limits.ts";
import type { SummaryView } from "../../queues/domain/queue-view.ts";

interface Reading {
  readonly summary: Promise<SummaryView>;
  /** Monotonic milliseconds; Infinity while it is being read. */
  freshUntilMs: number;
}

export class Summaries {
  readonly #read: (namespaceId: number) => Promise<SummaryView>;
  readonly #latest = new Map<number, Reading>();

  constructor(read: (namespaceId: number) => Promise<SummaryView>) {
    this.#read = read;
  }

  /** The summary as it is, then again after each change, at most once a second. Ends when the signal aborts. */
  async *watch(namespaceId: number, signal: AbortSignal): AsyncGenerator<SummaryView> {
    let lastSent = "";
    while (!signal.aborted) {
      const summary = await this.#fresh(namespaceId);
      const text = JSON.stringify(summary);
      if (text !== lastSent) yield summary;
      lastSent = text;
      await sleep(SUMMARY_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  #fresh(namespaceId: number): Promise<SummaryView> {
    const latest = this.#latest.get(namespaceId);
    if (latest !== undefined && performance.now() < latest.freshUntilMs) return latest.summary;
    const startMs = performance.now();
    // All watchers of the namespace share this read. After a slow read the result is kept longer, which bounds the load on the database.
    const reading: Reading = { summary: this.#read(namespaceId), freshUntilMs: Infinity };
    this.#latest.set(namespaceId, reading);
    const end = (): void => {
      const endMs = performance.now();
      const restMs = Math.max(SUMMARY_MS / 2, (endMs - startMs) * SUMMARY_COST_FACTOR);
      reading.freshUntilMs = endMs + restMs;
    };
    reading.summary.then(end, () => this.#latest.delete(namespaceId));
    return reading.summary;
  }
}
