/** A task as Conductor's clients read it. */
import type { JobProgress } from "../../../workflows/interpreters/domain/interpreter.ts";
import type { ShownTask } from "../domain/execution.ts";
import { memberOf } from "../domain/references.ts";
import { pollsOf, reportedReason, reportedSeconds, type Polls } from "../domain/reported.ts";
import { SHOWN_TASK_DEFAULTS } from "../domain/shown-definition.ts";
import { entryTaskId } from "../domain/task-id.ts";
import { hasEnded, isFork, iterationOf, shownReference, type Task } from "./task.ts";

export interface TaskFacts {
  readonly run: {
    readonly id: string;
    readonly workflow: string;
    readonly correlationId?: string | undefined;
  };
  readonly job: JobProgress | undefined;
  readonly input: object;
  readonly output: object;
  readonly workflowTask: object;
  readonly taskDefinition: object | undefined;
}

/** Workers poll for this. */
export function shownType({ type, name, path }: Pick<Task, "type" | "name" | "path">): string {
  const isNamed = ["SIMPLE", "DYNAMIC", "USER_DEFINED"].includes(type) || path.length === 0;
  if (isNamed) return name;
  return isFork(type) ? "FORK" : type;
}

export function showTask(task: Task, facts: TaskFacts): ShownTask {
  const { run, job, taskDefinition } = facts;
  const isLeased =
    job !== undefined &&
    job.state !== "scheduled" &&
    job.state !== "queued" &&
    job.state !== "waiting";
  const postponed = job?.error?.code === "IN_PROGRESS" && !hasEnded(task) ? job.error : undefined;
  const { count: pollCount, firstMs: startTime, workerId } = pollsOfTask(task, job);
  const iteration = task.iteration ?? iterationOf(task.path);
  const { retryOf, scheduledMs, endMs = 0 } = task;
  const waitSeconds = postponed === undefined ? task.callbackSeconds : reportedSeconds(postponed);
  const named = memberOf(facts.output, ["subWorkflowId"]);
  const shown = {
    ...SHOWN_TASK_DEFAULTS,
    taskType: shownType(task),
    status: isLeased && !hasEnded(task) ? "IN_PROGRESS" : task.status,
    inputData: facts.input,
    referenceTaskName: shownReference(task),
    retryCount: task.retryCount,
    seq: task.seq,
    correlationId: run.correlationId,
    pollCount,
    taskDefName: task.name,
    scheduledTime: scheduledMs,
    startTime,
    endTime: endMs,
    updateTime: Math.max(scheduledMs, job?.leases.at(-1)?.atMs ?? 0, endMs),
    startDelayInSeconds: task.delaySeconds ?? 0,
    retriedTaskId:
      retryOf === undefined
        ? undefined
        : entryTaskId(run.id, { ...task, number: retryOf, epoch: task.retryOfEpoch }),
    retried: task.isRetried === true,
    executed: task.isExecuted === true && task.status !== "SKIPPED",
    responseTimeoutSeconds: task.responseSeconds ?? 0,
    workflowInstanceId: run.id,
    workflowType: run.workflow,
    taskId: entryTaskId(run.id, task),
    reasonForIncompletion: postponed === undefined ? task.reason : reportedReason(postponed),
    callbackAfterSeconds: job?.state === "running" ? 0 : (waitSeconds ?? 0),
    workerId,
    outputData: facts.output,
    workflowTask: facts.workflowTask,
    domain: task.domain,
    rateLimitFrequencyInSeconds: 0,
    ...(hasRateLimits(task, taskDefinition) && rateLimitsOf(taskDefinition)),
    workflowPriority: task.priority,
    iteration,
    subWorkflowId: task.child?.id ?? (typeof named === "string" ? named : undefined),
    loopOverTask: iteration > 0,
    taskDefinition,
    queueWaitTime: startTime > 0 ? Math.max(0, startTime - scheduledMs) : 0,
  } as const;
  return shown;
}

/** In Conductor, threads of the server poll for some types. */
export function pollsOfTask(task: Task, job: JobProgress | undefined): Polls {
  const { type, isPolled, hasWork, child, startMs, workerId } = task;
  const polls = pollsOf(job);
  if (isPolled === true) return { ...polls, firstMs: startMs ?? polls.firstMs };
  if (type === "HTTP" || type === "KAFKA_PUBLISH")
    return { count: polls.count, firstMs: startMs ?? polls.firstMs, workerId };
  const isStarted = child !== undefined || (hasWork === true && type.endsWith("_WORKFLOW"));
  return { count: isStarted ? 1 : 0, firstMs: startMs ?? 0, workerId };
}

function hasRateLimits(
  { type, isPolled, path, fork }: Task,
  definition: object | undefined,
): boolean {
  if (path.length === 0 || type === "DYNAMIC") return false;
  const isDefined = fork === undefined || Boolean(memberOf(definition, ["createTime"]));
  return (
    isPolled ??
    (type === "DO_WHILE" || (isDefined && (type === "HTTP" || type === "KAFKA_PUBLISH")))
  );
}

function rateLimitsOf(definition: Partial<Record<string, unknown>> = {}): object {
  const { rateLimitPerFrequency = 0, rateLimitFrequencyInSeconds = 1 } = definition;
  return { rateLimitPerFrequency, rateLimitFrequencyInSeconds };
}
