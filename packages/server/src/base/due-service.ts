/**
 * Handles everything that is due: it sleeps until the next due instant, so that no polling interval decides latency. Each
 * kind of due things has a pass of its own, and none waits for another's.
 */
import { SLOW_POLL_MS } from "./limits.ts";

/** Behind a failed pass. */
const ERROR_WAIT_MS = 500;
/** What is due and does not move is in another server's hands: time for it to commit. */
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

  /** Before the start. */
  add(name: string, pass: DuePass): void {
    this.#loops.set(name, new DueLoop(pass, (error) => this.#onError(error, name)));
  }

  start(): void {
    for (const loop of this.#loops.values()) loop.start();
  }

  /** Looks again when something is due that was just written; 0: now. @param only its kind, where that is known */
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
  /** Woken during a pass that may have looked too early. */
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
