/**
 * Runs an `each` step, which the state calls a fork. It starts a job or a child run, called a branch, for each item of a list, at most
 * `parallelMax` at a time. When more than `failuresMax` branches have failed, it cancels the others and fails.
 *
 * The fork remembers its failed and cancelled branches, so that a retry runs only those and the ones that never started.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { isSameJson, readJson } from "../../../base/json/exact-json.ts";
import { IN_DOUBT } from "../../../engine/jobs/domain/at-most-once.ts";
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { EachAction } from "../../definitions/domain/program.ts";
import type { Fork } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { errorOf } from "./attempts.ts";
import { remember, rememberChild, stopForLeftovers } from "./compensate.ts";
import { endDoubt } from "./doubts.ts";
import { keyOf, stepAddressOf } from "./keys.ts";
import type { RunDraft } from "./run-draft.ts";
import { requireReadable, withNames } from "./run-values.ts";
import { startWork } from "./start-work.ts";

/** The most items in the list of an `each` or a loop. */
const LIST_ITEMS_MAX = 100_000;

/** What continuing a child run counts for in the budget: it takes several statements of its own. */
const CONTINUED_CHANGES = 10;

/** Keeps the list that a step goes through. @returns its length. @throws StepProblem */
export function takeList(
  run: RunDraft,
  step: number,
  template: unknown,
  context: ExpressionContext,
): number {
  const list = checkedList(run, step, template, context);
  run.values.keepList(step, list);
  return list.length;
}

/** @throws StepProblem */
function checkedList(
  run: RunDraft,
  step: number,
  template: unknown,
  context: ExpressionContext,
): readonly unknown[] {
  const list = run.values.fill(template, context);
  const items = `the items of ${run.stepAt(step).name}`;
  requireReadable(items, list);
  if (!Array.isArray(list)) {
    const got = JSON.stringify(list).slice(0, 100);
    throw new StepProblem("not_a_list", `${items} must be a list, got ${got}`);
  }
  if (list.length > LIST_ITEMS_MAX) {
    throw new StepProblem(
      "list_too_long",
      `${items} must be at most ${LIST_ITEMS_MAX}, got ${list.length}`,
    );
  }
  return list;
}

export function startFork(
  run: RunDraft,
  step: number,
  action: EachAction,
  context: ExpressionContext,
): void {
  const count = takeList(run, step, action.items, context);
  const children = action.action.kind === "run" && { childless: [] };
  run.state.forks[step] = { count, started: 0, running: 0, failed: [], ...children };
  run.touch(step);
}

/**
 * Gives an unfinished fork the list that its step has after a repair. With the old list, it would pay a payee whom the repair has removed.
 *
 * @returns false if the new list has another item, or none, at the position of a branch that may have taken effect
 */
export function relist(run: RunDraft, step: number, context: ExpressionContext): boolean {
  const { state, values } = run;
  const { action } = run.stepAt(step);
  if (action.kind !== "each") return true;
  const [fork, before] = [forkAt(run, step), values.listOf(step)];
  let list: readonly unknown[];
  try {
    list = checkedList(run, step, action.items, context);
  } catch (error) {
    if (error instanceof StepProblem) return false;
    throw error;
  }
  if (isSameJson(list, before)) return true;

  const unfinished = [...fork.failed, ...(fork.again ?? [])];
  const isInDoubt = (branch: number): boolean =>
    keyOf(run, stepAddressOf(run, step, branch)) in (state.jobIds ?? {});
  const untouched = new Set(
    action.action.kind === "run" ? fork.childless : unfinished.filter((one) => !isInDoubt(one)),
  );
  const fits = (item: unknown, branch: number): boolean =>
    untouched.has(branch) || (branch < list.length && isSameJson(item, list[branch]));
  if (!before.slice(0, fork.started).every(fits)) return false;

  const isListed = (branch: number): boolean => branch < list.length;
  state.forks[step] = {
    ...{ ...fork, count: list.length, started: Math.min(fork.started, list.length) },
    ...{ failed: fork.failed.filter(isListed), again: fork.again?.filter(isListed) ?? [] },
    ...(fork.childless && { childless: fork.childless.filter(isListed) }),
  };
  delete state.lists[step];
  values.keepList(step, list);
  return true;
}

/** Starts branches while there is room for them, and ends the step after the last one. */
export function advanceFork(run: RunDraft, step: number, action: EachAction): void {
  const fork = forkAt(run, step);
  startBranches(run, step, action, fork);
  const isComplete = fork.started === fork.count && (fork.again ?? []).length === 0;
  // Even a fork that is stopping waits for its cancelled branches, because one of them can still succeed. If the step had ended, that
  // success would be ignored: the item's charge would get no undo entry, and would never be refunded.
  if (fork.running > 0 || (!isComplete && fork.isStopping !== true)) return;
  if (isComplete && fork.failed.length <= (action.failuresMax ?? 0)) {
    if (run.values.isRead(step)) run.state.values[step] = { branchCount: fork.count };
    // A reset of the running step may have left a doubt for the step as a whole. All items have results, so that doubt is over.
    if (fork.failed.length === 0) endDoubt(run, stepAddressOf(run, step));
    if (fork.childless !== undefined)
      (run.state.childCounts ??= {})[step] = fork.count - fork.childless.length;
    run.settle(step, "succeeded");
    return run.values.moveReadBy(step);
  }
  if (run.isStopped(step)) return run.settle(step, "cancelled");
  const reason = fork.error === undefined ? "" : ` The last failure: ${fork.error.message}`;
  const message = `${fork.failed.length} of ${fork.count} branches failed.${reason}`;
  const code = run.facts.dialect.hasErrorOfItem ? fork.error?.code : undefined;
  run.fail(step, run.state.errors[step] ?? { code: code ?? "branches_failed", message });
}

