/** What a limit remembers about its keys. */
import type { JobLimit } from "./limit-view.ts";

export type StateKind = "closed" | "pause" | "rate" | "turn";

/** The kinds of state that a limit needs. Cleanup deletes the other kinds. */
export function stateKindsOf(limit: JobLimit): readonly StateKind[] {
  const kinds: StateKind[] = ["closed", "pause"];
  if (limit.rate !== undefined) kinds.push("rate");
  if (limit.ordered === true && limit.whenDead !== "skip") kinds.push("turn");
  return kinds;
}
