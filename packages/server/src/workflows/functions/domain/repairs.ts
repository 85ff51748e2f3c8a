/**
 * Carries out what operators do to the steps of a durable function: retry, rerun, skip, redrive, undo and dismiss. This file refuses the
 * repairs that the run's state does not allow. repair-plan.ts then decides which records to discard, and
 * reset-steps.ts writes that. The worker replays the function, and runs each step whose record is gone. docs/troubleshooting.md has the
 * rules.
 *
 * A child function is also repaired here without an operator's command of its own, when its parent is repaired (`retryForParent`).
 */
import { AppError } from "../../../base/errors.ts";
import { RefusedChange, UnchangedRun } from "../../runs/domain/decision.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import {
  forgetAnswers,
  forgetReactions,
  isGone,
  unplannedRefusal,
} from "../../repair-rules/domain/survey.ts";
import { surveyFunction } from "./function-survey.ts";
import { continuePaused } from "./held-steps.ts";
import { setUnresolved, warn, type UnresolvedStep } from "../../runs/domain/unresolved.ts";
import { abort, endAgain, revive, stop, recordStop } from "./endings.ts";
import type { FunctionDraft, FunctionFacts } from "./function-draft.ts";
import { waitsOf } from "./function-state.ts";
import {
  stepsKeptAhead,
  compensationOf,
  inOrder,
  isInDoubt,
  FAILURE,
  isDone,
  isFinal,
  isMarker,
  isUnsettled,
  owedCompensations,
  STOP,
  TOO_LARGE,
  type RecordedStep,
} from "./history.ts";
import { canReplay } from "./older-form.ts";
import { RepairPlan, type RepairRequest } from "./repair-plan.ts";
import { reset, resetSteps } from "./reset-steps.ts";
import { hasForwardedMessage } from "./signals.ts";
import { FUNCTION_NAME } from "../../definitions/domain/program.ts";

/**
 * Error codes that point to a bug in the function's own code. After a deployment has fixed it, a retry is useful although it repeats no
 * step.
 */
const CODES_OF_BUGS =
  /^(Type|Reference|Range|Syntax|Attribute|Name|UnboundLocal|Key|Index|Import|ModuleNotFound|Recursion)Error$|^(function_stalled|invalid_argument)$/;

/** Applies a retry, rerun, skip or redrive. @throws RefusedChange, UnchangedRun; AppError step_not_found */
export function repair(run: FunctionDraft, command: Repair): void {
  const { state } = run;
  const undone = command.kind === "skipped" ? undoneByHand(run, command.name) : undefined;
  if (undone !== undefined) return resolve(run, { name: undone, action: "skip" });
  const named = namedStep(run, command);
  if (command.kind === "skipped" && named !== undefined && isDone(named)) throw new UnchangedRun();
  if (state.isClosed !== true) return repairLive(run, command, named);
  if (command.kind === "rerun" && command.input !== undefined)
    throw new RefusedChange(
      "The steps of a function take no other input. Restart the run instead.",
    );
  if (state.ending === undefined && command.kind !== "rerun") {
    if (command.kind === "retried") throw new UnchangedRun();
    throw new RefusedChange("The run has succeeded. Rerun the step instead.");
  }
  const steps = inOrder(run.facts.steps);
  const isUndone = steps.some(({ compensates }) => compensates !== undefined);
  // The operator has asked for one job, but going on would also repeat the undone steps, or overrule a cancel.
  if (command.kind === "redriven" && (isUndone || state.ending?.state === "cancelled"))
    throw new RefusedChange(
      `The run ${isUndone ? "has undone its steps" : "was cancelled"}. Retry it instead.`,
    );
  const { ending } = state;
  const leftovers = leftoversOf(run.facts);
  if (leftovers.length === 0) requireRepairable(run);
  revive(run);
  if (leftovers.length > 0) finishCompensations(run, leftovers, command, named);
  else {
    const { kind, instructions } = command;
    planAndReset(run, { [kind]: named, instructions, hasSucceeded: ending === undefined });
  }
  if (command.kind === "retried") requireProgress(run, steps, ending?.error?.code);
  if (command.kind !== "skipped" || named === undefined) return;
  const { name, kind, target, after, compensates, isUndoable } = named;
  if (!run.records.some((record) => record.name === name)) reset(run, named, false);
  run.tell({ name, kind, target, after, compensates, isUndoable, state: "skipped" });
}

