/** A durable function from its start to its end: its code, and then its compensations. */
import { deferred } from "../base/deferred.ts";
import { Cancelled, controlOf, Fatal } from "../jobs/control-errors.ts";
import { messageOf, toWireError } from "../worker/job-error.ts";
import { FAILURE, STOP } from "./history.ts";
import { instantly } from "./make-context.ts";
import { LEFTOVER_CODES, type Replay } from "./replay.ts";
import { StepFailed } from "./step-failed.ts";
import { causesOf } from "./unhandled-failures.ts";

/** The result of the job that has run a function, see docs/protocol.md; or the error of that job. */
export type FunctionEnd =
  | { readonly kind: "returned" | "continued"; readonly value: unknown }
  | { readonly kind: "mismatch"; readonly value: string }
  | { readonly kind: "stopped" }
  | { readonly kind: "failed"; readonly error: Fatal };

/** Runs the function's code. @param continueAs ends it with the input of its next generation */
export type FunctionBody = (continueAs: (input: unknown) => void) => Promise<unknown>;

type Failure = { readonly error: unknown };

/** Never rejects. */
export async function conduct(replay: Replay, body: FunctionBody): Promise<FunctionEnd> {
  const continued = deferred<FunctionEnd>();
  const continueAs = (value: unknown): void => {
    replay.isHalted = true;
    continued.resolve({ kind: "continued", value });
  };
  const ending = await Promise.race([
    continued.promise,
    body(continueAs).then(
      (value): FunctionEnd => ({ kind: "returned", value }),
      (error: unknown) => ({ kind: "threw", error }) as const,
    ),
  ]);
  const { last, history } = replay;
  await replay.close();
  const failure = ending.kind === "threw" ? ending : hiddenFailure(replay);
  if (ending.kind !== "threw" && failure === undefined && !history.steps.has(STOP))
    return history.steps.has(FAILURE) ? { kind: "mismatch", value: HAS_FAILED } : ending;
  const mismatch =
    (ending.kind === "threw" ? throwsEarly(replay, last?.number ?? 0, ending) : undefined) ??
    lostUndo(replay);
  if (mismatch !== undefined) return { kind: "mismatch", value: mismatch };
  const cause = stepBehind(failure?.error) ?? (last?.state === "failed" ? last.name : undefined);
  await replay.create({
    name: FAILURE,
    kind: "failure",
    target: cause,
    work: instantly(() => undefined),
  });
  return endOf(replay, failure, await compensate(replay));
}

/** What fails a function that has not thrown. */
function hiddenFailure({ fault, leftover, failed, unhandled }: Replay): Failure | undefined {
  const forgotten = failed.find(({ step }) => !step.promise.isObserved)?.error;
  const error =
    fault ??
    leftover ??
    forgotten ??
    [...unhandled.values()].find((one) => stepBehind(one) !== undefined);
  return error === undefined ? undefined : { error };
}

/** The run has come further with other code. Compensating for this error would turn a bad deployment into refunds. */
function throwsEarly(
  { unused, history }: Replay,
  number: number,
  { error }: Failure,
): string | undefined {
  if (history.steps.has(FAILURE) || error instanceof Cancelled) return undefined;
  const beyond = unused.find(({ after }) => after >= number);
  return beyond && `The code throws before the recorded step ${beyond.name}: ${messageOf(error)}`;
}

function lostUndo({ unused }: Replay): string | undefined {
  const lost = unused.find(({ state, isUndoable }) => state === "succeeded" && isUndoable);
  return lost && `Step ${lost.name} must be compensated, but the code no longer has it.`;
}

/** @param problem the first compensation that has failed */
function endOf(
  { history, leftover }: Replay,
  failure: Failure | undefined,
  problem: Failure | undefined,
): FunctionEnd {
  const stop = history.steps.get(STOP);
  const isStopped =
    stop !== undefined && (failure === undefined || failure.error instanceof Cancelled);
  if (problem !== undefined) {
    const message = `${messageOf(problem.error)} The run ended because: ${isStopped ? stop.error?.message : messageOf(failure?.error)}`;
    return {
      kind: "failed",
      error: new Fatal(message, { code: "compensation_failed", cause: problem.error }),
    };
  }
  if (leftover === undefined && isStopped) return { kind: "stopped" };
  return { kind: "failed", error: fatalOf(leftover ?? failure?.error) };
}

export const HAS_FAILED =
  "The run has failed and begun its compensations, but the code no longer fails.";

/** In the reverse order of their effects. One that fails does not stop the others. @returns the first failure */
async function compensate(replay: Replay): Promise<Failure | undefined> {
  let problem: Failure | undefined;
  for (const { step, result } of [...replay.undoable].sort((a, b) => b.number - a.number)) {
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

function stepBehind(thrown: unknown): string | undefined {
  return causesOf(thrown).find((error) => error instanceof StepFailed)?.step;
}

/** A replay would throw the same again, so the job gets no further attempt. */
function fatalOf(thrown: unknown): Fatal {
  const control = controlOf(thrown);
  const { code, message, stack } = toWireError(
    thrown,
    control?.kind === "fatal" ? control.code : undefined,
  );
  const own = thrown instanceof StepFailed ? thrown.code : code;
  return Object.assign(
    new Fatal(message, { code: LEFTOVER_CODES.has(own) ? "child_compensation_failed" : own }),
    { stack },
  );
}
