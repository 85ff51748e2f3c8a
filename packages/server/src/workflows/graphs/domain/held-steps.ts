/**
 * A repair never resets a step whose effect stands. It holds the step instead: the step becomes pending, but keeps its result and progress.
 * If the run comes to a held step after an earlier step has run again, it pauses and asks.
 *
 * Suppose that a run has charged, has failed to ship and has refunded, and that an operator says that the charge was reversed and that the
 * refund stands. The run charges again. If the shipping fails again, reusing the result of the refund would keep the new charge.
 */
import { repeats } from "../../repair-rules/domain/survey.ts";
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { decisionFinder } from "../../repair-rules/domain/decisions.ts";
import type { RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { RunState, StepAddress, StepState } from "../../runs/domain/run-state.ts";
import { remember } from "./compensate.ts";
import { continueFork, relist } from "./fork.ts";
import { keyOf, renew, stepAddressOf } from "./keys.ts";
import { hasChildRuns, type RunDraft } from "./run-draft.ts";
import { takeBack } from "./variables.ts";

/** What a reset does when it meets a step whose effect stands. */
export interface Hold {
  /** See `HeldStep`. With `pending`, the step is reset like any other. */
  readonly resume: StepState;
  readonly asks: boolean;
  /** The operator wants to keep an effect that the reset would lose. */
  readonly refusal?: string | undefined;
}

export type Holds = ReadonlyMap<number, Hold>;

/** Whether a step starts now. Otherwise it has taken its earlier state, or the run must ask first. */
export function passHeld(run: RunDraft, step: number, context: ExpressionContext): boolean {
  const { state } = run;
  const held = state.held?.[step];
  if (held === undefined) return true;
  const goesOn = held.resume === "running" && state.forks[step] !== undefined;
  if (goesOn && !relist(run, step, context)) [held.resume, held.asks] = ["pending", "later"];
  if (held.asks !== undefined) {
    if (held.asks === "later" || !run.facts.isPaused) run.askedStep ??= step;
    held.asks = "now";
    return false;
  }
  delete state.held?.[step];
  const fork = state.forks[step];
  if (held.resume === "pending") forgetProgress(run, step);
  else if (held.resume === "succeeded") run.settle(step, "succeeded");
  else if (held.resume !== "running") run.change(step, held.resume);
  else if (fork !== undefined) {
    continueFork(fork, () => false);
    run.reopen(step);
    run.touch(step);
  }
  // A step with a failed child starts, and continues that child.
  return held.resume === "pending" || (held.resume === "running" && fork === undefined);
}

function forgetProgress(run: RunDraft, step: number): void {
  const inside = run.stepsIn(step);
  if (inside.length > 0) takeBack(run, new Set([step, ...inside]));
  // The input of a rerun is meant for the start that follows.
  const input = run.state.inputs[step];
  for (const one of [step, ...inside]) run.forget(one);
  if (input !== undefined) run.state.inputs[step] = input;
  for (const inner of inside) {
    delete run.state.held?.[inner];
    run.steps.set(inner, "pending");
  }
}

/**
 * Records that a step or an item has taken effect, as an operator says. Its compensation is due from now on, even if the run fails before
 * it comes back to the step.
 *
 * @param result JSON text
 */
export function confirm(
  run: RunDraft,
  address: StepAddress,
  branch: number | undefined,
  result: string | undefined,
): void {
  const { state, values } = run;
  const { step } = address;
  const fork = state.forks[step];
  const own = { state: "succeeded", output: readJson(result ?? "null"), error: null };
  // The loops around the step have failed with it, and a failed loop shows no item to the compensation's templates.
  const names = (): ExpressionContext => ({
    ...Object.fromEntries(
      run.loopsAround(step).map((loop) => [run.stepAt(loop).name, values.iterationOf(loop)]),
    ),
    [run.stepAt(step).name]: own,
  });
  delete state.doubts?.[keyOf(run, address)];
  delete state.jobIds?.[keyOf(run, address)];
  if (branch === undefined || fork === undefined) {
    if (run.steps.get(step) === "running") {
      run.cancelWork(step);
      run.settle(step, "cancelled");
    }
    delete state.forks[step];
    values.keep(step, result);
    state.held = { ...state.held, [step]: { resume: "succeeded" } };
    if (run.stepAt(step).action.kind !== "each")
      remember(run, step, undefined, names, result === undefined);
    return;
  }
  fork.failed = fork.failed.filter((one) => one !== branch);
  fork.again &&= fork.again.filter((one) => one !== branch);
  values.keepBranch(step, branch, result);
  const item = () => ({ ...names(), item: values.listOf(step)[branch] ?? null, index: branch });
  remember(run, step, branch, item, result === undefined);
}

/** The held steps at which a graph has paused. */
export function askedSteps({ held = {} }: Partial<RunState>): readonly number[] {
  return Object.keys(held)
    .map(Number)
    .filter((step) => held[step]?.asks === "now");
}

/** Whether the run can go on with the earlier work of a held step. A loop that was reset has lost it, and so has an `each` with other items. */
export function canReuse({ steps }: Program, { held }: Partial<RunState>, step: number): boolean {
  const own = steps[step];
  return held?.[step]?.resume !== "pending" || (own !== undefined && hasChildRuns(own));
}

/** Takes the answers for a run that has paused at a held step. */
export function answerHeld(run: RunDraft, decisions: readonly RetryDecision[]): void {
  const find = decisionFinder(decisions);
  for (const [number, held] of Object.entries(run.state.held ?? {})) {
    const step = Number(number);
    const { name } = run.stepAt(step);
    const { answer, step: given } = find(name) ?? {};
    // `happened` is true of every held step. It lets the run reuse a result only if that was the question.
    const isOrder = answer === "keep" || (repeats(answer) && given === name);
    if (answer === undefined || held.asks === undefined || !(isOrder || held.asks === "now"))
      continue;
    if (repeats(answer)) {
      held.resume = "pending";
      renew(run, "rerun", stepAddressOf(run, step));
    } else if (!canReuse(run.program, run.state, step)) continue;
    delete held.asks;
  }
  run.limitTime();
  run.touchAll();
}
