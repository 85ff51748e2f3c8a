/**
 * Decides when a bulk is parsed. As bytes, a bulk of 10,000 tiny jobs takes 400 KB. Parsed and checked, it takes tens of megabytes, and
 * blocks the event loop while that happens. If a server parsed every bulk on arrival, a flood would delay heartbeats and lease renewals
 * until healthy workers lost their jobs.
 *
 * So a bulk waits unparsed until few others are in progress, and at most one starts in each iteration of the event loop. Callers take
 * turns, and the bulks of one caller start in the order of their arrival. Beyond the length of the queue, a bulk is refused unparsed.
 */
import { AppError } from "../errors.ts";
import { BULK_JOBS_MAX, DATABASE_WAIT_MS_MAX, INTAKE_PENDING_MAX } from "../limits.ts";
import { CallerTurns } from "./caller-turns.ts";
import { collectIfTight } from "./free-memory.ts";
import { afterPendingConnections } from "./pending-connections.ts";

/** A request with more jobs, runs or events is a bulk. The SDK groups up to 200 single submits, which must not wait behind a flood. */
export const UNQUEUED_ITEMS_MAX = 200;
/** A bulk with more bytes waits too, however few items it has. */
export const UNQUEUED_BYTES_MAX = 256 * 1024;
/** An estimate for one job between parsing and the response, without its text. */
const ITEM_BYTES = 2 * 1024;
/** As the body, as the strings made from it, as a statement's parameter, and twice in the buffers of the database driver. */
const BODY_COPIES = 5;
/** Two full bulks, or more of fewer jobs. The intake writes one batch of bulks at a time, so more would only take memory. */
const RUNNING_BYTES_MAX = 48 * 1024 * 1024;
/** Two bulks of this size always fit, so that the database has work while the next one is parsed. A larger bulk runs alone. */
const PAIRED_BYTES_MAX = 16 * 1024 * 1024;
/** Bytes of bulks between two forced garbage collections. V8 collects about as often by itself, but later. */
const UNCOLLECTED_BYTES_MAX = 16 * 1024 * 1024;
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

export class BulkQueue {
  readonly #waitMsMax: number;
  readonly #turns = new CallerTurns(RUNNING_BYTES_MAX, afterPendingConnections);
  /** Only callers whose bulks wait. */
  readonly #itemCountByCaller = new Map<string, number>();
  #waitingItemCount = 0;
  #uncollectedBytes = 0;

  /** @param waitMsMax longest wait for a turn. By default, as long as a submit waits for the database */
  constructor(waitMsMax: number = DATABASE_WAIT_MS_MAX) {
    this.#waitMsMax = waitMsMax;
  }

  /** The number of items in the bulks that have been read and wait to be parsed. */
  get waitingItemCount(): number {
    return this.#waitingItemCount;
  }

  /** @throws AppError of this code, if the caller's share of the queue is full */
  requireRoom(caller: string, code: Bulk["code"]): void {
    const ownCount = this.#itemCountByCaller.get(caller) ?? 0;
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
    const weightMax = bytes > PAIRED_BYTES_MAX ? RUNNING_BYTES_MAX : RUNNING_BYTES_MAX / 2;
    const weight = Math.min(itemCount * ITEM_BYTES + bytes * BODY_COPIES, weightMax);
    this.#countWaiting(caller, itemCount);
    const turn = await this.#turns.wait({ caller, weight, waitMsMax: this.#waitMsMax, signal });
    this.#countWaiting(caller, -itemCount);
    if (turn === undefined) throw tooManyBulks(code);
    // The garbage of earlier bulks would add to the memory of this one.
    if (this.#uncollectedBytes >= UNCOLLECTED_BYTES_MAX && collectIfTight())
      this.#uncollectedBytes = 0;
    this.#uncollectedBytes += bytes;
    return turn;
  }

  #countWaiting(caller: string, itemCount: number): void {
    const ownCount = (this.#itemCountByCaller.get(caller) ?? 0) + itemCount;
    if (ownCount === 0) this.#itemCountByCaller.delete(caller);
    else this.#itemCountByCaller.set(caller, ownCount);
    this.#waitingItemCount += itemCount;
  }
}

/** The refusal of a bulk that cannot wait any longer, or for which the queue has no room. */
export function tooManyBulks(code: Bulk["code"]): AppError {
  const message = "Too many bulk calls are waiting on this server. Try again.";
  return new AppError(code, message, { isOverloaded: true });
}
