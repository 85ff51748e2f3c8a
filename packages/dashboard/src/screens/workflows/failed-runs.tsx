import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { serverNow } from "../../api/client.ts";
import { runPages } from "../../api/runs.ts";
import { Section } from "../../parts/page.tsx";
import { RunList } from "./run-list.tsx";

const SHOWN_RUNS = 5;
const RECENT_MS = 24 * 60 * 60_000;

/** Runs that failed in the last 24 hours, unless they are repaired; nothing when there are none. */
export function FailedRuns() {
  const { data } = useInfiniteQuery(
    runPages({ state: "failed", hideRepaired: "true" }, SHOWN_RUNS),
  );
  const since = serverNow() - RECENT_MS;
  const runs = data?.pages[0]?.items.filter(
    ({ finishedAt }) => finishedAt !== null && Date.parse(finishedAt) > since,
  );
  if (runs === undefined || runs.length === 0) return null;
  return (
    <Section
      title="Failed runs"
      beside={
        <Link to="/runs" search={{ state: "failed" }}>
          All failed runs
        </Link>
      }
    >
      <RunList runs={runs} />
    </Section>
  );
}
