import { useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { useState } from "react";

import { beginBulkChange, type DryRun, dryRun } from "../../api/bulk-change.ts";
import { serverNow } from "../../api/client.ts";
import type { Send } from "../../api/use-change.ts";
import { type BulkKind, frozenFilter } from "../../frozen-filter.ts";
import type { Job, RedrivePreview } from "../../gen/api.ts";
import type { JobFilter } from "../../job-filter.ts";
import { visibleText } from "../../json/format-json.ts";
import { counted, numberText } from "../../parts/count-text.ts";
import { Field, TypedCount } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { ChangeFields, changeOf, NO_CHANGE } from "../jobs/change-fields.tsx";
import styles from "./bulk-dialog.module.css";
import { JobKinds } from "./job-kinds.tsx";
import { FilterWords } from "../jobs/filter-words.tsx";

const WORDS = {
  redrive: {
    title: "Redrive these jobs?",
    action: "Redrive",
    none: "No dead job matches.",
    effect: "Each job goes back to its queue, and gets its full number of attempts again.",
  },
  cancel: {
    title: "Cancel these jobs?",
    action: "Cancel them",
    none: "No unfinished job matches.",
    effect: "Waiting jobs never start. Running jobs are aborted.",
  },
  change: {
    title: "Change these jobs?",
    action: "Change them",
    none: "No waiting job matches.",
    effect:
      "If you leave a field empty, the jobs keep that value. Limits and ordered keys still apply.",
  },
  delete: {
    title: "Delete these jobs?",
    action: "Delete them",
    none: "No finished job matches.",
    effect:
      "This cannot be undone. Jobs of runs, jobs in doubt and jobs that block a key are skipped.",
  },
} as const;

interface BulkDialogProps {
  readonly kind: BulkKind;
  readonly filter: JobFilter;
  readonly jobs?: readonly Job[];
  readonly onClose: () => void;
}

/** Asks whether many jobs shall be changed: what would be changed, and how many. The page of the change shows the rest. */
export function BulkDialog({ kind, filter: asked, jobs, onClose }: BulkDialogProps) {
  const words = WORDS[kind];
  // What the dialog shows is what is changed, whatever happens meanwhile.
  const [filter] = useState(() => {
    const wanted = jobs === undefined ? asked : { jobId: jobs.map(({ id }) => id) };
    return frozenFilter(kind, wanted, serverNow()) ?? wanted;
  });
  const preview = useQuery({
    queryKey: ["dry run", kind, filter],
    queryFn: ({ signal }) => dryRun(kind, filter, signal),
    staleTime: "static",
    gcTime: 0,
  });
  const navigate = useNavigate();
  const [reason, setReason] = useState("");
  const [typed, setTyped] = useState(NO_CHANGE);
  const begin = async (send: Send) => {
    const change = kind === "change" ? changeOf(typed) : undefined;
    const { id } = await beginBulkChange(send, kind, filter, reason.trim() || undefined, change);
    onClose();
    await navigate({ to: "/bulk/$id", params: { id } });
  };
  const { data } = preview;
  const hasJobs = data !== undefined && data.count > 0;
  return (
    <FormDialog
      title={words.title}
      action={hasJobs ? words.action : undefined}
      isDanger={kind === "cancel" || kind === "delete"}
      faultTitle="The change did not begin"
      onSubmit={begin}
      onClose={onClose}
    >
      {jobs === undefined && <FilterWords filter={filter} />}
      {preview.error !== null && (
        <Fault error={preview.error} title="The jobs could not be counted" />
      )}
      {preview.isPending && <p className={styles.soft}>Counting …</p>}
      {hasJobs ? (
        <>
          <Preview kind={kind} data={data} />
          {kind === "change" && <ChangeFields typed={typed} onChange={setTyped} />}
          {kind !== "redrive" && (
            <Field label="Reason (optional)" value={reason} onChange={setReason} />
          )}
          <TypedCount count={data.count} />
        </>
      ) : (
        <>
          {data !== undefined && (
            <p>
              {data.skipped?.matchedCount ? "None of these jobs can be redriven here." : words.none}
            </p>
          )}
          {data?.skipped && <SkippedJobs {...data.skipped} />}
        </>
      )}
    </FormDialog>
  );
}

function SkippedJobs({
  matchedCount,
  stepCount,
  inDoubtCount,
  repairedCount,
  duplicateCount,
}: RedrivePreview) {
  const reasons = (
    [
      [
        stepCount,
        "A job that belongs to a run is repeated only through that run. Open the job, or retry the run.",
      ],
      [
        inDoubtCount,
        "A job in doubt may already have had its effect. Check the effect, then redrive the job from its own page.",
      ],
      [repairedCount, "A copy has taken over the work, so a redrive would do it twice."],
      [
        duplicateCount,
        "Another job has the same unique key, and only one of them can be unfinished at a time.",
      ],
    ] as const
  ).filter(([count]) => count > 0);
  if (reasons.length === 0) return null;
  return (
    <div>
      <p>Of the {counted(matchedCount, "dead job")} that you chose, Baton skips:</p>
      <ul className={styles.skipped}>
        {reasons.map(([count, reason]) => (
          <li key={reason}>
            <strong>{counted(count, "job")}.</strong> {reason}
          </li>
        ))}
      </ul>
    </div>
  );
}

function Preview({ kind, data }: { readonly kind: BulkKind; readonly data: DryRun }) {
  const { count, isPartial, kinds, sample } = data;
  const matchedCount = kinds.reduce((sum, one) => sum + one.count, 0);
  const words = WORDS[kind];
  return (
    <>
      <p>
        This will {kind} <strong>{numberText(count)}</strong>
        {isPartial && " or more"} {count === 1 ? "job" : "jobs"}. {words.effect}
      </p>
      <JobKinds kinds={kinds} />
      {data.skipped && <SkippedJobs {...data.skipped} />}
      <ul className={styles.sample} aria-label="Some of the jobs that match">
        {sample.map((job) => (
          <li key={job.id}>
            <StateMark state={job.state} />
            <span className={table.noWrap}>{job.task}</span>
            <span className={`${table.noWrap} ${styles.when}`}>
              {job.runAt === null ? "created" : "starts"} <Time at={job.runAt ?? job.createdAt} />
            </span>
            {job.error !== null && (
              <span className={styles.message}>{visibleText(job.error.message.slice(0, 200))}</span>
            )}
          </li>
        ))}
        {matchedCount > sample.length && (
          <li className={styles.soft}>and {numberText(matchedCount - sample.length)} more</li>
        )}
      </ul>
    </>
  );
}
