/**
 * Lists the effects of a graph for the rule of repairs. A step counts as discarded if any path leads to it from a step that runs again.
 * That may be too many, which only asks more. It cannot be too few without notice, because the reset holds every effect that it meets.
 */
import type { ChildRuns, Survey, SurveyedStep } from "../../repair-rules/domain/survey.ts";
import { FINALLY, stepsFrom } from "../../runs/domain/program-graph.ts";
import { TOP, type Repair, type StepAddress } from "../../runs/domain/run-state.ts";
import { isChildAt } from "./earlier-child.ts";
import type { GraphRun } from "./graph-run.ts";
import { keyOf, stepAddressOf } from "./keys.ts";
import { isTolerated, stepOf } from "./refusals.ts";
import { hasUndoableItems, scopeOf, undoneSteps } from "./repair-scope.ts";
import { isKeySpent, spentAddresses } from "./spent-keys.ts";

export interface GraphStep extends SurveyedStep {
  readonly address: StepAddress;
  /** For an item of an `each` of jobs. */
  readonly branch?: number;
}

/** What is the same for a step and for each of its items. */
interface Facts extends Pick<
  GraphStep,
  "address" | "isDiscarded" | "isLate" | "isNamed" | "isRerun" | "isSkipped" | "order"
> {
  readonly name: string;
  readonly isContinued: boolean;
  /** A compensation has undone the step, or a block around it. */
  readonly isUndone: boolean;
  readonly isUnsafe: boolean;
}

/** Call it before the repair changes the run. */
export function surveyGraph(run: GraphRun, command: Repair): Survey<GraphStep> {
  const { state, program } = run;
  const { isFinally, reset, continued } = scopeOf(run, command);
  const named = command.kind === "redriven" ? undefined : stepOf(command);
  const followers = continued
    .flatMap((step) => [step, ...run.blocksAround(step)])
    .flatMap((step) => run.graph.next[step] ?? []);
  const last = isFinally || state.isClosing !== true ? [] : run.childrenOf(FINALLY);
  const discarded = stepsFrom(program, [...reset, ...followers, ...last, named ?? []].flat());
  const rerun = stepsFrom(program, command.kind === "rerun" ? [command.step] : []);
  const undone = new Set(undoneSteps(run));

  const failed = [...program.steps.keys()].filter(
    (step) =>
      (run.steps.get(step) === "failed" || state.failedAt?.[step] !== undefined) &&
      run.stepAt(step).compensates === undefined &&
      run.isFinally(step) === isFinally &&
      !isTolerated(run, step),
  );
  if (state.ending !== undefined && !isFinally) failed.push(TOP);
  const failedAt = Math.min(...failed.map((step) => state.failedAt?.[step] ?? Infinity));

  const steps = program.steps.flatMap(({ compensates }, step): readonly GraphStep[] => {
    // A loop that has ended stands for the steps in it.
    const isForgotten = run
      .loopsAround(step)
      .some((loop) => !state.loops[loop] || isGone(run, loop));
    if (compensates !== undefined || isForgotten) return [];
    const [address, around] = [stepAddressOf(run, step), [step, ...run.blocksAround(step)]];
    const skipped = around.filter((one) => state.skips?.includes(one) === true);
    // A held step is waiting for the run already, so another repair discards nothing of it. The run never comes to a skipped one.
    const isNew = state.held?.[step] === undefined || skipped.length > 0;
    const isNamed = named !== undefined && run.contains(named, step);
    const isDiscarded = isNew && discarded.has(step);
    const started = [step, ...run.stepsIn(step)].map((one) => state.startedAt?.[one] ?? 0);
    const isRestarted = around.some((one) => discarded.has(one) && hasList(run, one));
    return describe(run, {
      ...{ address, name: run.stepAt(step).name, isDiscarded, isNamed, isRerun: rerun.has(step) },
      isLate: isNew && Math.max(...started) > failedAt,
      order: state.startedAt?.[step],
      isContinued: continued.includes(step),
      isSkipped: skipped.some((one) => !rerun.has(one) && run.stepAt(one).action.kind !== "job"),
      isUndone: around.some((one) => undone.has(one) && isLatestUndone(run, one, step)),
      // A list that is computed again can give the key of one item to another.
      isUnsafe: isNamed || rerun.has(step) || isRestarted,
    });
  });
  return {
    steps,
    hasFailure: failed.length > 0 || [...discarded].some((one) => run.steps.get(one) === "ignored"),
    isUnknown: failed.some((step) => state.failedAt?.[step] === undefined),
  };
}

