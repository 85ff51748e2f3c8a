/** The errors that a replay has given to its function, and those that fail it although it has not thrown. */
import { wireError } from "../worker/job-error.ts";
import type { RecordedStep } from "./history.ts";
import { StepFailed } from "./step-failed.ts";
import type { Step } from "./step.ts";
import { causesOf, watchRejections } from "./unhandled-failures.ts";

/** Of runs that have ended with unfinished compensations. */
export const LEFTOVER_CODES: ReadonlySet<string> = new Set([
  "compensation_failed",
  "child_compensation_failed",
]);

export class Failures {
  readonly #delivered: { readonly step: Step; readonly error: StepFailed }[] = [];
  /** Promises of the function that have rejected with the error of a step, and that nothing awaits. */
  readonly #unhandled = new Map<Promise<unknown>, unknown>();
  #leftover: StepFailed | undefined;
  #misuse: Error | undefined;

  /** The failure of a child run that was cancelled and could not undo its steps. The function has only seen `Cancelled`. */
  get leftover(): StepFailed | undefined {
    return this.#leftover;
  }

  get hidden(): unknown {
    return (
      this.#misuse ??
      this.#leftover ??
      this.#delivered.find(({ step }) => step.promise.observerCount === 0)?.error ??
      [...this.#unhandled.values()].find((one) => stepsBehind(one).length > 0)
    );
  }

  /** The error with which a step rejects. */
  of(step: Step, { error: given, kind, isKeyless = false }: RecordedStep): StepFailed {
    // A replay must see the code that the function has seen, also with a worker of schema 0121.
    const isCodeFinal = kind === "step" || isKeyless;
    const recorded = given ?? wireError("cancelled", "It was cancelled.");
    const error = new StepFailed(step.name, recorded, isCodeFinal);
    this.#delivered.push({ step, error });
    return this.watch(error);
  }

  noteCancelled({ name, kind, error }: RecordedStep): void {
    if (kind === "workflow" && error !== undefined && LEFTOVER_CODES.has(error.code))
      this.#leftover ??= new StepFailed(name, error);
  }

  /** A misuse of `ctx` fails the function even if it is caught. */
  misuse(error: Error): Error {
    this.#misuse ??= error;
    return this.watch(error);
  }

  /** Keeps an error that the function does not handle from ending the process. */
  watch<Thrown extends Error>(error: Thrown): Thrown {
    watchRejections(error, this.#unhandled);
    return error;
  }
}

/** The steps whose failures have caused an error. */
export function stepsBehind(thrown: unknown): readonly string[] {
  return causesOf(thrown).flatMap((error) => (error instanceof StepFailed ? error.step : []));
}
