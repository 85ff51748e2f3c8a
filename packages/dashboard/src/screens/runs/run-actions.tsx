import { Link } from "@tanstack/react-router";
import { Ban, Pause, Pencil, Play, RotateCcw, RotateCw } from "lucide-react";
import { useState } from "react";
import type { RunChange, RunDetails } from "../../api/runs.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button, buttonClass, Guarded } from "../../parts/button.tsx";
import { Choices, ReasonDialog } from "../../parts/dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import { useChangeRun } from "../../run/use-change-run.ts";
import { ChangeDialog } from "../errors/change-dialog.tsx";
import { RetryDialog } from "./retry-dialog.tsx";

/** What can be done to a run as a whole. */
export function RunActions({ details: { run, input } }: { readonly details: RunDetails }) {
  const [asked, setAsked] = useState<"pause" | "cancel" | "restart" | "retry">();
  const { mutate, isPending, error } = useChangeRun(run.id);
  const close = () => setAsked(undefined);
  const name = visibleText(run.workflow);
  const isOver = run.state !== "running";
  return (
    <>
      {isOver && run.state !== "succeeded" && (
        <Button
          needs="runs:change"
          look="main"
          onClick={() => setAsked("retry")}
          disabled={isPending}
        >
          <RotateCw size={16} aria-hidden="true" />
          Retry failed steps
        </Button>
      )}
      {run.pause !== null && (
        <Button
          needs="runs:change"
          look="main"
          onClick={() => mutate({ kind: "resume" })}
          disabled={isPending}
        >
          <Play size={16} aria-hidden="true" />
          Resume
        </Button>
      )}
      {!isOver && run.pause === null && (
        <Button needs="runs:change" onClick={() => setAsked("pause")} disabled={isPending}>
          <Pause size={16} aria-hidden="true" />
          Pause
        </Button>
      )}
      <Button needs="runs:change" onClick={() => setAsked("restart")} disabled={isPending}>
        <RotateCcw size={16} aria-hidden="true" />
        Restart
      </Button>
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
      {!isOver && (
        <Button
          needs="runs:change"
          look="danger"
          onClick={() => setAsked("cancel")}
          disabled={isPending}
        >
          <Ban size={16} aria-hidden="true" />
          Cancel
        </Button>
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
        <RetryDialog run={run} onClose={close} onConfirm={() => mutate({ kind: "retry" })} />
      )}
      {asked === "restart" && (
        <ChangeDialog
          title={`Restart this run of ${name}?`}
          consequence={`${isOver ? "All" : "What runs is stopped, and all"} steps run again from the first one. What they did outside of Baton is not undone.`}
          action="Restart the run"
          isDanger={!isOver}
          input={input}
          onClose={close}
          onConfirm={(changed) => mutate({ kind: "restart", input: changed })}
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
