import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import type { Decisions, Repair } from "../../api/decisions.ts";
import { useChangeRun } from "../../run/use-change-run.ts";
import { repairPlan } from "../../api/run-triage.ts";
import type { RetryPlan } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Confirm, Dialog } from "../../parts/dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Fault, Note } from "../../parts/note.tsx";
import { StepDecisions } from "./step-decisions.tsx";
import dialog from "../../parts/dialog.module.css";

interface RetryDialogProps {
  readonly runId: string;
  readonly repair: Repair;
  readonly onClose: () => void;
}

const WORDS = {
  retry: { action: "Retry the run", done: "retried" },
  rerun: { action: "Run again", done: "rerun" },
  skip: { action: "Skip the step", done: "changed" },
} as const;

/** Shows the dry run of a retry, a rerun or a skip before it acts. */
export function RetryDialog({ runId, repair, onClose }: RetryDialogProps) {
  const { data, error, isPending } = useQuery(repairPlan(runId, repair));
  const { action: actionName, done } = WORDS[repair.kind];
  const { questions, decisions, decide } = useQuestions(runId, repair, data);
  const retry = useChangeRun(runId);
  // It stays open after a refusal, so that the answers are not lost.
  const confirm = () => {
    if (data !== undefined)
      retry.mutate({ ...repair, decisions, repairCount: data.repairCount }, { onSuccess: onClose });
  };
  return (
    <Dialog
      title={
        repair.kind === "retry"
          ? "Retry this run?"
          : `Check the ${repair.kind} of ${visibleText(repair.step)}`
      }
      look="wide"
      onClose={onClose}
    >
      <div className={dialog.fields}>
        {isPending && <p>Planning …</p>}
        {error !== null && <Fault error={error} title={`The run cannot be ${done} now`} />}
        {questions.length > 0 && (
          <p>A {repair.kind} could repeat or lose an effect. Decide about these steps first.</p>
        )}
        <StepDecisions steps={questions} decisions={decisions} onChange={decide} />
        {data?.warnings.map((text) => (
          <Note key={text} look="warning" title={visibleText(text)} />
        ))}
        {data !== undefined && <Plan {...data} />}
        {retry.error !== null && <Fault error={retry.error} title={`The run was not ${done}`} />}
        <Confirm
          action={actionName}
          disabled={data === undefined || decisions.size < questions.length || retry.isPending}
          onClick={confirm}
          onBack={onClose}
        />
      </div>
    </Dialog>
  );
}

/**
 * The questions of a plan, and the operator's answers. An answer can raise further questions: a charge that runs again outdates the mail
 * after it. So the repair is planned again after each answer, and the new questions are added to those on the screen.
 */
function useQuestions(runId: string, repair: Repair, plan: RetryPlan | undefined) {
  const [decisions, setDecisions] = useState<Decisions>(new Map());
  const [answered, setAnswered] = useState<RetryPlan["steps"]>([]);
  // A result raises no question, and may be half typed.
  const answers = new Map(
    [...decisions].map(([step, { answer }]) => [step, { answer, result: "" }]),
  );
  const next = useQuery({ ...repairPlan(runId, repair, answers), enabled: answers.size > 0 });
  const listed = [...(plan?.steps ?? []), ...answered, ...(next.data?.steps ?? [])];
  const asked = listed.filter(({ action }) => action === "decide");
  const questions = [...new Map(asked.map((one) => [one.step, one])).values()];
  const decide = (changed: Decisions) => {
    setAnswered(questions.filter(({ step }) => changed.has(step)));
    setDecisions(changed);
  };
  return { questions, decisions, decide };
}

function Plan({ steps, stepCount, isKnown }: RetryPlan) {
  if (!isKnown) return <p>The run's failed and cancelled tasks run again, as in Conductor.</p>;
  if (stepCount === 0) return <p>No step is repeated. The run continues where it stopped.</p>;
  const rows = steps.filter(({ action }) => action !== "decide");
  if (rows.length === 0) return undefined;
  return (
    <>
      <p>Finished steps that are not listed keep their results.</p>
      <ListTable
        rows={rows}
        keyOf={(_, index) => String(index)}
        columns={{
          Step: ({ step }) => <strong>{visibleText(step)}</strong>,
          "What happens": actionText,
          "Idempotency key": ({ idempotencyKey }) => (
            <code>{visibleText(idempotencyKey ?? "")}</code>
          ),
        }}
      />
      {stepCount > steps.length && <p>and {numberText(stepCount - steps.length)} more</p>}
    </>
  );
}

function actionText({ action, idempotencyKey, isNewKey }: RetryPlan["steps"][number]): string {
  if (action === "compensate") return "Its compensation runs";
  if (action === "redeliver") return "Receives the same signal, message or value again";
  if (isNewKey) return "Runs with a new key if the run reaches it, so it takes effect again";
  return idempotencyKey === null ? "Runs" : "Runs with the same key";
}
