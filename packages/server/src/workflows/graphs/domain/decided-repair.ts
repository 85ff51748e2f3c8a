/** Applies the rule of repairs to a graph: finds its questions, and carries the answers out. */
import type { Answer, Danger } from "@baton/sdk/internal";

import { RefusedChange, UnchangedRun } from "../../runs/domain/decision.ts";
import { stepsFrom } from "../../runs/domain/program-graph.ts";
import {
  dangerOf,
  needsNewKey,
  repetitionText,
  requireReversible,
  reversalText,
  warnOfRepair,
} from "../../repair-rules/domain/dangers.ts";
import {
  canAnswer,
  decisionsOf,
  namesOwnStep,
  UndecidedRepair,
} from "../../repair-rules/domain/decisions.ts";
import type { PlannedStep, RetryDecision } from "../../runs/domain/retry-plan.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import { repair, repeat, skipStep } from "./commands.ts";
import { hasLeftovers } from "./compensate.ts";
import { effectsOf, type GraphEffect } from "./graph-effects.ts";
import { interruptionOf, NO_INTERRUPTION } from "./interrupted-steps.ts";
import { keyOf, stepAddressOf, renew } from "./keys.ts";
import { planRetry } from "./plan-retry.ts";
import { refusalOf } from "./refusals.ts";
import { resetSteps } from "./reset-steps.ts";
import type { GraphRun } from "./graph-run.ts";
import type { RunDraft } from "./run-draft.ts";
import { freeKey } from "./spent-keys.ts";

interface Question extends GraphEffect {
  readonly name: string;
  readonly danger: Danger;
  readonly decision: RetryDecision | undefined;
}

export interface GraphPlan {
  /** The name of a step that may have reversed others. */
  readonly reaction: string | undefined;
  /** A repair whose caller cannot answer has only those that it cannot pass with a warning. */
  readonly questions: readonly Question[];
  readonly undecided: readonly PlannedStep[];
  readonly warnings: readonly string[];
}

/** Changes nothing. @param childId of a run below the repaired one @throws RefusedChange if the decisions cannot be carried out */
export function planGraphRepair(run: GraphRun, command: Repair, childId?: string): GraphPlan {
  // Executions of Conductor keep Conductor's rules, and a run with unfinished compensations only finishes those.
  const isExempt = run.facts.dialect.isRepairPlain || hasLeftovers(run.state);
  const effects = isExempt ? [] : effectsOf(run, command);
  const nameOf = ({ step }: GraphEffect): string => run.stepAt(step).name;
  const reaction = effects.find(({ isReaction }) => isReaction);
  const decisionFor = decisionsOf(command, childId);
  const all = effects.flatMap((effect): Question[] => {
    // The steps of a child run that has reacted are asked about themselves.
    const isExposed = command.hasOuterReaction === true && !effect.isPartial;
    const danger = dangerOf(effect, reaction !== undefined || isExposed);
    if (danger === undefined || effect.isRerun) return [];
    const [name, { hasSucceeded }] = [nameOf(effect), effect];
    const decision = decisionFor({ name, isAsked: true, hasSucceeded });
    return [{ ...effect, name, danger, decision }];
  });
  const isPlain = !canAnswer(command);
  const questions = isPlain ? [] : all;
  const interruption = isExempt ? NO_INTERRUPTION : interruptionOf(run, command);
  if (childId === undefined)
    requireAsked(command, [...questions.map(({ name }) => name), ...interruption.askedNames]);
  requireConsistent(run, questions);
  return {
    reaction: reaction && nameOf(reaction),
    questions,
    undecided: [
      ...interruption.undecided,
      ...questions.flatMap((one) => (one.decision ? [] : plannedQuestion(run, one))),
    ],
    warnings: [
      ...interruption.warnings,
      ...(isPlain ? warningsOf(all, reaction && nameOf(reaction)) : []),
    ],
  };
}

/** @returns what the repair does with each step @throws RefusedChange, UnchangedRun */
export function repairGraph(
  run: RunDraft,
  command: Repair,
  plan: GraphPlan = planGraphRepair(run, command),
): readonly PlannedStep[] {
  const { state } = run;
  const { questions, undecided, warnings } = plan;
  const renewed = questions.filter(isRenewed).map(({ step }) => step);
  const rerun = stepsFrom(run.program, command.kind === "rerun" ? [command.step] : []);
  const repeated = new Set([...questions.filter(runsAgain).map(({ step }) => step), ...rerun]);
  const kept = new Set([...(state.kept ?? []), ...sparedSteps(run, questions)]);
  state.kept = [...kept.difference(repeated).difference(new Set(state.undo?.undone))];
  const deferredCount = state.deferred?.length ?? 0;
  const steps = planRetry(run, new Set([...renewed, ...rerun]), () => {
    // Without this list, a step that is in doubt and not idempotent refuses a retry.
    const asked = questions.filter((one) => one.decision ?? command.isDryRun);
    repair(run, command, new Set(asked.map(({ step }) => step)));
    if (undecided.length > 0 && command.isDryRun !== true) throw new UndecidedRepair(undecided);
    const isDeferred = (state.deferred?.length ?? 0) > deferredCount;
    if (isDeferred && questions.length > 0)
      throw new RefusedChange("The run is still stopping. Wait for its end, and decide then.");
    carryOut(run, questions);
  });
  for (const text of warnings) warnOfRepair(state, text);
  const keeps = questions
    .filter((one) => answerOf(one) === "happened" && !one.isPartial)
    .map(({ name }): PlannedStep => ({ step: name, action: "keep", isNewKey: false }));
  const listed = new Set([...undecided, ...keeps].map(({ step }) => step));
  return [...undecided, ...keeps, ...steps.filter(({ step }) => !listed.has(step))];
}

