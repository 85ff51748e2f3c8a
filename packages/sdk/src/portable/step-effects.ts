/**
 * What the records of a durable function say about the effects of its steps. Servers, workers and `testFunction` all decide by these
 * rules. Python has its own, and test/conformance/rules.ci.test.ts compares the two.
 */

/** A step as its records leave it. */
export interface StepFacts {
  readonly name: string;
  readonly kind: string;
  readonly state: string;
  readonly attempts?: number | undefined;
  readonly compensates?: string | undefined;
  readonly isInDoubt?: boolean | undefined;
  readonly isUndoable?: boolean | undefined;
  readonly isUndoneByKey?: boolean | undefined;
}

/** A step with a compensation whose effect may remain, although the run does not want it. */
export interface Unresolved<Step> {
  readonly step: Step;
  readonly reason: "in_doubt" | "compensation_failed" | "not_compensated";
  /** The record of the step's compensation. Undefined if the compensation has not begun. */
  readonly undo: Step | undefined;
  /** The record of `<step>.recover`, which repeats the step to get the result that its compensation needs. */
  readonly recovery: Step | undefined;
}

/** The codes of fatal errors after which a handler has done its work, and only its result is lost. */
export const LOST_RESULTS: ReadonlySet<string> = new Set([
  "invalid_result",
  "outcome_missing",
  "result_undeliverable",
  "payload_too_large",
  // The built-in tasks have these, as when a container has exited with 0 and written no result.
  ...["result_missing", "result_unreadable", "result_too_large", "response_too_large"],
]);

export function compensationOf(name: string): string {
  return `${name}.compensate`;
}

export function isDone({ state }: Pick<StepFacts, "state">): boolean {
  return state === "succeeded" || state === "skipped";
}

/**
 * Whether a step may have had its effect, although it has not succeeded. If no record states it, a step is in doubt when an attempt
 * has begun and has not failed, or when the server still waits for its job or child run.
 */
export function isInDoubt(step: StepFacts): boolean {
  const { state, attempts = 0 } = step;
  const isCutOff =
    (attempts > 0 && state !== "failed") || (state === "waiting" && step.kind !== "step");
  return state !== "succeeded" && (step.isInDoubt ?? isCutOff);
}

/** Whether a compensation by key has run, while a late request of its step can still take effect. */
export function isUnsettled(undo: StepFacts | undefined): boolean {
  return undo?.state === "succeeded" && undo.isUndoneByKey === true && undo.isInDoubt === true;
}

/**
 * The compensations that a repair has reset and that have not begun again, by name. They may already have taken effect, so the idempotency
 * keys of their steps may be used up.
 */
export function owedCompensations<Reset extends StepFacts>(
  steps: ReadonlyMap<string, unknown>,
  resets: ReadonlyMap<string, Reset>,
): ReadonlyMap<string, Reset> {
  return new Map(
    [...resets].filter(
      ([name, { compensates = "" }]) => name === compensationOf(compensates) && !steps.has(name),
    ),
  );
}

/**
 * The unresolved steps of a run that has ended, in the order of their first records.
 *
 * @param resets the latest reset of each step that a repair has discarded
 * @param isKept the function has succeeded, and so wants the effects of the steps that have succeeded
 */
export function unresolvedSteps<Step extends StepFacts>(
  steps: ReadonlyMap<string, Step>,
  resets: ReadonlyMap<string, Step>,
  isKept: boolean,
): Unresolved<Step>[] {
  const owed = owedCompensations(steps, resets);
  // A retry has discarded these steps, and the function has not come back to them.
  const unreached = [...resets.values()].filter(({ name }) => !steps.has(name));
  return [...steps.values(), ...unreached].flatMap((step): Unresolved<Step>[] => {
    const { name, state } = step;
    const undo = steps.get(compensationOf(name)) ?? owed.get(compensationOf(name));
    const isSettled =
      undo === undefined ? isKept && isDone(step) : isDone(undo) && !isUnsettled(undo);
    if (step.isUndoable !== true || isSettled) return [];
    const recovery = steps.get(`${name}.recover`);
    const isRefused = recovery?.state === "failed" && recovery.isInDoubt === false;
    if (state !== "succeeded" && (!isInDoubt(step) || isRefused)) return [];
    const hasResult = state === "succeeded" || recovery?.state === "succeeded";
    const open = hasResult ? "not_compensated" : "in_doubt";
    const reason = undo?.state === "failed" ? "compensation_failed" : open;
    return [{ step, reason, undo, recovery }];
  });
}

/** The steps that a stopped function has called while it was unwinding, and that did not run. @param summary the output of the marker `(failure)` */
export function stepsNotRun(summary = "null"): string[] {
  const names: unknown = Reflect.get(Object(JSON.parse(summary)), "notRun");
  return Array.isArray(names) ? names.filter((name) => typeof name === "string") : [];
}
