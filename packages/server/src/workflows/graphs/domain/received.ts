/** Keeps the signal or approval that each wait has received, so that the wait gets it again when a retry resets it. */
import type { ApprovalDecision, SavedValue } from "../../runs/domain/decision.ts";
import type { ApprovalRequest, StepAddress } from "../../runs/domain/run-state.ts";
import { stepAddressId, stepAddressOf } from "./keys.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord } from "./run-values.ts";

export interface Received {
  /** JSON text. */
  readonly payload: string;
  readonly request?: ApprovalRequest | undefined;
  readonly decision?: ApprovalDecision | undefined;
}

export function keepReceived(run: RunDraft, step: number, received: Received): void {
  if (run.facts.dialect.isRepairPlain) return;
  const address = stepAddressOf(run, step);
  run.values.save({
    ...rowOf(address),
    value: JSON.stringify({ ...received, placeId: stepAddressId(run, address) }),
  });
}

export function receivedBefore(run: RunDraft, step: number): Received | undefined {
  if (run.state.keys === undefined) return undefined;
  const address = stepAddressOf(run, step);
  const isOfAddress = (row: unknown): row is Received =>
    asRecord(row)["placeId"] === stepAddressId(run, address);
  const row = run.values.read(rowOf(address));
  return isOfAddress(row) ? row : undefined;
}

/**
 * A row has one 31-bit number. Interleaving the bits of the iterations keeps two nested loops apart up to 32,768 iterations each,
 * and three up to 1,024. Beyond that they wrap around, and a wait whose row was replaced waits again.
 */
function rowOf({ step, path }: StepAddress): Omit<SavedValue, "value"> {
  let branch = 0;
  for (const [depth, index] of path.entries()) {
    for (let bit = 0; index >> bit > 0; bit += 1)
      branch ^= ((index >> bit) & 1) << ((bit * path.length + depth) % 31);
  }
  return { step, what: "received", branch };
}
