/** The one implementation of {@link Operations}: checks what came, calls the engine or the store, tells who must know. */
import { setTimeout as sleep } from "node:timers/promises";

import type { HoldReader } from "../dispatch/hold-reader.ts";
import type { Lanes } from "../dispatch/lanes.ts";
import type { InputCheck } from "../dispatch/input-check.ts";
import type { RunStarts } from "../dispatch/run-starts.ts";
import type { Submissions } from "../dispatch/submit.ts";
import type { WorkflowLookup } from "../dispatch/workflow-lookup.ts";
import type { Watchers } from "../dispatch/watchers.ts";
import type { WorkerDoor } from "../dispatch/worker-door.ts";
import {
  checkDefinition,
  checkFilter,
  checkName,
  checkWorkName,
  checkReason,
} from "../domain/check-spec.ts";
import { encodeCursor } from "../domain/cursor.ts";
import { cutText } from "../domain/cut-text.ts";
import { isFinal } from "../domain/job.ts";
import { isUuid, jobIdTimeMs } from "../domain/job-id.ts";
import {
  ATTEMPT_LIST_MAX,
  LIST_LIMIT_DEFAULT,
  LIST_LIMIT_MAX,
  LOG_LIST_LIMIT_DEFAULT,
  LOG_LIST_LIMIT_MAX,
  READ_MS_MAX,
  TASKS_MAX,
} from "../domain/limits.ts";
import { historyStepMs } from "../domain/history-step.ts";
import type { Send } from "../domain/notification.ts";
import type { Scope } from "../domain/scope.ts";
import type {
  ErrorGroups,
  JobCounts,
  JobFilter,
  JobView,
  Page,
  QueueView,
  TaskDefinition,
} from "../domain/views.ts";
import { AppError, jobNotFound } from "../errors.ts";
import type { JobSpans } from "../dispatch/job-spans.ts";
import type { SubmitResult } from "../domain/job-spec.ts";
import { repairRun } from "../operations/change-runs.ts";
import type { RunParts } from "../operations/run-parts.ts";
import type { ScheduleParts } from "../operations/advance-schedules.ts";
import { limitRedrivenBy } from "../dispatch/apply-limits.ts";
import { cancelJob, cancelJobs, redriveJob, redriveJobs } from "../operations/change-jobs.ts";
import type { Effects } from "../operations/effects.ts";
import type { JobOwners } from "../operations/job-owner.ts";
import { isStatementTimeout, type Database } from "../store/db.ts";
import { eventLatest } from "../store/event.ts";
import { errorGroups, jobCount } from "../store/job-count.ts";
import {
  attemptList,
  finishedJobBelow,
  historyOf,
  isRareTag,
  jobCounts,
  jobGet,
  jobSpecGet,
  jobStep,
  jobList,
  logList,
} from "../store/job-read.ts";
import { jobMinuteList } from "../store/job-minute.ts";
import * as laneStore from "../store/lane.ts";
import { namespaceList } from "../store/namespace.ts";
import { jobOwner } from "../store/job-change.ts";
import { ownerOf } from "../store/owner.ts";
import { withConflictRetry, withRetry } from "../store/retry.ts";
import { writeCheck } from "../store/server.ts";
import { workerList } from "../store/worker.ts";
import { bulkChangeOperations } from "./bulk-change-operations.ts";
import { clusterOperations } from "./cluster-operations.ts";
import { channelOperations } from "./create-channel-operations.ts";
import { approvalOperations } from "./approval-operations.ts";
import { auditOperations } from "./create-audit-operations.ts";
import { accessOperations } from "./create-access-operations.ts";
import { explainOperations } from "./explain-operations.ts";
import { holdOperations } from "./hold-operations.ts";
import { scheduleOperations } from "./create-schedule-operations.ts";
import { limitOperations } from "./limit-operations.ts";
import { recordOperations } from "./record-operations.ts";
import { recoveryOperations, withRequestId } from "./recovery-operations.ts";
import { secretOperations } from "./secret-operations.ts";
import { endPause } from "../operations/change-pauses.ts";
import type { SecretKeys } from "../operations/secrets.ts";
import { workflowOperations } from "./create-workflow-operations.ts";
import type { Identities } from "./identities.ts";
import type { Quotas } from "./quotas.ts";
import type { Operations } from "./operations.ts";
import { checkLimit, page, positionOf, refuse } from "./pages.ts";
import { searchJobs } from "./search-jobs.ts";
import { SharedReads } from "./shared-reads.ts";
import { Summaries } from "./summaries.ts";

