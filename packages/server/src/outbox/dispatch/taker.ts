/**
 * Decides when to deliver the entries of which namespace.
 *
 * Producers wake an idle server with NOTIFY, whose lock makes their commits wait for each other's flushes. So a server that gets many
 * entries, or sees commits wait for that lock, tells producers to stop notifying for a moment, and polls.
 */
import { loadOutboxDelivery, type Line } from "@baton/sdk/internal";

import { Hint } from "../../engine/background/dispatch/hint-listeners.ts";
import type { Load, Look } from "../store/outbox.ts";
import type { OwnRoute } from "./route.ts";

/** Between looks while there is work, and where producers send no wake-ups. */
const POLL_MS_MIN = 100;
export const POLL_MS_MAX = 6_000;
/** Between claims of a namespace that has just had entries, while producers are told not to notify. */
const BUSY_POLL_MS = 5;
/** From this many entries between two looks, polling takes fewer statements than wake-ups. */
const BUSY_ENTRIES_MIN = POLL_MS_MIN / BUSY_POLL_MS;
/** How long a namespace counts as having just had entries. */
const ACTIVE_MS = 500;
const FAILURE_REST_MS = 1_000;
/** How many namespaces are remembered as due. The next look at the whole outbox finds any others. */
const WOKEN_MAX = 1_000;

interface TakerOptions {
  readonly look: (load: Load) => Promise<Look | undefined>;
  /** Undefined if this installation takes the entries of the namespace. */
  readonly leave: (namespace: string) => Promise<void> | undefined;
  readonly lineOf: (namespace: string) => Line;
  readonly routeOf: (namespace: string, role: string | null, line: Line) => OwnRoute;
  readonly signal: AbortSignal;
}

/** A namespace that needs another pass without a wake-up. */
interface Revisit {
  readonly line: Line;
  readonly atMs: number;
  readonly activeUntilMs: number;
}

export class Taker {
  readonly #options: TakerOptions;
  readonly #hint = new Hint();
  readonly #due = new Set<string>();
  readonly #revisits = new Map<string, Revisit>();
  #deliverDue: Awaited<ReturnType<typeof loadOutboxDelivery>> | undefined;
  #look: Look | undefined;
  #isLookCurrent = false;
  #lookAtMs = 0;
  #pollMs = POLL_MS_MIN;
  /** Since the last look. */
  #newCount = 0;

  constructor(options: TakerOptions) {
    this.#options = options;
  }

  get isTaking(): boolean {
    return this.#look !== undefined;
  }

  /** Also true until the look that follows a start, or the installation of an outbox. */
  get mayBeTaking(): boolean {
    return this.isTaking || !this.#isLookCurrent;
  }

  /** @param namespaces that have new entries; none if anything else may have changed */
  readonly wake = (namespaces: readonly string[]): void => {
    if (namespaces.length === 0) {
      this.#lookAtMs = 0;
      this.#isLookCurrent = false;
    } else if (!this.isTaking) return;
    for (const name of namespaces) if (this.#due.size < WOKEN_MAX) this.#due.add(name);
    this.#hint.wake();
  };

  /** Until the next pass has something to do. */
  async rest(): Promise<void> {
    if (this.#due.size > 0) return;
    const atMs = Math.min(this.#lookAtMs, ...this.#revisits.values().map((one) => one.atMs));
    await this.#hint.wait(Math.max(1, atMs - performance.now()), this.#options.signal);
  }

  /** Delivers one claim of each namespace that may have due entries. */
  async passOnce(): Promise<void> {
    const namespaces = new Set(this.#due);
    this.#due.clear();
    for (const [name, { atMs }] of this.#revisits)
      if (atMs <= performance.now() + 1) namespaces.add(name);
    if (performance.now() >= this.#lookAtMs)
      for (const name of await this.#lookOnce()) namespaces.add(name);
    if (this.#look === undefined) return this.#revisits.clear();
    for (const name of namespaces) {
      if (this.#options.signal.aborted) return;
      const leaving = this.#options.leave(name);
      if (leaving) this.#revisits.delete(name);
      await (leaving ?? this.#take(name, this.#look));
    }
  }

  async #take(name: string, { role, is_muted: isMuted }: Look): Promise<void> {
    const { routeOf, lineOf } = this.#options;
    const { line = lineOf(name), activeUntilMs: before = 0 } = this.#revisits.get(name) ?? {};
    // Another look follows soon. It finds when refused entries are due again, and when the claims of a server that died expire.
    this.#lookWithin(POLL_MS_MIN);
    const route = routeOf(name, role, line);
    let restMs = FAILURE_REST_MS;
    try {
      this.#deliverDue ??= await loadOutboxDelivery();
      await this.#deliverDue(route);
      if (route.mayHaveMore(isMuted)) this.#due.add(name);
      restMs = 0;
    } finally {
      const nowMs = performance.now();
      this.#newCount += route.newCount();
      const activeUntilMs = route.newCount() > 0 ? nowMs + ACTIVE_MS : before;
      const pollAtMs = isMuted && nowMs < activeUntilMs ? nowMs + BUSY_POLL_MS : Infinity;
      const atMs = Math.max(nowMs + restMs, Math.min(pollAtMs, line.wakeAtMs));
      this.#revisits.delete(name);
      if (atMs < Infinity && this.#revisits.size < WOKEN_MAX)
        this.#revisits.set(name, { line, atMs, activeUntilMs });
    }
  }

  async #lookOnce(): Promise<readonly string[]> {
    this.#lookAtMs = performance.now() + POLL_MS_MAX;
    const load = { hasEntries: this.#newCount > 0, isBusy: this.#newCount >= BUSY_ENTRIES_MIN };
    this.#newCount = 0;
    const look = (this.#look = await this.#options.look(load));
    this.#isLookCurrent = this.#lookAtMs > 0;
    if (look === undefined) return [];
    // Slows down in steps: transactions that wrote before producers were asked to notify send no wake-up.
    this.#pollMs = look.is_notified ? Math.min(POLL_MS_MAX, 2 * this.#pollMs) : POLL_MS_MIN;
    this.#lookWithin(Math.max(POLL_MS_MIN, Math.min(this.#pollMs, look.due_in_ms ?? Infinity)));
    return look.namespaces;
  }

  #lookWithin(ms: number): void {
    this.#lookAtMs = Math.min(this.#lookAtMs, performance.now() + ms);
  }
}
