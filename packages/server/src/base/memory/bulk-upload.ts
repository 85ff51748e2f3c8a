/**
 * Decides when the bytes of a large bulk are read. A server reads only a little ahead of what it can parse. The other bulks stay in the
 * network and at their senders, where they take none of the server's memory.
 */
import { CallerTurns, type TurnRequest } from "./caller-turns.ts";

/** Of the bulks that are being read, or wait to be parsed. A larger bulk is read alone. */
const READ_AHEAD_BYTES = 24 * 1024 * 1024;
/**
 * An upload that brings less than this in a second continues, but gives up its room until it is complete. Otherwise a slow sender would
 * hold up all others.
 */
const STEADY_BYTES_MIN = 8 * 1024 * 1024;
/** That second is counted in ticks, so that the time in which the server itself was blocked counts as only one tick. */
const TICK_MS = 100;
const TICKS_MAX = 10;

/**
 * How long a bulk may wait unread. The slowest steady uploads need 43 seconds for all bytes that may wait, and none of those must be
 * refused for that.
 */
export const UNREAD_MS_MAX = 60_000;

/** The servers of a process share its memory. */
const PROCESS_UPLOADS = new CallerTurns(READ_AHEAD_BYTES);

/** One bulk, from its first bytes until it is parsed or dropped. Dispose it then. */
export class BulkUpload implements Disposable {
  readonly #caller: string;
  readonly #turns: CallerTurns;
  /** Aborts when the upload needs no turn any more. */
  readonly #ended = new AbortController();
  #turn: Disposable | undefined;
  #timer: NodeJS.Timeout | undefined;
  #arrivedBytes = 0;

  constructor(caller: string, turns: CallerTurns = PROCESS_UPLOADS) {
    this.#caller = caller;
    this.#turns = turns;
  }

  /** Waits until the rest of the bulk may be read. @returns false if the wait took too long, or the signal has aborted */
  async awaitTurn(
    expectedBytes: number,
    { waitMsMax, signal }: Pick<TurnRequest, "waitMsMax" | "signal">,
  ): Promise<boolean> {
    const ended = this.#ended.signal;
    const turn = await this.#turns.wait({
      caller: this.#caller,
      weight: expectedBytes,
      waitMsMax,
      signal: signal === undefined ? ended : AbortSignal.any([signal, ended]),
    });
    if (ended.aborted) turn?.[Symbol.dispose]();
    else if (turn !== undefined) {
      this.#turn = turn;
      this.#watchPace(this.#arrivedBytes, 0);
    }
    return turn !== undefined || ended.aborted;
  }

  /** @param bytes that have arrived so far */
  progress(bytes: number): void {
    this.#arrivedBytes = bytes;
  }

  /** All bytes have arrived. They keep later bulks from being read until this one is disposed. */
  complete(bytes: number): void {
    this[Symbol.dispose]();
    this.#turn = this.#turns.take(this.#caller, bytes);
  }

  [Symbol.dispose](): void {
    this.#ended.abort();
    clearTimeout(this.#timer);
    this.#turn?.[Symbol.dispose]();
  }

  /** @param sinceBytes what had arrived `ticks` ago */
  #watchPace(sinceBytes: number, ticks: number): void {
    this.#timer = setTimeout(() => {
      if (this.#arrivedBytes - sinceBytes >= STEADY_BYTES_MIN)
        this.#watchPace(this.#arrivedBytes, 0);
      else if (ticks + 1 < TICKS_MAX) this.#watchPace(sinceBytes, ticks + 1);
      else this.#turn?.[Symbol.dispose]();
    }, TICK_MS);
  }
}
