import assert from "node:assert/strict";

import {
  makeKeys,
  makeRoles,
  makeSessions,
  toIdentity,
  type IdentityView,
} from "./access/access.ts";
import { makeAudit } from "./access/audit.ts";
import { makeAppEvents, makeEmit } from "./app-events/app-events.ts";
import { lacksDefinition } from "./base/errors.ts";
import {
  CALL_TIMEOUT_MS_DEFAULT,
  CONNECT_TIMEOUT_MS_DEFAULT,
  PAGE_JOBS,
  WATCH_OUTAGE_MS_MAX,
} from "./base/limits.ts";
import { stderrLogger } from "./base/logger.ts";
import { checkOptionNames, optionNames } from "./base/option-names.ts";
import { checkedTimeoutMs } from "./base/timeout.ts";
import { toView } from "./base/view.ts";
import { Warnings } from "./base/warnings.ts";
import type {
  CancelManyOptions,
  Client,
  ClientOptions,
  LimitOfGroups,
  LimitOption,
  ListOptions,
  WatchOptions,
} from "./client.ts";
import type { JobSpec, SubmitResponse } from "./gen/baton/v1/job.ts";
import type { TaskDefinition as WireTaskDefinition } from "./gen/baton/v1/worker.ts";
import { makeBulkChanges } from "./jobs/bulk-changes.ts";
import type { BulkOptions, EnqueueOptions } from "./jobs/enqueue-options.ts";
import { refuseUnset, toChangeFilter, toWireFilter, type ChangeFilter } from "./jobs/filter.ts";
import { JOB, withFollowUpKeys } from "./jobs/follow-up-keys.ts";
import {
  toErrorGroups,
  toJob,
  toJobCounts,
  toLogLine,
  toQueue,
  toServer,
  toTaskDefinition,
  toWorker,
} from "./jobs/from-wire.ts";
import { makeHolds, toExplanation, type ExplainedKind, type Explanation } from "./jobs/holds.ts";
import type { JobBatch } from "./jobs/job-batch.ts";
import { makeDeployments } from "./deployments/deployments.ts";
import { readJobKey, type JobKey } from "./jobs/job-change.ts";
import type { JobHandle } from "./jobs/job-handle.ts";
import { makeJobHandles, type JobHandles } from "./jobs/job-handles.ts";
import { makeJobLimits } from "./jobs/job-limits.ts";
import {
  taskName,
  toJobSpec,
  toWireTaskDefinition,
  withSecrets,
  type JobRequest,
} from "./jobs/job-spec.ts";
import type { SearchOptions, SearchPage } from "./jobs/search.ts";
import { search } from "./jobs/search.ts";
import { withoutGivenSecrets } from "./jobs/given-secrets.ts";
import { makeSecrets } from "./jobs/secrets.ts";
import { SUBMIT, submitJobs } from "./jobs/submit-jobs.ts";
import {
  submitStream,
  type SubmitStreamOptions,
  type SubmitStreamResult,
} from "./jobs/submit-stream.ts";
import { isTask, type Task } from "./jobs/task.ts";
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
  Quota,
  RedriveManyResult,
  RefusalView,
  ServerView,
  WorkerView,
} from "./jobs/views.ts";
import { watchEvents } from "./jobs/watch.ts";
import { clientMiddleware } from "./middleware/client-middleware.ts";
import { makeChannels } from "./notifications/channels.ts";
import { makeUndelivered } from "./notifications/undelivered.ts";
import { pagesOf } from "./transport/pages.ts";
import { encoded } from "./values/client-values.ts";
import { clientReader, type ClientReader } from "./values/large-integers.ts";
import { makeWebhooks } from "./webhooks/webhooks.ts";
import { entryOfJob } from "./outbox/new-entry.ts";
import { withResult, type OutboxResultHandle } from "./outbox/result-handle.ts";
import { readBulk, toJobSpecs } from "./jobs/bulk-requests.ts";
import { refuseTransaction, refusingTransactions } from "./outbox/misplaced.ts";
import {
  hasTransaction,
  writeEntries,
  type InTransaction,
  type OutboxHandle,
} from "./outbox/transaction.ts";
import { makeCalendars, makeSchedules } from "./schedules/schedules.ts";
import { readOptions, toDate } from "./time/time-options.ts";
import { beginOutageWait } from "./transport/outage-wait.ts";
import { CallGroups } from "./transport/call-groups.ts";
import { checkMessage } from "./transport/check-message.ts";
import { CONNECTION_OPTIONS, resolveConnection } from "./transport/connection.ts";
import { openServices, type Calls, type Services } from "./transport/services.ts";
import { callUnary, type UnaryMethod, type UnaryOptions } from "./transport/unary.ts";
import { makeRunTokens } from "./workflows/run-tokens.ts";
import { toRedriveChecks, type RedriveOptions } from "./workflows/step-decisions.ts";
import type { RetryPlan } from "./workflows/run-triage.ts";
import { makeRuns, makeWorkflows } from "./workflows/workflows.ts";
import { makeStreams } from "./streams/streams.ts";
import { makeHomes } from "./access/homes.ts";