function describe(run: GraphRun, facts: Facts): readonly GraphStep[] {
  const { step } = facts.address;
  const { action } = run.stepAt(step);
  const work = action.kind === "each" ? action.action : action;
  if (action.kind === "loop") return isGone(run, step) ? [] : loopOf(run, facts);
  if (work.kind !== "job" && work.kind !== "run") return [];
  const hasChildren = work.kind === "run" && work.isDetached !== true;
  if (run.steps.get(step) === "running") {
    // The repair stops a discarded step with all its children, so their steps need no answers.
    const children = hasChildren && !facts.isDiscarded ? childrenOf(run, facts) : undefined;
    return [{ ...facts, state: "running", keyOf: jobKeyOf(run, facts.address), children }];
  }
  if (hasChildren && (action.kind === "each" || !facts.isUndone)) return parentOf(run, facts);
  if (isGone(run, step)) return [];
  if (action.kind !== "each") return jobOf(run, facts, stateOf(run, step) === "succeeded");
  return run.state.forks[step] === undefined ? wholeOf(run, facts) : itemsOf(run, facts);
}

function jobOf(
  run: GraphRun,
  facts: Facts & Pick<GraphStep, "branch" | "isSibling" | "isPartial">,
  hasSucceeded: boolean,
): readonly GraphStep[] {
  const { address } = facts;
  const isDismissed = wasDismissed(run, address);
  const job = { ...facts, keyOf: jobKeyOf(run, address), isDismissed };
  const isSpent = isKeySpent(run, address);
  if (hasSucceeded)
    return facts.isUndone && !isDismissed
      ? [{ ...job, state: "undone", isDiscarded: facts.isDiscarded }]
      : [{ ...job, state: "succeeded", isSpent: isSpent && facts.isPartial }];
  const isDiscarded = facts.isDiscarded || facts.isContinued;
  const { jobIds } = run.state;
  if (isSpent || (jobIds !== undefined && keyOf(run, address) in jobIds)) {
    const isUnsafe = facts.isUnsafe || isSpent;
    return [{ ...job, state: "in_doubt", isDiscarded, isUnsafe, result: "optional" }];
  }
  const hasFailed = ["failed", "cancelled", "ignored"].includes(run.steps.get(address.step));
  return hasFailed ? [{ ...job, state: "failed", isDiscarded }] : [];
}

/** The items of an unfinished `each` of jobs. */
function itemsOf(run: GraphRun, facts: Facts): readonly GraphStep[] {
  const { step } = facts.address;
  const { started = 0, failed = [], again = [] } = run.state.forks[step] ?? {};
  const unfinished = new Set([...failed, ...again]);
  return Array.from({ length: started }, (_, branch) => {
    const hasSucceeded = !unfinished.has(branch);
    const item = {
      ...{ ...facts, branch, name: `${facts.name}[${branch}]`, isPartial: hasSucceeded },
      address: stepAddressOf(run, step, branch),
      isSibling: hasSucceeded && facts.isContinued && !facts.isDiscarded && !facts.isLate,
    };
    return jobOf(run, item, hasSucceeded);
  }).flat();
}

/** An `each` of jobs that has ended, and has forgotten its items. */
function wholeOf(run: GraphRun, facts: Facts): readonly GraphStep[] {
  if (!hasEnded(run, facts.address.step)) return [];
  if (facts.isUndone && !hasUncertainWork(run, facts.address))
    return [{ ...facts, state: "undone" }];
  return [partsOf(run, facts, facts.isUndone)];
}

/** The iterations of a loop that are over. The steps of the present one are listed by themselves. */
function loopOf(run: GraphRun, facts: Facts): readonly GraphStep[] {
  const { step } = facts.address;
  if (!hasEnded(run, step) && (run.state.loops[step]?.iteration ?? 0) < 2) return [];
  const work = run.stepsIn(step).filter((inner) => run.startsWork(inner));
  const hasCompensation = (inner: number): boolean =>
    [inner, ...run.blocksAround(inner)].some(
      (one) =>
        run.contains(step, one) && run.graph.compensations.has(one) && !hasUndoableItems(run, one),
    );
  const hasUndone = undoneSteps(run).some((one) => run.contains(step, one));
  const isUndone = facts.isUndone || (hasUndone && work.every(hasCompensation));
  if (work.length === 0) return [];
  if (isUndone && !hasUncertainWork(run, facts.address)) return [{ ...facts, state: "undone" }];
  return [partsOf(run, facts, hasUndone)];
}

