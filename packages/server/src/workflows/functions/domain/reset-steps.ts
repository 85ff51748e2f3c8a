/**
 * Carries out the plan of a function's repair. The history only grows, so a step is discarded by appending a `reset` record. That record
 * carries the step's round, from which its idempotency key is made: the same round gives the same key, and the next round a new one. A
 * step that keeps its key also keeps its job, child run, signal or approval, so that the replay does not ask for them twice.
 *
 * repairs.ts also uses `reset`, `accept` and `recordResult` without a plan: for skips, undos, unfinished compensations and paused runs.
 */
import { ACCEPTED, HELD } from "@baton/sdk/internal";

import { RUN_STATE_CHARACTERS_MAX } from "../../../base/limits.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { isGone, repeats } from "../../repair-rules/domain/survey.ts";
import { setUnresolved, warn, withdrawWarnings } from "../../runs/domain/unresolved.ts";
import type { FunctionDraft } from "./function-draft.ts";
import {
  compensationOf,
  FAILURE,
  INPUT,
  isAction,
  isDone,
  isInDoubt,
  isMarker,
  isUnsettled,
  isValue,
  jobKeyOf,
  MARKERS_OF_ENDS,
  unreachedEffects,
  type RecordedStep,
} from "./history.ts";
import { causesOf, type RepairPlan } from "./repair-plan.ts";
import { restoreSignals } from "./signals.ts";
import { doubtedMessages } from "./unread-messages.ts";
import { keepDecision } from "./waits.ts";

/** Discards the records that the plan names, and lists each step in `run.plan`. @throws RefusedChange */
export function resetSteps(
  run: FunctionDraft,
  plan: RepairPlan,
  rerun: RecordedStep | undefined,
): void {
  const { steps, undone, discarded, instructions } = plan;
  const causes = causesOf(run.facts.steps);
  const predecessors = predecessorsOf(steps, run.own.isDurable === true ? discarded : undefined);
  if (run.own.isOutdated && (run.own.isDurable || run.facts.steps.has(INPUT)))
    run.tell({ name: INPUT, kind: "step", state: "reset" });
  run.own.isOutdated = undefined;
  if (rerun !== undefined) run.own.decisions = undefined;
  keepEffects(run, plan);
  for (const step of discarded) {
    const { answer } = instructions.get(step.name) ?? {};
    const isUndo = step.compensates !== undefined;
    // A finished compensation gets a new key too. If the repeated charge must be refunded as well, its service would otherwise answer with
    // the first refund, and keep the money.
    const isNewKey =
      plan.hasNewKey(step) ||
      (isUndo && isDone(step)) ||
      (isValue(step) && answer === undefined && plan.isSpent(step));
    const isRepeated = answer === "again" && !undone.has(step);
    if (isRepeated && (isNewKey || step.isIdempotent === false)) carryDoubt(run, step);
    const known = isUndo ? step : { ...step, isInDoubt: plan.isInDoubt(step) && !isGone(answer) };
    reset(run, known, isNewKey, predecessors.get(step.after ?? 0));
    if (isUndo || isMarker(step.name) || step.kind === "race") continue;
    // An approval's decision is kept for an identical request, so that the approver is not asked twice. It is not kept in a rerun, if the
    // step gets a new key, or if its rejection has ended the function. A kept rejection would fail every retry in the same way.
    const isDecided = step.decision !== undefined && !isNewKey && !causes.has(step.name);
    if (step.decision)
      run.own.decisions &&= run.own.decisions.filter(({ name }) => name !== step.name);
    if (isDecided && rerun === undefined) keepDecision(run, step);
    const isKept = isDecided || (step.output !== undefined && !isNewKey);
    const hasKey = ["step", "task", "send", "ask"].includes(step.kind);
    const round = (step.round ?? 0) + (isNewKey ? 1 : 0);
    run.plan.push({
      ...{ step: step.name, action: isKept && !hasKey ? "redeliver" : "run", isNewKey },
      idempotencyKey: hasKey
        ? ((isNewKey ? undefined : jobKeyOf(step)) ?? run.keyOf(step.name, round))
        : undefined,
    });
  }
  holdSteps(run, plan);
  // An earlier repair has discarded these steps, and they were undone before the function came back to them. They need new keys, or a
  // refunded charge would be answered with its old success.
  for (const { name, compensates = "", state, isDismissed } of discarded) {
    const earlier = name === compensationOf(compensates) && run.facts.resets.get(compensates);
    if (earlier && isDone({ state }) && !isDismissed && !run.facts.steps.has(compensates))
      reset(run, earlier, true);
  }
  restoreSignals(run, steps, discarded, rerun);
  if (JSON.stringify(run.state).length > RUN_STATE_CHARACTERS_MAX * 0.9)
    throw new RefusedChange(
      "The run has received more signals than it can buffer again. Restart it, and send them again.",
    );
  // The function gets those messages again, except that of a wait which is rerun.
  if (rerun?.kind !== "signal") withdrawWarnings(run.state, doubtedMessages(run));
}

