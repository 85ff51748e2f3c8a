/** What the dialogs that change many runs have in common. */
import type { QueryKey } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";

import type { ChangedRun } from "../../api/run-changes.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Field } from "../../parts/dialog.tsx";
import { RunLink } from "../runs/answer-choices.tsx";
import { nameOf } from "./run-list.tsx";
import styles from "../runs/questions.module.css";

/** Above this the number must be typed. */
const UNASKED_RUNS_MAX = 100;

/** The field in which an operator confirms a large number. */
export function useTypedCount(count: number) {
  const [typed, setTyped] = useState("");
  const mustType = count > UNASKED_RUNS_MAX;
  return {
    field: mustType && (
      <Field label={`Type ${count} to continue`} value={typed} onChange={setTyped} />
    ),
    isRight: !mustType || typed.replaceAll(/\D/g, "") === String(count),
  };
}

/** False once the dialog has been closed. A change then stops after its current page. */
export function useIsOpen(): { readonly current: boolean } {
  const isOpen = useRef(true);
  useEffect(() => {
    isOpen.current = true;
    return () => void (isOpen.current = false);
  }, []);
  return isOpen;
}

/** Selects the queries that a change of runs makes stale. */
export function isChangedByRuns({ queryKey: [name] }: { readonly queryKey: QueryKey }): boolean {
  return name === "runs" || name === "jobs";
}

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
  readonly isRunning: boolean;
  readonly words?: readonly [changed: string, refused: string];
}

/** Counts the runs, and lists every one that was not changed. */
export function Outcome({ done, isRunning, words = ["changed", "refused"] }: OutcomeProps) {
  const refused = done.filter(({ refusal }) => refusal !== null);
  return (
    <>
      <p role="status">
        {numberText(done.length - refused.length)} {words[0]}, {numberText(refused.length)}{" "}
        {words[1]}.{isRunning && " Keep this page open until all are done."}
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
