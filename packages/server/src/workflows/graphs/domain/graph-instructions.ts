/** Carries out what the planner of a repair has derived from an operator's answers, apart from the reset itself. */
import { isEffect, isGone, repeats } from "../../repair-rules/domain/survey.ts";
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import type { Instruction } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { remember } from "./compensate.ts";
import { isWithin, surveyGraph, type GraphStep } from "./graph-survey.ts";
import { confirm, type Hold, type Holds } from "./held-steps.ts";
import { keyOf, renew } from "./keys.ts";
import { isTolerated } from "./refusals.ts";
import { scopeOf } from "./repair-scope.ts";
import type { RunDraft } from "./run-draft.ts";
import { freeKey, spentAddresses } from "./spent-keys.ts";
import { entryAt, removeEntry, waitingEntries } from "./undo-log.ts";

export interface Instructed {
  /** The steps that the answers start from their beginning. */
  readonly repeated: readonly number[];
  /** What the reset does with each step whose effect stands. */
  readonly holds: Holds;
  /** Gives the repeated steps their keys. Call it after the reset. @returns the steps with new keys */
  readonly finish: () => readonly number[];
}

type Told = readonly [step: GraphStep, instruction: Instruction | undefined];

/**
 * Call it before the reset. In a translated workflow, a reset repeats every step that it meets.
 *
 * @param canRefuse false if no operator would hear a refusal. A step that cannot be kept is then held, and the run asks when it comes there.
 */
export function instruct(run: RunDraft, command: Repair, canRefuse: boolean): Instructed {
  const byName = new Map(command.instructions?.map((one) => [one.step, one]));
  const steps = run.facts.dialect.isRepairPlain ? [] : surveyGraph(run, command).steps;
  const told = steps.map((step): Told => [step, byName.get(step.name)]);
  const again = told.filter(([, one]) => repeats(one?.answer));
  const holds = new Map<number, Hold>();
  for (const [step, instruction] of told)
    if (!repeats(instruction?.answer)) noteStanding(run, step, instruction, holds);
  // A loop with new keys starts new children, which would repeat the effects that stand in the children of its present iteration.
  const renewed = again.flatMap(([{ address }, one]) => (one?.isNewKey ? address.step : []));
  for (const [{ address, name }, one] of told)
    if (one?.isStanding && run.loopsAround(address.step).some((loop) => renewed.includes(loop)))
      for (const loop of run.loopsAround(address.step))
        holds.set(loop, { resume: "pending", asks: true, refusal: cannotKeep(name) });
  // A dismissal has taken a step off the undo log. Without a new entry, the next failure would leave its effect in place unlisted.
  for (const [{ address, isDismissed, state }] of scopeOf(run, command).isFinally ? [] : told) {
    const isJob = run.stepAt(address.step).action.kind === "job";
    if (isDismissed && isJob && state === "succeeded" && holds.has(address.step))
      remember(run, address.step);
  }
  for (const [step, hold] of canRefuse ? [] : holds)
    holds.set(step, { ...hold, refusal: undefined });
  const repeated = told.flatMap((one) => (prepareRepeat(run, one) ? one[0].address.step : []));
  holdFailures(run, command, holds);
  return {
    ...{ repeated: [...new Set(repeated)], holds },
    finish: () => again.flatMap((one) => (giveKey(run, one) ? one[0].address.step : [])),
  };
}

/** Marks a step whose effect stands, and the unfinished loops around it, so that no reset repeats them. */
function noteStanding(
  run: RunDraft,
  step: GraphStep,
  instruction: Instruction | undefined,
  holds: Map<number, Hold>,
): void {
  const { address, branch, state } = step;
  const isConfirmed = instruction !== undefined && !instruction.children && state !== "succeeded";
  if (state !== "succeeded" && !isConfirmed) return;
  // The run has gone on without this step, and `keep` leaves it at that.
  if (instruction?.answer === "keep" && isConfirmed && !step.isDiscarded) return;
  if (isConfirmed) confirm(run, address, branch, instruction.result);

  const asks = instruction?.answer !== "keep" || holds.get(address.step)?.asks === true;
  const held = run.state.held?.[address.step];
  if (held !== undefined && !asks) delete held.asks;
  const unkept = instruction && cannotKeep(step.name);
  // A step that starts again finds its children by their addresses, and these hold their own effects.
  if (instruction?.children !== undefined)
    return void holds.set(address.step, { resume: "pending", asks });
  holds.set(address.step, holdOf(run, step, asks, unkept));
  for (const loop of run.loopsAround(address.step))
    if (holds.get(loop)?.refusal === undefined)
      holds.set(loop, { resume: "pending", asks: true, refusal: unkept });
}

