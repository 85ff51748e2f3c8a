/**
 * Holds a call back until the earlier entries that it could affect are taken.
 *
 * A statement that begins after a call has arrived sees all that its caller has committed. The calls of a namespace share that statement,
 * and it is the only one while the outbox is empty. It does not see open transactions, so a call from inside one never waits for it.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

import type { Line, Stuck, VersionedKeys } from "@baton/sdk/internal";

import type { Intent } from "../../app/domain/order-intent.ts";
import type { Scope } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import { Hint } from "../../engine/background/dispatch/hint-listeners.ts";
import type { Taker } from "./taker.ts";

const POLL_MS = { min: 2, max: 200 };

interface BarrierOptions {
  readonly db: Database;
  readonly taker: Pick<Taker, "mayBeTaking" | "wake">;
  /** The position of the last entry that is pending, or quarantined and may block, if this server takes entries. */
  readonly lastOf: (namespace: string) => Promise<number | undefined>;
  readonly keysOf: (namespaceId: number, intents: readonly Intent[]) => Promise<VersionedKeys>;
  readonly lineOf: (namespace: string) => Line;
  readonly signal: AbortSignal;
}

/** An entry that is in the way. */
export type Blocker = Pick<Stuck, "id"> & Partial<Pick<Stuck, "refused">>;

interface HeldCall extends PromiseWithResolvers<Blocker | undefined> {
  readonly intents: readonly Intent[];
  /** Asked after each look that finds a blocker. It must not throw. */
  readonly waitsFor: (blocker: Blocker) => boolean;
  /** The call waits only for entries before this position. It is set once, or a steady stream of new entries would starve the call. */
  position?: number;
}

interface Arrivals {
  readonly calls: HeldCall[];
  readonly hint: Hint;
}

export class Barrier {
  readonly #options: BarrierOptions;
  readonly #arrivals = new Map<number, Arrivals>();

  constructor(options: BarrierOptions) {
    this.#options = options;
  }

  get isNeeded(): boolean {
    return this.#options.taker.mayBeTaking;
  }

  /** @returns the entry that the call has stopped waiting for @throws AppError unavailable */
  pass(
    scope: Scope,
    intents: readonly Intent[],
    waitsFor: HeldCall["waitsFor"],
  ): Promise<Blocker | undefined> {
    const call = { ...Promise.withResolvers<Blocker | undefined>(), intents, waitsFor };
    const arrivals = this.#arrivals.get(scope.namespaceId);
    if (arrivals === undefined) void this.#serve(scope, { calls: [call], hint: new Hint() });
    arrivals?.calls.push(call);
    arrivals?.hint.wake();
    return call.promise;
  }

  /** Settles every call, and never throws. */
  async #serve(scope: Scope, arrivals: Arrivals): Promise<void> {
    const { db, taker, signal } = this.#options;
    this.#arrivals.set(scope.namespaceId, arrivals);
    // Waits for the other calls that have arrived in the same network read, so that they share the first statement.
    await nextTurn();
    let held: HeldCall[] = [];
    let pollMs = POLL_MS.min;
    while (held.length + arrivals.calls.length > 0) {
      pollMs = arrivals.calls.length > 0 ? POLL_MS.min : Math.min(POLL_MS.max, 2 * pollMs);
      const calls = [...held, ...arrivals.calls.splice(0)];
      held = [];
      try {
        const blockers = await withRetry(db, () => this.#blockersOf(scope, calls));
        for (const [index, call] of calls.entries()) {
          const blocker = blockers[index];
          if (blocker !== undefined && !signal.aborted && call.waitsFor(blocker)) held.push(call);
          else call.resolve(blocker);
        }
      } catch (error) {
        for (const call of calls) call.reject(error);
      }
      if (held.length === 0) continue;
      taker.wake([scope.namespace]);
      await arrivals.hint.wait(pollMs, signal);
    }
    this.#arrivals.delete(scope.namespaceId);
  }

  async #blockersOf(
    { namespace, namespaceId }: Scope,
    calls: readonly HeldCall[],
  ): Promise<readonly (Blocker | undefined)[]> {
    const { lastOf, keysOf, lineOf } = this.#options;
    const last = await lastOf(namespace);
    if (last === undefined) return [];
    const { entries, version } = await keysOf(
      namespaceId,
      calls.flatMap(({ intents }) => intents),
    );
    let count = 0;
    const waiters = calls.map((call) => ({
      position: (call.position ??= last + 1),
      awaits: entries.slice(count, (count += call.intents.length)).flatMap(({ awaits }) => awaits),
    }));
    const held = await lineOf(namespace).heldBefore(waiters, version);
    return waiters.map((waiter) => {
      const id = held.blockerOf(waiter);
      return id === undefined ? undefined : (held.stuckBefore(waiter) ?? { id });
    });
  }
}
