/**
 * Builds the list of a run's steps that the API and the dashboard show. The program gives the steps, and the run's state gives their
 * current states. Times, iterations and decisions come from the history, because the state forgets them. No decision reads this view.
 *
 * Besides graphs, it shows the outline of an interpreted run. With `NO_HISTORY`, it shows a workflow's definition without a run, and the
 * step that stands for a whole durable function.
 */
import type { ApprovalDecision, StepChange } from "../../runs/domain/decision.ts";
import { graphOf, shownState } from "../../runs/domain/program-graph.ts";
import {
  approvalOf,
  isOutputKept,
  unpackStep,
  type Program,
  type Step,
} from "../../definitions/domain/program.ts";
import {
  requestOf,
  StepStates,
  type Fork,
  type KeptValue,
  type RunState,
  type StepState,
} from "../../runs/domain/run-state.ts";
import type { BranchFailure, StepKind, StepView } from "../../runs/domain/run-view.ts";

export interface StepWork {
  readonly id: string;
  /** See `packStep`. */
  readonly step: number;
}

export interface StepJob extends StepWork {
  readonly attempt: number;
  readonly startedAt: Date | undefined;
}

export interface StepTimer {
  /** See `packStep`. */
  readonly step: number;
  readonly dueAt: Date;
}

export interface StepHistory {
  readonly entries: readonly { readonly at: Date; readonly changes: readonly StepChange[] }[];
  readonly jobs: readonly StepJob[];
  readonly children: readonly StepWork[];
  readonly timers: readonly StepTimer[];
  readonly branches: readonly StepBranches[];
}

/** The counts of a step's branches, taken from their jobs and child runs. */
export interface StepBranches {
  /** The number of the step. */
  readonly step: number;
  readonly started: number;
  readonly running: number;
  readonly failed: number;
  readonly failures: readonly BranchFailure[];
}

/** The history of a run that has not begun. */
export const NO_HISTORY: StepHistory = {
  entries: [],
  jobs: [],
  children: [],
  timers: [],
  branches: [],
};

export function viewSteps(
  program: Program,
  state: RunState,
  { entries, jobs, children, timers, branches }: StepHistory,
): readonly StepView[] {
  const states = new StepStates(state.steps);
  const started = new Map<number, Date>();
  const finished = new Map<number, Date>();
  const executions = new Map<number, number>();
  const iterations = new Map<number, number>();
  const decisions = new Map<number, (ApprovalDecision & { readonly at: Date }) | undefined>();
  for (const { at, changes } of entries) {
    for (const { step, state: to, execution, iteration, decision } of changes) {
      decisions.set(step, decision && { ...decision, at });
      if (iteration !== undefined) iterations.set(step, iteration);
      if (to === "running") {
        // A loop becomes `running` again at each iteration, within one execution. Its start time stays that of the first iteration.
        const isSame = executions.get(step) === execution;
        // A compensation has an execution for each entry that it undoes. Its start time stays that of the first one.
        const isNext = program.steps[step]?.compensates !== undefined && started.has(step);
        if (!isSame && !isNext) started.set(step, at);
        executions.set(step, execution);
        finished.delete(step);
      } else if (to === "pending") {
        started.delete(step);
        finished.delete(step);
      } else {
        finished.set(step, at);
      }
    }
  }
  const jobByStep = new Map(jobs.map((job) => [unpackStep(job.step).step, job]));
  const childByStep = new Map(children.map(({ id, step }) => [unpackStep(step).step, id]));
  const dueByStep = new Map(timers.map(({ step, dueAt }) => [unpackStep(step).step, dueAt]));
  const branchesByStep = new Map(branches.map((counts) => [counts.step, counts]));
  const nameOf = (number: number | undefined): string | undefined =>
    number === undefined ? undefined : program.steps[number]?.name;
  const { dependencies } = graphOf(program);
  const stateOf = (number: number): StepState => {
    const shown = shownState(program, states, number);
    if (shown !== "pending" && shown !== "blocked") return shown;
    // After an `end` step has made the run succeed, the remaining steps before `finally` never run. They are shown as skipped, instead of
    // pending for ever, except in a translated workflow (`dialect`). `skips` has the steps that an operator has skipped, which
    // stay pending in the state until their block starts.
    const isLeftOut = state.ending?.state === "succeeded" && number < program.finallyFrom;
    const isSkipped = (isLeftOut && program.dialect === undefined) || state.skips?.includes(number);
    return isSkipped === true ? "skipped" : shown;
  };
  return program.steps.map((step, number): StepView => {
    const { all = [], any = [] } = dependencies[number] ?? {};
    const fork = state.forks[number];
    const job = jobByStep.get(number);
    const stepState = stateOf(number);
    // A new iteration makes its steps pending without an entry in the history. The decision of the previous iteration must not be shown
    // then.
    const decided = stepState === "pending" ? undefined : decisions.get(number);
    const isAsking = stepState === "running" && approvalOf(step) !== undefined;
    return {
      name: step.name,
      kind: kindOf(step),
      needs: [...any, ...all].flatMap((need) => nameOf(need) ?? []),
      block: nameOf(step.block),
      case: step.case,
      isFinally: number >= program.finallyFrom,
      compensates: nameOf(step.compensates),
      state: stepState,
      startedAt: started.get(number),
      finishedAt: finished.get(number),
      task: taskOf(step),
      jobId: job?.id,
      attempt: job?.attempt,
      jobStartedAt: job?.startedAt,
      signal: step.action.kind === "wait" ? step.action.signal : undefined,
      dueAt: stepState === "running" ? dueByStep.get(number) : undefined,
      childId: childByStep.get(number),
      error: state.errors[number],
      output: isOutputKept(step) ? outputOf(state.values[number]) : undefined,
      iteration: state.loops[number]?.iteration ?? iterations.get(number),
      approvers: approvalOf(step)?.approvers,
      ...(decided?.request ?? requestOf(state, number)),
      execution: isAsking ? state.open[number] : undefined,
      decision: decided && {
        isApproved: decided.isApproved,
        by: decided.by,
        at: decided.at,
        comment: decided.comment,
      },
      branches: viewBranches(fork, branchesByStep.get(number)),
    };
  });
}

function outputOf(kept: KeptValue | undefined): unknown {
  return kept !== undefined && "value" in kept ? kept.value : undefined;
}

/** The state forgets the fork of a step that has succeeded. Its counts then come from its jobs and child runs. */
function viewBranches(
  fork: Fork | undefined,
  found: StepBranches | undefined,
): StepView["branches"] {
  const failures = found?.failures ?? [];
  if (fork !== undefined) {
    const { count, started, running, failed } = fork;
    return { count, started, running, failed: failed.length, failures };
  }
  if (found === undefined) return undefined;
  const { started, running, failed } = found;
  return { count: started, started, running, failed, failures };
}

/** The number of a step by its name. */
export function stepNumber(program: Program, name: string): number | undefined {
  const number = program.steps.findIndex((step) => step.name === name);
  return number < 0 ? undefined : number;
}

function kindOf(step: Step): StepKind {
  return approvalOf(step) === undefined ? step.action.kind : "approval";
}

function taskOf({ action }: Step): string | undefined {
  if (action.kind === "job") return action.job.task;
  return action.kind === "each" && action.action.kind === "job"
    ? action.action.job.task
    : undefined;
}
