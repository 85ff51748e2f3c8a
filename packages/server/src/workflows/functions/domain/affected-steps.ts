/**
 * Finds the records of a durable function that no longer hold when it is repaired. The server does not know the function's code, so it
 * infers `catch` and `finally` from the order of the records: each has a `number`, and its `after` is the number of the record that the
 * step has followed. A reaction that is missed here, such as a refund, lets a retry ship unpaid. repair-plan.ts then judges the effects of
 * these steps.
 */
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
  /** The steps whose failures have ended the function, and those that its end has cut off. */
  readonly unfinished: Set<RecordedStep>;
  /** The steps that have started because of that failure or end, as in `catch` and `finally`. */
  readonly reactions: Set<RecordedStep>;
  /** The steps that have started after a step that runs again, and so may have used its old result. */
  readonly outdated: Set<RecordedStep>;
  /** The function has thrown an error of its own, at a point that the records do not show. */
  readonly hasThrown: boolean;
  /** The three sets above, the compensations, the markers of the end, and the steps that the repair itself names. */
  readonly all: Set<RecordedStep>;
}

/** The steps whose failures have ended the function. */
export function causesOf(steps: Steps): ReadonlySet<string> {
  const { target = "", output = "null" } = steps.get(FAILURE) ?? {};
  const summary = readJson(output);
  const causes: unknown = isJsonObject(summary) && summary["causes"];
  // If the error has no cause, the target is only the last failure that the code has seen. A stop can come just after the replay of a
  // failure that the code had caught, and that an earlier repair has kept. That failure is no cause. Otherwise the next retry would try a
  // declined card again, although a voucher has paid instead.
  const last = steps.get(target);
  const wasCaught =
    last && steps.has(STOP) && Array.isArray(causes) && stepsKeptAhead(steps).has(last);
  return new Set([
    ...(wasCaught ? [] : [target]),
    ...(Array.isArray(causes) ? causes.map(String) : []),
  ]);
}

/**
 * The steps that were open when the run was stopped, and that do not record their starts. They may have run, so they count as in doubt. A
 * step is exempt if its worker had to defer it until the function came back to an effect from before an earlier repair.
 */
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
    // `path` has the step and the records that have led to it. A kept effect outside of it still lay ahead, so the worker has deferred the
    // step. If the step is itself kept ahead, its path begins at a kept record, and the code has passed the effects before that.
    const from = keptAhead.includes(step) ? ([...path].at(-1)?.number ?? 0) : 0;
    return keptAhead.some((one) => isDone(one) && one.number > from && !path.has(one));
  };
  return new Set(
    steps.values().filter((step) => {
      const { kind, state, number, after = 0, isUndoable, isIdempotent } = step;
      const wasOpen =
        kind === "step" && state === "cancelled" && after < stoppedAt && number > stoppedAt;
      // A step with a compensation or with `idempotent: false` records its start, so `isInDoubt` judges it. A step in a later round has
      // begun before, and workers do not defer it. If a step that has run were missed here, no operator would be asked whether a reaction
      // has refunded it. If a deferred step were included, its worker would no longer defer it after the retry, and a renamed charge could
      // pay twice.
      return (
        wasOpen &&
        !isUndoable &&
        isIdempotent !== false &&
        ((step.round ?? 0) > 0 || !hasWaited(step))
      );
    }),
  );
}

/**
 * Sorts the records in one pass, in their order, so that each step inherits from the step that it has followed.
 *
 * @param followsRepeated whether a step has started after one that takes effect again
 * @param mustGo whether the repair discards a step for a reason of its own, such as a rerun or a decision
 */
export function affectedSteps(
  byName: Steps,
  followsRepeated: (step: RecordedStep) => boolean,
  mustGo: (step: RecordedStep) => boolean,
): Affected {
  const [steps, causes, keptAhead] = [inOrder(byName), causesOf(byName), stepsKeptAhead(byName)];
  const numberOf = (name: string): number => byName.get(name)?.number ?? Infinity;
  const stoppedAt = Math.min(numberOf(STOP), numberOf(UNWIND));
  const failedAt = Math.min(stoppedAt, ...[...causes].map(numberOf));
  // `seenAt` is the record from which the code knew of the failure. If an earlier repair has kept that failure, its record is older than
  // the steps that ran again before it, and those must not count as reactions.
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
  // `numbers` has the record numbers of the steps in `found.all`, and `reacting` those whose followers are reactions.
  const numbers = new Set<number>();
  const reacting = new Set<number>();
  // `accepted` has the reactions that an operator has kept in an earlier repair. Such a step gives its result at once, so a reaction behind
  // it names that old record.
  const accepted = new Set(
    steps.flatMap(({ name, number }) =>
      byName.get(ACCEPTED + name)?.target === FAILURE ? number : [],
    ),
  );
  let latestStart = -1;
  for (const step of steps) {
    const { name, number, after = 0, state } = step;
    // An `(accepted)` marker without a target lasts only until the next repair (see `accept`), so it is discarded like the markers of the
    // end.
    const isLapsed = name.startsWith(ACCEPTED) && step.target !== FAILURE;
    if (isMarker(name) && !MARKERS_OF_ENDS.has(name) && !isLapsed) continue;
    // `Promise.all` reports only its first failure, and a stop reports none. The code has not handled the other failures, so those steps
    // are retried too.
    const isHiddenFailure =
      state === "failed" && (number > stoppedAt || (number > failedAt && !reactedTo.has(number)));
    // A step is cut off if the stop has cancelled it, or if it has lost a race whose winner is affected. Kept as cancelled, it would never
    // run, and could not win the repeated race. The record of a race names its `losers`, and follows the record in `lostAt`. Without that
    // list, a cancelled step counts as a loser if it was created no later than an affected step that ended before it: `latestStart` is the
    // highest `after` of those.
    const isCutOff =
      (state === "cancelled" && (number > stoppedAt || after <= latestStart)) ||
      (state !== "succeeded" && numbers.has(lostAt.get(name) ?? -1));
    const isUnfinished =
      causes.has(name) || isHiddenFailure || isCutOff || step.isAborted === true || !isFinal(step);
    // After `allSettled`, a reaction follows the branch that has ended last, just as the next step of that branch would. The records
    // cannot tell them apart, so every effect that started after the failure counts as a reaction.
    const isLateEffect =
      after >= seenAt && isAction(step) && (isDone(step) || (isInDoubt(step) && !isUnfinished));
    // The other three cases also find steps without an effect, such as a sleep in `catch`, whose old result the retry must not replay: a
    // step that began after the stop, one that follows a reaction or the failure, and one that ended after the failure and is a clean-up or
    // follows a kept reaction. In the last case, `after` can name a record from before an earlier repair, so only that test sees that an
    // unlock has run again. Without it, the retry would go on without its lock.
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
    // An outdated clean-up, such as an unlock, counts as a reaction. Otherwise the work before it could run again without its lock.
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
      // A discarded step is delayed only if the step before it runs again too. Otherwise the replay creates it at the same point as before,
      // and it gets its old number.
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
