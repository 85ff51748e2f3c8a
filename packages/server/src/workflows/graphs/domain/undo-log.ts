/**
 * Reads and writes the entries of a run's undo log. Each entry is a numbered value row. The run's state has only their numbers (`UndoLog`),
 * so it does not grow with each success. compensate.ts pushes and pops the entries.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { ValueRef } from "../../runs/domain/decision.ts";
import type { StepAddress, UndoLog } from "../../runs/domain/run-state.ts";
import { nameOf } from "./keys.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord } from "./run-values.ts";
import type { Work } from "./start-work.ts";

/** Bounds the entry of one item. A decision records the ends of many items without a break, and large entries would stall the server. */
export const ITEM_UNDO_CHARACTERS_MAX = 64 * 1024;

export type Undoing =
  | { readonly work: Work }
  /** Its templates could not be filled in. */
  | { readonly problem: JobError }
  /** A step in doubt runs first. `names` has what its compensation references besides its result. */
  | { readonly redo: Work; readonly names: ExpressionContext };

export type UndoEntry = Undoing & {
  /** The compensation. */
  readonly step: number;
  /** The step address that the entry undoes, and the key of that effect. Earlier releases stored neither. An item's run has no key here. */
  readonly place?: StepAddress | undefined;
  readonly key?: string | undefined;
};

export function logOf({ state }: RunDraft): UndoLog {
  return (state.undo ??= { count: 0, failed: {}, again: [] });
}

export function saveEntry({ values }: RunDraft, number: number, entry: UndoEntry): void {
  values.save({ step: 0, what: "undo", branch: number, value: JSON.stringify(entry) });
}

/** Reads an entry. @param others entries that are fetched with it, so that the decision does not start over for each */
export function entryAt(
  { values }: RunDraft,
  number: number,
  others: readonly number[] = [],
): UndoEntry {
  const refOf = (branch: number): ValueRef => ({ step: 0, what: "undo", branch });
  const entry = values.read(refOf(number), () => others.map(refOf));
  if (!isEntry(entry)) throw new Error(`the undo log has no entry ${number}`);
  return entry;
}

function isEntry(value: unknown): value is UndoEntry {
  return typeof asRecord(value)["step"] === "number";
}

/** The name of what an entry undoes. */
export function undoneName(run: RunDraft, { step, place: address }: UndoEntry): string {
  return nameOf(run, address ?? { step: run.stepAt(step).compensates ?? 0, path: [] });
}

/** The numbers of the entries that have still to run, the next one last. */
export function waitingEntries({ count, again }: UndoLog): number[] {
  return [...Array.from({ length: count }).keys(), ...again];
}

/** Removes any entry from the log, for an operator who undoes or dismisses it out of order. */
export function removeEntry(log: UndoLog, number: number, step: number): void {
  // `count` stands for all entries below it, and cannot express a gap. So they are listed in `again` first. Otherwise the entry would stay
  // in the log, and a retry would send a refund that the operator has dismissed.
  if (number >= 0 && number < log.count)
    Object.assign(log, { again: waitingEntries(log), count: 0 });
  log.again = log.again.filter((one) => one !== number);
  log.failed[step] = (log.failed[step] ?? []).filter((one) => one !== number);
  if (log.failed[step].length === 0) delete log.failed[step];
}
