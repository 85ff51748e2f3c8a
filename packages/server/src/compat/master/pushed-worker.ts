/**
 * One worker that serves `proto.WorkerService`, connected as a worker of Baton: what would go down a stream becomes a call. It cannot
 * say what it runs, so each connection is a new worker. Jobs of an earlier one can be reported until its lease ends.
 */
import { randomUUID } from "node:crypto";
import { unescapeFields } from "@baton/sdk/internal";
import { Client, connectivityState, credentials, Metadata } from "@grpc/grpc-js";
import { z } from "zod";

import type { MethodContext } from "../../api/grpc/methods.ts";
import type { Operations } from "../../app/operations.ts";
import type { AttemptOutcome } from "../../engine/outcomes/dispatch/outcomes.ts";
import { outcomeOfStop } from "../../engine/outcomes/dispatch/stops.ts";
import type { WorkerConnection } from "../../engine/connections/dispatch/worker-connection.ts";
import type { StopReason, WorkerSink } from "../../engine/workers/dispatch/worker-session.ts";
import type { AttemptRef } from "../../engine/jobs/domain/job.ts";
import { GIVEN_BACK } from "../../engine/outcomes/domain/outcome.ts";
import type { WorkerHello } from "../../engine/workers/domain/worker-hello.ts";
import { WorkerServiceService } from "../gen/conductor/master.ts";
import { jobTaskId } from "../conductor/domain/task-id.ts";
import { masterJobMessage } from "./master-job.ts";
import { PUSHED_WORKER_SDK } from "./master-worker.ts";

/** Heartbeats come every 5 seconds. */
const SILENT_MS_MAX = 15_000;
/** How long it can report to another server when its own one is gone. */
const LEASE_MS = 30_000;
const CALL_MS_MAX = 5_000;

/** What is kept of a worker, so that any server can call it. */
export const Registration = z.object({
  address: z.string(),
  slots: z.int(),
  tasks: z.array(z.string()),
});
export type Registration = z.infer<typeof Registration>;

export interface PushedWorkerOptions {
  readonly id: string;
  readonly registration: Registration;
  /** It came back with a heartbeat. */
  readonly isRecovered: boolean;
  /** Operations with the rights of the worker's own key. */
  readonly operations: Operations;
  /** Operations with all permissions, in the same namespace. */
  readonly keeper: Operations;
  readonly context: MethodContext;
  readonly onClosed: () => void;
}

export class PushedWorker {
  readonly options: PushedWorkerOptions;
  /** Rejects when it is not let in. */
  readonly connected: Promise<WorkerConnection>;
  readonly #client: Client;
  readonly #stopping = new AbortController();
  readonly #silence: NodeJS.Timeout;
  /** By the ids that the worker knows. `assigned` resolves when the worker has answered. */
  readonly #running = new Map<string, { ref: AttemptRef; assigned: Promise<void> }>();
  /** It did not take a job, and gets no other one until a heartbeat finds it reachable. */
  #isRefusing = false;
  #isClosed = false;
  #epoch: number | undefined;

