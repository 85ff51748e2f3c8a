/**
 * `orchestrator.Orchestrator`: the gRPC service of the orchestrator. Jobs of a task that no worker of Baton has wait in the queue
 * `orchestrator` for its workers, which pull them.
 */
import { status as Rpc, type ServerDuplexStream } from "@grpc/grpc-js";

import { unescapeOpaque } from "@baton/sdk/internal";
import {
  cancellationOf,
  requestOf,
  traceParentOf,
  type IncomingCall,
} from "../../api/grpc/entrance-request.ts";
import { errorStatus } from "../../api/grpc/error-status.ts";
import { operationsOf } from "../../api/grpc/intake/admitted.ts";
import { receiver, type Received } from "../../api/grpc/intake/received.ts";
import { messageOf, type MethodContext, type Methods } from "../../api/grpc/methods.ts";
import { forDisplay } from "../../app/display.ts";
import type { Operations } from "../../app/operations.ts";
import { PULL_QUEUE } from "../../app/domain/pull-queue.ts";
import { AppError } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { NAME_CHARACTERS_MAX } from "../../base/limits.ts";
import { PROCESS_BUDGET, TEXT_FACTOR } from "../../base/memory/memory-budget.ts";
import type { JobView } from "../../engine/jobs/domain/job-view.ts";
import {
  CompleteJobRequest,
  GetTaskStatusRequest,
  HeartbeatRequest,
  JobRequest,
  JobStatusRequest,
  ListJobsRequest,
  LogEntry,
  OrchestratorService,
  PullJobRequest,
  RegisterWorkerRequest,
  SubmitTaskRequest,
} from "../gen/orchestrator/orchestrator.ts";
import { plainJobId, PulledJobs } from "../master/pulled-jobs.ts";
import { decode, unaryMethods } from "../unary-methods.ts";
import { jobOrUndefined, statusOf, submitOrchestratorJob } from "./http-orchestrator.ts";

/** How long a pull waits for a job. It can be short, because these workers pull again after a few seconds. */
const PULL_MS = 200;
const LIST_MAX = 1_000;
const TASK_STATUSES = {
  queued: "pending",
  in_progress: "running",
  completed: "complete",
  failed: "failed",
  not_found: "not_found",
} as const;

export function orchestratorMethods(context: MethodContext): Methods<typeof OrchestratorService> {
  const service = OrchestratorService;
  const method = unaryMethods(context);
  const jobs = new PulledJobs();
  const submit = (
    task: string,
    args: readonly string[],
    operations: Operations,
    call: IncomingCall,
  ): Promise<string> => {
    const spec = { task, input: JSON.stringify(args), traceParent: traceParentOf(call) };
    return submitOrchestratorJob(operations, spec);
  };
  return {
    submitJob: method(service.submitJob, JobRequest, async ({ task, args }, ...rest) => ({
      jobId: await submit(task, args, ...rest),
    })),
    getJobStatus: method(service.getJobStatus, JobStatusRequest, async ({ jobId }, operations) =>
      statusMessage(await find(operations, jobId)),
    ),
    registerWorker: method(
      service.registerWorker,
      RegisterWorkerRequest,
      async ({ workerId }, operations, call) => {
        // Nothing is stored: Baton learns of a worker by its first pull. A registration only means that the worker has started anew.
        requireName(workerId);
        await jobs.restarted(operations, {
          namespace: requestOf(call).namespace,
          worker: workerId,
        });
        return { success: true };
      },
    ),
    sendHeartbeat: method(
      service.sendHeartbeat,
      HeartbeatRequest,
      async ({ workerId }, operations, call) => {
        requireName(workerId);
        await jobs.heartbeat(operations, {
          namespace: requestOf(call).namespace,
          worker: workerId,
        });
        return { alive: true };
      },
    ),
    pullJob: method(
      service.pullJob,
      PullJobRequest,
      async ({ workerId: worker }, operations, call) => {
        requireName(worker);
        const queue = PULL_QUEUE;
        const own = (await operations.taskList()).filter((task) => task.queue === queue);
        const tasks = [
          ...new Set([...own.map(({ name }) => name), ...(await operations.pullQueueFill())]),
        ];
        const { namespace } = requestOf(call);
        const options = { namespace, worker, tasks, queue, count: 1, waitMs: PULL_MS };
        const [job, ...others] = await jobs.pull(operations, options, cancellationOf(call));
        jobs.giveBack(others);
        if (job === undefined) return { jobId: "", task: "", args: [], found: false };
        return { jobId: jobs.idOf(job), task: job.lane.task, args: argsOf(job.input), found: true };
      },
    ),
    completeJob: method(
      service.completeJob,
      CompleteJobRequest,
      async ({ jobId, result }, operations) => {
        const outcome = { kind: "succeeded", result: JSON.stringify(result) } as const;
        const ref = await jobs.refOf(operations, jobId);
        return { success: await jobs.finish(operations, ref, outcome) };
      },
    ),
    listJobs: method(service.listJobs, ListJobsRequest, async (_, operations) => {
      const { items } = await forDisplay(operations).jobList({
        includePayloads: true,
        limit: LIST_MAX,
      });
      return { jobs: items.map((job) => ({ jobId: job.id, ...statusMessage(job) })) };
    }),
    streamLogs: (server) => {
      const { path, responseSerialize } = service.streamLogs;
      server.register(
        path,
        (call: ServerDuplexStream<Received<LogEntry>, { readonly received: boolean }>) =>
          void keepLogs(context, jobs, call),
        responseSerialize,
        receiver(path, decode(LogEntry)),
        "bidi",
      );
    },
    submitTask: method(
      service.submitTask,
      SubmitTaskRequest,
      async ({ taskType, args }, ...rest) => ({ taskId: await submit(taskType, args, ...rest) }),
    ),
    getTaskStatus: method(
      service.getTaskStatus,
      GetTaskStatusRequest,
      async ({ taskId }, operations) => {
        const job = await find(operations, taskId);
        return { taskId, status: TASK_STATUSES[statusOf(job)], error: job?.error?.message ?? "" };
      },
    ),
  };
}

