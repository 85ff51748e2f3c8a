/**
 * Records the steps in doubt of a graph: steps with a compensation that may have had their effect, and have no result. An example is a
 * charge that has timed out. The run cannot undo such a step, because a compensation is filled in from the step's result. So it lists the
 * step as unresolved at its end, and saves what an operator's `undo` needs to run the step again under the same key.
 *
 * Doubts are stored by idempotency key. A later success under that key ends the doubt.
 *
 * Two things also apply to steps without a compensation: the id of a job in doubt is kept for its retry, and a step is in doubt while its
 * child run has steps in doubt.
 */
import { cutText } from "../../../base/cut-text.ts";
import { referenceProblems, type Reference } from "../../../base/expression/template-input.ts";
import { templatesOf } from "../../definitions/domain/compile-workflow.ts";
import type { Ended } from "../../runs/domain/decision.ts";
import { partInput } from "../../definitions/domain/part-input.ts";
import type { Doubt, StepAddress } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { errorOf } from "./attempts.ts";
import { keyOf, stepAddressOf } from "./keys.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord, withNames } from "./run-values.ts";
import { isKeySpent } from "./spent-keys.ts";
import { fillWork, keepJobId } from "./start-work.ts";
import { ITEM_UNDO_CHARACTERS_MAX, logOf, saveEntry } from "./undo-log.ts";

/** Bounds the doubts in the run's state. Beyond it, one doubt stands for all further executions of a step. */
const DOUBTS_MAX = 500;
const MESSAGE_CHARACTERS_MAX = 200;

/** Adds or removes the doubt about a job or child run that has ended. */
export function doubtEnded(run: RunDraft, step: number, ended: Ended): void {
  const { state, facts } = run;
  // An optimisation: most ends concern no doubt, and need no key to be computed.
  const isConcerned =
    ended.isInDoubt === true ||
    ended.hasOnlyDoubts === true ||
    (state.doubts ?? state.jobIds) !== undefined;
  // `isRepairPlain` marks a translated workflow, whose jobs have no derived keys by which to store doubts.
  if (!isConcerned || facts.dialect.isRepairPlain) return;
  const address = stepAddressOf(run, step, ended.branch);
  if (ended.childId !== undefined) return doubtChild(run, address, ended);
  const key = keyOf(run, address);
  keepJobId(run, key, ended);
  if (ended.state === "succeeded") return void delete state.doubts?.[key];
  // A clean failure does not remove an earlier doubt under the key, because the earlier job may still have had its effect.
  if (ended.isInDoubt !== true || !run.graph.compensations.has(step)) return;
  // An earlier doubt under a spent key may still offer `undo`, which would run the job again. The new doubt does not, because `saveRedo`
  // saves nothing for a spent key. `addDoubt` would replace the earlier doubt even without this line.
  if (isKeySpent(run, address)) delete state.doubts?.[key];
  addDoubt(run, address, () => ({
    message: cutText(errorOf(ended).message, MESSAGE_CHARACTERS_MAX),
    entry: saveRedo(run, address, ended.branch),
  }));
}

/** A step is in doubt while its child run has steps in doubt, so that the parent's list leads an operator to them. */
export function doubtChild(
  run: RunDraft,
  address: StepAddress,
  { hasOnlyDoubts, childId }: Ended,
): void {
  if (hasOnlyDoubts !== true) return endDoubt(run, address);
  addDoubt(run, address, () => ({
    message: `Run ${childId} has unresolved steps. Resolve them there, then dismiss this one.`,
  }));
}

export function endDoubt(run: RunDraft, address: StepAddress): void {
  delete run.state.doubts?.[keyOf(run, address)];
}

/**
 * Prepares the doubt about a running step. Call it before a reset discards the step's iteration and the values that it has read.
 *
 * @returns a function that adds the doubt, to call if the run will not wait for the step's end; undefined if the step needs no doubt
 */
