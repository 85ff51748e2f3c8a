/**
 * proto.MasterService: the client surface of the Raft-backed scheduler that Baton replaces, wire-compatible with it. Its
 * words are translated here; docs/compatibility.md says what differs.
 */
import type { MethodContext, Methods } from "../../api/grpc/methods.ts";
import { forDisplay } from "../../app/display.ts";
import type { Operations } from "../../app/operations.ts";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import type { ServerView } from "../../engine/cluster/domain/server-view.ts";
import {
  CancelJobRequest,
  type CancelJobResponse,
  GetClusterHealthRequest,
  type GetClusterHealthResponse,
  GetJobStatusRequest,
  ListDLQRequest,
  ListJobsRequest,
  HeartbeatRequest,
  JoinClusterRequest,
  type JoinClusterResponse,
  ListWorkersRequest,
  MasterServiceService,
  RegisterWorkerRequest,
  ReportResultRequest,
  RetryFromDLQRequest,
  type RetryFromDLQResponse,
  SubmitJobRequest,
} from "../gen/conductor/master.ts";
import { unaryMethods } from "../unary-methods.ts";
import { masterJobMessage, statesOf } from "./master-job.ts";
import { createJobTotal, jobsAtOffset } from "./master-pages.ts";
import { submitter } from "./master-submit.ts";
import { masterWorkerMessage, onePerWorker, workerStatusFilter } from "./master-worker.ts";
import { perNamespace } from "./per-namespace.ts";
import { PushedWorkers } from "./pushed-workers.ts";

export interface MasterOptions {
  readonly context: MethodContext;
  /** Id of this server as in `operations.serverList()`. */
  readonly serverId: () => string;
  /** Largest payload of a job, in bytes. */
  readonly payloadBytesMax: number;
}

/** Jobs of one answer where the caller names no number. */
const JOBS_LIMIT_DEFAULT = 10_000;
const DLQ_LIMIT_DEFAULT = 100;

export function masterMethods(options: MasterOptions): Methods<typeof MasterServiceService> {
  const { context } = options;
  const service = MasterServiceService;
  const method = unaryMethods(context);
  const submitJob = submitter(context, options.payloadBytesMax);
  const workers = new PushedWorkers(context, options.payloadBytesMax);
  const jobTotalIn = perNamespace((operations) => createJobTotal(forDisplay(operations)));
  return {
    submitJob: method(service.submitJob, SubmitJobRequest, submitJob),
    getJobStatus: method(
      service.getJobStatus,
      GetJobStatusRequest,
      async ({ jobId }, operations) => ({ job: masterJobMessage(await operations.jobGet(jobId)) }),
    ),
    listJobs: method(service.listJobs, ListJobsRequest, async (request, operations) => {
      const states = statesOf(request.statusFilter);
      const page = await jobsAtOffset(forDisplay(operations), states, request, JOBS_LIMIT_DEFAULT);
      const total = await jobTotalIn(operations)(request.statusFilter, page);
      return { jobs: [...page.jobs], total };
    }),
    cancelJob: method(service.cancelJob, CancelJobRequest, (request, operations) =>
      cancelJob(operations, request),
    ),
    listDlq: method(service.listDlq, ListDLQRequest, async (request, operations) => {
      const page = await jobsAtOffset(forDisplay(operations), ["dead"], request, DLQ_LIMIT_DEFAULT);
      const total = await jobTotalIn(operations)("failed", page);
      return { jobs: [...page.jobs], total };
    }),
    retryFromDlq: method(service.retryFromDlq, RetryFromDLQRequest, (request, operations) =>
      retryFromDlq(operations, request),
    ),
    getClusterHealth: method(
      service.getClusterHealth,
      GetClusterHealthRequest,
      (_request, operations) => clusterHealth(operations, options),
    ),
    listWorkers: method(service.listWorkers, ListWorkersRequest, async (request, operations) => {
      const matches = workerStatusFilter(request.statusFilter);
      const found = onePerWorker(await operations.workerList())
        .filter(matches)
        .map(masterWorkerMessage);
      return { workers: found, total: found.length };
    }),
    joinCluster: method(service.joinCluster, JoinClusterRequest, (request, operations) =>
      joinCluster(operations, request),
    ),
    registerWorker: method(service.registerWorker, RegisterWorkerRequest, (...given) =>
      workers.register(...given),
    ),
    heartbeat: method(service.heartbeat, HeartbeatRequest, (...given) =>
      workers.heartbeat(...given),
    ),
    reportResult: method(service.reportResult, ReportResultRequest, (...given) =>
      workers.report(...given),
    ),
  };
}

async function cancelJob(
  operations: Operations,
  request: CancelJobRequest,
): Promise<CancelJobResponse> {
  try {
    const { state } = await operations.cancel(request.jobId, "cancelled by user");
    const message = state === "cancelled" ? "Job cancelled successfully" : "Job is being cancelled";
    return { success: true, message };
  } catch (error) {
    return refusedChange(error, "job_finished");
  }
}

async function retryFromDlq(
  operations: Operations,
  request: RetryFromDLQRequest,
): Promise<RetryFromDLQResponse> {
  try {
    await operations.redrive(request.jobId);
    return { success: true, message: "Job moved back to its queue" };
  } catch (error) {
    return refusedChange(error, "job_not_dead");
  }
}

/** A job in the wrong state is an answer; everything else stays an error. */
function refusedChange(
  error: unknown,
  expected: "job_finished" | "job_not_dead",
): { success: boolean; message: string } {
  if (error instanceof AppError && error.code === expected) {
    return { success: false, message: error.message };
  }
  throw error;
}

/** Servers join through the database. This only tells whether one has. */
async function joinCluster(
  operations: Operations,
  { nodeId }: JoinClusterRequest,
): Promise<JoinClusterResponse> {
  const servers = await operations.serverList();
  const success = servers.some(({ id, name, isAlive }) => isAlive && [id, name].includes(nodeId));
  const shown = JSON.stringify(cutText(nodeId, 80));
  const message = success
    ? `The server ${shown} is a member of the cluster.`
    : `Cannot add ${shown}: servers join through the database. Start it with this BATON_SERVER_NAME and the cluster's DATABASE_URL.`;
  return { success, message, leader: leaderOf(servers)?.name ?? "" };
}

async function clusterHealth(
  operations: Operations,
  { serverId }: MasterOptions,
): Promise<GetClusterHealthResponse> {
  const [servers, workers, counts] = await Promise.all([
    operations.serverList(),
    operations.workerList().then(onePerWorker),
    forDisplay(operations).jobCounts(),
  ]);
  const leader = leaderOf(servers);
  const isLeader = leader?.id === serverId();
  return {
    leaderId: leader?.id ?? "",
    leaderAddress: leader?.grpcAddress ?? leader?.name ?? "",
    isLeader,
    workerCount: workers.filter((worker) => worker.state !== "gone").length,
    activeWorkerCount: workers.filter((worker) => worker.state === "active").length,
    pendingJobs: counts.pending,
    runningJobs: counts.running,
    dlqJobs: counts.dead,
    raftState: isLeader ? "Leader" : "Follower",
  };
}

function leaderOf(servers: readonly ServerView[]): ServerView | undefined {
  return servers.find((server) => server.isAlive && server.term !== undefined);
}
