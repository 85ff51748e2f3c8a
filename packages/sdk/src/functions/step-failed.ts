import { brand } from "../base/brand.ts";
import type { JobError } from "../gen/baton/v1/job.ts";

/** A step of a durable function has failed. It replaces the original error, of which the history keeps only text. */
export class StepFailed extends Error {
  static {
    brand(this, "StepFailed");
  }

  /** The name of the step. */
  readonly step: string;
  /** The `code` of a `Fatal`, the class name of another error, or one of Baton's codes, such as `signal_timed_out`. */
  readonly code: string;

  constructor(step: string, { code, message, stack }: JobError) {
    super(`Step ${step} failed: ${message}`);
    this.name = "StepFailed";
    this.step = step;
    this.code = code;
    if (stack !== "") this.stack = `${this.name}: ${this.message}\ncaused by: ${stack}`;
  }
}
