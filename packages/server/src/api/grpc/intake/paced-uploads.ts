/** Stops reading a call at the start of each large bulk, until the server has room for it. Flow control then holds the sender back. */
import { tooManyBulks, UNQUEUED_BYTES_MAX } from "../../../base/memory/bulk-queue.ts";
import { BulkUpload, UNREAD_MS_MAX } from "../../../base/memory/bulk-upload.ts";
import { UNPARSED_BULKS_BUDGET } from "../../../base/memory/memory-budget.ts";
import type { Arrival } from "./arriving-bytes.ts";

export interface PacedCall {
  readonly caller: string;
  /** A stream waits without a time limit, because a refusal would end all of its batches. */
  readonly isStream: boolean;
  /** Ends the call. */
  readonly refuse: (error: unknown) => void;
}

interface Unfinished {
  readonly upload: BulkUpload;
  readonly bytes: number;
  missingBytes: number;
  isWaiting: boolean;
}

export class PacedUploads {
  readonly #arrival: Arrival;
  readonly #call: PacedCall;
  #unfinished: Unfinished | undefined;
  /** The uploads that have arrived completely, and that the handler has not taken yet, oldest first. */
  readonly #complete: BulkUpload[] = [];
  #isOver = false;

  constructor(arrival: Arrival, call: PacedCall) {
    this.#arrival = arrival;
    this.#call = call;
    arrival.onChunk((count) => this.#onChunk(count));
  }

  /** The handler has taken a message. */
  onTaken(): void {
    this.#complete.shift()?.[Symbol.dispose]();
  }

  end(): void {
    this.#isOver = true;
    this.#unfinished?.upload[Symbol.dispose]();
    for (const upload of this.#complete.splice(0)) upload[Symbol.dispose]();
  }

  #onChunk(count: number): void {
    if (this.#isOver) return;
    const current = this.#unfinished;
    if (current !== undefined) current.missingBytes -= count;
    current?.upload.progress(current.bytes - current.missingBytes);
    if (current !== undefined && current.missingBytes <= 0) {
      current.upload.complete(current.bytes);
      this.#complete.push(current.upload);
      this.#unfinished = undefined;
    }
    const next = this.#unfinished === undefined ? this.#arrival.unfinished() : undefined;
    if (next !== undefined && next.bytes > UNQUEUED_BYTES_MAX) {
      this.#unfinished = { ...next, upload: new BulkUpload(this.#call.caller), isWaiting: true };
      this.#awaitTurn(this.#unfinished).catch(this.#call.refuse);
    }
    if (this.#unfinished?.isWaiting === true) this.#arrival.pause();
  }

  /** @throws AppError unavailable */
  async #awaitTurn(message: Unfinished): Promise<void> {
    const { caller, isStream } = this.#call;
    // While a unary call waits, the unsent rest of its message is charged too. That limits the number of waiting calls.
    using waiting = UNPARSED_BULKS_BUDGET.claim(caller, "unavailable");
    if (!isStream) waiting.resize(message.missingBytes);
    const waitMsMax = isStream ? undefined : UNREAD_MS_MAX;
    if (!(await message.upload.awaitTurn(message.bytes, { waitMsMax })))
      throw tooManyBulks("unavailable");
    message.isWaiting = false;
    if (this.#unfinished === message) this.#arrival.resume();
  }
}
