/** Undoes the steps of a function that has ended. The server names whatever is left as unresolved. */
import { Fatal } from "../jobs/control-errors.ts";
import { messageOf } from "../worker/job-error.ts";
import { RECOVERY_MS, type LateResults } from "./late-results.ts";
import type { Replay } from "./replay.ts";
import { StepFailed } from "./step-failed.ts";
import { instantly, trusted, type Step, type StepCode, type StepSpec, type Undo } from "./step.ts";

export interface Undoing {
  readonly replay: Replay;
  readonly late: LateResults;
  readonly keyOf: (step: string) => string;
  /** An operator asks for it: a step in doubt runs again however it has ended, and has its whole time. */
  readonly isRequested?: boolean;
}

const UNSTORABLE: ReadonlySet<string | undefined> = new Set([
  "invalid_result",
  "payload_too_large",
]);

/** In the reverse order of their effects. One that fails does not stop the others. @returns the first failure */
export async function compensate(undoing: Undoing, steps: readonly Step[]): Promise<unknown> {
  const { history } = undoing.replay;
  const endOf = ({ name }: Step): number => history.steps.get(name)?.number ?? 0;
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

async function undoStep(undoing: Undoing, step: Step, undo: Undo): Promise<void> {
  const { replay, late, keyOf } = undoing;
  const { name } = step;
  const recorded = replay.history.steps.get(name);
  const hasResult = recorded?.state === "succeeded";
  if (!hasResult && !replay.history.isInDoubt(name)) return;
  let spec: Omit<StepSpec, "name"> | undefined;
  if (undo.by === "key") spec = compensationOf(undoing, step, undo, keyOf(name));
  else if (hasResult) spec = compensationOf(undoing, step, undo, replay.resultOf(step, recorded));
  else spec = await recover(undoing, step, undo);
  if (spec === undefined) return;
  await late.resultOf(keyOf(name));
  await replay.begin({ ...spec, name: `${name}.compensate`, compensates: name });
  late.delete(keyOf(name));
}

function compensationOf(
  { replay }: Undoing,
  { name }: Step,
  undo: Undo,
  given: unknown,
): Omit<StepSpec, "name"> {
  if (undo.by !== "call")
    return { kind: "step", work: { ...undo.policy, run: (own) => undo.run(trusted(given), own) } };
  let problem = "it has failed before";
  try {
    const call = undo.call(undo.input(trusted(given)));
    if (replay.history.steps.get(`${name}.compensate`)?.kind !== "step") return call;
  } catch (error) {
    problem = messageOf(error);
  }
  const failure = new Fatal(`compensate.input: ${problem}`, { code: "invalid_input" });
  return { kind: "step", work: instantly(() => Promise.reject(failure)) };
}

/** Gets the result of a step in doubt: from an attempt in this worker, or from another one under its key. @returns its compensation */
async function recover(
  undoing: Undoing,
  step: Step,
  undo: Undo,
): Promise<Omit<StepSpec, "name"> | undefined> {
  const { replay, late, keyOf, isRequested = false } = undoing;
  const { name, spec } = step;
  const { kind, target, work } = spec;
  const { state = "cancelled", error } = replay.history.steps.get(name) ?? {};
  const isUnstorable = "run" in work && UNSTORABLE.has(error?.code);
  const wasCutOff = state === "cancelled" || error?.code === "timed_out" || isUnstorable;
  // A step that has thrown in all its attempts would most likely throw again.
  if (!wasCutOff && !isRequested && !replay.history.steps.has(`${name}.recover`)) return undefined;
  const again = { name: `${name}.recover`, kind, target, compensates: name, isRecovery: true };
  if (!("run" in work)) {
    const limits =
      isRequested || kind !== "task" ? "" : `,"maxAttempts":1,"deadlineMs":${RECOVERY_MS}`;
    const request = Buffer.from(`${String(work.request).slice(0, -1)}${limits}}`);
    return replay.begin({ ...again, work: { ...work, request } }).then(
      (result) => compensationOf(undoing, step, undo, result),
      () => undefined,
    );
  }
  const { limits } = work;
  const idempotencyKey = keyOf(name);
  const resultOf: StepCode["run"] = async (own) => {
    const known = await late.resultOf(idempotencyKey);
    own.signal.throwIfAborted();
    return known === undefined ? work.run({ ...own, idempotencyKey }) : known.value;
  };
  const timeoutMs = isRequested ? work.timeoutMs && work.timeoutMs + RECOVERY_MS : RECOVERY_MS;
  const run: StepCode["run"] =
    undo.by === "call" ? async (own) => undo.input(trusted(await resultOf(own))) : resultOf;
  try {
    const value = await replay.begin({
      ...again,
      work: { run, maxAttempts: 1, timeoutMs, limits },
    });
    return undo.by === "call" ? undo.call(value) : compensationOf(undoing, step, undo, value);
  } catch (failure) {
    if (undo.by === "call" || !(failure instanceof StepFailed) || !UNSTORABLE.has(failure.code))
      return undefined;
    // No record can hold the result, so the compensation gets it in memory.
    const both: StepCode["run"] = async (own) => undo.run(trusted(await resultOf(own)), own);
    return { kind: "step", work: { ...undo.policy, timeoutMs, limits, run: both } };
  }
}