/**
 * Retries a child run because its parent was repaired, with the answers that the parent's repair has stored. If no plan has asked the
 * child's questions, it ends with its old failure and a warning, and the parent's next repair asks them.
 *
 * @param isAll the parent has given it another input, so none of its records holds
 */
export function retryForParent(run: FunctionDraft, isAll: boolean): void {
  const { isClosed, ending, plan, answers } = run.state;
  const survey = plan === undefined ? surveyFunction(run.facts, run.state, {}) : undefined;
  run.own.isOutdated ||= isAll;
  if (isClosed !== true && isAll) {
    const message = "Its parent has given the run another input while it ran. Retry the parent.";
    return stop(run, { state: "failed", error: { code: "change_refused", message } });
  }
  if (isClosed !== true || (ending === undefined && !isAll && plan !== "revisited")) return;
  const { signals } = run.state;
  try {
    const leftovers = leftoversOf(run.facts);
    const refusal = leftovers.length === 0 && survey && unplannedRefusal(survey, run.state);
    if (refusal) throw refusal;
    if (leftovers.length === 0) requireRepairable(run);
    revive(run);
    if (leftovers.length > 0) finishCompensations(run, leftovers, { kind: "retried" }, undefined);
    else planAndReset(run, { instructions: answers, hasSucceeded: ending === undefined });
  } catch (error) {
    if (!(error instanceof RefusedChange)) throw error;
    [run.records.length, run.state.signals, run.held] = [0, signals, []];
    warn(run.state, `This run has refused the retry of its parent. ${error.message}`);
    // The old failure has started the `onFailure` workflow already, which must not refund a second time.
    run.isEndedAgain = ending !== undefined;
    abort(
      run,
      ending ?? { state: "failed", error: { code: "change_refused", message: error.message } },
    );
  }
}

/**
 * Settles an unresolved step. `undo` reopens the run to run the step's compensation. `dismiss` says that the effect stays, and `skip` that
 * the operator has undone it by hand.
 *
 * @throws RefusedChange; AppError step_not_found
 */
export function resolve(
  run: FunctionDraft,
  { name, action }: { readonly name: string; readonly action: "undo" | "dismiss" | "skip" },
): void {
  const { state, own, facts } = run;
  const listed = state.unresolved?.find(({ step }) => step === name);
  if (listed === undefined)
    throw new AppError(
      "step_not_found",
      `The run has no unresolved step ${JSON.stringify(name)}.`,
      { name },
    );
  if (own.undoing !== undefined)
    throw new RefusedChange(`The run is undoing ${own.undoing}. Wait for its end.`);
  if (action === "undo" && !listed.canUndo) throw new RefusedChange(whyNoUndo(run, listed));
  if (action === "undo") requireRepeatable(facts.steps.get(compensationOf(name)));
  for (const step of facts.steps.values())
    // A compensation that had finished gets a new key, because its service would answer the old key without acting again.
    if (step.compensates === name && (!isDone(step) || isUnsettled(step)))
      reset(run, step, isDone(step));
  if (action === "undo") {
    // A worker that does not know `undo` must not go on with the function.
    if (state.ending !== undefined && !facts.steps.has(STOP) && !facts.steps.has(FAILURE))
      recordStop(run, state.ending);
    delete state.isClosed;
    delete state.isForced;
    delete own.lastUndo;
    return void Object.assign(own, { undoing: name, epoch: own.epoch + 1, seenRevision: 0 });
  }
  if (own.carried?.some(({ step }) => step === name) === true) {
    own.carried = own.carried.filter(({ step }) => step !== name);
    setUnresolved(state, own.carried);
  } else if (listed.reason === "not_run") {
    // A skipped compensation would count for the step if it ran after a retry.
    own.dismissed = [...(own.dismissed ?? []), name];
  } else {
    const dismissal = {
      kind: "step",
      state: "skipped",
      isDismissed: action === "dismiss",
    } as const;
    run.append({ ...dismissal, name: compensationOf(name), compensates: name });
  }
  if (state.isClosed === true) endAgain(run);
}

function whyNoUndo({ own, facts }: FunctionDraft, { step: name, reason }: UnresolvedStep): string {
  const step = facts.steps.get(name);
  if (reason === "not_run")
    return `Step ${name} has not run. Do its work by hand if it is needed, and dismiss it.`;
  if (step !== undefined && !canReplay(own, facts.steps))
    return `The run has begun in the older form of functions, so no worker can undo ${name}. Undo it by hand, and dismiss it with --answer reversed.`;
  if (step?.state === "succeeded")
    return `The retry ended before it came back to ${name}, so the code cannot reach that step's compensation. Retry the run again, or undo the step by hand and dismiss it with --answer reversed.`;
  return step?.isIdempotent === false
    ? `Only another attempt of ${name} could give its compensation a result, and it is not declared idempotent. Look its key up at the provider, undo it by hand, and dismiss it with --answer reversed.`
    : `The records of ${name} were discarded. Undo it by hand, and dismiss it with --answer reversed.`;
}

