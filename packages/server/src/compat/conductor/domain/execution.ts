/**
 * Shows runs that the interpreter does not run, and that so have no journal of tasks, as Conductor's executions. These are Baton's own
 * runs, and those that schema 0075 has translated into steps, for which `legacy/execution-reader.ts` adds the rest.
 */
import { readJson } from "../../../base/json/exact-json.ts";
import type { JobState } from "../../../engine/jobs/domain/job.ts";
import { DEFAULT_QUEUE, SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { AttemptView, JobView } from "../../../engine/jobs/domain/job-view.ts";
import type { RunSummary, RunView, StepWorkView } from "../../../workflows/runs/domain/run-view.ts";
import type { ConductorTask } from "./definition.ts";
import { CANCELLATIONS, TIMEOUTS } from "./failure.ts";
import { asObject, parseJson } from "./system-output.ts";
import { jobTaskId } from "./task-id.ts";

export type WorkflowStatus =
  | "RUNNING"
  | "PAUSED"
  | "COMPLETED"
  | "FAILED"
  | "TIMED_OUT"
  | "TERMINATED";

export function workflowStatus({ state, pause, error }: RunSummary): WorkflowStatus {
  switch (state) {
    case "running":
      return pause === undefined ? "RUNNING" : "PAUSED";
    case "succeeded":
      return "COMPLETED";
    case "failed":
      if (CANCELLATIONS.has(error?.code)) return "TERMINATED";
      return TIMEOUTS.has(error?.code) ? "TIMED_OUT" : "FAILED";
    case "cancelled":
      return "TERMINATED";
  }
}

export type TaskStatus =
  | "SCHEDULED"
  | "IN_PROGRESS"
  | "COMPLETED"
  | "COMPLETED_WITH_ERRORS"
  | "FAILED"
  | "FAILED_WITH_TERMINAL_ERROR"
  | "TIMED_OUT"
  | "SKIPPED"
  | "CANCELED";

const STATUS_OF_JOB = {
  waiting: "SCHEDULED",
  scheduled: "SCHEDULED",
  queued: "SCHEDULED",
  running: "IN_PROGRESS",
  succeeded: "COMPLETED",
  dead: "FAILED",
  cancelled: "CANCELED",
} as const satisfies Record<JobState, TaskStatus>;

/** All that is known of an execution. */
export interface ExecutionFacts {
  readonly run: RunView;
  /** Jobs and child runs of its steps, in the order in which they were made. */
  readonly work: readonly StepWorkView[];
  /** With payloads, by id. */
  readonly jobs: ReadonlyMap<string, JobView>;
  /** Of jobs that were tried more than once, by their ids. */
  readonly attempts: ReadonlyMap<string, readonly AttemptView[]>;
  readonly children: ReadonlyMap<string, RunView>;
  /** Tasks of child runs that are branches of dynamic forks, by the ids of these. */
  readonly branches: ReadonlyMap<string, readonly ExecutedTask[]>;
}

interface Times {
  readonly scheduledTime: number;
  readonly startTime: number;
  readonly endTime: number;
  readonly updateTime: number;
}

/** One attempt of a task. */
export interface Attempt extends Times {
  readonly taskId: string;
  readonly status: TaskStatus;
  readonly retryCount: number;
  readonly retried: boolean;
  readonly retriedTaskId?: string | undefined;
  readonly reasonForIncompletion?: string | undefined;
  readonly workerId?: string | undefined;
  readonly domain?: string | undefined;
  readonly subWorkflowId?: string | undefined;
}

export interface ExecutedTask extends Attempt {
  readonly taskType: string;
  readonly taskDefName: string;
  readonly referenceTaskName: string;
  readonly inputData: object;
  readonly outputData: object;
  readonly iteration: number;
  readonly loopOverTask: boolean;
  /** Its definition; absent where no definition of Conductor has it. */
  readonly workflowTask?: ConductorTask | undefined;
}

export interface ShownTask extends Omit<ExecutedTask, "workflowTask"> {
  readonly workflowTask: object | undefined;
}

export interface Execution {
  readonly tasks: readonly ExecutedTask[];
  readonly output: object;
}

/** What a job or a child run of a step came to. */
export interface Work {
  readonly attempts: readonly Attempt[];
  readonly task: string;
  readonly input: unknown;
  /** By attempt. */
  readonly outputs: readonly unknown[];
}

export function ofJob(job: JobView, attempts: readonly AttemptView[]): Work {
  const isWaiting = STATUS_OF_JOB[job.state] === "SCHEDULED";
  const now = isWaiting ? job.attempt + 1 : job.attempt;
  // A worker that only put it off did not end the task.
  const earlier = attempts.filter(
    ({ attempt, outcome }) => attempt < now && outcome !== undefined && outcome !== "snoozed",
  );
  const created = job.createdAt.getTime();
  const tried = earlier.map((one, index): Attempt => {
    const { attempt, outcome, error, worker, leasedAt, finishedAt } = one;
    const endTime = finishedAt?.getTime() ?? created;
    const isTimeout = outcome === "timed_out" || outcome === "lost";
    return {
      taskId: jobTaskId({ jobId: job.id, attempt }),
      status: isTimeout ? "TIMED_OUT" : statusOfError(error?.code),
      scheduledTime: created,
      startTime: leasedAt?.getTime() ?? created,
      endTime,
      updateTime: endTime,
      retryCount: index,
      retried: true,
      reasonForIncompletion: error?.message,
      workerId: worker,
    };
  });
  const domain = [DEFAULT_QUEUE, SYSTEM_QUEUE].includes(job.queue) ? undefined : job.queue;
  const startTime = isWaiting ? 0 : (job.startedAt?.getTime() ?? 0);
  const endTime = job.finishedAt?.getTime() ?? 0;
  const last: Attempt = {
    taskId: jobTaskId({ jobId: job.id, attempt: now }),
    status: job.state === "dead" ? statusOfError(job.error?.code) : STATUS_OF_JOB[job.state],
    scheduledTime: created,
    startTime,
    endTime,
    updateTime: Math.max(startTime, endTime),
    retryCount: tried.length,
    retried: false,
    retriedTaskId: tried.at(-1)?.taskId,
    reasonForIncompletion:
      job.state === "succeeded" || job.error?.code === "IN_PROGRESS"
        ? undefined
        : job.error?.message,
    workerId: isWaiting ? undefined : job.worker,
    domain,
  };
  const isError = job.state === "dead" || job.error?.code === "IN_PROGRESS";
  const result = job.result ?? (isError ? job.error?.stack : job.progress);
  return {
    attempts: [...tried, last],
    task: job.task,
    input: readJson(job.input ?? "{}"),
    outputs: [...earlier.map(({ error }) => parseJson(error?.stack)), parseJson(result)],
  };
}

/** The latest attempt of a job that a worker polls, as far as the job alone tells. */
export function taskOfJob(job: JobView): ExecutedTask {
  const [task] = tasksOfJob(job, [], job.step?.name ?? job.task);
  if (task === undefined) throw new Error(`job ${job.id} has no attempt`);
  return task;
}

function tasksOfJob(job: JobView, attempts: readonly AttemptView[], name: string): ExecutedTask[] {
  const work = ofJob(job, attempts);
  return work.attempts.map((attempt, index) => ({
    ...attempt,
    taskType: job.task,
    taskDefName: job.task,
    referenceTaskName: name,
    inputData: asObject(work.input),
    outputData: asObject(work.outputs[index]),
    iteration: 0,
    loopOverTask: false,
  }));
}

export function statusOfError(code: string | undefined): TaskStatus {
  if (code === "FAILED_WITH_TERMINAL_ERROR") return code;
  if (CANCELLATIONS.has(code)) return "CANCELED";
  return TIMEOUTS.has(code) ? "TIMED_OUT" : "FAILED";
}

/** Of a workflow that was not Conductor's: its jobs. */
export function plainTasks({ run, jobs, attempts }: ExecutionFacts): readonly ExecutedTask[] {
  return run.steps.flatMap((step) => {
    const job = jobs.get(step.jobId ?? "");
    return job === undefined ? [] : tasksOfJob(job, attempts.get(job.id) ?? [], step.name);
  });
}

export function outputOf({ output }: Partial<Pick<RunView, "output">>): object {
  return output === undefined ? {} : asObject(readJson(output));
}
