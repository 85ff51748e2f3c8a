import { FUNCTION_STEP } from "../../../sdk/src/portable/run-text.ts";
import type { Run, RunStep } from "../gen/api.ts";

type RunError = Pick<NonNullable<Run["error"]>, "code" | "message">;

interface FailedRun extends Pick<Run, "stepCount"> {
  readonly steps: readonly (Pick<RunStep, "name" | "state" | "kind" | "compensates"> & {
    readonly error: RunError | null;
  })[];
  readonly unresolved: readonly { readonly step: string }[];
}

/** A long message of a step can be cut in the error of its run, so only its beginning is compared. */
const COMPARED_CHARACTERS = 200;

/** The name of the step that a run's error is about. */
export function failedStepOf(run: FailedRun, error: RunError): string | undefined {
  const { steps, stepCount, unresolved } = run;
  const failures = steps.filter(({ state, kind }) => state === "failed" && kind !== "group");
  const first = failures[0]?.name;
  if (first !== FUNCTION_STEP && steps.length >= stepCount) return first;
  const own = failures.filter(({ name }) => name !== FUNCTION_STEP);
  if (error.code === "compensation_failed")
    return (
      own.find(({ compensates }) => compensates !== null)?.name ?? unresolved[0]?.step ?? first
    );
  // A function can have handled earlier failures, so the latest step whose error it has passed on counts.
  return (
    own.findLast((step) => step.error !== null && isPassedOn(step.error, error))?.name ?? first
  );
}

/** A step that has thrown a plain `Error` can give its run the `code` property of that error. */
function isPassedOn({ code, message }: RunError, ofRun: RunError): boolean {
  const hasCode = code === ofRun.code || code === "Error";
  return hasCode && ofRun.message.includes(message.slice(0, COMPARED_CHARACTERS));
}
