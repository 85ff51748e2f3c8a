/** What has become of a dead job: a repair of its run, or copies. */
import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";

import { RUN_REPAIRS, STEP_REPAIRS } from "../../../../sdk/src/portable/repair-kinds.ts";
import { useLacks } from "../../api/identity.ts";
import { getJobs } from "../../api/job-list.ts";
import { jobs } from "../../api/queries.ts";
import { runHistory } from "../../api/run-triage.ts";
import type { Job, JobCounts, RunHistory } from "../../gen/api.ts";
import { visibleText } from "../../json/format-json.ts";
import { refreshMs } from "../../live/follow.ts";
import { Note } from "../../parts/note.tsx";
import { Section } from "../../parts/page.tsx";
import { Time } from "../../parts/time.tsx";
import { JobTable } from "./job-table.tsx";

export const COPY_OF = "copy-of:";
const COPIES_SHOWN = 5;

export function originalOf(tag: string): string | undefined {
  return tag.startsWith(COPY_OF) ? tag.slice(COPY_OF.length) : undefined;
}

export interface Repair {
  /** The command that has repeated or skipped this step since. */
  readonly command: RunHistory["items"][number] | undefined;
  readonly copies: readonly Job[];
  /** A copy has taken over. That can be a copy of a copy, or one that is no longer kept, so only the server knows. */
  readonly isCopied: boolean;
}

export function useRepair(job: Job | undefined): Repair {
  const isDead = job?.state === "dead";
  const mayReadRuns = !useLacks("runs:read");
  const { data: history } = useQuery({
    ...runHistory(job?.runId ?? ""),
    enabled: isDead && job.runId !== null && mayReadRuns,
  });
  const { data: copies } = useInfiniteQuery({
    ...jobs({ tag: COPY_OF + (job?.id ?? ""), task: job?.task ?? "" }, COPIES_SHOWN),
    enabled: job !== undefined && job.finishedAt !== null && job.runId === null,
  });
  const query = { jobId: job?.id, task: job?.task, includeKinds: true };
  const { data: found } = useQuery({
    queryKey: ["jobs", "kinds", query],
    queryFn: ({ signal }) => getJobs<JobCounts>("jobs/count", { query, signal }),
    refetchInterval: refreshMs,
    enabled: isDead && job.runId === null,
  });
  const command = history?.items.find(
    ({ at, kind, step }) =>
      at >= (job?.finishedAt ?? "") &&
      (RUN_REPAIRS.includes(kind) || (STEP_REPAIRS.includes(kind) && step === job?.step?.name)),
  );
  return {
    command: isDead ? command : undefined,
    copies: copies?.pages[0]?.items ?? [],
    isCopied: isDead && found?.kinds?.[0]?.kind === "repaired",
  };
}

export function RepairNote({
  job,
  repair: { command, copies, isCopied },
}: {
  readonly job: Job;
  readonly repair: Repair;
}) {
  if (command?.kind === "superseded") return null;
  if (command !== undefined && job.runId !== null) {
    return (
      <Note look="plain" title={`Repaired by ${visibleText(command.by ?? "its parent run")}`}>
        <p>
          <Link to="/runs/$id" params={{ id: job.runId }}>
            Its run
          </Link>{" "}
          has {command.kind === "skipped" ? "skipped" : "repeated"} this step{" "}
          <Time at={command.at} />.
        </p>
      </Note>
    );
  }
  return (
    <>
      {isCopied && (
        <Note look="plain" title="Repaired by a copy">
          <p>
            A copy has taken over the work of this job, so the job cannot be redriven. To do the
            work once more, run another copy.
          </p>
        </Note>
      )}
      {copies.length > 0 && (
        <Section title="Copies">
          <JobTable jobs={copies} />
        </Section>
      )}
    </>
  );
}
