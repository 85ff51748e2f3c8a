import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { bulkChanges, jobFilterOf } from "../../api/bulk-change.ts";
import type { BulkChange } from "../../gen/api.ts";
import type { JobFilter } from "../../job-filter.ts";
import { visibleText } from "../../json/format-json.ts";
import { numberText } from "../../parts/count-text.ts";
import { Table } from "../../parts/list-table.tsx";
import { Empty } from "../../parts/note.tsx";
import { Page, Unread } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { Time } from "../../parts/time.tsx";
import { BULK_TITLES } from "./bulk-words.ts";
import { FilterWords } from "../jobs/filter-words.tsx";
import { EraseButton } from "./erase-button.tsx";

/** The latest changes of many jobs: who changed what. */
export function BulkChanges() {
  const { data, error } = useQuery(bulkChanges);
  if (data === undefined) return <Unread title="Bulk changes" error={error} />;
  return (
    <Page title="Bulk changes" above={<Link to="/jobs">Jobs</Link>} actions={<EraseButton />}>
      {data.length === 0 ? (
        <Empty title="No bulk changes yet">
          <p>
            Set a filter on <Link to="/jobs">Jobs</Link>, then cancel or retry all that match. Each
            change is kept here.
          </p>
        </Empty>
      ) : (
        <Table
          heads={[
            "State",
            "Change",
            "Filter",
            "By",
            "Began",
            { name: "Changed", className: table.number },
          ]}
        >
          {data.map((change) => (
            <ChangeRow key={change.id} change={change} />
          ))}
        </Table>
      )}
    </Page>
  );
}

/** Without the moment of the change, which has a column. */
function shortFilter(change: BulkChange): JobFilter {
  const filter = jobFilterOf(change);
  return Object.fromEntries(
    Object.entries(filter).filter(([, value]) => value !== change.createdAt),
  );
}

function ChangeRow({ change }: { readonly change: BulkChange }) {
  const { id, kind, state, by, createdAt, changedCount } = change;
  return (
    <tr className={table.row}>
      <td>
        <StateMark state={state} />
      </td>
      <td className={table.noWrap}>
        <Link to="/bulk/$id" params={{ id }} className={table.rowLink} data-row>
          {BULK_TITLES[kind]}
          {change.isDryRun === true && " (dry run)"}
        </Link>
      </td>
      <td className={table.wide}>
        <FilterWords filter={shortFilter(change)} />
      </td>
      <td className={table.soft}>{visibleText(by)}</td>
      <td className={`${table.soft} ${table.noWrap}`}>
        <Time at={createdAt} />
      </td>
      <td className={table.number} data-label="changed">
        {numberText(change.isDryRun === true ? 0 : changedCount)}
      </td>
    </tr>
  );
}