export interface OperationsParts {
  /** Absent: nothing is traced. */
  readonly spans?: JobSpans | undefined;
  readonly db: Database;
  /** For lists and looks, with a bound on how long a statement takes. */
  readonly reads: Database;
  readonly submissions: Submissions;
  readonly lanes: Lanes;
  readonly watchers: Watchers;
  readonly holds: HoldReader;
  readonly workerDoor: Pick<WorkerDoor, "connect">;
  readonly owners: JobOwners;
  readonly schedules: ScheduleParts;
  /** Sends messages through channels. */
  readonly send: Send;
  readonly runs: RunParts;
  readonly runInputs: InputCheck;
  readonly runStarts: RunStarts;
  readonly workflowLookup: WorkflowLookup;
  /** How long idempotency keys are kept. */
  readonly idempotencyMs: number;
  readonly identities: Identities;
  readonly quotas: Quotas;
  readonly secretKeys?: SecretKeys | undefined;
  readonly announce: (effects: Effects) => void;
  readonly isStopping: () => boolean;
}

/** A database that takes longer than this to say anything is not one to send jobs to. */
const READY_MS_MAX = 2_000;

/** Counts for people end here: exact below, "at least" from here on. */
const COUNT_MAX = 10_000;

/** Rows of each table that a count for programs looks at: up to seconds of PostgreSQL's time. */
const EXACT_COUNT_MAX = 1_000_000;

/** With fewer finished jobs, those of a tag are looked up and sorted; with more, the latest of all are searched. */
const TAGGED_JOBS_MAX = 20_000;

/** Finished jobs that a count for screens looks at: a tenth of a second. */
const QUICK_COUNT_JOBS = 100_000;

/** Dead jobs whose errors are grouped. */
const GROUPED_JOBS_MAX = 100_000;

/** @returns the operations as they are in a scope, which checks nothing: the entrance does */
export function createOperations(parts: OperationsParts): (scope: Scope) => Operations {
  const { reads } = parts;
  const summaries = new Summaries((namespaceId) =>
    withRetry(reads, async () => {
      const [sequence, queues] = await Promise.all([
        eventLatest(reads),
        laneStore.queueList(reads, namespaceId, COUNT_MAX),
      ]);
      return { sequence, queues };
    }),
  );
  const sharedReads = {
    jobs: new SharedReads<Page<JobView>>(),
    errors: new SharedReads<ErrorGroups>(),
  };
  return (scope) => operationsIn(scope, parts, summaries, sharedReads);
}

interface SharedLists {
  readonly jobs: SharedReads<Page<JobView>>;
  readonly errors: SharedReads<ErrorGroups>;
}

