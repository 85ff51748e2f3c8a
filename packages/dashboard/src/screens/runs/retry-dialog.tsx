import { useQuery } from "@tanstack/react-query";

import { retryPlan } from "../../api/run-triage.ts";
import type { RetryPlan, Run } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Confirm, Dialog } from "../../parts/dialog.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Fault } from "../../parts/note.tsx";
import dialog from "../../parts/dialog.module.css";

interface RetryDialogProps {
  readonly run: Run;
  readonly onClose: () => void;
  readonly onConfirm: () => void;
}

/** Shows the dry run of a retry before it acts. */
export function RetryDialog({ run, onClose, onConfirm }: RetryDialogProps) {
  const { data, error, isPending } = useQuery(retryPlan(run.id));
  const confirm = () => {
    onConfirm();
    onClose();
  };
  return (
    <Dialog title="Retry this run?" look="wide" onClose={onClose}>
      <div className={dialog.fields}>
        {isPending && <p>Planning …</p>}
        {error !== null && <Fault error={error} title="The run cannot be retried now" />}
        {data !== undefined && <Plan {...data} />}
        <Confirm
          action="Retry the run"
          disabled={data === undefined}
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
  return (
    <>
      <p>Other finished steps keep their results.</p>
      <ListTable
        rows={steps}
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
