/**
 * The graphs below a repaired run. The repair continues them later, when no operator can be asked, so their questions are part of its plan.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { effectsOf, reactionOf } from "../../graphs/domain/graph-effects.ts";
import { planGraphRepair, type GraphPlan } from "../../graphs/domain/graph-questions.ts";
import type { GraphRun } from "../../graphs/domain/graph-run.ts";
import { hasReactions } from "../../graphs/domain/reactions.ts";
import { refusalOf } from "../../graphs/domain/refusals.ts";
import { retryBelow } from "../../repair-rules/domain/children.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { nameInChild, UnsafeRepair } from "../../repair-rules/domain/decisions.ts";
import type { Repair, RunState } from "../../runs/domain/run-state.ts";
import { warn } from "../../runs/domain/unresolved.ts";
import { runFinishedStateSet } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import { readChild, type FailedChild } from "./child-fates.ts";
import type { ChildAnswers } from "./function-summary.ts";
import { mapChildren } from "./map-children.ts";
import { planRepeatedItems } from "./repeated-items.ts";
import { readGraph, type GraphRow } from "./stored-graph.ts";

/** The most child graphs that one repair plans, apart from the graphs above or beside a reaction. Each needs a read of its state. */
const CHILDREN_MAX = 1_000;

export interface ChildGraphs {
  /** The graphs whose own steps or reactions matter to the repair. */
  readonly chosen: ReadonlySet<FailedChild>;
  /** Those of them that have reacted to their failures. */
  readonly reacted: readonly FailedChild[];
}

interface Below {
  /** The children that are no functions, each before its own children. */
  readonly children: readonly FailedChild[];
  /** Whether a reaction in another run puts this child's effects in question. */
  readonly isNearReaction: (child: FailedChild) => boolean;
}

/** Finds the reactions in the child graphs. That comes before any plan, because a refund in one child puts the charges of other runs in question. */
export async function surveyChildGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  below: Below,
): Promise<ChildGraphs> {
  const chosen = await chooseGraphs(tx, dependencies, top, below);
  const reacted = await mapChildren([...chosen], async (child) => {
    if (!hasReactions(await dependencies.programs.get(tx, child.program_id))) return [];
    const row = await readChild(tx, top, child);
    const run = row && (await readGraph(tx, dependencies, row));
    const plan =
      run && planGraphRepair(run, retryBelow({ kind: "retried" }, child.fate, run.state));
    return plan?.reaction === undefined ? [] : child;
  });
  return { chosen, reacted: reacted.flat() };
}

/** Gives each of these graphs its decisions, and the repaired run their warnings. @throws RefusedChange */
export async function planChildGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { repair, children, isNearReaction }: Below & { readonly repair: Repair },
): Promise<readonly ChildAnswers[]> {
  // A replaced child runs nothing again.
  const continued = children.filter(({ fate }) => fate !== "replaced");
  const plans = await mapChildren(continued, (child) =>
    planChild(tx, dependencies, top, { repair, child, hasOuterReaction: isNearReaction(child) }),
  );
  const planned = plans.filter((plan) => plan !== undefined);
  const refusal = planned.findLast((one) => one.refusal !== undefined)?.refusal;
  // A child that cannot go on gives only a warning. Its parent may tolerate the child's failure, or may have other children that can go on.
  if (refusal !== undefined) warn(top.state, refusal);
  return planned.flatMap(({ answers }) => answers);
}

/** What is needed of a child's plan. The states of all children would not fit in memory. */
interface ChildPlan {
  /** Those of the child, and of the succeeded runs below it that begin again. */
  readonly answers: readonly ChildAnswers[];
  readonly refusal?: string | undefined;
}

/** @returns undefined if the child is superseded, or is no graph @throws RefusedChange */
async function planChild(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  {
    repair,
    child,
    hasOuterReaction,
  }: { readonly repair: Repair; readonly child: FailedChild; readonly hasOuterReaction: boolean },
): Promise<ChildPlan | undefined> {
  const { id, fate } = child;
  const row = await readChild(tx, top, child);
  const run = row && (await readGraph(tx, dependencies, row));
  if (row === undefined || run === undefined) return undefined;
  const retry = { ...retryBelow(repair, fate, row.state), hasOuterReaction };
  const plan = planGraphRepair(run, retry, id);
  // A child with unfinished compensations gets no questions. If its step is reset, the child finishes those compensations and begins
  // again at once, so it would repeat a refunded charge under the old key.
  if (retry.isAll && hasLeftovers(run.state) && reactionOf(effectsOf(run, retry)) !== undefined)
    throw new UnsafeRepair(
      `The child run ${id} has unfinished compensations, and would then begin again under its old idempotency keys. Retry that run or skip them first.`,
    );
  const items = await planRepeatedItems(tx, dependencies, top, { run, plan });
  return {
    answers: [await handDown(tx, row, plan), ...items],
    refusal: refusalIn(run, retry, plan),
  };
}

/** The child graphs to plan. Those that begin again, may have a reaction, or are near a reaction come first. */
async function chooseGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { children, isNearReaction }: Below,
): Promise<ReadonlySet<FailedChild>> {
  const [risky, others] = [new Array<FailedChild>(), new Array<FailedChild>()];
  for (const child of children) {
    const program = await dependencies.programs.get(tx, child.program_id);
    if (child.fate === "reset" || hasReactions(program) || isNearReaction(child)) risky.push(child);
    else if (child.fate === "continued") others.push(child);
  }
  if (risky.length > CHILDREN_MAX)
    warnOfRepair(
      top.state,
      `Only ${CHILDREN_MAX} of its failed child graphs were checked for steps that have reacted to the failure.`,
    );
  return new Set([...risky, ...others].slice(0, CHILDREN_MAX));
}

/** Why a child will refuse its retry when the parent comes to it. */
function refusalIn(run: GraphRun, retry: Repair, { permitted }: GraphPlan): string | undefined {
  const reason = refusalOf(run, retry, permitted);
  return reason && `The child run ${run.facts.id} cannot go on, and will fail again. ${reason}`;
}

/** Stores the decisions that a child's plan has used in the child's state, where its retry finds them when the parent continues it. */
async function handDown(
  tx: Transaction,
  { id, state }: GraphRow,
  plan: GraphPlan,
): Promise<ChildAnswers> {
  const decisions = [...new Set(plan.questions.flatMap(({ decision }) => decision ?? []))];
  if (decisions.length > 0) {
    const { executions = 0 } = state;
    const { hasOuterReaction = false } = plan.command;
    const stored: Partial<RunState> = {
      ...state,
      fromParent: { decisions, hasOuterReaction, executions },
    };
    await runFinishedStateSet(tx.unawaited(), id, JSON.stringify(stored));
  }
  const questions = plan.undecided.map((one) => ({ ...one, step: nameInChild(one.step, id) }));
  return { questions, decisions };
}
