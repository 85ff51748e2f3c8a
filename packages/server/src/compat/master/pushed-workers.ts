/**
 * Workers that serve `proto.WorkerService`: they register with their address, the server calls them with jobs, and they report results.
 * Registrations are kept, because these workers register only once:
 * their next heartbeat brings them back after a restart, on whichever server it reaches.
 */
import { isIP } from "node:net";

import { requestOf, type IncomingCall } from "../../api/grpc/entrance-request.ts";
import type { MethodContext } from "../../api/grpc/methods.ts";
import { outcomeFromMessage } from "../../api/grpc/workers/worker-message.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { checkName, checkWorkName } from "../../base/names.ts";
import { DEFAULT_NAMESPACE, type Caller } from "../../base/scope.ts";
import type { AttemptOutcome } from "../../engine/outcomes/dispatch/outcomes.ts";
import type { AttemptRef } from "../../engine/jobs/domain/job.ts";
import type {
  HeartbeatRequest,
  HeartbeatResponse,
  RegisterWorkerRequest,
  RegisterWorkerResponse,
  ReportResultRequest,
  ReportResultResponse,
} from "../gen/conductor/master.ts";
import { WORKER_TASKS } from "./master-worker.ts";
import { PulledJobs } from "./pulled-jobs.ts";
import { PushedWorker, Registration } from "./pushed-worker.ts";

const SLOTS_MAX = 1_000;
const WORKERS_MAX = 1_000;
/** The caller that stores and reads the registrations, because a worker's own key lacks the permission. */
const KEEPER: Caller = { name: "registered workers", permissions: "all" };

export class PushedWorkers {
  readonly #context: MethodContext;
  readonly #payloadBytesMax: number;
  /** Callers that may be workers. */
  readonly #allowed = new WeakSet<Operations>();
  /** Takes results of jobs that another connection gave out. */
  readonly #jobs = new PulledJobs();
  readonly #workers = new Map<string, PushedWorker>();

  constructor(context: MethodContext, payloadBytesMax: number) {
    this.#payloadBytesMax = payloadBytesMax;
    this.#context = context;
  }

  async register(
    request: RegisterWorkerRequest,
    operations: Operations,
    call: IncomingCall,
  ): Promise<RegisterWorkerResponse> {
    await this.#requireWorker(operations);
    const { workerId, maxConcurrentJobs: slots, capabilities } = request;
    const refuse = async (code: string, message: string): Promise<RegisterWorkerResponse> => {
      await operations.workerRefuse({ name: workerId, code, message });
      return { success: false, message };
    };
    const [, wantedHost = "", port] = /^(.*):(\d+)$/.exec(request.address) ?? [];
    const problem =
      checkName("worker_id", workerId)?.message ??
      (slots < 1 || slots > SLOTS_MAX
        ? `max_concurrent_jobs must be 1 to ${SLOTS_MAX}, got ${slots}`
        : undefined) ??
      (port === undefined ? `address must be host:port, got ${request.address}` : undefined);
    if (problem !== undefined) return refuse("invalid_argument", problem);
    // Only the host that the worker calls from is allowed, so that callers cannot make the server connect elsewhere.
    const { address: host = "" } = requestOf(call).from ?? {};
    if (isOtherHost(wantedHost, host)) {
      const message = `Cannot call ${request.address}: a worker must be on the machine that it registers from, ${host}.`;
      return refuse("address_not_allowed", message);
    }
    const address = `${host.includes(":") ? `[${host}]` : host}:${port}`;
    const other = await this.#otherWith(workerId, address, call);
    if (other !== undefined) {
      const message = `A worker with the id ${workerId} runs at ${other}. Give this one another id.`;
      return refuse("worker_id_in_use", message);
    }
    const more = Object.keys(capabilities).filter(
      (name) => capabilities[name] === "true" && checkWorkName("task", name) === undefined,
    );
    const registration = {
      address,
      slots,
      tasks: [...new Set([...(await usualTasks(operations)), ...more])],
    };
    await this.#start(call, operations, workerId, registration, "registered");
    const keeper = await this.#keeper(call);
    await keeper.recordPut({ kind: "worker", name: workerId, version: 1, value: registration });
    return { success: true, message: "Worker registered successfully" };
  }

