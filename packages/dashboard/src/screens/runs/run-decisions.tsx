import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { Check, X } from "lucide-react";
import { useState } from "react";
import { rawMembers } from "../../api/raw-members.ts";
import { hasItemRuns, itemRuns, type RunDetails } from "../../api/runs.ts";
import type { Run, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { ReasonDialog } from "../../parts/dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import { Time } from "../../parts/time.tsx";
import { useChangeRun } from "../../run/use-change-run.ts";
import styles from "./run-decisions.module.css";

const SHOWN_MAX = 20;

/** Steps that wait for people come first: the run cannot continue without them. */
export function Decisions({ run }: { readonly run: Run }) {
  const { data } = useQuery({ ...itemRuns(run.id), enabled: hasItemRuns(run) });
  const items = hasItemRuns(run) ? (data ?? []) : [];
  const waiting = [undefined, ...items].flatMap((item) => {
    const { id, generation, steps } = item?.run ?? run;
    return steps
      .filter(({ kind, state }) => kind === "approval" && state === "running")
      .map((step) => ({ id, generation, item, step }));
  });
  if (waiting.length === 0) return null;
  return (
    <ul className={styles.decisions} aria-label="Waits for a decision">
      {waiting.slice(0, SHOWN_MAX).map(({ id, generation, item, step }) => (
        // A new request closes the dialog of the one before.
        <li key={`${id} ${step.name} ${generation} ${step.startedAt}`}>
          <span>
            <strong>{visibleText(step.name)}</strong> waits for a decision
            {item !== undefined && (
              <>
                {" for "}
                <Link to="/runs/$id" params={{ id }}>
                  {itemText(item)}
                </Link>
              </>
            )}
            {step.startedAt !== null && (
              <>
                , asked <Time at={step.startedAt} />
              </>
            )}
            {step.approvers !== null && `. Approvers: ${approversText(step.approvers)}`}
          </span>
          <Decide runId={id} step={step} />
        </li>
      ))}
      {waiting.length > SHOWN_MAX && <li>and {waiting.length - SHOWN_MAX} more</li>}
    </ul>
  );
}

function approversText({ names, roles }: NonNullable<RunStep["approvers"]>): string {
  return visibleText([...names, ...roles.map((role) => `role ${role}`)].join(", "));
}

/** Who has approved or rejected the steps of a run. */
export function Decided({ run }: { readonly run: Run }) {
  const decided = run.steps.flatMap(({ name, decision }) =>
    decision ? [{ name, ...decision }] : [],
  );
  if (decided.length === 0) return null;
  return (
    <ul className={styles.decisions} aria-label="Decisions">
      {decided.map(({ name, isApproved, by, at, comment }) => (
        <li key={name}>
          <span>
            <strong>{visibleText(name)}</strong> was {isApproved ? "approved" : "rejected"} by{" "}
            {visibleText(by)} <Time at={at} />
            {comment !== "" && `: ${visibleText(comment)}`}
          </span>
        </li>
      ))}
    </ul>
  );
}

const ITEM_CHARACTERS_MAX = 80;

/** The item of a child run. Its input has the item only when its steps read it. */
function itemText({ run, input }: RunDetails): string {
  const text =
    (input.startsWith("{") && rawMembers(input).get("item")) || `run …${run.id.slice(-8)}`;
  return visibleText(
    text.length > ITEM_CHARACTERS_MAX ? `${text.slice(0, ITEM_CHARACTERS_MAX)}…` : text,
  );
}

/** Approves a step, or rejects it, which fails it. */
function Decide({ runId, step }: { readonly runId: string; readonly step: RunStep }) {
  const [asked, setAsked] = useState<"Approve" | "Reject">();
  const { mutate, isPending, error } = useChangeRun(runId);
  const name = visibleText(step.name);
  const isApproved = asked === "Approve";
  const decide = (reason: string | undefined) =>
    mutate({
      kind: "signal",
      name: step.signal ?? `approval:${step.name}`,
      payload: JSON.stringify({ isApproved, comment: reason ?? "" }),
    });
  return (
    <span className={styles.buttons}>
      <Button look="main" onClick={() => setAsked("Approve")} disabled={isPending}>
        <Check size={16} aria-hidden="true" />
        Approve
      </Button>
      <Button onClick={() => setAsked("Reject")} disabled={isPending}>
        <X size={16} aria-hidden="true" />
        Reject
      </Button>
      {asked !== undefined && (
        <ReasonDialog
          title={`${asked} ${name}?`}
          consequence={
            isApproved
              ? "The run continues. This cannot be undone."
              : `${name} fails, and the run with it unless the step is optional.`
          }
          action={asked}
          isDanger={!isApproved}
          onClose={() => setAsked(undefined)}
          onConfirm={decide}
        />
      )}
      {error !== null && <Fault error={error} title="That did not work" />}
    </span>
  );
}