/** Records what an operator says of the steps without a result. */
function keepEffects(run: FunctionDraft, plan: RepairPlan): void {
  const { steps, resets } = run.facts;
  for (const step of plan.steps.filter((one) => plan.isConfirmed(one))) {
    run.plan.push({ step: step.name, action: "keep", isNewKey: false });
    recordResult(run, step, plan.instructions.get(step.name)?.result);
  }
  // An earlier repair has discarded these steps, and the function has not come back to them.
  const open = new Set(unreachedEffects(steps, resets));
  for (const earlier of resets.values()) {
    const instruction = steps.has(earlier.name) ? undefined : plan.instructions.get(earlier.name);
    const { answer, result, isNewKey = false } = instruction ?? {};
    if (isNewKey || (open.has(earlier) && isGone(answer))) {
      reset(run, { ...earlier, isInDoubt: false }, isNewKey);
      run.plan.push({ step: earlier.name, action: "run", isNewKey });
    } else if (
      answer !== undefined &&
      !repeats(answer) &&
      open.has(earlier) &&
      earlier.kind !== "workflow"
    )
      recordResult(run, { ...earlier, target: undefined, after: earlier.number }, result);
  }
  // Workers expect the code to reach at once what is recorded after the last reset, and pause the run otherwise. So a reset must follow the
  // given results. `resetSteps` usually appends one next, for `(failure)`, `(stop)` or a step that runs again. This one only matters in a
  // repair that discards nothing else.
  if (plan.instructions.size > 0 && !steps.has(FAILURE))
    run.tell({ name: FAILURE, kind: "failure", state: "reset" });
}

/** Holds the affected steps whose effects stand, see held-steps.ts. */
function holdSteps(run: FunctionDraft, plan: RepairPlan): void {
  for (const step of plan.steps.filter(isAction)) {
    const { name } = step;
    const { answer, children, isNewKey } = plan.instructions.get(name) ?? {};
    const keepsRecord = plan.stands(step) || plan.isConfirmed(step);
    // A call that goes on in its child gets the results that stand there.
    const keepsChild =
      step.kind === "workflow" &&
      step.workId !== undefined &&
      plan.discarded.has(step) &&
      !isNewKey &&
      !plan.undone.has(step);
    if (!keepsRecord && !keepsChild) continue;
    // The function need not come back to a step of a `catch` or `finally` block.
    if (plan.isLate(step)) accept(run, name, FAILURE);
    if (answer === "keep" || (children === undefined && repeats(answer))) release(run, name);
    else if (plan.isFollower(step))
      run.tell({ name: HELD + name, kind: "step", state: "succeeded" });
  }
}

/** Lets the function have the result of a held step without a question. */
export function release(run: FunctionDraft, name: string): void {
  if (run.facts.steps.has(HELD + name))
    run.tell({ name: HELD + name, kind: "step", state: "reset" });
}

/**
 * Records a step as succeeded, with the result that an operator has given. The caller must append a reset after it, as `keepEffects` does.
 */
export function recordResult(
  run: FunctionDraft,
  step: Omit<RecordedStep, "startedMs">,
  output: string | undefined,
): void {
  const { name, kind, target, after, key, workId, isUndoable, isUndoneByKey, isIdempotent } = step;
  run.forgetWork(name);
  run.tell({ name, kind, state: "reset", round: step.round });
  const declared = { isUndoable, isUndoneByKey, isIdempotent, isCleanUp: step.isCleanUp };
  run.tell({
    name,
    kind,
    target,
    after,
    key,
    workId,
    ...declared,
    isDecided: true,
    state: "succeeded",
    output,
  });
}

