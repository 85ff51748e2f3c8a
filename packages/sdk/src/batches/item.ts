import { types } from "../base/runtime.ts";
import type { HandlerContext, TaskContext } from "../jobs/context.ts";
import type { BatchItem } from "./batch.ts";

export type ItemOutcome =
  | { readonly kind: "returned"; readonly value: unknown }
  | { readonly kind: "threw"; readonly error: unknown; readonly isShared?: boolean };

/** One item of a batch. Like the context of a single job, it creates each member on first use, and can be destructured. */
export class Item implements BatchItem {
  readonly input: unknown;
  readonly #ctx: TaskContext;
  #outcome: ItemOutcome | undefined;

  constructor(input: unknown, ctx: TaskContext) {
    this.input = input;
    this.#ctx = ctx;
  }

  readonly succeed = (result?: unknown): void =>
    this.#give({ kind: "returned", value: snapshotOf(result) });
  readonly fail = (error: unknown): void => this.#give({ kind: "threw", error });

  get outcome(): ItemOutcome | undefined {
    return this.#outcome;
  }

  get hasOutcome(): boolean {
    return this.#outcome !== undefined;
  }

  get job(): HandlerContext["job"] {
    return { namespace: "default", ...this.#ctx.job };
  }

  get idempotencyKey(): string {
    return this.#ctx.idempotencyKey ?? this.#ctx.job.id;
  }

  get inputText(): HandlerContext["inputText"] {
    return this.#ctx.inputText;
  }

  get fence(): HandlerContext["fence"] {
    return this.#ctx.fence;
  }

  get signal(): HandlerContext["signal"] {
    return this.#ctx.signal;
  }

  get log(): HandlerContext["log"] {
    return this.#ctx.log;
  }

  get progress(): HandlerContext["progress"] {
    return this.#ctx.progress;
  }

  get heartbeat(): HandlerContext["heartbeat"] {
    return this.#ctx.heartbeat;
  }

  get reportUsage(): HandlerContext["reportUsage"] {
    return this.#ctx.reportUsage;
  }

  get stream(): HandlerContext["stream"] {
    return this.#ctx.stream;
  }

  get enqueue(): HandlerContext["enqueue"] {
    return this.#ctx.enqueue;
  }

  get saveCheckpoint(): HandlerContext["saveCheckpoint"] {
    return this.#ctx.saveCheckpoint;
  }

  get loadCheckpoint(): HandlerContext["loadCheckpoint"] {
    return this.#ctx.loadCheckpoint;
  }

  get transaction(): HandlerContext["transaction"] {
    return this.#ctx.transaction;
  }

  #give(outcome: ItemOutcome): void {
    this.#outcome = this.hasOutcome
      ? failure(
          "outcome_conflict",
          "the handler gave the item two outcomes; check item.hasOutcome first",
        )
      : outcome;
  }
}

export function failure(code: string, message: string): ItemOutcome {
  return { kind: "threw", error: Object.assign(new Error(message), { name: code }) };
}

/**
 * Copies what JSON would write, because the handler may reuse an object for its next item. What JSON loses or refuses stays, so that the
 * worker reports it.
 */
function snapshotOf(result: unknown): unknown {
  try {
    return copyOf(result);
  } catch (error) {
    return {
      toJSON() {
        throw error;
      },
    };
  }
}

function copyOf(given: unknown, parents: readonly object[] = []): unknown {
  if (typeof given !== "object" || given === null) return given;
  if (given instanceof Date) return new Date(given);
  if (parents.includes(given)) throw new TypeError("it contains itself");
  const value: unknown =
    "toJSON" in given && typeof given.toJSON === "function"
      ? Reflect.apply(given.toJSON, given, [])
      : given;
  if (typeof value !== "object" || value === null) return value;
  const path = [...parents, given];
  if (Array.isArray(value)) return value.map((member) => copyOf(member, path));
  const isRaw = "rawJSON" in value && Object.isFrozen(value);
  const isHidden = value.constructor !== Object && Object.keys(value).length === 0;
  if (isRaw || isHidden || types.isBoxedPrimitive(value) || ArrayBuffer.isView(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [name, copyOf(member, path)]),
  );
}
