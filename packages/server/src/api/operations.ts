/**
 * What every door may do, in the namespace that it entered: one set of operations behind REST, gRPC and the compatibility doors. A door translates names
 * and shapes, calls one of these, and decides nothing itself.
 */
import type { WorkerConnection } from "../dispatch/worker-connection.ts";
import type { WorkerWelcome } from "../dispatch/worker-door.ts";
import type { WorkerSink } from "../dispatch/worker-session.ts";
import type { JobSpec, SubmitResult } from "../domain/job-spec.ts";
import type {
  AttemptView,
  ErrorGroups,
  JobCounts,
  JobEventView,
  JobFilter,
  JobHistory,
  JobView,
  LogLineView,
  NamespaceView,
  Page,
  QueueView,
  SummaryView,
  TaskDefinition,
  WorkerView,
} from "../domain/views.ts";
import type { WorkerHello } from "../domain/worker-hello.ts";
import type { BadJob } from "../errors.ts";
import type { ApprovalOperations } from "./approval-operations.ts";
import type { AuditOperations } from "./audit-operations.ts";
import type { AccessOperations } from "./access-operations.ts";
import type { BulkChangeOperations } from "./bulk-change-operations.ts";
import type { ClusterOperations } from "./cluster-operations.ts";
import type { ChannelOperations } from "./channel-operations.ts";
import type { LimitOperations } from "./limit-operations.ts";
import type { ExplainOperations } from "./explain-operations.ts";
import type { HoldOperations } from "./hold-operations.ts";
import type { RecoveryOperations } from "./recovery-operations.ts";
import type { ScheduleOperations } from "./schedule-operations.ts";
import type { RecordOperations } from "./record-operations.ts";
import type { SecretOperations } from "./secret-operations.ts";

import type { MinutesOf } from "../store/job-minute.ts";
import type { WorkflowOperations } from "./workflow-operations.ts";
import type { SharedRead } from "./shared-reads.ts";

