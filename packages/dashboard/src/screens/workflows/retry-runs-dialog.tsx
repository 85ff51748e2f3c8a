/** The retry of many runs. It retries only the runs of its dry run, each with the answers that were given for its own questions. */
import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useCallback, useState } from "react";

import { NO_DECISIONS, type Decisions } from "../../api/decisions.ts";
import {
  CHANGED_MAX,
  changePages,
  retryPreview,
  type ChangedRun,
  type RetryPreview,
} from "../../api/run-changes.ts";
import { Button } from "../../parts/button.tsx";
import { counted, numberText } from "../../parts/count-text.ts";
import { Confirm, Dialog } from "../../parts/dialog.tsx";
import { Fault } from "../../parts/note.tsx";
import type { RunFilter } from "../../run/run-address.ts";
import { FilterWords } from "../jobs/filter-words.tsx";
import { isChangedByRuns, Outcome, RunLine, useIsOpen, useTypedCount } from "./bulk-parts.tsx";
import { GroupQuestions, type GroupAnswers } from "./retry-group.tsx";
import dialog from "../../parts/dialog.module.css";

const UNANSWERED = "Open it, and answer its questions.";
const NO_MATCH = "It has changed, and no longer matches the filter.";
const INTERRUPTED = "The retry was interrupted. Open the run to see whether it was retried.";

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

export function RetryRunsDialog({ runs, filter, onClose }: RetryRunsProps) {
  const [checkedCount, setCheckedCount] = useState(0);
  const preview = useQuery(retryPreview(filter, setCheckedCount));
  const [done, setDone] = useState<readonly ChangedRun[]>([]);
  const isOpen = useIsOpen();
  const client = useQueryClient();
  const retry = useMutation({
    mutationFn: async ({ batches }: Choice) => {
      for (const { runs: own, questionsId, decisions } of batches)
        for (let start = 0; start < own.length; start += CHANGED_MAX) {
          const runIds = own.slice(start, start + CHANGED_MAX).map(({ runId }) => runId);
          const change = { kind: "retry", filter: { ...filter, runIds }, questionsId } as const;
          for await (const { items } of changePages(change, decisions)) {
            setDone((before) => [...before, ...items]);
            if (!isOpen.current) return;
          }
        }
    },
    onSettled: () => void client.invalidateQueries({ predicate: isChangedByRuns }),
  });
  const error = preview.error ?? retry.error;
  const { data } = preview;
  const isEmpty = data !== undefined && data.groups.length + data.others.length === 0;
  const missing = retry.isError ? INTERRUPTED : NO_MATCH;
  return (
    <Dialog
      title={retry.isIdle ? "Retry these runs?" : "Retry of these runs"}
      look="wide"
      onClose={onClose}
    >
      <div className={dialog.fields}>
        <FilterWords filter={runs} />
        {error !== null && <Fault error={error} title="That did not work" />}
        {preview.isPending && <p>Looking for questions … {counted(checkedCount, "run")} so far.</p>}
        {isEmpty && <p>No run matches.</p>}
        {retry.variables !== undefined && (
          <Outcome
            done={retry.isPending ? done : withOthers(done, retry.variables, missing)}
            isRunning={retry.isPending}
            words={["retried", "left out"]}
          />
        )}
        {retry.isIdle && data !== undefined && !isEmpty ? (
          <Questions preview={data} onClose={onClose} onConfirm={retry.mutate} />
        ) : (
          <div className={dialog.buttons}>
            <Button onClick={onClose}>{retry.isPending ? "Stop" : "Close"}</Button>
          </div>
        )}
      </div>
    </Dialog>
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

interface QuestionsProps {
  readonly preview: RetryPreview;
  readonly onClose: () => void;
  readonly onConfirm: (choice: Choice) => void;
}

function Questions({ preview: { groups, others }, onClose, onConfirm }: QuestionsProps) {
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
  const typed = useTypedCount(count);
  const isPlanning = [...answers.values()].includes("planning");
  return (
    <>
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
      <p>
        This will retry <strong>{numberText(count)}</strong> {count === 1 ? "run" : "runs"}.
        {leftOut.length > 0 && ` It will leave out ${counted(leftOut.length, "run")}.`}
      </p>
      {typed.field}
      <Confirm
        action="Retry them"
        disabled={count === 0 || isPlanning || !typed.isRight}
        onClick={() => onConfirm({ batches, leftOut })}
        onBack={onClose}
      />
    </>
  );
}
