/**
 * Decides which outbox entry must wait for which. An entry waits while an earlier one holds a key that it awaits. The server assigns the
 * keys.
 */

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
  readonly kind: string;
  readonly name: string;
  readonly isQuarantined?: boolean;
}

/** An entry that was refused, or waits for one that was. */
export interface Stuck extends First {
  readonly refused: { readonly id: string; readonly code: string; readonly isQuarantined: boolean };
}

/** The error code of a parked entry: one that waits for an earlier entry. */
export const PARKED = "waiting";
/** The error code of a job that the server has found to be ordered, although the keys of its entry do not say so. It parks the entry. */
export const ORDER_REQUIRED = "order_required";
/** Another job does the work of an entry that is quarantined with this code, so the entry blocks nothing. */
const DUPLICATE = "unique_conflict";
/** Errors that refuse a whole task. A job with such an error does not hold the keys of orders across tasks, so other tasks continue. */
const TASK_REFUSALS: readonly string[] = ["task_not_found", "permission_denied"];
/** The retried errors that refuse the entry itself. Other errors, such as an outage, are no reason to let later entries overtake it. */
export const REFUSALS: readonly string[] = [
  ...TASK_REFUSALS,
  ...["job_limit_reached", "run_limit_reached", "resource_exhausted", "input_check_timed_out"],
  ...["workflow_not_found", "run_not_found", "run_finished"],
  ...["secret_not_found", "secret_key_missing", "value_not_found"],
];
/** Prefix of the keys that order jobs across tasks. */
export const ACROSS_TASKS = "j*";
/**
 * Held by a job whose ordered keys a plugin has set. Those keys are unknown, so on a server with middleware every ordered job awaits this
 * key.
 */
export const CHANGED_ORDER = "j*changed";

/** About 30 MiB. */
const KEYS_MAX = 250_000;

type First = Pick<Holder, "id" | "position">;

/** The keys of entries that are still pending, and the ordered keys of quarantined ones. */
export class HeldKeys {
  readonly #first = new Map<string, First>();
  /** For each key, the earliest stuck entry that holds it. */
  readonly #stuck = new Map<string, Stuck>();
  readonly #refusedTasks = new Set<string>();
  #unknownFrom: First | undefined;

  /** Whether all further entries have to wait. */
  get isClosed(): boolean {
    return this.#unknownFrom !== undefined;
  }

  /** From this entry on the keys are unknown, so any of them may be held. */
  close({ id, position }: First): void {
    if (position < (this.#unknownFrom?.position ?? Infinity)) this.#unknownFrom = { id, position };
  }

  add(entry: Holder, errorCode: string | null): void {
    const { id, kind, name, position, isQuarantined = false } = entry;
    if (isQuarantined && errorCode === DUPLICATE) return;
    // A quarantined deposit blocks its account as a dead job would. Its other keys, such as those of runs, are free.
    const holds = isQuarantined ? entry.holds.filter(isOrderedKey) : entry.holds;
    const first = { id, position };
    if (this.#first.size >= KEYS_MAX) return this.close(first);
    const code = errorCode ?? PARKED;
    const refused =
      isQuarantined || REFUSALS.includes(code)
        ? { id, code, isQuarantined }
        : this.stuckBefore(entry)?.refused;
    if (kind === "job" && TASK_REFUSALS.includes(code)) this.#refusedTasks.add(name);
    // This goes by task, to include the jobs that are parked behind the refused job, and so never get its error.
    const isApart = kind === "job" && this.#refusedTasks.has(name);
    for (const key of holds) {
      if (refused && (key.startsWith("~") || (isApart && key.startsWith(ACROSS_TASKS)))) continue;
      if (refused && position < (this.#stuck.get(key)?.position ?? Infinity))
        this.#stuck.set(key, { ...first, refused });
      if (position < (this.#first.get(key)?.position ?? Infinity)) this.#first.set(key, first);
    }
  }

  /** A stuck entry among the earlier entries that this waiter has to wait for. */
  stuckBefore({ position, awaits }: Waiter): Stuck | undefined {
    for (const key of awaits) {
      const stuck = this.#stuck.get(key);
      if (stuck !== undefined && stuck.position < position) return stuck;
    }
    return undefined;
  }

  /** @returns the id of an earlier entry that it has to wait for */
  blockerOf({ position, awaits }: Waiter): string | undefined {
    for (const key of awaits)
      for (const first of [this.#first.get(key), this.#unknownFrom])
        if (first !== undefined && first.position < position) return first.id;
    return undefined;
  }
}

/** The keys of an order across tasks, and of one within a task. */
function isOrderedKey(key: string): boolean {
  return key.startsWith(ACROSS_TASKS) || key.startsWith("j ");
}
