import {
  keepPreviousData,
  useInfiniteQuery,
  type UseInfiniteQueryResult,
  useQuery,
} from "@tanstack/react-query";
import { Link, Navigate, useNavigate, useSearch } from "@tanstack/react-router";
import { ArrowUp, Plus, X } from "lucide-react";
import { useCallback, useEffect, useState } from "react";

import { useIdentity, useLacks } from "../../api/identity.ts";
import { jobPages, type JobPages, useLiveJobs } from "../../api/job-list.ts";
import { counts, FINAL_STATES } from "../../api/queries.ts";
import { askBulk } from "../../bulk-question.ts";
import { frozenFilter } from "../../frozen-filter.ts";
import type { JobCounts } from "../../gen/api.ts";
import { filterOf, type JobFilter, STATES } from "../../job-filter.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button, buttonClass, Guarded } from "../../parts/button.tsx";
import { CopyAs } from "../../parts/copy-as.tsx";
import { COUNT_MAX, numberText } from "../../parts/count-text.ts";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import { instantText, type Zone } from "../../parts/time-text.ts";
import { ExactTime } from "../../parts/time.tsx";
import table from "../../parts/table.module.css";
import { usePreference } from "../../preferences.ts";
import { ChosenBar, useChoice } from "../errors/chosen-jobs.tsx";
import { AgeChoice } from "./age-choice.tsx";
import { Chip } from "./chip.tsx";
import { FirstJob } from "./first-job.tsx";
import { JobSearch } from "./job-search.tsx";
import { JobTable } from "./job-table.tsx";
import { BULK_ACTIONS } from "../errors/bulk-actions.ts";
import styles from "./jobs.module.css";
import { OwnTasks } from "./own-tasks.tsx";
import { ViewButton, ViewLinks } from "./view-links.tsx";

/** Rows left below the screen when the next ones are read. */
const ROWS_AHEAD = 60;

/** All jobs of a filter, which stands in the address and nowhere else. */
export function Jobs() {
  // Without the namespace, which is in the address too.
  const filter = useSearch({ from: "/jobs", select: filterOf, structuralSharing: true });
  const [first, second] = useIdentity()?.tasks ?? [];
  if (first !== undefined && second !== undefined && filter.task === undefined)
    return <Navigate to="/jobs" search={{ ...filter, task: first }} replace />;
  return (
    <Page
      title="Jobs"
      actions={
        <>
          <Link to="/bulk" className={buttonClass("quiet")}>
            Bulk changes
          </Link>
          <Guarded needs="jobs:submit">
            <Link aria-keyshortcuts="n" to="/jobs/new" className={buttonClass("main")}>
              <Plus size={16} aria-hidden="true" />
              New job
            </Link>
          </Guarded>
        </>
      }
    >
      <FilterBar filter={filter} />
      <List filter={filter} />
      {(filter.task ?? filter.idPrefix) === undefined && <FunctionNote />}
    </Page>
  );
}

function FunctionNote() {
  if (useLacks("runs:read")) return null;
  return (
    <p className={`${table.more} ${table.small}`}>
      Durable functions show here only while their jobs are unfinished or dead. Their history is
      under Runs.
    </p>
  );
}

function FilterBar({ filter }: { readonly filter: JobFilter }) {
  const navigate = useNavigate({ from: "/jobs" });
  const change = (part: JobFilter) => void navigate({ search: { ...filter, ...part } });
  const { state: states = [], ...others } = filter;
  const [isExact, setExact] = useState(false);
  const { data: found } = useQuery({
    ...counts(others, isExact),
    placeholderData: keepPreviousData,
  });
  const toggle = (state: string) =>
    change({
      state: states.includes(state) ? states.filter((one) => one !== state) : [...states, state],
    });
  return (
    <div className={styles.filters}>
      <ViewLinks filter={filter} />
      <div className={styles.line}>
        <JobSearch onFilter={change} />
        <OwnTasks task={filter.task} onChange={(task) => change({ task })} />
        <AgeChoice
          label="Created"
          age={filter.createdAfter}
          onChange={(createdAfter) => change({ createdAfter })}
        />
      </div>
      <div className={styles.chips} role="group" aria-label="States">
        {STATES.map((state) => (
          <Chip key={state} isOn={states.includes(state)} onClick={() => toggle(state)}>
            <StateMark state={state} />
            {found !== undefined && found.counts[state] > 0 && (
              <span className={table.faint}>{chipText(found, state, isExact)}</span>
            )}
          </Chip>
        ))}
        <RetryingChip filter={filter} />
        {found?.isPartial === true && !isExact && (
          <Button look="quiet" onClick={() => setExact(true)}>
            Count all
          </Button>
        )}
      </div>
      <div className={styles.foot}>
        <Parts filter={filter} />
        <ViewButton filter={filter} />
        {found !== undefined && <BulkButtons filter={filter} found={found} />}
        <CopyAs
          path="jobs"
          query={{ ...filter }}
          command={filter.idPrefix === undefined ? ["list"] : undefined}
        />
      </div>
    </div>
  );
}

