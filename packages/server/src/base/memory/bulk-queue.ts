/**
 * Decides when a bulk is parsed. As bytes, a bulk of 10,000 tiny jobs takes 400 KB. Parsed and checked, it takes tens of megabytes, and
 * blocks the event loop while that happens. If a server parsed every bulk on arrival, a flood would delay heartbeats and lease renewals
 * until healthy workers lost their jobs.
 *
 * So a bulk waits unparsed until few others are in progress, and at most one starts in each iteration of the event loop. Callers take
 * turns, and the bulks of one caller start in the order of their arrival. Beyond the length of the queue, a bulk is refused unparsed.
 */
import { addAbortListener } from "node:events";

import { AppError } from "../errors.ts";
import { BULK_JOBS_MAX, DATABASE_WAIT_MS_MAX, INTAKE_PENDING_MAX } from "../limits.ts";

/** A request with more jobs, runs or events is a bulk. The SDK groups up to 200 single submits, which must not wait behind a flood. */
export const UNQUEUED_ITEMS_MAX = 200;
/** An estimate for one job between parsing and the response, without its text. */
const ITEM_BYTES = 2 * 1024;
/** As the body, and as the strings made from it. */
const BODY_COPIES = 2;
/** Two full bulks, or more of fewer jobs. The intake writes one batch of bulks at a time, so more would only take memory. */
const RUNNING_BYTES_MAX = 48 * 1024 * 1024;
/**
 * How many items may wait in the queue, over all callers. One caller may use three quarters of this limit. That share must
 * exceed `INTAKE_PENDING_MAX`, because earlier releases accepted that many items from one caller at once.
 */
const WAITING_ITEMS_MAX = 2.5 * INTAKE_PENDING_MAX;
/** The share that one caller may take of the room that other callers leave, as in the memory budget. */
const SHARE = 3 / 4;

export interface Bulk {
  readonly caller: string;
  /** The error code of a refusal. The SDKs repeat a gRPC call only after `unavailable`. */
  readonly code: "resource_exhausted" | "unavailable";
  readonly itemCount: number;
  readonly bytes: number;
  /** Aborts when the client has left. */
  readonly signal?: AbortSignal | undefined;
}

interface Waiting {
  readonly itemCount: number;
  readonly weight: number;
  readonly start: () => void;
}

export class BulkQueue {
  readonly #waitMsMax: number;
  /** In the order of their next turns. No set is empty. */
  readonly #byCaller = new Map<string, Set<Waiting>>();
  #waitingItemCount = 0;
  #runningBytes = 0;
  #isScheduled = false;

  /** @param waitMsMax longest wait for a turn. By default, as long as a submit waits for the database */
  constructor(waitMsMax: number = DATABASE_WAIT_MS_MAX) {
    this.#waitMsMax = waitMsMax;
  }

  /** @throws AppError of this code, if the caller's share of the queue is full */
  requireRoom(caller: string, code: Bulk["code"]): void {
    let ownCount = 0;
    for (const { itemCount } of this.#byCaller.get(caller) ?? []) ownCount += itemCount;
    const othersCount = this.#waitingItemCount - ownCount;
    if (ownCount >= (WAITING_ITEMS_MAX - othersCount) * SHARE) throw tooManyBulks(code);
  }

  /**
   * Waits until the bulk may be parsed.
   *
   * @returns its turn, to be disposed when the bulk has its response. Disposing twice does no harm
   * @throws AppError of the bulk's code: the queue is full, the wait took too long, or the client has left
   */
  async enter(bulk: Bulk): Promise<Disposable> {
    const { caller, code, bytes, signal } = bulk;
    this.requireRoom(caller, code);
    // A longer list is refused as invalid. It must not fill the queue on its way there.
    const itemCount = Math.min(bulk.itemCount, BULK_JOBS_MAX);
    // Two always fit, so that the database has work while the next one is parsed.
    const weight = Math.min(itemCount * ITEM_BYTES + bytes * BODY_COPIES, RUNNING_BYTES_MAX / 2);
    const { promise, resolve, reject } = Promise.withResolvers<Disposable>();
    const waiting = { itemCount, weight, start: () => resolve(this.#turnOf(weight)) };
    const giveUp = (): void => {
      if (this.#remove(caller, waiting)) reject(tooManyBulks(code));
    };
    this.#byCaller.set(caller, (this.#byCaller.get(caller) ?? new Set<Waiting>()).add(waiting));
    this.#waitingItemCount += itemCount;
    this.#schedule();
    const timer = setTimeout(giveUp, this.#waitMsMax);
    using _ = signal && addAbortListener(signal, giveUp);
    return await promise.finally(() => clearTimeout(timer));
  }

  #turnOf(weight: number): Disposable {
    let held = weight;
    this.#runningBytes += held;
    return {
      [Symbol.dispose]: () => {
        this.#runningBytes -= held;
        held = 0;
        this.#schedule();
      },
    };
  }

  /** @returns false if it was not waiting */
  #remove(caller: string, waiting: Waiting): boolean {
    const own = this.#byCaller.get(caller);
    if (own?.delete(waiting) !== true) return false;
    if (own.size === 0) this.#byCaller.delete(caller);
    this.#waitingItemCount -= waiting.itemCount;
    this.#schedule();
    return true;
  }

  /** An immediate that is set by an immediate runs in the next iteration, so timers and sockets are served between two bulks. */
  #schedule(): void {
    if (this.#isScheduled || this.#byCaller.size === 0) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#startNext();
    });
  }

  #startNext(): void {
    const [caller = "", own] = this.#byCaller.entries().next().value ?? [];
    const next = own?.values().next().value;
    if (own === undefined || next === undefined) return;
    if (this.#runningBytes + next.weight > RUNNING_BYTES_MAX) return;
    // The caller moves to the end of the order.
    this.#byCaller.delete(caller);
    this.#byCaller.set(caller, own);
    this.#remove(caller, next);
    next.start();
  }
}

function tooManyBulks(code: Bulk["code"]): AppError {
  return new AppError(code, "Too many bulk calls are waiting on this server. Try again.");
}