function holdOf(run: RunDraft, step: GraphStep, asks: boolean, refusal: string | undefined): Hold {
  const { step: number } = step.address;
  const resume = run.state.held?.[number]?.resume ?? run.steps.get(number);
  if (run.state.forks[number] !== undefined) return { resume: "running", asks };
  if (step.children !== undefined && ["failed", "cancelled"].includes(resume))
    return { resume: "running", asks };
  // An unfinished loop, or an `each` that was partly undone, cannot give its finished work a second time.
  const isLost = step.isPartial === true && resume !== "ignored";
  return isLost ? { resume: "pending", asks: true, refusal } : { resume, asks };
}

function cannotKeep(name: string): string {
  return `Step ${name} cannot be kept: it is part of a loop or an each that must start from its beginning. Answer "again" to repeat it under the old idempotency keys, but only if none of its work was reversed. Otherwise reverse the rest by hand and answer "reversed", or start a run for the work that is left.`;
}

/** @returns whether the repair must reset the step */
function prepareRepeat(run: RunDraft, [step, instruction]: Told): boolean {
  const { state } = run;
  const { address, branch } = step;
  const fork = state.forks[address.step];
  const isRepeated = repeats(instruction?.answer);
  if (branch !== undefined && fork !== undefined) {
    const hadSucceeded = step.state === "undone" || (step.state === "succeeded" && isRepeated);
    if (hadSucceeded) (fork.again ??= []).push(branch);
    return false;
  }
  const isSkipped = run.isSkippedByHand(address.step);
  // A skip has stood for the step's effect. If it stayed after that effect is gone, the run would go on unpaid.
  if (step.state === "undone" ? step.isDiscarded : step.state === "succeeded" && isRepeated)
    state.skips &&= state.skips.filter((one) => one !== address.step);
  // The run has gone on without an optional step. Only `again` takes it back there.
  const isOver =
    isSkipped || run.steps.get(address.step) === "ignored" || isTolerated(run, address.step);
  if (instruction?.children === "revisited") return !isOver;
  if (!isRepeated) return false;
  if (step.state !== "succeeded")
    return step.state === "running" ? false : isOver && instruction?.answer === "again";
  const isWaiting = state.held?.[address.step] !== undefined && !isSkipped;
  if (!isWaiting && (!isTolerated(run, address.step) || instruction?.answer === "again"))
    return true;
  state.held = { ...state.held, [address.step]: { resume: "pending" } };
  return false;
}

/**
 * Keeps the tolerated failures that have led to a standing effect. Suppose that a card was declined, and that a voucher has paid instead.
 * If the card were tried again, both could pay.
 */
function holdFailures(run: RunDraft, command: Repair, holds: Map<number, Hold>): void {
  const standing = new Set(holds.keys());
  for (const step of standing.size === 0 ? [] : run.program.steps.keys()) {
    const resume = run.steps.get(step);
    const hasFailed = resume === "ignored" || (resume === "failed" && isTolerated(run, step));
    if (!hasFailed || !run.startsWork(step) || holds.has(step)) continue;
    const isWanted =
      (command.kind === "rerun" && run.contains(command.step, step)) ||
      command.instructions?.some(
        (one) => one.step === run.stepAt(step).name && one.answer === "again",
      );
    if (isWanted !== true && !stepsFrom(run.program, [step]).isDisjointFrom(standing))
      holds.set(step, { resume, asks: false });
  }
}

/** @returns whether the key is new */
function giveKey(run: RunDraft, [step, instruction]: Told): boolean {
  const { address, isLate, isRerun } = step;
  const { doubts = {}, jobIds, loops, undo } = run.state;
  if (isGone(instruction?.answer)) {
    for (const [key, doubt] of Object.entries(doubts))
      if (isWithin(run, doubt, address)) delete doubts[key];
    // An effect that is gone must not be compensated at the next failure.
    const entries =
      undo && step.state === "succeeded" && step.branch === undefined ? waitingEntries(undo) : [];
    for (const number of entries) {
      const entry = entryAt(run, number, entries);
      if (undo && entry.place && isWithin(run, entry.place, address))
        removeEntry(undo, number, entry.step);
    }
  }
  // A loop that starts again repeats its earlier iterations under their old keys with `again`, and so it does with the present one.
  const isInRestartedLoop = run.loopsAround(address.step).some((loop) => loops[loop] === undefined);
  const keepsKey = isInRestartedLoop && instruction?.answer === "again" && !isLate && !isRerun;
  if (instruction?.isNewKey !== true || keepsKey) {
    // A job with `idempotent: false` could not start under a spent key. A finished inner loop or `each` has one for each of its jobs.
    const isWhole = keepsKey && step.state === "succeeded" && step.isPartial !== true;
    const inner = isWhole
      ? [...spentAddresses(run)].filter((one) => isWithin(run, one, address))
      : [];
    if (isEffect(step)) for (const one of [address, ...inner]) freeKey(run, one);
    return false;
  }
  delete jobIds?.[keyOf(run, address)];
  renew(run, "rerun", address);
  return true;
}
