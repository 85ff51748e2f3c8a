/**
 * The graphs below a retried run. The retry continues them later, when no operator can be asked, so their questions are part of its plan. A
 * skip or redrive in a durable function continues child graphs too, and plans them as a plain retry. `planOfGraph` also plans the graph
 * above a repaired child.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { unpackStep } from "../../definitions/domain/program.ts";
import { planGraphRepair, type GraphPlan } from "../../graphs/domain/decided-repair.ts";
import { GraphRun } from "../../graphs/domain/graph-run.ts";
import { hasReactions, stepsResetBy } from "../../graphs/domain/graph-effects.ts";
import { warnOfRepair } from "../../repair-rules/domain/dangers.ts";
import { warnOfNewerServer } from "../../repair-rules/domain/decided-child.ts";
import { nameInChild } from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, Retry, RetryDecision } from "../../runs/domain/retry-plan.ts";
import { readState, type Repair, type RunState } from "../../runs/domain/run-state.ts";
import { runIsSuperseded } from "../../runs/store/run-command.ts";
import { runFull } from "../../runs/store/run-read.ts";
import {
  runFinishedStateSet,
  runsFailedBelow,
  type FailedBelow,
} from "../../runs/store/run-tree.ts";
import type { RunRow } from "../../runs/store/run.ts";
import { isGraph } from "../../decisions/transactions/deciders/choose-decider.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";

/** The most child graphs that one retry plans. Each needs a read of its state. */
const CHILDREN_MAX = 1_000;

type GraphRow = Pick<RunRow, "id" | "program_id" | "state">;

export interface ChildGraphs {
  readonly hasReaction: boolean;
  readonly questions: readonly PlannedStep[];
  readonly decisions: readonly RetryDecision[];
}

/** Gives each graph its decisions, and the retried run their warnings. @throws RefusedChange */
export async function planChildGraphs(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  {
    retry,
    isContinued,
  }: { readonly retry: Retry; readonly isContinued: (child: FailedBelow) => Promise<boolean> },
): Promise<ChildGraphs> {
  const candidates: FailedBelow[] = [];
  const topGraph = await graphOf(tx, dependencies, top);
  // Under Conductor's rules, a retry starts new children.
  const reset =
    topGraph?.facts.dialect.isRepairPlain === false ? stepsResetBy(topGraph, retry) : undefined;
  const isReset = (child: FailedBelow): boolean =>
    reset?.has(unpackStep(child.top_step).step) === true;
  // Only graphs that begin again, or whose programs have steps that can react to a failure, are planned here. The retry lists no questions
  // of other graphs.
  for (const child of await runsFailedBelow(tx, top.id))
    if (isReset(child) || hasReactions(await dependencies.programs.get(tx, child.program_id)))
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
    const isAll = isReset(child) || row?.state.repeat !== undefined;
    const plan = row && (await planOfGraph(tx, dependencies, row, { ...retry, isAll }, id));
    if (row === undefined || plan === undefined) continue;
    const decisions = [...new Set(plan.questions.flatMap(({ decision }) => decision ?? []))];
    found.hasReaction ||= plan.reaction !== undefined;
    found.decisions.push(...decisions);
    found.questions.push(
      ...plan.undecided.map((one) => ({ ...one, step: nameInChild(one.step, id) })),
    );
    if (decisions.length > 0) await handDown(tx, row, { decisions, isAll });
    // Each child gets its own warnings when it goes on. One example is enough for their parent.
    const [warning] = plan.warnings;
    if (warning !== undefined && !hasWarned)
      warnOfRepair(top.state, `In the child run ${id}: ${warning}`);
    hasWarned ||= warning !== undefined;
  }
  return found;
}

/** Stores a child's decisions in its state, where its retry finds them when the parent continues it. */
async function handDown(
  tx: Transaction,
  { id, state }: GraphRow,
  retry: { readonly decisions: readonly RetryDecision[]; readonly isAll: boolean },
): Promise<void> {
  const { executions = 0 } = state;
  const stored: Partial<RunState> = {
    ...state,
    fromParent: { ...retry, executions, needsNewerServer: true },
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

async function graphOf(
  tx: Transaction,
  dependencies: RunDependencies,
  { id, program_id: programId, state }: GraphRow,
): Promise<GraphRun | undefined> {
  const program = await dependencies.programs.get(tx, programId);
  if (!isGraph(state, program)) return undefined;
  return new GraphRun(
    program,
    { id, dialect: dependencies.dialectOf(program) },
    readState(state, program),
  );
}
