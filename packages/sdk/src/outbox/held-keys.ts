/** Which entry waits for which. The server says what the keys of an entry are, and nothing here knows their meaning. */

/** See the message `OrderKeys`. */
export interface OrderKeys {
  readonly holds: readonly string[];
  readonly awaits: readonly string[];
  readonly isOrdered: boolean;
}

export const NO_KEYS: OrderKeys = { holds: [], awaits: [], isOrdered: false };

export interface Waiter extends Pick<OrderKeys, "awaits"> {
  readonly position: number;
}

export interface Holder extends Waiter, OrderKeys {
  readonly id: string;
}

/** The error code of a parked entry: one that waits for an earlier entry. */
export const PARKED = "waiting";
/** Parks a job that is ordered although its keys do not say so. */
export const ORDER_REQUIRED = "order_required";
/** These say nothing against the entry itself, so later ones must not use them to get ahead. */
export const NO_REFUSALS: readonly string[] = [
  ...[PARKED, ORDER_REQUIRED, "request_id_used", "outcome_unknown"],
  ...["unavailable", "deadline_exceeded", "connection_failed"],
];

/** About 30 MiB. */
const KEYS_MAX = 250_000;

type First = Pick<Holder, "id" | "position">;

/** The keys of entries that are still pending. */
export class HeldKeys {
  readonly #first = new Map<string, First>();
  /** The first position among entries that were refused, or wait for such an entry. */
  readonly #stuck = new Map<string, number>();
  #unknownFrom: First | undefined;

  /** Whether all further entries have to wait. */
  get isClosed(): boolean {
    return this.#unknownFrom !== undefined;
  }

  /** From this entry on the keys are unknown, so any of them may be held. */
  close({ id, position }: First): void {
    if (position < (this.#unknownFrom?.position ?? Infinity)) this.#unknownFrom = { id, position };
  }

  add({ id, position, holds, awaits }: Holder, errorCode: string | null): void {
    const first = { id, position };
    if (this.#first.size >= KEYS_MAX) return this.close(first);
    const isStuckBefore = (key: string): boolean => (this.#stuck.get(key) ?? Infinity) < position;
    const isStuck = !NO_REFUSALS.includes(errorCode ?? PARKED) || awaits.some(isStuckBefore);
    for (const key of holds) {
      if (isStuck && key.startsWith("~")) continue;
      if (isStuck && !isStuckBefore(key)) this.#stuck.set(key, position);
      if (position < (this.#first.get(key)?.position ?? Infinity)) this.#first.set(key, first);
    }
  }

  /** @returns the id of an earlier entry that it has to wait for */
  blockerOf({ position, awaits }: Waiter): string | undefined {
    for (const key of awaits)
      for (const first of [this.#first.get(key), this.#unknownFrom])
        if (first !== undefined && first.position < position) return first.id;
    return undefined;
  }
}
