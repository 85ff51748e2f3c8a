import { useQuery } from "@tanstack/react-query";
import { Radio, SkipForward, StepForward } from "lucide-react";
import { useState } from "react";
import { FUNCTION_STEP } from "../../../../sdk/src/portable/run-text.ts";
import { job as jobQuery } from "../../api/queries.ts";
import { changeRun } from "../../api/run-changes.ts";
import type { Run, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { jsonFault } from "../../json/json-fault.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { JsonEditor } from "../../parts/json-editor.tsx";
import { RepairDialog } from "./repair-dialog.tsx";
import { runButtons } from "./run-button.tsx";

/** What can be done to one step of a run. */
export function StepActions({ run, step }: { readonly run: Run; readonly step: RunStep }) {
  const runId = run.id;
  // A compensation is repeated by a retry of its run.
  const isCompensation = step.compensates !== null;
  const [asked, setAsked] = useState<"rerun" | "skip" | "signal">();
  const input = useQuery({ ...jobQuery(step.jobId ?? ""), enabled: step.jobId !== null }).data
    ?.input;
  const { state, signal } = step;
  const name = visibleText(step.name);
  const isRunning = state === "running";
  const canSkip = isCompensation
    ? state === "failed" || state === "cancelled"
    : state !== "succeeded" && state !== "skipped";
  const button = runButtons();
  const signalButton = runButtons("runs:signal");
  const close = () => setAsked(undefined);
  // This row is the job of a durable function. Only the commands of its run apply to it.
  if (step.name === FUNCTION_STEP) return null;
  return (
    <>
      {step.kind === "wait" &&
        isRunning &&
        signal !== null &&
        signalButton(Radio, "Send the signal", () => setAsked("signal"), "main")}
      {step.startedAt !== null &&
        !isRunning &&
        !isCompensation &&
        button(StepForward, "Run again from here", () => setAsked("rerun"))}
      {canSkip && button(SkipForward, "Skip", () => setAsked("skip"))}
      {asked === "rerun" && (
        <RepairDialog
          runId={runId}
          repair={{ kind: "rerun", step: step.name }}
          title={`Run again from ${name}?`}
          consequence={`Step ${name} runs again, and the run continues from there. A rerun does not undo what the steps did outside of Baton.`}
          action="Run again"
          input={input}
          onClose={close}
        />
      )}
      {asked === "skip" && (
        <RepairDialog
          runId={runId}
          repair={{ kind: "skip", step: step.name }}
          title={`Skip ${name}?`}
          consequence={
            isCompensation
              ? "This records that you have undone the step by hand."
              : `The run continues as if ${name} had succeeded without an output.${isRunning ? " The step is running, and will be stopped." : ""}`
          }
          action="Skip the step"
          isDanger={isRunning}
          onClose={close}
        />
      )}
      {asked === "signal" && signal !== null && (
        <SignalDialog runId={runId} step={name} signal={signal} onClose={close} />
      )}
    </>
  );
}

interface SignalDialogProps {
  readonly runId: string;
  readonly step: string;
  readonly signal: string;
  readonly onClose: () => void;
}

function SignalDialog({ runId, step, signal, onClose }: SignalDialogProps) {
  const [payload, setPayload] = useState("null");
  return (
    <FormDialog
      title={`Send ${visibleText(signal)}?`}
      action="Send"
      obstacle={jsonFault(payload) !== undefined && "Correct the payload."}
      onSubmit={(send) => changeRun(send, runId, { kind: "signal", name: signal, payload })}
      onClose={onClose}
    >
      <p>Step {step} stops waiting, and the payload that you send becomes its output.</p>
      <JsonEditor label="Payload" value={payload} onChange={setPayload} />
    </FormDialog>
  );
}
