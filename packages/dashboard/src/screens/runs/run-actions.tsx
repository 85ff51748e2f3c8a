import { Link, useNavigate } from "@tanstack/react-router";
import { Ban, Pause, Pencil, Play, RotateCcw, RotateCw } from "lucide-react";
import { useState } from "react";
import { deleteRun, type RunChange } from "../../api/run-changes.ts";
import type { RunDetails } from "../../api/runs.ts";
import { visibleText } from "../../json/format-json.ts";
import { buttonClass, Guarded } from "../../parts/button.tsx";
import { Choices, ReasonDialog } from "../../parts/dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import { useChangeRun } from "../../run/use-change-run.ts";
import { isMismatchPause, isQuestionPause } from "../queues/mismatch-pause.ts";
import { changeButtons } from "./change-button.tsx";
import { RepairDialog } from "./repair-dialog.tsx";
import { DeleteButton } from "../../parts/form-dialog.tsx";

/** What can be done to a run as a whole. */
export function RunActions({ details: { run, input } }: { readonly details: RunDetails }) {
  const [asked, setAsked] = useState<"pause" | "cancel" | "restart" | "retry" | "answer">();
  const { mutate, isPending, error } = useChangeRun(run.id);
  const button = changeButtons(isPending);
  const navigate = useNavigate();
  const close = () => setAsked(undefined);
  const name = visibleText(run.workflow);
  const isOver = run.state !== "running";
  return (
    <>
      {isOver &&
        run.state !== "succeeded" &&
        button(RotateCw, "Retry failed steps", () => setAsked("retry"), "main")}
      {run.pause !== null &&
        !isMismatchPause(run.pause) &&
        button(Play, "Resume", () => mutate({ kind: "resume" }), "main")}
      {run.pause !== null &&
        isQuestionPause(run.pause) &&
        button(Play, "Answer the question", () => setAsked("answer"), "main")}
      {!isOver && run.pause === null && button(Pause, "Pause", () => setAsked("pause"))}
      {button(RotateCcw, "Restart", () => setAsked("restart"))}
      {run.workflowVersion !== null && (
        <Guarded needs="runs:start">
          <Link
            to="/workflows/$name/start"
            params={{ name: run.workflow }}
            search={{ from: run.id }}
            className={buttonClass()}
          >
            <Pencil size={16} aria-hidden="true" />
            Run a copy
          </Link>
        </Guarded>
      )}
      {!isOver && button(Ban, "Cancel", () => setAsked("cancel"), "danger")}
      {isOver && (
        <DeleteButton
          name="this run"
          needs="jobs:delete"
          consequence="Its children and all their jobs are deleted too. This cannot be undone."
          onDelete={() => deleteRun(run.id).then(() => navigate({ to: "/runs" }))}
        />
      )}
      {asked === "pause" && (
        <ReasonDialog
          title={`Pause this run of ${name}?`}
          consequence="Running steps continue. No other step starts until someone resumes the run."
          action="Pause"
          onClose={close}
          onConfirm={(reason) => mutate({ kind: "pause", reason })}
        />
      )}
      {asked === "cancel" && <CancelDialog name={name} onClose={close} onConfirm={mutate} />}
      {asked === "retry" && (
        <RepairDialog
          runId={run.id}
          repair={{ kind: "retry" }}
          title="Retry this run?"
          action="Retry the run"
          onClose={close}
        />
      )}
      {asked === "answer" && (
        <RepairDialog
          runId={run.id}
          repair={{ kind: "retry" }}
          title={`Continue this run of ${name}?`}
          action="Continue the run"
          onClose={close}
        />
      )}
      {asked === "restart" && (
        <RepairDialog
          runId={run.id}
          repair={{ kind: "restart" }}
          title={`Restart this run of ${name}?`}
          consequence={`${isOver ? "All" : "Running steps are stopped, and all"} steps run again from the first one. A restart does not undo what the steps did outside of Baton.`}
          action="Restart the run"
          isDanger={!isOver}
          input={input}
          onClose={close}
        />
      )}
      {error !== null && <Fault error={error} title="That did not work" />}
    </>
  );
}

interface CancelDialogProps {
  readonly name: string;
  readonly onClose: () => void;
  readonly onConfirm: (change: RunChange) => void;
}

function CancelDialog({ name, onClose, onConfirm }: CancelDialogProps) {
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const force = chosen.length > 0 || undefined;
  const after = force
    ? "Steps that are not undone become unresolved."
    : "Then its compensations and finally steps run, if it has any.";
  return (
    <ReasonDialog
      title={`Cancel this run of ${name}?`}
      consequence={`Its running steps are cancelled. ${after}`}
      action={force ? "Cancel with force" : "Cancel the run"}
      isDanger
      onClose={onClose}
      onConfirm={(reason) => onConfirm({ kind: "cancel", reason, force })}
    >
      <Choices
        label="Force"
        names={["Also stop compensations and finally steps"]}
        chosen={chosen}
        onChange={setChosen}
      />
    </ReasonDialog>
  );
}
