import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { useEffect } from "react";

import { runHistory } from "../../api/run-triage.ts";
import type { Run, RunHistory } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { ListTable } from "../../parts/list-table.tsx";
import { Section } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { ExactTime } from "../../parts/time.tsx";
import { RequestDetails } from "../approvals/request.tsx";
import { ANSWER_WORDS } from "./answer-choices.tsx";
import styles from "./run.module.css";

type Entry = RunHistory["items"][number];

const WORDS: Readonly<Record<Entry["kind"], string>> = {
  paused: "Paused",
  resumed: "Resumed",
  cancelled: "Cancelled",
  force_cancelled: "Cancelled with force",
  undone: "Asked to undo",
  dismissed: "Dismissed",
  moved: "Moved to another code version",
  retried: "Retried",
  restarted: "Restarted",
  rerun: "Ran again from",
  redriven: "Redrove",
  skipped: "Skipped",
  commanded: "Changed through Conductor's API",
  superseded: "Superseded",
  approved: "Approved",
  rejected: "Rejected",
  failed: "Failure of",
};

/** "Ran again from step pay, with another input". A newer server may know more kinds. */
function entryText({ kind, step, isEdited }: Entry): string {
  return visibleText(
    `${WORDS[kind] ?? kind}${step === null ? "" : ` step ${step}`}${isEdited ? ", with another input" : ""}`,
  );
}

const ANSWER_LABELS: ReadonlyMap<string, string> = new Map([
  ...Object.entries(ANSWER_WORDS).map(([answer, [label]]) => [answer, label] as const),
  ["not_happened", "It never happened, or was reversed"] as const,
]);

/** The reason of a retry lists its answers as the API spells them: "charge: never_happened, ship: again". */
function reasonText({ kind, reason }: Entry): string | null {
  if (kind !== "retried" || reason === null) return reason;
  return reason.replaceAll(/(?<=: )\w+(?=, |$)/g, (answer) => {
    const label = ANSWER_LABELS.get(answer);
    return label === undefined ? answer : `“${label}”`;
  });
}

function authorOf({ kind, by }: Entry): string {
  return visibleText(by ?? (kind === "failed" ? "" : "its parent run"));
}

/** Who paused, repaired and approved a run, and what had failed. Nothing when none of that has happened. */
export function History({ run }: { readonly run: Run }) {
  const { data, refetch } = useQuery(runHistory(run.id));
  useEffect(() => void refetch(), [run.state, run.unresolvedCount, refetch]);
  if (data === undefined || data.items.length === 0) return null;
  return (
    <Section
      title="History"
      beside={data.isPartial && <span>the latest {data.items.length} entries</span>}
    >
      <ListTable
        rows={data.items}
        keyOf={({ at }, index) => `${at} ${index}`}
        columns={{
          What: (entry) => <What entry={entry} />,
          By: (entry) => <span className={styles.author}>{authorOf(entry)}</span>,
          Time: ({ at }) => <ExactTime at={at} />,
        }}
      />
    </Section>
  );
}

function What({ entry }: { readonly entry: Entry }) {
  const { jobId, title, comment, details, input } = entry;
  const words = [title, reasonText(entry), comment].filter((text) => text !== null).join(" · ");
  const more = input ?? details;
  return (
    <>
      {jobId === null ? (
        <strong>{entryText(entry)}</strong>
      ) : (
        <Link to="/jobs/$id" params={{ id: jobId }}>
          {entryText(entry)}
        </Link>
      )}
      {words !== "" && <div className={table.soft}>{visibleText(words)}</div>}
      {more !== null && (
        <details className={table.soft}>
          <summary>{input === null ? "Details" : "Input"}</summary>
          <RequestDetails text={more} />
        </details>
      )}
    </>
  );
}