/** Answers each line; what is wrong with one ends the stream. */
async function keepLogs(
  context: MethodContext,
  jobs: PulledJobs,
  call: ServerDuplexStream<Received<LogEntry>, { readonly received: boolean }>,
): Promise<void> {
  const { path } = OrchestratorService.streamLogs;
  const stop = new AbortController();
  context.openStreams.add(stop);
  stop.signal.addEventListener("abort", () => call.destroy(), { once: true });
  const onEnd = context.watch?.(path, call);
  let operations: Operations | undefined;
  try {
    operations = operationsOf(call);
    // A destroyed stream could not send the status of an error.
    const entries: AsyncIterable<Received<LogEntry>> = call.iterator({ destroyOnReturn: false });
    for await (const entry of entries) {
      using claim = PROCESS_BUDGET.claim(operations.callerName, "unavailable");
      const { jobId, message } = messageOf(entry.take(claim, entry.byteCount * TEXT_FACTOR), path);
      await jobs.log(operations, jobId, message);
      call.write({ received: true });
    }
    call.end();
    onEnd?.({ status: "OK", operations });
  } catch (error) {
    const status = call.cancelled ? undefined : errorStatus(error, path, context.logger);
    if (status !== undefined) call.emit("error", status);
    onEnd?.({ status: Rpc[status?.code ?? Rpc.CANCELLED], operations, error });
  } finally {
    context.openStreams.delete(stop);
  }
}

/** To clients, what is no id is an unknown one. */
async function find(operations: Operations, jobId: string): Promise<JobView | undefined> {
  const id = plainJobId(jobId);
  return isUuid(id) ? jobOrUndefined(operations, id) : undefined;
}

function statusMessage(job: JobView | undefined): {
  readonly status: string;
  readonly result: string;
} {
  return { status: statusOf(job), result: textOf(job?.result ?? job?.error?.message) };
}

/** A text without its quotes, as the clients print it. */
function textOf(json: string | undefined): string {
  if (json === undefined) return "";
  if (!json.startsWith('"')) return json;
  const value: unknown = readJson(json);
  return typeof value === "string" ? value : json;
}

function argsOf(payload: string): string[] {
  const input = unescapeOpaque(payload);
  const value: unknown = readJson(input);
  if (!Array.isArray(value)) return [input];
  return value.map((arg: unknown) => (typeof arg === "string" ? arg : JSON.stringify(arg)));
}

/** @throws AppError invalid_argument */
function requireName(workerId: string): void {
  if (workerId !== "" && workerId.length <= NAME_CHARACTERS_MAX) return;
  const message = `worker_id must have 1 to ${NAME_CHARACTERS_MAX} characters, got ${workerId.length}`;
  throw new AppError("invalid_argument", message, { field: "worker_id" });
}
