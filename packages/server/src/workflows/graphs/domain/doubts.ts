/** Records the steps with compensations that may have had their effect, and have no result. */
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

/** The run's state holds them. Beyond it, one doubt stands for all further executions of a step. */
const DOUBTS_MAX = 500;
const MESSAGE_CHARACTERS_MAX = 200;

/** Begins or ends the doubt about work that has ended. */
export function doubtEnded(run: RunDraft, step: number, ended: Ended): void {
  const { state, facts } = run;
  const isConcerned =
    ended.isInDoubt === true ||
    ended.hasOnlyDoubts === true ||
    (state.doubts ?? state.jobIds) !== undefined;
  if (!isConcerned || facts.dialect.isRepairPlain) return;
  const place = stepAddressOf(run, step, ended.branch);
  if (ended.childId !== undefined) return doubtChild(run, place, ended);
  const key = keyOf(run, place);
  keepJobId(run, key, ended);
  if (ended.state === "succeeded") return void delete state.doubts?.[key];
  if (ended.isInDoubt !== true || !run.graph.compensations.has(step)) return;
  // An earlier doubt under the key may still offer to run the job again.
  if (isKeySpent(run, place)) delete state.doubts?.[key];
  addDoubt(run, place, () => ({
    message: cutText(errorOf(ended).message, MESSAGE_CHARACTERS_MAX),
    entry: saveRedo(run, place, ended.branch),
  }));
}

export function doubtChild(
  run: RunDraft,
  place: StepAddress,
  { hasOnlyDoubts, childId }: Ended,
): void {
  if (hasOnlyDoubts !== true) return endDoubt(run, place);
  addDoubt(run, place, () => ({
    message: `Run ${childId} has unresolved steps. Resolve them there, then dismiss this one.`,
  }));
}

export function endDoubt(run: RunDraft, place: StepAddress): void {
  delete run.state.doubts?.[keyOf(run, place)];
}

/**
 * Describes running work before a reset discards its iteration and the values that it has read.
 *
 * @returns what to call if the run will not wait for its end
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
  const place = stepAddressOf(run, step);
  const earlier = run.state.doubts?.[keyOf(run, place)];
  if (earlier !== undefined) return () => void delete earlier.awaited;
  const fork = run.state.forks[step];
  const entry = canUndo && fork === undefined ? saveRedo(run, place) : undefined;
  const awaited = { step: run.packed(step), count: fork?.running ?? 1 };
  return () =>
    addDoubt(run, place, () => ({
      message: "The run did not wait for its result.",
      entry,
      awaited,
    }));
}

/** Work has ended for which its step no longer waits. */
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
  place: StepAddress,
  describe: () => Omit<Doubt, keyof StepAddress>,
): void {
  const doubts = (run.state.doubts ??= {});
  const key = keyOf(run, place);
  if (key in doubts || Object.keys(doubts).length < DOUBTS_MAX) {
    doubts[key] = { ...place, ...describe() };
    return;
  }
  const whole = { step: place.step, path: [] };
  doubts[keyOf(run, whole)] = {
    ...whole,
    message: "Too many steps are in doubt to list each. Check the jobs of this one.",
  };
}

/** Saves what it takes to run a job again and to undo it, when the run has moved on. @returns the number of the entry */
function saveRedo(run: RunDraft, place: StepAddress, branch?: number): number | undefined {
  const { values, state } = run;
  const { name, action: own } = run.stepAt(place.step);
  const action = own.kind === "each" ? own.action : own;
  const step = run.graph.compensations.get(place.step);
  if (action.kind !== "job" || step === undefined || isKeySpent(run, place)) return undefined;
  const references: Reference[] = [];
  referenceProblems(templatesOf(run.stepAt(step).action), "", (one) => void references.push(one));
  const template = partInput(references.filter((one) => one.name !== name));
  try {
    const item =
      branch === undefined
        ? {}
        : { item: values.listOf(place.step)[branch] ?? null, index: branch };
    const work = fillWork(
      run,
      action,
      withNames(values.contextOf(place.step), item),
      state.inputs[place.step],
    );
    const names = asRecord(values.fill(template, withNames(values.contextOf(step), item)));
    const entry = {
      step,
      place,
      key: keyOf(run, place),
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
