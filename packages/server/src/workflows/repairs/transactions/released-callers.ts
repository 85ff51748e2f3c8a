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
 * of a graph, and a graph's alert would refuse the retry. That is so if one of the runs is a function, or if the list points to no step of a graph.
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
  const forFunctions = { repair, ofGraphs: { ...repair, isPlain: true } };
  if (decisions.length === 0) return forFunctions;
  // Every function that the list could reach counts, even one that only an answer about a step before it would reset.
  const reached = { ...asGiven, isInQuestion: () => true };
  const { called, graphs } = await childrenByKind(tx, dependencies, top, reached);
  const functionIds = new Set(called.map(({ id }) => id));
  if (top.state.function !== undefined) functionIds.add(top.id);
  const namesGraphStep = decisions.some(
    ({ step }) => !step.endsWith("*") && !functionIds.has(childIdOf(step) ?? top.id),
  );
  // A bulk retry gives one list to graphs and functions alike, so a name in it says nothing about the caller.
  if (namesGraphStep && isBulk !== true) return { repair: required, ofGraphs: required };
  if (functionIds.size > 0 && !namesGraphStep) return forFunctions;
  const programs = await dependencies.programs.read(
    tx,
    [top, ...graphs].map((run) => run.program_id),
  );
  const names = programs.values().flatMap(({ steps }) => steps.map(({ name }) => name));
  return names.some((name) => decisions.some(({ step }) => mayName(step, name)))
    ? asGiven
    : forFunctions;
}

/** Whether the name or pattern of a decision points to a step with this name, in any run. A bare `*` points to no step in particular. */
function mayName(given: string, name: string): boolean {
  if (given === "*") return false;
  if (given === name || given.startsWith(`${name}@`)) return true;
  return given.endsWith("*") && name.startsWith(given.slice(0, -1));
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
