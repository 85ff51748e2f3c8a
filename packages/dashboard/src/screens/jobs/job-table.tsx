import { Link } from "@tanstack/react-router";
import { memo, type ReactNode, useEffect, useRef, useState } from "react";

import type { Job } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { drawnRows, useRowWindow } from "../../parts/row-window.ts";
import { ShortId } from "../../parts/short-id.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time, Took } from "../../parts/time.tsx";
import { attemptText } from "./attempt-text.ts";
import type { Choice } from "../errors/chosen-jobs.tsx";
import { ShortHoldText } from "../queues/holds.tsx";
import styles from "./job-table.module.css";

const MESSAGE_CHARACTERS_MAX = 300;

interface JobTableProps {
  readonly jobs: readonly Job[];
  /** Told which rows are on the screen, as indexes: the first, and the one after the last. */
  readonly onShown?: (first: number, end: number) => void;
  /** Absent: rows cannot be chosen. */
  readonly choice?: Choice;
}

/** Jobs as rows, each of them one link to its job. However many there are, only those near the screen are drawn. */
export function JobTable({ jobs, onShown, choice }: JobTableProps) {
  const body = useRef<HTMLTableSectionElement>(null);
  const view = useRowWindow(body, jobs.length);
  const { first, end } = view;
  const [focused, setFocused] = useState<number>();
  useEffect(() => onShown?.(first, end), [onShown, first, end]);
  // For the benchmark of the first screen.
  useEffect(() => void performance.mark("jobs shown"), []);
  return (
    <div className={table.frame}>
      <table className={`${table.table} ${styles.table}`} aria-rowcount={jobs.length + 1}>
        <thead>
          <tr>
            {choice !== undefined && (
              <th className={styles.choose}>
                <ChooseBox
                  label="Choose the jobs that are loaded"
                  isChosen={choice.ids.size > 0 && choice.ids.size === jobs.length}
                  onChange={choice.chooseAll}
                />
              </th>
            )}
            <th className={styles.state}>State</th>
            <th className={styles.task}>Task</th>
            <th>Details</th>
            <th className={styles.queue}>Queue</th>
            <th className={styles.created}>Created</th>
            <th className={`${styles.took} ${table.number}`}>Took</th>
          </tr>
        </thead>
        <tbody
          ref={body}
          onFocus={({ target }) => setFocused(indexOf(target))}
          onBlur={() => setFocused(undefined)}
        >
          {rowsAndSpaces(jobs, drawnRows(view, focused), view.rowHeight, choice)}
        </tbody>
      </table>
    </div>
  );
}

function indexOf(element: Element): number | undefined {
  const index = element.closest<HTMLElement>("[data-index]")?.dataset["index"];
  return index === undefined ? undefined : Number(index);
}

/** @param drawn indexes of the jobs that get a row, ascending */
function rowsAndSpaces(
  jobs: readonly Job[],
  drawn: readonly number[],
  rowHeight: number,
  choice?: Choice,
) {
  const parts: ReactNode[] = [];
  let next = 0;
  for (const index of drawn) {
    const job = jobs[index];
    if (job === undefined) continue;
    parts.push(
      <Space key={`above ${job.id}`} height={(index - next) * rowHeight} />,
      <JobRow
        key={job.id}
        job={job}
        index={index}
        choose={choice?.choose}
        isChosen={choice?.ids.has(job.id) === true}
      />,
    );
    next = index + 1;
  }
  return [...parts, <Space key="below" height={(jobs.length - next) * rowHeight} />];
}

/** In place of rows that are not drawn. */
function Space({ height }: { readonly height: number }) {
  return height > 0 && <tr className={styles.space} style={{ height }} aria-hidden="true" />;
}

interface ChooseBoxProps {
  readonly label: string;
  readonly isChosen: boolean;
  readonly onChange: (isChosen: boolean, isRange: boolean) => void;
}

function ChooseBox({ label, isChosen, onChange }: ChooseBoxProps) {
  return (
    <label className={`${styles.box} ${table.above}`}>
      <input
        type="checkbox"
        aria-label={label}
        checked={isChosen}
        onChange={({ target, nativeEvent }) =>
          onChange(target.checked, nativeEvent instanceof MouseEvent && nativeEvent.shiftKey)
        }
      />
    </label>
  );
}

interface JobRowProps {
  readonly job: Job;
  readonly index: number;
  readonly choose: Choice["choose"] | undefined;
  readonly isChosen: boolean;
}

const JobRow = memo(function JobRow({ job, index, choose, isChosen }: JobRowProps) {
  const { startedAt } = job;
  return (
    <tr className={`${table.row} ${styles.row}`} data-index={index} aria-rowindex={index + 2}>
      {choose !== undefined && (
        <td className={styles.chooseCell}>
          <ChooseBox
            label={`Choose ${job.task} ${job.id}`}
            isChosen={isChosen}
            onChange={(next, isRange) => choose(job.id, next, isRange)}
          />
        </td>
      )}
      <td className={table.stateCell}>
        <StateMark state={job.state} />
      </td>
      <td className={table.nameCell}>
        <Link to="/jobs/$id" params={{ id: job.id }} className={table.rowLink} data-row>
          {job.task}
        </Link>
      </td>
      <td className={table.details}>
        <Details job={job} />
      </td>
      <td className={`${table.soft} ${styles.queueCell}`}>{job.queue}</td>
      <td className={`${table.soft} ${table.timeCell}`}>
        <Time at={job.createdAt} />
      </td>
      <td className={`${table.soft} ${table.number} ${table.tookCell}`}>
        {startedAt !== null && <Took from={startedAt} to={job.finishedAt} />}
      </td>
    </tr>
  );
});

/** What tells a job from others, then why it waits, and its last error. */
function Details({ job }: { readonly job: Job }) {
  const { error, tags } = job;
  const [hold, ...others] = job.holds;
  return (
    <>
      <ShortId id={job.id} />
      {job.runId !== null && (
        <Link to="/runs/$id" params={{ id: job.runId }} className={`${table.tag} ${table.above}`}>
          run {job.runId.slice(-8)}
        </Link>
      )}
      {tags.map((tag) => (
        <Link key={tag} to="/jobs" search={{ tag }} className={`${table.tag} ${table.above}`}>
          {visibleText(tag)}
        </Link>
      ))}
      {hold !== undefined && (
        <span
          className={`${table.warning} ${error !== null && hold.kind === "retry_delayed" ? styles.retryTime : ""}`}
          title={job.holds.map(({ message }) => message).join("\n")}
        >
          <ShortHoldText held={job} hold={hold} />
          {others.length > 0 && ` (+ ${others.length})`}
        </span>
      )}
      {error !== null && (
        <span title={visibleText(error.message)}>
          {error.code !== "Error" && <strong>{visibleText(error.code)} </strong>}
          {visibleText(error.message.slice(0, MESSAGE_CHARACTERS_MAX))}
        </span>
      )}
      {job.attempt > 1 && error === null && <span>attempt {attemptText(job)}</span>}
    </>
  );
}
