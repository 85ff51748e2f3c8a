/** Which records of a durable function no longer hold when it is repaired, whatever their effects. */
import { ACCEPTED } from "@baton/sdk/internal";

import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import {
  stepsKeptAhead,
  FAILURE,
  inOrder,
  isAction,
  isDone,
  isFinal,
  isInDoubt,
  isMarker,
  MARKERS_OF_ENDS,
  STOP,
  UNWIND,
  unreachedEffects,
  type RecordedStep,
  type StepRecord,
} from "./history.ts";

type Steps = ReadonlyMap<string, RecordedStep>;

export interface Affected {
  /** They have ended the function, or its end has cut them off. */
  readonly unfinished: Set<RecordedStep>;
  /** They have started because of that, as in `catch` and `finally`. */
  readonly reactions: Set<RecordedStep>;
  /** They have started after a step that runs again. */
  readonly outdated: Set<RecordedStep>;
  /** The function has thrown an error of its own, at a point that the records do not show. */
  readonly hasThrown: boolean;
  /** The three sets, compensations, and the markers of the end. */
  readonly all: Set<RecordedStep>;
}

/** The steps whose failures have ended the function. */
export function causesOf(steps: Steps): ReadonlySet<string> {
  const { target = "", output = "null" } = steps.get(FAILURE) ?? {};
  const summary = readJson(output);
  const causes: unknown = isJsonObject(summary) && summary["causes"];
  // Without a cause, the target is the last failure that the code has seen. A stop can come just after the replay of a kept one.
  const last = steps.get(target);
  const wasCaught =
    last && steps.has(STOP) && Array.isArray(causes) && stepsKeptAhead(steps).has(last);
  return new Set([
    ...(wasCaught ? [] : [target]),
    ...(Array.isArray(causes) ? causes.map(String) : []),
  ]);
}

/** The steps that were open at a stop and do not record their starts. They may have run, unless they had to wait for an effect ahead. */
export function unrecordedStarts(
  steps: Steps,
  resets: ReadonlyMap<string, StepRecord>,
): ReadonlySet<RecordedStep> {
  const stoppedAt = steps.get(STOP)?.number ?? 0;
  const keptAhead = [...stepsKeptAhead(steps)].filter(
    (one) => isAction(one) && !steps.has(ACCEPTED + one.name),
  );
  const isBehind = unreachedEffects(steps, resets).length > 0;
  const byNumber = new Map(steps.values().map((one) => [one.number, one]));
  const hasWaited = (step: RecordedStep): boolean => {
    if (isBehind || keptAhead.length === 0) return isBehind;
    const path = new Set([step]);
    for (const { after = 0 } of path) path.add(byNumber.get(after) ?? step);
    // The path of such a step begins at a kept record, which those before it have led to.
    const from = keptAhead.includes(step) ? ([...path].at(-1)?.number ?? 0) : 0;
    return keptAhead.some((one) => isDone(one) && one.number > from && !path.has(one));
  };
  return new Set(
    steps.values().filter((step) => {
      const { kind, state, number, after = 0, isUndoable, isIdempotent } = step;
      const wasOpen =
        kind === "step" && state === "cancelled" && after < stoppedAt && number > stoppedAt;
      return (
        wasOpen &&
        !isUndoable &&
        isIdempotent !== false &&
        ((step.round ?? 0) > 0 || !hasWaited(step))
      );
    }),
  );
}

