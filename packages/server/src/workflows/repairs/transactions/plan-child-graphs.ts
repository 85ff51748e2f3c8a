/**
 * The graphs below a retried run. The retry continues them later, when no operator can be asked, so their questions are part of its plan. A
 * skip or redrive in a durable function continues child graphs too, and plans them as a plain retry. `planOfGraph` also plans the graph
 * above a repaired child.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { hasLeftovers } from "../../graphs/domain/compensate.ts";
import { planGraphRepair, type GraphPlan } from "../../graphs/domain/decided-repair.ts";
import { effectsOf, hasReactions } from "../../graphs/domain/graph-effects.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { warnOfNewerServer } from "../../repair-rules/domain/decided-child.ts";
import { canAnswer, nameInChild } from "../../repair-rules/domain/decisions.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { PlannedStep, Retry, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair, RunState } from "../../runs/domain/run-state.ts";
import { runIsSuperseded } from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import { runFinishedStateSet } from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import type { FailedChild } from "./child-fates.ts";
import { graphOf, type GraphRow } from "./stored-graph.ts";

/** The most child graphs that one retry plans. Each needs a read of its state. */
const CHILDREN_MAX = 1_000;

const PLAIN: Retry = { kind: "retried", isPlain: true };

export interface ChildGraphs {
  readonly hasReaction: boolean;
  readonly questions: readonly PlannedStep[];
  readonly decisions: readonly RetryDecision[];
}

interface Below {
  readonly retry: Retry;
  readonly children: Iterable<FailedChild>;
  readonly isContinued: (child: FailedChild) => Promise<boolean>;
}

/** Gives each graph its decisions, and the retried run their warnings. @throws RefusedChange */
export async function planChildGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { retry, children, isContinued }: Below,
): Promise<ChildGraphs> {
  const candidates: FailedChild[] = [];
  // Only graphs that begin again, or whose programs have steps that can react to a failure, are planned here. The retry lists no questions
  // of other graphs.
  for (const child of children)
    if (
      child.fate === "reset" ||
      hasReactions(await dependencies.programs.get(tx, child.program_id))
    )
      candidates.push(child);
  if (candidates.length > CHILDREN_MAX)
    warnOfRepair(
      top.state,
      `Only ${CHILDREN_MAX} of its failed child graphs were checked for steps that have reacted to the failure.`,
    );
  const found = {
    hasReaction: false,
    questions: new Array<PlannedStep>(),
    decisions: new Array<RetryDecision>(),
  };
  let hasWarned = false;
  for (const child of candidates.slice(0, CHILDREN_MAX)) {
    const { id } = child;
    // A child that the retry does not continue, or whose work another child has replaced, runs nothing again. `runsFailedBelow` returns
    // such children too. Their questions would refuse the retry until the operator had decided about steps that never run. A plain retry
    // would only get a needless warning.
    if (!(await isContinued(child)) || (await runIsSuperseded(tx, id))) continue;
    const row = await runFull(tx, top.namespace_id, id);
    const run = row && (await graphOf(tx, dependencies, row));
    if (row === undefined || run === undefined) continue;
    // A replaced child runs nothing again, but its reaction may have reversed the effects of its parent.
    if (child.fate === "replaced") {
      found.hasReaction ||= planGraphRepair(run, PLAIN, id).reaction !== undefined;
      continue;
    }
    const isAll = child.fate === "reset" || row.state.repeat !== undefined;
    // A child with unfinished compensations gets no questions. If its step is reset, the child finishes those compensations and begins
    // again at once, so it would repeat a refunded charge under the old key.
    if (isAll && hasLeftovers(run.state) && effectsOf(run, retry).some((one) => one.isReaction))
      refuseLeftovers(top, retry, id);
    const plan = planGraphRepair(run, { ...retry, isAll }, id);
    const decisions = [...new Set(plan.questions.flatMap(({ decision }) => decision ?? []))];
    found.hasReaction ||= plan.reaction !== undefined;
    found.decisions.push(...decisions);
    found.questions.push(
      ...plan.undecided.map((one) => ({ ...one, step: nameInChild(one.step, id) })),
    );
    if (decisions.length > 0) await handDown(tx, row, decisions);
    // Each child gets its own warnings when it goes on. One example is enough for their parent.
    const [warning] = plan.warnings;
    if (warning !== undefined && !hasWarned)
      warnOfRepair(top.state, `In the child run ${id}: ${warning}`);
    hasWarned ||= warning !== undefined;
  }
  return found;
}

/** A plain retry only gets a warning, because released scripts rely on it. @throws RefusedChange */
function refuseLeftovers(top: RunRow, retry: Retry, childId: string): void {
  const fact = `The child run ${childId} has unfinished compensations, and would then begin again under its old idempotency keys.`;
  if (canAnswer(retry)) throw new RefusedChange(`${fact} Retry that run or skip them first.`);
  warnOfRepair(
    top.state,
    `${fact} If one of its steps has reversed another, that effect is missing.`,
  );
}

/** Stores a child's decisions in its state, where its retry finds them when the parent continues it. */
async function handDown(
  tx: Transaction,
  { id, state }: GraphRow,
  decisions: readonly RetryDecision[],
): Promise<void> {
  const { executions = 0 } = state;
  const stored: Partial<RunState> = {
    ...state,
    fromParent: { decisions, executions, needsNewerServer: true },
  };
  warnOfNewerServer(stored);
  await runFinishedStateSet(tx, id, JSON.stringify(stored));
}

/** Plans a repair without a lock, and changes nothing. @returns undefined if the run is no graph @throws RefusedChange */
export async function planOfGraph(
  tx: Transaction,
  dependencies: RunDependencies,
  row: GraphRow,
  repair: Repair,
  childId?: string,
): Promise<GraphPlan | undefined> {
  const run = await graphOf(tx, dependencies, row);
  return run && planGraphRepair(run, repair, childId);
}
