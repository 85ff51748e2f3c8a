/** Untidy input that a release accepted: it keeps working with a warning, unless the caller's defaults or `BATON_STRICT` refuse it. */
import { defaultsInForce } from "./defaults.ts";
import { BatonError } from "./errors.ts";
import { emitWarning, environmentVariable } from "./runtime.ts";

const WARNINGS_MAX = 100;
const warned = new Set<string>();

/**
 * Emits a process warning, once for each problem.
 *
 * @param problem is also the message of the refusal
 * @param outcome what happens instead of a refusal
 * @throws BatonError invalid_argument when {@link isStrict} is true
 */
export function tolerate(
  problem: string,
  outcome: string,
  details: Readonly<Record<string, unknown>> = {},
): void {
  if (isStrict()) throw new BatonError("invalid_argument", problem, details);
  warnOnce(problem, outcome);
}

/** The same for what `BATON_STRICT` cannot refuse. */
export function warnOnce(problem: string, outcome: string): void {
  // The items of a list share one warning.
  const kind = problem.replaceAll(/\[\d+\]/g, "[]");
  if (warned.has(kind) || warned.size === WARNINGS_MAX) return;
  warned.add(kind);
  emitWarning(`${problem}. ${outcome}`, "BATON_UNTIDY");
}

export function isStrict(): boolean {
  return (
    defaultsInForce().refusesUntidy || environmentVariable("BATON_STRICT")?.toLowerCase() === "true"
  );
}