/** Retries a run for its parent, whose repair has asked or warned already. A run that cannot go on ends again as it did. */
export function retryForParent(run: RunDraft): void {
  const { fromParent: decisions } = run.state;
  delete run.state.fromParent;
  if (run.state.repeat !== undefined) return repeat(run);
  const command = { kind: "retried", decisions, isPlain: decisions === undefined } as const;
  try {
    const plan = planGraphRepair(run, command, run.facts.id);
    const asked = new Set(plan.questions.map(({ step }) => step));
    if (plan.undecided.length === 0 && refusalOf(run, command, asked) === undefined)
      repairGraph(run, command, plan);
  } catch (error) {
    if (!(error instanceof RefusedChange || error instanceof UnchangedRun)) throw error;
  }
}

function answerOf({ decision }: Question): Answer | undefined {
  return decision?.answer;
}

function runsAgain(question: Question): boolean {
  return (answerOf(question) ?? "happened") !== "happened";
}

function isRenewed(question: Question): boolean {
  return needsNewKey(question, answerOf(question));
}

/** The steps that start from their beginning, which the repair alone would keep or continue. */
function restartedSteps(questions: readonly Question[]): readonly number[] {
  return questions
    .filter((one) => runsAgain(one) && (one.hasSucceeded || one.isPartial))
    .map(({ step }) => step);
}

/** The succeeded steps that an operator keeps, although the repair resets them or a step before them. */
function sparedSteps(run: GraphRun, questions: readonly Question[]): readonly number[] {
  const behind = stepsFrom(run.program, restartedSteps(questions));
  return questions
    .filter((one) => answerOf(one) === "happened" && one.hasSucceeded)
    .filter(({ step, isDiscarded }) => isDiscarded || behind.has(step))
    .map(({ step }) => step);
}

function carryOut(run: RunDraft, questions: readonly Question[]): void {
  const confirmed = questions.filter(
    (one) => answerOf(one) === "happened" && !one.hasSucceeded && !one.isPartial,
  );
  const reset = [...restartedSteps(questions), ...confirmed.map(({ step }) => step)];
  if (reset.length > 0) resetSteps(run, { reset });
  for (const { step } of confirmed) skipStep(run, step);
  for (const question of questions.filter(runsAgain)) {
    const place = stepAddressOf(run, question.step);
    if (isRenewed(question)) renew(run, "rerun", place);
    else freeKey(run, place);
  }
}

/** @throws RefusedChange */
function requireAsked({ decisions = [], isBulk }: Repair, askedNames: readonly string[]): void {
  const unasked = decisions.find(({ step }) => namesOwnStep(step) && !askedNames.includes(step));
  if (unasked !== undefined && isBulk !== true)
    throw new RefusedChange(
      `This repair needs no decision about ${JSON.stringify(unasked.step)}. An earlier repair may have carried it out already. Read the run's history, and make a new dry run.`,
    );
}

/** @throws RefusedChange */
function requireConsistent(run: GraphRun, questions: readonly Question[]): void {
  if (questions.some(({ decision }) => decision === undefined)) return;
  const spared = sparedSteps(run, questions);
  const behind = stepsFrom(run.program, restartedSteps(questions));
  for (const question of questions) {
    const { step, name, isPartial, decision } = question;
    if (decision?.result !== undefined)
      throw new RefusedChange(`Step ${name} is in a graph, and takes no result. Leave it out.`);
    const losesProgress =
      isPartial && !runsAgain(question) && (behind.has(step) || question.isReaction);
    if (losesProgress || (spared.includes(step) && run.blocksAround(step).length > 0))
      throw new RefusedChange(
        `Step ${name} cannot be kept: it is unfinished or inside a block, and a step before it runs again. Run it again too, or start a run for the work that is left.`,
      );
  }
  requireReversible(
    questions.find((one) => one.danger === "maybe_reversed" && one.hasSucceeded && isRenewed(one))
      ?.name,
    questions
      .filter(({ danger }) => danger === "reaction")
      .map((one) => ({ name: one.name, isKept: !runsAgain(one) })),
  );
}

function plannedQuestion(run: GraphRun, question: Question): PlannedStep {
  const { step, name, danger, hasSucceeded } = question;
  const isJob = run.stepAt(step).action.kind === "job";
  const idempotencyKey = isJob ? keyOf(run, stepAddressOf(run, step)) : undefined;
  return { step: name, action: "decide", isNewKey: false, danger, hasSucceeded, idempotencyKey };
}

/** Every release has let such a repair of a graph through, and an alert under `when: failed` looks exactly like a refund. */
function warningsOf(dangers: readonly Question[], reaction: string | undefined): readonly string[] {
  const exposed = dangers.filter(({ danger }) => danger === "maybe_reversed");
  const kept = exposed.findLast(({ isDiscarded }) => !isDiscarded) ?? exposed.at(-1);
  const repeated = dangers.filter(
    (one) => one.hasSucceeded && one.isDiscarded && !one.isReaction && one.isIdempotent !== true,
  );
  return [
    ...(reaction !== undefined && kept !== undefined ? [reversalText(reaction, kept.name)] : []),
    ...(repeated.length > 0 ? [repetitionText(repeated.map(({ name }) => name))] : []),
  ];
}
