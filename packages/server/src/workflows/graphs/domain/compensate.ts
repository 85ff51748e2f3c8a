/**
 * Compensation in graphs. Each success of a step with `compensate` pushes an entry on the run's undo log: the work that undoes it, with its
 * templates already filled in. So each iteration and item is undone with its own values, which the run has forgotten by then.
 *
 * A run that does not succeed pops the log, one entry at a time. An entry whose compensation fails stays in `failed`, and the others still
 * run. Entries that remain at the end are the run's leftovers, which it lists as unresolved.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { isDoubt } from "../../../engine/jobs/domain/at-most-once.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { JobAction, RunAction } from "../../definitions/domain/program.ts";
import { TOP, type Repair, type RunState, type UndoLog } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import type { RunNotices } from "../../runs/domain/unresolved.ts";
import { errorOf } from "./attempts.ts";
import { doubtChild } from "./doubts.ts";
import type { GraphRun } from "./graph-run.ts";
import { compensationKey, keyOf, stepAddressOf, renew } from "./keys.ts";
import type { RunDraft } from "./run-draft.ts";
import { withNames } from "./run-values.ts";
import { fillWork, keepJobId, sendWork } from "./start-work.ts";
import {
  entryAt,
  ITEM_UNDO_CHARACTERS_MAX,
  logOf,
  saveEntry,
  type UndoEntry,
  type Undoing,
} from "./undo-log.ts";

export const COMPENSATION_FAILED = "compensation_failed";
export const CHILD_COMPENSATION_FAILED = "child_compensation_failed";

/**
 * Ends a step as succeeded, and records how to undo it.
 *
 * @param output JSON text
 * @param options `isKept`: the step has stored its output already
 */
export function succeed(
  run: RunDraft,
  step: number,
  output: string | undefined,
  { isKept = false } = {},
): void {
  if (!isKept) run.values.keep(step, output);
  run.settle(step, "succeeded");
  remember(run, step);
  run.values.moveReadBy(step);
}

/**
 * Pushes the undo entry of a step or item that has succeeded, if it has a compensation.
 *
 * @param undone the step that the entry will undo
 * @param names what only the templates of an item see, such as `item` and `index`
 * @param lacksResult an operator has said that the step has happened, and has given no result
 */
export function remember(
  run: RunDraft,
  undone: number,
  branch?: number,
  names?: () => ExpressionContext,
  lacksResult = false,
): void {
  const step = run.graph.compensations.get(undone);
  const action = step === undefined ? undefined : ownAction(run, step);
  if (step === undefined || action === undefined) return;
  const context = (): ExpressionContext => withNames(run.values.contextOf(step), names?.() ?? {});
  // A refund that was filled in from a missing result would name no charge.
  const message = "An operator has given no result for the step, and its compensation needs one.";
  const undoing =
    lacksResult && run.stepAt(step).reads?.includes(undone) === true
      ? { problem: { code: "invalid_reference", message } }
      : fillUndoing(
          run,
          action,
          context,
          branch === undefined ? Infinity : ITEM_UNDO_CHARACTERS_MAX,
        );
  const address = stepAddressOf(run, undone, branch);
  saveEntry(run, logOf(run).count++, {
    step,
    place: address,
    key: keyOf(run, address),
    ...undoing,
  });
}

/** The job or workflow that a compensation runs. Undefined if it only stands for the compensations inside the items of an `each`. */
function ownAction(run: RunDraft, step: number): JobAction | RunAction | undefined {
  const { action } = run.stepAt(step);
  return action.kind === "job" || (action.kind === "run" && action.isUndoable !== true)
    ? action
    : undefined;
}

/**
 * Fills in the templates of a compensation. A problem is stored instead of thrown: the step has had its effect, and must count as
 * succeeded. The compensation fails with that problem if it is ever needed.
 */
