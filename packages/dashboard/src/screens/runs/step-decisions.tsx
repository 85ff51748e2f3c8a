import {
  ANSWERS,
  DANGER_TEXTS,
  type Answer,
  type Danger,
} from "../../../../sdk/src/portable/retry-dangers.ts";
import type { Decisions } from "../../api/decisions.ts";
import type { RetryPlan } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Field } from "../../parts/dialog.tsx";
import { Select } from "../../parts/select.tsx";
import dialog from "../../parts/dialog.module.css";
import styles from "./step-decisions.module.css";

const LABELS: Readonly<Record<Answer, string>> = {
  happened: "Happened: keep the effect, and do not run the step",
  not_happened: "Not happened, or reversed: run the step",
  again: "Again: run the step, even if that repeats its effect",
};

/**
 * A refunded charge and its refund have both "happened" in the everyday sense. With the general labels, an operator would give that answer
 * for both, and the order would ship unpaid.
 */
const DANGER_LABELS: Readonly<Partial<Record<Danger, Partial<typeof LABELS>>>> = {
  maybe_reversed: {
    happened: "Happened: the effect still holds, so do not run the step",
    not_happened: "Not happened: it was refunded or released, so run it again",
    again: "Again: run it, even if that repeats its effect",
  },
  reaction: {
    happened: "Happened: it was ordinary work, so never run it again",
    not_happened: "Not happened: it had no effect, so run it if the run reaches it",
    again: "Again: run it if the run reaches it, as after another failure",
  },
  reused_value: {
    happened: "Happened: keep the value, which is an identifier",
    not_happened: "Not happened: generate a new value",
    again: "Again: generate a new value, because it is an idempotency key",
  },
  running: {
    happened: "Happened: stop it and skip it (only for a skip)",
    not_happened: "Not happened: it has had no effect, so stop it",
    again: "Again: run it, even if that repeats its effect (only for a rerun)",
  },
};

function choicesFor(danger: Danger): readonly (readonly [string, string])[] {
  const labels = { ...LABELS, ...DANGER_LABELS[danger] };
  return [["", "Choose …"], ...ANSWERS.map((answer) => [answer, labels[answer]] as const)];
}

interface StepDecisionsProps {
  readonly steps: RetryPlan["steps"];
  /** A bulk retry does not accept "not happened" for a step that has succeeded. */
  readonly isBulk?: boolean;
  readonly decisions: Decisions;
  readonly onChange: (decisions: Decisions) => void;
}

/** Asks about the steps whose effects a retry could repeat or lose. No answer is preselected. */
export function StepDecisions({ steps, isBulk = false, decisions, onChange }: StepDecisionsProps) {
  const decide = (names: readonly string[], word: string, result = "") => {
    const [next, answer] = [new Map(decisions), ANSWERS.find((one) => one === word)];
    for (const name of names) {
      if (answer === undefined) next.delete(name);
      else next.set(name, { answer, result });
    }
    onChange(next);
  };
  return [...Map.groupBy(steps, ({ danger }) => danger ?? "in_doubt")].map(([danger, own]) => (
    <fieldset key={danger} className={styles.group}>
      <legend>{DANGER_TEXTS[danger].fact}</legend>
      <p>{DANGER_TEXTS[danger].advice}</p>
      {own.length > 2 && !isBulk && (
        <label>
          All {own.length} steps
          <Select
            className={dialog.select}
            options={choicesFor(danger)}
            value=""
            onChange={(word) =>
              decide(
                own.map(({ step }) => step),
                word,
              )
            }
          />
        </label>
      )}
      {own.map(({ step, idempotencyKey, hasSucceeded }) => {
        const { answer = "", result = "" } = decisions.get(step) ?? {};
        return (
          <div key={step}>
            <label>
              <span>
                <strong>{visibleText(step)}</strong>{" "}
                {danger !== "reused_value" && (hasSucceeded === true ? "succeeded" : "is in doubt")}{" "}
                {idempotencyKey && (
                  <>
                    (idempotency key <code>{visibleText(idempotencyKey)}</code>)
                  </>
                )}
              </span>
              <Select
                className={dialog.select}
                aria-label={`Decision about ${visibleText(step)}`}
                options={choicesFor(danger).filter(
                  ([word]) => !(isBulk && hasSucceeded && word === "not_happened"),
                )}
                value={answer}
                onChange={(word) => decide([step], word)}
              />
            </label>
            {answer === "happened" && hasSucceeded !== true && (
              <Field
                label={`Result of ${visibleText(step)}, as JSON (optional)`}
                value={result}
                onChange={(text) => decide([step], answer, text)}
              />
            )}
          </div>
        );
      })}
    </fieldset>
  ));
}
