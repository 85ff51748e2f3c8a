/**
 * What one run knows about its own effects before a repair. Graphs and functions each describe their steps in this form, and never say
 * which step is a refund. README.md of this feature has the rule that judges the description.
 */
import type { Answer } from "@baton/sdk/internal";

import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import type { UnresolvedStep } from "../../runs/domain/unresolved.ts";
import { UndecidedRepair } from "./decisions.ts";

export interface Survey<Step extends SurveyedStep = SurveyedStep> {
  readonly steps: readonly Step[];
  /** The repair continues the run after a failure or a stop. */
  readonly hasFailure: boolean;
  /** The run has not recorded what has started after that failure. */
  readonly isUnknown?: boolean;
}

export interface SurveyedStep {
  readonly name: string;
  /** The first three are effects. A `failed` step has had none, a compensation has taken back that of an `undone` one, and a `value` is random. */
  readonly state: "succeeded" | "in_doubt" | "running" | "failed" | "undone" | "value";
  /** The idempotency key under which the step ran. It is a function because an `each` can have 100,000 items. */
  readonly keyOf?: (() => string | undefined) | undefined;
  /** The repair resets or stops the step, even if no answer says so. */
  readonly isDiscarded: boolean;
  /** The step has started after the failure. */
  readonly isLate?: boolean | undefined;
  /** If the step, or a step in its child runs, is in doubt, it must not go on without an answer. */
  readonly isUnsafe?: boolean | undefined;
  readonly isDismissed?: boolean | undefined;
  /** A rerun or a skip names this step. */
  readonly isNamed?: boolean | undefined;
  /** A rerun gives the step a new key, unless it is kept. */
  readonly isRerun?: boolean | undefined;
  /** This is the finished work of an unfinished `each`, loop or child run. `again` repeats it under its old keys. */
  readonly isPartial?: boolean | undefined;
  /** That finished work has a job that is not idempotent, and so cannot run under its old key. */
  readonly isSpent?: boolean | undefined;
  /** This is a finished item of an `each` whose failed items the repair continues. */
  readonly isSibling?: boolean | undefined;
  /** An operator has skipped the unfinished block, `each` or child run that this work is part of, and may have done the rest by hand. */
  readonly isSkipped?: boolean | undefined;
  /** This repair cannot make the step run again. */
  readonly isFixed?: boolean | undefined;
  /** Whether the answer `happened` comes with the step's result. */
  readonly result?: "optional" | "required" | undefined;
  /** When the step started, or the value was made. A step can use only the values before it. */
  readonly order?: number | undefined;
  /** Set if the step runs child runs. Their steps then stand for it, unless they cannot all be read. */
  readonly children?: ChildRuns | undefined;
}

export interface ChildRuns {
  /** A function knows the id of its child, and a graph the numbers of the steps that can own it. */
  readonly where: { readonly id: string } | { readonly steps: readonly number[] };
  /** Whether a child is that of the step's present key. */
  readonly isCurrent: (child: StoredChild) => boolean;
  /** At least this many children must be found. Retention may have deleted some. */
  readonly count: number;
  /** The repair continues those that have failed or were cancelled. */
  readonly isContinued: boolean;
  readonly isFanOut: boolean;
}

export interface StoredChild {
  readonly id: string;
  readonly parent_step: number;
  /** The `placeId` and `key` of the child's state. The children of functions and of early releases have none. */
  readonly place_id: string | null;
  readonly key: string | null;
}

export function isEffect({ state }: SurveyedStep): boolean {
  return state === "succeeded" || state === "in_doubt" || state === "running";
}

/** Whether a step alone keeps a repair from going ahead without questions. */
export function raisesQuestions(step: SurveyedStep): boolean {
  if (!isEffect(step)) return false;
  if (step.isLate === true || step.isDismissed === true) return true;
  return step.state === "in_doubt" ? step.isUnsafe === true : step.isDiscarded;
}

/** Whether an answer makes its step run again. */
export function repeats(answer: Answer | undefined): boolean {
  return answer !== undefined && answer !== "happened" && answer !== "keep";
}

/** Whether an answer says that there is no effect. That stays true until the step runs again. */
export function isGone(answer: Answer | undefined): boolean {
  return repeats(answer) && answer !== "again";
}

/** Whether a failure hook or an `onFailure` workflow has started since the run's last repair. */
export function hasReacted({ hookedJobIds, followerId }: Partial<RunState>): boolean {
  return (hookedJobIds ?? followerId) !== undefined;
}

/** The refusal of a run that is to go on although no plan has asked its questions. Undefined if it has none. */
export function unplannedRefusal(
  survey: Survey,
  state: Partial<RunState>,
): UndecidedRepair | undefined {
  const isUnknown = survey.hasFailure && (survey.isUnknown === true || hasReacted(state));
  if (!isUnknown && !survey.steps.some(raisesQuestions)) return undefined;
  const questions = survey.steps.filter(isEffect).map(({ name, state: own }): PlannedStep => {
    const danger = own === "succeeded" ? "maybe_reversed" : "in_doubt";
    return { step: name, action: "decide", isNewKey: false, danger };
  });
  // Without an effect of its own, the run may still have reversed one of its parent.
  return new UndecidedRepair(questions);
}

/** Leaves out the unresolved steps of which an operator has said that their effects are gone. Listing one would invite a second refund. */
export function withoutGone(
  steps: readonly UnresolvedStep[],
  { answers = [] }: Partial<RunState>,
): UnresolvedStep[] {
  const gone = new Set(answers.flatMap(({ step, answer }) => (isGone(answer) ? step : [])));
  return steps.filter(({ step }) => !gone.has(step));
}

/** A run has carried out its stored answers. They would be wrong about its next failure. */
export function forgetAnswers(state: Partial<RunState>): void {
  delete state.answers;
  delete state.plan;
}

/** A run goes on with its work after a repair that has asked about its hooks. */
export function forgetReactions(state: RunState): void {
  delete state.hookedJobIds;
  delete state.followerId;
}
