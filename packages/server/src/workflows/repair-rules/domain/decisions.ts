/**
 * Reads the decisions that an operator sends with a repair, finds the decision for each step, and words the refusals for missing decisions
 * and for a stale repair count. README.md of this feature has the rule.
 */
import { hash } from "node:crypto";

import { ANSWERS, DANGER_TEXTS, type Answer } from "@baton/sdk/internal";

import { refuse } from "../../../base/pages.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { PlannedStep, RepairOptions, RetryDecision } from "../../runs/domain/retry-plan.ts";
import { stepsText } from "../../runs/domain/unresolved.ts";

/** A child run stores its decisions in its state until its parent continues it, so their number and size must be bounded. */
const DECISIONS_MAX = 1_000;
const CHARACTERS_MAX = 256 * 1024;

/** A decision as it was sent. */
export type GivenDecision = Omit<RetryDecision, "answer"> & { readonly answer: string };

export function answersWhere(isWanted: (answer: Answer) => boolean): Answer[] {
  return ANSWERS.filter(isWanted);
}

/** A repair is refused until an operator has decided about these steps. */
export class UndecidedRepair extends RefusedChange {
  readonly steps: readonly PlannedStep[];
  /** The run's repair count, which the answers should name. The deciders do not know it, so the repair's transaction adds it. */
  readonly repairCount: number | undefined;

  constructor(steps: readonly PlannedStep[], repairCount?: number) {
    const advice =
      repairCount === undefined
        ? ""
        : ` Send the repair count ${repairCount} with the decisions (--repair-count ${repairCount}), so that they cannot apply to a later failure.`;
    super(undecidedText(steps) + advice);
    this.steps = steps;
    this.repairCount = repairCount;
  }
}

/**
 * Refuses a repair that was planned before another repair. Its decisions are about a failure that the run has left behind.
 *
 * @param accepted the number of repairs that the run has accepted
 * @throws RefusedChange
 */
export function requireRepairCount({ repairCount }: RepairOptions, accepted: number): void {
  if (repairCount === undefined || repairCount === accepted) return;
  const why =
    repairCount < accepted
      ? "It has accepted another repair since this one was planned, perhaps this same one."
      : "That count is not from a plan of this run.";
  throw new RefusedChange(
    `The run's repair count is ${accepted}, not ${repairCount}. ${why} Read the run's history, and make a new dry run.`,
  );
}

/** @param advice what the caller should do */
export function undecidedText(
  steps: readonly PlannedStep[],
  advice = "Send a decision about each of these steps; a dry run explains them.",
): string {
  const reasons = [...Map.groupBy(steps, ({ danger = "in_doubt" }) => danger)].map(
    ([danger, own]) => `${stepsText(own)}: ${DANGER_TEXTS[danger].fact}`,
  );
  return ["This could repeat or lose an effect.", ...reasons, advice].join(" ");
}

/** Checks the decisions of a call. @throws AppError invalid_argument */
export function readDecisions(given: readonly GivenDecision[]): readonly RetryDecision[] {
  const check = (isRight: boolean, message: string): void =>
    refuse(isRight ? undefined : { field: "decisions", message });
  check(
    given.length <= DECISIONS_MAX && JSON.stringify(given).length <= CHARACTERS_MAX,
    `decisions must be at most ${DECISIONS_MAX}, with ${CHARACTERS_MAX} characters together. A name that ends with * stands for many steps.`,
  );
  return given.flatMap(({ step, answer: word, result }, index) => {
    const answer = ANSWERS.find((one: Answer) => one === word);
    const name = JSON.stringify(step.slice(0, 200));
    check(answer !== undefined, `The answer for ${name} must be one of ${ANSWERS.join(", ")}.`);
    check(given.findIndex((one) => one.step === step) === index, `Step ${name} has two decisions.`);
    check(
      result === undefined || answer === "happened" || answer === "keep",
      `Step ${name} can have a result only if it has happened.`,
    );
    return answer === undefined ? [] : { step, answer, result };
  });
}

/** Finds the decision with a step's name, or else with its longest prefix before a `*`. */
export function decisionFinder(
  decisions: readonly RetryDecision[],
): (name: string) => RetryDecision | undefined {
  const named = new Map(decisions.map((one) => [one.step, one]));
  const patterns = decisions
    .filter(({ step }) => step.endsWith("*"))
    .toSorted((a, b) => b.step.length - a.step.length);
  return (name) =>
    named.get(name) ?? patterns.find(({ step }) => name.startsWith(step.slice(0, -1)));
}

/**
 * The id of a plan's questions. It is equal for runs whose questions differ only in the ids of runs, and that have the same repair count.
 * Without the count, a bulk retry that is sent twice would answer the next failure of its runs too.
 *
 * @param shown what the operator sees of the questions, without any answer
 * @throws RefusedChange if the repair's answers were given to other questions
 */
export function checkedQuestionsId(
  { questionsId }: RepairOptions,
  shown: unknown,
  repairCount: number,
): string {
  const id = hash("sha256", JSON.stringify([repairCount, shown])).slice(0, 12);
  if (questionsId !== undefined && questionsId !== id)
    throw new RefusedChange(
      "The run has other questions than those that were answered. Make a new dry run.",
    );
  return id;
}

/** Turns `STEP@RUN` into the pattern `STEP@*`, which is the same for all runs of a workflow. */
export function withoutRunId(name: string): string {
  return name.replace(/@[\da-f-]{36}$/, "@*");
}

/** How the plan of a run names a step of another run of its tree. */
export function nameInChild(step: string, runId: string): string {
  return `${step}@${runId}`;
}

/** For the history of a run. Results are payloads, and stay out of it. */
export function decisionsText(decisions: readonly RetryDecision[]): string {
  return decisions.map(({ step, answer }) => `${step}: ${answer}`).join(", ");
}
