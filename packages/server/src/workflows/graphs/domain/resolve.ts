/**
 * Lists the unresolved steps of a graph's run, and lets operators undo or dismiss them. A step is unresolved if its effect may remain: its
 * compensation has failed or never ran, it is in doubt, or a restart has abandoned it.
 *
 * A finished run is reopened for an `undo`. It then runs only the requested entries (`state.resolving`), and ends again.
 */
import { RefusedChange, UnchangedRun, type RunEvent } from "../../runs/domain/decision.ts";
import type { StepAddress } from "../../runs/domain/run-state.ts";
import { setUnresolved, type UnresolvedStep } from "../../runs/domain/unresolved.ts";
import { closeEntry, startEntry, withdrawEntry } from "./compensate.ts";
import { nameOf } from "./keys.ts";
import { willSucceed } from "./refusals.ts";
import type { RunDraft } from "./run-draft.ts";
import { entryAt, logOf, removeEntry, undoneName, waitingEntries } from "./undo-log.ts";

/**
 * Listing an undo entry reads a row that can be as large as a payload. Further entries are only counted, and move up as these are resolved.
 */
const LISTED_ENTRIES_MAX = 50;
/** Bounds the abandoned steps in the run's state. */
const ABANDONED_MAX = 200;

interface Listed {
  readonly shown: UnresolvedStep;
  /** The number of the undo entry that `undo` runs. Absent: the step can only be dismissed. */
  readonly entry?: number | undefined;
  readonly dismiss: () => void;
}

/**
 * Updates the list in the run's state. A live run lists only what a restart has abandoned, because it may still resolve the rest itself.
 */
export function showUnresolved(run: RunDraft): void {
  const { state } = run;
  if ((state.undo ?? state.doubts ?? state.abandoned ?? state.unresolved) === undefined) return;
  const { listed, unlistedCount } = list(run, state.isClosed === true);
  setUnresolved(
    state,
    listed.map(({ shown }) => shown),
  );
  state.unresolvedCount &&= state.unresolvedCount + unlistedCount;
}

/** What is unresolved when a restart discards the run's progress. */
export function abandonedSteps(run: RunDraft): UnresolvedStep[] {
  const { listed, unlistedCount } = list(run, true);
  const steps = listed.slice(0, ABANDONED_MAX).map(({ shown }) => ({ ...shown, canUndo: false }));
  const restCount = listed.length - steps.length + unlistedCount;
  if (restCount === 0) return steps;
  return [...steps, { step: `(${restCount} more)`, reason: "not_compensated", canUndo: false }];
}

/** The entries of the undo log that the run has not finished, although it should. The next one is first. */
export function openEntries(run: RunDraft): {
  readonly first: readonly number[];
  readonly count: number;
} {
  const { undo: log, doubts = {} } = run.state;
  if (log === undefined) return { first: [], count: 0 };
  const ofDoubts = new Set(Object.values(doubts).map(({ entry }) => entry));
  const numbers = [
    ...(log.running === undefined ? [] : [log.running.entry]),
    ...Object.values(log.failed)
      .flat()
      .sort((a, b) => b - a),
    // A run that succeeds keeps its effects, so its untried entries are not open. Otherwise every paid order would list its charge as
    // unresolved. Only `log.again` is open then: the entries that were queued to run, such as an operator's `undo` that was cut off.
    // `isRestarting` matters in one case only: an `end` step has made the run succeed, the run is still live, as during `finally`, and is
    // restarted. Its charge is then listed as abandoned, and would otherwise be dropped unlisted. Any other live run is stopped by its
    // restart, so `willSucceed` is false. The restart of a finished run that has succeeded lists no untried entries either way, because
    // `restart` in commands.ts has dropped them.
    ...(willSucceed(run) && run.state.isRestarting !== true
      ? log.again
      : waitingEntries(log)
    ).toReversed(),
  ].filter((number) => !ofDoubts.has(number));
  return { first: numbers.slice(0, LISTED_ENTRIES_MAX), count: numbers.length };
}

