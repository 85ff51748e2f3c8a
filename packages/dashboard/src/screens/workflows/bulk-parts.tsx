/** What the dialogs that change many runs have in common. */

import type { ChangedRun } from "../../api/run-changes.ts";
import type { Change } from "../../api/use-change.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { RunLink } from "../runs/answer-choices.tsx";
import { nameOf } from "./run-list.tsx";
import styles from "../runs/questions.module.css";

type ListedRun = Pick<ChangedRun, "runId" | "refusal"> &
  Partial<Pick<ChangedRun, "workflow" | "correlationId">>;

/** A run as an item of a list: its link, its workflow, its correlation id, and why it is left out. */
export function RunLine({ runId, workflow, correlationId, refusal }: ListedRun) {
  return (
    <li>
      <RunLink id={runId} /> {workflow !== undefined && nameOf({ workflow })}{" "}
      {correlationId && <strong>{visibleText(correlationId)}</strong>}
      {refusal !== null && <span className={styles.hint}> · {visibleText(refusal)}</span>}
    </li>
  );
}

interface OutcomeProps {
  readonly done: readonly ListedRun[];
  readonly change: Change;
  readonly words?: readonly [changed: string, refused: string];
}

/** Counts the runs, and lists every one that was not changed. */
export function Outcome({
  done,
  change: { status },
  words = ["changed", "refused"],
}: OutcomeProps) {
  const refused = done.filter(({ refusal }) => refusal !== null);
  return (
    <>
      <p role="status">
        {status === "failed" && "Confirmed so far: "}
        {numberText(done.length - refused.length)} {words[0]}, {numberText(refused.length)}{" "}
        {words[1]}.{status === "pending" && " Keep this page open until all are done."}
      </p>
      {refused.length > 0 && (
        <ul aria-label="Left out" className={styles.runs}>
          {refused.map((run, index) => (
            <RunLine key={index} {...run} />
          ))}
        </ul>
      )}
    </>
  );
}