  constructor(options: PushedWorkerOptions) {
    this.options = options;
    this.#client = new Client(options.registration.address, credentials.createInsecure(), {
      "grpc.max_reconnect_backoff_ms": CALL_MS_MAX,
      // A restarted worker must not inherit the broken connection to its address.
      "grpc.use_local_subchannel_pool": 1,
    });
    this.connected = options.operations.workerConnect(
      helloOf(options),
      this.#sink(),
      ({ epoch }) => {
        this.#epoch = epoch;
      },
    );
    this.connected.catch(() => this.#close());
    // The lease alone would not do: outcomes that this server reports in the worker's place renew it.
    this.#silence = setTimeout(
      () => this.lose(`was silent for ${SILENT_MS_MAX / 1_000} seconds`),
      SILENT_MS_MAX,
    ).unref();
    options.context.openStreams.add(this.#stopping);
    this.#stopping.signal.addEventListener("abort", () => this.#close());
  }

  /** The worker is alive, and so are its jobs. @returns how many it has */
  async heartbeat(): Promise<number> {
    const connection = await this.connected;
    if (this.#isClosed) return 0;
    this.#silence.refresh();
    connection.heartbeat();
    connection.progress(
      Array.from(this.#running.values(), ({ ref }) => ({ ...ref, value: undefined })),
    );
    if (
      this.#isRefusing &&
      this.#client.getChannel().getConnectivityState(true) === connectivityState.READY
    ) {
      this.#isRefusing = false;
      connection.relieved();
    }
    return this.#running.size;
  }

  assignedAs(jobId: string): AttemptRef | undefined {
    return this.#running.get(jobId)?.ref;
  }

  runs(ref: AttemptRef): boolean {
    return this.#running.has(this.#idOf(ref));
  }

  /** Ends an attempt. @returns whether the outcome counts */
  async finish(outcome: AttemptOutcome): Promise<boolean> {
    this.#running.delete(this.#idOf(outcome));
    return (await (await this.connected).outcomes([outcome])).length === 0;
  }

  /** Disconnects it, and puts its jobs back at once. That counts as no failure of them. */
  lose(reason: string): void {
    const error = { code: "worker_lost", message: `The worker ${this.options.id} ${reason}.` };
    this.#close();
    for (const { ref } of this.#running.values()) {
      this.finish({ ...ref, kind: "lost", error }).catch(this.#warn);
    }
  }

  #idOf(ref: AttemptRef): string {
    return jobTaskId(ref, this.#epoch);
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearTimeout(this.#silence);
    this.#client.close();
    this.options.context.openStreams.delete(this.#stopping);
    this.options.onClosed();
    // A sweep detaches the worker if this fails.
    this.connected.then((connection) => connection.closed(false)).catch(() => undefined);
  }

  #sink(): WorkerSink {
    const isRefusing = (): boolean => this.#isRefusing;
    const isClosed = (): boolean => this.#isClosed;
    return {
      get isFull() {
        return isRefusing();
      },
      get isOver() {
        return isClosed();
      },
      jobs: (jobs) => {
        for (const { id: jobId, attempt, options } of jobs) {
          const ref = { jobId, attempt };
          const assigned = this.#assign(ref, options?.traceParent).catch(this.#warn);
          this.#running.set(this.#idOf(ref), { ref, assigned });
        }
      },
      stop: (refs, reason) => {
        for (const { jobId, attempt } of refs)
          this.#stop({ jobId, attempt }, reason).catch(this.#warn);
      },
      goodbye: () => this.#close(),
    };
  }

  async #assign(ref: AttemptRef, traceParent: string | undefined): Promise<void> {
    const { id: workerId, keeper, registration } = this.options;
    // The stored input has no values of secrets, which must not travel without TLS.
    const stored = await keeper.jobGet(ref.jobId).catch(this.#warn);
    if (!this.runs(ref)) return;
    if (stored === undefined) return this.#giveBack(ref);
    const job = { ...masterJobMessage(stored), id: this.#idOf(ref), status: "assigned" };
    if (stored.inputContentType === undefined) unescapeFields(job);
    const answer = await this.#call(
      WorkerServiceService.assignJob,
      { workerId, job },
      traceParent,
    ).catch(this.#warn);
    if (answer?.accepted === true) return;
    await this.#giveBack(ref, { mayHaveBegun: answer === undefined });
    if (answer !== undefined || this.#isClosed) return;
    const message = `Cannot call it at ${registration.address}. Check that it listens there, without TLS.`;
    await keeper.workerRefuse({ name: workerId, code: "unavailable", message });
  }

  async #giveBack(ref: AttemptRef, { mayHaveBegun = false } = {}): Promise<void> {
    this.#isRefusing = true;
    // `relieved` makes the engine count the free slots again. It finds none while the worker is refusing, and sends no further job.
    (await this.connected).relieved();
    if (this.runs(ref)) await this.finish({ ...ref, ...GIVEN_BACK, mayHaveBegun });
  }

  /** Ends the attempt first: the worker reports a job that it stops as a failure. */
  async #stop(ref: AttemptRef, cause: StopReason): Promise<void> {
    const jobId = this.#idOf(ref);
    const running = this.#running.get(jobId);
    if (running === undefined) return;
    this.#running.delete(jobId);
    if (cause !== "stale_lease") await this.finish({ ...ref, ...outcomeOfStop(cause) });
    await running.assigned;
    const reason = cause === "cancelled" ? "user_cancelled" : "timeout";
    await this.#call(WorkerServiceService.cancelJob, { workerId: this.options.id, jobId, reason });
  }

  async #call<Request, Response>(
    method: {
      readonly path: string;
      readonly requestSerialize: (request: Request) => Buffer;
      readonly responseDeserialize: (bytes: Buffer) => Response;
    },
    request: Request,
    traceParent?: string,
  ): Promise<Response> {
    const { path, requestSerialize, responseDeserialize } = method;
    const { promise, resolve, reject } = Promise.withResolvers<Response>();
    const options = { deadline: Date.now() + CALL_MS_MAX };
    const metadata = new Metadata();
    if (traceParent !== undefined) metadata.set("traceparent", traceParent);
    this.#client.makeUnaryRequest(
      path,
      requestSerialize,
      responseDeserialize,
      request,
      metadata,
      options,
      (error, response) => {
        if (error !== null) reject(error);
        else if (response === undefined) reject(new Error("the worker answered nothing"));
        else resolve(response);
      },
    );
    return promise;
  }

  readonly #warn = (error: unknown): undefined => {
    const { context, id } = this.options;
    if (!this.#isClosed)
      context.logger.warn({ err: error, worker: id }, "a call for a registered worker failed");
  };
}

function helloOf({ id, registration, isRecovered }: PushedWorkerOptions): WorkerHello {
  return {
    instance: randomUUID(),
    // Lists show a worker as recovered from its second connection on.
    connection: isRecovered ? 2 : 1,
    name: id,
    tasks: registration.tasks.map((name) => ({ name, maxAttempts: 1 })),
    queues: [],
    slots: registration.slots,
    prefetch: 0,
    labels: {},
    host: registration.address,
    pid: 0,
    sdk: PUSHED_WORKER_SDK,
    leaseMs: LEASE_MS,
    held: [],
    keepsDefinitions: true,
    isPinned: true,
  };
}
