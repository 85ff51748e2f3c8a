import { useState } from "react";

import { moveRuns, type FunctionVersion } from "../../api/deployments.ts";
import { useChange, type Send, type Change } from "../../api/use-change.ts";
import type { RunChanges } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { numberText } from "../../parts/count-text.ts";
import { FormDialog } from "../../parts/form-dialog.tsx";
import dialog from "../../parts/dialog.module.css";
import { Fault } from "../../parts/note.tsx";
import { Select } from "../../parts/select.tsx";
import table from "../../parts/table.module.css";
import { WorkLink } from "../work-link.tsx";
import styles from "./deployments.module.css";

const REASONS_SHOWN = 20;

interface Tally {
  readonly fitCount: number;
  readonly stayCount: number;
  readonly staying: RunChanges["items"];
}

const NONE: Tally = { fitCount: 0, stayCount: 0, staying: [] };

interface MoveDialogProps {
  readonly from: FunctionVersion;
  /** The other versions of the function that have workers, with their texts. */
  readonly targets: readonly (readonly [version: string, text: string])[];
  readonly onClose: () => void;
}

/** Checks the pinned runs of a version in a dry run, and then moves them page by page. */
export function MoveDialog({ from, targets, onClose }: MoveDialogProps) {
  const [to, setTo] = useState(targets[0]?.[0] ?? "");
  const [checked, setChecked] = useState(NONE);
  const [moved, setMoved] = useState(NONE);
  const check = useChange();
  const move = async (send: Send, isDryRun: boolean) => {
    const setTally = isDryRun ? setChecked : setMoved;
    setTally(NONE);
    let cursor: string | undefined;
    do {
      const { items, nextCursor } = await moveRuns(send, from, { to, isDryRun, cursor });
      setTally((before) => withPage(before, items));
      cursor = nextCursor ?? undefined;
    } while (cursor !== undefined && !send.isStopped());
  };
  const choose = (version: string) => {
    setTo(version);
    check.reset();
  };
  const isChecked = check.status === "done" && checked.fitCount > 0;
  return (
    <FormDialog
      title={visibleText(`Move the runs of ${from.workflow} from ${from.codeVersion}`)}
      action={targets.length === 0 ? undefined : "Move"}
      faultTitle="Not all runs were tried"
      obstacle={isChecked ? undefined : "Make a dry run in which a run fits."}
      onSubmit={(send) => move(send, false)}
      progress={(change) => <Result {...moved} isDryRun={false} change={change} />}
      onClose={onClose}
    >
      {targets.length === 0 ? (
        <p>No worker has another version of this function. Start one first.</p>
      ) : (
        <>
          <p>
            A worker of the chosen version replays each run. A run that does not fit that version's
            code stays on its present version.
          </p>
          <label>
            To code version
            <Select
              className={dialog.input}
              options={targets}
              value={to}
              onChange={choose}
              disabled={check.isBusy}
            />
          </label>
          <div>
            <Button
              disabled={check.isBusy}
              onClick={() => {
                check.reset();
                check.start((send) => move(send, true));
              }}
            >
              Dry run
            </Button>
          </div>
        </>
      )}
      {check.status !== "idle" && <Result {...checked} isDryRun change={check} />}
      {check.failure && <Fault error={check.failure.error} title="Not all runs were tried" />}
    </FormDialog>
  );
}

function withPage({ fitCount, stayCount, staying }: Tally, runs: RunChanges["items"]): Tally {
  const refused = runs.filter(({ refusal }) => refusal !== null);
  return {
    fitCount: fitCount + runs.length - refused.length,
    stayCount: stayCount + refused.length,
    staying: [...staying, ...refused].slice(0, REASONS_SHOWN),
  };
}

function Result({
  fitCount,
  stayCount,
  staying,
  isDryRun,
  change: { status },
}: Tally & { readonly isDryRun: boolean; readonly change: Change }) {
  const [moves, stays] = isDryRun ? ["would move", "would stay"] : ["moved", "stayed"];
  return (
    <div role="status">
      <p>
        {status === "failed" && "Confirmed so far: "}
        {numberText(fitCount)} {moves}, {numberText(stayCount)} {stays}.
        {status === "pending" && " Keep this page open until all are done."}
      </p>
      <ul className={`${styles.list} ${table.small}`}>
        {staying.map(({ runId, refusal }) => (
          <li key={runId}>
            <WorkLink jobId={null} runId={runId} />
            <div className={styles.reason}>{visibleText(refusal ?? "")}</div>
          </li>
        ))}
        {stayCount > staying.length && <li>and {numberText(stayCount - staying.length)} more</li>}
      </ul>
    </div>
  );
}
