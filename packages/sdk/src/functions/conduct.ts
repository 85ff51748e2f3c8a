/** A durable function from its start to its end: its code, and then its compensations. */
import { deferred } from "../base/deferred.ts";
import { Cancelled, controlOf, Fatal } from "../jobs/control-errors.ts";
import { messageOf, toWireError } from "../worker/job-error.ts";
import { FAILURE, STOP } from "./history.ts";
import { instantly } from "./make-context.ts";
import type { Replay } from "./replay.ts";
import { StepFailed } from "./step-failed.ts";

/** The result of the job that has run a function, see docs/protocol.md; or the error of that job. */
export type FunctionEnd =
  | { readonly kind: "returned" | "continued"; readonly value: unknown }
  | { readonly kind: "mismatch"; readonly value: string }
  | { readonly kind: "stopped" }
  | { readonly kind: "failed"; readonly error: Fatal };

/** Runs the function's code. @param continueAs ends it with the input of its next generation */
export type FunctionBody = (continueAs: (input: unknown) => void) => Promise<unknown>;

/** Never rejects. */
export async function conduct(replay: Replay, body: FunctionBody): Promise<FunctionEnd> {
  const continued = deferred<FunctionEnd>();
  const ending = await Promise.race([
    continued.promise,
    body((value) => continued.resolve({ kind: "continued", value })).then(
      (value): FunctionEnd => ({ kind: "returned", value }),
      (error: unknown) => ({ kind: "threw", error }) as const,
    ),
  ]);
  const { last, history } = replay;
  await replay.close();
  const forgotten = replay.failed.find(({ step }) => !step.promise.isObserved)?.error;
  const misuse = replay.fault ?? forgotten;
  const failure = ending.kind === "threw" ? ending : misuse && { error: misuse };
  if (failure === undefined && !history.steps.has(STOP)) {
    return history.steps.has(FAILURE) || ending.kind === "threw"
      ? { kind: "mismatch", value: HAS_FAILED }
      : ending;
  }
  // It has come further with other code, or by luck: compensating for that would turn a bad deployment into refunds.
  const beyond =
    ending.kind === "threw" &&
    replay.unused.find(
      ({ after, compensates }) => after >= (last?.number ?? 0) && compensates === "",
    );
  if (beyond && !history.steps.has(FAILURE) && !(failure?.error instanceof Cancelled))
    return {
      kind: "mismatch",
      value: `The code throws before the recorded step ${beyond.name}: ${messageOf(failure?.error)}`,
    };
  const lost = replay.unused.find(({ state, isUndoable }) => state === "succeeded" && isUndoable);
  if (lost !== undefined)
    return {
      kind: "mismatch",
      value: `Step ${lost.name} must be compensated, but the code no longer has it.`,
    };
  const cause = stepBehind(failure?.error) ?? (last?.state === "failed" ? last.name : undefined);
  await replay.create({
    name: FAILURE,
    kind: "failure",
    target: cause,
    work: instantly(() => undefined),
  });
  const problem = await compensate(replay);
  const isStopped =
    history.steps.has(STOP) && (failure === undefined || failure.error instanceof Cancelled);
  if (problem === undefined)
    return isStopped ? { kind: "stopped" } : { kind: "failed", error: fatalOf(failure?.error) };
  const reason = isStopped ? history.steps.get(STOP)?.error?.message : messageOf(failure?.error);
  const message = `${messageOf(problem.error)} The run ended because: ${reason}`;
  return {
    kind: "failed",
    error: new Fatal(message, { code: "compensation_failed", cause: problem.error }),
  };
}

export const HAS_FAILED =
  "The run has failed and begun its compensations, but the code no longer fails.";

/** In reverse order. One that fails does not stop the others. @returns the first failure */
async function compensate(replay: Replay): Promise<{ readonly error: unknown } | undefined> {
  let problem: { readonly error: unknown } | undefined;
  for (const { step, result } of [...replay.undoable].reverse()) {
    try {
      const undo = step.spec.undo?.(result);
      if (undo !== undefined)
        await replay.create({ ...undo, name: `${step.name}.compensate`, compensates: step.name });
    } catch (error) {
      problem ??= { error };
    }
  }
  return problem;
}

const CAUSES_MAX = 10;

function stepBehind(thrown: unknown): string | undefined {
  let error = thrown;
  for (let depth = 0; depth < CAUSES_MAX && error instanceof Error; depth += 1) {
    if (error instanceof StepFailed) return error.step;
    error = error.cause;
  }
  return undefined;
}

/** A replay would throw the same again, so the job gets no further attempt. */
function fatalOf(thrown: unknown): Fatal {
  const control = controlOf(thrown);
  const { code, message, stack } = toWireError(
    thrown,
    control?.kind === "fatal" ? control.code : undefined,
  );
  return Object.assign(
    new Fatal(message, { code: thrown instanceof StepFailed ? thrown.code : code }),
    { stack },
  );
}
