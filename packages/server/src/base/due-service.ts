/**
 * Handles everything that is due: it sleeps until the next due instant, so that no polling interval decides latency. Each
 * kind of due things has a pass of its own, and none waits for another's.
 */
import { SLOW_POLL_MS } from "./limits.ts";

/** The wait after a pass has failed. */
const ERROR_WAIT_MS = 500;
/** The wait when items are due, but another server has locked them. Without it, a loop would spin until that server commits. */
export const ELSEWHERE_MS = 20;

/** Handles what is due. @returns milliseconds until more is due */
export type DuePass = () => Promise<number>;

export class DueService {
  readonly #loops = new Map<string, DueLoop>();
  readonly #onError: (error: unknown, name: string) => void;

  constructor(
    passes: Readonly<Record<string, DuePass>>,
    onError: (error: unknown, name: string) => void,
  ) {
    this.#onError = onError;
    for (const [name, pass] of Object.entries(passes)) this.add(name, pass);
  }

  /** Call it before `start`: a loop that is added later does not run. */
  add(name: string, pass: DuePass): void {
    this.#loops.set(name, new DueLoop(pass, (error) => this.#onError(error, name)));
  }

  start(): void {
    for (const loop of this.#loops.values()) loop.start();
  }

  /** Has the loops run within `dueInMs`, for an item that was just written. @param only the name of its loop. Absent: all loops */
  wake(dueInMs: number, only?: string): void {
    for (const [kind, loop] of this.#loops)
      if (only === undefined || only === kind) loop.wake(dueInMs);
  }

  async stop(): Promise<void> {
    await Promise.all(Array.from(this.#loops.values(), (loop) => loop.stop()));
  }
}

class DueLoop {
  readonly #once: DuePass;
  readonly #onError: (error: unknown) => void;
  #wakeAtMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #running: Promise<void> | undefined;
  /** The timer fired during a pass. That pass may have missed the new item, so another one follows at once. */
  #isWokenAgain = false;
  #isStopped = true;

  constructor(once: DuePass, onError: (error: unknown) => void) {
    this.#once = once;
    this.#onError = onError;
  }

  start(): void {
    this.#isStopped = false;
    this.wake(0);
  }

  wake(dueInMs: number): void {
    if (this.#isStopped) return;
    const atMs = performance.now() + Math.min(dueInMs, SLOW_POLL_MS);
    if (this.#timer !== undefined && atMs >= this.#wakeAtMs) return;
    clearTimeout(this.#timer);
    this.#wakeAtMs = atMs;
    this.#timer = setTimeout(() => this.#pass(), Math.max(0, atMs - performance.now()));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    await this.#running;
  }

  #pass(): void {
    this.#timer = undefined;
    if (this.#running !== undefined) {
      this.#isWokenAgain = true;
      return;
    }
    this.#running = this.#once()
      .catch((error: unknown) => {
        this.#onError(error);
        return ERROR_WAIT_MS;
      })
      .then((nextInMs) => {
        this.#running = undefined;
        this.wake(this.#isWokenAgain ? 0 : nextInMs);
        this.#isWokenAgain = false;
      });
  }
}
