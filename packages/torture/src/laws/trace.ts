/**
 * What the handlers and the driver of one scenario did. All processes append to one file, a line in one system call, so the order of
 * its lines is the real order whatever the clocks say, and `kill -9` takes nothing that was written.
 */
import { appendFileSync, readFileSync } from "node:fs";
import path from "node:path";

/** What a handler does with an item. `throw`: it throws before the item has an outcome. */
export type Act = "succeed" | "fail" | "fatal" | "snooze" | "omit" | "conflict" | "throw";

export interface TracedItem {
  readonly jobId: string;
  readonly attempt: number;
  readonly failureCount: number;
  readonly idempotencyKey: string;
  readonly batchKey: string;
  readonly act: Act;
}

/** The start of a handler, with one job or a batch. */
export interface Call {
  readonly kind: "call";
  readonly id: string;
  readonly items: readonly TracedItem[];
  readonly isOld?: boolean;
  /** Only of a worker that the driver has deployed. */
  readonly worker?: string;
}

/** Written before the request is sent. `requeue` is the redrive of a skipped job. */
export interface Command {
  readonly kind: "cancel" | "skip" | "redrive" | "requeue";
  readonly jobId: string;
  /** The last attempt of a dead job. */
  readonly attempt: number;
}

export type Fact =
  | Call
  | Command
  /** `id` is that of the call for `return`, of the job for `audit`, and of the run for `reserve` and `release`. */
  | { readonly kind: "return" | "audit" | "reserve" | "release"; readonly id: string };

export class Trace {
  readonly #file: string;

  constructor(directory: string, scenario: string) {
    this.#file = path.join(directory, `${scenario}.trace`);
  }

  write(fact: Fact): void {
    appendFileSync(this.#file, `${JSON.stringify(fact)}\n`);
  }

  read(): readonly Fact[] {
    const lines = readFileSync(this.#file, { encoding: "utf8", flag: "a+" }).split("\n");
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Only `write` writes the file.
    return JSON.parse(`[${lines.slice(0, -1).join(",")}]`) as Fact[];
  }
}

/** The position of the first such fact, or Infinity. */
export function positionOf(facts: readonly Fact[], kind: Fact["kind"], id: string): number {
  const index = facts.findIndex(
    (fact) => fact.kind === kind && ("id" in fact ? fact.id : fact.jobId) === id,
  );
  return index === -1 ? Infinity : index;
}

export function has(facts: readonly Fact[], kind: Fact["kind"], id: string): boolean {
  return positionOf(facts, kind, id) < Infinity;
}

export function isRedriven(facts: readonly Fact[], jobId: string): boolean {
  return has(facts, "redrive", jobId) || has(facts, "requeue", jobId);
}
