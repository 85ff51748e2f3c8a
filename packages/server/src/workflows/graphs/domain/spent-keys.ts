/**
 * A job with `idempotent: false` spends its key when it starts, and no other job starts under a spent key, whatever has reset its step.
 * A rerun or a compensation brings a new key. An end without an effect frees the key, as does a redrive of that job.
 */
import { IN_DOUBT, isAtMostOnce, isDoubt } from "../../../engine/jobs/domain/at-most-once.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { StepAddress, RunState } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { addToRanges, keyAddress, nameOf, stepAddressOf, type KeySlot } from "./keys.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";

export function isKeySpent(run: GraphRun, place: StepAddress): boolean {
  const { spent } = run.state;
  if (spent === undefined) return false;
  const { line, index } = keyAddress(run, place);
  return spent[line]?.some(([first, last]) => first <= index && index <= last) === true;
}

/** For a job that is about to start. @returns what takes that back @throws StepProblem */
export function spendKey(
  run: RunDraft,
  place: StepAddress,
  job: JobTarget,
): (() => void) | undefined {
  if (isKeySpent(run, place)) throw new StepProblem(IN_DOUBT, spentText(run, place));
  if (!isAtMostOnce(job) && run.facts.isAtMostOnce?.(job.task) !== true) return undefined;
  const address = keyAddress(run, place);
  addToRanges((run.state.spent ??= {}), address);
  return () => remove(run.state, address);
}

/** The end of a job has the last word: its task may have been declared after its start. */
export function settleKey(run: RunDraft, step: number, ended: Ended): void {
  if (ended.isAtMostOnce !== true && run.state.spent === undefined) return;
  const place = stepAddressOf(run, step, ended.branch);
  freeKey(run, place);
  if (ended.isAtMostOnce === true && (ended.state === "succeeded" || isDoubt(ended.error)))
    addToRanges((run.state.spent ??= {}), keyAddress(run, place));
}

export function freeKey(run: RunDraft, place: StepAddress): void {
  remove(run.state, keyAddress(run, place));
}

/** Why a retry cannot continue a step. An `each` can go on with its other items, unless those are undone again when it fails. */
export function spentRefusal(run: RunDraft, step: number): string | undefined {
  const { forks, undo } = run.state;
  const fork = forks[step];
  const branches = fork === undefined ? [undefined] : [...fork.failed, ...(fork.again ?? [])];
  const spent = branches
    .map((branch) => stepAddressOf(run, step, branch))
    .filter((place) => isKeySpent(run, place));
  const hasOthers = spent.length < branches.length || fork?.started !== fork?.count;
  if (hasOthers && (undo?.undone ?? []).length === 0) return undefined;
  return spent[0] && spentText(run, spent[0]);
}

export function spentText(run: RunDraft, place: StepAddress): string {
  const advice =
    run.stepAt(place.step).action.kind === "each"
      ? "Redrive its job to repeat it, rerun the step to repeat all items, or skip the step."
      : "Use rerun to repeat it, or skip to go on without it.";
  return `${nameOf(run, place)} may have had its effect, and is not idempotent. ${advice}`;
}

function remove({ spent = {} }: RunState, { line, index }: KeySlot): void {
  const ranges = spent[line];
  if (ranges === undefined) return;
  spent[line] = ranges
    .flatMap(([first, last]): [number, number][] => [
      [first, Math.min(last, index - 1)],
      [Math.max(first, index + 1), last],
    ])
    .filter(([first, last]) => first <= last);
}
