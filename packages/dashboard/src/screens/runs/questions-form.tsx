/** The questions of a repair. Every dialog that repeats work asks them with this form. */
import { useState } from "react";

import { DANGER_TEXTS, type Danger } from "../../../../sdk/src/portable/retry-dangers.ts";
import { NO_DECISIONS, type Decision, type Decisions, type Question } from "../../api/decisions.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Field } from "../../parts/fields.tsx";
import { useEdit } from "../../parts/form-context.ts";
import {
  offeredAnswers,
  placeOf,
  repeatsStep,
  similarQuestions,
  type Offered,
  type Pattern,
} from "../../run/repair-questions.ts";
import { ANSWER_WORDS, AnswerChoices, PAUSES, RunLink, type Words } from "./answer-choices.tsx";
import styles from "./questions.module.css";

/** How many questions of a similar kind the form shows until the operator asks for all of them. */
const SHOWN_MAX = 10;

const STANDS_AND_ASKS: Words = ["It stands", `${ANSWER_WORDS.happened[1]} ${PAUSES}`];

/** A refund and its charge have both happened. What differs is whether a second failure must be able to repeat the step. */
const DANGER_WORDS: Readonly<Partial<Record<Danger, Partial<Record<Offered, Words>>>>> = {
  in_doubt: { keep: ["Count it as done", "Do not run it, and do not ask again."] },
  reaction: {
    happened: STANDS_AND_ASKS,
    reversed: ["It happened, and was reversed", "This step itself was undone afterwards."],
    again: ["Run it again", "Only if the run comes to it, as a refund does after another failure."],
    keep: ["Keep its result", "It must not run a second time, even after another failure."],
  },
  reused_value: {
    happened: ["Keep the value", "It is an identifier that must stay, such as an order number."],
    again: ["Make a new value", "It is the idempotency key of a step that must take effect again."],
  },
  reused_result: {
    happened: ["Keep its result", "The old effect is enough, as for a mail that was sent."],
    again: ["Run it again", "It must take effect once more, as the refund of a new charge must."],
  },
  not_reached: {
    happened: [
      "It stands",
      "The new work does not repeat it. If it would, cancel the run instead.",
    ],
  },
};

interface Answers {
  readonly decisions: Decisions;
  readonly onChange: (decisions: Decisions) => void;
}

interface QuestionsFormProps extends Answers {
  readonly questions: readonly Question[];
  /** The questions that the plan has beyond those that it lists. */
  readonly unlistedCount?: number;
  readonly patterns?: readonly Pattern[];
}

/** Preselects only the answers that the plan has already, as from a dismissal. */
export function QuestionsForm(props: QuestionsFormProps) {
  const { questions, unlistedCount = 0, patterns = [], decisions, onChange } = props;
  const edit = useEdit();
  const [isExpanded, setExpanded] = useState(false);
  const shown = questions.filter(
    ({ step, isRequired }) => isRequired || isExpanded || decisions.has(step),
  );
  const late = shown.filter(({ danger }) => danger === "reaction");
  return (
    <>
      {late.length > 0 && late.length < shown.length && (
        <p>
          Check whether <strong>{namesText(late)}</strong> reversed another step after the failure.
        </p>
      )}
      {(isExpanded || shown.length < questions.length) && (
        <div>
          <Button aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
            Was something changed by hand?
          </Button>
        </div>
      )}
      {unlistedCount > 0 && shown.length + patterns.length > 0 && (
        <p>
          Baton lists only {numberText(questions.length)} of{" "}
          {numberText(questions.length + unlistedCount)} questions. To answer a single step that is
          not listed, use the CLI.
        </p>
      )}
      {patterns.map(({ pattern, answers }) => (
        <AnswerChoices<Offered>
          key={pattern}
          question={
            <>
              What is true of{" "}
              <strong>
                {pattern === "*"
                  ? "all other steps"
                  : `all steps that begin with ${visibleText(pattern.slice(0, -1))}`}
              </strong>{" "}
              now?
            </>
          }
          about="This answers each such step that has no answer of its own. That includes steps that are not listed, and some of those may be in doubt."
          values={answers}
          words={ANSWER_WORDS}
          chosen={decisions.get(pattern)?.answer}
          onChange={(answer) =>
            onChange(new Map(decisions).set(pattern, { answer, result: "", needsResult: false }))
          }
        />
      ))}
      {[...similarQuestions(shown)].map(([likeness, similar]) => (
        <Similar
          key={likeness}
          questions={similar}
          // If the plan has left out questions, answering all listed ones by name would use up the decisions that one repair takes.
          canAnswerAll={unlistedCount === 0}
          isRepeating={repeatsStep(questions, decisions)}
          decisions={decisions}
          onChange={onChange}
        />
      ))}
      {decisions.size > 0 && (
        <div>
          <Button
            look="quiet"
            onClick={() => {
              edit();
              onChange(NO_DECISIONS);
            }}
          >
            Clear the answers
          </Button>
        </div>
      )}
    </>
  );
}

