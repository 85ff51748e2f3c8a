/** The failures of steps that were delivered to the code, and which of them the code has not handled. */
import type { Failure } from "./failure.ts";
import type { Step } from "./step.ts";

export class StepFailures {
  /** The failed steps that the code has not awaited. If it never does, they fail the run although the function has returned. */
  readonly unseen = new Map<Step, Failure>();
  /**
   * The awaited steps that have failed after the code had ended. They only give a warning, because a `Promise.all` or `Promise.race` that
   * has already settled swallows their errors without a sign.
   */
  readonly late = new Map<Step, Failure>();
  readonly #all = new Map<Step, Failure>();

  /** @param how `seen` if the code goes on, and awaits the step */
  add(step: Step, failure: Failure, how: "seen" | "unseen" | "late"): void {
    this.#all.set(step, failure);
    if (how !== "seen") this[how].set(step, failure);
  }

  awaited(step: Step): void {
    this.unseen.delete(step);
    this.late.delete(step);
  }

  /**
   * The failures of these steps have reached a branch that nothing awaits, so the code has not seen them after all.
   *
   * @param isFinal whether that also holds for the steps that have failed before the code ended
   */
  unhandled(names: readonly string[], isFinal: boolean): void {
    const named = new Set(names);
    for (const [step, failure] of isFinal ? this.#all : this.late)
      if (named.has(step.name)) this.unseen.set(step, failure);
  }
}
