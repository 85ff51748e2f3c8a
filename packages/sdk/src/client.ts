import type { ApiKeys, IdentityView, Roles, Sessions } from "./access/access.ts";
import type { Audit } from "./access/audit.ts";
import type { JsonOf } from "./base/json-type.ts";
import type { WorkerLogger } from "./base/logger.ts";
import type { BulkChanges } from "./jobs/bulk-changes.ts";
import type { ChangeFilter } from "./jobs/filter.ts";
import type { BulkOptions, EnqueueOptions } from "./jobs/enqueue-options.ts";
import type { ExplainedKind, Explanation, Holds } from "./jobs/holds.ts";
import type { JobBatch } from "./jobs/job-batch.ts";
import type { Deployments } from "./deployments/deployments.ts";
import type { JobKey } from "./jobs/job-change.ts";
import type { JobHandle } from "./jobs/job-handle.ts";
import type { JobLimits } from "./jobs/job-limits.ts";
import type { JobRequest } from "./jobs/job-spec.ts";
import type { SearchOptions, SearchPage } from "./jobs/search.ts";
import type { Secrets } from "./jobs/secrets.ts";
import type { SubmitStreamOptions, SubmitStreamResult } from "./jobs/submit-stream.ts";
import type { Task } from "./jobs/task.ts";
import type {
  CancelManyResult,
  ErrorGroups,
  Job,
  JobCounts,
  JobEvent,
  JobFilter,
  JobPage,
  LogLine,
  Diagnosis,
  Risk,
  LoopView,
  NamespaceView,
  QueueView,
  Quota,
  RedriveManyResult,
  RefusalView,
  ServerView,
  TaskDefinition,
  WorkerView,
} from "./jobs/views.ts";
import type { Middleware } from "./middleware/middleware.ts";
import type { Channels } from "./notifications/channels.ts";
import type { Undelivered } from "./notifications/undelivered.ts";
import type { Webhooks } from "./webhooks/webhooks.ts";
import type { AppEvents } from "./app-events/app-events.ts";
import type { EmitOptions, EmittedAppEvent } from "./app-events/emit.ts";
import type { OutboxResultHandle } from "./outbox/result-handle.ts";
import type { InTransaction, OutboxHandle } from "./outbox/transaction.ts";
import type { Calendars, Schedules } from "./schedules/schedules.ts";
import type { Durations } from "./time/duration.ts";
import type { ConnectionOptions } from "./transport/connection.ts";
import type { RunTokens } from "./workflows/run-tokens.ts";
import type { RedriveOptions } from "./workflows/step-decisions.ts";
import type { RetryPlan } from "./workflows/run-triage.ts";
import type { Runs } from "./workflows/runs.ts";
import type { Workflows } from "./workflows/workflows.ts";
import type { Streams } from "./streams/streams.ts";
import type { Homes } from "./access/homes.ts";
import type { Moment } from "./time/instant.ts";

export interface ClientOptions extends ConnectionOptions, Durations<"timeout" | "connectTimeout"> {
  /** Time limit of one call, including its retries. @default 30,000 */
  readonly timeoutMs?: number | undefined;
  /** How long to retry while no server can be reached. The default covers a restart. @default 10,000 */
  readonly connectTimeoutMs?: number | undefined;
  /**
   * Gets a warning when a job is submitted that no connected worker will run, and when `result()` waits for a job that does not start. Each
   * warning is logged at most once a minute.
   *
   * @default warnings and errors to stderr
   */
  readonly logger?: WorkerLogger | undefined;
  /**
   * How the client gives integers beyond 2^53: with all digits as `bigint`, or rounded to a `number`.
   *
   * @default a result, reply, state or chunk with an integer that a number would change fails with `invalid_result`. Views of jobs and
   *   runs have such an integer as a `bigint`.
   */
  readonly largeIntegers?: "bigint" | "round" | undefined;
  /**
   * Reads the inputs, results, progress, variables, log fields and definitions that the server sends, in place of `largeIntegers`. Give
   * a parser of your own to keep the digits of long decimals too.
   */
  readonly parseJson?: ((text: string) => unknown) | undefined;
  /** `enqueue` wraps each call that submits jobs. */
  readonly middleware?: readonly Middleware[] | undefined;
  /** Shows the inputs of jobs in their stored form, in which an operator can tell text from a reference to a secret. @internal */
  readonly showsStoredInputs?: boolean | undefined;
}

