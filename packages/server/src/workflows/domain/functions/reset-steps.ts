/** Which records a repair of a durable function discards, and what it keeps of them: keys, jobs, child runs, signals and decisions. */
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { RUN_STATE_CHARACTERS_MAX } from "../../../base/limits.ts";
import { RefusedChange } from "../decision.ts";
import { setUnresolved } from "../repairs/unresolved.ts";
import type { FunctionDraft } from "./function-draft.ts";
import {
  compensationOf,
  FAILURE,
  INPUT,
  isDone,
  isFinal,
  isInDoubt,
  isMarker,
  isUnsettled,
  jobKeyOf,
  MARKERS_OF_ENDS,
  STOP,
  UNWIND,
  type RecordedStep,
} from "./history.ts";
import { holdsForwarded, restoreSignals } from "./signals.ts";
import { doubtWarning } from "./unread-messages.ts";
import { keepDecision } from "./waits.ts";

/** @param steps by the numbers of their last records @param rerun it and its followers repeat their effects @throws RefusedChange */
export function resetSteps(
  run: FunctionDraft,
  steps: readonly RecordedStep[],
  rerun: RecordedStep | undefined,
): void {
  const undone = new Set(
    steps.filter(({ name }) => {
      const undo = run.facts.steps.get(compensationOf(name));
      return undo !== undefined && isDone(undo) && undo.isDismissed !== true;
    }),
  );
  const repeatedFrom = run.own.isOutdated
    ? 0
    : (steps.find((step) => undone.has(step) || step === rerun)?.number ?? Infinity);
  const discarded = discardedSteps(
    run,
    steps,
    (step) =>
      undone.has(step) ||
      step === rerun ||
      (step.after ?? 0) >= repeatedFrom ||
      holdsForwarded(run, step),
  );
  const places = placesOf(steps, run.own.isDurable === true ? new Set(discarded) : undefined);
  if (run.own.isOutdated && (run.own.isDurable || run.facts.steps.has(INPUT)))
    run.tell({ name: INPUT, kind: "step", state: "reset" });
  const beforeUndone = new Set([...undone].map(({ after }) => after));
  run.own.isOutdated = undefined;
  if (rerun !== undefined) run.own.decisions = undefined;
  for (const step of discarded) {
    const isRerun =
      step === rerun || (isDone(step) && (step.after ?? 0) >= (rerun?.number ?? Infinity));
    const isUndo = step.compensates !== undefined;
    // A value from which an undone step has started may be that step's key.
    const isSpent = isValue(step) && beforeUndone.has(step.number);
    const isNewKey = isRerun || undone.has(step) || (isUndo && isDone(step)) || isSpent;
    if (isRerun && !undone.has(step)) carryDoubt(run, step);
    reset(run, step, isNewKey, places.get(step.after ?? 0));
    if (isUndo || isMarker(step.name) || step.kind === "race") continue;
    const isDecided = step.decision !== undefined && !isRerun && !causesOf(run).has(step.name);
    if (step.decision)
      run.own.decisions &&= run.own.decisions.filter(({ name }) => name !== step.name);
    if (isDecided && rerun === undefined) keepDecision(run, step);
    const isKept = isDecided || (step.output !== undefined && !isNewKey);
    const hasKey = ["step", "task", "send", "ask"].includes(step.kind);
    const round = (step.round ?? 0) + (isNewKey ? 1 : 0);
    run.plan.push({
      ...{ step: step.name, action: isKept && !hasKey ? "redeliver" : "run", isNewKey },
      idempotencyKey: hasKey
        ? ((isNewKey ? undefined : jobKeyOf(step)) ?? run.keyOf(step.name, round))
        : undefined,
    });
  }
  // They were undone before the function came back to them.
  for (const { name, compensates = "", state, isDismissed } of discarded) {
    const earlier = name === compensationOf(compensates) && run.facts.resets.get(compensates);
    if (earlier && isDone({ state }) && !isDismissed && !run.facts.steps.has(compensates))
      reset(run, earlier, true);
  }
  restoreSignals(run, steps, new Set(discarded), rerun);
  if (JSON.stringify(run.state).length > RUN_STATE_CHARACTERS_MAX * 0.9)
    throw new RefusedChange(
      "The run has received more signals than it can buffer again. Restart it, and send them again.",
    );
  // The function gets those messages again, except that of a wait which is rerun.
  if (rerun?.kind !== "signal")
    run.state.warnings &&= run.state.warnings.filter((text) => !text.startsWith(doubtWarning(run)));
}