/** Retrying is no state, so this chip narrows the chosen states instead of adding one. */
function RetryingChip({ filter }: { readonly filter: JobFilter }) {
  const navigate = useNavigate({ from: "/jobs" });
  const { isRetrying, ...others } = filter;
  const { data } = useQuery({
    ...counts({ ...others, isRetrying: true }, false),
    placeholderData: keepPreviousData,
  });
  const count = Object.values(data?.counts ?? {}).reduce((sum, one) => sum + one, 0);
  const search = isRetrying === undefined ? { ...others, isRetrying: true } : others;
  return (
    <Chip isOn={isRetrying !== undefined} onClick={() => void navigate({ search })}>
      {isRetrying === false ? "not retrying" : <StateMark state="retrying" />}
      {isRetrying !== false && count > 0 && (
        <span className={table.faint}>
          {data?.isPartial === true && "at least "}
          {numberText(count)}
        </span>
      )}
    </Chip>
  );
}

/** Changes all jobs of a filter: offered once there is a filter, and jobs that can be changed so. */
function BulkButtons({ filter, found }: { readonly filter: JobFilter; readonly found: JobCounts }) {
  if (Object.keys(filter).length === 0) return null;
  const actions = BULK_ACTIONS.filter(({ kind }) => {
    const states = frozenFilter(kind, filter, 0)?.state ?? [];
    return STATES.some((state) => states.includes(state) && found.counts[state] > 0);
  });
  return (
    <>
      {actions.map(({ kind, needs, Icon, ofAll }) => (
        <Button needs={needs} key={kind} look="quiet" onClick={() => askBulk({ kind, filter })}>
          <Icon size={14} aria-hidden="true" />
          {ofAll}
        </Button>
      ))}
    </>
  );
}

/** "at least 200" where counting has stopped. Live jobs are counted together. */
function chipText(
  { counts: found, isPartial }: JobCounts,
  state: (typeof STATES)[number],
  isExact: boolean,
): string {
  const liveCount = found.waiting + found.scheduled + found.queued + found.running;
  const isMore = isPartial && (isExact || FINAL_STATES.includes(state) || liveCount >= COUNT_MAX);
  return `${isMore ? "at least " : ""}${numberText(found[state])}`;
}

const PARTS = [
  ["task", "task"],
  ["queue", "queue"],
  ["tag", "tag"],
  ["idPrefix", "id"],
  ["errorCode", "error"],
  ["version", "tried on version"],
  ["createdBefore", "created before"],
  ["finishedAfter", "finished after"],
  ["finishedBefore", "finished before"],
] as const;

/** The parts of a filter that have no control of their own, each with a button that takes it out. */
function Parts({ filter }: { readonly filter: JobFilter }) {
  const navigate = useNavigate({ from: "/jobs" });
  const zone = usePreference("zone");
  const parts = PARTS.filter(([name]) => filter[name] !== undefined);
  if (parts.length === 0) return null;
  return (
    <div className={styles.chips}>
      {parts.map(([name, words]) => (
        <button
          key={name}
          type="button"
          className={styles.part}
          onClick={() => void navigate({ search: { ...filter, [name]: undefined } })}
          aria-label={`Remove ${words} ${filter[name]}`}
        >
          <span>{words}</span> {partText(filter[name] ?? "", zone)}
          <X size={14} aria-hidden="true" />
        </button>
      ))}
    </div>
  );
}

