import { useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { Link, Navigate, useNavigate, useSearch } from "@tanstack/react-router";
import { CircleCheck, TriangleAlert } from "lucide-react";
import type { ReactNode } from "react";

import { serverNow } from "../api/client.ts";
import { errors, isOpen } from "../api/errors.ts";
import { useMay } from "../api/identity.ts";
import { explanation, jobs, pauses, queues, schedules, tasks, workers } from "../api/queries.ts";
import { approvals, runCounts } from "../api/run-triage.ts";
import type { ErrorGroups, Pause, Queue, Schedule, Worker } from "../gen/api.ts";
import { visibleText } from "../json/format-json.ts";
import { COUNT_MAX, countText } from "../parts/count-text.ts";
import { Unread, Page, Section } from "../parts/page.tsx";
import { Select } from "../parts/select.tsx";
import { Time } from "../parts/time.tsx";
import { usePlaces } from "../shell/places.ts";
import { ErrorTable } from "./errors/error-table.tsx";
import { FirstJob } from "./jobs/first-job.tsx";
import { JobFlow } from "./jobs/job-flow.tsx";
import { JobTable } from "./jobs/job-table.tsx";
import { HoldText } from "./queues/holds.tsx";
import { ResumeButton } from "./queues/pause-button.tsx";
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
  const { data: inbox } = useInfiniteQuery({ ...approvals(1), enabled: may("runs:read") });
  const latest = useInfiniteQuery(jobs({}, SHOWN_JOBS));
  const { data: failed, error: failedError } = useQuery(errors({ finishedAfter: SINCE }));
  const { data: queueList, error: queueError } = useQuery(queues);
  const { data: workerList, error: workerError } = useQuery(workers);
  const { data: scheduleList = [] } = useQuery({ ...schedules, enabled: may("schedules:read") });
  const { data: pauseList = [] } = useQuery({ ...pauses, enabled: may("holds:read") });
  const { data: runs } = useQuery({
    ...runCounts({ state: "running" }),
    enabled: may("runs:read"),
  });
  const recent = latest.data?.pages[0]?.items;
  if (recent === undefined || failed === undefined || !queueList || !workerList) {
    const error = latest.error ?? failedError ?? queueError ?? workerError;
    return <Unread title="Overview" error={error} />;
  }
  const approvalCount = inbox?.pages[0]?.count ?? 0;
  const open = failed.items.filter(isOpen);
  if (recent.length === 0 && approvalCount === 0 && !runs?.counts.running) {
    return (
      <Page title="Overview">
        <FirstJob />
        <FirstSteps />
      </Page>
    );
  }
  const concerns = [
    ...deadConcern({ ...failed, items: open }),
    ...approvalConcern(approvalCount),
    ...pausedRunsConcern(runs?.activities.paused ?? 0),
    ...workerConcern(workerList),
    ...queueConcerns(queueList),
    ...scheduleConcerns(scheduleList),
    // A deployment can pause thousands of runs, so they share one line.
    ...pauseConcerns(pauseList.filter(({ kind }) => kind !== "run" || !may("runs:read"))),
  ];
  return (
    <Page title="Overview">
      <Concerns concerns={concerns} />
      <Section title="Jobs">
        <Numbers queues={queueList} workers={workerList} />
      </Section>
      {runs !== undefined && <RunNumbers unfinished={runs} />}
      <TaskFlow />
      {open.length > 0 && (
        <Section title="What failed" beside={<Link to="/errors">All errors</Link>}>
          <ErrorTable groups={open.slice(0, SHOWN_ERRORS)} />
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

interface Concern {
  readonly key: string;
  readonly text: ReactNode;
  /** What ends it. */
  readonly action?: ReactNode;
}

function Concerns({ concerns }: { readonly concerns: readonly Concern[] }) {
  if (concerns.length === 0) {
    return (
      <p className={styles.well}>
        <CircleCheck size={20} aria-hidden="true" />
        Nothing needs your attention.
      </p>
    );
  }
  return (
    <ul className={styles.concerns} aria-label="Needs your attention">
      {concerns.map(({ key, text, action }) => (
        <li key={key}>
          <TriangleAlert size={18} aria-hidden="true" />
          <span>{text}</span>
          {action}
        </li>
      ))}
    </ul>
  );
}

function deadConcern({ items, isPartial }: ErrorGroups): readonly Concern[] {
  const count = items.reduce((sum, group) => sum + group.count, 0);
  if (count === 0) return [];
  const text = (
    <>
      <Link to="/errors">
        {isPartial && "More than "}
        {countText(count)} dead {count === 1 ? "job" : "jobs"}
      </Link>{" "}
      in the last 24 hours
    </>
  );
  return [{ key: "dead", text }];
}

function approvalConcern(count: number): readonly Concern[] {
  if (count === 0) return [];
  const text = (
    <>
      <Link to="/approvals">
        {countText(count)} {count === 1 ? "approval" : "approvals"}
      </Link>{" "}
      {count === 1 ? "waits" : "wait"} for a decision
    </>
  );
  return [{ key: "approvals", text }];
}

function pausedRunsConcern(count: number): readonly Concern[] {
  if (count === 0) return [];
  const text = (
    <>
      <Link to="/runs" search={{ activity: "paused" }}>
        {countText(count)} {count === 1 ? "run" : "runs"}
      </Link>{" "}
      {count === 1 ? "is" : "are"} paused
    </>
  );
  return [{ key: "paused runs", text }];
}

function workerConcern(workerList: readonly Worker[]): readonly Concern[] {
  if (workerList.some(({ state }) => state === "active")) return [];
  const text = (
    <>
      <Link to="/cluster">No worker</Link> is connected: no job can start
    </>
  );
  return [{ key: "workers", text }];
}

/** A queue whose first job has waited for so long is behind. */
const LATE_MS = 5 * 60_000;
const REASON_MS = 30_000;

function queueConcerns(queueList: readonly Queue[]): readonly Concern[] {
  return queueList.flatMap(({ name, isPaused, oldestQueuedAt: at }): readonly Concern[] => {
    if (isPaused || at === null || serverNow() - Date.parse(at) < LATE_MS) return [];
    const text = (
      <>
        Queue{" "}
        <Link to="/queues/$name" params={{ name }}>
          {name}
        </Link>{" "}
        is behind: its oldest job came <Time at={at} />. <QueueReason name={name} />
      </>
    );
    return [{ key: `late ${name}`, text }];
  });
}

/** The first reason why a queue is behind. */
function QueueReason({ name }: { readonly name: string }) {
  const { data } = useQuery({ ...explanation("queues", name), refetchInterval: REASON_MS });
  const [hold] = data?.holds ?? [];
  return hold !== undefined && <HoldText held={{ queue: name }} hold={hold} />;
}

function scheduleConcerns(scheduleList: readonly Schedule[]): readonly Concern[] {
  return scheduleList
    .filter(({ failureCount }) => failureCount > 0)
    .map(({ name, failureCount }) => ({
      key: `schedule ${name}`,
      text: (
        <>
          Schedule{" "}
          <Link to="/schedules/$name" params={{ name }}>
            {name}
          </Link>{" "}
          fails: its last {failureCount === 1 ? "job" : `${failureCount} jobs`} died
        </>
      ),
    }));
}

function pauseConcerns(pauseList: readonly Pause[]): readonly Concern[] {
  return pauseList.map(({ kind, name, at, reason, until }) => ({
    key: `${kind} ${name}`,
    text: (
      <>
        The {kind} <Link to="/paused">{visibleText(name)}</Link> was paused <Time at={at} />
        {reason !== null && `: ${visibleText(reason)}`}
        {until !== null && (
          <>
            {" "}
            (goes on <Time at={until} />)
          </>
        )}
      </>
    ),
    action: <ResumeButton kind={kind} name={name} />,
  }));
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
    .filter(({ state, sdk }) => state === "active" && sdk !== "conductor")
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
      <div>
        <dt>Scheduled</dt>
        <dd>{sum(({ scheduledCount }) => scheduledCount)}</dd>
        <dd className={styles.beside}>start later</dd>
      </div>
    </dl>
  );
}