function operationsIn(
  scope: Scope,
  parts: OperationsParts,
  summaries: Summaries,
  sharedReads: SharedLists,
): Operations {
  const { namespaceId } = scope;
  const { db, reads, lanes, watchers, holds, owners, announce } = parts;
  const read = <Result>(work: () => Promise<Result>): Promise<Result> =>
    withRetry(reads, work).catch((error: unknown) => {
      throw isStatementTimeout(error) ? queryTimedOut() : error;
    });

  const requireJob = async (jobId: string): Promise<JobView> => {
    checkJobId(jobId);
    const job = await withRetry(db, () => jobGet(db, namespaceId, jobId));
    if (job === undefined) throw jobNotFound(jobId);
    return job;
  };
  const queueGet = async (name: string): Promise<QueueView> => {
    const [queue] = await withRetry(db, () =>
      laneStore.queueList(db, namespaceId, COUNT_MAX, name),
    );
    if (queue === undefined) throw queueNotFound(name);
    return queue;
  };

  const taskGet = async (name: string): Promise<TaskDefinition> => {
    if (checkWorkName("task", name) !== undefined) throw taskNotFound(name);
    const [task] = await read(() => laneStore.taskList(reads, namespaceId, 1, [name]));
    if (task === undefined) throw taskNotFound(name);
    return task;
  };

  const workflows = workflowOperations(scope, parts);
  const schedules = scheduleOperations(scope, parts);
  const countExactly = (filter: JobFilter): Promise<JobCounts> =>
    read(() => jobCount(reads, namespaceId, filter, { most: EXACT_COUNT_MAX }));
  /** Exact, except in a long history. */
  const countQuickly = async (filter: JobFilter): Promise<JobCounts> => {
    if (!wantsHistory(filter)) return countExactly(filter);
    const [found, older] = await Promise.all([
      read(() =>
        jobCount(reads, namespaceId, filter, { most: COUNT_MAX, latest: QUICK_COUNT_JOBS }),
      ),
      read(() => finishedJobBelow(reads, namespaceId, undefined, QUICK_COUNT_JOBS)),
    ]);
    return { ...found, isPartial: found.isPartial || older !== undefined };
  };
  const ownHolds = holdOperations(scope, { ...parts, taskGet, schedules, workflows });
  return {
    ...schedules,
    ...ownHolds,
    ...explainOperations(scope, { reads, holds, requireJob, requireQueue: queueGet, workflows }),
    ...bulkChangeOperations(scope, { ...parts, count: countQuickly }),
    ...channelOperations(scope, parts),
    ...workflows,
    ...approvalOperations(scope, { ...parts, workflows }),
    ...accessOperations(scope, parts),
    ...auditOperations(scope, parts),
    jobGet: async (jobId) => {
      const job = await holds.explainOne(namespaceId, await requireJob(jobId));
      const { runId } = job;
      if (runId === undefined) return job;
      const step = await withRetry(db, () => jobStep(db, jobId, runId));
      return { ...job, step: step && { name: step.name, branch: step.branch ?? undefined } };
    },
    jobSpecGet: async (jobId) => {
      checkJobId(jobId);
      const spec = await withRetry(db, () => jobSpecGet(db, namespaceId, jobId));
      if (spec === undefined) throw jobNotFound(jobId);
      return spec;
    },
    ...secretOperations(scope, parts),
    ...limitOperations(scope, parts),
    ...recordOperations(scope, parts),
    ...recoveryOperations(db, namespaceId),
    submit: async (specs, unread, requestId) => {
      const submit = (traced = specs): Promise<readonly SubmitResult[]> =>
        parts.submissions.submit(scope, traced, unread, requestId);
      const results = await withRequestId(db, { namespaceId, requestId }, () =>
        parts.quotas.submit(
          namespaceId,
          specs.length,
          () => parts.spans?.submit(specs, submit) ?? submit(),
        ),
      );
      return holds.warn(namespaceId, specs, results);
    },
    attemptList: async (jobId) => {
      checkJobId(jobId);
      const attempts = await withRetry(db, () =>
        attemptList(db, namespaceId, jobId, ATTEMPT_LIST_MAX),
      );
      if (attempts.length === 0) await requireJob(jobId);
      return attempts;
    },
    jobList: async ({
      filter = {},
      limit = LIST_LIMIT_DEFAULT,
      cursor,
      includePayloads = false,
      searchMs,
      shared,
    }) => {
      checkLimit(limit, LIST_LIMIT_MAX);
      refuse(checkFilter(filter));
      return sharedReads.jobs.read(namespaceId, shared, async () => {
        const list = ["jobs", withoutInstants(filter)];
        const { tag } = filter;
        const isLookedUp =
          tag !== undefined &&
          wantsHistory(filter) &&
          (await read(() => isRareTag(reads, tag, TAGGED_JOBS_MAX)));
        const { items, stoppedAt } = await searchJobs({
          limit: limit + 1,
          before: positionOf(list, cursor),
          createdAfter: filter.createdAfter,
          searchMs,
          find: ({ before: beforeId, downTo: downToId }, most) =>
            read(() =>
              jobList(reads, namespaceId, {
                filter,
                limit: most,
                beforeId,
                downToId,
                includePayloads,
                isTagRare: isLookedUp,
              }),
            ),
          idBelow: async (before, count) =>
            wantsHistory(filter) && !isLookedUp
              ? read(() =>
                  finishedJobBelow(reads, namespaceId, before, count, historyOf(filter.states)),
                )
              : undefined,
        });
        const jobPage =
          stoppedAt === undefined
            ? page(list, items, limit, (job) => job.id)
            : {
                items,
                nextCursor: encodeCursor(list, stoppedAt),
                searchedBackTo: new Date(jobIdTimeMs(stoppedAt)),
              };
        return { ...jobPage, items: await holds.explain(namespaceId, jobPage.items) };
      });
    },
    jobCount: async (filter, { isQuick = false } = {}) => {
      refuse(checkFilter(filter));
      return isQuick ? countQuickly(filter) : countExactly(filter);
    },
    errorList: async (filter, limit = LIST_LIMIT_DEFAULT, shared) => {
      checkLimit(limit, LIST_LIMIT_MAX);
      refuse(checkFilter(filter));
      return sharedReads.errors.read(namespaceId, shared, () =>
        read(() => errorGroups(reads, namespaceId, filter, { limit, most: GROUPED_JOBS_MAX })),
      );
    },
    logList: async ({ jobId, attempt = 0, limit = LOG_LIST_LIMIT_DEFAULT, cursor }) => {
      checkLimit(limit, LOG_LIST_LIMIT_MAX);
      checkJobId(jobId);
      const list = ["logs", jobId, attempt];
      const afterNumber = Number(positionOf(list, cursor) ?? 0);
      const lines = await read(() =>
        logList(db, namespaceId, { jobId, attempt, afterNumber, limit: limit + 1 }),
      );
      if (lines.length === 0) await requireJob(jobId);
      return page(list, lines, limit, (line) => String(line.number));
    },
    cancel: async (jobId, reason) => {
      checkJobId(jobId);
      refuse(checkReason(reason));
      const result = await withRetry(db, (isRepeat) =>
        cancelJob(db, owners, namespaceId, jobId, reason, isRepeat),
      );
      announce(result.effects);
      return { state: result.requestedIds.length > 0 ? "running" : "cancelled" };
    },
    cancelMany: async (filter, limit, reason) => {
      refuse(checkFilter(filter));
      refuse(checkReason(reason));
      const result = await withConflictRetry(db, () =>
        cancelJobs(db, owners, namespaceId, filter, limit, reason),
      );
      announce(result.effects);
      return {
        cancelledCount: result.cancelledIds.length,
        requestedCount: result.requestedIds.length,
        hasMore: result.hasMore,
      };
    },
    redrive: async (jobId) => {
      const job = await requireJob(jobId);
      const owner = await withRetry(db, async () => (await jobOwner(db, jobId)).map(ownerOf)[0]);
      if (owner?.kind === "run" && job.state === "dead") {
        // Its step starts a new job.
        const redriven = { kind: "redriven", step: owner.step, branch: owner.branch } as const;
        return announce(
          await withConflictRetry(db, () =>
            repairRun(db, parts.runs, namespaceId, owner.id, () => redriven),
          ),
        );
      }
      const laneIds = await withConflictRetry(db, () =>
        redriveJob(db, limitRedrivenBy(lanes), namespaceId, jobId, scope.caller.tasks),
      );
      announce({ queuedLaneIds: laneIds, changedJobIds: [jobId] });
    },
    redriveMany: async (filter, limit) => {
      refuse(checkFilter(filter));
      const { laneIds, hasMore } = await withConflictRetry(db, () =>
        redriveJobs(db, limitRedrivenBy(lanes), namespaceId, filter, limit),
      );
      watchers.hintEvents();
      announce({ queuedLaneIds: [...new Set(laneIds)] });
      return { redrivenCount: laneIds.length, hasMore };
    },
    watchJob: (jobId, signal) => {
      checkJobId(jobId);
      return watchers.watchJob(scope, jobId, signal);
    },
    watchEvents: (filter, afterSequence, signal) => {
      refuse(checkFilter(filter));
      return watchers.watchEvents(scope, filter, afterSequence, signal);
    },
    jobHistory: async (after, of) => {
      const stepMs = historyStepMs(Date.now() - after.getTime());
      return {
        stepMs,
        items: await read(() => jobMinuteList(reads, namespaceId, { after, stepMs, of })),
      };
    },
    watchSummary: (signal) => summaries.watch(namespaceId, signal),
    queueList: () => read(() => laneStore.queueList(reads, namespaceId, COUNT_MAX)),
    queuePause: async (name, reason) => {
      await ownHolds.holdSet({ kind: "queue", name }, { reason });
      return queueGet(name);
    },
    queueResume: async (name) => {
      // PostgreSQL takes no NUL in a text, not even to find nothing.
      if (checkName("queue", name) !== undefined) throw queueNotFound(name);
      const queue = { kind: "queue", name } as const;
      const { effects } = await withRetry(db, () => endPause(db, namespaceId, queue));
      announce(effects);
      return queueGet(name);
    },
    taskList: () => read(() => laneStore.taskList(reads, namespaceId, TASKS_MAX)),
    taskGet,
    taskPut: async (definition) => {
      const { name } = definition;
      await withRetry(db, () => checkTask(db, namespaceId, definition));
      announce(await withRetry(db, () => lanes.limits.define(namespaceId, [definition])));
      await withRetry(db, () => laneStore.taskPut(db, namespaceId, [definition]));
      await withRetry(db, () => lanes.refreshTasks(namespaceId, [name]));
      announce({ changedTasks: [{ namespaceId, names: [name] }] });
      return lanes.task(namespaceId, name) ?? definition;
    },
    workerList: () => read(() => workerList(reads, namespaceId)),
    workerConnect: (...given) => parts.workerDoor.connect(scope, ...given),
    namespaceList: async () =>
      (await read(() => namespaceList(reads))).filter(
        ({ name }) => scope.caller.namespaces?.has(name) ?? true,
      ),
    ...clusterOperations(namespaceId, parts),
    jobCounts: () => read(() => jobCounts(reads, namespaceId, COUNT_MAX)),
    isReady: async () => {
      if (parts.isStopping()) return false;
      const answer = writeCheck(db).then(
        () => true,
        () => false,
      );
      return Promise.race([answer, sleep(READY_MS_MAX, false, { ref: false })]);
    },
  };
}

