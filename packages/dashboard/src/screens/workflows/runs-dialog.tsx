import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useState } from "react";

import { serverNow } from "../../api/client.ts";
import { changePages, changeRuns, type ChangedRun } from "../../api/run-changes.ts";
import type { RunsQuestion } from "../../bulk-question.ts";
import { instantOf } from "../../frozen-filter.ts";
import type { RunChanges } from "../../gen/api.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { Confirm, Dialog, Field } from "../../parts/dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import table from "../../parts/table.module.css";
import { FilterWords } from "../jobs/filter-words.tsx";
import { isChangedByRuns, Outcome, RunLine, useIsOpen, useTypedCount } from "./bulk-parts.tsx";
import { RetryRunsDialog } from "./retry-runs-dialog.tsx";
import dialog from "../../parts/dialog.module.css";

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
  runs: { state, createdAfter, finishedAfter, hasUnresolved, ...others },
}: RunsQuestion): object {
  const nowMs = serverNow();
  const hasEnded = kind === "delete" || (kind === "retry" && state !== "running");
  return {
    ...others,
    hasUnresolved: hasUnresolved && hasUnresolved === "true",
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
  const [verb] = WORDS[kind];
  const preview = useQuery({
    queryKey: ["dry run of runs", kind, filter],
    queryFn: () => changeRuns({ kind, filter, isDryRun: true, limit: SAMPLE_RUNS }),
    staleTime: Infinity,
    gcTime: 0,
  });
  const [done, setDone] = useState<readonly ChangedRun[]>([]);
  const isOpen = useIsOpen();
  const client = useQueryClient();
  const change = useMutation({
    mutationFn: async (reason: string | undefined) => {
      for await (const { items } of changePages({ kind, filter, reason })) {
        setDone((before) => [...before, ...items]);
        if (!isOpen.current) return;
      }
    },
    onSettled: () => void client.invalidateQueries({ predicate: isChangedByRuns }),
  });
  const error = preview.error ?? change.error;
  const isAsking = change.isIdle && preview.data !== undefined && preview.data.items.length > 0;
  return (
    <Dialog title={`${verb} these runs?`} onClose={onClose}>
      <div className={dialog.fields}>
        <FilterWords filter={runs} />
        {error !== null && <Fault error={error} title="That did not work" />}
        {preview.isPending && <p>Counting …</p>}
        {preview.data?.items.length === 0 && <p>No run matches.</p>}
        {!change.isIdle && (
          <Outcome
            done={done}
            isRunning={change.isPending}
            words={kind === "delete" ? ["deleted", "kept"] : ["changed", "refused"]}
          />
        )}
        {isAsking ? (
          <Question
            kind={kind}
            preview={preview.data}
            onClose={onClose}
            onConfirm={change.mutate}
          />
        ) : (
          <div className={dialog.buttons}>
            <Button onClick={onClose}>{change.isPending ? "Stop" : "Close"}</Button>
          </div>
        )}
      </div>
    </Dialog>
  );
}

interface QuestionProps {
  readonly kind: keyof typeof WORDS;
  readonly preview: RunChanges;
  readonly onClose: () => void;
  readonly onConfirm: (reason: string | undefined) => void;
}

function Question({ kind, preview: { items, matchedCount }, onClose, onConfirm }: QuestionProps) {
  const [reason, setReason] = useState("");
  const [verb, effect] = WORDS[kind];
  const count = matchedCount ?? items.length;
  const typed = useTypedCount(count);
  return (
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
      {typed.field}
      <Confirm
        action={`${verb} them`}
        isDanger={kind === "cancel" || kind === "delete"}
        disabled={!typed.isRight}
        onClick={() => onConfirm(reason.trim() || undefined)}
        onBack={onClose}
      />
    </>
  );
}
