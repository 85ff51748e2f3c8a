/** Says what a repair does with the children of each step of a graph, so that the plan asks only about the children that will go on. */
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import type { Fate } from "../../repair-rules/domain/children.ts";
import { dangerOf, needsNewKey } from "../../repair-rules/domain/dangers.ts";
import { decisionsOf, type DecisionFor } from "../../repair-rules/domain/decisions.ts";
import type { Repair, StepAddress } from "../../runs/domain/run-state.ts";
import { scopeOf } from "./commands.ts";
import {
  canBeReversed,
  decisionAbout,
  effectsOf,
  reactionOf,
  type GraphEffect,
} from "./graph-effects.ts";
import type { GraphRun } from "./graph-run.ts";
import { stepAddressOf } from "./keys.ts";
import { isTolerated } from "./refusals.ts";
import { restartedBy } from "./restarted-steps.ts";

export interface StepPlace {
  readonly step: number;
  /** The run had gone on behind this step although it has failed children, because the step is optional, or has been undone since. */
  readonly isPassed: boolean;
}

export interface StepFates {
  /** What the repair and its decisions do with the failed and cancelled child runs of a step. Undefined if they stay as they are. */
  readonly fateOf: (step: number) => Fate | undefined;
  /**
   * The same for the child at one address in a loop. A step's state tells only about the current iteration, but a loop that starts again also
   * comes back to an optional child that has failed earlier. Undefined if the repair does not come to that address.
   */
  readonly fateAt: (address: StepAddress) => Fate | undefined;
  /**
   * Whether a reaction of this run puts the effects of a step's failed children in question. Usually the step itself is asked about, which
   * covers its children. An undone `each` and an optional step that has failed are no questions, although their children may have had effects.
   */
  readonly exposes: (step: number) => boolean;
  /** The step for which a child's step counts. An undone item belongs to the compensation of its `each`, and counts for that `each`. */
  readonly placeOf: (step: number) => StepPlace;
}

/**
 * Call it before the repair changes the run.
 *
 * @param repair with `hasOuterReaction`, the answers about the effects that a reaction in another run may have reversed count too
 * @param childId set if this run is below the repaired one
 */
export function fatesOf(run: GraphRun, repair: Repair, childId: string | undefined): StepFates {
  const effects = effectsOf(run, repair);
  const answered = answeredSteps(
    run,
    effects,
    decisionsOf(repair, childId),
    repair.hasOuterReaction === true,
  );
  // As in `planGraphRepair`, such an answer widens a retry of `finally` to the whole run.
  if (answered.repeatsMainStep && repair.kind === "retried" && scopeOf(run, repair).isFinally)
    return fatesOf(run, { ...repair, repeatsMainStep: true }, childId);
  const fateOf = fatesAfter(run, repair, answered);
  return {
    fateOf,
    fateAt: (address) => fateAt(run, { fateOf, renewed: answered.renewed }, address),
    exposes: exposureOf(run, effects),
    placeOf: (step) => placeOf(run, step),
  };
}

function fateAt(
  run: GraphRun,
  { fateOf, renewed }: Pick<StepFates, "fateOf"> & Pick<AnsweredSteps, "renewed">,
  { step, path }: StepAddress,
): Fate | undefined {
  const current = stepAddressOf(run, step).path;
  // The outermost loop that is at another iteration than the address, or -1 if all loops are at the address's iterations.
  const depth = current.findIndex((iteration, at) => iteration !== path[at]);
  // An answer about a step inside that loop renews only the key of the current iteration, and so not the key of this address.
  const isAnswered = (one: number): boolean => depth === -1 || run.loopsAround(one).length <= depth;
  if (renewed.some((one) => run.contains(one, step) && isAnswered(one))) return "replaced";
  const loops = run.loopsAround(step).toReversed();
  // The loops inside the first one that is at another iteration have nothing to do with this address.
  const fates = loops.slice(0, depth === -1 ? undefined : depth + 1).map(fateOf);
  const ofLoops = (["replaced", "reset"] as const).find((fate) => fates.includes(fate));
  return (depth === -1 ? fateOf(step) : undefined) ?? ofLoops;
}

