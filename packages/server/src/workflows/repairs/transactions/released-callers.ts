/**
 * Repairs that earlier releases have accepted, and that the questions about child runs would now refuse. Scripts rely on them, so they go
 * through with a warning. A repair with `requiresDecisions` is never spared a question.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { canAnswer, childIdOf } from "../../repair-rules/domain/decisions.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { childrenByKind, type FailedChild, type Repairs } from "./child-fates.ts";

/**
 * Finds out from a repair's decisions whether its caller may be a script for release 0.4.
 *
 * That release took decisions only in a retry, had no repair count, and applied the decisions only to functions. A caller that goes beyond
 * this gets `requiresDecisions`, because its answers would otherwise be ignored wherever a script for 0.4 is spared the question.
 *
 * A list that may be meant for functions alone leaves the graphs to a plain repair. Otherwise `--not-happened '*'` would repeat the charge
 * of a graph, and a graph's alert would refuse the retry.
 */
export async function repairsOfCaller(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  repair: Repair,
): Promise<Repairs> {
  const { kind, requiresDecisions, repairCount, isBulk, decisions = [] } = repair;
  const asGiven = { repair, ofGraphs: repair };
  if (requiresDecisions === true || !canAnswer(repair)) return asGiven;
  const required = { ...repair, requiresDecisions: true };
  if (kind !== "retried" || repairCount !== undefined)
    return { repair: required, ofGraphs: required };
  if (decisions.length === 0) return asGiven;
  const { called } = await childrenByKind(tx, dependencies, top, asGiven);
  const functionIds = new Set(called.map(({ id }) => id));
  if (top.state.function !== undefined) functionIds.add(top.id);
  const namesGraphStep = decisions.some(
    ({ step }) => !step.endsWith("*") && !functionIds.has(childIdOf(step) ?? top.id),
  );
  // A bulk retry gives one list to graphs and functions alike, so a name in it says nothing about the caller.
  if (namesGraphStep) return isBulk === true ? asGiven : { repair: required, ofGraphs: required };
  return functionIds.size === 0 ? asGiven : { repair, ofGraphs: { ...repair, isPlain: true } };
}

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
