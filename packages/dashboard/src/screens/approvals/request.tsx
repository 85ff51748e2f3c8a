/** What an approval asks, and the buttons that decide it. */
import { Check, X } from "lucide-react";
import { useState, type ReactNode } from "react";

import { hasOpaqueForm } from "../../../../sdk/src/values/opaque.ts";
import { parse } from "../../api/client.ts";
import { useIdentity } from "../../api/identity.ts";
import { rawMembers } from "../../api/raw-members.ts";
import { changeRun } from "../../api/run-changes.ts";
import type { ApprovalList } from "../../gen/api.ts";
import { formatJson, visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { Field } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { withOpaqueValues } from "../../parts/json-view.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import styles from "./request.module.css";

type Approval = ApprovalList["items"][number];

/** An object as a list of its members, anything else as it is. @param text JSON text */
export function RequestDetails({ text }: { readonly text: string | null }) {
  if (text === null) return null;
  const shown = (value: string) =>
    value.startsWith('"') ? visibleText(parse<string>(value)) : withOpaqueValues(formatJson(value));
  if (hasOpaqueForm(text) || !text.startsWith("{"))
    return <p className={styles.value}>{shown(text)}</p>;
  return (
    <dl className={styles.details}>
      {[...rawMembers(text)].map(([name, value]) => (
        <div key={name}>
          <dt>{visibleText(name)}</dt>
          <dd className={styles.value}>{shown(value)}</dd>
        </div>
      ))}
    </dl>
  );
}

export interface RequestCardProps {
  readonly request: Pick<
    Approval,
    "runId" | "step" | "title" | "details" | "approvers" | "dueAt"
  > & {
    readonly execution: number | null;
    readonly since: string | null;
  };
  /** What follows from a rejection, if that is known. */
  readonly rejection?: string | undefined;
  /** What it belongs to. */
  readonly children?: ReactNode;
}

export function RequestCard({ request, rejection, children }: RequestCardProps) {
  const { step, title, details, approvers, since, dueAt } = request;
  const allowed =
    approvers && [...approvers.names, ...approvers.roles.map((role) => `role ${role}`)].join(", ");
  return (
    <li className={styles.card}>
      <div>
        <h2>{visibleText(title ?? `${step} waits for a decision`)}</h2>
        <p className={table.small}>
          {children}
          {since !== null && (
            <>
              {" "}
              asked <Time at={since} />
            </>
          )}
          {dueAt !== null && (
            <>
              {" "}
              · times out <Time at={dueAt} />
            </>
          )}
          {allowed !== null && ` · Approvers: ${visibleText(allowed)}`}
        </p>
        <RequestDetails text={details} />
      </div>
      <Decide request={request} rejection={rejection} />
    </li>
  );
}

function Decide({
  request: { runId, step, execution, title, details, approvers },
  rejection = "The step fails. Unless the workflow handles that, the run fails too.",
}: RequestCardProps) {
  const [asked, setAsked] = useState<"Approve" | "Reject">();
  const [comment, setComment] = useState("");
  const me = useIdentity();
  const isOther =
    me !== undefined &&
    approvers !== null &&
    !approvers.names.includes(me.name) &&
    !me.roles.some((role) => approvers.roles.includes(role));
  const guard = {
    needs: "runs:change",
    disabled: isOther,
    title: isOther ? "You are not one of its approvers" : undefined,
  } as const;
  const isApproved = asked === "Approve";
  const payload = JSON.stringify({ isApproved, comment: comment.trim() });
  return (
    <div className={styles.buttons}>
      <Button {...guard} look="main" onClick={() => setAsked("Approve")}>
        <Check size={16} aria-hidden="true" />
        Approve
      </Button>
      <Button {...guard} onClick={() => setAsked("Reject")}>
        <X size={16} aria-hidden="true" />
        Reject
      </Button>
      {asked !== undefined && (
        <FormDialog
          title={visibleText(title === null ? `${asked} ${step}?` : `${asked}: ${title}`)}
          action={asked}
          isDanger={!isApproved}
          onClose={() => {
            setAsked(undefined);
            setComment("");
          }}
          onSubmit={(send) =>
            changeRun(send, runId, { kind: "signal", name: `approval:${step}`, payload, execution })
          }
        >
          <RequestDetails text={details} />
          <p>{isApproved ? "The run continues. This cannot be undone." : rejection}</p>
          <Field label="Comment (optional)" value={comment} onChange={setComment} />
        </FormDialog>
      )}
    </div>
  );
}