interface SimilarProps extends Answers {
  readonly questions: readonly Question[];
  readonly canAnswerAll: boolean;
  readonly isRepeating: boolean;
}

function Similar({ questions, canAnswerAll, isRepeating, decisions, onChange }: SimilarProps) {
  const [shownCount, setShownCount] = useState(SHOWN_MAX);
  const [first] = questions;
  if (first === undefined) return null;
  const answerOf = (question: Question) =>
    decisions.get(question.step)?.answer ?? question.answer ?? undefined;
  const offered = (question: Question) =>
    offeredAnswers({ ...question, answer: answerOf(question) ?? null }, isRepeating);
  const decide = (own: readonly Question[], answer: Decision["answer"], result = "") => {
    const next = new Map(decisions);
    const needsResult = answer === "happened" && first.result === "required";
    for (const { step } of own) next.set(step, { answer, result, needsResult });
    onChange(next);
  };
  const words: Readonly<Record<Offered, Words>> = {
    ...ANSWER_WORDS,
    ...(first.hasSucceeded && offered(first).includes("keep") && { happened: STANDS_AND_ASKS }),
    ...DANGER_WORDS[first.danger],
  };
  const isSame = questions.every((question) => answerOf(question) === answerOf(first));
  return (
    <>
      {canAnswerAll && questions.length > 2 && (
        <AnswerChoices<Offered>
          question={
            <strong>Answer {numberText(questions.length)} similar questions at once</strong>
          }
          about={`For ${namesText(questions)}. You can then change single answers below.`}
          values={offered(first)}
          words={words}
          chosen={isSame ? answerOf(first) : undefined}
          onChange={(answer) => decide(questions, answer)}
        />
      )}
      {questions.slice(0, shownCount).map((question) => (
        <AnswerChoices<Offered>
          key={question.step}
          question={<Heading question={question} />}
          about={<Situation question={question} />}
          values={offered(question)}
          words={words}
          chosen={answerOf(question)}
          onChange={(answer) => decide([question], answer)}
        >
          {question.result !== null && answerOf(question) === "happened" && (
            <Field
              label={resultLabel(question)}
              value={decisions.get(question.step)?.result ?? ""}
              onChange={(text) => decide([question], "happened", text)}
            />
          )}
        </AnswerChoices>
      ))}
      {questions.length > shownCount && (
        <div>
          <Button onClick={() => setShownCount(Infinity)}>
            Show {numberText(questions.length - shownCount)} more like these
          </Button>
        </div>
      )}
    </>
  );
}

function namesText(questions: readonly Question[]): string {
  const names = questions.slice(0, SHOWN_MAX).map(({ step }) => visibleText(placeOf(step).name));
  return `${names.join(", ")}${questions.length > names.length ? " and others" : ""}`;
}

function Heading({ question: { step, danger } }: { readonly question: Question }) {
  const { name, run } = placeOf(step);
  const isOrder = danger === "reused_value" || danger === "reused_result";
  return (
    <>
      {isOrder ? "What should happen to" : "What is true of"} <strong>{visibleText(name)}</strong>
      {run !== undefined && <> in {run === "*" ? "the child runs" : <RunLink id={run} />}</>} now?
    </>
  );
}

function Situation({ question }: { readonly question: Question }) {
  const { idempotencyKey } = question;
  return (
    <>
      {situationText(question)}
      {idempotencyKey !== null && (
        <span className={styles.key}>
          Idempotency key: <code>{visibleText(idempotencyKey)}</code>
        </span>
      )}
    </>
  );
}

function situationText({ danger, hasSucceeded, isRequired }: Question): string {
  const { fact } = DANGER_TEXTS[danger];
  // The general text speaks of an earlier step that runs again. The first step of a restart or a rerun has none.
  if (danger === "outdated") return "The step has succeeded, and this repair would repeat it.";
  if (danger === "maybe_reversed") return `The step has succeeded.${isRequired ? ` ${fact}` : ""}`;
  if (danger === "reaction")
    return `${fact} It ${hasSucceeded ? "has succeeded" : "may or may not have taken effect"}.`;
  return fact;
}

function resultLabel({ step, result }: Question): string {
  const need =
    result === "required" ? "its compensation needs it; null if it returns nothing" : "optional";
  return `Result of ${visibleText(placeOf(step).name)}, as JSON (${need})`;
}
