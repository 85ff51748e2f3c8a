import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, Navigate, useNavigate, useSearch } from "@tanstack/react-router";

import { errors, isOpen } from "../api/errors.ts";
import { queueHealth } from "../api/health.ts";
import { useMay } from "../api/identity.ts";
import { jobs, queues, risks, tasks, workers } from "../api/queries.ts";
import { runCounts } from "../api/run-triage.ts";
import type { Queue, Worker } from "../gen/api.ts";
import { COUNT_MAX, counted, countText, numberText } from "../parts/count-text.ts";
import { Note } from "../parts/note.tsx";
import { Unread, Page, Section } from "../parts/page.tsx";
import { Select } from "../parts/select.tsx";
import { Time } from "../parts/time.tsx";
import { usePlaces } from "../shell/places.ts";
import { isSystemWorker } from "../system-work.ts";
import { ErrorTable } from "./errors/error-table.tsx";
import { FirstJob } from "./jobs/first-job.tsx";
import { JobFlow } from "./jobs/job-flow.tsx";
import { JobTable } from "./jobs/job-table.tsx";
import { RiskList } from "./risks/risk-list.tsx";
import { FailedRuns } from "./workflows/failed-runs.tsx";
import { RunNumbers } from "./workflows/run-numbers.tsx";
import styles from "./overview.module.css";

const SHOWN_JOBS = 6;
const SHOWN_ERRORS = 5;
const SINCE = "24h";

/** The overview, or else the first place that the user may see. */
export function Home() {
  const [first] = usePlaces();
  return first === undefined || first.to === "/" ? (
    <Overview />
  ) : (
    <Navigate to={first.to} replace />
  );
}

/** The first screen: warnings, counts, recent errors and the latest jobs. */
function Overview() {
  const may = useMay();
  const found = useQuery(risks);
  const latest = useInfiniteQuery(jobs({}, SHOWN_JOBS));
  const { data: failed, error: failedError } = useQuery(errors({ finishedAfter: SINCE }));
  const { data: queueList, error: queueError } = useQuery(queues);
  const { data: workerList, error: workerError } = useQuery(workers);
  const { data: runs } = useQuery({
    ...runCounts({ state: "running" }),
    enabled: may("runs:read"),
  });
  const isTroubled = found.isError || Boolean(found.data?.length);
  const recent = latest.data?.pages[0]?.items;
  if (recent === undefined || failed === undefined || !queueList || !workerList) {
    const error = latest.error ?? failedError ?? queueError ?? workerError;
    // What makes the other lists fail may be in this one.
    if (error !== null && found.data?.length)
      return (
        <Page title="Overview">
          <RiskList query={found} />
          <Note look="warning" title="Cannot load the rest of the overview">
            {error.message}
          </Note>
        </Page>
      );
    return <Unread title="Overview" error={error} />;
  }
  const open = failed.items.filter(isOpen);
  if (recent.length === 0 && !runs?.counts.running) {
    return (
      <Page title="Overview">
        {isTroubled && <RiskList query={found} />}
        <FirstJob />
        <FirstSteps />
      </Page>
    );
  }
  return (
    <Page title="Overview">
      <RiskList query={found} />
      <Section title="Jobs">
        <Numbers queues={queueList} workers={workerList} />
      </Section>
      {runs !== undefined && <RunNumbers unfinished={runs} />}
      <TaskFlow />
      {open.length > 0 && (
        <Section title="What failed" beside={<Link to="/errors">All errors</Link>}>
          <ErrorTable groups={open.slice(0, SHOWN_ERRORS)} finishedAfter={SINCE} />
        </Section>
      )}
      {may("runs:read") && <FailedRuns />}
      <Section title="Latest jobs" beside={<Link to="/jobs">All jobs</Link>}>
        <JobTable jobs={recent} />
      </Section>
    </Page>
  );
}

const FIRST_STEPS = [
  ["/tasks", "Run your own code", "A task is a function in your worker."],
  ["/workflows", "Connect steps", "A workflow is a graph of jobs, waits and approvals."],
  ["/schedules", "Run it regularly", "A schedule starts jobs and workflows on time."],
] as const;