/** @param followsRepeated whether it follows a step that takes effect again */
export function affectedSteps(
  byName: Steps,
  followsRepeated: (step: RecordedStep) => boolean,
  mustGo: (step: RecordedStep) => boolean,
): Affected {
  const [steps, causes, keptAhead] = [inOrder(byName), causesOf(byName), stepsKeptAhead(byName)];
  const numberOf = (name: string): number => byName.get(name)?.number ?? Infinity;
  const stoppedAt = Math.min(numberOf(STOP), numberOf(UNWIND));
  const failedAt = Math.min(stoppedAt, ...[...causes].map(numberOf));
  // A kept failure has an older record than the steps that ran again before it.
  const isKeptCause = [...keptAhead].some(({ number }) => number === failedAt);
  const seenAt =
    (isKeptCause ? steps.find(({ after }) => after === failedAt)?.number : undefined) ?? failedAt;
  const reactedTo = new Set(
    steps.flatMap(({ name, after, compensates }) => (isMarker(name) || compensates ? [] : after)),
  );
  const lostAt = new Map(
    steps.flatMap(({ losers = [], after = 0 }) => losers.map((loser) => [loser, after])),
  );
  const found: Affected = {
    unfinished: new Set(),
    reactions: new Set(),
    outdated: new Set(),
    hasThrown: failedAt === Infinity && byName.has(FAILURE),
    all: new Set(),
  };
  const numbers = new Set<number>();
  const reacting = new Set<number>();
  // A step that is kept gives its result at once, so a reaction behind it names that old record.
  const accepted = new Set(
    steps.flatMap(({ name, number }) =>
      byName.get(ACCEPTED + name)?.target === FAILURE ? number : [],
    ),
  );
  let latestStart = -1;
  for (const step of steps) {
    const { name, number, after = 0, state } = step;
    const isLapsed = name.startsWith(ACCEPTED) && step.target !== FAILURE;
    if (isMarker(name) && !MARKERS_OF_ENDS.has(name) && !isLapsed) continue;
    // Promise.all hides the failures that follow its first one, and a stop hides all.
    const isHiddenFailure =
      state === "failed" && (number > stoppedAt || (number > failedAt && !reactedTo.has(number)));
    // The loser of a race runs again with its winner.
    const isCutOff =
      (state === "cancelled" && (number > stoppedAt || after <= latestStart)) ||
      (state !== "succeeded" && numbers.has(lostAt.get(name) ?? -1));
    const isUnfinished =
      causes.has(name) || isHiddenFailure || isCutOff || step.isAborted === true || !isFinal(step);
    // After `allSettled`, a reaction follows the branch that has ended last, just as the next step of that branch would.
    const isLateEffect =
      after >= seenAt && isAction(step) && (isDone(step) || (isInDoubt(step) && !isUnfinished));
    const isReaction =
      isLateEffect ||
      after >= stoppedAt ||
      reacting.has(after) ||
      ((accepted.has(after) || step.isCleanUp === true) && number > failedAt);
    const isOutdated =
      (followsRepeated(step) && !accepted.has(number)) || (numbers.has(after) && !isReaction);
    if (
      !isUnfinished &&
      !isReaction &&
      !isOutdated &&
      !isMarker(name) &&
      !step.compensates &&
      !mustGo(step)
    )
      continue;
    found.all.add(step);
    numbers.add(number);
    if (isUnfinished) found.unfinished.add(step);
    if (isOutdated) found.outdated.add(step);
    // The work that a cleanup has followed may run again without its lock.
    if (isReaction || (isOutdated && step.isCleanUp === true)) found.reactions.add(step);
    // An error without a cause can stem from any failure that the function has caught.
    const mayBeCause = state === "failed" && found.hasThrown;
    if (isReaction || mayBeCause || (isUnfinished && number >= failedAt)) reacting.add(number);
    if (isFinal(step)) latestStart = Math.max(latestStart, after);
  }
  return found;
}

/**
 * Concurrent branches can use one name in turn. If a repair delays an earlier one of those steps, a later one that is kept would get
 * its number and run again, and its result would go to the other branch.
 *
 * @throws RefusedChange
 */
export function requireSameNumbers(steps: readonly RecordedStep[], { all }: Affected): void {
  const discarded = new Set(all.values().map(({ number }) => number));
  const numbered = steps.map((step) => {
    const [, base = step.name, count = 1] = /^(.*)~(\d+)$/.exec(step.name) ?? [];
    return { step, base, count: Number(count) };
  });
  for (const [base, alike] of Map.groupBy(numbered, (one) => one.base)) {
    const keptMax = alike.reduce(
      (most, { step, count }) => (discarded.has(step.number) ? most : Math.max(most, count)),
      0,
    );
    if (
      alike.some(
        ({ step, count }) =>
          count < keptMax && discarded.has(step.number) && discarded.has(step.after ?? 0),
      )
    )
      throw new RefusedChange(
        `Concurrent branches have steps named ${base}, which this would mix up. Restart the run instead, which repeats all its steps.`,
      );
  }
}
