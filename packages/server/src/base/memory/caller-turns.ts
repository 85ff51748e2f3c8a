/**
 * Shares a fixed room among the work of several callers. Callers take turns, the work of one caller starts in the order of its arrival,
 * and at most one piece of work starts in each iteration of the event loop.
 *
 * Work can get stuck while it has room, for example on a database lock. So that it does not hold up everyone, a caller who has no work
 * in progress may then exceed the room by one piece of work.
 */
import { addAbortListener } from "node:events";

/** An ordinary bulk is stored within a fraction of this. */
const STUCK_MS = 1_000;

export interface TurnRequest {
  readonly caller: string;
  /** Work that is heavier than the whole room runs alone. */
  readonly weight: number;
  /** Absent: no limit. */
  readonly waitMsMax?: number | undefined;
  /** Ends the wait. */
  readonly signal?: AbortSignal | undefined;
}

interface Work {
  readonly caller: string;
  readonly weight: number;
}

interface Waiting extends Work {
  readonly start: () => void;
}

export class CallerTurns {
  readonly #weightMax: number;
  readonly #defer: (start: () => void) => void;
  /** In the order of their next turns. No set is empty. */
  readonly #byCaller = new Map<string, Set<Waiting>>();
  readonly #running = new Set<Work & { isStuck: boolean }>();
  #runningWeight = 0;
  #isScheduled = false;

  /** @param defer calls its argument in an immediate */
  constructor(weightMax: number, defer: (start: () => void) => void = setImmediate) {
    this.#defer = defer;
    this.#weightMax = weightMax;
  }

  /** @returns the turn, as {@link take} does; undefined if the wait took too long or was aborted */
  async wait({ caller, weight, waitMsMax, signal }: TurnRequest): Promise<Disposable | undefined> {
    const { promise, resolve } = Promise.withResolvers<Disposable | undefined>();
    const waiting = {
      caller,
      weight: Math.min(weight, this.#weightMax),
      start: () => resolve(this.take(caller, weight)),
    };
    const giveUp = (): void => {
      if (this.#remove(waiting)) resolve(undefined);
    };
    this.#byCaller.set(caller, (this.#byCaller.get(caller) ?? new Set<Waiting>()).add(waiting));
    this.#schedule();
    const timer = waitMsMax === undefined ? undefined : setTimeout(giveUp, waitMsMax);
    using _ = signal && addAbortListener(signal, giveUp);
    return await promise.finally(() => clearTimeout(timer));
  }

  /** Takes room at once, even if none is left. @returns the turn, to be disposed when the work ends. Disposing twice does no harm */
  take(caller: string, weight: number): Disposable {
    const work = { caller, weight: Math.min(weight, this.#weightMax), isStuck: false };
    const timer = setTimeout(() => {
      work.isStuck = true;
      this.#schedule();
    }, STUCK_MS).unref();
    this.#running.add(work);
    this.#runningWeight += work.weight;
    return {
      [Symbol.dispose]: () => {
        if (!this.#running.delete(work)) return;
        clearTimeout(timer);
        this.#runningWeight -= work.weight;
        this.#schedule();
      },
    };
  }

  /** @returns false if it was not waiting */
  #remove(waiting: Waiting): boolean {
    const own = this.#byCaller.get(waiting.caller);
    if (own?.delete(waiting) !== true) return false;
    if (own.size === 0) this.#byCaller.delete(waiting.caller);
    this.#schedule();
    return true;
  }

  /** An immediate that is set by an immediate runs in the next iteration, so timers and sockets are served between two starts. */
  #schedule(): void {
    if (this.#isScheduled || this.#byCaller.size === 0) return;
    this.#isScheduled = true;
    this.#defer(() => {
      this.#isScheduled = false;
      this.#startNext();
    });
  }

  #startNext(): void {
    const own = this.#nextInTurn();
    const next = own?.values().next().value;
    if (own === undefined || next === undefined) return;
    // The caller moves to the end of the order.
    this.#byCaller.delete(next.caller);
    this.#byCaller.set(next.caller, own);
    this.#remove(next);
    next.start();
  }

  /** @returns the waiting work of the caller who may start now */
  #nextInTurn(): Set<Waiting> | undefined {
    const first = this.#byCaller.values().next().value;
    const weight = first?.values().next().value?.weight ?? 0;
    if (this.#runningWeight + weight <= this.#weightMax) return first;
    const running = [...this.#running];
    if (this.#runningWeight > this.#weightMax || !running.some(({ isStuck }) => isStuck))
      return undefined;
    const busy = new Set(running.map(({ caller }) => caller));
    return this.#byCaller.entries().find(([caller]) => !busy.has(caller))?.[1];
  }
}
