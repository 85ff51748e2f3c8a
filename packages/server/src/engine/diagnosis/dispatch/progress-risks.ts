/**
 * The sources that judge jobs by their symptoms. They do not ask why a job does not move, so they also find causes that no rule knows.
 * Queued jobs are judged in lane-risks.ts.
 */
import { FUNCTION_TASK_PREFIX } from "../../jobs/domain/job.ts";
import type { RiskSource } from "../../risks/dispatch/risk-reader.ts";
import { Sweep } from "../../risks/dispatch/sweep.ts";
import { GROUPS_MAX, type Found } from "../../risks/domain/risk-list.ts";
import { STALLED_MS_MIN } from "../../risks/domain/risks.ts";
import type { Workers } from "../../workers/dispatch/workers.ts";
import { keepsFailing, keepsSnoozing } from "../domain/returned-jobs.ts";
import { prefetchCause, STALL_CAUSES } from "../domain/stall-causes.ts";
import { returnedCounts, returnedLanes } from "../store/returned-job.ts";
import {
  attemptsLong,
  jobsHeldWithoutPause,
  jobIdsAfter,
  jobsOverdue,
  jobsUntracked,
  keysAwaited,
  keysStalled,
  type LongAttempt,
  type StalledRow,
} from "../store/stalled-job.ts";

/** An attempt without a timeout is listed when it has sent no heartbeat for this long. */
const SILENT_MS_MIN = 24 * 3_600_000;
const KEYS_PER_READ = 2_000;
const JOBS_PER_READ = 2_000;

export function progressRisks(workers: Workers): readonly RiskSource[] {
  return [RETURNING_JOBS, stalledJobs(workers), untrackedJobs(), stalledKeys()];
}

const RETURNING_JOBS: RiskSource = {
  kinds: ["jobs_failing", "jobs_snoozing"],
  find: async (db, query) => {
    const all = await returnedLanes(db, query);
    const failing = all.filter(keepsFailing).slice(0, GROUPS_MAX);
    const snoozing = all.filter(keepsSnoozing).slice(0, GROUPS_MAX);
    const listed = [...new Set([...failing, ...snoozing])];
    if (listed.length === 0) return [];
    const counts = new Map((await returnedCounts(db, listed)).map((one) => [one.laneId, one]));
    return byTask(
      listed.flatMap((lane): readonly Found[] => {
        const {
          failingCount = 0,
          snoozingCount = 0,
          isCountExact,
          error,
        } = counts.get(lane.laneId) ?? {};
        const own = { namespace: lane.namespace, ...namesOf(lane.task), isCountExact };
        const ofFailures = {
          kind: "jobs_failing",
          count: failingCount,
          detail: error ?? undefined,
        } as const;
        const ofSnoozes = { kind: "jobs_snoozing", count: snoozingCount } as const;
        return [
          ...(failing.includes(lane)
            ? [{ ...own, ...ofFailures, jobId: lane.failingId, since: lane.failingSince }]
            : []),
          ...(snoozing.includes(lane)
            ? [{ ...own, ...ofSnoozes, jobId: lane.snoozingId, since: lane.snoozingSince }]
            : []),
        ].filter(({ count }) => count > 0);
      }),
    );
  },
};

/** A task can have several lanes, which become one subject. The oldest lane comes first, and its fields win. */
function byTask(found: readonly Found[]): readonly Found[] {
  const subjects = new Map<string, Found>();
  for (const one of found) {
    const key = JSON.stringify([one.kind, one.namespace, one.task]);
    const first = subjects.get(key);
    // Each lane has counted the retrying jobs of the whole task.
    const count = (one.kind === "jobs_failing" ? 0 : (first?.count ?? 0)) + (one.count ?? 1);
    const isCountExact = first?.isCountExact !== false && one.isCountExact !== false;
    subjects.set(key, { ...one, ...first, count, isCountExact });
  }
  return [...subjects.values()];
}

