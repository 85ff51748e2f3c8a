import { keepPreviousData, useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, useNavigate, useSearch } from "@tanstack/react-router";
import { TriangleAlert, X } from "lucide-react";

import { runCounts } from "../../api/run-triage.ts";
import { runPages } from "../../api/runs.ts";
import { askBulk } from "../../bulk-question.ts";
import type { RunCounts } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button, buttonClass, Guarded } from "../../parts/button.tsx";
import { CopyAs } from "../../parts/copy-as.tsx";
import { numberText } from "../../parts/count-text.ts";
import { NotRefreshed } from "../../parts/list-table.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page } from "../../parts/page.tsx";
import { Select } from "../../parts/select.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { RUN_ACTIVITIES, type RunFilter, runFilterOf } from "../../run/run-address.ts";
import { shownCounts } from "../../run/run-counts.ts";
import { AgeChoice } from "../jobs/age-choice.tsx";
import { Chip } from "../jobs/chip.tsx";
import { SearchField } from "../search/search-field.tsx";
import { FirstWorkflow } from "./first-workflow.tsx";
import { RunList } from "./run-list.tsx";
import styles from "../jobs/jobs.module.css";

/** All runs of a filter, which stands in the address and nowhere else. */
export function Runs() {
  // Without the namespace, which is in the address too.
  const filter = useSearch({ from: "/runs", select: runFilterOf, structuralSharing: true });
  return (
    <Page
      title="Runs"
      actions={
        <Guarded needs="runs:start">
          <Link to="/workflows" className={buttonClass()}>
            Start a workflow
          </Link>
        </Guarded>
      }
    >
      <FilterBar filter={filter} />
      <List filter={filter} />
    </Page>
  );
}

const PARTS = [
  ["tag", "tag"],
  ["correlationId", "correlation"],
  ["parentId", "started by"],
  ["errorCode", "error"],
  ["pinnedVersion", "pinned to"],
  ["finishedAfter", "ended within"],
  ["hideRepaired", "hide repaired"],
] as const;

function FilterBar({ filter }: { readonly filter: RunFilter }) {
  const navigate = useNavigate({ from: "/runs" });
  const without = (name: keyof RunFilter): RunFilter => {
    const { [name]: _, ...others } = filter;
    return others;
  };
  const change = (next: RunFilter) => void navigate({ search: next });
  const { state: _state, activity: _activity, ...unchosen } = filter;
  const { data: found } = useQuery({
    ...runCounts(unchosen),
    placeholderData: keepPreviousData,
  });
  const names = new Set([
    filter.workflow ?? "",
    ...(found?.workflows.map(({ workflow }) => workflow) ?? []),
  ]);
  const choose = (name: "state" | "activity", value: string) =>
    change(filter[name] === value ? unchosen : { ...unchosen, [name]: value });
  const count = (number = 0) =>
    number > 0 && <span className={table.faint}>{numberText(number)}</span>;
  const { createdAfter, parentId, hasUnresolved } = filter;
  return (
    <div className={styles.filters}>
      <div className={styles.line}>
        <SearchField kind="run" />
        <Select
          className={styles.select}
          aria-label="Workflow"
          value={filter.workflow ?? ""}
          options={[["", "All workflows"], ...[...names].filter((name) => name !== "")]}
          onChange={(workflow) => change({ ...filter, workflow })}
        />
        <AgeChoice
          label="Started"
          age={createdAfter}
          onChange={(age) => change({ ...filter, createdAfter: age })}
        />
      </div>
      <div className={styles.chips} role="group" aria-label="States">
        <Chip isOn={filter.state === "running"} onClick={() => choose("state", "running")}>
          unfinished
          {count(found?.counts.running)}
        </Chip>
        {shownCounts(found).map(({ name, value, state, number }) => (
          <Chip key={value} isOn={filter[name] === value} onClick={() => choose(name, value)}>
            <StateMark state={state} />
            {count(number)}
          </Chip>
        ))}
        <Chip
          isOn={hasUnresolved === "true"}
          onClick={() =>
            change(
              hasUnresolved === "true"
                ? without("hasUnresolved")
                : { ...filter, hasUnresolved: "true" },
            )
          }
        >
          <TriangleAlert size={14} aria-hidden="true" />
          unresolved
        </Chip>
        {PARTS.map(([name, words]) => {
          const value = filter[name];
          if (value === undefined) return null;
          return (
            <button
              key={name}
              type="button"
              className={styles.part}
              onClick={() => change(without(name))}
              aria-label={`Remove ${words} ${visibleText(value)}`}
            >
              <span>{words}</span> {visibleText(value)}
              <X size={14} aria-hidden="true" />
            </button>
          );
        })}
      </div>
      <div className={styles.foot}>
        {found?.isPartial === true && (
          <span className={table.faint}>Counts are of the newest 100,000 runs.</span>
        )}
        {found !== undefined && <BulkButtons filter={filter} found={found} />}
        {hasUnresolved === "true" && (
          <Button
            needs="runs:change"
            look="quiet"
            onClick={() => askBulk({ unresolvedOf: filter })}
          >
            Dismiss unresolved steps
          </Button>
        )}
        <CopyAs
          path="runs"
          query={filter}
          command={parentId === undefined ? ["runs", "list"] : undefined}
        />
      </div>
    </div>
  );
}

