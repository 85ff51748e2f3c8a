import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { jobs, type JobsOf } from "../../api/queries.ts";
import { Section } from "../../parts/page.tsx";
import { JobTable } from "../jobs/job-table.tsx";

/** The newest jobs of a queue or task; nothing when it has none. */
export function LatestJobs({ of, count }: { readonly of: JobsOf; readonly count: number }) {
  const latest = useInfiniteQuery(jobs(of, count)).data?.pages[0]?.items ?? [];
  if (latest.length === 0) return null;
  return (
    <Section
      title="Latest jobs"
      beside={
        <Link to="/jobs" search={of}>
          All jobs
        </Link>
      }
    >
      <JobTable jobs={latest} />
    </Section>
  );
}