/**
 * A connection to Baton. Every method throws BatonError. Reads and idempotent calls are retried while the server is unreachable, until
 * `timeoutMs`. A submit is retried only where that cannot create a second job.
 */
export interface Client {
  /**
   * Submits one job. Resolves after the server has committed it.
   *
   * With a task, the input is checked by the task's validator first, and a server that does not know the task yet is
   * given its definition.
   *
   * @throws BatonError invalid_input, invalid_argument, payload_too_large, task_not_found (by name only),
   *   idempotency_conflict, unique_conflict, resource_exhausted, unavailable, connection_failed, deadline_exceeded
   */
  enqueue<Input, Output>(
    task: Task<Input, Output>,
    input: NoInfer<Input>,
    options?: EnqueueOptions,
  ): Promise<JobHandle<JsonOf<Output>>>;
  enqueue<Output = unknown>(
    task: string,
    input?: unknown,
    options?: EnqueueOptions,
  ): Promise<JobHandle<Output>>;
  /**
   * Writes a job to the outbox in your transaction, without calling the server. It is submitted after the commit.
   *
   * @throws BatonError invalid_input, invalid_argument, payload_too_large; the errors of your driver
   */
  enqueue<Input, Output>(
    task: Task<Input, Output> | string,
    input: NoInfer<Input>,
    options: Omit<EnqueueOptions, "tx"> & InTransaction,
  ): Promise<OutboxResultHandle<Output>>;
  /** Repeated, because `ReturnType` and `Parameters` see only the last overload. */
  enqueue<Output = unknown>(
    task: string,
    input?: unknown,
    options?: EnqueueOptions,
  ): Promise<JobHandle<Output>>;
  /**
   * Submits up to 10,000 jobs, all or none, in order. Options are the same for all, or made for each by a function.
   * The last form takes jobs of different tasks.
   *
   * @throws BatonError bulk_rejected with `details.items: {index, code, message}[]`; else as {@link enqueue}
   */
  enqueueMany<Input, Output>(
    task: Task<Input, Output>,
    inputs: readonly NoInfer<Input>[],
    options?: BulkOptions<NoInfer<Input>>,
  ): Promise<JobBatch<JsonOf<Output>>>;
  enqueueMany<Output = unknown>(
    task: string,
    inputs: readonly unknown[],
    options?: BulkOptions<unknown>,
  ): Promise<JobBatch<Output>>;
  enqueueMany(requests: readonly JobRequest[]): Promise<JobBatch>;
  /** Writes jobs to the outbox in your transaction. Each is submitted by itself. @throws as {@link enqueue} with `tx` */
  enqueueMany<Input, Output>(
    task: Task<Input, Output> | string,
    inputs: readonly NoInfer<Input>[],
    options: Omit<EnqueueOptions, "tx"> & InTransaction,
  ): Promise<readonly OutboxResultHandle<Output>[]>;
  enqueueMany(
    requests: readonly JobRequest[],
    options: InTransaction,
  ): Promise<readonly OutboxResultHandle[]>;
  /** Repeated, because `ReturnType` and `Parameters` see only the last overload. */
  enqueueMany(requests: readonly JobRequest[]): Promise<JobBatch>;
  /** Submits any number of jobs, batch by batch. See {@link SubmitStreamResult}. */
  submitStream(
    requests: AsyncIterable<JobRequest> | Iterable<JobRequest>,
    options?: SubmitStreamOptions,
  ): Promise<SubmitStreamResult>;
  /** A handle for a job whose id is known. Makes no request. */
  job<Output = unknown>(id: string): JobHandle<Output>;
  /**
   * The job of a task that holds a key, or undefined. A unique key or a debounce key finds only an unfinished job. An idempotency key also
   * finds a finished one, while the key is kept.
   */
  findJob<Input, Output>(
    task: Task<Input, Output>,
    key: JobKey,
  ): Promise<JobHandle<JsonOf<Output>> | undefined>;
  findJob<Output = unknown>(task: string, key: JobKey): Promise<JobHandle<Output> | undefined>;
  /** One job with its attempts. @throws BatonError job_not_found */
  getJob<Output = unknown>(id: string): Promise<Job<Output>>;
  /** One page, newest first. */
  listJobs(filter?: JobFilter, options?: ListOptions): Promise<JobPage>;
  /** All jobs that match, page by page, newest first. */
  jobs(
    filter?: JobFilter,
    options?: { readonly includePayloads?: boolean | undefined },
  ): AsyncIterable<Job>;
  /** How many jobs match, by state. `includeKinds` also tells which kinds of job a change by this filter would touch. */
  countJobs(
    filter?: JobFilter,
    options?: { readonly includeKinds?: boolean | undefined },
  ): Promise<JobCounts>;
  /** The dead jobs that match, grouped by their error. */
  errors(filter?: JobFilter, options?: LimitOfGroups): Promise<ErrorGroups>;
  /** One page of the jobs and runs that match a query such as `4711` or `input.orderId=4711`, newest first. */
  search(query: string, options?: SearchOptions): Promise<SearchPage>;
  /** Changes of state of matching jobs. Ends quietly when the signal aborts. */
  watch(filter?: JobFilter, options?: WatchOptions): AsyncIterable<JobEvent>;
  /** Cancels up to `limit` unfinished jobs that match. */
  cancelMany(
    filter: ChangeFilter<JobFilter>,
    options?: CancelManyOptions,
  ): Promise<CancelManyResult>;
  /** Puts a dead job back to its queue with fresh attempts. @throws BatonError job_not_found, job_not_dead; change_refused if its run refuses */
  redrive(id: string): Promise<void>;
  redrive(id: string, options: RedriveOptions): Promise<void>;
  /** What `redrive` would run now in the job's run, and its warnings. It changes nothing. @throws BatonError the errors of `redrive` */
  planRedrive(id: string, options?: RedriveOptions): Promise<RetryPlan>;
  /** Puts up to `limit` dead jobs that match back to their queues. */
  redriveMany(filter: ChangeFilter<JobFilter>, options?: LimitOption): Promise<RedriveManyResult>;
  readonly bulkChanges: BulkChanges;
  readonly queues: {
    list(): Promise<readonly QueueView[]>;
    /** Stops the queue's jobs from starting. Running jobs continue. Creates the queue if it is new. */
    pause(name: string, reason?: string): Promise<QueueView>;
    /** @throws BatonError queue_not_found */
    resume(name: string): Promise<QueueView>;
  };
  readonly tasks: {
    list(): Promise<readonly TaskDefinition[]>;
    /** @throws BatonError task_not_found */
    get(name: string): Promise<TaskDefinition>;
    /**
     * Creates or replaces a definition, so that jobs can be submitted before any worker has come.
     *
     * A definition without `limits` keeps the task's limits. `{ name, limits: [] }` deletes them.
     */
    put(task: Task | TaskDefinition): Promise<TaskDefinition>;
    /**
     * Deletes a task with its limits. Safe to repeat.
     *
     * @throws BatonError change_refused while it has a worker, unfinished jobs, a subscription, a schedule or a webhook
     */
    delete(name: string): Promise<{ readonly wasPresent: boolean }>;
  };
  readonly schedules: Schedules;
  readonly calendars: Calendars;
  /** Notifications: where they go, and which events cause them. */
  readonly channels: Channels;
  /** The notifications, events and broker messages that the server gave up. */
  readonly undelivered: Undelivered;
  /** Which of several installations serves each namespace. */
  readonly homes: Homes;
  /** The chunks that handlers and steps write. */
  readonly streams: Streams;
  /** Writes an app event to the outbox. */
  emit(
    name: string,
    payload: unknown,
    options: EmitOptions & InTransaction,
  ): Promise<OutboxHandle & { readonly id: string }>;
  /** Emits an app event, which starts, cancels and signals its subscribers. @throws BatonError idempotency_conflict */
  emit(name: string, payload?: unknown, options?: EmitOptions): Promise<EmittedAppEvent>;
  /** App events and their subscriptions. */
  readonly appEvents: AppEvents;
  /** Incoming webhooks. */
  readonly webhooks: Webhooks;
  /**
   * Why a job, run or queue is blocked, how to unblock it, and its estimated start; also its app events and batches.
   *
   * @param name for a job or run, its id
   */
  explain(kind: ExplainedKind, name: string): Promise<Explanation>;
  readonly holds: Holds;
  readonly secrets: Secrets;
  readonly deployments: Deployments;
  readonly limits: JobLimits;
  readonly workflows: Workflows;
  readonly runs: Runs;
  readonly keys: ApiKeys;
  readonly sessions: Sessions;
  readonly roles: Roles;
  /** For browsers. */
  readonly tokens: RunTokens;
  readonly audit: Audit;
  /** The identity that this client calls with, and what it may do. */
  whoAmI(): Promise<IdentityView>;
  workers(): Promise<readonly WorkerView[]>;
  servers(): Promise<readonly ServerView[]>;
  /** Servers and workers that were not let into the cluster during the last day, the latest first. */
  refusals(): Promise<readonly RefusalView[]>;
  /** The background loops of all running servers. */
  loops(): Promise<readonly LoopView[]>;
  /** Checks the installation, as `baton doctor` does. Needs `payloads:read` and all namespaces. */
  diagnose(): Promise<Diagnosis>;
  /** The work of this namespace that needs a person, the most harmful first. */
  risks(): Promise<readonly Risk[]>;
  /**
   * Removes a past problem from the list of `risks()`, such as a failed run that you will not retry. It changes no job or run.
   *
   * @param options `name` is the last operand of the subject's `dismissal`, or the task or workflow of dead jobs or failed runs;
   *   without it, all subjects of the kind are dismissed
   * @throws BatonError invalid_argument for a kind that ends with its cause
   */
  dismissRisk(
    kind: string,
    options?: { readonly name?: string | undefined; readonly before?: Moment | undefined },
  ): Promise<void>;
  /** Hands the leadership to another server. @returns the new leader @throws BatonError no_other_server */
  stepDown(): Promise<ServerView>;
  /**
   * Drains a server for maintenance: its workers move to other servers, and it reports that it is not ready. It is safe to stop once
   * `servers()` shows `isDrained`.
   *
   * @param server name or id
   * @throws BatonError server_not_found, no_other_server
   */
  drainServer(server: string): Promise<ServerView>;
  /** Lets a server have workers again. @throws BatonError server_not_found */
  undrainServer(server: string): Promise<ServerView>;
  /** All namespaces, not only the client's own. */
  namespaces(): Promise<readonly NamespaceView[]>;
  /** Sets the quotas of the client's namespace, and removes those that are omitted. */
  setQuota(quota: Partial<Quota>): Promise<Quota>;
  /** Log lines of a job, oldest first, all attempts or one. @throws BatonError job_not_found */
  logs(jobId: string, options?: { readonly attempt?: number | undefined }): AsyncIterable<LogLine>;
  /** Closes the connection. Calls and watches under way fail. */
  close(): void;
}

export interface LimitOption {
  /** 1 to 10,000. @default 1,000 */
  readonly limit?: number | undefined;
}

export interface LimitOfGroups {
  /** 1 to 1,000. @default 50 */
  readonly limit?: number | undefined;
}

export interface CancelManyOptions extends LimitOption {
  /** Shown with the jobs, at most 1,000 characters. */
  readonly reason?: string | undefined;
}

export interface ListOptions {
  /** 1 to 1,000. @default 50 */
  readonly limit?: number | undefined;
  /** `nextCursor` of the page before. */
  readonly cursor?: string | undefined;
  /** With input and result. @default false */
  readonly includePayloads?: boolean | undefined;
  /** Leaves out the succeeded and cancelled jobs that ran durable functions, unless the filter has a task or ids. @default false */
  readonly hideEndedFunctions?: boolean | undefined;
}

export interface WatchOptions {
  /** Deliver what came after this event. @default from now on */
  readonly afterSequence?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}
