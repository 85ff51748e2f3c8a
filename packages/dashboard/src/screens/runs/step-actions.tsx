import { useQuery } from "@tanstack/react-query";
import { Radio, SkipForward, StepForward } from "lucide-react";
import { useState } from "react";
import { FUNCTION_STEP } from "../../../../sdk/src/portable/run-text.ts";
import { job as jobQuery } from "../../api/queries.ts";
import type { Run, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Fault } from "../../parts/note.tsx";
import { useChangeRun } from "../../run/use-change-run.ts";
import { ChangeDialog } from "../errors/change-dialog.tsx";
import { changeButtons } from "./change-button.tsx";
import { RepairDialog } from "./repair-dialog.tsx";

/** What can be done to one step of a run. */
export function StepActions({ run, step }: { readonly run: Run; readonly step: RunStep }) {
  const runId = run.id;
  // A compensation is repeated by a retry of its run.
  const isCompensation = step.compensates !== null;
  const [asked, setAsked] = useState<"rerun" | "skip" | "signal">();
  const { mutate, isPending, error } = useChangeRun(runId);
  const input = useQuery({ ...jobQuery(step.jobId ?? ""), enabled: step.jobId !== null }).data
    ?.input;
  const { state, signal } = step;
  const name = visibleText(step.name);
  const isRunning = state === "running";
  const canSkip = isCompensation
    ? state === "failed" || state === "cancelled"
    : state !== "succeeded" && state !== "skipped";
  const button = changeButtons(isPending);
  const signalButton = changeButtons(isPending, "runs:signal");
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
        <ChangeDialog
          title={`Send ${visibleText(signal)}?`}
          consequence={`Step ${name} stops waiting, and the payload that you send becomes its output.`}
          action="Send"
          input="null"
          inputLabel="Payload"
          onClose={close}
          onConfirm={(payload = "null") => mutate({ kind: "signal", name: signal, payload })}
        />
      )}
      {error !== null && <Fault error={error} title="That did not work" />}
    </>
  );
}