const OPTION_NAMES = optionNames<ClientOptions>({
  ...CONNECTION_OPTIONS,
  timeoutMs: true,
  connectTimeoutMs: true,
  logger: true,
  largeIntegers: true,
  parseJson: true,
  middleware: true,
  showsStoredInputs: true,
});

/** `setQuota` removes the quotas that are omitted, so a misspelt name must be refused. */
const QUOTA_NAMES = optionNames<Quota>({
  queuedMax: true,
  runningMax: true,
  submitsPerSecond: true,
  storedBytesMax: true,
});

const THROUGH_OUTAGES: UnaryOptions = {
  timeoutMs: WATCH_OUTAGE_MS_MAX,
  connectTimeoutMs: WATCH_OUTAGE_MS_MAX,
  repeat: "safe",
};

/**
 * Makes a client. Connects with the first call.
 *
 * @throws BatonError invalid_argument: a misspelt option, a malformed address
 */
export function createClient(options: ClientOptions = {}): Client {
  return new BatonClient(readOptions(options, OPTION_NAMES));
}

/** The client, with methods that take any task: for callers that have checked their types already. */
export class BatonClient implements Client {
  static {
    refusingTransactions(this.prototype);
  }

  readonly #services: Services;
  readonly #submits: CallGroups<JobSpec, SubmitResponse>;
  readonly #safe: UnaryOptions;
  readonly #once: UnaryOptions;
  readonly #handles: JobHandles;
  readonly #warnings: Warnings;
  readonly #throughMiddleware: (
    jobs: JobSpec[],
    submit: (jobs: JobSpec[]) => Promise<readonly SubmitResponse[]>,
    isInOutbox?: boolean,
  ) => Promise<readonly SubmitResponse[]>;
  readonly bulkChanges: Client["bulkChanges"];
  readonly queues: Client["queues"];
  readonly tasks: Client["tasks"];
  readonly schedules: Client["schedules"];
  readonly calendars: Client["calendars"];
  readonly channels: Client["channels"];
  readonly undelivered: Client["undelivered"];
  readonly homes: Client["homes"];
  readonly streams: Client["streams"];
  readonly webhooks: Client["webhooks"];
  readonly emit: Client["emit"];
  readonly appEvents: Client["appEvents"];
  readonly holds: Client["holds"];
  readonly secrets: Client["secrets"];
  readonly deployments: Client["deployments"];
  readonly limits: Client["limits"];
  readonly workflows: Client["workflows"];
  readonly runs: Client["runs"];
  readonly keys: Client["keys"];
  readonly sessions: Client["sessions"];
  readonly roles: Client["roles"];
  readonly tokens: Client["tokens"];
  readonly audit: Client["audit"];

  constructor(options: ClientOptions) {
    const timeoutMs = checkedTimeoutMs(options.timeoutMs ?? CALL_TIMEOUT_MS_DEFAULT);
    const connection = resolveConnection(options);
    const { middleware = [], logger = stderrLogger } = options;
    const through = clientMiddleware(middleware, connection.namespace, logger);
    const { namespace } = connection;
    // Keys are made before the middleware, whose additions can differ between attempts. Secrets are replaced after it, as it can add text.
    this.#throughMiddleware = (jobs, submit, isInOutbox = false) =>
      withFollowUpKeys(JOB, { namespace, isInOutbox }, jobs, (keyed) =>
        through(jobs, (specs) =>
          submit(
            specs.map((spec, at) => withSecrets(withoutGivenSecrets(keyed(spec, at), namespace))),
          ),
        ),
      );
    const connectTimeoutMs = options.connectTimeoutMs ?? CONNECT_TIMEOUT_MS_DEFAULT;
    this.#warnings = new Warnings(logger);
    const hasOwnTimeouts = (options.timeoutMs ?? options.connectTimeoutMs) !== undefined;
    const limits = {
      timeoutMs,
      connectTimeoutMs,
      beginOutageWait: hasOwnTimeouts ? undefined : () => beginOutageWait(this.#warnings),
    };
    this.#safe = { ...limits, repeat: "safe" };
    this.#once = { ...limits, repeat: "once" };
    this.#services = openServices(connection, clientReader(options), this.#safe);
    this.#services.values.unescapesInputs = options.showsStoredInputs !== true;
    this.#submits = new CallGroups(this.#services, SUBMIT, this.#once);
    const unary: Pick<Calls, "services" | "ask" | "once"> = {
      services: this.#services,
      ask: (method, request) => this.#ask(method, request),
      once: (method, request) => this.#call(method, request, this.#once),
    };
    this.#handles = makeJobHandles({
      ...unary,
      explain: (kind, id) => this.explain(kind, id),
      get: <Output>(id: string) => this.getJob<Output>(id),
      logs: (id) => this.logs(id),
      countJobs: (filter) => this.countJobs(filter),
      warnings: this.#warnings,
      pollJobs: (filter, signal) => this.#count(filter, { ...THROUGH_OUTAGES, signal }),
      jobs: <Output>(filter: JobFilter) => this.#jobs<Output>(filter, true),
    });
    const { queues, tasks, parseJson } = this.#services;
    const toTask = (task: WireTaskDefinition) => toTaskDefinition(task, parseJson);
    this.queues = {
      list: async () => (await this.#ask(queues.list, {})).queues.map(toQueue),
      pause: async (name, reason = "") => toQueue(await this.#ask(queues.pause, { name, reason })),
      resume: async (name) => toQueue(await this.#ask(queues.resume, { name })),
    };
    this.tasks = {
      list: async () => (await this.#ask(tasks.list, {})).tasks.map(toTask),
      get: async (name) => toTask(await this.#ask(tasks.get, { name })),
      delete: (name) => this.#ask(tasks.delete, { name }),
      put: async (task) => {
        const clearsLimits = task.limits?.length === 0;
        return toTask(await this.#ask(tasks.put, { ...toWireTaskDefinition(task), clearsLimits }));
      },
    };
    const { explainWait } = this.#handles;
    const calls: Calls = { ...unary, job: (id) => this.job(id), explainWait };
    this.bulkChanges = makeBulkChanges(calls);
    this.schedules = makeSchedules(calls);
    this.calendars = makeCalendars(calls);
    this.channels = makeChannels(calls);
    this.undelivered = makeUndelivered(calls);
    this.homes = makeHomes(calls);
    this.streams = makeStreams(calls);
    this.webhooks = makeWebhooks(calls);
    this.emit = refusingTransactions({ emit: makeEmit(calls, this.#safe) }).emit;
    this.appEvents = makeAppEvents(calls);
    this.holds = makeHolds(calls);
    this.secrets = makeSecrets(calls);
    this.deployments = makeDeployments(calls);
    this.limits = makeJobLimits(calls);
    this.workflows = makeWorkflows(calls);
    this.runs = makeRuns(calls, this.#once);
    this.keys = makeKeys(calls);
    this.sessions = makeSessions(calls);
    this.roles = makeRoles(calls);
    this.tokens = makeRunTokens((runId, request) =>
      this.#ask(this.#services.runs.createToken, { runId, ...request }),
    );
    this.audit = makeAudit(calls);
    for (const part of Object.values(this)) refusingTransactions(Object(part));
  }

  async explain(kind: ExplainedKind, name: string): Promise<Explanation> {
    return toExplanation(await this.#ask(this.#services.holds.explain, { kind, name }));
  }

  enqueue<Output>(
    task: Task | string,
    input: unknown,
    options: InTransaction,
  ): Promise<OutboxResultHandle<Output>>;
  enqueue<Output>(
    task: Task | string,
    input?: unknown,
    options?: EnqueueOptions,
  ): Promise<JobHandle<Output>>;
  enqueue(
    task: Task | string,
    input?: unknown,
    options?: EnqueueOptions | InTransaction,
  ): Promise<JobHandle | OutboxHandle> {
    return hasTransaction(options)
      ? this.#enqueueIn(task, input, options)
      : this.enqueueChild({ task, input, options });
  }

  async #enqueueIn(
    task: Task | string,
    input: unknown,
    { tx, ...options }: InTransaction,
  ): Promise<OutboxHandle> {
    const [written] = await this.#writeJobs(tx, [await toJobSpec({ task, input, options })]);
    assert(written !== undefined);
    return written;
  }

  async #writeJobs(tx: unknown, specs: JobSpec[]): Promise<readonly OutboxHandle[]> {
    const { namespace, codec } = this.#services.connection;
    let written: readonly OutboxHandle[] = [];
    if (specs.length === 0) return written;
    const write = async (jobs: JobSpec[]): Promise<SubmitResponse[]> => {
      written = await writeEntries(
        this.#services.connection,
        tx,
        await Promise.all(
          jobs.map(async (job) => entryOfJob(await encoded(job, codec), namespace)),
        ),
      );
      return jobs.map(() => ({ jobId: "", isDuplicate: false, state: "" }));
    };
    await this.#throughMiddleware(specs, write, true);
    return written.map((one) => withResult(one, (id, wanted) => this.job(id).result(wanted)));
  }

  /** Submits one job outside a transaction. @param reader reads the job's result and streams, in place of the client's own */
  async enqueueChild<Output>(
    request: JobRequest,
    reader?: ClientReader,
  ): Promise<JobHandle<Output>> {
    const spec = await toJobSpec(request);
    const [submitted] = await this.#throughMiddleware([spec], async ([job = spec]) => [
      await this.#withDefinitions([request.task], () =>
        this.#services.values.sendOne(job, this.#submits.send),
      ),
    ]);
    assert(submitted !== undefined);
    return this.#handles.job<Output>(submitted, reader);
  }

  enqueueMany<Output>(
    first: Task | string | readonly JobRequest[],
    ...rest: [InTransaction] | [readonly unknown[], InTransaction]
  ): Promise<readonly OutboxResultHandle<Output>[]>;
  enqueueMany<Output>(
    first: Task | string | readonly JobRequest[],
    inputs?: readonly unknown[],
    options?: BulkOptions<unknown>,
  ): Promise<JobBatch<Output>>;
  async enqueueMany<Output>(
    first: Task | string | readonly JobRequest[],
    inputs: readonly unknown[] | InTransaction = [],
    options?: BulkOptions<unknown> | InTransaction,
  ): Promise<JobBatch<Output> | readonly OutboxHandle[]> {
    const { requests, within } = readBulk(first, inputs, options);
    const jobs = await toJobSpecs(requests);
    if (within !== undefined) return this.#writeJobs(within.tx, jobs);
    if (jobs.length === 0) return this.#handles.bulk<Output>([]);
    const tasks = new Set(requests.map((request) => request.task));
    const submitted = await this.#throughMiddleware(jobs, (specs) =>
      this.#withDefinitions([...tasks], () => submitJobs(this.#services, specs, this.#once)),
    );
    return this.#handles.bulk<Output>(submitted);
  }

  async submitStream(
    requests: AsyncIterable<JobRequest> | Iterable<JobRequest>,
    options: SubmitStreamOptions = {},
  ): Promise<SubmitStreamResult> {
    refuseTransaction("submitStream", options);
    const limits = { ...this.#once, signal: options.signal, waitsForRateLimit: true };
    const submit = async (jobs: JobSpec[]) => {
      const submitted = await submitJobs(this.#services, jobs, limits);
      for (const { isDuplicate, warning } of submitted)
        if (isDuplicate && warning !== undefined) this.#warnings.tell(warning);
      return submitted;
    };
    return submitStream((jobs) => this.#throughMiddleware(jobs, submit), requests, options);
  }

  job<Output>(id: string): JobHandle<Output> {
    return this.#handles.job<Output>({ jobId: id, isDuplicate: false, state: "" });
  }

  async findJob<Output>(task: Task | string, key: JobKey): Promise<JobHandle<Output> | undefined> {
    const request = { task: taskName(task), ...readJobKey(key) };
    const { jobId, state = "" } = await this.#ask(this.#services.jobs.find, request);
    return jobId === undefined
      ? undefined
      : this.#handles.job<Output>({ jobId, state, isDuplicate: false });
  }

  async getJob<Output>(id: string): Promise<Job<Output>> {
    const { jobs, parseJson, values } = this.#services;
    const job = await this.#ask(jobs.get, { jobId: id });
    return toJob<Output>(values.asSubmitted(job), true, parseJson);
  }

  listJobs(filter: JobFilter = {}, options: ListOptions = {}): Promise<JobPage> {
    return this.#page(filter, options);
  }

  countJobs(
    filter: JobFilter = {},
    options?: { readonly includeKinds?: boolean | undefined },
  ): Promise<JobCounts> {
    return this.#count(filter, this.#safe, options?.includeKinds);
  }

  async #count(
    filter: JobFilter,
    options: UnaryOptions,
    includeKinds?: boolean,
  ): Promise<JobCounts> {
    const request = { filter: toWireFilter(filter), includeKinds };
    return toJobCounts(await this.#call(this.#services.jobs.count, request, options));
  }

  search(query: string, options: SearchOptions = {}): Promise<SearchPage> {
    return search(
      { services: this.#services, ask: (method, request) => this.#ask(method, request) },
      query,
      options,
    );
  }

  async errors(filter: JobFilter = {}, { limit }: LimitOfGroups = {}): Promise<ErrorGroups> {
    const request = { filter: toWireFilter(filter), limit };
    return toErrorGroups(await this.#ask(this.#services.jobs.listErrors, request));
  }

  async #page<Output>(filter: JobFilter, options: ListOptions): Promise<PageOf<Output>> {
    const includePayloads = options.includePayloads ?? false;
    const page = await this.#ask(this.#services.jobs.list, {
      filter: toWireFilter(filter),
      limit: options.limit,
      cursor: options.cursor ?? "",
      includePayloads,
      hideEndedFunctions: options.hideEndedFunctions,
    });
    const { parseJson, values } = this.#services;
    return {
      jobs: page.jobs.map((job) =>
        toJob<Output>(values.asSubmitted(job), includePayloads, parseJson),
      ),
      nextCursor: page.nextCursor === "" ? undefined : page.nextCursor,
      searchedBackTo: page.searchedBackTo,
    };
  }

  jobs(
    filter: JobFilter = {},
    options: { readonly includePayloads?: boolean | undefined } = {},
  ): AsyncGenerator<Job, void, undefined> {
    return this.#jobs(filter, options.includePayloads ?? false);
  }

  async *#jobs<Output>(
    filter: JobFilter,
    includePayloads: boolean,
  ): AsyncGenerator<Job<Output>, void, undefined> {
    const options = { includePayloads, limit: PAGE_JOBS };
    const pages = pagesOf((cursor) => this.#page<Output>(filter, { ...options, cursor }));
    for await (const page of pages) yield* page.jobs;
  }

  watch(filter: JobFilter = {}, options: WatchOptions = {}): AsyncIterable<JobEvent> {
    return watchEvents(this.#services, filter, options.afterSequence, options.signal);
  }

  async cancelMany(
    filter: ChangeFilter<JobFilter>,
    options: CancelManyOptions = {},
  ): Promise<CancelManyResult> {
    const { limit, reason = "" } = options;
    const request = {
      jobId: "",
      filter: toChangeFilter(filter, "cancel"),
      limit,
      reason,
    };
    return this.#call(this.#services.jobs.cancel, request, this.#once);
  }

  async redrive(id: string, options?: RedriveOptions): Promise<void> {
    const checks = toRedriveChecks(options);
    const request = { jobId: id, filter: undefined, limit: undefined, ...checks };
    await this.#call(this.#services.jobs.redrive, request, this.#once);
  }

  async planRedrive(id: string, options?: RedriveOptions): Promise<RetryPlan> {
    const request = { jobId: id, ...toRedriveChecks(options) };
    return toView(await this.#ask(this.#services.runs.planRedrive, request));
  }

  async redriveMany(
    filter: ChangeFilter<JobFilter>,
    options: LimitOption = {},
  ): Promise<RedriveManyResult> {
    const request = {
      jobId: "",
      filter: toChangeFilter(filter, "redrive"),
      limit: options.limit,
    };
    const { inDoubtCount, repairedCount, ...result } = await this.#call(
      this.#services.jobs.redrive,
      request,
      this.#once,
    );
    return {
      ...result,
      ...(inDoubtCount !== undefined && { inDoubtCount }),
      ...(repairedCount !== undefined && { repairedCount }),
    };
  }

  async workers(): Promise<readonly WorkerView[]> {
    return (await this.#ask(this.#services.workers.list, {})).workers.map(toWorker);
  }

  async stepDown(): Promise<ServerView> {
    return toServer(await this.#call(this.#services.servers.stepDown, {}, this.#once));
  }

  async drainServer(server: string): Promise<ServerView> {
    return toServer(await this.#ask(this.#services.servers.drain, { server }));
  }

  async undrainServer(server: string): Promise<ServerView> {
    return toServer(await this.#ask(this.#services.servers.undrain, { server }));
  }

  async servers(): Promise<readonly ServerView[]> {
    return (await this.#ask(this.#services.servers.list, {})).servers.map(toServer);
  }

  async refusals(): Promise<readonly RefusalView[]> {
    return (await this.#ask(this.#services.servers.listRefusals, {})).refusals;
  }

  async loops(): Promise<readonly LoopView[]> {
    return (await this.#ask(this.#services.servers.listLoops, {})).loops;
  }

  async risks(): Promise<readonly Risk[]> {
    return toView(await this.#ask(this.#services.holds.listRisks, {})).risks;
  }

  async dismissRisk(
    kind: string,
    options: Parameters<Client["dismissRisk"]>[1] = {},
  ): Promise<void> {
    refuseUnset(options, "");
    const before = toDate("option before", options.before);
    await this.#ask(this.#services.holds.dismissRisk, { kind, name: options.name, before });
  }

  async diagnose(): Promise<Diagnosis> {
    return toView(await this.#ask(this.#services.servers.diagnose, {}));
  }

  async namespaces(): Promise<readonly NamespaceView[]> {
    return (await this.#ask(this.#services.namespaces.list, {})).namespaces;
  }

  async setQuota(quota: Partial<Quota>): Promise<Quota> {
    checkOptionNames(quota, QUOTA_NAMES);
    return toView(await this.#ask(this.#services.namespaces.putQuota, quota));
  }

  async whoAmI(): Promise<IdentityView> {
    return toIdentity(await this.#ask(this.#services.access.whoAmI, {}));
  }

  async *logs(
    jobId: string,
    options: { readonly attempt?: number | undefined } = {},
  ): AsyncGenerator<LogLine, void, undefined> {
    const { jobs, parseJson } = this.#services;
    const request = { jobId, attempt: options.attempt ?? 0, limit: undefined };
    const pages = pagesOf((cursor) => this.#ask(jobs.listLogs, { ...request, cursor }));
    for await (const page of pages) yield* page.lines.map((line) => toLogLine(line, parseJson));
  }

  close(): void {
    this.#services.close();
  }

  /** Submits. If the server does not know one of the tasks, registers their definitions and submits once more. */
  async #withDefinitions<Response>(
    tasks: readonly (Task | string)[],
    submit: () => Promise<Response>,
  ): Promise<Response> {
    try {
      return await submit();
    } catch (error) {
      const missing = lacksDefinition(error, "task") ? tasks.filter((task) => isTask(task)) : [];
      if (missing.length === 0) throw error;
      for (const task of missing) await this.tasks.put(task);
      return submit();
    }
  }

  #ask<Request extends object, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response> {
    return this.#call(method, request, this.#safe);
  }

  async #call<Request extends object, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
    options: UnaryOptions,
  ): Promise<Response> {
    checkMessage(request);
    return callUnary(this.#services, method, request, options);
  }
}

interface PageOf<Output> extends JobPage {
  readonly jobs: readonly Job<Output>[];
}
