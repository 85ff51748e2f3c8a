/** Outcomes on their way: kept until the server has acknowledged them, and sent again on the next stream. */
import {
  OUTCOME_BATCH_BYTES_MAX,
  OUTCOME_BATCH_MAX,
  OUTCOME_MESSAGES_MAX,
} from "../base/limits.ts";
import type { AttemptRef, Outcome, Outcomes } from "../gen/baton/v1/worker.ts";
import { wireError } from "./job-error.ts";
import { TableRenewal } from "../base/table-renewal.ts";

/** The smallest send window, which passes every proxy. */
const WINDOW_BYTES_MIN = 64 * 1024;
/** Acknowledged bytes after which a stream is assumed to have no size limit. */
const UNLIMITED_BYTES = 4 * OUTCOME_BATCH_BYTES_MAX;
/** After this many streams have broken while they carried only the same large outcome, that outcome counts as undeliverable. */
const CUTS_MAX = 5;

/**
 * Sends outcomes in the order in which they were added, and each only once on a stream.
 *
 * Proxies may cut a stream at a size limit, as nginx does at 1 MB by default. So each stream that breaks halves the bytes that
 * may be on their way, until whole messages pass.
 */
export class OutcomeOutbox {
  /** The outcomes that have not been sent on the current stream. */
  #waiting: Outcome[] = [];
  /** Sent on this stream, by the sequence of their message, oldest first. */
  #sent = new Map<number, readonly Outcome[]>();
  readonly #renewal = new TableRenewal();
  #sequence = 0;
  #count = 0;
  #bytes = 0;
  /** How many bytes may be sent and unacknowledged. A single outcome is sent even if it is larger. */
  #windowBytes = Number.POSITIVE_INFINITY;
  #sentBytes = 0;
  #acknowledgedBytes = 0;
  /** A large outcome that was the only one sent on streams that then broke, and the number of those streams. */
  #cut: { readonly outcome: Outcome; readonly count: number } | undefined;

  /** Outcomes that are not acknowledged. */
  get count(): number {
    return this.#count;
  }

  /** Bytes of their results and errors. */
  get bytes(): number {
    return this.#bytes;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Whether any outcome other than `lost` is unacknowledged. The server detects losses by lease expiry. */
  get hasResults(): boolean {
    return [this.#waiting, ...this.#sent.values()].flat().some(({ kind }) => kind !== "lost");
  }

  /** Whether the next outcome should go before all other messages: streams have broken while it was sent. */
  get isResending(): boolean {
    return this.#cut !== undefined && this.#cut.outcome === this.#waiting[0];
  }

  add(outcome: Outcome): void {
    this.#waiting.push(outcome);
    this.#count += 1;
    this.#bytes += bytesOf(outcome);
  }

  /** The next message; undefined when all are sent, or too many messages are without acknowledgement. */
  take(): Outcomes | undefined {
    if (this.#sent.size >= OUTCOME_MESSAGES_MAX) return undefined;
    const size = this.#nextBatchSize();
    if (size === 0) return undefined;
    const outcomes = this.#waiting;
    this.#waiting = size === outcomes.length ? [] : outcomes.splice(size);
    this.#sequence += 1;
    if (this.#renewal.isDueAfter(size, this.#sent.size)) this.#sent = new Map(this.#sent);
    this.#sent.set(this.#sequence, outcomes);
    for (const outcome of outcomes) this.#sentBytes += bytesOf(outcome);
    return { sequence: this.#sequence, outcomes };
  }

  /**
   * Forgets the message `sequence` and the `earlierCount` messages before it, and returns their outcomes. Unknown sequences are ignored.
   */
  acknowledge(sequence: number, earlierCount = 0): readonly Outcome[] {
    const outcomes: Outcome[] = [];
    for (const [sent, own] of this.#sent) {
      if (sent > sequence || sent < sequence - earlierCount) continue;
      outcomes.push(...own);
      this.#sent.delete(sent);
    }
    const before = this.#bytes;
    for (const outcome of outcomes) this.#forget(outcome);
    this.#sentBytes -= before - this.#bytes;
    this.#acknowledgedBytes += before - this.#bytes;
    if (this.#acknowledgedBytes >= UNLIMITED_BYTES) this.#windowBytes = Number.POSITIVE_INFINITY;
    return outcomes;
  }

  /** Call it for each new stream. All unacknowledged outcomes are sent again in their old order, and sequences start at 1. */
  restart(): void {
    const sent = [...this.#sent.values()].flat();
    const [outcome] = sent;
    if (outcome !== undefined && this.#sentBytes > WINDOW_BYTES_MIN) {
      const halfBytes = Math.min(this.#windowBytes, this.#sentBytes, OUTCOME_BATCH_BYTES_MAX) / 2;
      this.#windowBytes = Math.max(WINDOW_BYTES_MIN, halfBytes);
      if (sent.length === 1 && this.#sequence === 1) {
        this.#cut = { outcome, count: this.#cut?.outcome === outcome ? this.#cut.count + 1 : 1 };
      }
    }
    this.#waiting = [...sent, ...this.#waiting];
    this.#sent.clear();
    this.#sequence = 0;
    this.#sentBytes = 0;
    this.#acknowledgedBytes = 0;
  }

  /**
   * Replaces an outcome that has broken `CUTS_MAX` streams with a fatal failure that explains this. The failure is fatal because a retry
   * would repeat work that has been done.
   *
   * @returns the failure, or undefined if no outcome is undeliverable
   */
  failUndeliverable(): Outcome | undefined {
    if (this.#cut === undefined || this.#cut.count < CUTS_MAX || !this.isResending)
      return undefined;
    const { outcome } = this.#cut;
    const message =
      `the handler has ended, but its result of ${bytesOf(outcome)} bytes did not reach a server on ${CUTS_MAX} connections; ` +
      "raise the size limit of the proxy in between (nginx: client_max_body_size 0), or return less";
    const error = wireError("result_undeliverable", message);
    const failed = { ...outcome, kind: "failed", result: undefined, error };
    this.#waiting[0] = failed;
    this.#bytes += bytesOf(failed) - bytesOf(outcome);
    this.#cut = undefined;
    return failed;
  }

  /** Removes the unsent outcomes of attempts that the server has called stale. */
  discard(refs: readonly AttemptRef[]): void {
    const stale = new Set(refs.map(keyOf));
    const isStale = (outcome: Outcome) => stale.has(keyOf(outcome));
    this.#waiting.filter(isStale).forEach((outcome) => this.#forget(outcome));
    this.#waiting = this.#waiting.filter((outcome) => !isStale(outcome));
  }

  #nextBatchSize(): number {
    let bytes = 0;
    let size = 0;
    for (const outcome of this.#waiting) {
      bytes += bytesOf(outcome);
      if (size === OUTCOME_BATCH_MAX || (size > 0 && bytes > OUTCOME_BATCH_BYTES_MAX)) return size;
      if (this.#sentBytes + bytes > this.#windowBytes && size + this.#sent.size > 0) return size;
      size += 1;
    }
    return size;
  }

  #forget(outcome: Outcome): void {
    this.#count -= 1;
    this.#bytes -= bytesOf(outcome);
  }
}

function keyOf(ref: { readonly jobId: string; readonly attempt: number }): string {
  return `${ref.jobId}:${ref.attempt}`;
}

function bytesOf(outcome: Outcome): number {
  const { result, error } = outcome;
  if (error === undefined) return result?.length ?? 0;
  return Buffer.byteLength(error.message) + Buffer.byteLength(error.stack);
}
