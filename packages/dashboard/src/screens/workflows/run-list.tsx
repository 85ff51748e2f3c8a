import { Link } from "@tanstack/react-router";

import { activityText } from "../../../../sdk/src/portable/run-text.ts";
import type { RunEntry } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Table } from "../../parts/list-table.tsx";
import { ShortId } from "../../parts/short-id.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time, Took } from "../../parts/time.tsx";
import { failureText } from "../../run/failure-text.ts";
import styles from "./run-list.module.css";

const MESSAGE_CHARACTERS_MAX = 300;

/** Runs as rows, each of them one link to its run. */
export function RunList({ runs }: { readonly runs: readonly RunEntry[] }) {
  return (
    <Table
      className={styles.table}
      heads={[
        { name: "State", className: styles.state },
        { name: "Workflow", className: styles.workflow },
        "Details",
        { name: "Started", className: styles.started },
        { name: "Took", className: `${styles.took} ${table.number}` },
      ]}
    >
      {runs.map((run) => (
        <RunRow key={run.id} run={run} />
      ))}
    </Table>
  );
}

function RunRow({ run }: { readonly run: RunEntry }) {
  return (
    <tr className={`${table.row} ${styles.row}`}>
      <td className={table.stateCell}>
        <StateMark state={activityText(run)} />
      </td>
      <td className={table.nameCell}>
        <Link to="/runs/$id" params={{ id: run.id }} className={table.rowLink} data-row>
          {nameOf(run)}
        </Link>
        {run.workflowVersion !== null && (
          <span className={table.faint}> v{run.workflowVersion}</span>
        )}
      </td>
      <td className={table.details}>
        <Details run={run} />
      </td>
      <td className={`${table.soft} ${table.timeCell}`}>
        <Time at={run.startedAt} />
      </td>
      <td className={`${table.soft} ${table.number} ${table.tookCell}`}>
        <Took from={run.startedAt} to={run.finishedAt} />
      </td>
    </tr>
  );
}

/** The child run for an item of a list has no workflow of its own. */
export function nameOf({ workflow }: Pick<RunEntry, "workflow">): string {
  return workflow === "" ? "Item of a run" : visibleText(workflow);
}

function Details({ run }: { readonly run: RunEntry }) {
  const { error, pause, tags } = run;
  return (
    <>
      <ShortId id={run.id} />
      {run.unresolvedCount > 0 && (
        <strong className={table.warning}>{run.unresolvedCount} unresolved</strong>
      )}
      {run.correlationId !== null && <strong>{visibleText(run.correlationId)}</strong>}
      {tags.map((tag) => (
        <Link key={tag} to="/runs" search={{ tag }} className={`${table.tag} ${table.above}`}>
          {visibleText(tag)}
        </Link>
      ))}
      {error !== null && (
        <span title={failureText(error.message)}>
          {failureText(error.message).slice(0, MESSAGE_CHARACTERS_MAX)}
        </span>
      )}
      {pause !== null && (
        <span className={table.warning}>
          {pause.reason === null
            ? `by ${visibleText(pause.by)}`
            : visibleText(pause.reason.split("\n", 1).join())}
        </span>
      )}
      {run.isWaiting && <span>for another run of {visibleText(run.limitKey ?? "its key")}</span>}
    </>
  );
}
