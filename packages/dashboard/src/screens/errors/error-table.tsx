import { Link } from "@tanstack/react-router";
import { RotateCw } from "lucide-react";

import type { ErrorGroup } from "../../api/errors.ts";
import { askBulk } from "../../bulk-question.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { countText } from "../../parts/count-text.ts";
import { Table } from "../../parts/list-table.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import styles from "./error-table.module.css";

/** The code of errors whose class says nothing: their message does. */
const UNNAMED = "Error";
const MESSAGE_CHARACTERS_MAX = 300;

function titleOf({ code, message }: ErrorGroup): string {
  const title = code === UNNAMED ? message.slice(0, MESSAGE_CHARACTERS_MAX) : code;
  return visibleText(title) || "No message";
}

export function sourceOf({ task, workflow }: ErrorGroup): string {
  return workflow === null ? task : `workflow ${workflow}`;
}

interface ErrorTableProps {
  readonly groups: readonly ErrorGroup[];
  /** The period that the groups count. Their pages keep it, and so show the same jobs. */
  readonly finishedAfter: string;
}

/** What jobs died of: a row for each group, which leads to its page. */
export function ErrorTable({ groups, finishedAfter }: ErrorTableProps) {
  return (
    <Table
      heads={[
        "Error",
        { name: "Task", className: styles.task },
        { name: "24 hours", className: styles.last },
        { name: "Count", className: `${styles.count} ${table.number}` },
        { name: "Last seen", className: styles.last },
        { name: "Redrive", className: styles.action, isHidden: true },
      ]}
    >
      {groups.map((group) => (
        <ErrorRow key={group.fingerprint} group={group} finishedAfter={finishedAfter} />
      ))}
    </Table>
  );
}

function ErrorRow({
  group,
  finishedAfter,
}: {
  readonly group: ErrorGroup;
  readonly finishedAfter: string;
}) {
  const { fingerprint, code, message, known, trend } = group;
  const most = Math.max(1, ...trend);
  return (
    <tr className={table.row}>
      <td className={`${table.wide} ${styles.error}`}>
        <Link
          to="/errors/$fingerprint"
          params={{ fingerprint }}
          search={{ task: group.task, finishedAfter }}
          className={table.rowLink}
          data-row
        >
          {titleOf(group)}
        </Link>
        {code !== UNNAMED && (
          <div className={styles.message}>
            {visibleText(message.slice(0, MESSAGE_CHARACTERS_MAX))}
          </div>
        )}
        {known !== null && (
          <div className={styles.message}>
            Known{known.note !== null && `: ${visibleText(known.note)}`}
            {known.sinceCount > 0 && <strong> · {countText(known.sinceCount)} more since</strong>}
          </div>
        )}
      </td>
      <td className={table.soft}>{sourceOf(group)}</td>
      <td>
        <span
          className={styles.trend}
          role="img"
          aria-label={`At most ${Math.max(...trend)} an hour`}
        >
          {trend.map((count, hour) => (
            <i key={hour} data-empty={count === 0} style={{ height: `${(100 * count) / most}%` }} />
          ))}
        </span>
      </td>
      <td className={table.number} data-label={group.workflow === null ? "jobs" : "runs"}>
        {countText(group.count)}
      </td>
      <td className={`${table.soft} ${table.noWrap}`}>
        <Time at={group.lastAt} />
        <div className={table.small}>
          first <Time at={group.firstAt} />
        </div>
      </td>
      <td className={table.number}>
        <RepeatGroup group={group} look="quiet" />
      </td>
    </tr>
  );
}

interface RepeatGroupProps {
  readonly group: ErrorGroup;
  readonly look: "main" | "quiet";
}

/** Redrives the jobs of a group, and retries the runs of its steps. What dies meanwhile is left out. */
export function RepeatGroup({ group, look }: RepeatGroupProps) {
  const { task, fingerprint: errorCode, count, stepCount, firstAt, lastAt } = group;
  // The end is not included, and instants are cut to milliseconds.
  const finishedBefore = new Date(Date.parse(lastAt) + 1).toISOString();
  const className = `${table.above} ${look === "quiet" ? styles.button : ""}`;
  return (
    <>
      {count > stepCount && (
        <Button
          needs="jobs:redrive"
          look={look}
          className={className}
          onClick={() =>
            askBulk({
              kind: "redrive",
              filter: { task, errorCode, finishedAfter: firstAt, finishedBefore },
            })
          }
          aria-label={`Redrive all ${task} jobs with ${titleOf(group)}`}
        >
          <RotateCw size={14} aria-hidden="true" />
          Redrive
        </Button>
      )}
      {stepCount > 0 && (
        <Button
          needs="runs:change"
          look={look}
          className={className}
          onClick={() => askBulk({ kind: "retry", runs: { errorCode } })}
        >
          <RotateCw size={14} aria-hidden="true" />
          Retry runs
        </Button>
      )}
    </>
  );
}
