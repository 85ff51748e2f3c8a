/** The providers that generated programs call, and their books. They outlive workers and servers. */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";

import type * as Sdk from "@baton/sdk";

import type { Payment } from "./programs.ts";

export type Effect = "request" | "charge" | "refund";

export interface Request {
  readonly sdk: typeof Sdk;
  /** Absent in handlers of older releases. */
  readonly key: string | undefined;
  readonly signal: AbortSignal;
  readonly cancel: () => void;
}

/** How long a step goes on after its function has thrown. It is no synchronisation: only an abort that must not come ends it early. */
const OUTLAST_MS = 300;
const HOUR_MS = 3_600_000;
export const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/g;

class CardError extends Error {
  override name = "CardError";
}

export class Bank {
  /** By payment. */
  readonly effects = new Map<string, Effect[]>();
  /** By payment, without the ids of runs. */
  readonly keys = new Map<string, Set<string>>();
  /** The payments, in order. */
  readonly refunds: string[] = [];
  /** A resource of which there is one, such as a browser's page. */
  page: string | undefined;
  readonly #events = new Map<string, PromiseWithResolvers<void>>();

  /** Something that one side awaits and the other resolves, in either order. */
  event(name: string): PromiseWithResolvers<void> {
    const event = this.#events.get(name) ?? Promise.withResolvers();
    this.#events.set(name, event);
    return event;
  }

  /** Most providers misbehave only at the first request, so a repeat has its effect at once. */
  async charge(payment: Payment, { sdk, key, signal, cancel }: Request): Promise<string> {
    const { id, conduct, takesKey, waitsFor = [], isCancelled } = payment;
    const isFirst = !this.effects.has(id);
    const act = (): string => {
      if (!takesKey || this.effects.get(id)?.includes("charge") !== true) this.#book(id, "charge");
      return `receipt ${id}`;
    };
    const abort = async (): Promise<unknown> => signal.aborted || once(signal, "abort");
    this.#book(id, "request");
    if (key !== undefined)
      this.keys.set(id, (this.keys.get(id) ?? new Set<string>()).add(key.replaceAll(UUID, "run")));
    this.event(`begun ${id}`).resolve();
    if (isCancelled === true && isFirst) cancel();
    for (const other of waitsFor) await this.event(`begun ${other}`).promise;
    if (conduct === "declines") throw new sdk.Fatal("Declined.", { code: "declined" });
    if (conduct === "throws") throw new CardError("Declined.");
    if (conduct === "throws a code") throw Object.assign(new Error("Reset."), { code: "E1" });
    switch (isFirst ? conduct : "works") {
      case "works":
        return act();
      case "is busy once":
        throw new sdk.RetryAfter(1);
      case "snoozes":
        throw new sdk.Snooze(HOUR_MS);
      case "loses a response":
        throw new Error(`Lost the ${act()}.`);
      case "acts late":
        return abort().then(act);
      case "never responds":
      case "acts and hangs":
        act();
        await abort();
        throw signal.reason;
      case "hangs":
        await abort();
        throw signal.reason;
      case "outlasts a throw":
        await Promise.race([this.event(`thrown past ${id}`).promise, abort()]);
        await sleep(OUTLAST_MS, undefined, { signal });
        return act();
    }
  }

  refund(sdk: typeof Sdk, { id, undo }: Payment, receipt: unknown): void {
    if (undo === "fails" || receipt !== `receipt ${id}`) throw new sdk.Fatal("No refund.");
    this.#book(id, "refund");
    this.refunds.push(id);
  }

  #book(id: string, effect: Effect): void {
    this.effects.set(id, [...(this.effects.get(id) ?? []), effect]);
  }
}
