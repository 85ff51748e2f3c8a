/**
 * The retry of many runs. Runs that have the same questions form a group, and the decisions of a call apply to one group only. Otherwise
 * "the charge has happened", said about a charge that timed out, would also ship the orders whose charges were refunded.
 */
import { AppError } from "../../../base/errors.ts";
import { withRetry } from "../../../db/retry.ts";
import { runRival } from "../../../engine/jobs/store/work-copy.ts";
import type { WorkflowContext } from "../../context.ts";
import {
  decisionFinder,
  undecidedText,
  withoutRunId,
} from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, Retry } from "../../runs/domain/retry-plan.ts";
import type { QuestionGroupView } from "../../runs/domain/run-filter.ts";
import type { RepairQuestionView } from "../../runs/domain/run-schemas.ts";
import type { RetryPlanView, RunSummary } from "../../runs/domain/run-view.ts";
import { planOf, refusalText, retryRun } from "./run-changes.ts";

/** To find the group that decisions are for, one call plans the retry of every run that matches. */
export const SURVEYED_RUNS_MAX = 1_000;
/** Of the runs of a group, and of the groups in a refusal. */
const NAMED_MAX = 5;

const UNANSWERED: Retry = { kind: "retried", isBulk: true };
const OTHER_QUESTIONS = "It has other questions than those that were answered.";

export interface BulkRetry {
  /** With the caller's decisions, and the group if the caller has named one. */
  readonly retry: Retry;
  /** The ids of the groups that the decisions are for. They apply only if there is exactly one. */
  readonly groupIds: readonly string[];
  readonly isDryRun: boolean;
}

export interface RetriedRun {
  readonly runId: string;
  readonly refusal?: string | undefined;
  readonly questionsId?: string | undefined;
  readonly questions?: readonly RepairQuestionView[] | undefined;
  /** Those that the retry adds to the run. */
  readonly warnings?: readonly string[] | undefined;
}

/**
 * The first groups that the decisions answer completely.
 *
 * @param runs all that match, or more than {@link SURVEYED_RUNS_MAX} of them
 * @throws AppError invalid_argument
 */
export async function answeredGroups(
  context: WorkflowContext,
  runs: readonly RunSummary[],
  retry: Retry,
): Promise<readonly string[]> {
  if (runs.length > SURVEYED_RUNS_MAX)
    throw new AppError(
      "invalid_argument",
      `More than ${SURVEYED_RUNS_MAX} runs match, so the decisions must name their group. Make a dry run without decisions, and send them with a questionsId from it (--questions ID).`,
      { field: "questionsId" },
    );
  const find = decisionFinder(retry.decisions ?? []);
  const ids = new Set<string>();
  for (const run of runs) {
    const plan = misplacedText(run) ?? (await tryPlan(context, run, UNANSWERED));
    if (typeof plan === "string" || ids.has(plan.questionsId)) continue;
    if (!isGrouped(run, plan)) continue;
    const answered = await tryPlan(context, run, retry);
    // Decisions that a group refuses, as for a missing result, may still be meant for it. They must not go to another group instead.
    const isAnswered =
      typeof answered === "string"
        ? undecidedOf(plan).every(({ step }) => find(step) !== undefined)
        : undecidedOf(answered).length === 0;
    if (isAnswered && ids.add(plan.questionsId).size === NAMED_MAX) break;
  }
  return [...ids];
}

/** Retries one run of a bulk retry, or says why it is left out. */
export async function retryInGroup(
  context: WorkflowContext,
  run: RunSummary,
  bulk: BulkRetry,
): Promise<RetriedRun> {
  const { retry = UNANSWERED, ...found } = await examine(context, run, bulk);
  if (found.refusal !== undefined || bulk.isDryRun) return { runId: run.id, ...found };
  const refusal = await retryRun(context, run.id, retry).then(() => undefined, refusalText);
  return { runId: run.id, ...found, ...(refusal !== undefined && { refusal, warnings: [] }) };
}

export function groupsOf(runs: readonly RetriedRun[]): QuestionGroupView[] {
  return [...Map.groupBy(runs, ({ questionsId }) => questionsId)].flatMap(([questionsId, own]) => {
    if (questionsId === undefined) return [];
    const runIds = own.slice(0, NAMED_MAX).map(({ runId }) => runId);
    return { questionsId, count: own.length, questions: [...(own[0]?.questions ?? [])], runIds };
  });
}