/**
 * Skipping `charge.compensate` says that the operator has refunded by hand. Returns the unresolved step that this settles, unless the run
 * must go on with further compensations.
 */
function undoneByHand({ state, facts }: FunctionDraft, name = ""): string | undefined {
  const undo = facts.steps.get(name);
  if (undo !== undefined && !isUnsettled(undo) && facts.steps.has(FAILURE)) return undefined;
  return state.unresolved?.find(({ step }) => compensationOf(step) === name)?.step;
}

/** Plans the repair and carries it out. @throws RefusedChange */
function planAndReset(run: FunctionDraft, request: RepairRequest): void {
  const { state, facts } = run;
  const hasLostSignal = (step: RecordedStep): boolean => hasForwardedMessage(run, step);
  const plan = new RepairPlan(facts, { ...request, hasLostSignal, isAll: run.own.isOutdated });
  plan.requireConsistent();
  resetSteps(run, plan, request.rerun);
  forgetAnswers(state);
  forgetReactions(state);
  // The function has caught the failure of these steps, so they keep their records. The facts count if a later repair discards them.
  const kept = plan.steps.filter((step) => !plan.discarded.has(step));
  const left = kept
    .flatMap(({ name }) => plan.instructions.get(name) ?? [])
    .filter(({ answer }) => isGone(answer));
  if (left.length > 0) state.answers = left;
}

/**
 * Refuses to run steps again while a child's compensations are unfinished, while it is unknown whether a compensation has worked, or when
 * the history is full.
 */
function requireRepairable({ facts, state, own }: FunctionDraft): void {
  if (facts.leftoverChildId !== undefined)
    throw new RefusedChange(
      `The child run ${facts.leftoverChildId} has unfinished compensations. Retry that run or skip them first.`,
    );
  const { name, compensates } = facts.steps.values().find(isUnsettled) ?? {};
  if (name !== undefined)
    throw new RefusedChange(
      `Baton cannot tell whether step ${compensates} has been undone, so it cannot choose between the old idempotency key and a new one. Undo or dismiss that step first, or skip ${name} if the step has no effect.`,
    );
  if ((own.stop ?? state.ending)?.error?.code === TOO_LARGE.code)
    throw new RefusedChange("The history of the run is full. Restart it instead.");
}

/** Refuses a retry that would only replay a caught failure, and the throw that has followed it. Newer code may not throw. */
function requireProgress(run: FunctionDraft, steps: readonly RecordedStep[], code = ""): void {
  const { steps: byName } = run.facts;
  const failed = steps.findLast(({ state, compensates }) => state === "failed" && !compensates);
  const hasThrown = byName.has(FAILURE) && !byName.has(STOP) && !CODES_OF_BUGS.test(code);
  // If the retry repeats no step, the same code throws the same error again, although the operator was told that the retry is accepted.
  // Where a deployment may have changed the code, the retry can help, so it only gets a warning.
  if (run.plan.length > 0 || failed === undefined || !hasThrown) return;
  if (run.facts.isSameCode !== true)
    return warn(
      run.state,
      `A retry has repeated no step: the function had caught the failure of ${failed.name}. To repeat that step, use rerun.`,
    );
  throw new RefusedChange(
    `A retry would repeat nothing: the function has caught the failure of ${failed.name}, and thrown an error without it as its cause. Retry with the decision to run that step again. Use rerun with ${FUNCTION_NAME} if the code has changed.`,
  );
}

function namedStep({ facts }: FunctionDraft, command: Repair): RecordedStep | undefined {
  if (command.kind !== "rerun" && command.kind !== "skipped") return undefined;
  const { name = "" } = command;
  if (name === FUNCTION_NAME && command.kind === "rerun") return undefined;
  const step = facts.steps.get(name);
  if (step !== undefined && !isMarker(name)) return step;
  throw new AppError("step_not_found", `The run has recorded no step ${JSON.stringify(name)}.`, {
    name,
  });
}

/**
 * Repairs a function that has not ended. Its code may have acted on every final record, so only a step that has not ended can be skipped.
 * A rerun is refused, because it would start a step a second time while the first execution runs.
 */
