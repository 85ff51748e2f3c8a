/** The questions of a repair. Every dialog that repeats work asks them with this form. */
import { useState } from "react";

import { DANGER_TEXTS, type Danger } from "../../../../sdk/src/portable/retry-dangers.ts";
import { NO_DECISIONS, type Decision, type Decisions, type Question } from "../../api/decisions.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Field } from "../../parts/dialog.tsx";
import {
  offeredAnswers,
  placeOf,
  similarQuestions,
  type Offered,
  type Pattern,
} from "../../run/repair-questions.ts";
import { ANSWER_WORDS, AnswerChoices, RunLink, type Words } from "./answer-choices.tsx";

/** Of similar questions, until the operator asks for all. */
const SHOWN_MAX = 10;

/** A refund and its charge have both happened. What differs is whether a second failure must be able to repeat the step. */
const DANGER_WORDS: Readonly<Partial<Record<Danger, Partial<Record<Offered, Words>>>>> = {
  reaction: {
    happened: ["It stands", "If the run comes to the step once more, it pauses and asks."],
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
  const [isExpanded, setExpanded] = useState(false);
  const shown = questions.filter(
    ({ step, isRequired }) => isRequired || isExpanded || decisions.has(step),
  );
  return (
    <>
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
          // Their names would use up the decisions that one repair takes.
          canAnswerAll={unlistedCount === 0}
          decisions={decisions}
          onChange={onChange}
        />
      ))}
      {decisions.size > 0 && (
        <div>
          <Button look="quiet" onClick={() => onChange(NO_DECISIONS)}>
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
}

function Similar({ questions, canAnswerAll, decisions, onChange }: SimilarProps) {
  const [shownCount, setShownCount] = useState(SHOWN_MAX);
  const [first] = questions;
  if (first === undefined) return null;
  const answerOf = (question: Question) =>
    decisions.get(question.step)?.answer ?? question.answer ?? undefined;
  const decide = (own: readonly Question[], answer: Decision["answer"], result = "") => {
    const next = new Map(decisions);
    const needsResult = answer === "happened" && first.result === "required";
    for (const { step } of own) next.set(step, { answer, result, needsResult });
    onChange(next);
  };
  const words: Readonly<Record<Offered, Words>> = {
    ...ANSWER_WORDS,
    ...DANGER_WORDS[first.danger],
  };
  const names = questions.slice(0, SHOWN_MAX).map(({ step }) => visibleText(placeOf(step).name));
  const isSame = questions.every((question) => answerOf(question) === answerOf(first));
  return (
    <>
      {canAnswerAll && questions.length > 2 && (
        <AnswerChoices<Offered>
          question={
            <strong>Answer {numberText(questions.length)} similar questions at once</strong>
          }
          about={`For ${names.join(", ")}${questions.length > names.length ? " and others" : ""}. You can then change single answers below.`}
          values={offeredAnswers(first)}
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
          values={offeredAnswers(question)}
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
        <>
          {" "}
          Its idempotency key is <code>{visibleText(idempotencyKey)}</code>
        </>
      )}
    </>
  );
}

function situationText({ danger, hasSucceeded, isRequired }: Question): string {
  const { fact } = DANGER_TEXTS[danger];
  // The general text speaks of an earlier step that runs again. The first step of a restart or a rerun has none.
  if (danger === "outdated") return "The step has succeeded, and this repair would repeat it.";
  if (danger === "maybe_reversed") return `The step has succeeded.${isRequired ? ` ${fact}` : ""}`;
  if (danger === "reaction" && !hasSucceeded) return `${fact} It may or may not have taken effect.`;
  return fact;
}

function resultLabel({ step, result }: Question): string {
  const need =
    result === "required" ? "its compensation needs it; null if it returns nothing" : "optional";
  return `Result of ${visibleText(placeOf(step).name)}, as JSON (${need})`;
}
