import { useMemo, useState } from "react";

import type { Repair } from "../../api/decisions.ts";
import { changeRun } from "../../api/run-changes.ts";
import { isRefusal, type Send } from "../../api/use-change.ts";
import type { RetryPlan } from "../../gen/api.ts";
import { formatJson, visibleText } from "../../json/format-json.ts";
import { jsonFault } from "../../json/json-fault.ts";
import { numberText } from "../../parts/count-text.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Fault, Note } from "../../parts/note.tsx";
import { hasOpenQuestions, mayPauseAt, patternsOf } from "../../run/repair-questions.ts";
import { useRepairPlan } from "../../run/use-repair-plan.ts";
import { PAUSES } from "./answer-choices.tsx";
import { PlanSentence } from "./plan-sentence.tsx";
import { QuestionsForm } from "./questions-form.tsx";
import styles from "./questions.module.css";

interface RepairDialogProps {
  readonly runId: string;
  readonly repair: Repair;
  readonly title: string;
  readonly consequence?: string;
  readonly action: string;
  readonly isDanger?: boolean;
  /** JSON text to start from. Absent: there is nothing to edit. */
  readonly input?: string | undefined;
  readonly onClose: () => void;
}

/** Asks the questions of a retry, a rerun, a skip or a restart, and carries out only the plan that it shows. */
export function RepairDialog(props: RepairDialogProps) {
  const { runId, title, consequence, action, isDanger = false, input, onClose } = props;
  const original = useMemo(() => (input === undefined ? undefined : formatJson(input)), [input]);
  const [typed, setTyped] = useState<string>();
  const inputFault = typed === undefined ? undefined : jsonFault(typed)?.message;
  const repair: Repair = { ...props.repair, input: typed === original ? undefined : typed };
  const planning = useRepairPlan(runId, repair, { canPlan: () => inputFault === undefined });
  const { decisions, latest, current, ready, error } = planning;
  const submit = async (send: Send) => {
    if (ready === undefined) throw new Error("The plan is not ready.");
    try {
      await changeRun(send, runId, { kind: "repair", repair, decisions, plan: ready });
    } catch (fault) {
      if (isRefusal(fault)) planning.planAgain();
      throw fault;
    }
  };
  const obstacleOf = (): string | undefined => {
    if (ready !== undefined) return undefined;
    if (inputFault !== undefined) return "Correct the input.";
    if (planning.isPlanning) return "Waiting for the plan …";
    return error === null ? "Answer the questions above." : "There is no plan to carry out.";
  };
  // The table stays while the next plan is on its way, so that the buttons do not jump.
  const shown = planning.isPlanning ? latest : current;
  return (
    <FormDialog
      title={title}
      action={action}
      isDanger={isDanger}
      isWide
      obstacle={obstacleOf()}
      onSubmit={submit}
      onClose={onClose}
    >
      {consequence !== undefined && <p>{consequence}</p>}
      {original !== undefined && (
        <JsonEditor label="Input" value={typed ?? original} onChange={setTyped} />
      )}
      {planning.hasRunChanged && (
        <Note look="warning" title="The run has changed since you opened this dialog">
          <p>Earlier answers were cleared. Check the questions and the plan again.</p>
        </Note>
      )}
      {latest !== undefined && (
        <QuestionsForm
          questions={latest.questions}
          unlistedCount={latest.questionCount - latest.questions.length}
          patterns={patternsOf(latest, decisions)}
          decisions={decisions}
          onChange={planning.decide}
        />
      )}
      {shown?.warnings.map((text) => (
        <Note key={text} look="warning" title={visibleText(text)} />
      ))}
      {shown !== undefined && <PlanTable plan={shown} isRestart={repair.kind === "restart"} />}
      {error !== null && <Fault error={error} title="Baton cannot do this" />}
      <PlanSentence planning={planning} text={current?.summary ?? inputFault} />
    </FormDialog>
  );
}

/** Nothing while a question is open, because its answer can add steps. */
function PlanTable({ plan, isRestart }: { readonly plan: RetryPlan; readonly isRestart: boolean }) {
  const { steps, stepCount } = plan;
  if (steps.length === 0 || hasOpenQuestions(plan)) return null;
  const pausing = mayPauseAt(plan);
  return (
    <>
      {!isRestart && <p>Finished steps that are not listed keep their results.</p>}
      <ListTable
        rows={steps}
        keyOf={(_, index) => String(index)}
        columns={{
          Step: ({ step }) => <strong className={styles.step}>{visibleText(step)}</strong>,
          "What happens": (row) =>
            pausing.has(row.step) ? `Does not run. ${PAUSES}` : actionText(row),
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
  if (action === "keep") return "Counts as done, and does not run";
  if (action === "compensate") return "Its compensation runs";
  if (action === "redeliver") return "Receives the same signal, message or value again";
  if (isNewKey) return "Runs with a new key if the run reaches it, so it takes effect again";
  return idempotencyKey === null ? "Runs" : "Runs with the same key";
}