function repairLive(run: FunctionDraft, command: Repair, named: RecordedStep | undefined): void {
  // The transaction of every repair deletes the timer of the run's timeout. A live run keeps its deadline, so the timer is set again.
  const { timeoutAtMs: dueMs, ending } = run.state;
  if (dueMs !== undefined) run.timers.push({ step: 0, what: "run_timeout", dueMs });
  if (command.kind === "retried" && (ending === undefined || command.isAnswer === true)) {
    // A function that has thrown has no `ending` while it compensates. Its retry would be confirmed, and the run would fail all the same.
    if (run.facts.steps.has(FAILURE) && (command.decisions ?? []).length === 0)
      throw new RefusedChange(
        "The function is still stopping. Wait for its end, and retry it then.",
      );
    return continuePaused(run, command);
  }
  if (command.kind !== "skipped" || named === undefined || isFinal(named))
    throw new RefusedChange("The function has not ended. Wait for its end, or cancel it first.");
  const [step] = waitsOf(run.own).find(([, { name }]) => name === named.name) ?? [];
  if (step === undefined) return run.tell({ name: named.name, kind: named.kind, state: "skipped" });
  run.stopped.push(step);
  if (named.isUndoable === true) run.keepWork(named);
  run.settle(step, { state: "skipped", isInDoubt: named.kind === "task" || undefined });
}

/** Whether a compensation is a task with `idempotent: false` that is in doubt. Running it again could refund twice. */
function mayHaveRunOnce(
  undo: RecordedStep | undefined,
): undo is RecordedStep & { readonly kind: "task" } {
  const isUndo = undo?.kind === "task" && undo.name === compensationOf(undo.compensates ?? "");
  return isUndo && undo.isIdempotent === false && !isDone(undo) && isInDoubt(undo);
}

function requireRepeatable(undo: RecordedStep | undefined): void {
  if (mayHaveRunOnce(undo))
    throw new RefusedChange(
      `Step ${undo.name} may have taken effect, and is not idempotent. Skip it if it has, and otherwise rerun it.`,
    );
}

/** The names of the steps whose compensations are due or have begun, and are not complete. */
export function leftoversOf(facts: Pick<FunctionFacts, "steps" | "resets">): readonly string[] {
  const owed = owedCompensations(facts.steps, facts.resets).values();
  // A step that is kept ahead is no leftover until its compensation has begun. The function may have failed before it came back to that
  // step, and then no replay reaches the compensation. As a leftover, it would make every retry only compensate, and the run could never go
  // on.
  const keptAhead = stepsKeptAhead(facts.steps);
  const names = [
    ...inOrder(facts.steps).filter((one) => one.compensates !== undefined || !keptAhead.has(one)),
    ...owed,
  ].flatMap((step) => {
    const { name, state, isUndoable, compensates } = step;
    if (compensates !== undefined)
      return name === compensationOf(compensates) && !isDone(step) ? compensates : [];
    const isDue = state === "succeeded" && isUndoable === true && facts.steps.has(FAILURE);
    return isDue && !facts.steps.has(compensationOf(name)) ? name : [];
  });
  return [...new Set(names)];
}

/**
 * Repairs a run whose compensations are unfinished. The function fails again as it did, and runs only those compensations. No other step
 * runs, because it could take effect again before its first effect is undone.
 */
function finishCompensations(
  run: FunctionDraft,
  leftovers: readonly string[],
  command: Repair,
  named: RecordedStep | undefined,
): void {
  if (
    named !== undefined &&
    (named.compensates === undefined || (command.kind === "rerun" && isDone(named)))
  )
    throw new RefusedChange(
      "The run's compensations are not complete. Retry it, or skip those that fail.",
    );
  const { steps, resets } = run.facts;
  for (const step of steps.values()) {
    if (named === undefined) requireRepeatable(step);
    // A compensation that may have run and is not idempotent runs again only if the operator names it.
    const mayRun = step === named || !mayHaveRunOnce(step);
    if (step.compensates !== undefined && !isDone(step) && mayRun) reset(run, step, false);
  }
  for (const step of leftovers) {
    const name = compensationOf(step);
    const idempotencyKey = run.keyOf(name, resets.get(name)?.round);
    run.plan.push({ step, action: "compensate", idempotencyKey, isNewKey: false });
  }
  const { error } = steps.get(STOP) ?? {};
  if (error === undefined) return;
  run.state.ending = { state: error.code === "run_cancelled" ? "cancelled" : "failed", error };
  run.own.stop = run.state.ending;
}
