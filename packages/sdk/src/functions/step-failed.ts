import { brand } from "../base/brand.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { JobError } from "../gen/baton/v1/job.ts";

const CAUSES_MAX = 2_000;

/** A step of a durable function has failed. It replaces the original error, of which the history keeps only text. */
export class StepFailed extends Error {
  static {
    brand(this, "StepFailed");
  }

  /** The name of the step. */
  readonly step: string;
  /**
   * The `code` of a `Fatal`, or one of Baton's codes, such as `signal_timed_out`. For any other error, it is the error's own `name`, else
   * its `code`, else its class name.
   */
  readonly code: string;
  /** The `code` of the original error as text, whatever its name. */
  readonly causeCode: string | undefined;

  /** @param isCodeFinal if false, the generic code `Error` is replaced by the error's own `code`, which is parsed from the stack */
  constructor(step: string, { code, message, stack }: JobError, isCodeFinal = false) {
    super(prefixOf(step) + message);
    this.name = "StepFailed";
    this.step = step;
    // `toWireError` appends the error's own code to the stack.
    this.causeCode = /\n {2}code: (.*)$/.exec(stack.split("\ncaused by: ")[0] ?? "")?.[1];
    this.code = code === "Error" && !isCodeFinal ? (this.causeCode ?? code) : code;
    if (stack !== "") this.stack = `${this.name}: ${this.message}\ncaused by: ${stack}`;
  }
}

function prefixOf(step: string): string {
  return `Step ${step} failed: `;
}

/** The message of the error that the step itself has thrown. */
export function originalMessageOf({ step, message }: StepFailed): string {
  return message.replace(prefixOf(step), "");
}

/** The error with which a step rejects. */
export function errorOf({ name, error, kind, isKeyless = false }: StepRecord): StepFailed {
  const recorded = error ?? { code: "cancelled", message: "It was cancelled.", stack: "" };
  // A replay must see the same error code as the first execution, even if a worker of schema 0121 (`isKeyless`) ran that.
  return new StepFailed(name, recorded, kind === "step" || isKeyless);
}

/** An error, its causes, and the members of an `AggregateError`. */
export function causesOf(thrown: unknown): readonly Error[] {
  const errors = new Set(thrown instanceof Error ? [thrown] : []);
  // The loop also visits what it adds.
  for (const error of errors) {
    const members: unknown[] = error instanceof AggregateError ? error.errors : [];
    for (const cause of [error.cause, members].flat())
      if (cause instanceof Error && errors.size < CAUSES_MAX) errors.add(cause);
  }
  return [...errors];
}

/**
 * Hooks for library integrations. Each returns the step whose result has caused an error of its library, so that a retry repeats that step.
 */
export const blamers: ((error: Error) => string | undefined)[] = [];

/** The steps whose failures have caused an error. */
export function stepsBehind(thrown: unknown): readonly string[] {
  return causesOf(thrown).flatMap((error) =>
    error instanceof StepFailed ? error.step : blamers.flatMap((blame) => blame(error) ?? []),
  );
}
