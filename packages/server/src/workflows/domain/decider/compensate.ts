/**
 * Compensation. Each success of a step with `compensate` pushes the work that undoes it, already filled in, on the run's undo log.
 * So iterations and items need nothing of their own, and a run that fails only pops the log.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import type { JobError } from "../../../engine/domain/job.ts";
import type { Ended } from "../decision.ts";
import type { RunState, UndoLog } from "../run-state.ts";
import { StepProblem } from "../step-problem.ts";
import { errorOf } from "./attempts.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord, withNames } from "./run-values.ts";
import { fillWork, sendWork, type Work } from "./start-work.ts";

export const COMPENSATION_FAILED = "compensation_failed";
export const CHILD_COMPENSATION_FAILED = "child_compensation_failed";
/** A decision cannot yield between the items whose ends it records. */
const ITEM_UNDO_CHARACTERS_MAX = 64 * 1024;

/** `step` is the compensation. `problem`: its templates could not be filled in. */
type Entry = { readonly step: number } & ({ readonly work: Work } | { readonly problem: JobError });

/** @param output JSON text; `isKept`: the step has kept its output already */
export function succeed(
  run: RunDraft,
  step: number,
  output: string | undefined,
  { isKept = false } = {},
): void {
  if (!isKept) run.values.keep(step, output);
  run.settle(step, "succeeded");
  remember(run, step, (context) => context, Number.POSITIVE_INFINITY);
  run.values.moveReadBy(step);
}

/** An item of `each` has succeeded. */
export function rememberItem(run: RunDraft, step: number, names: () => ExpressionContext): void {
  remember(run, step, (context) => withNames(context, names()), ITEM_UNDO_CHARACTERS_MAX);
}

function remember(
  run: RunDraft,
  undone: number,
  extend: (context: ExpressionContext) => ExpressionContext,
  charactersMax: number,
): void {
  const step = run.graph.compensations.get(undone);
  if (step === undefined) return;
  const { action } = run.stepAt(step);
  // Without an action of its own, it only undoes the steps of items.
  if (action.kind !== "job" && (action.kind !== "run" || action.isUndoable === true)) return;
  try {
    const work = fillWork(run, action, extend(run.values.contextOf(step)));
    const { length } = "job" in work ? work.job.input : work.input;
    if (length <= charactersMax) return push(run, { step, work });
    throw new StepProblem(
      "invalid_reference",
      `input must have at most ${charactersMax} characters, got ${length}`,
    );
  } catch (error) {
    if (!(error instanceof StepProblem)) throw error;
    push(run, { step, problem: { code: error.code, message: error.message } });
  }
}

/** An item whose steps have compensations has ended. */
export function rememberChild(
  run: RunDraft,
  undone: number,
  { state, error, childId }: Ended,
): void {
  const step = run.graph.compensations.get(undone);
  const hasUndoneItself = state !== "succeeded" && error?.code !== COMPENSATION_FAILED;
  if (step === undefined || childId === undefined || hasUndoneItself) return;
  const earlier = { childId, order: "undone", isRequired: true } as const;
  push(run, { step, work: { workflow: { programHash: "" }, input: "null", earlier } });
}

function push(run: RunDraft, entry: Entry): void {
  const log = (run.state.undo ??= { count: 0, failed: {}, again: [] });
  save(run, log.count++, entry);
}

function save({ values }: RunDraft, number: number, entry: Entry): void {
  values.save({ step: 0, what: "undo", branch: number, value: JSON.stringify(entry) });
}

function entryAt({ values }: RunDraft, number: number): Entry {
  const entry = values.read({ step: 0, what: "undo", branch: number });
  if (!isEntry(entry)) throw new Error(`the undo log has no entry ${number}`);
  return entry;
}

function isEntry(value: unknown): value is Entry {
  return typeof asRecord(value)["step"] === "number";
}

/** Starts the next compensation of a run that does not succeed. @returns whether there was one */
export function compensateNext(run: RunDraft): boolean {
  const log = run.state.undo;
  if (log === undefined) return false;
  // It was withdrawn in the decision that started it.
  if (log.running !== undefined) log.again.push(log.running.entry);
  delete log.running;
  if (log.count + log.again.length === 0) return false;
  log.undone ??= [];
  if (run.state.isForced === true) return false;
  const number = log.again.pop() ?? --log.count;
  const entry = entryAt(run, number);
  log.running = { entry: number, step: entry.step };
  run.open(entry.step);
  if ("work" in entry) sendWork(run, entry.step, undefined, entry.work);
  else
    compensationEnded(run, entry.step, {
      kind: "ended",
      step: 0,
      state: "dead",
      error: entry.problem,
    });
  return true;
}

export function compensationEnded(run: RunDraft, step: number, ended: Ended): void {
  const log = run.state.undo;
  if (log?.running === undefined) return;
  const { entry: number } = log.running;
  const entry = entryAt(run, number);
  const work = "work" in entry && "workflow" in entry.work ? entry.work : undefined;
  const { state, error, childId } = ended;
  const isItem = work?.earlier?.order === "undone";
  delete log.running;
  if (isItem ? state === "cancelled" && error?.code === "run_cancelled" : state === "succeeded") {
    return markUndone(run, log, step);
  }
  (log.failed[step] ??= []).push(number);
  if (work !== undefined && !isItem && childId !== undefined) {
    save(run, number, {
      step,
      work: { ...work, earlier: { childId, order: "continued", isRequired: true } },
    });
  }
  run.settle(step, "failed");
  run.keepError(step, errorOf(ended));
}

function markUndone(run: RunDraft, log: UndoLog, step: number): void {
  const { compensates = 0 } = run.stepAt(step);
  log.undone = [...new Set([...(log.undone ?? []), compensates])];
  run.settle(step, log.failed[step] === undefined ? "succeeded" : "failed");
}

/** An operator has undone what the compensation could not. */
export function skipCompensation(run: RunDraft, step: number): void {
  const log = run.state.undo;
  if (log === undefined) return;
  delete log.failed[step];
  markUndone(run, log, step);
  run.change(step, "skipped");
}

/** Queues the failed compensations again. */
export function retryCompensations({ state: { undo: log } }: RunDraft): void {
  if (log === undefined) return;
  log.again = [...log.again, ...Object.values(log.failed).flat()].sort((a, b) => a - b);
  log.failed = {};
}

/** Undoes an item that has ended, for its parent. */
export function undoAll(run: RunDraft): void {
  const error = { code: "run_cancelled", message: "The parent run has undone this item." };
  run.state.ending = { state: "cancelled", error };
  delete run.state.isForced;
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
  run.stop({ state: "failed", error: run.failureOf(step) });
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
