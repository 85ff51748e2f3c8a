/** A function's history as its worker knows it: always a prefix of what the server has. */
import type { StepRecord } from "../gen/baton/v1/function.ts";

/** The names of the records that are no steps. */
export const STOP = "(stop)";
export const FAILURE = "(failure)";

/** A step as its records leave it: what it is comes from the first, and the rest from the last. */
export interface RecordedStep extends StepRecord {
  /** Attempts that have failed. */
  readonly failures: number;
}

export function isFinal(step: StepRecord | undefined): boolean {
  const state = step?.state;
  return (
    state === "succeeded" || state === "failed" || state === "cancelled" || state === "skipped"
  );
}

const RECORD_BYTES = 512;

export class History {
  readonly steps = new Map<string, RecordedStep>();
  revision = 0;
  /** About what it takes in memory. */
  bytes = 0;
  /** Steps for which the server waits. */
  waitingCount = 0;
  /** The function has reacted to all records before this one. */
  reactedTo = -1;
  readonly #rounds = new Map<string, number>();

  add(record: StepRecord): void {
    const { name, state } = record;
    const before = this.steps.get(name);
    this.bytes += RECORD_BYTES + (record.output?.length ?? 0) + (record.error?.stack.length ?? 0);
    if (state !== "reset" && isFinal(before)) return;
    if (before?.state === "waiting") this.waitingCount -= 1;
    if (state === "waiting") this.waitingCount += 1;
    if (state === "reset") {
      this.steps.delete(name);
      this.#rounds.set(name, record.round);
      return;
    }
    const { target, after, isUndoable, compensates } = before ?? record;
    const failures = (before?.failures ?? 0) + (record.error === undefined ? 0 : 1);
    this.steps.set(name, { ...record, target, after, isUndoable, compensates, failures });
    if (name !== STOP) this.reactedTo = Math.max(this.reactedTo, after);
  }

  /** How often a repair has told the step to repeat its effect. */
  roundOf(name: string): number {
    return this.#rounds.get(name) ?? 0;
  }
}
