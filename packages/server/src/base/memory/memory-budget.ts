/**
 * Bounds the memory that the open calls of all APIs hold together: bodies, asks that wait, and responses that their readers have not
 * taken yet. A caller gets at most three quarters of what the others leave, so some is always left for the next one.
 *
 * Work that parses what has come in counts too. It waits for its turn in place of a refusal.
 */
import { Semaphore, HEAP_BYTES } from "@baton/sdk/internal";

import { AppError } from "../errors.ts";
import { INTAKE_PENDING_BYTES_MAX } from "../limits.ts";
import { BulkQueue } from "./bulk-queue.ts";

/** The first bytes of each call are not counted. Ordinary calls stay below this, and so are never refused. */
export const UNCOUNTED_BYTES = 16 * 1024;
/** A character takes up to two bytes in a string. */
export const TEXT_FACTOR = 2;
const SHARE = 3 / 4;
/** The share of the budget that each intake may use. All intakes together must leave room for calls. */
const INTAKE_SHARE = 1 / 8;

/**
 * A source of work that waits for memory instead of being refused. While work holds memory of one intake, it may wait only for an intake
 * later in this list. Otherwise two could wait for each other forever.
 */
type Intake = "outbox" | "brokers" | "event handlers" | "app events" | "messages";

/** What one call holds. Disposing gives it back. */
export interface Claim extends Disposable {
  /**
   * Sets its size, or leaves it as it is and throws.
   *
   * @param textBytes of buffers and strings. Other limits bound them, so they count as at most half the budget and fit an idle server
   * @param parsedBytes of objects
   * @throws AppError of the claim's code; payload_too_large if the whole budget would not do
   */
  resize(textBytes: number, parsedBytes?: number): void;
}

export class MemoryBudget {
  /** Bytes say little about the cost of many tiny jobs, so bulks also wait here before they are parsed. */
  readonly bulks = new BulkQueue();
  readonly #bytesMax: number;
  readonly #byCaller = new Map<string, number>();
  readonly #intakes = new Map<Intake, Semaphore>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Of all claims. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The most that one claim can get, on a server that is otherwise idle. */
  get claimBytesMax(): number {
    return this.#bytesMax * SHARE;
  }

  /** Runs work when the share of its intake has room for it, or else alone. @param bytes that it holds until it ends */
  inTurn<Result>(intake: Intake, bytes: number, work: () => Promise<Result>): Promise<Result> {
    // Small work usually skips the queue. A broker's small message must not overtake a large one of its partition, because of two debounced
    // jobs the later one wins.
    const uncountedBytes = intake === "brokers" ? 0 : UNCOUNTED_BYTES;
    const own =
      this.#intakes.get(intake) ?? new Semaphore(this.#bytesMax * INTAKE_SHARE, uncountedBytes);
    this.#intakes.set(intake, own);
    return own.during(bytes, work);
  }

  /** @param code of a refusal. The SDKs repeat a gRPC call only after `unavailable`. */
  claim(caller: string, code: "resource_exhausted" | "unavailable"): Claim {
    let claimed = 0;
    const resize = (textBytes: number, parsedBytes = 0): void => {
      const wanted = Math.min(textBytes, this.#bytesMax / 2) + parsedBytes;
      const bytes = Math.max(0, Math.ceil(wanted) - UNCOUNTED_BYTES);
      if (bytes === claimed) return;
      if (bytes > this.claimBytesMax) throw tooComplex(this.claimBytesMax);
      const before = this.#byCaller.get(caller) ?? 0;
      const own = before + bytes - claimed;
      const ofOthers = this.#bytes - before;
      const ofIntakes = this.#intakes.values().reduce((sum, one) => sum + one.weight, 0);
      if (bytes > claimed && own > (this.#bytesMax - ofOthers - ofIntakes) * SHARE)
        throw exhausted(code);
      this.#bytes = ofOthers + own;
      claimed = bytes;
      if (own === 0) this.#byCaller.delete(caller);
      else this.#byCaller.set(caller, own);
    };
    return { resize, [Symbol.dispose]: () => resize(0) };
  }
}

/** The servers of a process share its heap. The minimum has room for a bulk call of 64 MiB. */
export const PROCESS_BUDGET = new MemoryBudget(Math.max(256 * 1024 * 1024, HEAP_BYTES / 4));

/**
 * For the bytes of bulks that are arriving, or wait to be parsed. A budget that follows the heap would let a flood of large bulks take
 * gigabytes. One caller's share is what the intake takes, because earlier releases accepted that much at once.
 */
export const UNPARSED_BULKS_BUDGET = new MemoryBudget(INTAKE_PENDING_BYTES_MAX / SHARE);

/** Whether any bulk waits to be read or parsed. The first one may be the start of a flood. */
export function hasWaitingBulks(): boolean {
  return PROCESS_BUDGET.bulks.waitingItemCount > 0 || UNPARSED_BULKS_BUDGET.bytes > 0;
}

function exhausted(code: AppError["code"]): AppError {
  const message = "Too many large requests and responses are open on this server. Try again.";
  return new AppError(code, message);
}

/** The refusal of a request that could never fit. */
export function tooComplex(bytesMax: number): AppError {
  const message =
    `The body has too many objects, lists and members: parsed, they would take more than ${Math.floor(bytesMax)} bytes. ` +
    `Send fewer, or raise the server's --max-old-space-size.`;
  return new AppError("payload_too_large", message);
}