export function prepareDoubt(
  run: RunDraft,
  step: number,
  { canUndo }: { readonly canUndo: boolean },
): (() => void) | undefined {
  if (
    !run.graph.compensations.has(step) ||
    !["job", "run", "each"].includes(run.stepAt(step).action.kind)
  )
    return undefined;
  const address = stepAddressOf(run, step);
  const earlier = run.state.doubts?.[keyOf(run, address)];
  // The key is in doubt from an earlier job already, and that doubt stays. If it comes from an earlier reset, it has `awaited`: the
  // cancelled work whose clean end lets `lateEnded` remove the doubt. That field is deleted. Otherwise such an end would take the step off
  // the list, although the job that runs now may have charged.
  if (earlier !== undefined) return () => void delete earlier.awaited;
  const fork = run.state.forks[step];
  const entry = canUndo && fork === undefined ? saveRedo(run, address) : undefined;
  const awaited = { step: run.packed(step), count: fork?.running ?? 1 };
  return () =>
    addDoubt(run, address, () => ({
      message: "The run did not wait for its result.",
      entry,
      awaited,
    }));
}

/**
 * Work has ended for which its step no longer waits, because the step was reset. If all work of that execution has ended without an effect,
 * the doubt from the reset is removed. A late success leaves the step in doubt, because its result is not recorded.
 */
export function lateEnded(
  { state: { doubts = {} } }: RunDraft,
  { step, state, isInDoubt, hasOnlyDoubts }: Ended,
): void {
  if (state === "succeeded" || isInDoubt === true || hasOnlyDoubts === true) return;
  for (const [key, { awaited }] of Object.entries(doubts)) {
    if (awaited?.step === step && (awaited.count -= 1) === 0) delete doubts[key];
  }
}

function addDoubt(
  run: RunDraft,
  address: StepAddress,
  describe: () => Omit<Doubt, keyof StepAddress>,
): void {
  const doubts = (run.state.doubts ??= {});
  const key = keyOf(run, address);
  if (key in doubts || Object.keys(doubts).length < DOUBTS_MAX) {
    doubts[key] = { ...address, ...describe() };
    return;
  }
  const whole = { step: address.step, path: [] };
  doubts[keyOf(run, whole)] = {
    ...whole,
    message: "Too many steps are in doubt to list each. Check the jobs of this one.",
  };
}

/**
 * Saves an undo entry that runs a job in doubt again and then undoes it. The values are saved here, because the run may have moved on when
 * an operator asks for that. These entries have negative numbers, so the ordinary compensation never pops them.
 *
 * @returns the number of the entry, or undefined if the job cannot be repeated. The step can then only be dismissed
 */
function saveRedo(run: RunDraft, address: StepAddress, branch?: number): number | undefined {
  const { values, state } = run;
  const { name, action: own } = run.stepAt(address.step);
  const action = own.kind === "each" ? own.action : own;
  const step = run.graph.compensations.get(address.step);
  if (action.kind !== "job" || step === undefined || isKeySpent(run, address)) return undefined;
  const references: Reference[] = [];
  referenceProblems(templatesOf(run.stepAt(step).action), "", (one) => void references.push(one));
  // The entry keeps all that the compensation refers to, except the step's own result, which the repetition will supply.
  const template = partInput(references.filter((one) => one.name !== name));
  try {
    const item =
      branch === undefined
        ? {}
        : { item: values.listOf(address.step)[branch] ?? null, index: branch };
    const work = fillWork(
      run,
      action,
      withNames(values.contextOf(address.step), item),
      state.inputs[address.step],
    );
    const names = asRecord(values.fillPartInput(template, withNames(values.contextOf(step), item)));
    const entry = {
      step,
      place: address,
      key: keyOf(run, address),
      redo: { ...work, delayMs: undefined },
      names,
    };
    if (branch !== undefined && values.write(entry).length > ITEM_UNDO_CHARACTERS_MAX)
      return undefined;
    state.undo = logOf(run);
    state.doubtRowCount = (state.doubtRowCount ?? 0) + 1;
    saveEntry(run, -state.doubtRowCount, entry);
    return -state.doubtRowCount;
  } catch (error) {
    if (error instanceof StepProblem) return undefined;
    throw error;
  }
}
