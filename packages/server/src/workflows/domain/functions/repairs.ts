/** Retry, rerun and skip for durable functions: which steps they discard. The section "Commands" of docs/functions.md has the rules. */
import { AppError } from "../../../base/errors.ts";
import { RefusedChange, UnchangedRun } from "../decision.ts";
import type { Repair } from "../run-state.ts";
import { abort, revive } from "./endings.ts";
import type { FunctionDraft } from "./function-draft.ts";
import { waitsOf } from "./function-state.ts";
import { isFinal, STOP, type RecordedStep } from "./history.ts";

/** @throws RefusedChange, UnchangedRun; AppError step_not_found */
export function repair(run: FunctionDraft, command: Repair): void {
  const { state, facts } = run;
  const named = namedStep(run, command);
  if (command.kind === "skipped" && named !== undefined && isDone(named)) throw new UnchangedRun();
  if (state.isClosed !== true) return repairLive(run, command, named);
  if (command.kind === "rerun" && command.input !== undefined)
    throw new RefusedChange(
      "The steps of a function take no other input. Restart the run instead.",
    );
  if (state.ending === undefined && command.kind !== "rerun") {
    if (command.kind === "retried") throw new UnchangedRun();
    throw new RefusedChange("The run has succeeded. Rerun the step instead.");
  }
  const steps = [...facts.steps.values()].toSorted((a, b) => a.number - b.number);
  const isUndone = steps.some(({ compensates }) => compensates !== undefined);
  if (command.kind === "redriven" && (isUndone || state.ending?.state === "cancelled"))
    throw new RefusedChange(
      `The run ${isUndone ? "has undone its steps" : "was cancelled"}. Retry it instead.`,
    );
  // A new child would repeat what that one has not undone.
  if (facts.leftoverChildId !== undefined && !hasLeftovers(steps))
    throw new RefusedChange(
      `The child run ${facts.leftoverChildId} has unfinished compensations. Retry that run or skip them first.`,
    );
  revive(run);
  if (hasLeftovers(steps)) finishCompensations(run, steps, command, named);
  else resetSteps(run, steps, command.kind === "rerun" ? named : undefined);
  if (command.kind !== "skipped" || named === undefined) return;
  const { name, kind, target, after, compensates, round } = named;
  run.append({ name, kind, state: "reset", round });
  run.tell({ name, kind, target, after, compensates, state: "skipped" });
}

/** Retries a run for its parent. One that cannot go on ends again as it did. */
export function retryForParent(run: FunctionDraft): void {
  const { isClosed, ending } = run.state;
  if (isClosed !== true || ending === undefined) return;
  try {
    repair(run, { kind: "retried" });
  } catch (error) {
    if (!(error instanceof RefusedChange)) throw error;
    abort(run, ending);
  }
}

function namedStep({ facts }: FunctionDraft, command: Repair): RecordedStep | undefined {
  if (command.kind !== "rerun" && command.kind !== "skipped") return undefined;
  const { name = "" } = command;
  const step = facts.steps.get(name);
  if (step !== undefined && step.kind !== "stop" && step.kind !== "failure") return step;
  throw new AppError("step_not_found", `The run has recorded no step ${JSON.stringify(name)}.`, {
    name,
  });
}

/** The function may have reacted to every final record, so only a step that has not ended can change. */
function repairLive(run: FunctionDraft, command: Repair, named: RecordedStep | undefined): void {
  if (command.kind === "retried" && run.state.ending === undefined) throw new UnchangedRun();
  if (command.kind !== "skipped" || named === undefined || isFinal(named))
    throw new RefusedChange("The function has not ended. Wait for its end, or cancel it first.");
  const [step] = waitsOf(run.own).find(([, { name }]) => name === named.name) ?? [];
  if (step === undefined) return run.tell({ name: named.name, kind: named.kind, state: "skipped" });
  run.stopped.push(step);
  run.settle(step, { state: "skipped" });
}

function isDone({ state }: RecordedStep): boolean {
  return state === "succeeded" || state === "skipped";
}

/** Whether compensation has begun and is not complete. */
function hasLeftovers(steps: readonly RecordedStep[]): boolean {
  // The first compensation can have had its effect without a record.
  if (steps.every(({ kind }) => kind !== "failure")) return false;
  const undone = new Set(steps.filter(isDone).map(({ compensates }) => compensates));
  return steps.some(
    ({ name, state, isUndoable }) =>
      state === "succeeded" && isUndoable === true && !undone.has(name),
  );
}

/** The function fails again as it did, and runs only the compensations that are left. */
function finishCompensations(
  run: FunctionDraft,
  steps: readonly RecordedStep[],
  command: Repair,
  named: RecordedStep | undefined,
): void {
  if (
    named !== undefined &&
    (named.compensates === undefined || (command.kind === "rerun" && isDone(named)))
  )
    throw new RefusedChange(
      "The run's compensations are not complete. Retry it, or skip those that fail.",
    );
  for (const step of steps)
    if (step.compensates !== undefined && !isDone(step)) reset(run, step, false);
  const { error } = run.facts.steps.get(STOP) ?? {};
  if (error !== undefined)
    run.state.ending = { state: error.code === "run_cancelled" ? "cancelled" : "failed", error };
}

/** @param steps by the numbers of their last records */
function resetSteps(
  run: FunctionDraft,
  steps: readonly RecordedStep[],
  rerun: RecordedStep | undefined,
): void {
  const byName = run.facts.steps;
  const repeated = new Set(steps.flatMap(({ compensates }) => byName.get(compensates ?? "") ?? []));
  if (rerun !== undefined) repeated.add(rerun);
  const repeatedFrom = steps.find((step) => repeated.has(step))?.number ?? Infinity;
  const stoppedAt = byName.get(STOP)?.number ?? Infinity;
  const cause = byName.get(steps.find(({ kind }) => kind === "failure")?.target ?? "");
  const reactedTo = new Set(steps.map(({ after }) => after));
  const discarded = new Set<number>();
  for (const step of steps) {
    const { number, after = 0, kind, state } = step;
    // Promise.all hides the failures that follow its first one.
    const isHiddenFailure =
      state === "failed" && number > (cause?.number ?? stoppedAt) && !reactedTo.has(number);
    const isUnfinished =
      step === cause || isHiddenFailure || step.isAborted === true || !isFinal(step);
    const isFollower = after >= repeatedFrom;
    const isReaction = after >= stoppedAt || discarded.has(after);
    const isMarker = kind === "stop" || kind === "failure" || step.compensates !== undefined;
    if (!isUnfinished && !isFollower && !isReaction && !isMarker && !repeated.has(step)) continue;
    discarded.add(number);
    // A step that has failed may have had its effect all the same, so it keeps its idempotency key.
    reset(
      run,
      step,
      step === rerun || (isDone(step) && (repeated.has(step) || isFollower || isMarker)),
      isFollower,
    );
  }
  requireSameNumbers(steps, discarded);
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

/** @param isNewRound the step must repeat its effect @param isOutdated its input may change */
function reset(
  run: FunctionDraft,
  step: RecordedStep,
  isNewRound: boolean,
  isOutdated = false,
): void {
  const { name, kind, workId, round = 0 } = step;
  run.tell({ name, kind, state: "reset", round: isNewRound ? round + 1 : round });
  if (kind === "workflow" && workId !== undefined && !isDone(step) && !isNewRound && !isOutdated)
    (run.own.continued ??= []).push([name, workId]);
}
