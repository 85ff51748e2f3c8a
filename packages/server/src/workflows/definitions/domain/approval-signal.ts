/** A decision about an approval step reaches the run as a signal, whose name is made from the name of the step. */

const APPROVAL = "approval:";

/** The signal that carries the decision about an approval step. */
export function approvalSignal(step: string): string {
  return `${APPROVAL}${step}`;
}

/** The approval step that a signal is about. */
export function approvedStep(signal: string): string | undefined {
  return signal.startsWith(APPROVAL) ? signal.slice(APPROVAL.length) : undefined;
}
