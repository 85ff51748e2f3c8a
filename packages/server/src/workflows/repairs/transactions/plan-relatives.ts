/**
 * The runs above and below a repaired one. Their reactions to the failure can have reversed its effects, and the other way round.
 *
 * A repair of any kind continues the functions and graphs below its run much later. Their questions are part of its plan: otherwise it would
 * repeat its own steps, only to fail at a child that refuses.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { compensationOf } from "../../functions/domain/history.ts";
import { leftoversOf } from "../../functions/domain/repairs.ts";
import { canAnswer, namesOwnStep } from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import { areEffectsGuarded } from "../../functions/store/function-record.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { failedChildrenOf, type FailedChild } from "./child-fates.ts";
import { planChildGraphs } from "./plan-child-graphs.ts";
import { historyOf, type Summary } from "./function-summary.ts";
import { functionsBelow, planChildFunctions } from "./plan-child-functions.ts";
import { guardGraphAbove, hasReactionAbove } from "./plan-parents.ts";
import { guardStoppingChildren } from "./stopping-children.ts";

/**
 * Gives each child its decisions, and the run its warnings. Call it before the repair, which can revive the children.
 *
 * @returns the steps that still need a decision, and the repair for the run itself @throws RefusedChange
 */
export async function planRelatives(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  given: Repair,
): Promise<{ readonly questions: readonly PlannedStep[]; readonly repair: Repair }> {
  const isGraph = top.state.function === undefined;
  await guardGraphAbove(tx, dependencies, top, given);
  await guardStoppingChildren(tx, dependencies, top, given);
  if (!(await continuesWork(tx, top, given))) return { questions: [], repair: given };
  // A plain retry of a function may rely on a pause before new work. A child run cannot, because its parent's next step would not wait for
  // that pause.
  const repair =
    given.kind === "retried" && given.isPlain === true && !isGraph && top.parent_id === null
      ? { ...given, canPause: await areEffectsGuarded(tx, top.namespace_id, top.workflow) }
      : given;
  const isAsking = canAnswer(repair);
  // Earlier releases have accepted these plain repairs whatever the functions below them had done. Such a function refuses by itself.
  const isTolerant =
    !isAsking && (repair.kind === "rerun" || (isGraph && repair.kind !== "retried"));
  const isBelowReaction = await hasReactionAbove(tx, top);
  const children = await byKind(
    tx,
    dependencies,
    await failedChildrenOf(tx, dependencies, top, repair),
  );
  const functions = await functionsBelow(tx, top, repair, children.functions);
  const reacted = [...functions.values()].filter((one) => one.hasReaction);
  const aboveFunctionReaction = new Set(reacted.flatMap((one) => one.callerIds));
  const child = reacted.find(({ row }) => row.id !== top.id);
  if (child !== undefined && !isAsking && (isGraph || isTolerant))
    warnOfRepair(
      top.state,
      `The child run ${child.row.id} has reacted to its failure. If that reaction, such as a refund, has reversed a step that the repair does not repeat, this run goes on without that effect.`,
    );
  const below = { repair, children: children.graphs, aboveFunctionReaction };
  const graphs = await planChildGraphs(tx, dependencies, top, below);
  if (isTolerant) return { questions: [], repair };
  // A reaction in another run may have reversed a run's effects: in a function above the repaired run, or in a function or graph below the
  // run. Without `hasOuterReaction`, the repair would keep a charge that a child has refunded, and ship unpaid. A plain repair of a function
  // goes through a reaction in a child graph, as released programs expect.
  const isExposed = (id: string): boolean =>
    isBelowReaction || aboveFunctionReaction.has(id) || (isAsking && graphs.aboveReaction.has(id));
  const ofFunctions = await planChildFunctions(tx, functions, repair, isExposed);
  requireTaken(repair, [graphs, ...ofFunctions]);
  const hasOuterReaction = (!isGraph || isAsking) && isExposed(top.id);
  return {
    questions: [graphs, ...ofFunctions].flatMap((one) => one.questions),
    repair: hasOuterReaction ? { ...repair, hasOuterReaction } : repair,
  };
}

async function byKind(
  tx: Transaction,
  { programs }: RunDependencies,
  children: readonly FailedChild[],
): Promise<Readonly<Record<"functions" | "graphs", readonly FailedChild[]>>> {
  const found = { functions: new Array<FailedChild>(), graphs: new Array<FailedChild>() };
  for (const child of children) {
    const { isFunction } = await programs.get(tx, child.program_id);
    found[isFunction === true ? "functions" : "graphs"].push(child);
  }
  return found;
}

/** Refuses a decision about a child's step that no plan has used, so that a wrong run id or step name is not ignored. */
function requireTaken(
  { decisions = [], isBulk }: Repair,
  runs: readonly Pick<Summary, "decisions">[],
): void {
  const taken = new Set(runs.flatMap((one) => one.decisions));
  const left = decisions.find(
    (one) => !taken.has(one) && !one.step.endsWith("*") && !namesOwnStep(one.step),
  );
  if (left !== undefined && isBulk !== true)
    throw new RefusedChange(`The repair continues no step ${JSON.stringify(left.step)}.`);
}

/**
 * Whether the repair can continue child runs. A run that only finishes its compensations does not. It takes no decisions, so a question
 * would leave it without any possible repair.
 */
async function continuesWork(
  tx: Transaction,
  { id, state }: RunRow,
  repair: Repair,
): Promise<boolean> {
  if (state.function === undefined) {
    if (hasLeftovers(state)) return false;
    // An optimisation: the repair of an item redrives its parent, which refuses unless that step has failed. Without this test, a bulk
    // retry of 10,000 items would search all failed items 10,000 times.
    if (repair.kind !== "redriven") return true;
    return storedStepStates(state).get(unpackStep(repair.step).step) === "failed";
  }
  if (state.isClosed !== true || state.ending === undefined) return false;
  if ("name" in repair && repair.name?.endsWith(compensationOf(""))) return false;
  return leftoversOf(await historyOf(tx, id)).length === 0;
}
