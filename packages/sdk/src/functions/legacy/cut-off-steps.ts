/** A retry that discards the winner of a race must also discard what the race has cancelled, or that would win with an error. */
import { isMarker } from "../core/fold-record.ts";
import type { LegacyReplay } from "./replay.ts";

/** @param causes the failed steps, which a retry discards like the undone ones and all their followers */
export function cutOffSteps(
  { history, cutOff }: LegacyReplay,
  causes: readonly string[],
): string[] {
  if (cutOff.size === 0) return [];
  const names: string[] = [];
  const discarded = new Set<number>();
  let firstUndone = Infinity;
  for (const step of [...history.steps.values()].sort((a, b) => a.number - b.number)) {
    const { name, number, after, state } = step;
    if (isMarker(name) || step.compensates) continue;
    const isUndone = step.isUndoable && state === "succeeded";
    if (isUndone) firstUndone = Math.min(firstUndone, number);
    const isKnown = isUndone || causes.includes(name) || after >= firstUndone;
    const isCutOff = discarded.has(cutOff.get(name) ?? -1);
    if (isKnown || isCutOff || discarded.has(after)) discarded.add(number);
    if (!isKnown && isCutOff && state !== "succeeded") names.push(name);
  }
  return names;
}
