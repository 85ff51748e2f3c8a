/** A decision about an approval step reaches the run as a signal, whose name is made from the name of the step. */

import type { Permission } from "../../../base/scope.ts";

const APPROVAL = "approval:";

/** The permissions for sending a signal. With `runs:signal` alone, an application's API could approve its own requests. */
export function signalNeeds(signal: string): readonly Permission[] {
  return approvedStep(signal) === undefined ? ["runs:signal"] : ["runs:signal", "runs:change"];
}

/** The signal that carries the decision about an approval step. */
export function approvalSignal(step: string): string {
  return `${APPROVAL}${step}`;
}

/** The approval step that a signal is about. */
export function approvedStep(signal: string): string | undefined {
  return signal.startsWith(APPROVAL) ? signal.slice(APPROVAL.length) : undefined;
}
