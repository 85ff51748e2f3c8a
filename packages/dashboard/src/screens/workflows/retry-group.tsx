import { useEffect, useId, useState } from "react";

import type { Decisions, Question } from "../../api/decisions.ts";
import type { RetryGroup } from "../../api/run-changes.ts";
import { counted } from "../../parts/count-text.ts";
import { Fault } from "../../parts/note.tsx";
import { withoutRunIds } from "../../run/repair-questions.ts";
import { useRepairPlan } from "../../run/use-repair-plan.ts";
import { PlanSentence } from "../runs/plan-sentence.tsx";
import { QuestionsForm } from "../runs/questions-form.tsx";
import { RunLine } from "./bulk-parts.tsx";
import { nameOf } from "./run-list.tsx";
import styles from "../runs/questions.module.css";

/** The decisions, once the plan for them is shown and has no open question. */
export type GroupAnswers = Decisions | "planning" | "unanswered";

interface GroupProps {
  readonly group: RetryGroup;
  /** Pass the same function on every render, because an effect depends on it. */
  readonly onChange: (questionsId: string, answers: GroupAnswers) => void;
}

/** Asks the questions of a group once. All its runs have the same effects, so the plan of the first says what runs. */
export function GroupQuestions({ group: { questionsId, questions, runs }, onChange }: GroupProps) {
  const canPlan = (given: Decisions): boolean =>
    questions.every(({ step, answer }) => answer !== null || given.has(step));
  const planning = useRepairPlan(runs[0]?.runId ?? "", { kind: "retry" }, { canPlan, questionsId });
  const { decisions, latest, ready, error } = planning;
  const settled: GroupAnswers = ready === undefined ? "unanswered" : decisions;
  const answers: GroupAnswers = planning.isPlanning ? "planning" : settled;
  useEffect(() => onChange(questionsId, answers), [onChange, questionsId, answers]);
  const [isListed, setListed] = useState(false);
  const headingId = useId();

  const asked = new Map<string, Question>(questions.map((one) => [one.step, one]));
  // An answer can raise a further question, as a new charge does about a random key.
  for (const raised of canPlan(decisions) ? (latest?.questions ?? []) : []) {
    const step = withoutRunIds(raised.step);
    if (raised.isRequired && !asked.has(step))
      asked.set(step, { ...raised, step, idempotencyKey: null, answer: null });
  }
  const all = [...asked.values()];
  const count = counted(runs.length, "run");
  return (
    <div role="group" aria-labelledby={headingId} className={styles.group}>
      <h3 id={headingId}>
        {count} of {[...new Set(runs.map(nameOf))].join(", ")}
        {runs.length > 1 && " with the same questions"}
      </h3>
      {runs.length > 1 && (
        <p>
          Each answer{all.some(({ result }) => result !== null) && ", with its result,"} counts for
          all {count}. If it is not true of all, leave them unanswered, and retry each on its own
          page.
        </p>
      )}
      <details onToggle={({ currentTarget }) => setListed(currentTarget.open)}>
        <summary>Show {runs.length === 1 ? "the run" : "the runs"}</summary>
        <ul className={styles.runs}>
          {isListed && runs.map((run) => <RunLine key={run.runId} {...run} refusal={null} />)}
        </ul>
      </details>
      <QuestionsForm questions={all} decisions={decisions} onChange={planning.decide} />
      {error !== null && <Fault error={error} title="Baton cannot do this" />}
      <PlanSentence
        planning={planning}
        text={
          ready === undefined
            ? `Without an answer to each question, ${count} will be left out.`
            : `In ${count}: ${withoutRunIds(ready.summary)}`
        }
      />
    </div>
  );
}
