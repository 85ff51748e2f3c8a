/**
 * The rule for the retry, rerun, skip and redrive of a run: which steps need an operator's decision, and which decisions contradict each
 * other. Graphs and functions each describe their steps as {@link Effect}s, and carry the answers out in their own way. It does not apply
 * to a restart, or to Conductor's workflows. README.md of this feature explains the rule.
 */
import type { Answer, Danger } from "@baton/sdk/internal";

import { RefusedChange } from "../../runs/domain/decision.ts";
import { warn, type RunNotices } from "../../runs/domain/unresolved.ts";

/** A step that has succeeded or is in doubt, and that no compensation has undone. The step that a rerun or skip names is none. */
export interface Effect {
  /** False: the step is in doubt. */
  readonly hasSucceeded: boolean;
  /** It ran because of a failure or at the end of the run, so it may be a refund or an unlock. */
  readonly isReaction: boolean;
  /** The repair makes it run again. */
  readonly isDiscarded: boolean;
  /** For functions: only its position among steps of the same name identifies it, and an earlier step runs again. */
  readonly isNumbered?: boolean;
  /** Baton itself prevents a second effect: it recognises a message by its key, and continues a child run. */
  readonly isDeduplicated?: boolean;
  /** For graphs: an unfinished `each` or loop that starts from its beginning, and so repeats the items that have succeeded. */
  readonly repeatsItems?: boolean;
  /** For graphs: an `each` or loop whose items have had effects, and that starts from its beginning with a list that may differ. */
  readonly hasOtherList?: boolean;
  /** As the step declares it. */
  readonly isIdempotent: boolean | undefined;
  /** For functions: another result, such as a shorter list, would give the keys of later effects to other work. */
  readonly feedsLaterEffect?: boolean;
}

/**
 * Why an effect needs a decision, or undefined if it needs none. The first condition that fits wins.
 *
 * @param hasReaction the run has a reaction that the repair discards, or a run above or below it has one
 */
export function dangerOf(effect: Effect, hasReaction: boolean): Danger | undefined {
  if (effect.isReaction) return "reaction";
  // Baton cannot tell what a reaction has reversed, so it asks about every effect, including those that the repair would keep.
  if (hasReaction) return "maybe_reversed";
  if (!effect.isDiscarded) return undefined;
  if (effect.isNumbered === true) return "numbered";
  if (effect.hasOtherList === true) return "changed_list";
  if (effect.repeatsItems === true) return effect.isIdempotent === true ? undefined : "outdated";
  if (effect.isDeduplicated === true) return undefined;
  // A step in doubt runs again under its old key, which is safe unless its service ignores keys.
  if (!effect.hasSucceeded) return effect.isIdempotent === false ? "in_doubt" : undefined;
  // A succeeded step that is declared idempotent may run again unasked, unless a later effect may use its result. If a second read returned
  // a shorter list, the keys of later payments would go to other items, which would then not be paid.
  return effect.isIdempotent === true && effect.feedsLaterEffect !== true ? undefined : "outdated";
}

/**
 * Whether a step takes effect again under a new idempotency key. Its service would answer the old key with the old result, also after a refund.
 * A step in doubt otherwise keeps its key, so that its service can tell whether it has seen the step.
 */
export function needsNewKey(
  { hasSucceeded, danger }: { readonly hasSucceeded: boolean; readonly danger: Danger | undefined },
  answer: Answer | undefined,
): boolean {
  if (answer === undefined || answer === "happened") return false;
  if (hasSucceeded || danger === "reaction") return true;
  // For a charge in doubt that a reaction may have refunded, `not_happened` can mean that it was made and refunded, so its key may be
  // spent. `again` leaves open that the charge stands, and a new key could then charge twice.
  // A step with one of the other two dangers that has not succeeded is an `each` or a loop, whose items have spent their keys.
  const mayBeSpent =
    danger === "maybe_reversed" || danger === "outdated" || danger === "changed_list";
  return mayBeSpent && answer === "not_happened";
}

/**
 * Refuses to repeat a step while every reaction is kept as done. A lock would be taken again, and its unlock would never run.
 *
 * @param repeated a step that may have been reversed, and takes effect again
 * @throws RefusedChange
 */
export function requireReversible(
  repeated: string | undefined,
  reactions: readonly { readonly name: string; readonly isKept: boolean }[],
): void {
  const [first] = reactions;
  if (repeated !== undefined && first !== undefined && reactions.every(({ isKept }) => isKept))
    throw new RefusedChange(
      `Step ${repeated} would take effect again, but you have kept ${first.name}, which could never reverse it again after another failure. Answer "again" for ${first.name} too.`,
    );
}

/** A repair goes ahead in spite of a danger. Its run shows the text, and is listed as a risk. */
export function warnOfRepair(state: RunNotices, text: string): void {
  warn(state, text);
  state.repairWarningCount = (state.repairWarningCount ?? 0) + 1;
}
