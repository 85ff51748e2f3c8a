/**
 * Compensation. Each success of a step with `compensate` pushes the work that undoes it, already filled in, on the run's undo log.
 * So iterations and items need nothing of their own, and a run that fails only pops the log.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { isDoubt } from "../../../engine/jobs/domain/at-most-once.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { JobAction, RunAction } from "../../definitions/domain/program.ts";
import type { Repair, RunState, UndoLog } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import type { RunNotices } from "../../runs/domain/unresolved.ts";
import { errorOf } from "./attempts.ts";
import { doubtChild } from "./doubts.ts";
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

/** @param output JSON text; `isKept`: the step has kept its output already */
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

/** A step has succeeded, or one of its items. @param names what only the item sees */
export function remember(
  run: RunDraft,
  undone: number,
  branch?: number,
  names?: () => ExpressionContext,
): void {
  const step = run.graph.compensations.get(undone);
  const action = step === undefined ? undefined : ownAction(run, step);
  if (step === undefined || action === undefined) return;
  const context = (): ExpressionContext => withNames(run.values.contextOf(step), names?.() ?? {});
  const undoing = fillUndoing(
    run,
    action,
    context,
    branch === undefined ? Infinity : ITEM_UNDO_CHARACTERS_MAX,
  );
  const place = stepAddressOf(run, undone, branch);
  saveEntry(run, logOf(run).count++, { step, place, key: keyOf(run, place), ...undoing });
}

/** Without an action of its own, a compensation only undoes the steps of items. */
function ownAction(run: RunDraft, step: number): JobAction | RunAction | undefined {
  const { action } = run.stepAt(step);
  return action.kind === "job" || (action.kind === "run" && action.isUndoable !== true)
    ? action
    : undefined;
}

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

/** An item whose steps have compensations has ended. */
export function rememberChild(
  run: RunDraft,
  undone: number,
  { state, error, childId, branch }: Ended,
): void {
  const step = run.graph.compensations.get(undone);
  const hasUndoneItself = state !== "succeeded" && error?.code !== COMPENSATION_FAILED;
  if (step === undefined || childId === undefined || hasUndoneItself) return;
  const earlier = { childId, order: "undone", isRequired: true } as const;
  const work = { workflow: { programHash: "" }, input: "null", earlier };
  saveEntry(run, logOf(run).count++, { step, place: stepAddressOf(run, undone, branch), work });
}

/** Starts the next compensation of a run that does not succeed. @returns whether there was one */
export function compensateNext(run: RunDraft): boolean {
  const { undo: log, isForced } = run.state;
  if (log === undefined) return false;
  withdrawEntry(run, log);
  if (log.count + log.again.length === 0) return false;
  log.undone ??= [];
  if (isForced === true) return false;
  startEntry(run, log.again.pop() ?? --log.count);
  return true;
}

/** Puts back the entry whose work will not report its end. A step in doubt only stays in doubt. */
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
  if ("redo" in entry) sendWork(run, step, undefined, entry.redo, key);
  else if ("work" in entry) sendWork(run, step, undefined, entry.work, key && compensationKey(key));
  else
    compensationEnded(run, step, { kind: "ended", step: 0, state: "dead", error: entry.problem });
}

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
  if (isItem ? state === "cancelled" && error?.code === "run_cancelled" : state === "succeeded") {
    return closeEntry(run, entry, { isUndone: true });
  }
  (log.failed[step] ??= []).push(number);
  if (ended.isAtMostOnce === true && isDoubt(error)) (log.doubted ??= {})[number] = ended.step;
  if (work !== undefined && !isItem && childId !== undefined) {
    const earlier = { childId, order: "continued", isRequired: true } as const;
    saveEntry(run, number, { ...entry, work: { ...work, earlier } });
  }
  run.settle(step, "failed");
  run.keepError(step, errorOf(ended));
}

/** A step in doubt has run again. With its result, its entry becomes an ordinary one, and is next. */
function redoEnded(
  run: RunDraft,
  number: number,
  { step, place, key = "", names }: Extract<UndoEntry, { readonly redo: unknown }>,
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
  const context = { ...names, [run.stepAt(place?.step ?? 0).name]: own };
  saveEntry(run, number, { step, place, key, ...fillUndoing(run, action, () => context) });
  logOf(run).again.push(number);
  run.state.resolving?.entries.unshift(number);
  run.change(step, "pending");
}

/** An entry has left the log. The next repair resets its step, under a new key if its effect was undone. */
export function closeEntry(
  run: RunDraft,
  { step, place, key }: UndoEntry,
  { isUndone }: { readonly isUndone: boolean },
): void {
  const log = logOf(run);
  const { compensates = 0 } = run.stepAt(step);
  // After a rerun, the place has another effect.
  const isRenewed = isUndone && place !== undefined && key === keyOf(run, place);
  if (isRenewed) renew(run, "undone", place);
  if (place !== undefined) (log.renewed ??= {})[compensates] ||= isRenewed;
  log.undone &&= [...new Set([...log.undone, compensates])];
  if (log.running?.step === step) return;
  run.settle(step, log.failed[step] === undefined ? "succeeded" : "failed");
  if (!isUndone && log.failed[step] === undefined) run.change(step, "skipped");
}

/** An operator has undone what the compensation could not. */
export function skipCompensation(run: RunDraft, step: number): void {
  const { failed } = logOf(run);
  const entries = (failed[step] ?? []).map((number) => entryAt(run, number, failed[step]));
  delete failed[step];
  for (const entry of entries) {
    // Of an item, too, the operator has undone all steps.
    const key = entry.key ?? (entry.place && keyOf(run, entry.place));
    closeEntry(run, { ...entry, key }, { isUndone: true });
  }
  run.change(step, "skipped");
}

/** Lets a run that has undone its steps go on. */
export function forgetUndone(run: RunDraft): void {
  const log = run.state.undo;
  for (const step of log?.undone ?? []) {
    // An earlier release did not note which of its executions it has undone.
    if (log?.renewed?.[step] === undefined) renew(run, "undone", { step, path: [] });
  }
  delete log?.undone;
  delete log?.renewed;
}

/** Queues the failed compensations again. One that is in doubt and not idempotent needs a command that names it. */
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
  log.again.sort((a, b) => a - b);
}

/** Undoes an item that has ended, for its parent. */
export function undoAll(run: RunDraft): void {
  const error = { code: "run_cancelled", message: "The parent run has undone this item." };
  run.state.ending = { state: "cancelled", error };
  delete run.state.isForced;
  delete run.state.resolving;
  run.state.repeat &&= "cancelled";
  retryCompensations(run);
}

/**
 * Fails the run if a child has unfinished compensations: neither `optional` nor `failuresMax` may hide that.
 *
 * @param isLogged this run's log has the child, and so tries them again. @returns whether it has any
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
export function stepWithLeftovers({ state, steps }: RunDraft): number | undefined {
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

/** Whether a run has ended with unresolved steps, none of which stops its parent. */
export function hasOnlyDoubts(
  { unresolved = [] }: RunNotices,
  errorCode: string | undefined,
): boolean {
  if (unresolved.length === 0 || errorCode === CHILD_COMPENSATION_FAILED) return false;
  if (errorCode !== COMPENSATION_FAILED) return true;
  // Schema 0139 gave that code to every run with unresolved steps.
  return unresolved.every(({ reason, canUndo }) => reason === "in_doubt" || !canUndo);
}