function FirstSteps() {
  return (
    <ul className={styles.steps}>
      {FIRST_STEPS.map(([to, title, text]) => (
        <li key={to}>
          <Link to={to}>{title}</Link>
          <p>{text}</p>
        </li>
      ))}
    </ul>
  );
}

/** Jobs by time, of all tasks or of one. */
function TaskFlow() {
  const { task } = useSearch({ from: "/" });
  const navigate = useNavigate({ from: "/" });
  const { data: known = [] } = useQuery({ ...tasks, refetchInterval: false });
  const choice = known.length > 1 && (
    <Select
      className={styles.tasks}
      aria-label="Task"
      value={task ?? ""}
      options={[["", "All tasks"], ...known.map(({ name }) => name)]}
      onChange={(next) =>
        void navigate({ search: (old) => ({ ...old, task: next }), replace: true })
      }
    />
  );
  return <JobFlow of={task === undefined ? {} : { task }} beside={choice || undefined} />;
}

function Numbers({
  queues: all,
  workers: workerList,
}: {
  readonly queues: readonly Queue[];
  readonly workers: readonly Worker[];
}) {
  const sum = (count: (queue: Queue) => number) => {
    const counts = all.map(count);
    const isBounded = counts.some((one) => one >= COUNT_MAX);
    return isBounded
      ? countText(COUNT_MAX)
      : countText(counts.reduce((one, other) => one + other, 0));
  };
  // Conductor's workers poll, and do not tell how many jobs they can run.
  const slots = workerList
    .filter((one) => one.state === "active" && one.sdk !== "conductor" && !isSystemWorker(one))
    .reduce((total, worker) => total + worker.slots, 0);
  const isLimited = all.some(({ waitingCount }) => waitingCount > 0);
  const isQueued = all.some(({ queuedCount }) => queuedCount > 0);
  const oldest = all
    .filter(({ isPaused }) => !isPaused)
    .flatMap(({ oldestQueuedAt }) => oldestQueuedAt ?? [])
    .sort()[0];
  return (
    <dl className={styles.numbers}>
      <div>
        <dt>Running</dt>
        <dd>{sum(({ runningCount }) => runningCount)}</dd>
        {slots > 0 && <dd className={styles.beside}>of {slots} slots</dd>}
      </div>
      <div>
        <dt>Queued</dt>
        <dd>{sum(({ queuedCount }) => queuedCount)}</dd>
        {isQueued && (
          <dd className={styles.beside}>
            {oldest === undefined ? (
              "all in paused queues"
            ) : (
              <>
                oldest from <Time at={oldest} />
              </>
            )}
          </dd>
        )}
        {isLimited && (
          <dd className={styles.beside}>
            and {sum(({ waitingCount }) => waitingCount)} at a limit
          </dd>
        )}
        {!isQueued && !isLimited && <dd className={styles.beside}>nothing waits</dd>}
      </div>
      <Retrying />
      <div>
        <dt>Scheduled</dt>
        <dd>{sum(({ scheduledCount }) => scheduledCount)}</dd>
        <dd className={styles.beside}>delayed jobs and retries</dd>
      </div>
    </dl>
  );
}

function Retrying() {
  const { data } = useQuery(queueHealth);
  const all = data?.items ?? [];
  const isMore = all.some(({ isRetryingExact }) => !isRetryingExact);
  const sum = (name: "retrying" | "failedAttempts") =>
    all.reduce((total, queue) => total + queue[name], 0);
  const count = data === undefined ? "–" : numberText(sum("retrying")) + (isMore ? "+" : "");
  return (
    <div>
      <dt>Retrying</dt>
      {sum("retrying") === 0 ? (
        <dd>{count}</dd>
      ) : (
        <>
          <dd className={styles.warning}>
            <Link to="/jobs" search={{ isRetrying: true }} aria-label={`${count} retrying jobs`}>
              {count}
            </Link>
          </dd>
          <dd className={styles.beside}>
            {counted(sum("failedAttempts"), "failed attempt", isMore)} so far
          </dd>
        </>
      )}
    </div>
  );
}
