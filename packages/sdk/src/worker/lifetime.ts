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
import { fromTemporal } from "../time/temporal.ts";

/** The worker drains this long before its deadline. All attempts have timed out by then. */
const DRAIN_MS = 2_000;
/** This long before its deadline, the worker gives up handlers that ignore their timeouts, while it can still report that. */
const STOP_MS = 1_000;
/** A job may take this long from its lease to its start without counting as late, and still times out before the worker stops. */
const DELIVERY_MS = 500;
/** The lowest idle time. With less, a worker could stop before its first job arrives, or between two jobs. */
const IDLE_MS_MIN = 1_000;
/** A disconnected worker cannot know whether jobs wait, so its idle time is longer by this much. */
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

  /** The time that is left for attempts, until the worker drains. */
  get leftMs(): number {
    return Math.floor(this.#endsAt - DRAIN_MS - this.#clock.now());
  }

  /** @param timeoutMs 0: none */
  fits(timeoutMs: number): boolean {
    return (timeoutMs || Infinity) <= this.leftMs;
  }

  /** Whether the job's timeout no longer fits before the deadline, because the job has waited since it was leased. */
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

function msUntil(given: unknown): number {
  const until = fromTemporal(given);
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
