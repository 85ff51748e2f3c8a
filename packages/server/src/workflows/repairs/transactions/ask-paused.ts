/** The questions with which runs have paused themselves after a repair. A retry of such a run, or of a run above it, only answers those. */
import type { Transaction } from "../../../db/transaction.ts";
import { advanceRuns } from "../../decisions/transactions/advance-runs.ts";
import { endOwnPause } from "../../decisions/transactions/own-pause.ts";
import { mergeEffects, type Effects } from "../../../engine/jobs/transactions/effects.ts";
import { askedSteps, canReuse } from "../../graphs/domain/held-steps.ts";
import {
  answersWhere,
  checkedQuestionsId,
  decisionFinder,
  nameInChild,
  withoutRunId,
} from "../../repair-rules/domain/decisions.ts";
import { repeats } from "../../repair-rules/domain/survey.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { PlannedStep, Retry, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { RepairQuestionView } from "../../runs/domain/run-schemas.ts";
import { runsPausedInTree } from "../../runs/store/repaired-run.ts";
import { runLock, type RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import type { Shown } from "./ask-tree.ts";

/** One retry answers for this many runs. The next retry asks about the others. */
const PAUSED_RUNS_MAX = 1_000;

export interface PausedQuestions extends Shown {
  readonly undecided: readonly PlannedStep[];
  /** Gives the runs their answers, and ends their pauses. */
  readonly answer: () => Promise<Effects>;
}

/** Locks the paused runs. @returns undefined if no run waits for an answer @throws RefusedChange */
export async function askPaused(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  retry: Retry,
  repairCount: number,
): Promise<PausedQuestions | undefined> {
  const ids = await runsPausedInTree(tx, top.id, PAUSED_RUNS_MAX);
  const find = decisionFinder(retry.decisions ?? []);
  const questions: RepairQuestionView[] = [];
  const byRun = new Map<RunRow, readonly RetryDecision[]>();
  for (const row of ids.length === 0 ? [] : await runLock(tx, ids)) {
    const own = await questionsAtPause(tx, dependencies, row);
    const decisions = own.flatMap((question) => {
      const step = row.id === top.id ? question.step : nameInChild(question.step, row.id);
      const { answer, result } = find(step) ?? {};
      if (answer !== undefined && !question.answers.includes(answer))
        throw new RefusedChange(
          `Step ${step} takes only these answers now: ${question.answers.join(", ")}.`,
        );
      questions.push({ ...question, step, answer });
      return answer === undefined ? [] : { step: question.step, answer, result };
    });
    // An order for a held step that the run has not come to yet saves a further pause.
    const ahead = row.id === top.id && !retry.isBulk ? (retry.decisions ?? []) : [];
    const others = ahead.filter(({ step }) => decisions.every((one) => one.step !== step));
    if (own.length > 0) byRun.set(row, [...decisions, ...others]);
  }
  if (questions.length === 0) return undefined;

  const shown = questions.map(({ step, danger }) => [withoutRunId(step), danger]);
  const questionsId = checkedQuestionsId(retry, shown, repairCount);
  const steps = questions.map(({ step, danger, answer }): PlannedStep => {
    if (answer === undefined)
      return { step, action: "decide", isNewKey: false, danger, hasSucceeded: true };
    return { step, action: repeats(answer) ? "run" : "keep", isNewKey: repeats(answer) };
  });
  return {
    ...{ steps, questions, questionCount: questions.length, questionsId },
    undecided: steps.filter(({ action }) => action === "decide"),
    async answer() {
      const effects: Effects[] = [];
      for (const [{ id, state }, decisions] of byRun) {
        // A function ends its own pause when it has taken the answers.
        const isGraph = state.function === undefined;
        if (isGraph) await endOwnPause(tx, id);
        const answered = { kind: "retried", isAnswer: true, decisions } as const;
        const events = isGraph ? ([answered, { kind: "resumed" }] as const) : [answered];
        // Ending the pause changes the run's row, and so can the answers for the runs before it. So the row is read again.
        effects.push(await advanceRuns(tx, dependencies, await runLock(tx, [id]), () => events));
      }
      return mergeEffects(effects);
    },
  };
}

async function questionsAtPause(
  tx: Transaction,
  { programs }: RunDependencies,
  { state, program_id: programId }: RunRow,
): Promise<readonly RepairQuestionView[]> {
  const question = { hasSucceeded: true, isDiscarded: true, isRequired: true };
  const { step, isHeld = false } = state.function?.asked ?? {};
  if (step !== undefined) {
    const answers = answersWhere((answer) => isHeld || !repeats(answer));
    return [{ ...question, step, danger: isHeld ? "reused_result" : "not_reached", answers }];
  }
  const program = await programs.get(tx, programId);
  return askedSteps(state).map((number) => ({
    ...{ ...question, step: program.steps[number]?.name ?? "", danger: "reused_result" },
    answers: answersWhere((answer) => repeats(answer) || canReuse(program, state, number)),
  }));
}
