import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import { serverNow, dryRunOfRuns } from "../../api/client.ts";
import { changePages, type ChangedRun } from "../../api/run-changes.ts";
import type { Send } from "../../api/use-change.ts";
import type { RunsQuestion } from "../../bulk-question.ts";
import { instantOf } from "../../frozen-filter.ts";
import type { RunChanges } from "../../gen/api.ts";
import { numberText } from "../../parts/count-text.ts";
import { Field, TypedCount } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import table from "../../parts/table.module.css";
import { FilterWords } from "../jobs/filter-words.tsx";
import { Outcome, RunLine } from "./bulk-parts.tsx";
import { RetryRunsDialog } from "./retry-runs-dialog.tsx";

const SAMPLE_RUNS = 4;

const WORDS = {
  cancel: [
    "Cancel",
    "Their running steps are cancelled. Compensations and finally steps still run.",
  ],
  pause: ["Pause", "Running steps continue. No other step starts."],
  resume: ["Resume", "Paused runs continue."],
  delete: ["Delete", "Their children and jobs are deleted too. This cannot be undone."],
} as const;

/** The filter of the API, without the runs that come, or fail again, after now. */
function frozen({
  kind,
  runs: { state, createdAfter, finishedAfter, hasUnresolved, hideRepaired, ...others },
}: RunsQuestion): object {
  const nowMs = serverNow();
  const hasEnded = kind === "delete" || (kind === "retry" && state !== "running");
  return {
    ...others,
    hasUnresolved: hasUnresolved && hasUnresolved === "true",
    hideRepaired: hideRepaired && hideRepaired === "true",
    states: state && [state],
    createdAfter: createdAfter && instantOf(createdAfter, nowMs),
    finishedAfter: finishedAfter && instantOf(finishedAfter, nowMs),
    [hasEnded ? "finishedBefore" : "createdBefore"]: new Date(nowMs).toISOString(),
  };
}

/** Shows the dry run of a change of many runs, and then carries it out page by page. */
export function RunsDialog(props: RunsQuestion & { readonly onClose: () => void }) {
  const { kind, runs, onClose } = props;
  const [filter] = useState(() => frozen(props));
  return kind === "retry" ? (
    <RetryRunsDialog runs={runs} filter={filter} onClose={onClose} />
  ) : (
    <SteerRunsDialog kind={kind} runs={runs} filter={filter} onClose={onClose} />
  );
}

interface SteerRunsProps {
  readonly kind: keyof typeof WORDS;
  readonly runs: RunsQuestion["runs"];
  readonly filter: object;
  readonly onClose: () => void;
}

function SteerRunsDialog({ kind, runs, filter, onClose }: SteerRunsProps) {
  const [verb, effect] = WORDS[kind];
  const preview = useQuery({
    queryKey: ["dry run of runs", kind, filter],
    queryFn: () => dryRunOfRuns<RunChanges>({ kind, filter, limit: SAMPLE_RUNS }),
    staleTime: "static",
    gcTime: 0,
  });
  const [done, setDone] = useState<readonly ChangedRun[]>([]);
  const [reason, setReason] = useState("");
  const steer = async (send: Send) => {
    setDone([]);
    for await (const page of changePages(send, {
      kind,
      filter,
      reason: reason.trim() || undefined,
    })) {
      setDone((before) => [...before, ...page.items]);
      if (send.isStopped()) return;
    }
  };
  const { items = [], matchedCount } = preview.data ?? {};
  const count = matchedCount ?? items.length;
  const words =
    kind === "delete" ? (["deleted", "kept"] as const) : (["changed", "refused"] as const);
  return (
    <FormDialog
      title={`${verb} these runs?`}
      action={items.length > 0 ? `${verb} them` : undefined}
      isDanger={kind === "cancel" || kind === "delete"}
      onSubmit={steer}
      progress={(change) => <Outcome done={done} change={change} words={words} />}
      onClose={onClose}
    >
      <FilterWords filter={runs} />
      {preview.error !== null && <Fault error={preview.error} title="That did not work" />}
      {preview.isPending && <p>Counting …</p>}
      {preview.data?.items.length === 0 && <p>No run matches.</p>}
      {items.length > 0 && (
        <>
          <p>
            This will {kind} <strong>{numberText(count)}</strong> {count === 1 ? "run" : "runs"}.{" "}
            {effect}
          </p>
          <ul aria-label="Some of them" className={table.soft}>
            {items.map((run) => (
              <RunLine key={run.runId} {...run} />
            ))}
            {count > items.length && <li>and {numberText(count - items.length)} more</li>}
          </ul>
          {(kind === "cancel" || kind === "pause") && (
            <Field label="Reason (optional)" value={reason} onChange={setReason} />
          )}
          <TypedCount count={count} />
        </>
      )}
    </FormDialog>
  );
}
