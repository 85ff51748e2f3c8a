/** Leaves the operator's decisions in a child graph, where the child finds them when its parent continues it. */
import type { Transaction } from "../../../db/transaction.ts";
import type { GraphPlan } from "../../graphs/domain/graph-questions.ts";
import { warnOfNewerServer } from "../../repair-rules/domain/decided-child.ts";
import { nameInChild } from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { RunState } from "../../runs/domain/run-state.ts";
import { runFinishedStateSet } from "../../runs/store/run-tree.ts";
import type { GraphRow } from "./stored-graph.ts";

export interface ChildAnswers {
  /** The questions without a decision, named as `STEP@RUN`. */
  readonly questions: readonly PlannedStep[];
  /** The decisions that the child takes. */
  readonly decisions: readonly RetryDecision[];
}

/** Stores the decisions that a child's plan has used in the child's state. */
export async function handDown(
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
      fromParent: { decisions, hasOuterReaction, executions, needsNewerServer: true },
    };
    warnOfNewerServer(stored);
    await runFinishedStateSet(tx.unawaited(), id, JSON.stringify(stored));
  }
  const questions = plan.undecided.map((one) => ({ ...one, step: nameInChild(one.step, id) }));
  return { questions, decisions };
}
