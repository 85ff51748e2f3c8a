/** What the repair of a run means for a failed or cancelled run below it. README.md of this feature has the rule. */
import type { Retry } from "../../runs/domain/retry-plan.ts";
import type { Repair, RunState } from "../../runs/domain/run-state.ts";

/**
 * - `continued`: the child goes on where it has failed.
 * - `reset`: its step starts again with the same key, so a child graph begins again.
 * - `replaced`: the child runs nothing again, because its step, or that of a run above it, is skipped or gets a new key.
 */
export type Fate = "continued" | "reset" | "replaced";

/**
 * The retry with which a repair of any kind goes on in a child graph.
 *
 * @param state of the child. With `repeat`, an earlier repair has reset its step, and the child has not begun again yet.
 */
export function retryBelow(repair: Repair, fate: Fate, state: Partial<RunState>): Retry {
  // A new child does all the work of a replaced one again, also the optional parts that have failed and refunded. Without `isAll`, the
  // repair would overlook such a refund, and keep the charge that it has reversed.
  if (fate === "replaced") return { kind: "retried", isAll: true };
  const { decisions, isBulk } = repair;
  const isAll = fate === "reset" || state.repeat !== undefined;
  return { kind: "retried", decisions, isBulk, isAll };
}
