/** A job as the task that a worker polls. */
import { readJson } from "../../base/json/exact-json.ts";
import type { JobDelivery } from "../../engine/workers/dispatch/worker-session.ts";
import type { StepContext } from "../../workflows/runs/domain/run-view.ts";
import type { EntryAddress } from "../../workflows/interpreters/operations/run-journals.ts";
import { knownDefinition } from "./domain/known-definition.ts";
import { outputSoFar } from "./domain/reported.ts";
import { SHOWN_TASK_DEFAULTS, shownTaskDef, shownWorkflowTask } from "./domain/shown-definition.ts";
import { asObject } from "./domain/system-output.ts";
import { withTemplate } from "./domain/task-definition.ts";
import { showTask } from "./interpreter/show-task.ts";
import type { Task } from "./interpreter/task.ts";
import type { PolledDefinition } from "./polled-definitions.ts";

/** What Conductor says of every task that is given out for the first time. */
const SAME = {
  ...SHOWN_TASK_DEFAULTS,
  status: "IN_PROGRESS",
  outputData: {},
  pollCount: 1,
  endTime: 0,
  retried: false,
  executed: false,
} as const;

/** @param place of the job in a workflow; undefined when no workflow started it */
export function polledTask(
  job: JobDelivery,
  place: StepContext | undefined,
  { silenceMs, shown, inputTemplate }: PolledDefinition,
  workerId: string | undefined,
): object {
  const { id: jobId, lane, failureCount, options } = job;
  const nowMs = Date.now();
  const createdMs = job.createdAt.getTime();
  const iteration = place?.iteration ?? 0;
  const task = knownDefinition(place?.origin)?.tasks.get(place?.step ?? "");
  const isBranch = task?.type === "FORK_JOIN_DYNAMIC";
  const own = isBranch ? job.tags[0] : task?.taskReferenceName;
  const reference = own ?? place?.step ?? lane.task;
  return {
    ...SAME,
    taskType: lane.task,
    taskDefName: isBranch ? lane.task : (task?.name ?? lane.task),
    inputData: withTemplate(asObject(readJson(job.input)), inputTemplate),
    referenceTaskName: iteration > 0 ? `${reference}__${iteration}` : reference,
    // A job that no workflow started stands for itself.
    workflowInstanceId: place?.runId ?? jobId,
    workflowType: place?.workflow ?? lane.task,
    correlationId: place?.correlationId,
    retryCount: failureCount,
    seq: 1,
    scheduledTime: createdMs,
    startTime: nowMs,
    updateTime: nowMs,
    queueWaitTime: Math.max(0, nowMs - createdMs),
    responseTimeoutSeconds: Math.ceil((options?.heartbeatTimeoutMs ?? silenceMs) / 1_000),
    iteration,
    loopOverTask: iteration > 0,
    workflowPriority: job.priority,
    taskDefinition: shown,
    ...(task &&
      !isBranch && { workflowTask: { ...shownWorkflowTask(task), taskDefinition: shown } }),
    ...(workerId !== undefined && { workerId }),
    ...(lane.queue !== "default" && { domain: lane.queue }),
  };
}

/** The job of an execution's task. */
export function polledEntry(
  job: JobDelivery,
  { runId: id, workflow, correlationId, origin, job: progress }: EntryAddress,
  task: Task,
  { shown, workerId }: Pick<PolledDefinition, "shown"> & { readonly workerId: string | undefined },
): object {
  const { reference: taskReferenceName, name, type } = task;
  const input = asObject(readJson(job.input));
  const known = task.fork === undefined ? knownDefinition(origin) : undefined;
  const definition = known?.tasks.get(known.names.get(taskReferenceName) ?? "");
  const own = definition?.taskDefinition;
  const taskDefinition = own ? shownTaskDef(own) : shown;
  return showTask(task, {
    run: { id, workflow, correlationId },
    job: progress ?? {
      state: "running",
      leases: [{ worker: workerId ?? null, atMs: Date.now() }],
      error: undefined,
    },
    ...{ input, output: outputSoFar(progress) ?? {}, taskDefinition },
    workflowTask: {
      ...shownWorkflowTask(definition ?? { name, taskReferenceName, type }),
      taskDefinition,
    },
  });
}
