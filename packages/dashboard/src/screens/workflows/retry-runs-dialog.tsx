/** The retry of many runs. It retries only the runs of its dry run, each with the answers that were given for its own questions. */
import { useQuery } from "@tanstack/react-query";
import { useCallback, useState } from "react";

import { NO_DECISIONS, type Decisions } from "../../api/decisions.ts";
import { CHANGED_MAX, changePages, retryPreview, type ChangedRun } from "../../api/run-changes.ts";
import type { Send, Change } from "../../api/use-change.ts";
import { counted, numberText } from "../../parts/count-text.ts";
import { TypedCount } from "../../parts/fields.tsx";
import { FormDialog } from "../../parts/form-dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import type { RunFilter } from "../../run/run-address.ts";
import { FilterWords } from "../jobs/filter-words.tsx";
import { Outcome, RunLine } from "./bulk-parts.tsx";
import { GroupQuestions, type GroupAnswers } from "./retry-group.tsx";

const UNANSWERED = "Open it, and answer its questions.";
const NO_MATCH = "It has changed, and no longer matches the filter.";
const STOPPED = "You stopped the retry before its turn.";

/** Runs that get the same decisions. */
interface Batch {
  readonly runs: readonly ChangedRun[];
  readonly questionsId?: string;
  readonly decisions: Decisions;
}

interface Choice {
  readonly batches: readonly Batch[];
  /** Each has its refusal. */
  readonly leftOut: readonly ChangedRun[];
}

interface RetryRunsProps {
  readonly runs: RunFilter;
  /** The same filter, for the API. */
  readonly filter: object;
  readonly onClose: () => void;
}

export function RetryRunsDialog({ runs: shown, filter, onClose }: RetryRunsProps) {
  const [checkedCount, setCheckedCount] = useState(0);
  const preview = useQuery(retryPreview(filter, setCheckedCount));
  const [done, setDone] = useState<readonly ChangedRun[]>([]);
  const [isStopped, setStopped] = useState(false);
  const { groups = [], others = [] } = preview.data ?? {};
  const [answers, setAnswers] = useState<ReadonlyMap<string, GroupAnswers>>(new Map());
  const answer = useCallback(
    (id: string, own: GroupAnswers) => setAnswers((before) => new Map(before).set(id, own)),
    [],
  );
  const quiet = others.filter(({ refusal }) => refusal === null);
  const refused = others.filter(({ refusal }) => refusal !== null);
  const answered = groups.flatMap(({ questionsId, runs }): Batch[] => {
    const decisions = answers.get(questionsId);
    return typeof decisions === "object" ? [{ runs, questionsId, decisions }] : [];
  });
  const unanswered = groups
    .filter(({ questionsId }) => typeof answers.get(questionsId) !== "object")
    .flatMap(({ runs }) => runs.map((run): ChangedRun => ({ ...run, refusal: UNANSWERED })));
  const batches: readonly Batch[] = [{ runs: quiet, decisions: NO_DECISIONS }, ...answered];
  const leftOut = [...refused, ...unanswered];
  const count = batches.reduce((sum, { runs }) => sum + runs.length, 0);
  const isPlanning = [...answers.values()].includes("planning");
  const retry = async (send: Send) => {
    setDone([]);
    for (const { runs: own, questionsId, decisions } of batches)
      for (let start = 0; start < own.length; start += CHANGED_MAX) {
        const runIds = own.slice(start, start + CHANGED_MAX).map(({ runId }) => runId);
        const change = { kind: "retry", filter: { ...filter, runIds }, questionsId } as const;
        for await (const { items } of changePages(send, change, decisions)) {
          setDone((before) => [...before, ...items]);
          if (send.isStopped()) return setStopped(true);
        }
      }
  };
  const progress = (change: Change) => {
    const choice = { batches, leftOut };
    const isOver = change.status !== "pending" && change.status !== "failed";
    const listed = isOver ? withOthers(done, choice, isStopped ? STOPPED : NO_MATCH) : done;
    return <Outcome done={listed} change={change} words={["retried", "left out"]} />;
  };
  const hasRuns = groups.length + others.length > 0;
  return (
    <FormDialog
      title="Retry these runs?"
      action={hasRuns ? "Retry them" : undefined}
      isWide
      obstacle={
        isPlanning ? "Waiting for the plan …" : count === 0 && "No run is ready for a retry."
      }
      onSubmit={retry}
      progress={progress}
      onClose={onClose}
    >
      <FilterWords filter={shown} />
      {preview.error !== null && <Fault error={preview.error} title="That did not work" />}
      {preview.isPending && <p>Looking for questions … {counted(checkedCount, "run")} so far.</p>}
      {preview.isSuccess && !hasRuns && <p>No run matches.</p>}
      {quiet.length > 0 && (
        <p>
          <strong>{counted(quiet.length, "run")} without questions.</strong> Failed steps run again,
          and then the steps after them. A step that was undone, such as a refunded charge, takes
          effect again under a new idempotency key.
        </p>
      )}
      {groups.map((group) => (
        <GroupQuestions key={group.questionsId} group={group} onChange={answer} />
      ))}
      {refused.length > 0 && (
        <details>
          <summary>{counted(refused.length, "run")} cannot be retried here</summary>
          <ul>
            {refused.map((run) => (
              <RunLine key={run.runId} {...run} />
            ))}
          </ul>
        </details>
      )}
      {hasRuns && (
        <p>
          This will retry <strong>{numberText(count)}</strong> {count === 1 ? "run" : "runs"}.
          {leftOut.length > 0 && ` It will leave out ${counted(leftOut.length, "run")}.`}
        </p>
      )}
      <TypedCount count={count} />
    </FormDialog>
  );
}

/** Adds the runs on which the server has not reported, so that the result accounts for every run of the dry run. */
function withOthers(
  done: readonly ChangedRun[],
  { batches, leftOut }: Choice,
  refusal: string,
): readonly ChangedRun[] {
  const reported = new Set(done.map(({ runId }) => runId));
  const missing = batches.flatMap(({ runs }) => runs).filter(({ runId }) => !reported.has(runId));
  return [...done, ...missing.map((run) => ({ ...run, refusal })), ...leftOut];
}
