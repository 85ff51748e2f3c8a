/** The errors that a replay has given to its function, and those that fail it although it has not thrown. */
import { LEFTOVER_CODES } from "../core/failure.ts";
import type { RecordedStep } from "../core/history.ts";
import { errorOf, StepFailed, stepsBehind } from "../step-failed.ts";
import { watchRejections } from "../unhandled-rejections.ts";
import type { LegacyStep } from "./step.ts";

export class Failures {
  readonly #delivered: { readonly step: LegacyStep; readonly error: StepFailed }[] = [];
  /** Promises of the function that have rejected with the error of a step, and that nothing awaits. */
  readonly #unhandled = new Map<Promise<unknown>, unknown>();
  #leftover: StepFailed | undefined;
  #misuse: Error | undefined;

  /** The failure of a child run that was cancelled and could not undo its steps. The function has only seen `Cancelled`. */
  get leftover(): StepFailed | undefined {
    return this.#leftover;
  }

  get isMisused(): boolean {
    return this.#misuse !== undefined;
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
  of(step: LegacyStep, recorded: RecordedStep): StepFailed {
    const error = errorOf(recorded);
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
    return watchRejections(error, this.#unhandled);
  }
}