function fillUndoing(
  run: RunDraft,
  action: JobAction | RunAction,
  context: () => ExpressionContext,
  charactersMax = Infinity,
): Undoing {
  try {
    const work = fillWork(run, action, context());
    const { length } = "job" in work ? work.job.input : work.input;
    if (length <= charactersMax) return { work };
    throw new StepProblem(
      "invalid_reference",
      `input must have at most ${charactersMax} characters, got ${length}`,
    );
  } catch (error) {
    if (!(error instanceof StepProblem)) throw error;
    return { problem: { code: error.code, message: error.message } };
  }
}

/**
 * An item whose steps have compensations has ended. Pushes an entry that will ask the item's run to undo its steps. An item that has failed
 * has undone them already, and needs an entry only if one of its compensations has failed.
 */
export function rememberChild(
  run: RunDraft,
  undone: number,
  { state, error, childId, branch }: Ended,
): void {
  const step = run.graph.compensations.get(undone);
  const hasUndoneItself = state !== "succeeded" && error?.code !== COMPENSATION_FAILED;
  if (step === undefined || childId === undefined || hasUndoneItself) return;
  const earlier = { childId, order: "undone", isRequired: true } as const;
  // With a required earlier child, no new run can start, so the workflow and the input are placeholders.
  const work = { workflow: { programHash: "" }, input: "null", earlier };
  saveEntry(run, logOf(run).count++, { step, place: stepAddressOf(run, undone, branch), work });
}

/** Starts the next compensation of a run that does not succeed. @returns whether there was one */
export function compensateNext(run: RunDraft): boolean {
  const { undo: log, isForced } = run.state;
  if (log === undefined) return false;
  withdrawEntry(run, log);
  if (log.count + log.again.length === 0) return false;
  // This marks compensation as begun even after a forced cancel, so that the entries which never run count as leftovers.
  log.undone ??= [];
  if (isForced === true) return false;
  startEntry(run, log.again.pop() ?? --log.count);
  return true;
}

/**
 * Puts the entry that is marked as running back on the log, when its work will not report an end. Otherwise its effect would be neither
 * undone nor listed. An entry that repeats a step in doubt is not put back: the step stays in doubt, and only an operator may repeat it.
 */
export function withdrawEntry({ state: { doubts = {} } }: RunDraft, log: UndoLog): void {
  const number = log.running?.entry;
  delete log.running;
  if (number !== undefined && Object.values(doubts).every(({ entry }) => entry !== number))
    log.again.push(number);
}

export function startEntry(run: RunDraft, number: number): void {
  const entry = entryAt(run, number);
  const { step, key } = entry;
  logOf(run).running = { entry: number, step };
  delete logOf(run).doubted?.[number];
  run.open(step);
  // A step in doubt runs again under its own key, so that the provider returns the first result. A compensation has a key of its own.
  if ("redo" in entry) sendWork(run, step, undefined, entry.redo, key);
  else if ("work" in entry) sendWork(run, step, undefined, entry.work, key && compensationKey(key));
  else
    compensationEnded(run, step, { kind: "ended", step: 0, state: "dead", error: entry.problem });
}

/** Records the end of the work of the running entry. */
export function compensationEnded(run: RunDraft, step: number, ended: Ended): void {
  const log = run.state.undo;
  if (log?.running === undefined) return;
  const { entry: number } = log.running;
  const entry = entryAt(run, number);
  delete log.running;
  if ("redo" in entry) return redoEnded(run, number, entry, ended);
  const work = "work" in entry && "workflow" in entry.work ? entry.work : undefined;
  const { state, error, childId } = ended;
  const isItem = work?.earlier?.order === "undone";
  if (entry.key !== undefined) keepJobId(run, compensationKey(entry.key), ended);
  if (isItem && entry.place !== undefined) doubtChild(run, entry.place, ended);
  // An item that has undone all its steps ends as cancelled (see `undoAll`), so for an item that end is the success.
  if (isItem ? state === "cancelled" && error?.code === "run_cancelled" : state === "succeeded") {
    return closeEntry(run, entry, { isUndone: true });
  }
  (log.failed[step] ??= []).push(number);
  // A refund with `idempotent: false` may have gone through. This mark keeps a retry from sending it again: see `retryCompensations`.
  if (ended.isAtMostOnce === true && isDoubt(error)) (log.doubted ??= {})[number] = ended.step;
  // The compensation is a workflow, and its run has failed. The next try continues that run, and does not repeat its succeeded steps.
  if (work !== undefined && !isItem && childId !== undefined) {
    const earlier = { childId, order: "continued", isRequired: true } as const;
    saveEntry(run, number, { ...entry, work: { ...work, earlier } });
  }
  run.settle(step, "failed");
  run.keepError(step, errorOf(ended));
}

