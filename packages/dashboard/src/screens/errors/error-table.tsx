import { Link } from "@tanstack/react-router";
import { RotateCw } from "lucide-react";
import { askBulk } from "../../bulk-question.ts";
import type { ErrorGroups } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { countText } from "../../parts/count-text.ts";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import styles from "./error-table.module.css";

type ErrorGroup = ErrorGroups["items"][number];

/** The code of errors whose class says nothing: their message does. */
const UNNAMED = "Error";
const MESSAGE_CHARACTERS_MAX = 300;

const messageOf = ({ message }: ErrorGroup): string => message.slice(0, MESSAGE_CHARACTERS_MAX);

interface ErrorTableProps {
  readonly groups: readonly ErrorGroup[];
  /** As in the address: an age or an instant. */
  readonly since: string | undefined;
}

/** What jobs died of: a row for each task and error, which leads to its jobs. */
export function ErrorTable({ groups, since }: ErrorTableProps) {
  return (
    <div className={table.frame}>
      <table className={table.table}>
        <thead>
          <tr>
            <th>Error</th>
            <th className={styles.task}>Task</th>
            <th className={`${styles.count} ${table.number}`}>Jobs</th>
            <th className={styles.last}>Last</th>
            <th className={styles.action}>
              <span className={table.hidden}>Try again</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {groups.map((group) => (
            <tr key={`${group.task} ${group.code}`} className={table.row}>
              <td className={`${table.wide} ${styles.error}`}>
                <Link
                  to="/jobs"
                  search={{
                    state: ["dead"],
                    task: group.task,
                    errorCode: group.code,
                    ...(since !== undefined && { finishedAfter: since }),
                  }}
                  className={table.rowLink}
                  data-row
                >
                  {visibleText(group.code === UNNAMED ? messageOf(group) : group.code)}
                </Link>
                {group.code !== UNNAMED && (
                  <div className={styles.message}>{visibleText(messageOf(group))}</div>
                )}
              </td>
              <td className={table.soft}>{group.task}</td>
              <td className={table.number} data-label="jobs">
                {countText(group.count)}
              </td>
              <td className={`${table.soft} ${table.noWrap}`}>
                <Time at={group.lastAt} />
              </td>
              <td className={table.number}>
                <RedriveAll group={group} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** What the row shows is what is changed: jobs that die meanwhile are left out. */
function RedriveAll({ group: { task, code, firstAt, lastAt } }: { readonly group: ErrorGroup }) {
  const filter = {
    task,
    errorCode: code,
    finishedAfter: firstAt,
    // The end is not included, and instants are cut to milliseconds.
    finishedBefore: new Date(Date.parse(lastAt) + 1).toISOString(),
  };
  return (
    <Button
      needs="jobs:redrive"
      look="quiet"
      className={`${table.above} ${styles.button}`}
      onClick={() => askBulk({ kind: "redrive", filter })}
      aria-label={`Try again: all ${task} jobs with ${code}`}
    >
      <RotateCw size={14} aria-hidden="true" />
      Try again
    </Button>
  );
}