function startBranches(run: RunDraft, step: number, action: EachAction, fork: Fork): void {
  const { parallelMax = Number.POSITIVE_INFINITY } = action;
  const hasNext = (): boolean =>
    fork.isStopping !== true &&
    fork.running < parallelMax &&
    ((fork.again ?? []).length > 0 || fork.started < fork.count);
  if (!hasNext()) return;
  const list = run.values.listOf(step);
  const context = run.values.contextOf(step);
  const earlier = {
    step: run.packed(step),
    order: "continued",
    // Only a fork that tracks `childless` knows that a branch has had a child. If that child was deleted, the branch fails instead of
    // repeating the child's effects.
    isRequired: fork.childless !== undefined,
  } as const;
  // The budget is checked after each branch, so that every decision starts at least one. A branch that cannot start does not count for
  // `parallelMax`.
  do {
    const again = fork.again?.shift();
    const branch = again ?? fork.started++;
    const childlessIndex = again === undefined ? -1 : (fork.childless?.indexOf(again) ?? -1);
    if (childlessIndex >= 0) fork.childless?.splice(childlessIndex, 1);
    // A branch that runs again continues its earlier child run, unless it is in `childless`: it never had a child, or that child must be
    // replaced. Without `earlier`, the item would begin again from its first step, and repeat the steps that had succeeded.
    const hasChild = again !== undefined && action.action.kind === "run" && childlessIndex < 0;
    const names = withNames(context, { item: list[branch] ?? null, index: branch });
    // `mayRepeat` only affects the budget: after a repair, even a new branch looks for an earlier child.
    const mayRepeat = action.action.kind === "run" && run.state.keys !== undefined;
    run.branchCount += hasChild || mayRepeat ? CONTINUED_CHANGES : 1;
    try {
      startWork(run, step, action.action, names, {
        branch,
        earlier: hasChild ? earlier : undefined,
      });
      fork.running += 1;
    } catch (error) {
      if (!(error instanceof StepProblem)) throw error;
      if (!hasChild) fork.childless?.push(branch);
      run.values.keepBranch(step, branch, undefined);
      const failure = { code: error.code, message: error.message };
      if (error.code === IN_DOUBT) {
        // The item's key is spent, so it fails at every retry. If that failure cancelled the other branches, no repair could finish them
        // without repeating this one.
        fork.failed.push(branch);
        fork.error = failure;
      } else branchFailed(run, step, action, branch, failure);
    }
  } while (hasNext() && !run.isSpent());
}

/** Records the end of one branch. @param output JSON text */
export function branchEnded(
  run: RunDraft,
  step: number,
  action: EachAction,
  ended: Ended,
  output: string | undefined,
): void {
  const fork = forkAt(run, step);
  const { branch = 0, state, childId, error } = ended;
  fork.running -= 1;
  run.touch(step);
  run.values.keepBranch(step, branch, output);
  const isUndoable = action.action.kind === "run" && action.action.isUndoable === true;
  if (isUndoable) rememberChild(run, step, ended);
  if (state === "succeeded") {
    return remember(run, step, branch, () => ({
      item: run.values.listOf(step)[branch] ?? null,
      index: branch,
      [run.stepAt(step).name]: { state, output: readJson(output ?? "null"), error: null },
    }));
  }
  // A branch whose child could not start gets a new child at a retry. A branch whose child was deleted does not, because a new child would
  // repeat its effects.
  if (childId === undefined && error?.code !== "child_run_gone") fork.childless?.push(branch);
  const isCancelled = state === "cancelled" && fork.isStopping === true;
  // A branch that the fork itself has cancelled does not count as a failure, nor does one that has already stopped the run. A retry runs
  // both.
  if (stopForLeftovers(run, step, ended, isUndoable) || isCancelled)
    return void (fork.again ??= []).push(branch);
  // A cancelled branch gives its error to the fork only in a translated workflow (`hasErrorOfItem`).
  const isCause = state === "dead" || run.facts.dialect.hasErrorOfItem;
  branchFailed(run, step, action, branch, isCause ? errorOf(ended) : undefined);
}

function branchFailed(
  run: RunDraft,
  step: number,
  { optionalIf, failuresMax = 0 }: EachAction,
  branch: number,
  error: JobError | undefined,
): void {
  const fork = forkAt(run, step);
  // `optionalIf` is for translated workflows. The failure of an item for which it is true does not count.
  if (optionalIf !== undefined) {
    const item = run.values.listOf(step)[branch] ?? null;
    if (run.values.isTrue(optionalIf, { item })) return;
  }
  fork.failed.push(branch);
  run.noteFailureOf(step);
  if (error !== undefined) fork.error = error;
  if (fork.failed.length > failuresMax && fork.isStopping !== true) run.cancelWork(step);
}

/** Lets the failed and cancelled branches run again. @param isAnew their child runs are replaced */
export function continueFork(fork: Fork, isAnew: (branch: number) => boolean): void {
  fork.again = [...(fork.again ?? []), ...fork.failed].sort((a, b) => a - b);
  fork.failed = [];
  delete fork.isStopping;
  const anew = fork.again.filter(isAnew);
  if (anew.length > 0) fork.childless = [...new Set([...(fork.childless ?? []), ...anew])];
}

function forkAt({ state }: RunDraft, step: number): Fork {
  const fork = state.forks[step];
  if (fork === undefined) throw new Error(`step ${step} has no branches`);
  return fork;
}
