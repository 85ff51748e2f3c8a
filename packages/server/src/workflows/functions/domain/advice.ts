/**
 * Words the advice that is shown with an unresolved step: what has happened to the step, and which declaration in the code would let Baton
 * settle such a step by itself. It is only text, and no decision depends on it.
 */
import { isFinal, isUnsettled, type RecordHeader } from "./history.ts";

interface Aftermath {
  /** The step's compensation. */
  readonly undo: RecordHeader | undefined;
  /** The attempt that was to get its result. */
  readonly recovery: RecordHeader | undefined;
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
export function adviceFor(step: RecordHeader, { undo, recovery, isKept }: Aftermath): string {
  const { name } = step;
  if (isUnsettled(undo))
    return `byKey has run for step ${name}, but did not report the step as settled. A request of the step may still be on its way, and take effect later. To prevent this, make byKey return { settled: true } once it has undone the effect or blocked the idempotency key.`;
  if (undo?.state === "failed")
    return `The compensation of step ${name} has failed, so the step's effect may remain. If an outage was the cause, give the step a higher maxAttempts or a longer retry delay: its compensation then keeps trying for longer.`;
  // The step's declarations already allow a compensation or a recovery, so advice to declare more would be wrong.
  const wasDue = step.isUndoneByKey === true || (step.isIdempotent === true && !isFinal(recovery));
  if (step.state === "succeeded" || !isFinal(step) || undo !== undefined || (wasDue && !isKept))
    return `The run has ended without undoing step ${name}. That happens when a run is cancelled with force, when a retried run ends before it reaches the step again, or when new code has removed the step or its compensate.`;
  const { code = "worker_lost" } = recovery?.error ?? step.error ?? {};
  const hasThrown = step.state === "failed" && !WITHOUT_ERROR.has(code);
  // The advice names the error's code only where declaring it would have helped. A bare `Error` is too general to be fatal, and after
  // several attempts, an earlier one may be in doubt whatever the last error was.
  const fatal =
    code === "Error" || (step.attempts ?? 0) > 1
      ? "If a class of errors means that the step had no effect, as a declined card does, declare it in fatal: such an error then leaves nothing to undo. If an earlier attempt has timed out, the step still stays in doubt, because that request may yet arrive."
      : `If ${code} means that the step had no effect, declare it in fatal: this error then leaves nothing to undo.`;
  const again =
    step.isIdempotent === true
      ? "With a higher maxAttempts, Baton tries the step more often before it gives up."
      : "If the service honours idempotency keys, declare idempotent: true, and Baton repeats the step with the same key to get its result.";
  const sentences = UNSTORABLE.has(code)
    ? ["Return a result that Baton can store: JSON, within the size limit."]
    : [...(hasThrown ? [fatal] : []), again];
  if (!isKept || step.state === "cancelled")
    sentences.push(
      "With compensate: { byKey }, Baton can undo the step by its idempotency key, without a result.",
    );
  const fact = UNSTORABLE.has(code)
    ? `Step ${name} has run, but its result could not be stored.`
    : `Baton cannot tell whether step ${name} took effect.`;
  return `${fact} You can prevent this for later runs in the step's code. ${sentences.join(" ")}`;
}

/** For a step that does not say whether it is idempotent: a transaction, or a step in a stored run of the older form. */
export function adviceForUndeclared(
  step: RecordHeader,
  { undo, recovery }: Aftermath,
): string | undefined {
  if (step.state !== "cancelled" || step.isUndoneByKey === true || (undo ?? recovery) !== undefined)
    return undefined;
  return `Step ${step.name} was aborted before it returned a result, so its compensation has not run. If the service honours idempotency keys, declare idempotent: true, and Baton repeats such a step to get its result, and then undoes it. With compensate: { byKey }, Baton undoes the step by its idempotency key, without a result.`;
}