/** Whether a filter makes PostgreSQL look through the history. */
function wantsHistory({ states = [], jobIds, idPrefix }: JobFilter): boolean {
  return (
    jobIds === undefined && idPrefix === undefined && (states.length === 0 || states.some(isFinal))
  );
}

/** The instants of ages move on from page to page. They only bound a list; a position in it stays right. */
function withoutInstants(filter: JobFilter): JobFilter {
  return {
    ...filter,
    createdAfter: undefined,
    createdBefore: undefined,
    finishedAfter: undefined,
    finishedBefore: undefined,
  };
}

function checkJobId(jobId: string): void {
  if (isUuid(jobId)) return;
  throw new AppError(
    "invalid_argument",
    `job id must be a UUID, got ${JSON.stringify(cutText(jobId, 80))}`,
  );
}

async function checkTask(
  db: Database,
  namespaceId: number,
  definition: TaskDefinition,
): Promise<void> {
  refuse(checkWorkName("task", definition.name) ?? checkDefinition(definition));
  const [known] = await laneStore.taskList(db, namespaceId, 1, [definition.name]);
  const { tasks } = await laneStore.nameCounts(db, namespaceId);
  if (known === undefined && tasks >= TASKS_MAX) {
    throw new AppError(
      "resource_exhausted",
      `Cannot create task ${JSON.stringify(definition.name)}: the limit is ${TASKS_MAX} tasks.`,
    );
  }
}

function queryTimedOut(): AppError {
  return new AppError(
    "query_timed_out",
    `The query took longer than ${READ_MS_MAX} ms. Use a narrower filter (state, queue, task or time), or try again later.`,
  );
}

function taskNotFound(name: string): AppError {
  return new AppError("task_not_found", `Task ${JSON.stringify(cutText(name, 200))} not found.`);
}

function queueNotFound(name: string): AppError {
  return new AppError("queue_not_found", `Queue ${JSON.stringify(cutText(name, 200))} not found.`);
}
