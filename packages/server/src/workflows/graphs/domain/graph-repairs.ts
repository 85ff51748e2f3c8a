/** The repairs that reach a graph: from an operator, from its parent, or from its own list of deferred ones. */
import { undecidedText } from "../../repair-rules/domain/decisions.ts";
import { unplannedRefusal } from "../../repair-rules/domain/survey.ts";
import { RefusedChange, UnchangedRun } from "../../runs/domain/decision.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import { applyDeferred, repair, repeat } from "./commands.ts";
import { hasLeftovers } from "./compensate.ts";
import { surveyGraph } from "./graph-survey.ts";
import { answerHeld } from "./held-steps.ts";
import { planRetry } from "./plan-retry.ts";
import type { RunDraft } from "./run-draft.ts";

/**
 * Carries out a repair. It can change the run before it throws, so the caller must then discard the run.
 *
 * @returns what the repair does with each step
 * @throws RefusedChange, UnchangedRun
 */
export function repairGraph(run: RunDraft, command: Repair): readonly PlannedStep[] {
  if (command.kind === "retried" && command.isAnswer === true) {
    answerHeld(run, command.decisions ?? []);
    return [];
  }
  const steps = planRetry(run, () => repair(run, command));
  delete run.state.executionsAtFailure;
  return steps;
}

/**
 * Applies the first deferred repair, unless the run has questions by now. Without that check, a repair that has waited for a refund
 * would ship the order unpaid.
 *
 * @returns whether there was a deferred repair
 */
export function continueDeferred(run: RunDraft): boolean {
  const [command] = run.state.deferred ?? [];
  if (command === undefined) return false;
  const refusal = refusalWithoutPlan(run, command);
  if (refusal === undefined) return applyDeferred(run);
  run.state.deferred?.shift();
  const text = undecidedText(refusal.steps);
  warn(run.state, `A repair that had waited for the run to stop was not applied. ${text}`);
  return true;
}

/**
 * Retries a child run because its parent was repaired, with the answers that the parent's repair has stored. If no plan has asked the
 * child's questions, it ends with its old failure, and the parent's next repair asks them.
 *
 * @param isRepeated the parent has given the child another input
 */
export function retryForParent(run: RunDraft, isRepeated: boolean): void {
  const { state } = run;
  const isAll = isRepeated || state.repeat !== undefined;
  const command = { kind: "retried", instructions: state.answers } as const;
  const refusal = state.isClosed === true && !state.plan && refusalWithoutPlan(run, command);
  if (refusal) {
    // The child's results are still from its earlier input, so the parent's next repair must reset them.
    if (isAll) state.repeat = "cancelled";
    return warn(state, `This run has refused the retry of its parent. ${refusal.message}`);
  }
  if (isAll) return repeat(run);
  try {
    repairGraph(run, command);
  } catch (error) {
    if (error instanceof RefusedChange)
      warn(state, `This run has refused the retry of its parent. ${error.message}`);
    else if (!(error instanceof UnchangedRun)) throw error;
  }
}

function refusalWithoutPlan(run: RunDraft, command: Repair): ReturnType<typeof unplannedRefusal> {
  // A run with unfinished compensations only finishes those.
  if (run.facts.dialect.isRepairPlain || hasLeftovers(run.state)) return undefined;
  return unplannedRefusal(surveyGraph(run, command), run.state);
}
