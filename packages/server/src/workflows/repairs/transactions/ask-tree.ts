/** Asks the questions of a repair, and gives each run of the tree its instructions. */
import type { Transaction } from "../../../db/transaction.ts";
import { valuesOwn } from "../../../engine/jobs/store/value-owner.ts";
import { checkedQuestionsId } from "../../repair-rules/domain/decisions.ts";
import { instructionsOf } from "../../repair-rules/domain/instructions.ts";
import {
  PLANNED_STEPS_MAX,
  plannedSteps,
  questionView,
  shownQuestions,
  undecidedOf,
} from "../../repair-rules/domain/plan-view.ts";
import { questionsOf, type AskedRepair } from "../../repair-rules/domain/questions.ts";
import { unplannedRefusal } from "../../repair-rules/domain/survey.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { Instruction, PlannedStep } from "../../runs/domain/retry-plan.ts";
import type { RepairQuestionView } from "../../runs/domain/run-schemas.ts";
import { runFinishedStateSet } from "../../runs/store/repaired-run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { mapChildren } from "./map-children.ts";
import { readTree, type ReadRun } from "./read-tree.ts";

/** A child keeps its instructions in its state, which is bounded. */
const STORED_INSTRUCTIONS_MAX = 5_000;

export interface Asked {
  /** The questions that still need an answer. */
  readonly undecided: readonly PlannedStep[];
  /** The instructions of the repaired run and of the runs above it, by their ids. A run that has no entry was not part of the plan. */
  readonly instructions: ReadonlyMap<string, readonly Instruction[]>;
  /** Gives the other runs theirs, which they carry out when their parents continue them. @throws RefusedChange */
  readonly store: () => Promise<unknown>;
  /** @param own what the decider of the repaired run does with its steps; undefined for a restart */
  readonly show: (own: readonly PlannedStep[] | undefined) => Shown;
}

export interface Shown {
  readonly steps: readonly PlannedStep[];
  readonly questions: readonly RepairQuestionView[];
  readonly questionCount: number;
  readonly questionsId: string;
}

export const NOTHING_ASKED: Asked = {
  ...{ undecided: [], instructions: new Map(), store: () => Promise.resolve() },
  show: (own) => ({ steps: own ?? [], questions: [], questionCount: 0, questionsId: "" }),
};

/** Call it before the repair changes the run. @throws RefusedChange */
export async function askTree(
  tx: Transaction,
  dependencies: RunDependencies,
  id: string,
  repair: Repair | (AskedRepair & { readonly kind: "restarted" }),
  repairCount: number,
): Promise<Asked> {
  const tree = await readTree(
    tx,
    dependencies,
    id,
    repair.kind === "restarted" ? undefined : repair,
  );
  if (tree === undefined) {
    if (repair.decisions === undefined || repair.isBulk === true) return NOTHING_ASKED;
    throw new RefusedChange(
      "This repair takes no decisions, because it only finishes compensations or follows Conductor's rules. Send it without them first.",
    );
  }
  const asked = questionsOf(tree, repair);
  const questionsId = checkedQuestionsId(repair, asked.shown, repairCount);
  const orders = instructionsOf(asked);
  const locked = new Set([tree.top, ...tree.above]);
  const store = async (run: ReadRun): Promise<void> => {
    const { instructions = [], isRevisited = false } = orders.get(run) ?? {};
    const { state } = run.row;
    const isNeeded = instructions.length > 0 || unplannedRefusal(run.survey, state) !== undefined;
    if (!isNeeded || run.outcome === null || locked.has(run)) return;
    const standing = new Set(
      run.survey.steps.flatMap((one) => (one.state === "succeeded" ? one.name : [])),
    );
    // A run holds a succeeded step even without an instruction.
    const answers = instructions.filter(
      ({ step, answer, result, children }) =>
        answer !== "happened" || (result ?? children) !== undefined || !standing.has(step),
    );
    if (answers.length > STORED_INSTRUCTIONS_MAX)
      throw new RefusedChange(
        `The child run ${run.id} can take at most ${STORED_INSTRUCTIONS_MAX} answers from its parent. Retry that run itself first.`,
      );
    await valuesOwn(
      tx,
      answers.map(({ result: input }) => ({ id: run.id, input })),
    );
    const stored = { ...state, answers, plan: isRevisited ? "revisited" : "asked" };
    if (!(await runFinishedStateSet(tx, run.id, JSON.stringify(stored))))
      throw new RefusedChange(`Run ${run.id} was repaired in the meantime. Make a new dry run.`);
  };
  return {
    undecided: undecidedOf(asked),
    instructions: new Map([...locked].map((run) => [run.id, orders.get(run)?.instructions ?? []])),
    store: () => mapChildren(tree.runs, store),
    show(own) {
      const shown = shownQuestions(asked);
      return {
        steps: plannedSteps(asked, orders, own),
        questions: shown.slice(0, PLANNED_STEPS_MAX).map((one) => questionView(one, repair, tree)),
        ...{ questionCount: shown.length, questionsId },
      };
    },
  };
}
