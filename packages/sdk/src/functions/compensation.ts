/** Builds the steps that undo a step: its compensation and its recovery. */
import { trusted } from "../base/trusted.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { readValue, type LargeIntegers } from "../values/large-integers.ts";
import { messageOf } from "../worker/job-error.ts";
import type { History, RecordedStep } from "./core/history.ts";
import { instantly, type Step, type StepSpec } from "./core/step.ts";

/** The value to which a step's promise resolves: its result, or the fallback of a wait that has timed out. */
export function resultOf(
  spec: StepSpec,
  recorded: RecordedStep,
  largeIntegers: LargeIntegers,
): never {
  const { output, error } = recorded;
  if (spec.fallback !== undefined && error?.code === "signal_timed_out")
    return trusted(spec.fallback.value);
  return trusted(spec.resultOf?.(recorded) ?? (output && readValue(String(output), largeIntegers)));
}

/** @param given the result of the step, or its key */
export function compensationOf(history: History, step: Step, given: unknown): StepSpec {
  const own = { name: `${step.name}.compensate`, compensates: step.name, kind: "step" };
  const { undo } = step.spec;
  if (undo !== undefined && undo.by !== "call")
    return {
      ...own,
      work: { ...undo.policy, run: (context) => undo.run(trusted(given), context) },
    };
  let problem = "it has failed before";
  try {
    const call = undo?.call(undo.input(trusted(given)));
    // If building the input has thrown before this replay, the history has the failing step below, which a call would not match.
    if (call && history.steps.get(own.name)?.kind !== "step") return { ...own, ...call };
  } catch (error) {
    problem = messageOf(error);
  }
  const failure = new Fatal(`compensate.input: ${problem}`, { code: "invalid_input" });
  return { ...own, work: instantly(() => Promise.reject(failure)) };
}

/** One more attempt of a step in doubt, under its key, to get its result. */
export function recoveryOf({ name, spec }: Step): StepSpec {
  const { kind, target, isIdempotent } = spec;
  const work = "run" in spec.work ? { ...spec.work, maxAttempts: 1 } : spec.work;
  const own = { name: `${name}.recover`, compensates: name, isRecovery: true };
  return { ...own, kind, target, work, isIdempotent: isIdempotent || undefined };
}
