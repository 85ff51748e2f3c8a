/**
 * What the tests of this process cost, by cause. Helpers name their cause with {@link charge}. Time goes to the cause that began
 * last, with all that runs meanwhile. Without the runner, nothing is measured.
 */
import { Descendants } from "./descendants.ts";

export const CAUSES = [
  "loading test files",
  "starting PostgreSQL",
  "cloning databases",
  "starting servers and the CLI",
  "building releases",
  "polling",
  "waiting out timeouts",
  "the checks themselves",
] as const;
export type Cause = (typeof CAUSES)[number];

export interface Cost {
  /** Of the test's process, its PostgreSQL and its other child processes. */
  cpuMs: number;
  /** In which none of them ran or waited for a core. */
  idleMs: number;
}
export type Costs = Partial<Record<Cause, Cost>>;

/** Between looks at the other processes, each of which takes about a millisecond. */
const SAMPLE_MS = 250;

export class CostMeter {
  static current: CostMeter | undefined;

  readonly #descendants = new Descendants();
  readonly #open: { readonly cause: Cause }[] = [];
  #costs: Costs = {};
  #seen = { ownMs: 0, othersMs: 0, idleMs: 0 };

  /** Measures from the start of the process. */
  constructor() {
    CostMeter.current = this;
    setInterval(() => this.#sampleIdle(), SAMPLE_MS).unref();
  }

  /** Charges the cause until the result is disposed of. */
  open(cause: Cause): Disposable {
    this.#book();
    const span = { cause };
    this.#open.push(span);
    return {
      [Symbol.dispose]: () => {
        this.#book();
        this.#open.splice(this.#open.indexOf(span), 1);
      },
    };
  }

  /** Forgets the wait for the next file. */
  endPause(): void {
    delete this.#costs["waiting out timeouts"];
  }

  /** The costs since the last call. */
  take(): Costs {
    this.#book();
    this.#look();
    const costs = this.#costs;
    this.#costs = {};
    return costs;
  }

  get #cause(): Cause {
    return this.#open.at(-1)?.cause ?? "the checks themselves";
  }

  #costOf(cause: Cause): Cost {
    return (this.#costs[cause] ??= { cpuMs: 0, idleMs: 0 });
  }

  #book(): void {
    const { user, system } = process.cpuUsage();
    const ownMs = (user + system) / 1_000;
    this.#costOf(this.#cause).cpuMs += ownMs - this.#seen.ownMs;
    this.#seen.ownMs = ownMs;
  }

  /** @returns whether another process is busy */
  #look(): boolean {
    const { cpuMs, isRunnable } = this.#descendants.read();
    this.#costOf(this.#cause).cpuMs += Math.max(0, cpuMs - this.#seen.othersMs);
    this.#seen.othersMs = Math.max(cpuMs, this.#seen.othersMs);
    return isRunnable;
  }

  #sampleIdle(): void {
    const { idle } = performance.eventLoopUtilization();
    const isWaiting = this.#cause === "polling" || this.#cause === "the checks themselves";
    const cost = this.#costOf(isWaiting ? "waiting out timeouts" : this.#cause);
    if (!this.#look()) cost.idleMs += idle - this.#seen.idleMs;
    this.#seen.idleMs = idle;
  }
}

/** Runs `work`, and charges what it costs to a cause. */
export async function charge<Result>(
  cause: Cause,
  work: () => Result | Promise<Result>,
): Promise<Result> {
  using _ = CostMeter.current?.open(cause);
  return await work();
}
