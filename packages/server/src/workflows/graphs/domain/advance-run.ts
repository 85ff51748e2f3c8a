/**
 * Takes a graph's run through its end, once no step can go on. The order is: compensations if the run does not succeed, then `finally`,
 * then the repairs that were deferred while the run was ending, then the result. Each call does one of these things, and `decide` calls
 * again.
 */
import type { JobError } from "../../../engine/jobs/domain/job.ts";
import type { FailedStep, RunEnd } from "../../runs/domain/decision.ts";
import { FINALLY } from "../../runs/domain/program-graph.ts";
import { TOP } from "../../runs/domain/run-state.ts";
import { StepProblem } from "../../definitions/domain/step-problem.ts";
import { unresolvedText } from "../../runs/domain/unresolved.ts";
import { beginAgain, resetAll, waitsForFork } from "./commands.ts";
import {
  compensateNext,
  COMPENSATION_FAILED,
  hasLeftovers,
  stepWithLeftovers,
} from "./compensate.ts";
import { continueDeferred } from "./graph-repairs.ts";
import { endsAsFailed } from "./failed-runs.ts";
import { isOver } from "./readiness.ts";
import { isEnding, willSucceed } from "./refusals.ts";
import { showUnresolved } from "./resolve.ts";
import type { RunDraft } from "./run-draft.ts";

const UNDONE = {
  code: "run_undone",
  message: "The steps of the run were undone. Retry it to run them again.",
};

/** Does the next thing that the run as a whole has to do. @returns whether anything changed */
export function advanceRun(run: RunDraft): boolean {
  const { state } = run;
  const [deferred] = state.deferred ?? [];
  // A repair that only waited for an `each` to cancel its items is applied as soon as that is done, even while other steps run.
  if (deferred !== undefined && !isEnding(run) && !waitsForFork(run, deferred))
    return continueDeferred(run);
  // Compensation waits for all running steps, because a cancelled job can still succeed. Otherwise the run could end first, and that job's
  // charge would never be refunded. For the steps before `finally`, `isOver` makes that test too. Only `runningSteps` sees a running
  // compensation, which `compensateNext` would otherwise put back on the log and start a second time.
  if (run.runningSteps().length > 0 || !isOver(run, TOP)) return false;
  // The run waits for its steps in `finally`. The test of `repeat` is for a child whose `finally` a forced cancel has cut off. The repeat
  // removes that force, so `isOver` counts the cancelled steps as open again. Nothing starts them, and the child would wait for ever.
  if (state.isClosing === true && state.repeat === undefined && !isOver(run, FINALLY)) return false;
  // A child that its parent repeats (`repeat`) begins again only without leftovers. Otherwise it would go on as if a charge whose refund
  // has failed were undone. With leftovers it ends, and lists them.
  if (state.isRestarting === true) {
    beginAgain(run);
  } else if (!willSucceed(run) && compensateNext(run)) {
    return true;
  } else if (state.isClosing !== true) {
    state.isClosing = true;
    for (const step of run.childrenOf(FINALLY)) run.touch(step);
  } else if (state.repeat === "due" && !hasLeftovers(state)) {
    resetAll(run);
  } else if (!continueDeferred(run)) {
    close(run);
  }
  return true;
}

/** Sets the run's end: its state, output and error. Unfinished compensations, its own or a child's, replace the error. */
export function close(run: RunDraft): void {
  let output: string | undefined;
  try {
    if (run.state.ending === undefined && willSucceed(run)) output = outputOf(run);
  } catch (error) {
    if (!(error instanceof StepProblem)) throw error;
    const message = `Cannot evaluate the output: ${error.message}`;
    // If the output that the definition asks for cannot be made, the run fails, and `decide` goes on with its compensations. A default
    // output, which the definition has not asked for, must not fail a run whose steps have succeeded.
    if (run.program.isOutputDefault !== true) {
      return run.stop({ state: "failed", error: { code: "invalid_output", message } });
    }
    output = JSON.stringify({ outputOmitted: message });
  }
  for (const step of run.graph.compensations.values()) {
    if (run.steps.get(step) === "pending" && !hasLeftovers(run.state)) run.change(step, "skipped");
  }
  run.state.isClosed = true;
  // A repeat that is still due was prevented by unfinished compensations. It takes place at the next retry.
  run.state.repeat &&= "cancelled";
  showUnresolved(run);
  const end = endOf(run, output);
  const step = stepWithLeftovers(run);
  const ofChild = step === undefined ? undefined : run.failureOf(step);
  const error = hasLeftovers(run.state) ? compensationFailure(run, end) : ofChild;
  const failed = hasLeftovers(run.state)
    ? run.firstFailed([...run.graph.compensations.values()])
    : step;
  run.end =
    error === undefined
      ? end
      : {
          state: endsAsFailed(run) ? "failed" : "cancelled",
          output: undefined,
          error,
          failedStep: innermostFailed(run, failed),
        };
}

/** A block fails with the error of a step in it. Returns the innermost such step. */
function innermostFailed(run: RunDraft, step: number | undefined): FailedStep | null {
  if (step === undefined) return null;
  const inner = run.firstFailed(run.childrenOf(step));
  if (inner !== undefined) return innermostFailed(run, inner);
  const { name, action } = run.stepAt(step);
  return { name, child: action.kind === "run" ? run.packed(step) : undefined };
}

function outputOf({ program, values }: RunDraft): string {
  return values.write(values.fill(program.output ?? null, values.context(program.outputReads)));
}

function endOf(run: RunDraft, output: string | undefined): RunEnd {
  const { ending } = run.state;
  if (ending !== undefined) {
    const given = ending.output === undefined ? undefined : JSON.stringify(ending.output);
    const failedStep = innermostFailed(run, ending.failed);
    return { state: ending.state, output: given, error: ending.error, failedStep };
  }
  if (willSucceed(run)) return { state: "succeeded", output, error: undefined };
  const failed = run.firstFailed([...run.childrenOf(TOP), ...run.childrenOf(FINALLY)]);
  // No step is failed if an operator has repaired `finally` after the compensations ran. The run still must not succeed: its work was
  // undone.
  const error = failed === undefined ? UNDONE : run.failureOf(failed);
  return { state: "failed", output: undefined, error, failedStep: innermostFailed(run, failed) };
}

function compensationFailure(run: RunDraft, { error }: RunEnd): JobError {
  const failure = run.firstFailure([...run.graph.compensations.values()]);
  const what = failure?.message ?? "The compensations were cancelled.";
  return {
    code: COMPENSATION_FAILED,
    message: `${what} ${unresolvedText(run.state)} The run ended because: ${error?.message}`,
  };
}
