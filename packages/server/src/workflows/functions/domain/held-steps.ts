/**
 * A repair keeps the record of a step whose effect stands. If an earlier step runs again, it also holds the step with a marker. A worker
 * that comes to a held step pauses the run, so that an operator says whether the old result will do.
 *
 * Without the marker, a function whose charge was repeated would get the result of its old refund after a second failure, and would keep
 * the new charge.
 */
import { HELD } from "@baton/sdk/internal";

import { decisionFinder } from "../../repair-rules/domain/decisions.ts";
import { heldPause, readPause, type Pause } from "../../repair-rules/domain/retry-hint.ts";
import { repeats } from "../../repair-rules/domain/survey.ts";
import { RefusedChange, UnchangedRun } from "../../runs/domain/decision.ts";
import type { Retry } from "../../runs/domain/retry-plan.ts";
import type { FunctionDraft } from "./function-draft.ts";
import { FAILURE, isAction, isFinal, unreachedEffects } from "./history.ts";
import { accept, recordResult, release, reset } from "./reset-steps.ts";

/** The pause for a worker's mismatch. It notes the step about which an operator must decide. @param offer unchecked */
export function pauseFor(
  run: FunctionDraft,
  reason: string,
  offer: unknown,
  prefix: string,
): Pause {
  const pause = readPause(reason, offer, prefix);
  const { step } = pause.accept ?? {};
  const isHeld = step?.startsWith(HELD) === true;
  run.own.asked =
    step === undefined ? undefined : { step: isHeld ? step.slice(HELD.length) : step, isHeld };
  return isHeld ? heldPause(run.own.asked?.step ?? "", prefix) : pause;
}

/**
 * Whether a probe has come to a held step, about which the run does not ask yet. The code then fits again. Without a resume, the run would
 * keep the reason of its earlier pause, and no operator would learn of the question.
 */
export function hasReachedHeld({ own: { asked } }: FunctionDraft, offer: unknown): boolean {
  const { step = "" } = readPause("", offer, "").accept ?? {};
  return step.startsWith(HELD) && (asked?.isHeld !== true || step !== HELD + asked.step);
}

/**
 * Continues a run that has paused because its code has come to a held step, does not come back to an effect, or cannot read a given result.
 *
 * @throws RefusedChange, UnchangedRun
 */
export function continuePaused(run: FunctionDraft, { decisions = [] }: Retry): void {
  const { steps, resets, isMismatched } = run.facts;
  if (decisions.length === 0) throw new UnchangedRun();
  const find = decisionFinder(decisions);
  const { step: asked, isHeld: isAtHeld = false } = run.own.asked ?? {};
  const count = run.records.length;
  for (const step of [...unreachedEffects(steps, resets), ...steps.values().filter(isFinal)]) {
    const { name } = step;
    const { answer, result, step: given } = (isAction(step) && find(name)) || {};
    if (answer === undefined) continue;
    // `happened` is true of every held step. It lets the function reuse a result only if that was the question.
    const isOrder = answer === "keep" || (repeats(answer) && given === name);
    if (steps.has(HELD + name) && (isOrder || (isAtHeld && name === asked))) {
      if (repeats(answer)) reset(run, step, true);
      else release(run, name);
    } else if (repeats(answer) || (isAtHeld && given !== name)) continue;
    if (result !== undefined) replaceResult(run, name, result);
    // An accepted step is exempt from the worker's check for a changed list, which the question about a held step does not replace.
    else if (!repeats(answer) && !isAtHeld) accept(run, name);
    run.plan.push({
      step: name,
      action: repeats(answer) ? "run" : "keep",
      isNewKey: repeats(answer),
    });
  }
  // A child that goes on has no record yet.
  const { answer } = (isAtHeld && asked && !steps.has(asked) && find(asked)) || {};
  const call = answer && resets.get(asked ?? "");
  if (call && repeats(answer)) reset(run, call, true);
  else if (call) release(run, call.name);

  if (!isMismatched || resets.size === 0 || (run.records.length === count && run.plan.length === 0))
    throw new RefusedChange("The function has not ended, and waits for none of these decisions.");
  run.own.epoch += 1;
  [run.own.probe, run.own.asked, run.isResumed] = [undefined, undefined, true];
}

/** Corrects a result that an operator has given. Once a step has followed it, that step may have used the old result, so it is refused. */
function replaceResult(run: FunctionDraft, name: string, result: string): void {
  const { steps } = run.facts;
  const step = steps.get(name);
  if (step?.isDecided !== true || steps.values().some(({ after }) => after === step.number))
    throw new RefusedChange(
      `The result of ${name} cannot change: only one that was given in a retry can, until a step follows it.`,
    );
  recordResult(run, step, result);
  run.tell({ name: FAILURE, kind: "failure", state: "reset" });
}