const CHANGES = [
  ["retry", "failed", "Retry all failed ones"],
  ["retry", "running", "Answer their questions"],
  ["pause", "running", "Pause all"],
  ["resume", "running", "Resume all"],
  ["cancel", "running", "Cancel all unfinished ones"],
] as const;

/** Changes all runs of a filter: offered once there is a filter, and runs that can be changed so. */
function BulkButtons({ filter, found }: { readonly filter: RunFilter; readonly found: RunCounts }) {
  if (Object.keys(filter).length === 0) return null;
  const activity = RUN_ACTIVITIES.find((one) => one === filter.activity);
  const counts = activity ? { failed: 0, running: found.activities[activity] } : found.counts;
  // Only paused runs have questions.
  const offered = CHANGES.filter(
    ([kind, state]) => kind !== "retry" || state === "failed" || activity === "paused",
  );
  const buttons = offered
    .filter(([, state]) => counts[state] > 0 && state === (filter.state ?? state))
    .map(([kind, state, words]) => (
      <Button
        key={words}
        needs="runs:change"
        look="quiet"
        onClick={() => askBulk({ kind, runs: { ...filter, state } })}
      >
        {words}
      </Button>
    ));
  const { succeeded, failed, cancelled } = found.counts;
  if (activity || filter.state === "running" || succeeded + failed + cancelled === 0)
    return buttons;
  return (
    <>
      {buttons}
      <Button
        needs="jobs:delete"
        look="quiet"
        onClick={() => askBulk({ kind: "delete", runs: filter })}
      >
        Delete all finished ones
      </Button>
    </>
  );
}

function List({ filter }: { readonly filter: RunFilter }) {
  const query = useInfiniteQuery({ ...runPages(filter), placeholderData: keepPreviousData });
  const { data, error, hasNextPage, isFetchingNextPage, fetchNextPage } = query;
  if (data === undefined) {
    if (error === null) return <p className={table.soft}>Loading …</p>;
    return <Fault error={error} title="The runs could not be read" />;
  }
  const runs = data.pages.flatMap(({ items }) => items);
  if (runs.length === 0) return <Nothing filter={filter} />;
  return (
    <>
      <RunList runs={runs} />
      <div className={table.more}>
        {hasNextPage ? (
          <Button onClick={() => void fetchNextPage()} disabled={isFetchingNextPage}>
            Show more
          </Button>
        ) : (
          `${runs.length} ${runs.length === 1 ? "run" : "runs"} in all`
        )}
      </div>
      <NotRefreshed query={query} />
    </>
  );
}

function Nothing({ filter }: { readonly filter: RunFilter }) {
  if (Object.keys(filter).length === 0) return <FirstWorkflow title="No runs yet" />;
  return (
    <Empty title="No run matches">
      <p>Remove a condition of the filter, or all of them.</p>
      <Link to="/runs" className={buttonClass()}>
        Show all runs
      </Link>
    </Empty>
  );
}
