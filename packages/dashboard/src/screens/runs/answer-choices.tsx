/** Shows one question about a step with its possible answers. The dialogs for repairs and dismissals all use it, so they word the answers alike. */
import { Link } from "@tanstack/react-router";
import { useId, type ReactNode } from "react";

import { FACTS, type Fact } from "../../../../sdk/src/portable/retry-dangers.ts";
import type { Offered } from "../../run/repair-questions.ts";
import styles from "./questions.module.css";

export type Words = readonly [label: string, hint: string];

export const ANSWER_WORDS: Readonly<Record<Offered, Words>> = {
  happened: ["It stands", "It took effect, and nothing has taken that back."],
  never_happened: ["It never happened", "Its service has no trace of it."],
  reversed: ["It happened, and was reversed", "It was refunded, released or otherwise undone."],
  again: ["Run it again", "Repeat it on purpose, even if it then takes effect twice."],
  keep: ["Keep its result", "Count it as done, and do not ask again."],
};

/** What `happened` does for a step that has a result, and `keep` does not. */
export const PAUSES = "If the run comes to it again, the run pauses and asks.";

interface AnswerChoicesProps<Value extends string> {
  readonly question: ReactNode;
  readonly about?: ReactNode;
  readonly values: readonly Value[];
  readonly words: Readonly<Record<Value, Words>>;
  readonly chosen: string | undefined;
  readonly onChange: (value: Value) => void;
  /** Further fields. */
  readonly children?: ReactNode;
}

export function AnswerChoices<Value extends string>(props: AnswerChoicesProps<Value>) {
  const { question, about, values, words, chosen, onChange, children } = props;
  const name = useId();
  return (
    <fieldset className={styles.question}>
      <legend>{question}</legend>
      {about !== undefined && <p>{about}</p>}
      {values.map((value) => (
        <label key={value} className={styles.answer}>
          <input
            type="radio"
            name={name}
            checked={value === chosen}
            onChange={() => onChange(value)}
          />
          <span>
            <strong>{words[value][0]}.</strong>{" "}
            <span className={styles.hint}>{words[value][1]}</span>
          </span>
        </label>
      ))}
      {children}
    </fieldset>
  );
}

/** What an operator has found out about a dismissed step. */
export type Finding = Fact | "unknown";

const FINDINGS: readonly Finding[] = [...FACTS, "unknown"];
const FINDING_WORDS: Readonly<Record<Finding, Words>> = {
  ...ANSWER_WORDS,
  unknown: ["I do not know", "A later repair asks again."],
};

export function factOf(finding: Finding | undefined): Fact | undefined {
  return finding === "unknown" ? undefined : finding;
}

interface FactChoiceProps {
  readonly subject: string;
  readonly chosen: Finding | undefined;
  readonly onChange: (finding: Finding) => void;
}

/** The question of a dismissal. */
export function FactChoice({ subject, chosen, onChange }: FactChoiceProps) {
  return (
    <AnswerChoices<Finding>
      question={
        <>
          What is true of <strong>{subject}</strong> now?
        </>
      }
      about="Baton records the answer, and a later repair of the run relies on it."
      values={FINDINGS}
      words={FINDING_WORDS}
      chosen={chosen}
      onChange={onChange}
    />
  );
}

/** A link to a run. The run opens in a new tab, because leaving the page would discard the answers in the dialog. */
export function RunLink({ id }: { readonly id: string }) {
  return (
    <Link to="/runs/$id" params={{ id }} target="_blank" className={styles.runLink}>
      run {id.slice(-8)}
    </Link>
  );
}
