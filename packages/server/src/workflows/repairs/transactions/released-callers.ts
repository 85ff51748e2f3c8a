/**
 * Repairs that earlier releases have accepted, and that the questions about child runs would now refuse. Scripts rely on them, so they go
 * through with a warning. A caller that sends `requireDecisions` is never spared a question.
 */
import { canAnswer, childIdOf } from "../../repair-rules/domain/decisions.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { FailedChild } from "./child-fates.ts";

/** Whether the repair lists no questions of child functions. Such a function refuses by itself when the run comes to it. */
export function skipsFunctions({ state }: RunRow, repair: Repair): boolean {
  if (canAnswer(repair)) return false;
  return repair.kind === "rerun" || (state.function === undefined && repair.kind !== "retried");
}

/** The child functions to plan. One under an optional or an undone step is left out, and refuses by itself. */
export function askedFunctions(
  { state }: RunRow,
  repair: Repair,
  functions: readonly FailedChild[],
): readonly FailedChild[] {
  if (state.function !== undefined || repair.requiresDecisions === true) return functions;
  const states = storedStepStates(state);
  return functions.filter(({ topStep }) => ["failed", "cancelled"].includes(states.get(topStep)));
}

/**
 * Whether the decisions of a retry may be a fixed list for release 0.4, which has applied them only to functions. The graphs of that retry are
 * repaired plainly. Otherwise `--not-happened '*'` would repeat the charge of a graph, and a graph's alert would refuse the retry.
 *
 * @param functionIds the functions among the repaired run and its failed children
 */
export function isListForFunctions(
  top: RunRow,
  repair: Repair,
  functionIds: ReadonlySet<string>,
): boolean {
  const { kind, requiresDecisions, repairCount, decisions = [] } = repair;
  if (kind !== "retried" || requiresDecisions === true || repairCount !== undefined) return false;
  return (
    decisions.length > 0 &&
    functionIds.size > 0 &&
    decisions.every(({ step }) => step.endsWith("*") || functionIds.has(childIdOf(step) ?? top.id))
  );
}
