/**
 * The runs above and below a repaired one. Their reactions to the failure can have reversed its effects, and the other way round.
 *
 * A repair continues the functions and graphs below its run much later. Their questions are part of its plan: otherwise it would repeat its
 * own steps, only to fail at a child that refuses. A child that is not found here still refuses by itself.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import { compensationOf } from "../../functions/domain/history.ts";
import { leftoversOf } from "../../functions/domain/repairs.ts";
import { canAnswer, namesOwnStep } from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, Retry } from "../../runs/domain/retry-plan.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { storedStepStates, type Repair } from "../../runs/domain/run-state.ts";
import { areEffectsGuarded } from "../../functions/store/function-record.ts";
import type { FailedBelow } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { failedChildrenOf, type FailedChild } from "./child-fates.ts";
import { planChildGraphs, type ChildGraphs } from "./plan-child-graphs.ts";
import { historyOf, summaryOf, type Row, type Summary } from "./function-summary.ts";
import { functionsBelow, planChildFunctions } from "./plan-child-functions.ts";
import { guardGraphAbove, hasReactionAbove } from "./plan-parents.ts";

/**
 * Gives each function its decisions, and the run its warnings. Call it before the repair, which can revive them.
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
  if (!(await continuesWork(tx, top, given))) return { questions: [], repair: given };
  // A plain retry of a function may rely on a pause before new work. A child run cannot, because its parent's next step would not wait for
  // that pause.
  const repair =
    given.kind === "retried" && given.isPlain === true && !isGraph && top.parent_id === null
      ? { ...given, canPause: await areEffectsGuarded(tx, top.namespace_id, top.workflow) }
      : given;
  const isBelowReaction = await hasReactionAbove(tx, top);
  // A rerun lists no questions of its children, so it needs no fates.
  const children =
    repair.kind === "rerun"
      ? new Map<string, FailedChild>()
      : await failedChildrenOf(tx, dependencies, top, asRetry(repair));
  const runs = await functionsBelow(tx, top, repair, (id) => children.get(id)?.fate === "replaced");
  const reacted = [...runs.values()].filter((one) => one.hasReaction);
  const aboveReaction = new Set(reacted.flatMap((one) => one.callerIds));
  const child = reacted.find(({ row }) => row.id !== top.id);
  const isAsking = canAnswer(repair);
  if (child !== undefined && !isAsking && (isGraph || repair.kind === "rerun"))
    warnOfRepair(
      top.state,
      `The child run ${child.row.id} has reacted to its failure. If that reaction, such as a refund, has reversed a step that the repair does not repeat, this run goes on without that effect.`,
    );
  // A rerun lists no questions of its children. But a child's reaction may have refunded a step that the rerun keeps, so a caller that can
  // answer is asked about those steps.
  if (repair.kind === "rerun")
    return {
      questions: [],
      repair: { ...repair, hasOuterReaction: isAsking && child !== undefined },
    };
  const graphs = await graphsBelow(tx, dependencies, top, { repair, children: children.values() });
  const ofFunctions = await planChildFunctions(
    tx,
    runs,
    repair,
    (id) => isBelowReaction || aboveReaction.has(id),
  );
  if (repair.kind === "retried") requireTaken(repair, [graphs, ...runs.values()]);
  // A reaction in another run may have reversed this run's effects: in a function above it (`isBelowReaction`), a function below it
  // (`aboveReaction`), or a graph below it. Without `hasOuterReaction`, the repair would keep a charge that a child has refunded, and ship
  // unpaid. The last `isAsking` lets the plain retry of a function go through a reaction in a child graph, as released programs expect. The
  // test of `isGraph` prevents no refusal, because the plain repair of a graph asks no questions anyway.
  const isExposed =
    ((!isGraph || isAsking) && (isBelowReaction || aboveReaction.has(top.id))) ||
    (isAsking && graphs.hasReaction);
  return {
    questions: [...graphs.questions, ...ofFunctions],
    repair: isExposed ? { ...repair, hasOuterReaction: true } : repair,
  };
}

/** Refuses a decision about a child's step that no plan has used, so that a wrong run id or step name is not ignored. */
function requireTaken(
  { decisions = [], isBulk }: Retry,
  runs: readonly Pick<Summary, "decisions">[],
): void {
  const taken = new Set(runs.flatMap((one) => one.decisions));
  const left = decisions.find(
    (one) => !taken.has(one) && !one.step.endsWith("*") && !namesOwnStep(one.step),
  );
  if (left !== undefined && isBulk !== true)
    throw new RefusedChange(`The retry continues no step ${JSON.stringify(left.step)}.`);
}

/**
 * Whether the repair continues child runs. A run that only finishes its compensations does not. It takes no decisions, so a question would
 * leave it without any possible repair.
 */
async function continuesWork(
  tx: Transaction,
  { id, state }: Row,
  repair: Repair,
): Promise<boolean> {
  if (state.function === undefined) return repair.kind === "retried" && !hasLeftovers(state);
  if (state.isClosed !== true || state.ending === undefined) return false;
  if ("name" in repair && repair.name?.endsWith(compensationOf(""))) return false;
  return leftoversOf(await historyOf(tx, id)).length === 0;
}

/** Plans the failed child graphs that the repair continues. */
function graphsBelow(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { repair, children }: { readonly repair: Repair; readonly children: Iterable<FailedChild> },
): Promise<ChildGraphs> {
  const states = storedStepStates(top.state);
  let own: Promise<Summary> | undefined;
  const isContinued = async ({ call_id: callId, top_step: step }: FailedBelow): Promise<boolean> =>
    top.state.function === undefined
      ? ["failed", "cancelled"].includes(states.get(unpackStep(step).step))
      : (await (own ??= summaryOf(tx, top, repair))).calls.get(callId) === true;
  return planChildGraphs(tx, dependencies, top, { retry: asRetry(repair), children, isContinued });
}

/** A skip or redrive continues the graphs below its run as a plain retry does. */
function asRetry(repair: Repair): Retry {
  return repair.kind === "retried" ? repair : { kind: "retried", isPlain: true };
}
