/** The steps of a whole tree of runs as one list, in which each step has inherited what the repair does with the steps above it. */
import type { Instruction } from "../../runs/domain/retry-plan.ts";
import { nameInChild } from "./decisions.ts";
import type { Survey, SurveyedStep } from "./survey.ts";

export interface RunTree {
  /** The repaired run. */
  readonly top: TreeRun;
  /** The runs above it, without the step that leads to it unless that is a fan-out. */
  readonly above: readonly TreeRun[];
  /** A hook or an `onFailure` workflow has started, or Baton cannot tell what has started after the failure. */
  readonly isUnknown: boolean;
  /** The finished items of a fan-out count, although the repair continues only its failed items. */
  readonly countsSiblings: boolean;
}

export interface TreeRun {
  readonly id: string;
  readonly survey: Survey;
  readonly outcome: "succeeded" | "failed" | "cancelled" | null;
  /** The run takes part in the failure that is repaired. Of any other run, only the list of its effects counts. */
  readonly isInvolved: boolean;
  /** The answers that the run has stored and not yet carried out. */
  readonly answers: readonly Instruction[];
  readonly below: Map<SurveyedStep, Children>;
}

export interface Children {
  readonly runs: readonly TreeRun[];
  /** `unread`: there are further children, about which one question asks. `siblings`: there are further children that do not count. */
  readonly rest: "none" | "unread" | "siblings";
}

export interface TreeStep extends SurveyedStep {
  readonly run: TreeRun;
  /** As the operator writes it: `STEP`, or `STEP@RUN` in any run but the repaired one. */
  readonly fullName: string;
  /** The step whose child run has this step. */
  readonly parent: TreeStep | undefined;
  /** The step is in a run above or beside the repaired one. */
  readonly isOutside: boolean;
  /** For a step with children. Unless that is `unread`, only the steps of the children are questions. */
  readonly rest: Children["rest"] | undefined;
}

type Inherited = Pick<
  SurveyedStep,
  "isDiscarded" | "isLate" | "isUnsafe" | "isNamed" | "isRerun" | "isFixed"
>;

const RESTARTED = { isDiscarded: true, isUnsafe: true, isRerun: true, isNamed: false };

/** Each step comes before the steps of its children. */
export function treeSteps(tree: RunTree, isRestart: boolean): readonly TreeStep[] {
  const found: TreeStep[] = [];
  const add = (run: TreeRun, from: Inherited, isOutside: boolean, parent?: TreeStep): void => {
    for (const own of run.survey.steps) {
      if (own.isSibling === true && !tree.countsSiblings) continue;
      const children = run.below.get(own);
      const has = (flag: keyof Inherited): boolean =>
        from[flag] === true || (run.isInvolved && own[flag] === true);
      // The step that a rerun names starts a new child, which repeats even the work of the old child's earlier generations.
      const isReplaced = from.isNamed === true && from.isRerun === true;
      const isOwnFixed = (own.isFixed === true || own.isSkipped === true) && !isReplaced;
      const isFixed = isOwnFixed || (run !== tree.top && !run.outcome);
      const step: TreeStep = {
        ...own,
        ...{ run, parent, isOutside, rest: own.children && (children?.rest ?? "unread") },
        fullName: run === tree.top ? own.name : nameInChild(own.name, run.id),
        ...{ isDiscarded: has("isDiscarded"), isLate: has("isLate"), isUnsafe: has("isUnsafe") },
        ...{ isNamed: has("isNamed"), isRerun: has("isRerun") },
        isFixed: !isRestart && (from.isFixed === true || isFixed),
      };
      found.push(step);
      // A step that is running cannot be reset for the sake of a child that has already ended.
      const handed = { ...step, isFixed: step.isFixed === true || own.state === "running" };
      for (const child of children?.runs ?? []) add(child, handed, isOutside, step);
    }
  };
  for (const run of tree.above.toReversed()) add(run, { isDiscarded: false }, true);
  add(tree.top, isRestart ? RESTARTED : { isDiscarded: false }, false);
  return found;
}

/** The steps above a step, the nearest first. */
export function stepsAbove({ parent }: TreeStep): readonly TreeStep[] {
  return parent === undefined ? [] : [parent, ...stepsAbove(parent)];
}