function placeOf(run: GraphRun, step: number): StepPlace {
  const { compensates } = run.stepAt(step);
  if (compensates !== undefined) return { step: compensates, isPassed: true };
  return { step, isPassed: run.steps.get(step) === "ignored" || isTolerated(run, step) };
}

interface AnsweredSteps {
  /** The steps that the decisions of a repair make start from their beginning. */
  readonly repeated: readonly number[];
  /** The steps that get a new key. Succeeded steps with the answer `again` are left out. They matter only in a loop that starts again, where `again` keeps the key. */
  readonly renewed: readonly number[];
  /** A decision names a step before `finally` in full, and repeats it. A pattern may turn out to answer no question. */
  readonly repeatsMainStep: boolean;
}

function fatesAfter(
  run: GraphRun,
  repair: Repair,
  { repeated, renewed }: AnsweredSteps,
): StepFates["fateOf"] {
  const { continued } = scopeOf(run, repair);
  const skipped = repair.kind === "skipped" ? [repair.step] : [];
  const rerun = stepsFrom(run.program, repair.kind === "rerun" ? [repair.step] : []);
  const restarted = restartedBy(run, repair, repeated);
  const replacedBlocks = [...renewed, ...skipped];
  const [goesOn, undone] = [new Set(continued), new Set(run.state.undo?.undone)];
  // A loop with an undone step starts again, even if it has succeeded.
  for (const step of run.state.undo?.undone ?? [])
    for (const loop of run.loopsAround(step)) undone.add(loop);
  return (owner) => {
    // An item that its owner has undone belongs to the compensation of its `each`. Any other child of a compensation has done its own work.
    const { compensates } = run.stepAt(owner);
    if (compensates !== undefined && run.state.undo?.renewed?.[compensates] !== false)
      return undefined;
    const step = compensates ?? owner;
    // A step that has succeeded is an effect itself, so its own question covers its children. An undone step is no effect.
    const isUnfinished = ["failed", "cancelled", "ignored"].includes(run.steps.get(step));
    if (!isUnfinished && !undone.has(step)) return undefined;
    if (rerun.has(step) || replacedBlocks.some((one) => run.contains(one, step))) return "replaced";
    if (restarted.has(step)) return "reset";
    return goesOn.has(step) ? "continued" : undefined;
  };
}

function exposureOf(run: GraphRun, effects: readonly GraphEffect[]): StepFates["exposes"] {
  const hasReaction = reactionOf(effects) !== undefined;
  // An undone `each` is asked about only for its items in doubt, and its answer cannot renew the keys of single steps in the other items.
  const asked = new Set(effects.map(({ step }) => step)).difference(
    new Set(run.state.undo?.undone),
  );
  return (step) => hasReaction && !asked.has(run.stepAt(step).compensates ?? step);
}

function answeredSteps(
  run: GraphRun,
  effects: readonly GraphEffect[],
  decisionFor: DecisionFor,
  hasOuterReaction: boolean,
): AnsweredSteps {
  const hasReaction = reactionOf(effects) !== undefined;
  const [repeated, renewed] = [new Array<number>(), new Array<number>()];
  for (const effect of effects) {
    const { step, hasSucceeded, isPartial, isReaction, isSettled } = effect;
    if (isSettled) continue;
    const danger = dangerOf(effect, hasReaction || (hasOuterReaction && canBeReversed(effect)));
    const { name } = run.stepAt(step);
    // An unfinished reaction cannot be kept, so its answer is known already. A dry run then lists no questions of a child that is replaced.
    const foreseen = isPartial && isReaction ? "again" : undefined;
    const answer =
      (danger && decisionAbout(effect, name, hasReaction, decisionFor)?.answer) ?? foreseen;
    if (answer === undefined || answer === "happened" || !(hasSucceeded || isPartial)) continue;
    repeated.push(step);
    if (isPartial ? needsNewKey({ hasSucceeded, danger }, answer) : answer === "not_happened")
      renewed.push(step);
  }
  const isNamed = (step: number): boolean =>
    decisionFor({ name: run.stepAt(step).name, isAsked: false, hasSucceeded: true }) !== undefined;
  const repeatsMainStep = repeated.some((step) => !run.isFinally(step) && isNamed(step));
  return { repeated, renewed, repeatsMainStep };
}
