import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import type { Decisions } from "../../api/decisions.ts";
import { useChangeRun } from "../../run/use-change-run.ts";
import { retryPlan } from "../../api/run-triage.ts";
import type { RetryPlan, Run } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Confirm, Dialog } from "../../parts/dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Fault, Note } from "../../parts/note.tsx";
import { StepDecisions } from "./step-decisions.tsx";
import dialog from "../../parts/dialog.module.css";

interface RetryDialogProps {
  readonly run: Run;
  readonly onClose: () => void;
}

/** Shows the dry run of a retry before it acts. */
export function RetryDialog({ run, onClose }: RetryDialogProps) {
  const { data, error, isPending } = useQuery(retryPlan(run.id));
  const [decisions, setDecisions] = useState<Decisions>(new Map());
  const retry = useChangeRun(run.id);
  // It stays open after a refusal, so that the answers are not lost.
  const confirm = () => retry.mutate({ kind: "retry", decisions }, { onSuccess: onClose });
  const questions = data?.steps.filter(({ action }) => action === "decide") ?? [];
  return (
    <Dialog title="Retry this run?" look="wide" onClose={onClose}>
      <div className={dialog.fields}>
        {isPending && <p>Planning …</p>}
        {error !== null && <Fault error={error} title="The run cannot be retried now" />}
        {questions.length > 0 && (
          <p>A retry could repeat or lose an effect. Decide about these steps first.</p>
        )}
        <StepDecisions steps={questions} decisions={decisions} onChange={setDecisions} />
        {data?.warnings.map((text) => (
          <Note key={text} look="warning" title={visibleText(text)} />
        ))}
        {data !== undefined && <Plan {...data} />}
        {retry.error !== null && <Fault error={retry.error} title="The run was not retried" />}
        <Confirm
          action="Retry the run"
          disabled={data === undefined || decisions.size < questions.length || retry.isPending}
          onClick={confirm}
          onBack={onClose}
        />
      </div>
    </Dialog>
  );
}

function Plan({ steps, stepCount, isKnown }: RetryPlan) {
  if (!isKnown) return <p>Its failed and cancelled tasks run again, as in Conductor.</p>;
  if (stepCount === 0) return <p>No step is repeated. The run continues where it stopped.</p>;
  const rows = steps.filter(({ action }) => action !== "decide");
  if (rows.length === 0) return undefined;
  return (
    <>
      <p>Other finished steps keep their results.</p>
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
  if (action === "compensate") return "Is undone";
  if (action === "redeliver") return "Gets what it had received";
  if (isNewKey) return "Was undone: runs with a new key";
  return idempotencyKey === null ? "Runs" : "Runs with the same key";
}
