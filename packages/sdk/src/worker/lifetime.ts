/** When a worker stops by itself: at its deadline, or when it is idle. */
import { refuse } from "../base/errors.ts";
import { optionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import { readDuration } from "../time/duration.ts";
import { readInstant } from "../time/instant.ts";
import { readOptions } from "../time/time-options.ts";
import type { Clock } from "./clock.ts";
import type { WorkerRunOptions } from "./worker.ts";

/** Before the deadline: all attempts have timed out, and the worker drains. */
const DRAIN_MS = 2_000;
/** Before the deadline: it gives up handlers that ignore their timeouts, while it can still report that. */
const STOP_MS = 1_000;
/** From its lease to its start, a job may take this long and still time out before that. */
const DELIVERY_MS = 500;
/** A shorter time could end before the first lease, or between two jobs. */
const IDLE_MS_MIN = 1_000;
/** Without a server it cannot know that nothing waits, so it tries this much longer. */
const OUTAGE_MS = 10_000;
const TICK_MS = 50;

const OPTION_NAMES = optionNames<WorkerRunOptions>({ until: true, idleMs: true });

interface Mortal {
  readonly isConnected: () => boolean;
  readonly isBusy: () => boolean;
  /** These three are called repeatedly. */
  readonly drain: () => void;
  readonly stop: () => void;
  readonly disconnect: () => void;
}

export class Lifetime {
  readonly #clock: Clock;
  readonly #endsAt: number;
  readonly #idleMs: number;
  #activeAt: number;
  #cancelTimer: (() => void) | undefined;

  /** @throws BatonError invalid_argument */
  constructor(clock: Clock, given?: WorkerRunOptions) {
    // As a callback, `start` can get any argument.
    const options: WorkerRunOptions =
      given && typeof given === "object" ? readOptions(given, OPTION_NAMES) : {};
    const { until, idleMs = Infinity } = options;
    if (typeof idleMs !== "number" || !(idleMs >= IDLE_MS_MIN))
      refuse(`idle must be at least ${IDLE_MS_MIN} ms, got ${shown(idleMs)}`);
    this.#clock = clock;
    this.#activeAt = clock.now();
    this.#endsAt = until === undefined ? Infinity : clock.now() + msUntil(until);
    this.#idleMs = idleMs;
  }

  get hasDeadline(): boolean {
    return this.#endsAt < Infinity;
  }

  /** For attempts. */
  get leftMs(): number {
    return Math.floor(this.#endsAt - DRAIN_MS - this.#clock.now());
  }

  /** @param timeoutMs 0: none */
  fits(timeoutMs: number): boolean {
    return (timeoutMs || Infinity) <= this.leftMs;
  }

  /** Whether a job has fitted when it was leased, and no longer does. */
  isLate({ timeoutMs }: LeasedJob): boolean {
    return timeoutMs !== undefined && (timeoutMs || Infinity) > this.leftMs + DELIVERY_MS;
  }

  /** The idle time begins anew. */
  touch(): void {
    if (this.#idleMs < Infinity) this.#activeAt = this.#clock.now();
  }

  watch(worker: Mortal): void {
    if (!this.hasDeadline && this.#idleMs === Infinity) return;
    this.#cancelTimer = this.#clock.after(TICK_MS, () => {
      this.watch(worker);
      if (worker.isBusy()) this.touch();
      const now = this.#clock.now();
      const idleAt = this.#activeAt + this.#idleMs + (worker.isConnected() ? 0 : OUTAGE_MS);
      if (now >= Math.min(idleAt, this.#endsAt - DRAIN_MS)) worker.drain();
      if (now >= this.#endsAt - STOP_MS) worker.stop();
      if (now >= this.#endsAt - TICK_MS) worker.disconnect();
    });
  }

  close(): void {
    this.#cancelTimer?.();
  }
}

function msUntil(until: unknown): number {
  let ms = until instanceof Date ? until.getTime() - Date.now() : NaN;
  if (typeof until === "string") {
    const instant = readInstant(until);
    ms = instant.kind === "instant" ? instant.ms - Date.now() : (readDuration(until) ?? NaN);
  }
  if (Number.isNaN(ms))
    refuse(
      `until must be a Date, an instant with an offset, or a duration such as 10m, got ${shown(until)}`,
    );
  if (ms <= DRAIN_MS) refuse(`until must be more than ${DRAIN_MS} ms ahead, got ${ms} ms`);
  return ms;
}