/** The jobs that run a durable function are shown under the function's name. */
function namesOf(task: string): Pick<Found, "name" | "task" | "workflow"> {
  if (!task.startsWith(FUNCTION_TASK_PREFIX)) return { name: task, task };
  const workflow = task.slice(FUNCTION_TASK_PREFIX.length);
  return { name: workflow, task, workflow };
}

function stalledJobs(workers: Workers): RiskSource {
  const problemOf = (attempt: LongAttempt): string | undefined => {
    const { runningMs, silentMs, taskOptions: task } = attempt;
    const timeoutMs = attempt.timeoutMs ?? task?.attemptTimeoutMs ?? workers.defaultTimeoutMs;
    if (timeoutMs === 0) return silentMs > SILENT_MS_MIN ? STALL_CAUSES.silent : undefined;
    const graceMs = attempt.cancelGraceMs ?? task?.cancelGraceMs ?? 0;
    return runningMs > timeoutMs + graceMs + STALLED_MS_MIN ? STALL_CAUSES.timedOut : undefined;
  };
  return {
    kinds: ["jobs_stalled"],
    explains: ["job"],
    find: async (db, query) => {
      const attempts = await attemptsLong(db, query);
      const stalled = [
        ...(await jobsOverdue(db, query)).map((row) => stalledJob(row, STALL_CAUSES.overdue)),
        ...(await jobsHeldWithoutPause(db, query)).map((row) =>
          stalledJob(row, STALL_CAUSES.heldWithoutPause),
        ),
        ...behindPrefetch(attempts),
      ];
      for (const attempt of attempts) {
        const message = problemOf(attempt);
        if (message !== undefined) stalled.push(stalledJob(attempt, message));
      }
      return stalled;
    },
  };
}

/**
 * A prefetched job counts as running, so no other source sees it wait. If a worker has had more jobs for minutes than it has slots, some
 * of them wait behind handlers that do not end. The subject is the worker's oldest job, which is one of those handlers.
 */
function behindPrefetch(attempts: readonly LongAttempt[]): readonly Found[] {
  const ofHandlers = attempts.filter(({ task }) => !task.startsWith(FUNCTION_TASK_PREFIX));
  return [...Map.groupBy(ofHandlers, ({ workerId }) => workerId).values()].flatMap((own) => {
    const [row] = own;
    const callCount = new Set(own.map(({ callId }) => callId)).size;
    const waitingCount = callCount - (row?.workerSlots ?? Infinity);
    if (row === undefined || waitingCount <= 0) return [];
    return stalledJob(row, prefetchCause(row.worker, waitingCount));
  });
}

function stalledJob(
  { namespace, jobId, runId, task, queue, since }: StalledRow,
  message: string,
): Found {
  return {
    kind: "jobs_stalled",
    ...{ namespace, jobId, runId: runId ?? undefined, task, queue, since, message },
    name: `${namesOf(task).name} ${jobId}`,
  };
}

/** The other sources find jobs through the same indexes as the loops do. A job that has dropped out of all of them needs a sweep. */
function untrackedJobs(): RiskSource {
  const sweep = new Sweep(JOBS_PER_READ);
  return {
    kinds: ["jobs_stalled"],
    find: (db, query) =>
      sweep.next(query, {
        page: (after, most) => jobIdsAfter(db, after, most),
        examine: async (ids) =>
          new Map(
            (await jobsUntracked(db, query, ids)).map((row) => [
              row.jobId,
              stalledJob(row, STALL_CAUSES.damaged),
            ]),
          ),
      }),
  };
}

function stalledKeys(): RiskSource {
  const sweep = new Sweep(KEYS_PER_READ);
  return {
    kinds: ["key_stalled"],
    find: (db, query) =>
      sweep.next(query, {
        page: (after, most) => keysAwaited(db, after, most),
        examine: async (keys) =>
          new Map(
            (await keysStalled(db, query, keys)).map(({ id, runId, ...row }): [string, Found] => [
              id,
              {
                kind: "key_stalled",
                ...row,
                runId: runId ?? undefined,
                name: row.limit,
                message: `Job ${row.jobId} waits first.`,
              },
            ]),
          ),
      }),
  };
}
