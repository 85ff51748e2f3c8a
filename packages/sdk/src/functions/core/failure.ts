/** Why a function fails, as data. */
import { BatonError } from "../../base/errors.ts";
import { controlOf, Fatal } from "../../jobs/control-errors.ts";
import { toWireError } from "../../worker/job-error.ts";
import { causesOf, StepFailed, stepsBehind } from "../step-failed.ts";

export interface Failure {
  readonly code: string;
  readonly message: string;
  readonly stack: string;
  /** The steps whose failures have caused it. */
  readonly causes: readonly string[];
  /**
   * The kind decides whether the run pauses, fails or counts as stopped:
   * - `error`: an ordinary failure.
   * - `bug`: a mistake in the code, such as a `TypeError` or a misuse of `ctx`.
   * - `stop`: the code has only rethrown a cancellation.
   * - `doubt`: a signal may have been lost. Correct code can look the same.
   */
  readonly kind: "error" | "bug" | "stop" | "doubt";
}

/** The error codes of runs that have ended with unfinished compensations. */
export const LEFTOVER_CODES: ReadonlySet<string> = new Set([
  "compensation_failed",
  "child_compensation_failed",
]);

const BUGS = [TypeError, ReferenceError, RangeError, SyntaxError];

export function failureOf(thrown: unknown): Failure {
  const control = controlOf(thrown);
  const error = toWireError(thrown, control?.kind === "fatal" ? control.code : undefined);
  const code = thrown instanceof StepFailed ? thrown.code : error.code;
  const isStop = causesOf(thrown).some((one) => controlOf(one)?.kind === "cancelled");
  const isMisuse = thrown instanceof BatonError && code === "invalid_argument";
  return {
    ...error,
    code: LEFTOVER_CODES.has(code) ? "child_compensation_failed" : code,
    causes: stepsBehind(thrown),
    kind: isStop ? "stop" : isMisuse || BUGS.some((one) => thrown instanceof one) ? "bug" : "error",
  };
}

/** The error that ends the function's job. It is fatal, because a further attempt would replay to the same failure. */
export function fatalOf({ code, message, stack }: Omit<Failure, "causes" | "kind">): Fatal {
  return Object.assign(new Fatal(message, { code }), { stack });
}

export function misuse(message: string, kind: Failure["kind"] = "bug"): Failure {
  return { code: "invalid_argument", message, stack: "", causes: [], kind };
}
