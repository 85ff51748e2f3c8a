/**
 * The runs above and below a repaired one. Their reactions to the failure can have reversed its effects, and the other way round.
 *
 * A repair of any kind continues the functions and graphs below its run much later. Their questions are part of its plan: otherwise it would
 * repeat its own steps, only to fail at a child that refuses.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { planGraphRepair } from "../../graphs/domain/graph-questions.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { compensationOf } from "../../functions/domain/history.ts";
import { leftoversOf } from "../../functions/domain/repairs.ts";
import { namesOwnStep } from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep } from "../../runs/domain/retry-plan.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { isAboveReaction, planGraphs, readFamily } from "./family.ts";
import type { RevivedRun } from "./failure-workflows.ts";
import { historyOf, type ChildAnswers } from "./function-summary.ts";
import { planChildFunctions } from "./plan-child-functions.ts";
import { guardGraphAbove, hasItemReacted } from "./plan-parents.ts";
import { planRepeatedItems } from "./repeated-items.ts";
import { guardStoppingChildren } from "./stopping-children.ts";
import { readGraph } from "./stored-graph.ts";

export interface Relatives {
  /** The steps of children that still need a decision. */
  readonly questions: readonly PlannedStep[];
  /** The repair for the run itself. */
  readonly repair: Repair;
  /** For an item: a reaction in it or below it may have reversed the effects of its owner. */
  readonly exposesOwner: boolean;
}

/**
 * Gives each child its decisions, and the run its warnings. Call it before the repair, which can revive the children.
 *
 * @throws RefusedChange
 */
export async function planRelatives(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RevivedRun,
  repair: Repair,
): Promise<Relatives> {
  await guardGraphAbove(tx, dependencies, top);
  await guardStoppingChildren(tx, dependencies, top, repair);
  if (!(await continuesWork(tx, top, repair)))
    return { questions: [], repair, exposesOwner: false };
  const family = await readFamily(tx, dependencies, top, repair);
  const ofChildGraphs = await planGraphs(tx, dependencies, top, { repair, family });
  const exposesOwner =
    isAboveReaction(family, top) ||
    repair.hasOuterReaction === true ||
    (await hasItemReacted(tx, dependencies, top, repair));
  // A reaction in another run may have reversed a run's effects. Without `hasOuterReaction`, the repair would keep a charge that a child has
  // refunded, and ship unpaid.
  const isExposed = (id: string): boolean =>
    family.isBelowReaction ||
    family.exposedIds.has(id) ||
    family.survey.exposedIds.has(id) ||
    family.belowGraphReaction.has(id);
  const functions = await planChildFunctions(tx, family.functions, repair, isExposed);
  const own = isExposed(top.id) ? { ...repair, hasOuterReaction: true } : repair;
  const mayRepeatItems = own.decisions?.some(({ answer }) => answer === "again") === true;
  const run = mayRepeatItems ? await readGraph(tx, dependencies, top) : undefined;
  const items =
    run &&
    (await planRepeatedItems(tx, dependencies, top, { run, plan: planGraphRepair(run, own) }));
  const answers = [...ofChildGraphs, ...(items ?? []), ...functions];
  requireTaken(repair, answers);
  const questions = answers.flatMap((one) => one.questions);
  return { questions, repair: own, exposesOwner };
}

/** Refuses a decision about a child's step that no plan has used, so that a wrong run id or step name is not ignored. */
function requireTaken({ decisions = [], isBulk }: Repair, runs: readonly ChildAnswers[]): void {
  const taken = new Set(runs.flatMap((one) => one.decisions));
  const left = decisions.find(
    (one) => !taken.has(one) && !one.step.endsWith("*") && !namesOwnStep(one.step),
  );
  if (left !== undefined && isBulk !== true)
    throw new RefusedChange(
      `The repair continues no step ${JSON.stringify(left.step)}. If another answer makes a new child run replace that step's run, leave out the decisions about the old child.`,
    );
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
  // A function that has succeeded takes only a rerun, which can come back to a child whose failure the function has caught.
  if (state.isClosed !== true || (state.ending === undefined && repair.kind !== "rerun"))
    return false;
  if ("name" in repair && repair.name?.endsWith(compensationOf(""))) return false;
  return leftoversOf(await historyOf(tx, id)).length === 0;
}