  async heartbeat(
    { workerId }: HeartbeatRequest,
    operations: Operations,
    call: IncomingCall,
  ): Promise<HeartbeatResponse> {
    await this.#requireWorker(operations);
    const worker =
      this.#workers.get(this.#keyOf(call, workerId)) ??
      (await this.#resume(call, operations, workerId));
    if (worker === undefined) {
      const message = "It sends heartbeats, but has not registered. Restart it.";
      await operations.workerRefuse({ name: workerId, code: "worker_not_found", message });
      return { ack: false, assignedJobsCount: 0 };
    }
    return { ack: true, assignedJobsCount: await worker.heartbeat() };
  }

  async report(
    { jobId, workerId, result }: ReportResultRequest,
    operations: Operations,
    call: IncomingCall,
  ): Promise<ReportResultResponse> {
    await this.#requireWorker(operations);
    const worker = this.#workers.get(this.#keyOf(call, workerId));
    const ref = worker?.assignedAs(jobId) ?? (await this.#jobs.refOf(operations, jobId));
    const isHere = worker?.options.operations === operations && worker.runs(ref);
    let isTaken = false;
    if (isHere || (await isRunning(operations, ref))) {
      const outcome = outcomeOf(ref, result, this.#payloadBytesMax);
      isTaken = await (isHere
        ? worker.finish(outcome)
        : this.#jobs.finish(operations, ref, outcome));
    }
    const answer = isTaken ? "Result recorded" : "This worker no longer owns the job";
    return { success: isTaken, message: answer };
  }

  /** Throws unless the caller may be a worker in this namespace. It must come first, because what follows uses the rights of KEEPER. */
  async #requireWorker(operations: Operations): Promise<void> {
    if (this.#allowed.has(operations)) return;
    const refusal = operations.refusalOf(["workerConnect"], undefined);
    if (refusal !== undefined) throw refusal;
    // This reads nothing. It is called because it throws in a namespace that the caller may not use.
    await operations.polledSteps([]);
    this.#allowed.add(operations);
  }

  async #keeper(call: IncomingCall): Promise<Operations> {
    return this.#context.entrance.enterAs(KEEPER, requestOf(call).namespace);
  }

  /** The address of another worker with the same id, here or at another server. */
  async #otherWith(
    workerId: string,
    address: string,
    call: IncomingCall,
  ): Promise<string | undefined> {
    const here = this.#workers.get(this.#keyOf(call, workerId));
    const other = here?.options.registration ?? (await this.#kept(call, workerId));
    if (other === undefined || other.address === address) return undefined;
    const keeper = await this.#keeper(call);
    const isAlive =
      here !== undefined ||
      (await keeper.workerList()).some(
        ({ name, state }) => name === workerId && state === "active",
      );
    return isAlive ? other.address : undefined;
  }

  /** A worker that registered before this server started, or with another one. */
  async #resume(
    call: IncomingCall,
    operations: Operations,
    workerId: string,
  ): Promise<PushedWorker | undefined> {
    const registration = await this.#kept(call, workerId);
    if (registration === undefined) return undefined;
    // A registration that an earlier release has stored may lack some of the usual tasks.
    const tasks = [...new Set([...registration.tasks, ...(await usualTasks(operations))])];
    return this.#start(call, operations, workerId, { ...registration, tasks }, "recovered");
  }

  async #kept(call: IncomingCall, workerId: string): Promise<Registration | undefined> {
    const keeper = await this.#keeper(call);
    const kept = (await keeper.recordList("worker")).find(({ name }) => name === workerId);
    return Registration.safeParse(kept?.value).data;
  }

  async #start(
    call: IncomingCall,
    operations: Operations,
    workerId: string,
    registration: Registration,
    how: "registered" | "recovered",
  ): Promise<PushedWorker> {
    const keeper = await this.#keeper(call);
    const key = this.#keyOf(call, workerId);
    const before = this.#workers.get(key);
    const isRecovered = how === "recovered";
    // Another call was faster.
    if (isRecovered && before !== undefined) return before;
    before?.lose("has restarted");
    if (this.#workers.size >= WORKERS_MAX) {
      const message = `This server calls at most ${WORKERS_MAX} workers. Register with another one.`;
      throw new AppError("resource_exhausted", message);
    }
    const worker = new PushedWorker({
      id: workerId,
      registration,
      isRecovered,
      operations,
      keeper,
      context: this.#context,
      onClosed: () => void this.#workers.delete(key),
    });
    this.#workers.set(key, worker);
    // The registration is answered only when the worker is connected, or the next submit could be refused for lack of workers.
    await worker.connected;
    return worker;
  }

  #keyOf(call: IncomingCall, workerId: string): string {
    return JSON.stringify([requestOf(call).namespace ?? DEFAULT_NAMESPACE.namespace, workerId]);
  }
}

/**
 * Whether an address names another machine than the one that calls. Names are not looked up, and those of the own machine mean the
 * caller's: workers send what they listen on.
 */
function isOtherHost(wanted: string, callerHost: string): boolean {
  const host = wanted.replace(/^\[|\]$/g, "");
  if (isIP(host) === 0 || /^(127\.|0\.0\.0\.0$|::1?$)/.test(host)) return false;
  return host !== callerHost.replace(/^::ffff:/, "");
}

/** Those that the worker's key allows. */
async function usualTasks(operations: Operations): Promise<readonly string[]> {
  const { tasks } = await operations.whoAmI();
  return WORKER_TASKS.filter((task) => tasks?.includes(task) ?? true);
}

async function isRunning(operations: Operations, { jobId, attempt }: AttemptRef): Promise<boolean> {
  const job = await operations.jobGet(jobId);
  return job.state === "running" && job.attempt === attempt;
}

/** With the same limits as outcomes that come by a stream. */
function outcomeOf(
  { jobId, attempt }: AttemptRef,
  result: ReportResultRequest["result"],
  payloadBytesMax: number,
): AttemptOutcome {
  const message = result?.error || "The worker gave no reason.";
  const end =
    result?.success === true
      ? { kind: "succeeded", result: Buffer.from(resultText(result.output)), error: undefined }
      : { kind: "retry", error: { code: "failed", message, stack: "" } };
  const durationMs = result?.durationMs ?? 0;
  return outcomeFromMessage(
    { jobId, attempt, durationMs, closesLimits: false, ...end },
    payloadBytesMax,
  );
}

/** JSON stays JSON; other bytes become a text. */
function resultText(output: Buffer): string {
  const text = output.toString("utf8");
  try {
    JSON.parse(text);
    return text;
  } catch {
    return JSON.stringify(text.toWellFormed());
  }
}
