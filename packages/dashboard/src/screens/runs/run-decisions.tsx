import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { rawMembers } from "../../api/raw-members.ts";
import { hasItemRuns, itemRuns, type RunDetails } from "../../api/runs.ts";
import type { Run, RunStep } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import styles from "../approvals/request.module.css";
import { RequestCard, type RequestCardProps } from "../approvals/request.tsx";

const SHOWN_MAX = 20;

interface DecisionsProps {
  readonly run: Run;
  /** Steps whose decision is offered elsewhere on the page. */
  readonly except?: readonly string[];
}

/** Steps that wait for people come first: the run cannot continue without them. */
export function Decisions({ run, except }: DecisionsProps) {
  const { data } = useQuery({ ...itemRuns(run.id), enabled: hasItemRuns(run) });
  const items = hasItemRuns(run) ? (data ?? []) : [];
  const waiting = [undefined, ...items].flatMap((item) => {
    const { id, steps } = item?.run ?? run;
    return steps
      .filter((step) => isOpenApproval(step) && except?.includes(step.name) !== true)
      .map((step) => ({ id, item, step }));
  });
  if (waiting.length === 0) return null;
  return (
    <ul className={styles.cards} aria-label="Waits for a decision">
      {waiting.slice(0, SHOWN_MAX).map(({ id, item, step }) => (
        // A new request closes the dialog of the one before.
        <RequestCard key={`${id} ${step.name} ${step.execution}`} request={requestOf(id, step)}>
          {item !== undefined && (
            <>
              for{" "}
              <Link to="/runs/$id" params={{ id }}>
                {itemText(item)}
              </Link>
              {" · "}
            </>
          )}
        </RequestCard>
      ))}
      {waiting.length > SHOWN_MAX && (
        <li>
          and {waiting.length - SHOWN_MAX} more, under <Link to="/approvals">Approvals</Link>
        </li>
      )}
    </ul>
  );
}

export function isOpenApproval({ kind, state }: RunStep): boolean {
  return kind === "approval" && state === "running";
}

export function requestOf(runId: string, step: RunStep): RequestCardProps["request"] {
  return { ...step, runId, step: step.name, since: step.startedAt };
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
