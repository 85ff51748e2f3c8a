import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { Radio, SkipForward, StepForward } from "lucide-react";
import { useState } from "react";
import { FUNCTION_STEP } from "../../../../sdk/src/portable/run-text.ts";
import type { Repair } from "../../api/decisions.ts";
import { job as jobQuery } from "../../api/queries.ts";
import { repairPlan } from "../../api/run-triage.ts";
import type { Run, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Fault } from "../../parts/note.tsx";
import { useChangeRun } from "../../run/use-change-run.ts";
import { ChangeDialog } from "../errors/change-dialog.tsx";
import { changeButtons } from "./change-button.tsx";
import { RetryDialog } from "./retry-dialog.tsx";

/** What can be done to one step of a run. */
export function StepActions({ run, step }: { readonly run: Run; readonly step: RunStep }) {
  const runId = run.id;
  // A compensation is repeated by a retry of its run.
  const isCompensation = step.compensates !== null;
  // After a refund, the skip or rerun of a later step also charges again. The operator must see that in the plan before it happens.
  const mayRepeatUndone =
    !isCompensation && run.steps.some(({ compensates }) => compensates !== null);
  const undoneText = mayRepeatUndone
    ? " Steps that were undone, such as a refunded charge, can run again too. You will see the plan before anything runs."
    : "";
  const [asked, setAsked] = useState<"rerun" | "skip" | "signal">();
  const { mutate, isPending, error } = useChangeRun(runId);
  const [doubted, setDoubted] = useState<Repair>();
  const queries = useQueryClient();
  // Most repairs need no decision, and go ahead without a second dialog.
  const check = useMutation({
    mutationFn: async (repair: Repair) => {
      const { steps, warnings, repairCount } = await queries.query(repairPlan(runId, repair));
      if (mayRepeatUndone || warnings.length > 0 || steps.some(({ action }) => action === "decide"))
        setDoubted(repair);
      else mutate({ ...repair, repairCount });
    },
  });
  const fault = check.error ?? error;
  const input = useQuery({ ...jobQuery(step.jobId ?? ""), enabled: step.jobId !== null }).data
    ?.input;
  const { state, signal } = step;
  const name = visibleText(step.name);
  const isRunning = state === "running";
  const canSkip = isCompensation
    ? state === "failed" || state === "cancelled"
    : state !== "succeeded" && state !== "skipped";
  const button = changeButtons(isPending || check.isPending);
  const signalButton = changeButtons(isPending || check.isPending, "runs:signal");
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
        <ChangeDialog
          title={`Run again from ${name}?`}
          consequence={`Step ${name} and all steps that depend on it run again${mayRepeatUndone ? "" : "; the others keep their outputs"}. A rerun does not undo what the steps did outside of Baton.${undoneText}`}
          action="Run again"
          input={input}
          onClose={close}
          onConfirm={(changed) => check.mutate({ kind: "rerun", step: step.name, input: changed })}
        />
      )}
      {asked === "skip" && (
        <ChangeDialog
          title={`Skip ${name}?`}
          consequence={
            isCompensation
              ? "This records that you have undone the step by hand."
              : `The run continues as if ${name} had succeeded without an output.${isRunning ? " The step is running, and will be stopped." : ""}${undoneText}`
          }
          action="Skip the step"
          isDanger={isRunning}
          onClose={close}
          onConfirm={() => check.mutate({ kind: "skip", step: step.name })}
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
      {doubted !== undefined && (
        <RetryDialog runId={runId} repair={doubted} onClose={() => setDoubted(undefined)} />
      )}
      {fault !== null && <Fault error={fault} title="That did not work" />}
    </>
  );
}