/** @param isOutdated whether a step's result no longer holds */
function discardedSteps(
  run: FunctionDraft,
  steps: readonly RecordedStep[],
  isOutdated: (step: RecordedStep) => boolean,
): readonly RecordedStep[] {
  const numberOf = (name: string): number => run.facts.steps.get(name)?.number ?? Infinity;
  const causes = causesOf(run);
  const stoppedAt = Math.min(numberOf(STOP), numberOf(UNWIND));
  const failedAt = Math.min(stoppedAt, ...[...causes].map(numberOf));
  const reactedTo = new Set(
    steps.flatMap(({ name, after, compensates }) => (isMarker(name) || compensates ? [] : after)),
  );
  const lostAt = new Map(
    steps.flatMap(({ losers = [], after = 0 }) => losers.map((loser) => [loser, after])),
  );
  const numbers = new Set<number>();
  let latestStart = -1;
  for (const step of steps) {
    const { name, number, after = 0, state } = step;
    if (isMarker(name) && !MARKERS_OF_ENDS.has(name)) continue;
    // Promise.all hides the failures that follow its first one, and a stop hides all.
    const isHiddenFailure =
      state === "failed" && (number > stoppedAt || (number > failedAt && !reactedTo.has(number)));
    // The loser of a race runs again with its winner.
    const isCutOff =
      (state === "cancelled" && (number > stoppedAt || after <= latestStart)) ||
      (state !== "succeeded" && numbers.has(lostAt.get(name) ?? -1));
    const isUnfinished =
      causes.has(name) || isHiddenFailure || isCutOff || step.isAborted === true || !isFinal(step);
    const isReaction = after >= stoppedAt || numbers.has(after);
    if (!isUnfinished && !isReaction && !isMarker(name) && !step.compensates && !isOutdated(step))
      continue;
    numbers.add(number);
    if (isFinal(step)) latestStart = Math.max(latestStart, after);
  }
  requireSameNumbers(steps, numbers);
  return steps.filter(({ number }) => numbers.has(number));
}

/**
 * By number, the names of the successes after which a retry is expected to go on as before. Timers and races can end otherwise.
 *
 * @param discarded under the rules of `durable`, where races follow no record of their own, and a kept failure counts too
 */
function placesOf(
  steps: readonly RecordedStep[],
  discarded: ReadonlySet<RecordedStep> | undefined,
): ReadonlyMap<number, string> {
  const places = new Map([[0, "(start)"]]);
  for (const step of steps) {
    const { name, number, kind, state } = step;
    if (MARKERS_OF_ENDS.has(name)) break;
    const isPlace = discarded
      ? state === "succeeded" || !discarded.has(step)
      : state === "succeeded" && kind !== "race" && kind !== "sleep";
    if (isPlace) places.set(number, name);
  }
  return places;
}

/** The steps whose failures have ended the function. */
function causesOf({ facts }: FunctionDraft): ReadonlySet<string> {
  const { target = "", output = "null" } = facts.steps.get(FAILURE) ?? {};
  const summary = readJson(output);
  const causes: unknown = isJsonObject(summary) && summary["causes"];
  return new Set([target, ...(Array.isArray(causes) ? causes.map(String) : [])]);
}

function isValue({ kind }: Pick<RecordedStep, "kind">): boolean {
  return kind === "random" || kind === "uuid";
}

/** A step that gets a new key leaves behind what it may have done under its old one. */
function carryDoubt(run: FunctionDraft, step: RecordedStep): void {
  const { name, round = 0, isUndoable, error } = step;
  if (isUndoable !== true || !isInDoubt(step) || run.facts.steps.has(compensationOf(name))) return;
  const idempotencyKey = jobKeyOf(step) ?? run.keyOf(name, round);
  const left = { step: `${name} (${idempotencyKey})`, idempotencyKey, message: error?.message };
  setUnresolved(run.state, [
    ...(run.own.carried ?? []),
    { ...left, reason: "in_doubt", canUndo: false },
  ]);
  run.own.carried = run.state.unresolved;
}

/**
 * Concurrent branches can use one name in turn. If a repair delays an earlier one of those steps, a later one that is kept would get
 * its number and run again, and its result would go to the other branch.
 */
function requireSameNumbers(steps: readonly RecordedStep[], discarded: ReadonlySet<number>): void {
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
        `Concurrent branches have steps named ${base}, which this would mix up. Restart the run instead.`,
      );
  }
}

/** @param isNewKey the step must repeat its effect @param place the step that it has followed */
export function reset(
  run: FunctionDraft,
  step: Omit<RecordedStep, "startedMs">,
  isNewKey: boolean,
  place?: string,
): void {
  const {
    name,
    kind,
    state,
    isUndoable,
    isIdempotent,
    isUndoneByKey,
    compensates,
    round = 0,
  } = step;
  const isAction =
    ["step", "task", "workflow", "send", "ask"].includes(kind) && !compensates && !isMarker(name);
  const hasEffect = isAction && !isNewKey && (state === "succeeded" || isInDoubt(step));
  run.tell({
    ...{ name, kind, state: "reset", round: isNewKey ? round + 1 : round },
    ...(hasEffect && { isInDoubt: true, key: jobKeyOf(step), target: place }),
    ...(hasEffect && { isUndoable, isIdempotent, isUndoneByKey }),
    ...(compensates && (!isDone(step) || isUnsettled(step)) && { compensates }),
    ...(isValue(step) && !isNewKey && { output: step.output }),
  });
  if (isNewKey) run.forgetWork(name);
  else if (compensates === undefined || name === compensationOf(compensates)) run.keepWork(step);
}