const INSTANT = /^\d{4}-\d\d-\d\dT/;

/** Instants as everywhere else; names and ages as they are. */
function partText(value: string, zone: Zone): string {
  const isInstant = INSTANT.test(value) && !Number.isNaN(Date.parse(value));
  return isInstant ? instantText(value, zone).replace(":00 ", " ") : visibleText(value);
}

function List({ filter }: { readonly filter: JobFilter }) {
  const query = useInfiniteQuery(jobPages(filter));
  // Until the first jobs of a new filter are here, those of the last one stay.
  const [last, setLast] = useState({ filter, pages: query.data });
  if (query.data !== undefined && last.pages !== query.data) {
    setLast({ filter, pages: query.data });
  }
  if (query.data !== undefined) {
    return <Rows key={JSON.stringify(filter)} filter={filter} query={query} pages={query.data} />;
  }
  if (query.error !== null) return <Fault error={query.error} title="The jobs could not be read" />;
  const old = last.pages?.pages[0]?.items ?? [];
  return old.length > 0 && <JobTable jobs={old} />;
}

interface RowsProps {
  readonly filter: JobFilter;
  readonly pages: JobPages;
  readonly query: UseInfiniteQueryResult<JobPages>;
}

function Rows({ filter, pages, query }: RowsProps) {
  const [shown, setShown] = useState<readonly [first: number, end: number]>([0, 0]);
  const onShown = useCallback((first: number, end: number) => setShown([first, end]), []);
  const { jobs, newCount, hasMoreNew, showNew } = useLiveJobs(filter, pages, shown);
  const choice = useChoice(jobs);
  const { hasNextPage, isFetchingNextPage, fetchNextPage } = query;
  const searchedBackTo = pages.pages.at(-1)?.searchedBackTo ?? null;
  // Near the end, the next page loads without a click. A search through the history goes on once, then only on request.
  const isNearEnd = shown[1] >= jobs.length - ROWS_AHEAD;
  const isSearched = searchedBackTo !== null && pages.pages.length > 1;
  const goesOn = isNearEnd && hasNextPage && !isSearched && query.error === null;
  useEffect(() => {
    if (goesOn && !isFetchingNextPage) void fetchNextPage();
  }, [goesOn, isFetchingNextPage, fetchNextPage]);
  if (jobs.length === 0 && searchedBackTo === null) return <Nothing filter={filter} />;
  return (
    <>
      {newCount > 0 && (
        <div className={styles.news}>
          <Button
            onClick={() => {
              showNew();
              window.scrollTo({ top: 0 });
            }}
          >
            <ArrowUp size={14} aria-hidden="true" />
            Show {hasMoreNew ? `${newCount} or more` : newCount} new
          </Button>
        </div>
      )}
      {jobs.length > 0 && <JobTable jobs={jobs} onShown={onShown} choice={choice} />}
      <ChosenBar
        jobs={jobs}
        choice={choice}
        filter={filter}
        hasMore={hasNextPage || newCount > 0}
      />
      <div className={table.more}>
        {searchedBackTo !== null && (
          <span>
            {jobs.length === 0 ? "None" : "No more"} back to <ExactTime at={searchedBackTo} />
          </span>
        )}
        {hasNextPage ? (
          <Button onClick={() => void fetchNextPage()} disabled={isFetchingNextPage}>
            {searchedBackTo === null
              ? "Show more"
              : isFetchingNextPage
                ? "Searching …"
                : "Search on"}
          </Button>
        ) : (
          `${jobs.length} ${jobs.length === 1 ? "job" : "jobs"} in all`
        )}
      </div>
    </>
  );
}

function Nothing({ filter }: { readonly filter: JobFilter }) {
  if (Object.keys(filter).length === 0) return <FirstJob />;
  return (
    <Empty title="No job matches">
      <p>Remove a condition of the filter, or all of them.</p>
      <Link to="/jobs" className={buttonClass()}>
        Show all jobs
      </Link>
    </Empty>
  );
}
