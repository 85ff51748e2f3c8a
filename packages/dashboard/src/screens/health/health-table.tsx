/** Tasks or workflows side by side, each with its figures and a small chart. */
import { Link, type LinkProps } from "@tanstack/react-router";
import { useState, type ReactNode } from "react";

import type { WorkHealth } from "../../api/health.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { counted, numberText } from "../../parts/count-text.ts";
import { Table } from "../../parts/list-table.tsx";
import table from "../../parts/table.module.css";
import { durationText } from "../../parts/time-text.ts";
import { failureRateText } from "./failure-rate.ts";
import styles from "./health-table.module.css";

/** A namespace can have 10,000 tasks, and each row draws a chart. */
const PAGE_ROWS = 50;

export interface HealthRow {
  readonly name: string;
  readonly link: LinkProps;
  /** Absent: it has had no work in the period. */
  readonly health: WorkHealth | undefined;
  /** Leads to its failed runs, or to those of its jobs that are still dead. */
  readonly failedLink: LinkProps;
  readonly retryingLink?: LinkProps | undefined;
  /** Below the name. */
  readonly remarks?: ReactNode;
}

interface HealthTableProps {
  readonly of: "Task" | "Workflow";
  readonly rows: readonly HealthRow[];
  /** False: the figures cannot be read, so only the names are shown. */
  readonly hasFigures: boolean;
}

const FIGURES = ["Finished", "Failure rate", "Retrying", "Longest wait", "Mean duration"];

export function HealthTable({ of, rows, hasFigures }: HealthTableProps) {
  const [shownCount, setShownCount] = useState(PAGE_ROWS);
  const figures = [
    ...FIGURES.map((name) => ({ name, className: `${table.number} ${styles.figure}` })),
    { name: "Trend", className: styles.trendHead },
  ];
  return (
    <>
      <Table heads={[of, ...(hasFigures ? figures : [])]} className={styles.table}>
        {rows.slice(0, shownCount).map((row) => (
          <tr key={row.name} className={table.row}>
            <td className={`${table.wide} ${table.text}`}>
              <Link {...row.link} className={table.rowLink} data-row>
                {visibleText(row.name)}
              </Link>
              {row.remarks}
            </td>
            {hasFigures && <Figures {...row} failedWord={of === "Task" ? "died" : "failed"} />}
          </tr>
        ))}
      </Table>
      {rows.length > shownCount && (
        <div className={table.more}>
          {numberText(shownCount)} of {numberText(rows.length)}
          <Button onClick={() => setShownCount(shownCount + PAGE_ROWS)}>Show more</Button>
        </div>
      )}
    </>
  );
}

function Figures(props: HealthRow & { readonly failedWord: string }) {
  const { health, failedLink, retryingLink, failedWord } = props;
  if (health === undefined)
    return (
      <td colSpan={FIGURES.length + 1} className={table.faint}>
        Nothing has finished in this period
      </td>
    );
  const { succeeded, failed, cancelled, waitMs, durationMs } = health;
  return (
    <>
      <td className={table.number} data-label="finished">
        {numberText(succeeded + failed + cancelled)}
      </td>
      <td className={table.number} data-label="failure rate">
        <span className={failed > 0 ? styles.bad : table.soft}>
          {failureRateText(succeeded, failed) ?? "–"}
        </span>
        {/* A redriven job still counts as a death of the period, so that figure has no list. */}
        {failed > 0 && failedWord === "died" && (
          <>
            <span className={`${table.soft} ${styles.detail}`}>{numberText(failed)} died</span>
            <Link {...failedLink} className={`${table.above} ${styles.detail}`}>
              still dead
            </Link>
          </>
        )}
        {failed > 0 && failedWord === "failed" && (
          <Link {...failedLink} className={`${table.above} ${styles.detail}`}>
            {numberText(failed)} {failedWord}
          </Link>
        )}
      </td>
      <td className={table.number} data-label="retrying">
        <Retrying {...health} link={retryingLink} />
      </td>
      <td className={`${table.number} ${table.soft}`} data-label="longest wait">
        {waitMs ? durationText(waitMs) : "–"}
      </td>
      <td className={`${table.number} ${table.soft}`} data-label="mean duration">
        {durationMs === null ? "–" : durationText(durationMs)}
      </td>
      <td className={styles.trendCell}>
        <Trend health={health} failedWord={failedWord} />
      </td>
    </>
  );
}

interface RetryingProps extends Pick<
  WorkHealth,
  "retrying" | "failedAttempts" | "isRetryingExact"
> {
  readonly link: LinkProps | undefined;
}

/** The content of a cell: how many jobs are retrying, and how often they have failed so far. */
export function Retrying({ retrying, failedAttempts, isRetryingExact, link }: RetryingProps) {
  const count = numberText(retrying) + (isRetryingExact ? "" : "+");
  if (retrying === 0) return <span className={table.soft}>{count}</span>;
  const attempts = counted(failedAttempts, "failed attempt", !isRetryingExact);
  return (
    <>
      {link === undefined ? (
        <span className={styles.warning}>{count}</span>
      ) : (
        <Link
          {...link}
          className={`${table.above} ${styles.warning}`}
          aria-label={`${count} retrying`}
        >
          {count}
        </Link>
      )}
      <span className={`${table.soft} ${styles.detail}`}>{attempts}</span>
    </>
  );
}

function Trend({
  health,
  failedWord,
}: {
  readonly health: WorkHealth;
  readonly failedWord: string;
}) {
  const { finishedTrend, failedTrend } = health;
  const most = Math.max(1, ...finishedTrend);
  const bar = (count: number, className: string | undefined) =>
    count > 0 && <i className={className} style={{ height: `${(100 * count) / most}%` }} />;
  const label = `Latest bar: ${finishedTrend.at(-1)} finished, ${failedTrend.at(-1)} ${failedWord}`;
  return (
    <span className={styles.trend} role="img" aria-label={label}>
      {finishedTrend.map((count, index) => (
        <span key={index}>
          {bar(count, styles.finished)}
          {bar(failedTrend[index] ?? 0, styles.failed)}
        </span>
      ))}
    </span>
  );
}
