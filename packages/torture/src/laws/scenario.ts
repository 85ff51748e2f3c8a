import { setTimeout as sleep } from "node:timers/promises";

import { BatonError, type Client } from "@baton/sdk";

import type { ModelRunsOptions } from "../model-runs.ts";
import { randomOf } from "../random.ts";
import type { Check } from "./check.ts";
import { Trace } from "./trace.ts";

const POLL_MS = 150;
/** Sets these random numbers apart from those of other generators. */
const RANDOM_STREAM = 3;

/** A few jobs or events with keys of their own, so that they can be judged apart from all others. */
export class Scenario {
  readonly name: string;
  readonly client: Client;
  readonly random: () => number;
  readonly trace: Trace;
  readonly checks: Check[] = [];
  /** For the violation if it never ends. */
  awaited = "";
  readonly #options: ModelRunsOptions;

  constructor(options: ModelRunsOptions, number: number) {
    this.name = `${options.tag}-scenario-${number}`;
    this.client = options.client;
    this.random = randomOf(options.seed, number, RANDOM_STREAM);
    this.trace = new Trace(options.directory, this.name);
    this.#options = options;
  }

  /** Repeats a probe until it returns something, also after errors. @throws when the time is up */
  async until<Result>(what: string, probe: () => Promise<Result | undefined>): Promise<Result> {
    const { failures, signal } = this.#options;
    for (;;) {
      signal.throwIfAborted();
      this.awaited = what;
      const result = await failures.tolerate(
        probe().catch((error: unknown) => {
          this.awaited = `${what} (${String(error)})`;
          throw error;
        }),
      );
      if (result !== undefined) return result;
      await sleep(POLL_MS);
    }
  }

  /** Repeats a call until it has a response. An unanswered one may still take effect at any time, so it must be idempotent. */
  insist<Result extends object>(call: () => Promise<Result>): Promise<Result> {
    return this.until("a response", call);
  }

  /** The same for a call that may be refused. @returns whether it was, with a code that ends like this */
  insistUnless(code: string, call: () => Promise<unknown>): Promise<boolean> {
    return this.until("a response", async () => {
      try {
        await call();
        return false;
      } catch (error) {
        if (error instanceof BatonError && error.code.endsWith(code)) return true;
        throw error;
      }
    });
  }
}
