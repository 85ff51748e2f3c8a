import { keepPreviousData, useInfiniteQuery } from "@tanstack/react-query";
import { Link, useNavigate, useSearch } from "@tanstack/react-router";
import { X } from "lucide-react";
import { runPages } from "../../api/runs.ts";
import { visibleText } from "../../json/format-json.ts";
import { Button, buttonClass } from "../../parts/button.tsx";
import { Empty, Fault } from "../../parts/note.tsx";
import { Page } from "../../parts/page.tsx";
import { StateMark } from "../../parts/state-mark.tsx";
import table from "../../parts/table.module.css";
import { RUN_STATES, type RunFilter, runFilterOf } from "../../run/run-address.ts";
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
        <Link to="/workflows" className={buttonClass()}>
          Start a workflow
        </Link>
      }
    >
      <FilterBar filter={filter} />
      <List filter={filter} />
    </Page>
  );
}

const PARTS = [
  ["workflow", "workflow"],
  ["tag", "tag"],
  ["correlationId", "correlation"],
  ["parentId", "started by"],
] as const;

function FilterBar({ filter }: { readonly filter: RunFilter }) {
  const navigate = useNavigate({ from: "/runs" });
  const without = (name: keyof RunFilter): RunFilter => {
    const { [name]: _, ...others } = filter;
    return others;
  };
  const change = (next: RunFilter) => void navigate({ search: next });
  return (
    <div className={styles.filters}>
      <div className={styles.chips} role="group" aria-label="States">
        {RUN_STATES.map((state) => (
          <button
            key={state}
            type="button"
            className={styles.chip}
            aria-pressed={filter.state === state}
            onClick={() => change(filter.state === state ? without("state") : { ...filter, state })}
          >
            <StateMark state={state} />
          </button>
        ))}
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
    </div>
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
          `${runs.length} ${runs.length === 1 ? "run" : "runs"}, no more`
        )}
      </div>
    </>
  );
}

function Nothing({ filter }: { readonly filter: RunFilter }) {
  if (Object.keys(filter).length === 0) return <FirstWorkflow title="No runs yet" />;
  return (
    <Empty title="No run matches">
      <p>Take a part out of the filter, or all of it.</p>
      <Link to="/runs" className={buttonClass()}>
        Show all runs
      </Link>
    </Empty>
  );
}
