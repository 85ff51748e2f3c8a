/**
 * Carries out the plan of a function's repair. The history only grows, so a step is discarded by appending a `reset` record. That record
 * carries the step's round, from which its idempotency key is made: the same round gives the same key, and the next round a new one. A
 * step that keeps its key also keeps its job, child run, signal or approval, so that the replay does not ask for them twice.
 *
 * repairs.ts also uses `reset`, `accept` and `recordResult` without a plan: for skips, undos, unfinished compensations and paused runs.
 */
import { ACCEPTED } from "@baton/sdk/internal";

import { RUN_STATE_CHARACTERS_MAX } from "../../../base/limits.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { setUnresolved, withdrawWarnings } from "../../runs/domain/unresolved.ts";
import { causesOf } from "./affected-steps.ts";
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
  type RecordedStep,
} from "./history.ts";
import type { RepairPlan } from "./repair-plan.ts";
import { restoreSignals } from "./signals.ts";
import { doubtedMessages } from "./unread-messages.ts";
import { keepDecision } from "./waits.ts";

/** The steps about which a plan lacks a decision, with the keys under which they ran. */
export function questionsOf(
  plan: RepairPlan,
  keyOf: FunctionDraft["keyOf"],
): readonly PlannedStep[] {
  return plan.undecided.map((step) => ({
    ...{ step: step.name, action: "decide", isNewKey: false },
    ...{ danger: plan.dangers.get(step), hasSucceeded: isDone(step) },
    idempotencyKey: usedKeyOf(step, keyOf),
  }));
}

/** The idempotency key under which an operator can look a step up at its service. A child run and a random value have none. */
export function usedKeyOf(step: RecordedStep, keyOf: FunctionDraft["keyOf"]): string | undefined {
  return step.kind === "workflow" || isValue(step)
    ? undefined
    : (jobKeyOf(step) ?? keyOf(step.name, step.round));
}

/** Discards the records that the plan names, and lists each step in `run.plan`. @throws RefusedChange */
export function resetSteps(
  run: FunctionDraft,
  plan: RepairPlan,
  rerun: RecordedStep | undefined,
): void {
  const { steps, undone, discarded, decisions } = plan;
  const causes = causesOf(run.facts.steps);
  const predecessors = predecessorsOf(steps, run.own.isDurable === true ? discarded : undefined);
  if (run.own.isOutdated && (run.own.isDurable || run.facts.steps.has(INPUT)))
    run.tell({ name: INPUT, kind: "step", state: "reset" });
  const spent = plan.spentNumbers();
  run.own.isOutdated = undefined;
  if (rerun !== undefined) run.own.decisions = undefined;
  keepEffects(run, plan);
  for (const step of discarded) {
    const { answer } = decisions.get(step) ?? {};
    // A step that has happened keeps its record. An unanswered question gets here only in a dry run, which lists it as a question.
    if (answer === undefined ? plan.dangers.has(step) : answer === "happened" && !isValue(step))
      continue;
    const isUndo = step.compensates !== undefined;
    // A finished compensation gets a new key too. If the repeated charge must be refunded as well, its service would otherwise answer with
    // the first refund, and keep the money.
    const isNewKey =
      plan.hasNewKey(step) ||
      (isUndo && isDone(step)) ||
      (isValue(step) && answer === undefined && spent.has(step.number));
    const isRepeated = (plan.isRerun(step) || answer === "again") && !undone.has(step);
    if (isRepeated && (isNewKey || step.isIdempotent === false)) carryDoubt(run, step);
    const known = isUndo ? step : { ...step, isInDoubt: plan.staysInDoubt(step) };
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
  for (const text of plan.warnings()) warnOfRepair(run.state, text);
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

/** Records what an operator says has happened. */
function keepEffects(run: FunctionDraft, { decisions, dangers, discarded }: RepairPlan): void {
  for (const [step, { answer, result: output }] of decisions) {
    if (answer !== "happened" || (isValue(step) && discarded.has(step))) continue;
    const { name } = step;
    run.plan.push({ step: name, action: "keep", isNewKey: false });
    if (dangers.get(step) === "reaction") accept(run, name, FAILURE);
    if (!isDone(step) || output !== undefined) recordResult(run, step, output);
  }
  // Workers expect the code to reach at once what is recorded after the last reset, and pause the run otherwise. So a reset must follow the
  // given results. `resetSteps` usually appends one next, for `(failure)`, `(stop)` or a step that runs again. This one only matters in a
  // repair that discards nothing else.
  if (decisions.size > 0 && !run.facts.steps.has(FAILURE))
    run.tell({ name: FAILURE, kind: "failure", state: "reset" });
}

/**
 * Records a step as succeeded, with the result that an operator has given. The caller must append a reset after it, as `keepEffects` does.
 */
export function recordResult(
  run: FunctionDraft,
  step: RecordedStep,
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
      warnOfRepair(
        run.state,
        `Step ${name} was in doubt and is repeated, so it may take effect twice.`,
      );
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
  if (isNewKey) run.forgetWork(name);
  else if (compensates === undefined || name === compensationOf(compensates)) run.keepWork(step);
}
