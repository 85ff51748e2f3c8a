/**
 * Lists the unresolved steps when a run ends or its history is discarded: the steps with a compensation whose effects may remain, although
 * the run does not want them. It needs only the records, so no effect is forgotten even if no worker could clean up, as after a forced
 * cancel. It also settles the run's final error, and what happens to unread signals.
 */
import { forgetAnswers, withoutGone } from "../../repair-rules/domain/survey.ts";
import { stepsNotRun, unresolvedSteps } from "@baton/sdk/internal";

import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { COMPENSATION_FAILED } from "../../graphs/domain/compensate.ts";
import type { RunEnd } from "../../runs/domain/decision.ts";
import {
  setUnresolved,
  shortened,
  stepsText,
  unresolvedText,
  warn,
  type UnresolvedStep,
  type WarningTopic,
} from "../../runs/domain/unresolved.ts";
import { adviceFor, adviceForUndeclared } from "./advice.ts";
import type { FunctionDraft } from "./function-draft.ts";
import {
  compensationOf,
  FAILURE,
  isInDoubt,
  jobKeyOf,
  OUTPUT,
  resetsOf,
  stepsKeptAhead,
  stepsOf,
  STOP,
  unreachedEffects,
  type RecordedStep,
  type StepRecord,
} from "./history.ts";
import { canReplay } from "./older-form.ts";
import { returnSignals } from "./signals.ts";
import { accountForMessages } from "./unread-messages.ts";

const NO_PROBLEM_REPORTED =
  "It was cancelled, or the step is in doubt and its code no longer declares it idempotent.";

/** The topic of the warning about steps that a stop has kept from running. A repair lets the function reach them again. */
export const NOT_RUN: WarningTopic = { name: "steps_not_run" };
const CLEANUP_ADVICE = "Wrap the steps that must run after a stop in ctx.cleanup.";

/** Completes a decision that has set `closing`. @param stored the history before this decision */
export function listUnresolved(run: FunctionDraft, stored: readonly StepRecord[]): void {
  const { state, own, facts, closing, end } = run;
  if (closing === undefined) return;
  // The records of this decision are not written yet, but they count: one may be the late success of a cancelled call.
  const added = (closing.discarded ?? run.records).map((record, index) => ({
    ...record,
    ...{ number: stored.length + index + 1, atMs: facts.nowMs },
  }));
  const records = [...stored, ...added];
  const steps = stepsOf(records);
  const isDurable = records.some(({ rules }) => rules === "durable");
  const unresolved = unresolvedIn(run, records, steps, { isKept: closing.isKept, isDurable });
  unresolved.push(...notRunIn(run, steps, unresolved));
  warnOfRefusedNext(run, steps);
  if (!isDurable) warnOfLateRequests(run, steps);
  if (closing.isKept) warnOfBypassed(run, records, steps);
  const unread = (closing.unread ?? []).flatMap((name) => steps.get(name) ?? []);
  // Without an end, the run begins a new generation, which gets the unread signals.
  if (end === undefined) returnSignals(run, unread);
  if (state.mailbox !== undefined) accountForMessages(run, steps, closing);
  if (end === undefined) {
    // The records are about to be archived, so the list moves to the run's state. No replay can reach these steps to undo them.
    const earlier = withoutGone(unresolved, state).map((one) => {
      return { ...one, step: `${one.step} (generation ${run.generation})`, canUndo: false };
    });
    setUnresolved(state, [...(own.carried ?? []), ...earlier]);
    if (
      state.unresolvedCount !== undefined &&
      state.unresolvedCount > (state.unresolved?.length ?? 0)
    )
      warn(state, "More steps of earlier generations are unresolved than the run can list.");
    own.carried = state.unresolved;
    forgetAnswers(state);
    return;
  }
  own.isDurable ||= isDurable || undefined;
  setUnresolved(state, [...unresolved, ...(own.carried ?? [])]);
  const { state: outcome, error } = causeOf(run, end, steps.get(FAILURE));
  own.ended = { state: outcome, error: error && { code: error.code, message: error.message } };
  if (end.state === "succeeded") {
    // A run loses its output when an operator reopens it for an unresolved step. `endAgain` restores it from this marker.
    if (state.unresolvedCount !== undefined && !steps.has(OUTPUT))
      run.append({ name: OUTPUT, kind: "step", state: "succeeded", output: end.output });
    return;
  }
  // The run has the code `compensation_failed` only while a failed compensation is unresolved. Once an operator has settled the last one,
  // the run shows its original outcome again.
  if (unresolved.every(({ reason }) => reason !== COMPENSATION_FAILED))
    return void (run.end = { ...end, state: outcome, error, failedStep: failedStepIn(steps) });
  const isKnown = end.error?.code === COMPENSATION_FAILED;
  const message = `${unresolvedText(state)} ${isKnown ? "" : "The run ended because: "}${end.error?.message}`;
  run.end = {
    ...end,
    error: { ...end.error, code: COMPENSATION_FAILED, message },
    failedStep: null,
  };
}

