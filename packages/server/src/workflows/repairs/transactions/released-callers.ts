/**
 * Repairs that earlier releases have accepted, and that the questions about child runs would now refuse. Scripts rely on them, so they go
 * through with a warning. A caller that sends `requireDecisions` is never spared a question.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { planGraphRepair } from "../../graphs/domain/decided-repair.ts";
import { canAnswer } from "../../repair-rules/domain/decisions.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import type { FailedChild } from "./child-fates.ts";
import type { Summary } from "./function-summary.ts";
import { readGraph } from "./stored-graph.ts";

/** Whether the repair lists no questions of child functions. Such a function refuses by itself when the run comes to it. */
export function skipsFunctions({ state }: RunRow, repair: Repair): boolean {
  if (canAnswer(repair)) return false;
  return repair.kind === "rerun" || (state.function === undefined && repair.kind !== "retried");
}

/** The child functions to plan. One under a failed optional step is left out: it refuses by itself, and the run goes on without it. */
export function askedFunctions(
  { state }: RunRow,
  repair: Repair,
  functions: readonly FailedChild[],
): readonly FailedChild[] {
  if (state.function !== undefined || repair.requiresDecisions === true) return functions;
  const states = storedStepStates(state);
  return functions.filter(({ topStep }) => states.get(topStep) !== "ignored");
}

/**
 * Whether a retry's decisions answer only questions of functions. Release 0.4 has asked no others, so its scripts may send such a fixed list.
 * The graphs of that retry are repaired plainly. Call it only if no child graph has taken a decision.
 */
export async function isListForFunctions(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { repair, functions }: { readonly repair: Repair; readonly functions: Iterable<Summary> },
): Promise<boolean> {
  const { kind, requiresDecisions, decisions = [] } = repair;
  if (kind !== "retried" || requiresDecisions === true || decisions.length === 0) return false;
  const graph = await readGraph(tx, dependencies, top);
  if (graph === undefined) return true;
  return (
    [...functions].some((one) => one.decisions.length > 0) &&
    planGraphRepair(graph, repair).questions.every(({ decision }) => decision === undefined)
  );
}
