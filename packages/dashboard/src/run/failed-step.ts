import { FUNCTION_STEP } from "../../../sdk/src/portable/run-text.ts";
import type { Run, RunStep } from "../gen/api.ts";

interface FailedRun extends Pick<Run, "stepCount"> {
  readonly steps: readonly Pick<RunStep, "name" | "state" | "kind">[];
  readonly unresolved: readonly { readonly step: string }[];
}

/** The name of the step that a run's error is about. @param message of that error */
export function failedStepOf(run: FailedRun, message: string): string | undefined {
  const { steps, stepCount, unresolved } = run;
  const failures = steps
    .filter(({ state, kind }) => state === "failed" && kind !== "group")
    .map(({ name }) => name);
  const [first] = failures;
  // A function can have handled earlier failures.
  if (first !== FUNCTION_STEP && steps.length >= stepCount) return first;
  const isUnresolved = message.startsWith("Unresolved steps:");
  const cause = isUnresolved ? message.slice(message.search(/\bStep .+ failed|$/)) : message;
  const named = failures.find((name) => cause.startsWith(`Step ${name} failed`));
  return named ?? (isUnresolved ? unresolved[0]?.step : undefined) ?? first;
}