/** The step whose error the function has thrown. Unknown if the worker has recorded no causes, as those of early releases. */
function failedStepIn(steps: ReadonlyMap<string, RecordedStep>): RunEnd["failedStep"] {
  if (steps.has(STOP)) return null;
  const { target = "", output = "null" } = steps.get(FAILURE) ?? {};
  const summary = readJson(output);
  const causes: unknown = isJsonObject(summary) && summary["causes"];
  if (!Array.isArray(causes)) return undefined;
  // Without a cause, the target is only the last failure that the code has caught, and did not fail the run.
  const step = causes[0] === target ? steps.get(target) : undefined;
  if (step === undefined) return null;
  return { name: step.name, child: step.kind === "workflow" ? step.workId : undefined };
}

/**
 * Warns of effects that a repair has discarded, and that the function has bypassed since. Steps with a compensation need no warning,
 * because they are listed as unresolved.
 */
function warnOfBypassed(
  { state }: FunctionDraft,
  records: readonly StepRecord[],
  steps: ReadonlyMap<string, RecordedStep>,
): void {
  const names = unreachedEffects(steps, resetsOf(records)).flatMap((one) =>
    one.isUndoable === true ? [] : one.name,
  );
  if (names.length > 0)
    warn(
      state,
      `After a repair, the function has not come back to these steps, whose effects may remain: ${names.join(", ")}.`,
    );
}

/**
 * Warns of steps in doubt that were undone by their keys in a run of the older form, which releases up to 0.5 have begun. There,
 * `byKey` does not say whether it has blocked the key, so a late request can still take effect.
 */
function warnOfLateRequests(
  { state }: FunctionDraft,
  steps: ReadonlyMap<string, RecordedStep>,
): void {
  for (const [name, step] of steps) {
    const isUndone = steps.get(compensationOf(name))?.state === "succeeded";
    if (isUndone && isInDoubt(step) && !steps.has(`${name}.recover`))
      warn(
        state,
        `Step ${name} was undone by its key, without a result. Unless the compensation has blocked the idempotency key, a late request can still take effect.`,
      );
  }
}

/** How the run would have ended without failed compensations. */
function causeOf(
  { own }: FunctionDraft,
  end: RunEnd,
  failure: RecordedStep | undefined,
): Omit<RunEnd, "output"> {
  const summary = readJson(failure?.output ?? "null");
  if (end.error?.code !== COMPENSATION_FAILED || !isJsonObject(summary)) return end;
  const { code, message } = isJsonObject(summary["error"]) ? summary["error"] : {};
  if (typeof code === "string" && typeof message === "string")
    return { state: "failed", error: { code, message } };
  return own.stop === undefined ? end : { state: own.stop.state, error: own.stop.error };
}

/**
 * The unresolved steps as operators see them: each with its key, its error, advice, and whether an undo can work.
 *
 * @param isKept the function has succeeded, and wants the effects of its succeeded steps
 */
