/** The one place that knows which decider a run has. */
import type { Transaction } from "../../../../db/transaction.ts";
import { type Program, isOutline } from "../../../definitions/domain/program.ts";
import type { RunState } from "../../../runs/domain/run-state.ts";
import type { RunDependencies } from "../../../runs/transactions/run-dependencies.ts";
import type { Decider, LockedRun } from "./decider.ts";
import { FUNCTION_DECIDER } from "./function-decider.ts";
import { GRAPH_DECIDER } from "./graph-decider.ts";
import { INTERPRETER_DECIDER } from "./interpreter-decider.ts";
import { hasTranslatedParent } from "./translated-parent.ts";

/** The decider of a run. @param program if absent, the state alone shows which decider has written it */
export function deciderOf(state: Partial<RunState>, program?: Program): Decider {
  if (program === undefined) {
    if (state.function !== undefined) return FUNCTION_DECIDER;
    return state.journal === undefined ? GRAPH_DECIDER : INTERPRETER_DECIDER;
  }
  if (program.isFunction === true) return FUNCTION_DECIDER;
  if (program.dialect === undefined) return GRAPH_DECIDER;
  return state.journal !== undefined || isOutline(program) ? INTERPRETER_DECIDER : GRAPH_DECIDER;
}

/**
 * The decider for a decision, which may be the run's first.
 *
 * A definition that 0.1.0 has translated into steps can be run by two deciders, and a started run keeps the one that it began
 * with. A new run gets the interpreter, unless its parent uses translated steps.
 */
export async function chooseDecider(
  tx: Transaction,
  dependencies: RunDependencies,
  { row, program }: LockedRun,
): Promise<Decider> {
  const decider = deciderOf(row.state, program);
  if (program.dialect === undefined) return decider;
  if (dependencies.interpreter?.canRun(program) !== true) return GRAPH_DECIDER;
  if (decider === INTERPRETER_DECIDER || row.state.isStarted === true) return decider;
  return (await hasTranslatedParent(tx, dependencies, row)) ? GRAPH_DECIDER : INTERPRETER_DECIDER;
}

export function isGraph(...run: Parameters<typeof deciderOf>): boolean {
  return deciderOf(...run) === GRAPH_DECIDER;
}
