import { Link, useSearch } from "@tanstack/react-router";
import type { ReactNode } from "react";

import { activityText } from "../../../../sdk/src/portable/run-text.ts";
import { useMay } from "../../api/identity.ts";
import { kindOf, linkOf, useHits, type Hit, type SearchAddress } from "../../api/search.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button } from "../../parts/button.tsx";
import { CopyAs } from "../../parts/copy-as.tsx";
import { ListTable } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page } from "../../parts/page.tsx";
import { ShortId } from "../../parts/short-id.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { ExactTime, Time } from "../../parts/time.tsx";
import { failureText } from "../../run/failure-text.ts";
import { nameOf } from "../workflows/run-list.tsx";
import { SearchField } from "./search-field.tsx";
import styles from "./search.module.css";
import filters from "../jobs/jobs.module.css";

const ENOUGH_HITS = 20;
const KINDS = [
  [undefined, "All", "jobs:read"],
  ["job", "Jobs", "jobs:read"],
  ["run", "Runs", "runs:read"],
  ["event", "App events", "app_events:read"],
] as const;

/** The jobs, runs and app events that match a text, newest first. */
export function SearchScreen() {
  const { q = "", kind } = useSearch({ from: "/search" });
  const address = { q, ...(kind && { kind }) };
  const may = useMay();
  const kinds = KINDS.filter(([, , needs]) => may(needs));
  return (
    <Page title="Search">
      <div className={filters.filters}>
        <SearchField key={q} {...address} />
        <div className={filters.foot}>
          <nav className={filters.chips} aria-label="Kinds">
            {kinds.length > 2 &&
              kinds.map(([one, words]) => (
                <Link
                  key={words}
                  to="/search"
                  search={{ q, ...(one && { kind: one }) }}
                  activeOptions={{ exact: true }}
                  className={filters.chip}
                >
                  {words}
                </Link>
              ))}
          </nav>
          {q !== "" && (
            <CopyAs
              path="search"
              query={address}
              command={["search"]}
              flags={{ kind }}
              operands={[q]}
            />
          )}
        </div>
      </div>
      {q === "" ? (
        <Empty title="What are you looking for?">
          <Syntax />
        </Empty>
      ) : (
        <Hits {...address} />
      )}
    </Page>
  );
}

function Hits(address: SearchAddress) {
  const { hits, error, isSearching, isComplete, backTo, arePayloadsSearched, searchOn } = useHits(
    address,
    ENOUGH_HITS,
  );
  return (
    <>
      {hits.length > 0 && <ListTable rows={hits} keyOf={({ id }) => id} columns={COLUMNS} />}
      {error !== null && <Fault error={error} title="The search failed" />}
      {hits.length === 0 && isComplete && (
        <Empty title="Nothing matches">
          <Syntax />
        </Empty>
      )}
      <div className={table.more} role="status">
        {backTo !== undefined && (
          <span>
            Searched back to <ExactTime at={backTo} />
          </span>
        )}
        {isSearching && "Searching …"}
        {!isSearching && backTo !== undefined && <Button onClick={searchOn}>Search on</Button>}
        {isComplete && "Search complete."}
        {arePayloadsSearched === false && " Inputs and results need the permission payloads:read."}
      </div>
    </>
  );
}

const COLUMNS: Readonly<Record<string, (hit: Hit) => ReactNode>> = {
  Name: (hit) => (
    <div className={styles.name}>
      <Link {...linkOf(hit)} className={table.rowLink} data-row>
        {nameOf({ workflow: hit.name })}
      </Link>
      <div className={`${table.small} ${table.noWrap}`}>
        {kindOf(hit)} {hit.kind !== "event" && <ShortId id={hit.id} />}
      </div>
    </div>
  ),
  State: (hit) => <StateMark state={activityText(hit)} />,
  Match: ({ field, step, excerpt, error }) => (
    <div className={styles.match}>
      <div className={table.small}>
        {step === null ? field : `result of ${visibleText(step)}`}:{" "}
        <code>{visibleText(excerpt)}</code>
      </div>
      {error !== null && field !== "error" && <div className={table.bad}>{failureText(error)}</div>}
    </div>
  ),
  Created: ({ createdAt }) => <Time at={createdAt} />,
};

function Syntax() {
  return (
    <p>
      All words must match, in ids, names, tags, keys, errors, inputs or results. Numbers match
      whole: <code>471*</code> finds 4711. <code>input.orderId=4711</code> looks at one field.
    </p>
  );
}