function unresolvedIn(
  run: FunctionDraft,
  records: readonly StepRecord[],
  steps: ReadonlyMap<string, RecordedStep>,
  { isKept, isDurable }: { readonly isKept: boolean; readonly isDurable: boolean },
): UnresolvedStep[] {
  const { hasCleanedUp, lastUndo } = run.own;
  const keptAhead: ReadonlySet<StepRecord> = stepsKeptAhead(steps);
  const isReplayable = isDurable || canReplay(run.own, steps);
  const all = unresolvedSteps<StepRecord>(steps, resetsOf(records), isKept);
  return all.map(({ step, reason, undo, recovery }) => {
    const { name, state, round } = step;
    const hasUndoBegun = (undo ?? recovery) !== undefined;
    const hasResult = state === "succeeded" || recovery?.state === "succeeded";
    // The compensation needs a result. Only a second attempt could give one, and that could repeat the effect.
    const mustNotRun = !hasResult && step.isIdempotent === false && step.isUndoneByKey !== true;
    // A compensation is known only to code that has reached its step. If a retry has kept the step's result and the worker has cleaned up
    // without it, then the retry ended earlier, and so would each replay for an undo. The operator would be offered an undo that never
    // refunds anything.
    const isPassedOver =
      isDurable && hasCleanedUp === true && state === "succeeded" && keptAhead.has(step);
    const isReachable = hasUndoBegun || (state !== "reset" && !isPassedOver);
    // An operator's undo has ended without running anything. The entry says why, or it would look as if the undo had been ignored.
    const isUndoIdle = lastUndo?.step === name && !hasRun(undo) && !hasRun(recovery);
    return {
      step: name,
      reason,
      idempotencyKey: jobKeyOf(step) ?? run.keyOf(name, round, steps),
      message: isUndoIdle
        ? `The undo has run no compensation. ${lastUndo.problem ?? NO_PROBLEM_REPORTED}`
        : (undo?.error ?? recovery?.error ?? step.error)?.message,
      advice:
        step.isIdempotent === undefined
          ? adviceForUndeclared(step, { undo, recovery, isKept })
          : adviceFor(step, { undo, recovery, isKept }),
      canUndo: isReplayable && isReachable && !(mustNotRun && isDurable),
    };
  });
}

/**
 * The steps that the function has asked for in a plain `finally` or `catch` block after a stop, and warns of them. A person must decide
 * whether their work is needed, as the release of a lock is.
 *
 * @param listed their names are taken, because operators address an entry by its name
 */
function notRunIn(
  { state, own }: FunctionDraft,
  steps: ReadonlyMap<string, RecordedStep>,
  listed: readonly UnresolvedStep[],
): UnresolvedStep[] {
  const entries = stepsNotRun(steps.get(FAILURE)?.output).map((name): UnresolvedStep => {
    const message = `The function asked for it while it was unwinding after a stop. Do its work by hand if it is needed. ${CLEANUP_ADVICE}`;
    return { step: shortened(name), reason: "not_run", message, canUndo: false };
  });
  if (entries.length === 0) return [];
  const text = `${CLEANUP_ADVICE} The function asked for these steps while it was unwinding, and they did not run: ${stepsText(entries)}.`;
  warn(state, text, NOT_RUN);
  const taken = new Set([...listed.map(({ step }) => step), ...(own.dismissed ?? [])]);
  return entries.filter(({ step }) => !taken.has(step));
}

/** Names the step that a stop has refused first. It is usually the ordinary next step, so it is not listed as work for a person. */
function warnOfRefusedNext(
  { state }: FunctionDraft,
  steps: ReadonlyMap<string, RecordedStep>,
): void {
  const summary = readJson(steps.get(FAILURE)?.output ?? "null");
  const name = isJsonObject(summary) ? summary["refusedNext"] : undefined;
  if (typeof name !== "string") return;
  const text = `The run was stopped, so the step ${shortened(name)} and those after it did not run. ${CLEANUP_ADVICE}`;
  warn(state, text, NOT_RUN);
}

function hasRun(step: StepRecord | undefined): boolean {
  return step !== undefined && step.state !== "reset";
}
