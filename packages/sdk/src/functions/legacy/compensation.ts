/** Undoes the steps of a function that has ended, and starts none of them by itself. The server names whatever is left as unresolved. */
import { Fatal } from "../../jobs/control-errors.ts";
import { compensationOf, resultOf as recordedResult } from "../compensation.ts";
import type { LateResults } from "./late-results.ts";
import type { LegacyReplay } from "./replay.ts";
import { StepFailed } from "../step-failed.ts";
import { instantly, type StepCode, type StepSpec, type Undo } from "../core/step.ts";
import { trusted } from "../../base/trusted.ts";
import type { LegacyStep } from "./step.ts";

export interface Undoing {
  readonly replay: LegacyReplay;
  readonly late: LateResults;
  readonly keyOf: (step: string) => string;
  /** An operator asks for it, and so permits a step in doubt to run again. */
  readonly isRequested?: boolean;
}

const UNSTORABLE: ReadonlySet<string | undefined> = new Set([
  "invalid_result",
  "payload_too_large",
]);

/** In the reverse order of their effects. One that fails does not stop the others. @returns the first failure */
export async function compensate(undoing: Undoing, steps: readonly LegacyStep[]): Promise<unknown> {
  const { history } = undoing.replay;
  const endOf = ({ name }: LegacyStep): number => history.steps.get(name)?.number ?? 0;
  let problem: unknown;
  for (const step of steps.toSorted((a, b) => endOf(b) - endOf(a))) {
    const { undo } = step.spec;
    const { state } = history.steps.get(`${step.name}.compensate`) ?? {};
    if (undo === undefined || state === "succeeded" || state === "skipped") continue;
    await step.context
      .runInAsyncScope(() => undoStep(undoing, step, undo))
      .catch((error: unknown) => (problem ??= error));
  }
  return problem;
}

async function undoStep(undoing: Undoing, step: LegacyStep, undo: Undo): Promise<void> {
  const { replay, late, keyOf } = undoing;
  const { name } = step;
  const recorded = replay.history.steps.get(name);
  const hasResult = recorded?.state === "succeeded";
  if (!hasResult && !replay.history.isInDoubt(name)) return;
  let spec: Omit<StepSpec, "name"> | undefined;
  if (undo.by === "key") spec = compensationOf(replay.history, step, keyOf(name));
  else if (hasResult)
    spec = compensationOf(replay.history, step, recordedResult(step.spec, recorded));
  else spec = (await recover(undoing, step, undo)) ?? unfinishedCompensation(replay, name);
  if (spec === undefined) return;
  await late.resultOf(keyOf(name));
  await replay.begin({ ...spec, name: `${name}.compensate`, compensates: name });
  late.delete(keyOf(name));
}

/** A compensation that has begun may have had its effect, so it must fail rather than be forgotten: a retry would reuse the undone key. */
function unfinishedCompensation(
  { history }: LegacyReplay,
  name: string,
): Omit<StepSpec, "name"> | undefined {
  const { steps, resets } = history;
  const own = `${name}.compensate`;
  const isReset = (resets.get(own)?.number ?? 0) > (steps.get(name)?.number ?? Infinity);
  if (!steps.has(own) && !isReset) return undefined;
  const message = `the result of ${name} was lost with its worker; use runs undo, or undo it by hand and skip this step`;
  return {
    kind: "step",
    work: instantly(() => Promise.reject(new Fatal(message, { code: "result_lost" }))),
  };
}

/** Gets the result of a step in doubt: a late one in this worker, or on request that of another attempt under its key. @returns its compensation */
async function recover(
  undoing: Undoing,
  step: LegacyStep,
  undo: Undo,
): Promise<Omit<StepSpec, "name"> | undefined> {
  const { replay, late, keyOf } = undoing;
  const { name, spec } = step;
  // Only the record knows what a task that is called by name declares.
  const isAtMostOnce =
    spec.kind === "task" && replay.history.steps.get(name)?.isIdempotent === false;
  const isRequested = undoing.isRequested === true || (spec.isIdempotent === true && !isAtMostOnce);
  const { kind, target, work } = spec;
  const idempotencyKey = keyOf(name);
  const known = await late.resultOf(idempotencyKey);
  const canBegin = known !== undefined || isRequested;
  if (!canBegin && !replay.history.steps.has(`${name}.recover`)) return undefined;
  const again = { name: `${name}.recover`, kind, target, compensates: name, isRecovery: true };
  if (!("run" in work))
    return replay.begin({ ...again, work }).then(
      (result) => compensationOf(replay.history, step, result),
      () => undefined,
    );
  const limits = known === undefined && isRequested ? work.limits : undefined;
  const resultOf: StepCode["run"] = (own) => {
    if (known !== undefined) return known.value;
    if (isRequested) return work.run({ ...own, idempotencyKey });
    throw new Fatal("it has ended without a result", { code: "result_lost" });
  };
  const { timeoutMs } = work;
  const run: StepCode["run"] =
    undo.by === "call" ? async (own) => undo.input(trusted(await resultOf(own))) : resultOf;
  try {
    const value = await replay.begin({
      ...again,
      work: { run, maxAttempts: 1, timeoutMs, limits },
    });
    return undo.by === "call" ? undo.call(value) : compensationOf(replay.history, step, value);
  } catch (failure) {
    if (undo.by === "call" || !(failure instanceof StepFailed) || !UNSTORABLE.has(failure.code))
      return undefined;
    if (!canBegin) return undefined;
    // No record can hold the result, so the compensation gets it in memory.
    const both: StepCode["run"] = async (own) => undo.run(trusted(await resultOf(own)), own);
    return { kind: "step", work: { ...undo.policy, timeoutMs, limits, run: both } };
  }
}