export interface Operations
  extends
    ScheduleOperations,
    WorkflowOperations,
    ApprovalOperations,
    BulkChangeOperations,
    ChannelOperations,
    ClusterOperations,
    AccessOperations,
    AuditOperations,
    LimitOperations,
    HoldOperations,
    ExplainOperations,
    SecretOperations,
    RecoveryOperations,
    RecordOperations {
  /**
   * Accepts 1 to 10,000 jobs, all or none; answers after the commit, in order.
   *
   * @param unread jobs of the same call that their door could not read; `specs` are the others, in order. With any,
   *   nothing is accepted, and the error tells of every bad job at once
   * @param requestId a UUID by which `submitRecover` finds the answer
   * @throws AppError `bulk_rejected` with `details.items: {index, code, message}[]` when several specs were given,
   *   otherwise the code of the one bad spec: invalid_argument, malformed_json, payload_too_large, task_not_found,
   *   idempotency_conflict, unique_conflict; resource_exhausted, unavailable
   */
  submit(
    specs: readonly JobSpec[],
    unread?: readonly BadJob[],
    requestId?: string,
  ): Promise<readonly SubmitResult[]>;
  /** One job with its payloads. @throws AppError job_not_found, invalid_argument (not a UUID) */
  jobGet(jobId: string): Promise<JobView>;
  /**
   * What submits a job once more: all that was asked for but its start time and its idempotency key.
   *
   * @throws AppError job_not_found
   */
  jobSpecGet(jobId: string): Promise<JobSpec>;
  /** Attempts of a job, oldest first, the running one included. @throws AppError job_not_found */
  attemptList(jobId: string): Promise<readonly AttemptView[]>;
  /** Newest first. A page may be short, and say so, when few of many jobs match. @throws AppError invalid_cursor, invalid_argument */
  jobList(options: {
    readonly filter?: JobFilter | undefined;
    readonly limit?: number | undefined;
    readonly cursor?: string | undefined;
    readonly includePayloads?: boolean | undefined;
    /** After this time a search through the history answers with what it has found. @default SEARCH_MS_MAX */
    readonly searchMs?: number | undefined;
    readonly shared?: SharedRead | undefined;
  }): Promise<Page<JobView>>;
  /**
   * Jobs that match, by state; counting stops at 1,000,000.
   *
   * @param options isQuick: stops at 10,000, and looks at the latest 100,000 finished jobs only
   * @throws AppError invalid_argument
   */
  jobCount(filter: JobFilter, options?: { readonly isQuick?: boolean }): Promise<JobCounts>;
  /**
   * Dead jobs that match, by task and error code, the largest group first; of more than 100,000 the latest.
   *
   * @param limit groups, 1 to 1,000, default 50
   * @throws AppError invalid_argument
   */
  errorList(
    filter: JobFilter,
    limit: number | undefined,
    shared?: SharedRead,
  ): Promise<ErrorGroups>;
  /** @throws AppError job_not_found, invalid_cursor, invalid_argument */
  logList(options: {
    readonly jobId: string;
    readonly attempt?: number | undefined;
    readonly limit?: number | undefined;
    readonly cursor?: string | undefined;
  }): Promise<Page<LogLineView>>;
  /** Ends a job, or tells its worker to stop it. @throws AppError job_not_found, job_finished */
  cancel(jobId: string, reason: string | undefined): Promise<CancelResult>;
  /** The same for up to `limit` unfinished jobs (default 1,000, at most 10,000). */
  cancelMany(
    filter: JobFilter,
    limit: number | undefined,
    reason: string | undefined,
  ): Promise<CancelManyResult>;
  /** Puts a dead job back to its queue. @throws AppError job_not_found, job_not_dead */
  redrive(jobId: string): Promise<void>;
  redriveMany(filter: JobFilter, limit: number | undefined): Promise<RedriveManyResult>;
  /**
   * One job: its present shape, then again after each change, ending after its final state.
   * @throws AppError job_not_found
   */
  watchJob(jobId: string, signal: AbortSignal): AsyncIterable<JobView>;
  /** Changes of matching jobs, from now on or after a sequence. @throws AppError resource_exhausted (too slow) */
  watchEvents(
    filter: JobFilter,
    afterSequence: number | undefined,
    signal: AbortSignal,
  ): AsyncIterable<JobEventView>;
  /** Queues, and whether any job changes: the state as it is, then after changes, at most once a second. */
  /**
   * Jobs that came and ended since a time, in at most about 100 steps. Counts are a few seconds behind.
   *
   * @param of absent: all
   */
  jobHistory(after: Date, of?: MinutesOf): Promise<JobHistory>;
  watchSummary(signal: AbortSignal): AsyncIterable<SummaryView>;
  queueList(): Promise<readonly QueueView[]>;
  /** Creates the queue when it is new. @throws AppError invalid_argument */
  queuePause(name: string, reason: string | undefined): Promise<QueueView>;
  /** @throws AppError queue_not_found */
  queueResume(name: string): Promise<QueueView>;
  taskList(): Promise<readonly TaskDefinition[]>;
  /** @throws AppError task_not_found */
  taskGet(name: string): Promise<TaskDefinition>;
  /** Creates or replaces. @throws AppError invalid_argument, resource_exhausted */
  taskPut(definition: TaskDefinition): Promise<TaskDefinition>;
  /** Connected workers first. */
  workerList(): Promise<readonly WorkerView[]>;
  /**
   * Connects a worker. Its jobs go down `sink`; what its stream says goes to the connection.
   *
   * @param onWelcome called once, before the first job
   * @throws AppError invalid_argument, resource_exhausted, connection_replaced, unavailable
   */
  workerConnect(
    hello: WorkerHello,
    sink: WorkerSink,
    onWelcome: (welcome: WorkerWelcome) => void,
  ): Promise<WorkerConnection>;
  /** All namespaces, by name. */
  namespaceList(): Promise<readonly NamespaceView[]>;
  /** Jobs by state, each exact up to 10,000 and 10,000 beyond; for compatibility doors that promise totals. */
  jobCounts(): Promise<Readonly<Record<"pending" | "running" | "dead", number>>>;
  /** Whether this server can accept and run jobs: migrated, database answering, not draining. */
  isReady(): Promise<boolean>;
}

export interface CancelResult {
  /** `cancelled` when it ended at once, `running` when its worker was told to stop. */
  readonly state: "cancelled" | "running";
}

export interface CancelManyResult {
  readonly cancelledCount: number;
  readonly requestedCount: number;
  readonly hasMore: boolean;
}

export interface RedriveManyResult {
  readonly redrivenCount: number;
  readonly hasMore: boolean;
}
