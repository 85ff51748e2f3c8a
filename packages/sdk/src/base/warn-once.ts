/** Process warnings about code that works, but probably not as its author expects. */
import { emitWarning } from "./runtime.ts";

const WARNINGS_MAX = 100;
const warned = new Set<string>();

/**
 * Emits a process warning, once for each problem.
 *
 * @param outcome what Baton does in this situation
 */
export function warnOnce(problem: string, outcome: string): void {
  // The items of a list share one warning.
  const kind = problem.replaceAll(/\[\d+\]/g, "[]");
  if (warned.has(kind) || warned.size === WARNINGS_MAX) return;
  warned.add(kind);
  emitWarning(`${problem}. ${outcome}`, "BATON_WARNING");
}
