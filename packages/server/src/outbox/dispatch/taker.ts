/** Decides when to deliver the entries of which namespace. */
import { loadOutboxDelivery } from "@baton/sdk/internal";

import { Hint } from "../../engine/dispatch/hint-listeners.ts";
import type { Look } from "../store/outbox.ts";
import type { OwnRoute } from "./route.ts";

/** While there is work, and where producers send no wake-ups. */
const POLL_MS_MIN = 100;
export const POLL_MS_MAX = 6_000;
/** A look finds the others. */
const WOKEN_MAX = 1_000;

interface TakerOptions {
  readonly look: () => Promise<Look | undefined>;
  readonly routeOf: (namespace: string, role: string | null) => OwnRoute;
  readonly signal: AbortSignal;
}

export class Taker {
  readonly #options: TakerOptions;
  readonly #hint = new Hint();
  readonly #due = new Set<string>();
  #deliverDue: Awaited<ReturnType<typeof loadOutboxDelivery>> | undefined;
  #look: Look | undefined;
  #lookAtMs = 0;
  #pollMs = POLL_MS_MIN;

  constructor(options: TakerOptions) {
    this.#options = options;
  }

  get isTaking(): boolean {
    return this.#look !== undefined;
  }

  /** @param namespaces that have new entries; none if anything else may have changed */
  readonly wake = (namespaces: readonly string[]): void => {
    if (namespaces.length === 0) this.#lookAtMs = 0;
    else if (!this.isTaking) return;
    for (const name of namespaces) if (this.#due.size < WOKEN_MAX) this.#due.add(name);
    this.#hint.wake();
  };

  /** Until the next pass has something to do. */
  async rest(): Promise<void> {
    if (this.#due.size > 0) return;
    await this.#hint.wait(Math.max(1, this.#lookAtMs - performance.now()), this.#options.signal);
  }

  /** Delivers one claim of each namespace that may have due entries. */
  async passOnce(): Promise<void> {
    const { routeOf, signal } = this.#options;
    const namespaces = new Set(this.#due);
    this.#due.clear();
    if (performance.now() >= this.#lookAtMs)
      for (const name of await this.#lookOnce()) namespaces.add(name);
    if (this.#look === undefined) return;
    this.#deliverDue ??= await loadOutboxDelivery();
    for (const name of namespaces) {
      if (signal.aborted) return;
      // For retries, and for the claims of a server that dies.
      this.#lookWithin(POLL_MS_MIN);
      const route = routeOf(name, this.#look.role);
      await this.#deliverDue(route);
      if (route.mayHaveMore()) this.#due.add(name);
    }
  }

  async #lookOnce(): Promise<readonly string[]> {
    this.#lookAtMs = performance.now() + POLL_MS_MAX;
    const look = (this.#look = await this.#options.look());
    if (look === undefined) return [];
    // Slows down in steps: transactions that wrote before the first look send no wake-up.
    this.#pollMs = look.is_notified ? Math.min(POLL_MS_MAX, 2 * this.#pollMs) : POLL_MS_MIN;
    this.#lookWithin(Math.max(POLL_MS_MIN, Math.min(this.#pollMs, look.due_in_ms ?? Infinity)));
    return look.namespaces;
  }

  #lookWithin(ms: number): void {
    this.#lookAtMs = Math.min(this.#lookAtMs, performance.now() + ms);
  }
}
