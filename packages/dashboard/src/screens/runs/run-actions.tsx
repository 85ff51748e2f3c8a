import { Link, useNavigate } from "@tanstack/react-router";
import { Ban, Pause, Pencil, Play, RotateCcw, RotateCw } from "lucide-react";
import { useState } from "react";
import { deleteRun, changeRun } from "../../api/run-changes.ts";
import type { RunDetails } from "../../api/runs.ts";
import { visibleText } from "../../json/format-json.ts";
import { buttonClass, Guarded } from "../../parts/button.tsx";
import { ChangeButton } from "../../parts/change-button.tsx";
import { Choices } from "../../parts/fields.tsx";
import { isMismatchPause, isQuestionPause } from "../queues/mismatch-pause.ts";
import { RepairDialog } from "./repair-dialog.tsx";
import { DeleteButton, ReasonDialog } from "../../parts/form-dialog.tsx";
import { runButtons } from "./run-button.tsx";

/** What can be done to a run as a whole. */
export function RunActions({ details: { run, input } }: { readonly details: RunDetails }) {
  const [asked, setAsked] = useState<"pause" | "cancel" | "restart" | "retry" | "answer">();
  const button = runButtons();
  const navigate = useNavigate();
  const close = () => setAsked(undefined);
  const name = visibleText(run.workflow);
  const isOver = run.state !== "running";
  return (
    <>
      {isOver &&
        run.state !== "succeeded" &&
        button(RotateCw, "Retry failed steps", () => setAsked("retry"), "main")}
      {run.pause !== null && !isMismatchPause(run.pause) && (
        <ChangeButton
          needs="runs:change"
          look="main"
          onPress={(send) => changeRun(send, run.id, { kind: "resume" })}
        >
          <Play size={16} aria-hidden="true" />
          Resume
        </ChangeButton>
      )}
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
          onDelete={(send) => deleteRun(send, run.id).then(() => navigate({ to: "/runs" }))}
        />
      )}
      {asked === "pause" && (
        <ReasonDialog
          title={`Pause this run of ${name}?`}
          consequence="Running steps continue. No other step starts until someone resumes the run."
          action="Pause"
          onClose={close}
          onSubmit={(send, reason) => changeRun(send, run.id, { kind: "pause", reason })}
        />
      )}
      {asked === "cancel" && <CancelDialog id={run.id} name={name} onClose={close} />}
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
    </>
  );
}

interface CancelDialogProps {
  readonly id: string;
  readonly name: string;
  readonly onClose: () => void;
}

function CancelDialog({ id, name, onClose }: CancelDialogProps) {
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
      onSubmit={(send, reason) => changeRun(send, id, { kind: "cancel", reason, force })}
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