/**
 * Lets the function go on without coming back to a step whose effect stays. Otherwise its worker would pause the run.
 *
 * @param target absent: the permission lasts only until the next repair
 */
export function accept(run: FunctionDraft, name: string, target?: typeof FAILURE): void {
  run.tell({ name: ACCEPTED + name, target, kind: "step", state: "succeeded" });
}

/**
 * By record number, the names of the steps after which a retry is expected to go on as before. A reset names such a step, so that a worker
 * notices if the code no longer comes to the effect that followed it. Timers and races are left out, because they can end differently.
 *
 * @param discarded given under the rules of `durable`, where races follow no record of their own, and a kept failure counts too
 */
function predecessorsOf(
  steps: readonly RecordedStep[],
  discarded: ReadonlySet<RecordedStep> | undefined,
): ReadonlyMap<number, string> {
  const predecessors = new Map([[0, "(start)"]]);
  for (const step of steps) {
    const { name, number, kind, state } = step;
    if (MARKERS_OF_ENDS.has(name)) break;
    const isPlace = discarded
      ? state === "succeeded" || !discarded.has(step)
      : state === "succeeded" && kind !== "race" && kind !== "sleep";
    if (isPlace) predecessors.set(number, name);
  }
  return predecessors;
}

/**
 * A step in doubt is repeated, so its first execution may have left an effect that the run no longer tracks. With a compensation it is
 * listed as unresolved under its old key. Without one, the run gets a warning if the step is not idempotent.
 */
function carryDoubt(run: FunctionDraft, step: RecordedStep): void {
  const { name, round = 0, isUndoable, error } = step;
  if (!isInDoubt(step) || run.facts.steps.has(compensationOf(name))) return;
  if (isUndoable !== true) {
    if (step.isIdempotent === false)
      warn(run.state, `Step ${name} was in doubt and is repeated, so it may take effect twice.`);
    return;
  }
  const idempotencyKey = jobKeyOf(step) ?? run.keyOf(name, round);
  const left = { step: `${name} (${idempotencyKey})`, idempotencyKey, message: error?.message };
  setUnresolved(run.state, [
    ...(run.own.carried ?? []).filter((one) => one.step !== left.step),
    { ...left, reason: "in_doubt", canUndo: false },
  ]);
  run.own.carried = run.state.unresolved;
}

/**
 * Appends the record that discards a step.
 *
 * @param isNewKey the step must repeat its effect, so it gets a new idempotency key
 * @param predecessor the name of the step that it has followed
 */
export function reset(
  run: FunctionDraft,
  step: Omit<RecordedStep, "startedMs">,
  isNewKey: boolean,
  predecessor?: string,
): void {
  const {
    name,
    kind,
    state,
    isUndoable,
    isIdempotent,
    isUndoneByKey,
    compensates,
    round = 0,
  } = step;
  // Under the same key, the step's effect may remain. The reset records that, so that the effect can be undone or reported if the function
  // never comes back to it.
  const hasEffect = isAction(step) && !isNewKey && (state === "succeeded" || isInDoubt(step));
  run.tell({
    ...{ name, kind, state: "reset", round: isNewKey ? round + 1 : round },
    ...(hasEffect && { isInDoubt: true, key: jobKeyOf(step), target: predecessor }),
    ...(hasEffect && { isUndoable, isIdempotent, isUndoneByKey }),
    // The reset of an unfinished compensation names its step, so that `owedCompensations` still finds it if the run ends before it begins
    // again. Otherwise a retry could go on with a charge that may have been refunded.
    ...(compensates && (!isDone(step) || isUnsettled(step)) && { compensates }),
    ...(isValue(step) && !isNewKey && { output: step.output }),
  });
  if (run.facts.steps.has(ACCEPTED + name))
    run.tell({ name: ACCEPTED + name, kind: "step", state: "reset" });
  release(run, name);
  if (isNewKey) run.forgetWork(name);
  else if (compensates === undefined || name === compensationOf(compensates)) run.keepWork(step);
}