async function examine(
  context: WorkflowContext,
  run: RunSummary,
  { retry, groupIds }: BulkRetry,
): Promise<Omit<RetriedRun, "runId"> & { readonly retry?: Retry }> {
  const misplaced = misplacedText(run);
  if (misplaced !== undefined) return { refusal: misplaced };
  const isPlain = !retry.decisions?.length && retry.questionsId === undefined;
  const plan = await tryPlan(context, run, UNANSWERED);
  if (typeof plan === "string") {
    // A refusal such as a full limit can be over by the time of the retry. So a dry run without answers does not report it.
    const mayPass =
      isPlain &&
      run.state !== "running" &&
      (await withRetry(context.db, () => runRival(context.db, run.id))) === undefined;
    return mayPass ? {} : { refusal: plan };
  }
  if (run.state === "running" && !isPausedToAsk(plan))
    return { refusal: "It is running, and has not paused to ask a question." };
  const undecided = undecidedOf(plan);
  // The answers may be about this run too, such as a charge that was reversed by hand. A retry without them would ship the order unpaid.
  if (undecided.length === 0)
    return isPlain
      ? { warnings: plan.warnings }
      : { refusal: "It has no questions. Retry it without answers, or alone with its own." };
  if (!isGrouped(run, plan))
    return {
      refusal: undecidedText(undecided, "Its questions fit no group, so retry this run alone."),
    };

  const { questionsId } = plan;
  const group = { questionsId, questions: sharedQuestions(plan) };
  if (!groupIds.includes(questionsId)) {
    const advice = `Answer its group with --questions ${questionsId}; a dry run explains the questions.`;
    const text = undecidedText(undecided, advice);
    return { ...group, refusal: retry.questionsId === undefined ? text : OTHER_QUESTIONS };
  }
  if (groupIds.length > 1)
    return {
      ...group,
      refusal: `The decisions fit several groups of runs, such as ${groupIds.join(", ")}. Answer each group separately, this one with --questions ${questionsId}.`,
    };

  if (retry.questionsId === undefined && plan.repairCount > 0)
    return {
      ...group,
      refusal: `It has been repaired before, perhaps by this same command. If the answers are still true, send them with --questions ${questionsId}.`,
    };

  const answers = { ...retry, questionsId, repairCount: plan.repairCount };
  const answered = await tryPlan(context, run, answers);
  if (typeof answered === "string") return { ...group, refusal: answered };
  return {
    ...{ questionsId, questions: sharedQuestions(answered) ?? group.questions },
    ...{ retry: answers, refusal: answerRefusal(plan, answered), warnings: answered.warnings },
  };
}

/**
 * A bulk retry refuses child runs, which match only if the filter names a workflow, a parent or run ids. `retryRun` accepts most of them,
 * even if the parent has since done the work in another way, as with a fallback step; the child would then do it a second time. An item of
 * an `each` or a translated or interpreted child also continues its parent, which the filter may not match (`reopenParent`).
 */
function misplacedText({ parentId }: RunSummary): string | undefined {
  return parentId === undefined ? undefined : `It is a step of run ${parentId}. Retry that run.`;
}

function answerRefusal(plan: RetryPlanView, answered: RetryPlanView): string | undefined {
  // An operator who has dismissed a charge as reversed knew more about this run than the one who answers for its group.
  const given = new Map(answered.questions.map(({ step, answer }) => [step, answer]));
  const known = plan.questions.find(({ step, answer }) => answer && answer !== given.get(step));
  if (known !== undefined)
    return `Step ${known.step} already has the answer "${known.answer}". Retry this run alone.`;
  const undecided = undecidedOf(answered);
  return undecided.length === 0 ? undefined : undecidedText(undecided);
}

/** @returns the plan, or the text of its refusal */
function tryPlan(
  context: WorkflowContext,
  { id }: RunSummary,
  retry: Retry,
): Promise<RetryPlanView | string> {
  return planOf(context, id, () => retry).catch(refusalText);
}

function undecidedOf({ steps }: RetryPlanView): readonly PlannedStep[] {
  return steps.filter(({ action }) => action === "decide");
}

function isPausedToAsk({ questions }: RetryPlanView): boolean {
  return questions.some(({ danger }) => danger === "reused_result" || danger === "not_reached");
}

function isGrouped({ state }: RunSummary, plan: RetryPlanView): boolean {
  if (state === "running" && !isPausedToAsk(plan)) return false;
  return undecidedOf(plan).length > 0 && sharedQuestions(plan) !== undefined;
}

/**
 * The required questions as they read for every run of the group.
 *
 * @returns undefined if one answer would cover unlike steps, such as a charge that has succeeded in one child and is in doubt in another
 */
function sharedQuestions(plan: RetryPlanView): RepairQuestionView[] | undefined {
  if (plan.questionCount > plan.questions.length) return undefined;
  const shared = new Map<string, RepairQuestionView>();
  for (const question of plan.questions.filter(({ isRequired }) => isRequired)) {
    const step = withoutRunId(question.step);
    const first = shared.get(step) ?? question;
    if (first.danger !== question.danger || first.hasSucceeded !== question.hasSucceeded)
      return undefined;
    const answers = first.answers.filter((answer) => question.answers.includes(answer));
    shared.set(step, { ...first, step, answers, idempotencyKey: undefined });
  }
  return [...shared.values()];
}