/** The unresolved steps. Unfinished compensations come first, so that a parent still sees them when the list is cut off. */
function list(
  run: RunDraft,
  hasEnded: boolean,
): { readonly listed: readonly Listed[]; readonly unlistedCount: number } {
  const { doubts = {}, abandoned = [] } = run.state;
  const names = new Set<string>();
  // Operators choose a step by its name. After a rerun or restart, two effects can have the same name, so later ones get a suffix such as
  // `#2`.
  const unique = (name: string): string => {
    let free = name;
    for (let number = 2; names.has(free); number += 1) free = `${name}#${number}`;
    names.add(free);
    return free;
  };
  const left = abandoned.map((one, index): Listed => ({
    shown: { ...one, step: unique(one.step) },
    dismiss: () => void abandoned.splice(index, 1),
  }));
  if (!hasEnded) return { listed: left, unlistedCount: 0 };
  const doubted = Object.entries(doubts).map(([key, { entry, message, ...address }]): Listed => {
    const canUndo = entry !== undefined;
    const idempotencyKey =
      canUndo || run.stepAt(address.step).action.kind === "job" ? key : undefined;
    const shown = {
      step: unique(nameOf(run, address)),
      reason: "in_doubt",
      idempotencyKey,
      message,
      canUndo,
    } as const;
    const dismiss = (): void => {
      delete doubts[key];
      noteDismissal(run, { step: address.step, path: address.path });
    };
    return { shown, entry, dismiss };
  });
  const { first, count } = openEntries(run);
  const logged = first.map((number): Listed => {
    const entry = entryAt(run, number, first);
    const { step, key } = entry;
    const hasFailed = logOf(run).failed[step]?.includes(number) === true;
    const shown: UnresolvedStep = {
      step: unique(undoneName(run, entry)),
      reason: hasFailed ? "compensation_failed" : "not_compensated",
      idempotencyKey: key,
      message: hasFailed ? run.state.errors[step]?.message : undefined,
      canUndo: true,
    };
    const dismiss = (): void => {
      takeEntry(run, number);
      closeEntry(run, entry, { isUndone: false });
      noteDismissal(run, entry.place ?? { step: run.stepAt(step).compensates ?? 0, path: [] });
    };
    return { shown, entry: number, dismiss };
  });
  return { listed: [...logged, ...doubted, ...left], unlistedCount: count - first.length };
}

/** The operator may have reversed a dismissed step by hand, so the next repair must know of the dismissal. */
function noteDismissal({ state }: RunDraft, address: StepAddress): void {
  const { dismissed = [] } = state;
  // Beyond the bound, one entry stands for all executions of the step.
  const noted = dismissed.length < ABANDONED_MAX ? address : { step: address.step, path: [] };
  const isKnown = dismissed.some(({ step, path }) => step === noted.step && path.length === 0);
  if (!isKnown) state.dismissed = [...dismissed, noted];
}

/** @throws RefusedChange, UnchangedRun */
export function resolve(
  run: RunDraft,
  { name, action }: Extract<RunEvent, { readonly kind: "resolved" }>,
): void {
  const { state } = run;
  const found = list(run, state.isClosed === true).listed.find(({ shown }) => shown.step === name);
  if (found === undefined)
    throw new RefusedChange(`The run has no unresolved step ${JSON.stringify(name)}.`);
  const { entry, dismiss } = found;
  const entries = state.isClosed === true ? (state.resolving ??= { entries: [] }).entries : [];
  // The entry is being undone already. A second `undo` must not run the compensation twice, and a dismissal would hide its outcome.
  if (entry !== undefined && (entries.includes(entry) || state.undo?.running?.entry === entry)) {
    throw action === "undo"
      ? new UnchangedRun()
      : new RefusedChange(`Step ${name} is being undone.`);
  }
  if (action === "dismiss") return dismiss();
  if (entry === undefined)
    throw new RefusedChange(
      `The run cannot undo step ${name}. Undo it by hand, then dismiss it with --answer reversed.`,
    );
  entries.push(entry);
}

/** Starts the next compensation that an operator has asked for. @returns whether all have ended */
export function advanceResolving(run: RunDraft, entries: number[]): boolean {
  while (run.runningSteps().length === 0) {
    withdrawEntry(run, logOf(run));
    const number = entries.shift();
    if (number === undefined) return true;
    takeEntry(run, number);
    startEntry(run, number);
  }
  return false;
}

function takeEntry(run: RunDraft, number: number): void {
  const log = logOf(run);
  // Marks compensation as begun, so that a later retry resets the undone step. A run that has succeeded is not marked, or it would end as
  // failed.
  if (!willSucceed(run)) log.undone ??= [];
  removeEntry(log, number, entryAt(run, number).step);
}