/** One effect for all finished items or iterations of a step. */
function partsOf(run: GraphRun, facts: Facts, isPartlyUndone: boolean): GraphStep {
  const { step, path } = facts.address;
  const isPartial = isPartlyUndone || stateOf(run, step) !== "succeeded";
  // The steps of a loop's present iteration have answers of their own.
  const present = (run.state.loops[step]?.iteration ?? 0) - 1;
  const isSpent = spentAddresses(run).some(
    (one) => isWithin(run, one, facts.address) && one.path[path.length] !== present,
  );
  const isDismissed = wasDismissed(run, facts.address);
  return { ...facts, state: "succeeded", isPartial, isSpent: isPartial && isSpent, isDismissed };
}

/** A step that starts one child run, or one for each item. */
function parentOf(run: GraphRun, facts: Facts): readonly GraphStep[] {
  const { step } = facts.address;
  const { open, held, children } = run.state;
  if ((open[step] ?? held?.[step] ?? children?.[step]) === undefined && !hasEnded(run, step))
    return [];
  const isPartial = stateOf(run, step) !== "succeeded";
  const isDismissed = wasDismissed(run, facts.address) && !isPartial;
  return [
    { ...facts, state: "succeeded", isPartial, isDismissed, children: childrenOf(run, facts) },
  ];
}

function childrenOf(run: GraphRun, { address, isContinued, isUndone }: Facts): ChildRuns {
  const { step } = address;
  const { forks, children, childCounts } = run.state;
  const isFanOut = run.stepAt(step).action.kind === "each";
  const { started, childless = [] } = forks[step] ?? {};
  const ofSuccess = isFanOut ? (childCounts?.[step] ?? Infinity) : 1;
  const ofFailure =
    started === undefined ? Number(children?.[step]?.isRequired ?? 0) : started - childless.length;
  // The compensation of an item gives it a new key, and its child is then no longer the present one.
  const hasNewKeys = isUndone && !hasUndoableItems(run, step);
  return {
    // An item that its owner has undone belongs to the compensation of its `each`.
    where: { steps: [step, run.graph.compensations.get(step) ?? step] },
    isCurrent: (child) => isChildAt(run, child, address),
    count: hasNewKeys ? 0 : stateOf(run, step) === "succeeded" ? ofSuccess : ofFailure,
    ...{ isContinued, isFanOut },
  };
}

/** The state that says what a step has done. A held step waits as `pending`, and an operator may have skipped a step that had begun. */
function stateOf(run: GraphRun, step: number): string {
  const { held, skips, skippedEffects } = run.state;
  const hadBegun = skips?.includes(step) === true && skippedEffects?.includes(step) === true;
  return held?.[step]?.resume ?? (hadBegun ? "succeeded" : run.steps.get(step));
}

/** Whether a step has ended and forgotten its progress. A repair may also have reset it, although its effects stand. */
function hasEnded(run: GraphRun, step: number): boolean {
  return ["succeeded", "ignored"].includes(stateOf(run, step)) || !!run.state.held?.[step]?.asks;
}

/** Whether an earlier repair has been told that a step must run again, and the run has not come to it yet. */
function isGone({ state }: GraphRun, step: number): boolean {
  const held = state.held?.[step];
  return held?.resume === "pending" && held.asks === undefined;
}

/** In a loop, the undone execution of a block can be that of an earlier iteration, while the latest one has not ended. */
function isLatestUndone(run: GraphRun, undone: number, step: number): boolean {
  const isBlock = undone !== step;
  return !isBlock || run.steps.get(undone) === "succeeded" || run.loopsAround(undone).length === 0;
}

function hasList(run: GraphRun, step: number): boolean {
  return "items" in run.stepAt(step).action;
}

/** Whether a step has work that no compensation has undone, because it is in doubt or was dismissed. */
function hasUncertainWork(run: GraphRun, address: StepAddress): boolean {
  const doubts = Object.values(run.state.doubts ?? {});
  return wasDismissed(run, address) || doubts.some((doubt) => isWithin(run, doubt, address));
}

/** Whether an operator has dismissed this address, a part of it, or a block around it. */
function wasDismissed(run: GraphRun, address: StepAddress): boolean {
  const { dismissed = [] } = run.state;
  return dismissed.some((one) => isWithin(run, one, address) || isWithin(run, address, one));
}

export function isWithin(run: GraphRun, inner: StepAddress, { step, path }: StepAddress): boolean {
  return run.contains(step, inner.step) && path.every((index, at) => inner.path[at] === index);
}

function jobKeyOf(run: GraphRun, address: StepAddress): GraphStep["keyOf"] {
  const { action } = run.stepAt(address.step);
  const isItem = address.path.length > run.loopsAround(address.step).length;
  return action.kind === "job" || isItem ? () => keyOf(run, address) : undefined;
}
