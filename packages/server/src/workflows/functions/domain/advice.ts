/**
 * Words the advice that is shown with an unresolved step: which declaration in the code would have let Baton settle the step by itself. It
 * is only text, and no decision depends on it.
 */
import { isFinal, isUnsettled, type RecordHead } from "./history.ts";

interface Aftermath {
  /** The step's compensation. */
  readonly undo: RecordHead | undefined;
  /** The attempt that was to get its result. */
  readonly recovery: RecordHead | undefined;
  /** The run has succeeded. */
  readonly isKept: boolean;
}

/** Baton's own codes, which no error of the step's code has caused. */
const WITHOUT_ERROR: ReadonlySet<string> = new Set([
  "timed_out",
  "worker_lost",
  "lost_too_often",
  "history_mismatch",
]);
const UNSTORABLE: ReadonlySet<string> = new Set(["invalid_result", "payload_too_large"]);

/** The advice for a step that declares whether it is idempotent, as the steps with a compensation of `durable` do. */
export function adviceFor(step: RecordHead, { undo, recovery, isKept }: Aftermath): string {
  if (isUnsettled(undo))
    return "byKey has run, but a late request can still take effect. Return { settled: true } from it once it has undone the effect or blocked the key.";
  if (undo?.state === "failed")
    return "A higher maxAttempts or a longer retry of the step lets its compensation outlast an outage.";
  // The step's declarations already allow a compensation or a recovery, so advice to declare more would be wrong.
  const wasDue = step.isUndoneByKey === true || (step.isIdempotent === true && !isFinal(recovery));
  if (step.state === "succeeded" || !isFinal(step) || undo !== undefined || (wasDue && !isKept))
    return "The run has ended without its compensation: by a forced cancel, before a retry came back to the step, or under code that no longer has the step with its compensate.";
  const { code = "worker_lost" } = recovery?.error ?? step.error ?? {};
  const hasThrown = step.state === "failed" && !WITHOUT_ERROR.has(code);
  // The advice names the error's code only where declaring it would have helped. A bare `Error` is too general to be fatal, and after
  // several attempts, an earlier one may be in doubt whatever the last error was.
  const fatal =
    code === "Error" || (step.attempts ?? 0) > 1
      ? "If a class of errors means that nothing happened, declare it in fatal. It settles no earlier attempt that has timed out."
      : `If ${code} means that nothing happened, declare it in fatal.`;
  const again =
    step.isIdempotent === true
      ? "A higher maxAttempts gives it more chances to get an answer."
      : "With idempotent: true, it would have run again under its key.";
  const sentences = UNSTORABLE.has(code)
    ? ["Return a result that can be stored."]
    : [...(hasThrown ? [fatal] : []), again];
  if (!isKept || step.state === "cancelled")
    sentences.push("With compensate: { byKey }, it would have been undone without its result.");
  return sentences.join(" ");
}

/** For a step that does not say whether it is idempotent, as in the older form. Release 0.2 ran an aborted one again in order to undo it. */
export function adviceForUndeclared(
  step: RecordHead,
  { undo, recovery }: Aftermath,
): string | undefined {
  if (step.state !== "cancelled" || step.isUndoneByKey === true || (undo ?? recovery) !== undefined)
    return undefined;
  return "The step was aborted without a result, so its compensation has not run. If its service honours the idempotency key, declare idempotent: true, and such a step runs again and is then undone. With compensate: { byKey }, it is undone without its result.";
}