/**
 * A step in doubt has run again, because its compensation needs its result. If it has succeeded, its entry is replaced by an ordinary one
 * with that result, which runs next. Otherwise the step stays in doubt.
 */
function redoEnded(
  run: RunDraft,
  number: number,
  { step, place: address, key = "", names }: Extract<UndoEntry, { readonly redo: unknown }>,
  ended: Ended,
): void {
  const action = ownAction(run, step);
  keepJobId(run, key, ended);
  if (ended.state !== "succeeded" || action === undefined) {
    run.settle(step, "failed");
    return run.keepError(step, errorOf(ended));
  }
  delete run.state.doubts?.[key];
  const own = { state: "succeeded", output: readJson(ended.result ?? "null"), error: null };
  const context = { ...names, [run.stepAt(address?.step ?? 0).name]: own };
  saveEntry(run, number, { step, place: address, key, ...fillUndoing(run, action, () => context) });
  logOf(run).again.push(number);
  run.state.resolving?.entries.unshift(number);
  run.change(step, "pending");
}

/**
 * Records that an entry has left the log, because it was undone or dismissed. The next repair resets its step.
 *
 * An undone step gets a new idempotency key: under the old key, the provider would ignore the new charge as a duplicate of the refunded
 * one. A dismissed step keeps its key, because its effect may remain.
 */
export function closeEntry(
  run: RunDraft,
  { step, place: address, key }: UndoEntry,
  { isUndone }: { readonly isUndone: boolean },
): void {
  const log = logOf(run);
  const { compensates = 0 } = run.stepAt(step);
  // If the keys differ, a rerun has renewed the key since this entry was pushed, and the current key belongs to the rerun's job. That key
  // stays. If that job is in doubt, a retry under yet another key could charge twice.
  const isRenewed = isUndone && address !== undefined && key === keyOf(run, address);
  if (isRenewed) renew(run, "undone", address);
  if (address !== undefined) (log.renewed ??= {})[compensates] ||= isRenewed;
  log.undone &&= [...new Set([...log.undone, compensates])];
  // An operator can dismiss one entry while another entry of the same compensation runs. The step then stays running. Otherwise the end of
  // that job would be ignored, and a refund that has succeeded would still be listed as unresolved.
  if (log.running?.step === step) return;
  run.settle(step, log.failed[step] === undefined ? "succeeded" : "failed");
  if (!isUndone && log.failed[step] === undefined) run.change(step, "skipped");
}

/** An operator has undone by hand what the compensation could not. All its failed entries count as undone. */
export function skipCompensation(run: RunDraft, step: number): void {
  const { failed } = logOf(run);
  const entries = (failed[step] ?? []).map((number) => entryAt(run, number, failed[step]));
  delete failed[step];
  for (const entry of entries) {
    // The entry of an item has no key. The operator has undone all its steps too, so its current key is passed, which `closeEntry` renews.
    const key = entry.key ?? (entry.place && keyOf(run, entry.place));
    closeEntry(run, { ...entry, key }, { isUndone: true });
  }
  run.change(step, "skipped");
}

/** Clears the record that compensation has begun, so that a repaired run can succeed again. */
export function forgetUndone(run: RunDraft): void {
  const log = run.state.undo;
  for (const step of log?.undone ?? []) {
    // An earlier release did not record which executions of the step it has undone, so all of them get new keys.
    if (log?.renewed?.[step] === undefined) renew(run, "undone", { step, path: [] });
  }
  delete run.state.dismissed;
  delete log?.undone;
  delete log?.renewed;
}

