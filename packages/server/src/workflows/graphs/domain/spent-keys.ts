/**
 * Makes sure that a step with `idempotent: false` runs at most once under each idempotency key, however the run is repaired. Otherwise a
 * retry could repeat a payment whose first job has timed out.
 *
 * Such a job spends its key when it starts, and no other job starts under a spent key. A rerun or a compensation brings a new key. An end
 * without an effect frees the key, as do a redrive of that job and an operator's decision to run the step again under its key.
 * Compensations spend no keys: see `retryCompensations` for their rule.
 */
import { IN_DOUBT, isAtMostOnce, isDoubt } from "../../../engine/jobs/domain/at-most-once.ts";
import type { JobTarget } from "../../../engine/jobs/domain/job-target.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import type { StepAddress, RunState } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { addressOf, addToRanges, keyAddress, nameOf, stepAddressOf, type KeySlot } from "./keys.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";

export function isKeySpent(run: GraphRun, address: StepAddress): boolean {
  const { spent } = run.state;
  if (spent === undefined) return false;
  const { line, index } = keyAddress(run, address);
  return spent[line]?.some(([first, last]) => first <= index && index <= last) === true;
}

/** The step addresses whose current keys are spent. */
export function* spentAddresses(run: GraphRun): Generator<StepAddress> {
  for (const [line, ranges] of Object.entries(run.state.spent ?? {}))
    for (const [first, last] of ranges)
      for (let index = first; index <= last; index += 1) {
        const address = addressOf({ line, index });
        if (keyAddress(run, address).line === line) yield address;
      }
}

/**
 * Spends the key of a job that is about to start, if the job is not idempotent.
 *
 * @returns a function that frees the key again, for a job that is withdrawn in the same decision
 * @throws StepProblem if the key is spent already
 */
export function spendKey(
  run: RunDraft,
  address: StepAddress,
  job: JobTarget,
): (() => void) | undefined {
  if (isKeySpent(run, address)) throw new StepProblem(IN_DOUBT, spentText(run, address));
  if (!isAtMostOnce(job) && run.facts.isAtMostOnce?.(job.task) !== true) return undefined;
  const slot = keyAddress(run, address);
  addToRanges((run.state.spent ??= {}), slot);
  return () => remove(run.state, slot);
}

/**
 * Decides at the end of a job whether its key is spent: it is if the job is not idempotent, and has succeeded or is in doubt. This
 * overrides `spendKey`, because the task may have been declared with `idempotent: false` only after the job had started.
 */
export function settleKey(run: RunDraft, step: number, ended: Ended): void {
  if (ended.isAtMostOnce !== true && run.state.spent === undefined) return;
  const address = stepAddressOf(run, step, ended.branch);
  freeKey(run, address);
  if (ended.isAtMostOnce === true && (ended.state === "succeeded" || isDoubt(ended.error)))
    addToRanges((run.state.spent ??= {}), keyAddress(run, address));
}

export function freeKey(run: RunDraft, address: StepAddress): void {
  remove(run.state, keyAddress(run, address));
}

/**
 * The reason to refuse a retry of a step whose key is spent, or undefined. This only spares the operator a retry that must fail: `spendKey`
 * is what prevents the second job. An `each` may be retried for its other items, which have failed, were cancelled (`again`) or never
 * started, although the spent item fails again. That is refused if the run has undone steps, because the run would repeat those, fail, and
 * undo them again.
 */
export function spentRefusal(run: GraphRun, step: number): string | undefined {
  const { forks, undo } = run.state;
  const fork = forks[step];
  const branches = fork === undefined ? [undefined] : [...fork.failed, ...(fork.again ?? [])];
  const spent = branches
    .map((branch) => stepAddressOf(run, step, branch))
    .filter((address) => isKeySpent(run, address));
  const hasOthers = spent.length < branches.length || fork?.started !== fork?.count;
  if (hasOthers && (undo?.undone ?? []).length === 0) return undefined;
  return spent[0] && spentText(run, spent[0]);
}

export function spentText(run: GraphRun, address: StepAddress): string {
  const name = nameOf(run, address);
  const isAsked =
    !run.facts.dialect.isRepairPlain && run.stepAt(address.step).compensates === undefined;
  const advice = isAsked
    ? "Retry the run, and say whether it has happened."
    : "Use rerun to repeat it, or skip to go on without it.";
  return `${name} may have had its effect, and is not idempotent. ${advice}`;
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
