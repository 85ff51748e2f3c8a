import { brand } from "../base/brand.ts";
import type { JobError } from "../gen/baton/v1/job.ts";

/** A step of a durable function has failed. It replaces the original error, of which the history keeps only text. */
export class StepFailed extends Error {
  static {
    brand(this, "StepFailed");
  }

  /** The name of the step. */
  readonly step: string;
  /**
   * The `code` of a `Fatal`; of another error its own `name`, else its `code`, else its class name; or one of Baton's codes, such as
   * `signal_timed_out`.
   */
  readonly code: string;
  /** The `code` of the original error as text, whatever its name. */
  readonly causeCode: string | undefined;

  /** @param isCodeFinal otherwise the `code` of a plain `Error` is taken from its stack */
  constructor(step: string, { code, message, stack }: JobError, isCodeFinal = false) {
    super(`Step ${step} failed: ${message}`);
    this.name = "StepFailed";
    this.step = step;
    // See `toWireError`.
    this.causeCode = /\n {2}code: (.*)$/.exec(stack.split("\ncaused by: ")[0] ?? "")?.[1];
    this.code = code === "Error" && !isCodeFinal ? (this.causeCode ?? code) : code;
    if (stack !== "") this.stack = `${this.name}: ${this.message}\ncaused by: ${stack}`;
  }
}
