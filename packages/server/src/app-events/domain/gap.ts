/** What is recorded when a deployment makes a subscription inactive. See docs/deployment-reference.md#missed-events. */
import { show } from "../../base/names.ts";
import { targetOf, targetText } from "../../engine/deployments/domain/manifest.ts";
import type { Rename } from "../../engine/deployments/domain/renames.ts";
import type { Subscription } from "./subscription.ts";

export interface Deactivation {
  readonly id: string;
  readonly event: string;
  readonly target: string;
  readonly appliesWhenFull: boolean;
  /** If the subscription returns soon, its missed events are delivered without a question. */
  readonly mayBeRestart: boolean;
  /** A subscription that may be doing the same work, under a new name or on another event. */
  readonly replacement: string | undefined;
}

/**
 * Newer code removes a subscription on purpose, and a replacement may handle its events. Delivering those events later could then
 * repeat their effects, so only the subscription that older code has displaced continues by itself.
 *
 * @param activated the subscriptions that become active in the same commit
 */
export function deactivationOf(
  { id, definition, appliesWhenFull = false }: Subscription,
  activated: readonly Subscription[],
  isRollback: boolean,
): Deactivation {
  const [{ event }, target] = [definition, targetOf(definition)];
  const heir = activated
    .map((one) => one.definition)
    .find((one) => one.event === event || targetOf(one) === target);
  return {
    ...{ id, event, target, appliesWhenFull },
    mayBeRestart: isRollback && heir === undefined,
    replacement: heir && replacementText(targetOf(heir), heir.event),
  };
}

export type HeldGap = Pick<Deactivation, "id" | "event" | "target" | "replacement">;

/** A subscription that waits for an operator's decision about a rename misses events too. */
export function heldGapOf({ heir: { name, event = "", target }, old }: Rename): HeldGap {
  return { id: name, event, target, replacement: replacementText(old.target, event) };
}

function replacementText(target: string, event: string): string {
  return `${targetText(target)} on ${show(event)}`;
}