/**
 * Queues the failed compensations again. One that is in doubt and not idempotent is queued only by a rerun or redrive that names it,
 * because a retry, which names no step, could send a refund twice.
 */
export function retryCompensations({ state: { undo: log } }: RunDraft, command?: Repair): void {
  if (log === undefined) return;
  const { failed, doubted = {} } = log;
  log.failed = {};
  for (const [name, numbers] of Object.entries(failed)) {
    const step = Number(name);
    for (const number of numbers) {
      const isNamed =
        (command?.kind === "rerun" && command.step === step) ||
        (command?.kind === "redriven" && command.step === doubted[number]);
      if (isNamed || doubted[number] === undefined) log.again.push(number);
      else (log.failed[step] ??= []).push(number);
    }
  }
  // `again` is popped from its end, so the latest effect is undone first.
  log.again.sort((a, b) => a - b);
}

/** Makes the run of an item that has ended undo its steps, because its parent is compensating. */
export function undoAll(run: RunDraft): void {
  const error = { code: "run_cancelled", message: "The parent run has undone this item." };
  run.state.ending = { state: "cancelled", error };
  run.noteFailureOf(TOP);
  delete run.state.isForced;
  delete run.state.resolving;
  run.state.repeat &&= "cancelled";
  retryCompensations(run);
}

/**
 * Fails the run if a child has ended with unfinished compensations. Neither `optional` nor `failuresMax` may hide that: the run would
 * succeed while an effect of the child is only half undone.
 *
 * @param isLogged whether this run's undo log has an entry for the child, and so tries its compensations again
 * @returns whether the child has unfinished compensations
 */
export function stopForLeftovers(
  run: RunDraft,
  step: number,
  { error, childId }: Ended,
  isLogged: boolean,
): boolean {
  if (childId === undefined) return false;
  if (error?.code !== CHILD_COMPENSATION_FAILED && error?.code !== COMPENSATION_FAILED)
    return false;
  // A step with the code `child_compensation_failed` makes the run end with that code. An item in this run's log may still be undone, so
  // its `each` gets an ordinary error: the run would otherwise report leftovers that no longer exist. Other leftovers can be finished only
  // in the child. If a later item overwrote their code, the run's error would hide them.
  const isOwn =
    isLogged &&
    error.code === COMPENSATION_FAILED &&
    run.state.errors[step]?.code !== CHILD_COMPENSATION_FAILED;
  const code = isOwn ? "branches_failed" : CHILD_COMPENSATION_FAILED;
  run.keepError(step, { code, message: error.message }, { isNeeded: true });
  if (run.state.forks[step] === undefined) run.settle(step, "failed");
  else run.cancelWork(step);
  run.stop({ state: "failed", error: run.failureOf(step), failed: step });
  return true;
}

/** A step whose child workflow has unfinished compensations. */
export function stepWithLeftovers({ state, steps }: GraphRun): number | undefined {
  return Object.keys(state.errors)
    .map(Number)
    .find(
      (step) =>
        state.errors[step]?.code === CHILD_COMPENSATION_FAILED && steps.get(step) !== "ignored",
    );
}

/** Whether compensation has begun, and is not complete. */
export function hasLeftovers({ undo: log }: Partial<RunState>): boolean {
  if (log?.undone === undefined) return false;
  const count = log.count + log.again.length + Object.keys(log.failed).length;
  return count > 0 || log.running !== undefined;
}

/** Whether a run has ended with unresolved steps, but without unfinished compensations. Such a child does not stop its parent. */
export function hasOnlyDoubts(
  { unresolved = [] }: RunNotices,
  errorCode: string | undefined,
): boolean {
  if (unresolved.length === 0 || errorCode === CHILD_COMPENSATION_FAILED) return false;
  if (errorCode !== COMPENSATION_FAILED) return true;
  // Schema 0139 gave `compensation_failed` to every run with unresolved steps, so with that code the list itself must be checked.
  return unresolved.every(({ reason, canUndo }) => reason === "in_doubt" || !canUndo);
}
