/** What the form of a repair makes of a plan's questions: the answers that it offers, and the questions that it asks together. */
import type { Answer, Danger } from "../../../sdk/src/portable/retry-dangers.ts";
import type { Decisions, Question } from "../api/decisions.ts";
import type { RetryPlan } from "../gen/api.ts";

/** `not_happened` leaves open whether the step needs a new key, so the form never offers it. */
export type Offered = Exclude<Answer, "not_happened">;

const FACTS: readonly Offered[] = ["happened", "never_happened", "reversed"];
const ALL: readonly Offered[] = [...FACTS, "again", "keep"];

/** For these questions, the other answers do the same as one of those listed. */
const BY_DANGER: Readonly<Partial<Record<Danger, readonly Offered[]>>> = {
  reused_value: ["happened", "again"],
  reused_result: ["happened", "again"],
  not_reached: ["happened"],
};

/** Whether an answer repeats a step. The plan does not say which succeeded steps the run then comes to again. */
export function repeatsStep(questions: readonly Question[], decisions: Decisions): boolean {
  return [...decisions.values(), ...questions.filter(({ step }) => !decisions.has(step))].some(
    ({ answer }) => repeats(answer),
  );
}

/** The form asks for facts. It offers orders too for a step that the run may come to again. @param isRepeating see `repeatsStep` */
export function offeredAnswers(question: Question, isRepeating: boolean): Offered[] {
  const { danger, hasSucceeded, isDiscarded, answers, answer } = question;
  const wanted = BY_DANGER[danger] ?? (isDiscarded || (hasSucceeded && isRepeating) ? ALL : FACTS);
  return ALL.filter((one) => answers.includes(one) && (wanted.includes(one) || one === answer));
}

/** The steps that stand, and that the run may come to again. The questions are in the order of the steps. */
export function mayPauseAt({ questions }: RetryPlan): ReadonlySet<string> {
  const found = new Set<string>();
  let isBehindRepeat = false;
  for (const { step, danger, hasSucceeded, isDiscarded, answer } of questions) {
    const stands = hasSucceeded && answer === "happened" && BY_DANGER[danger] === undefined;
    if (stands && (isDiscarded || isBehindRepeat)) found.add(step);
    isBehindRepeat ||= repeats(answer);
  }
  return found;
}

function repeats(answer: Answer | null): boolean {
  return answer !== null && answer !== "happened" && answer !== "keep";
}

/** Questions that differ only in their steps, in the order of the plan. */
export function similarQuestions(questions: readonly Question[]): ReadonlyMap<string, Question[]> {
  return Map.groupBy(questions, ({ danger, hasSucceeded, isDiscarded, answers, result }) =>
    [danger, hasSucceeded, isDiscarded, result, ...answers].join(),
  );
}

/** Splits `STEP@RUN`. The run is `*` in the questions of a group of runs, and absent for a step of the repaired run. */
export function placeOf(step: string): { readonly name: string; readonly run: string | undefined } {
  const [, name = step, run] = /^(.*)@([\da-f-]{36}|\*)$/s.exec(step) ?? [];
  return { name, run };
}

/** Turns each `STEP@RUN` in a text into `STEP@*`, which is the same for all runs of a group. */
export function withoutRunIds(text: string): string {
  return text.replaceAll(/@[\da-f-]{36}/g, "@*");
}

export function hasOpenQuestions({ steps }: RetryPlan): boolean {
  return steps.some(({ action }) => action === "decide");
}

/**
 * Drops the decisions whose questions the plan no longer has. An answer can raise a question, as a new charge does about a random key.
 * If the first answer changes, the second must not be sent unseen.
 */
export function stillAsked(decisions: Decisions, plan: RetryPlan): Decisions {
  const asked = new Set(plan.questions.flatMap(({ step }) => [step, withoutRunIds(step)]));
  const hasUnlisted = plan.questionCount > plan.questions.length;
  const kept = [...decisions].filter(
    ([step]) => asked.has(step) || (hasUnlisted && step.endsWith("*")),
  );
  return kept.length === decisions.size ? decisions : new Map(kept);
}

const PATTERNS_MAX = 20;

export interface Pattern {
  /** A prefix and `*`. */
  readonly pattern: string;
  readonly answers: readonly Offered[];
}

/**
 * The patterns that answer a plan with more questions than it lists, such as `pay[*` for the items of `pay`. A repair takes only 1,000
 * decisions, so names would not do. Further patterns appear as the plan comes to list further unanswered steps.
 */
export function patternsOf(plan: RetryPlan, decisions: Decisions): readonly Pattern[] {
  const { questions, questionCount, steps } = plan;
  if (questionCount <= questions.length) return [];
  const listed = new Set(questions.map(({ step }) => step));
  const required = questions.filter(({ isRequired }) => isRequired);
  const families = [...Map.groupBy(required, ({ step }) => patternOf(step))];
  const found = new Set([
    ...families.flatMap(([pattern, own]) => (own.length > 1 ? [pattern] : [])),
    ...steps.flatMap(({ step, action }) =>
      action === "decide" && !listed.has(step) ? [patternOf(step)] : [],
    ),
  ]);
  const shown = found.size > PATTERNS_MAX ? [...[...found].slice(0, PATTERNS_MAX), "*"] : found;
  const isRepeating = repeatsStep(questions, decisions);
  const answered = [...decisions.keys()].filter((step) => step.endsWith("*"));
  return [...new Set([...shown, ...answered])].toSorted().map((pattern) => {
    const own = required.filter(({ step }) => step.startsWith(pattern.slice(0, -1)));
    // The plan does not say which answers fit an unlisted step. The server refuses one that does not fit.
    const fits = (answer: Offered): boolean =>
      own.length > 0
        ? own.every((question) => offeredAnswers(question, isRepeating).includes(answer))
        : questions.some(({ answers }) => answers.includes(answer));
    return { pattern, answers: ALL.filter(fits) };
  });
}

/** A name up to its index, its number or its run, and `*`. */
function patternOf(step: string): string {
  return `${/^[^[~@\d]*[[~@]?/.exec(step)?.[0] ?? ""}*`;
}
