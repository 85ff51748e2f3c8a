/** The concurrency limits of one run's steps. Rate limits are ignored in tests, as is the backoff after a failed attempt. */
import { parseTrusted } from "../../jobs/from-wire.ts";
import type { StepLimit } from "../workflow-context.ts";

export class MemoryPermits {
  /** By step, in the order of arrival. */
  readonly #claims = new Map<string, readonly StepLimit[]>();

  ask(step: string, limits: string): void {
    this.#claims.set(step, parseTrusted<readonly StepLimit[]>(limits, "limits"));
  }

  release(step: string): void {
    this.#claims.delete(step);
  }

  /** Whether the step has asked for permits, and the steps that asked before it leave enough of them. */
  allows(step: string): boolean {
    const taken = new Map<string, number>();
    for (const [other, limits] of this.#claims) {
      let isFree = true;
      for (const { name, key, count = Infinity, permits = 1 } of limits) {
        const id = JSON.stringify([name, key]);
        const before = taken.get(id) ?? 0;
        taken.set(id, before + permits);
        isFree &&= before === 0 || before + permits <= count;
      }
      if (other === step) return isFree;
    }
    return false;
  }
}
