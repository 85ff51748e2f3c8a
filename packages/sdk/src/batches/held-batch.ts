/**
 * A batch in a worker. Each item takes the path of a single job: decoding, middleware, validation, and later its result. In place of the
 * handler, it joins the batch and waits for its outcome. The handler is called when every item has joined or ended.
 */
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import type { TaskContext } from "../jobs/context.ts";
import { Snooze } from "../jobs/control-errors.ts";
import { BatchFollowUps } from "../transport/follow-ups.ts";
import { Attempt, type Ending } from "../worker/attempt.ts";
import type { BatchHandler } from "./batch.ts";
import { callHandler, resultOf } from "./call-handler.ts";
import { Item, type ItemOutcome } from "./item.ts";

interface Joined {
  readonly item: Item;
  readonly settle: (outcome: ItemOutcome) => void;
}

export class HeldBatch {
  /** A placeholder attempt that waits for the worker's slots, and holds them for all items. */
  readonly holder: Attempt;
  /** The items that have not ended, in the server's order. */
  readonly items = new Set<Attempt>();
  readonly followUps = new BatchFollowUps();
  /** The number of items with which the batch has arrived. */
  size = 0;
  readonly #handler: BatchHandler;
  /** All items, as they have arrived. */
  readonly #line: Attempt[] = [];
  readonly #awaited = new Set<Attempt>();
  readonly #joined = new Map<Attempt, Joined>();
  readonly #complete = Promise.withResolvers<void>();
  /** Items that got the error which the handler threw. */
  readonly #sharing = new Set<Attempt>();
  /** For each item whose grace period is over, the function that abandons it. */
  readonly #expired = new Map<Attempt, () => void>();
  #called: Promise<void> | undefined;

  constructor(handler: BatchHandler, first: Attempt) {
    this.#handler = handler;
    this.holder = new Attempt(first.job, first.namespace);
    this.holder.batch = this;
  }

  get outlastsLease(): boolean {
    return this.#line.some((item) => item.outlastsLease);
  }

  get isRunning(): boolean {
    return this.items.size > 0;
  }

  add(attempt: Attempt): void {
    const { holder } = this;
    holder.gate = attempt.gate;
    holder.serial &&= attempt.serial && Math.max(holder.serial, attempt.serial);
    holder.deadlineAt = Math.min(holder.deadlineAt, attempt.deadlineAt);
    attempt.batch = this;
    this.size += 1;
    this.items.add(attempt);
    this.#line.push(attempt);
    this.#awaited.add(attempt);
  }

  /** The handler will run in the asynchronous context of the first call. */
  begin(): Promise<void> {
    return (this.#called ??= this.#call());
  }

  /** Called in place of one item's handler. Settles with the outcome that the batch handler gives to that item. */
  join(attempt: Attempt, input: unknown, ctx: TaskContext): Promise<unknown> {
    if (attempt.job.lacksBatchKey === true) ctx.log.warn(LACKS_KEY);
    return new Promise<ItemOutcome>((settle) => {
      if (attempt.stopReason !== undefined) return settle(stopOf(attempt));
      this.#joined.set(attempt, { item: new Item(input, ctx), settle });
      this.#arrive(attempt);
    }).then(resultOf);
  }

  /** An item has ended. @returns whether it was the last */
  leave(attempt: Attempt): boolean {
    this.#arrive(attempt);
    return this.items.delete(attempt) && this.items.size === 0;
  }

  /** The grace period of an item is over. @returns false while the handler works for others, so that the item must stay */
  expire(attempt: Attempt, giveUp: () => void): boolean {
    const isInHandler = this.#joined.has(attempt) && this.#awaited.size === 0;
    this.#expired.set(attempt, giveUp);
    if (isInHandler && [...this.items].some((item) => item.stopReason === undefined)) return false;
    for (const [item, end] of this.#expired) if (item.phase === "running") end();
    this.#expired.clear();
    return true;
  }

  /** Passes on the outcome that an abandoned handler has given. @returns false if there is none */
  salvage(attempt: Attempt): boolean {
    const joined = this.#joined.get(attempt);
    if (joined?.item.outcome === undefined) return false;
    joined.settle(joined.item.outcome);
    return this.#joined.delete(attempt);
  }

  /** Turns an error that the handler threw for the whole batch into a retry. Even a fatal error may have been caused by another item. */
  endingOf(attempt: Attempt, ending: Ending): Ending {
    if (!this.#sharing.has(attempt) || attempt.stopReason !== undefined) return ending;
    if (ending.kind === "succeeded" || ending.kind === "snoozed") return ending;
    return { ...ending, kind: "retry", isShared: true };
  }

  #arrive(attempt: Attempt): void {
    if (this.#awaited.delete(attempt) && this.#awaited.size === 0) this.#complete.resolve();
  }

  /**
   * In an ordered batch, snoozes the items after one that has not reached the handler, such as an invalid item. The handler cannot see that
   * gap, so they would overtake the missing item.
   */
  #cutAtGap(): void {
    const line = this.#line;
    const gap = line.findIndex((attempt) => !this.#joined.has(attempt) || !this.items.has(attempt));
    if (gap === -1) return;
    const error = new Snooze(0, "an earlier item of its ordered batch has not reached the handler");
    for (const attempt of line.slice(gap).filter(({ job }) => job.followsItem)) {
      this.#joined.get(attempt)?.settle({ kind: "threw", error });
      this.#joined.delete(attempt);
    }
  }

  async #call(): Promise<void> {
    await this.#complete.promise;
    for (const [attempt, { settle }] of this.#joined) {
      if (attempt.stopReason === undefined) continue;
      settle(stopOf(attempt));
      this.#joined.delete(attempt);
    }
    this.#cutAtGap();
    const items = [...this.items].flatMap((attempt) => this.#joined.get(attempt)?.item ?? []);
    const otherwise = await callHandler(this.#handler, items);
    const isShared = otherwise.kind === "threw" && otherwise.isShared === true;
    for (const [attempt, { item, settle }] of this.#joined) {
      if (isShared && !item.hasOutcome) this.#sharing.add(attempt);
      settle(item.outcome ?? (attempt.stopReason === undefined ? otherwise : stopOf(attempt)));
    }
    this.#joined.clear();
  }
}

/** Gives each item the secrets of all items for redaction, because the handler can put any of them into any item's error or chunk. */
export function shareSecrets(jobs: readonly LeasedJob[]): void {
  const all = jobs.flatMap((job) => job.secrets?.secrets ?? []);
  if (all.length === 0) return;
  const secrets = [...new Map(all.map((secret) => [secret.value, secret])).values()];
  for (const job of jobs) job.secrets = { secrets };
}

function stopOf({ signal }: Attempt): ItemOutcome {
  return { kind: "threw", error: signal.reason };
}

const LACKS_KEY =
  "the job runs alone: its batch key is missing, or inside a large or encrypted value; take the key from a tag";
