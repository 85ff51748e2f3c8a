import { useInfiniteQuery } from "@tanstack/react-query";
import { Link, useSearch } from "@tanstack/react-router";
import { X } from "lucide-react";
import { audit, type AuditFilter, auditFilterOf } from "../../api/audit.ts";
import type { AuditEntry } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { ShowMore, Table } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import table from "../../parts/table.module.css";
import { ExactTime } from "../../parts/time.tsx";
import filters from "../jobs/jobs.module.css";
import styles from "./audit.module.css";

/** Who did what, the latest first. Each value of a row leads to all entries with it. */
export function Audit() {
  const filter = useSearch({ from: "/audit", select: auditFilterOf, structuralSharing: true });
  const query = useInfiniteQuery(audit(filter));
  const { data, error } = query;
  if (data === undefined) return <Unread title="Audit" error={error} />;
  const entries = data.pages.flatMap(({ items }) => items);
  const chosen = Object.entries(filter);
  return (
    <Page title="Audit">
      {chosen.length > 0 && (
        <p className={styles.chosen}>
          {chosen.map(([name, value]) => (
            <Link
              key={name}
              to="/audit"
              search={{ ...filter, [name]: undefined }}
              className={filters.part}
              aria-label={`Remove ${name} ${value}`}
            >
              <span>{name}</span> {visibleText(value)}
              <X size={14} aria-hidden="true" />
            </Link>
          ))}
        </p>
      )}
      {entries.length === 0 ? (
        <Empty title="Nothing was recorded">
          <p>
            With access control, each change is recorded here: who, when, from where, and whether it
            was refused.
          </p>
        </Empty>
      ) : (
        <Table heads={["Time", "Who", "Action", "Object", "Result"]}>
          {entries.map((entry, index) => (
            <AuditRow key={`${entry.at} ${index}`} entry={entry} filter={filter} />
          ))}
        </Table>
      )}
      <ShowMore query={query} />
    </Page>
  );
}

interface AuditRowProps {
  readonly entry: AuditEntry;
  readonly filter: AuditFilter;
}

function AuditRow({ entry, filter }: AuditRowProps) {
  const { at, caller, address, operation, object, namespace, result, count } = entry;
  const { issuer, subject } = entry;
  const only = (name: keyof AuditFilter, value: string | null) =>
    value !== null && (
      <Link to="/audit" search={{ ...filter, [name]: value }}>
        {name === "operation" ? actionText(value) : visibleText(value)}
      </Link>
    );
  return (
    <tr className={table.row}>
      <td className={table.noWrap}>
        <ExactTime at={at} />
      </td>
      <td>
        {only("caller", caller) || "unknown"}
        {subject !== null && (
          <div className={table.faint}>{visibleText(`${subject} ${issuer ?? ""}`)}</div>
        )}
        {address !== null && <div className={table.faint}>{visibleText(address)}</div>}
      </td>
      <td>{only("operation", operation)}</td>
      <td className={table.text}>
        {only("object", object)}
        {namespace !== null && namespace !== "default" && (
          <div className={table.faint}>in {visibleText(namespace)}</div>
        )}
      </td>
      <td className={result === "ok" ? table.soft : table.bad}>
        {result}
        {count > 1 && ` × ${count}`}
      </td>
    </tr>
  );
}

/** Those that do not read well when their words are swapped. */
const ACTIONS = new Map([
  ["sessionOpen", "sign in"],
  ["sessionEnd", "sign out"],
  ["serverUndrain", "end drain of server"],
  ["channelApply", "save channels"],
  ["sessionRevoke", "end session"],
  ["holdSet", "pause"],
  ["holdLift", "resume"],
  ["bulkCancel", "cancel many jobs"],
  ["bulkRedrive", "redrive many jobs"],
  ["runApprovalLink", "get approval link"],
  ["runChangeMany", "change many runs"],
  ["runMoveMany", "move runs"],
  ["runDismissMany", "dismiss many steps"],
  ["runStartMany", "start many runs"],
  ["runRerun", "rerun step"],
  ["runSkip", "skip step"],
  ["appEventEmit", "emit app event"],
  ["appEventList", "list app events"],
  ["appEventGet", "get app event"],
  ["appEventRetry", "retry app event"],
  ["appEventDismiss", "dismiss app event"],
  ["appSubscriptionList", "list subscriptions"],
  ["appSubscriptionApply", "apply subscriptions"],
  ["appSubscriptionPut", "save subscription"],
  ["appSubscriptionDelete", "delete subscription"],
]);

/** Operations are named noun first: `scheduleDelete` is "delete schedule". */
function actionText(operation: string): string {
  const words = ACTIONS.get(operation);
  if (words !== undefined) return words;
  const [first = "", second, ...others] = operation
    .split(/(?=[A-Z])/)
    .map((word) => word.toLowerCase());
  const isVerbFirst = second === undefined || second === "many";
  return (
    isVerbFirst ? [first, second ?? []] : [second === "put" ? "save" : second, ...others, first]
  )
    .flat()
    .join(" ");
}
