/**
 * Keeps callers of some tasks to these. Each operation that they may call stands here; every other one, also of those that
 * come later, is refused.
 */
import type { BulkChangeView } from "../domain/bulk-change.ts";
import type { Caller } from "../domain/scope.ts";
import type { JobFilter, JobView } from "../domain/views.ts";
import { AppError, jobNotFound } from "../errors.ts";
import { bulkChangeNotFound } from "./bulk-change-operations.ts";
import type { Operations } from "./operations.ts";

/** The operations that know how to keep to some tasks. */
export function withinTasks(
  operations: Operations,
  { name: caller }: Caller,
  tasks: ReadonlySet<string>,
): Partial<Operations> {
  const requireTask = (task: string): void => {
    if (!tasks.has(task)) throw otherTask(caller, task, tasks);
  };
  /** A filter of one task that is the caller's. */
  const within = (filter: JobFilter = {}): JobFilter => {
    const [only, another] = tasks;
    const task = filter.task ?? (another === undefined ? only : undefined);
    if (task === undefined) {
      throw new AppError(
        "invalid_argument",
        `task is required, because ${JSON.stringify(caller)} is restricted to ${listOf(tasks)}`,
        { field: "task" },
      );
    }
    requireTask(task);
    return { ...filter, task };
  };
  const requireJob = async (jobId: string): Promise<JobView> => {
    const job = await operations.jobGet(jobId);
    if (!tasks.has(job.task)) throw jobNotFound(jobId);
    return job;
  };
  const isOwn = ({ filter }: BulkChangeView): boolean =>
    filter.task !== undefined && tasks.has(filter.task);
  const requireBulk = async (id: string): Promise<BulkChangeView> => {
    const change = await operations.bulkGet(id);
    if (!isOwn(change)) throw bulkChangeNotFound(id);
    return change;
  };

  return {
    isReady: () => operations.isReady(),
    whoAmI: () => operations.whoAmI(),
    sessionOpen: (durationMs) => operations.sessionOpen(durationMs),
    sessionEnd: () => operations.sessionEnd(),
    submit: async (specs, ...given) => {
      for (const { task } of specs) requireTask(task);
      return operations.submit(specs, ...given);
    },
    // Only the caller that made a request knows its id.
    submitRecover: (requestId) => operations.submitRecover(requestId),
    jobGet: requireJob,
    jobSpecGet: async (jobId) => {
      await requireJob(jobId);
      return operations.jobSpecGet(jobId);
    },
    jobExplain: async (jobId) => {
      await requireJob(jobId);
      return operations.jobExplain(jobId);
    },
    attemptList: async (jobId) => {
      await requireJob(jobId);
      return operations.attemptList(jobId);
    },
    cancel: async (jobId, reason) => {
      await requireJob(jobId);
      return operations.cancel(jobId, reason);
    },
    redrive: async (jobId) => {
      await requireJob(jobId);
      return operations.redrive(jobId);
    },
    logList: async (options) => {
      await requireJob(options.jobId);
      return operations.logList(options);
    },
    watchJob: async function* (jobId, signal) {
      await requireJob(jobId);
      yield* operations.watchJob(jobId, signal);
    },
    jobList: async (options) => operations.jobList({ ...options, filter: within(options.filter) }),
    jobCount: async (filter) => operations.jobCount(within(filter)),
    errorList: async (filter, limit) => operations.errorList(within(filter), limit),
    cancelMany: async (filter, ...given) => operations.cancelMany(within(filter), ...given),
    redriveMany: async (filter, limit) => operations.redriveMany(within(filter), limit),
    bulkCancel: async (filter, ...given) => operations.bulkCancel(within(filter), ...given),
    bulkRedrive: async (filter, ...given) => operations.bulkRedrive(within(filter), ...given),
    bulkList: async () => (await operations.bulkList()).filter(isOwn),
    bulkGet: requireBulk,
    bulkStop: async (id) => {
      await requireBulk(id);
      return operations.bulkStop(id);
    },
    watchEvents: (filter, ...given) => operations.watchEvents(within(filter), ...given),
    taskGet: async (task) => {
      requireTask(task);
      return operations.taskGet(task);
    },
    taskList: async () => (await operations.taskList()).filter(({ name }) => tasks.has(name)),
    taskPut: async (definition) => {
      requireTask(definition.name);
      return operations.taskPut(definition);
    },
    // Asked only for jobs that the caller's worker has.
    stepPlaces: (jobs) => operations.stepPlaces(jobs),
    workerConnect: async (hello, ...given) => {
      for (const { name } of hello.tasks) requireTask(name);
      return operations.workerConnect(hello, ...given);
    },
  };
}

function otherTask(caller: string, task: string, tasks: ReadonlySet<string>): AppError {
  return new AppError(
    "permission_denied",
    `${JSON.stringify(caller)} is restricted to ${listOf(tasks)}, got ${JSON.stringify(task.slice(0, 200))}.`,
    { tasks: [...tasks] },
  );
}

function listOf(tasks: ReadonlySet<string>): string {
  return `the tasks ${[...tasks].map((task) => JSON.stringify(task)).join(", ")}`;
}
