/**
 * A worker process: takes jobs from a server, runs their handlers, reports how they ended.
 *
 * What it guarantees:
 * - An outcome is kept until the server has acknowledged it, and presented again on every new stream.
 * - No attempt is worked on past the worker's lease: without contact for so long, all handlers are aborted.
 * - No attempt is started without a lease: one that reaches a worker which has rested for half of it waits for the next answer.
 * - A job that arrives again while it is held is not run again.
 * - Whatever a handler does after its attempt is over changes nothing.
 * - Everything that waits is bounded; at a bound no further job is started.
 */
import { randomUUID } from "node:crypto";

import { deferred } from "../base/deferred.ts";
import { BatonError } from "../base/errors.ts";
import {
  RESULT_BYTES_MAX_DEFAULT,
  STOP_GRACE_MS,
  WORKER_LEASE_MS_DEFAULT,
} from "../base/limits.ts";
import { BatonClient } from "../create-client.ts";
import type {
  LeasedJob,
  OutcomesAck,
  Welcome,
  Manifest,
  Registration,
} from "../gen/baton/v1/worker.ts";
import { AppendOutbox } from "../streams/append-outbox.ts";
import { toBatonError } from "../transport/rpc-error.ts";
import { openServices, type Services } from "../transport/services.ts";
import { AttemptValues } from "../values/attempt-values.ts";
import { afterTransfers } from "../values/transfers.ts";
import type { Attempt } from "./attempt.ts";
import { Attempts } from "./attempts.ts";
import type { Activation } from "./checkpoints.ts";
import type { Clock } from "./clock.ts";
import { enqueueNext } from "./enqueue-next.ts";
import { FailureLog } from "./failure-log.ts";
import { helloOf, isRefusal, unenforced } from "./hello.ts";
import { Lease } from "./lease.ts";
import { Lifetime } from "./lifetime.ts";
import {
  checkSlots,
  resolveWorkerOptions,
  type FunctionWorkerOptions,
  type WorkerOptions,
  type WorkerSettings,
} from "./options.ts";
import { Outgoing } from "./outgoing.ts";
import { reconnectDelayMs } from "./reconnect-delay.ts";
import { runUntilSignal } from "./run-until-signal.ts";
import { sendSchedules } from "./declare/send-schedules.ts";
import { sendWorkflows } from "./declare/send-workflows.ts";
import { Session, type SessionEnd, type SessionEvents } from "./session.ts";
import { WorkerFigures, workerMetricsText } from "./worker-figures.ts";
import type { GuestWorker, WorkerRunOptions, WorkerState } from "./worker.ts";
import { isTransient, sendSubscriptions } from "../app-events/register.ts";
import { pause } from "../base/timeout.ts";
import { manifestOf, readRegistration } from "./declare/manifest.ts";

const REGISTER_RETRY_MS = 1_000;

/** What a worker depends on beside its options. */
export interface WorkerEnvironment {
  readonly clock: Clock;
  /** Uniform in [0, 1). */
  readonly random: () => number;
}

/** {@link createWorker} with time and chance as parameters. @internal */
export function makeWorker(
  options: WorkerOptions | FunctionWorkerOptions,
  environment: WorkerEnvironment,
): GuestWorker {
  return new StreamWorker(resolveWorkerOptions(options), environment);
}

type Phase = "idle" | "running" | "draining" | "stopping" | "stopped";

class StreamWorker implements GuestWorker {
  readonly #settings: WorkerSettings;
  readonly #environment: WorkerEnvironment;
  readonly #id = randomUUID();
  readonly #outgoing: Outgoing;
  readonly #lease = new Lease();
  /** 0 until a server has named the default. It never changes after that: a shorter one would end before what was granted. */
  #leaseMs: number;
  readonly #failureLog: FailureLog;
  readonly #figures: WorkerFigures;
  readonly #attempts: Attempts;
  readonly #values: AttemptValues;
  readonly #started = deferred<void>();
  readonly #closed = deferred<void>();
  #phase: Phase = "idle";
  #lifetime: Lifetime;
  /** Why it drains, if that is a failure. */
  #refusal: BatonError | undefined;
  /** Why its latest connection has failed. */
  #outage: string | undefined;
  #session: Session | undefined;
  /** It has sent this worker away, so it is the last one to connect to. */
  #leftServer: string | undefined;
  #client: BatonClient | undefined;
  /** For stored values. */
  #services: Services | undefined;
  /** Of the latest server. */
  #features: readonly string[] = [];
  #isWelcomed = false;
  #wasEverWelcomed = false;
  #hasStarted = false;
  #isPaused = false;
  #manifest: Manifest | undefined;
  #registered: Promise<void> | undefined;
  #failures = 0;
  #connectionCount = 0;
  #contactAt = 0;
  #isFlushPlanned = false;
  #cancelReconnect: (() => void) | undefined;
  #cancelLeaseTimer: (() => void) | undefined;
  #cancelProgressTimer: (() => void) | undefined;
  #cancelStopTimer: (() => void) | undefined;

  constructor(settings: WorkerSettings, environment: WorkerEnvironment) {
    this.#settings = settings;
    this.#leaseMs = settings.leaseMs ?? 0;
    this.#environment = environment;
    this.#failureLog = new FailureLog(
      settings.logger,
      environment.clock,
      settings.connection.namespace,
    );
    this.#lifetime = new Lifetime(environment.clock);
    this.#figures = new WorkerFigures(settings.tasks.keys());
    this.#values = new AttemptValues({
      codec: settings.connection.codec,
      client: () => (this.#services ??= openServices(settings.connection)).values,
      logger: settings.logger,
    });
    this.#outgoing = new Outgoing(new AppendOutbox(() => this.#planFlush(), this.#values));
    this.#attempts = new Attempts({
      values: this.#values,
      figures: this.#figures,
      failures: this.#failureLog,
      settings,
      clock: environment.clock,
      outbox: this.#outgoing.outcomes,
      sink: {
        progress: (attempt, value) => {
          if (attempt.phase !== "running") return;
          this.#outgoing.progress.set(attempt, value);
          this.#planFlush();
        },
        log: (attempt, level, message, fields) => {
          if (attempt.phase !== "running") return;
          this.#outgoing.logs.add(attempt, level, message, fields);
          this.#planFlush();
        },
        chunks: (attempt) => (attempt.chunks ??= this.#outgoing.appends.open(attempt)),
        enqueue: enqueueNext(() => this.#ownClient(), this.#settings.tasks),
        activation: (attempt) => this.#activation(attempt),
      },
      hasLease: () => !this.#lease.isOver(environment.clock.now()),
      leaseMs: () => this.#leaseMs,
      pendingCommit: (attempt) =>
        this.#isWelcomed ? this.#outgoing.checkpoints.pendingOf(attempt) : undefined,
      beforeStart: () => this.#returnLateJobs(),
      onChange: () => this.#planFlush(),
    });
    // The caller of start() gets its rejection, if there is one.
    this.#started.promise.catch(() => undefined);
  }

  get state(): WorkerState {
    if (this.#phase === "stopping") return "draining";
    if (this.#phase !== "running") return this.#phase;
    if (this.#isPaused) return "draining";
    if (this.#isWelcomed) return "active";
    return this.#wasEverWelcomed ? "detached" : "connecting";
  }

  get closed(): Promise<void> {
    return this.#closed.promise;
  }

  get refusal(): BatonError | undefined {
    return this.#refusal;
  }

  get isWorking(): boolean {
    return this.#attempts.isBusy && !this.#lease.isOver(this.#environment.clock.now());
  }

  pause(): void {
    if (this.#phase !== "running") return;
    this.#isPaused = true;
    this.#wantNoMore();
  }

  resume(): boolean {
    if (this.#phase !== "running" || !this.#isPaused) return true;
    if (this.#outgoing.outcomes.count > 0 || this.#session?.isDrained === false) return false;
    this.#isPaused = false;
    this.#attempts.takeAgain();
    // Only a new connection takes a drain back.
    this.#session?.leave();
    return true;
  }

  start(options?: WorkerRunOptions): Promise<void> {
    if (this.#phase !== "idle") {
      const message = `a worker starts once; this one is ${this.state}`;
      return Promise.reject(new BatonError("invalid_argument", message));
    }
    this.#phase = "running";
    this.#contactAt = this.#environment.clock.now();
    let manifest;
    try {
      this.#beginLifetime(options);
      manifest = manifestOf(this.#settings);
    } catch (error) {
      this.#refuse(error);
      return this.#started.promise;
    }
    const connect = (encoded: Manifest): void => {
      this.#manifest = encoded;
      if (this.#phase === "running") this.#connect();
    };
    if (manifest instanceof Promise)
      manifest.then(connect).catch((error: unknown) => this.#refuse(error));
    else connect(manifest);
    return this.#started.promise;
  }

  drain(): Promise<void> {
    if (this.#phase === "idle") this.#finish();
    if (this.#phase === "running") {
      this.#phase = "draining";
      this.#wantNoMore();
    }
    return this.closed;
  }

  stop(): Promise<void> {
    if (this.#phase === "idle") this.#finish();
    if (this.#phase === "running" || this.#phase === "draining") {
      this.#phase = "stopping";
      this.#wantNoMore();
      this.#attempts.stopAll();
      const { clock } = this.#environment;
      this.#cancelStopTimer = this.#attempts.afterGrace(STOP_GRACE_MS, () => {
        this.#attempts.giveUpAll();
        this.#planFlush();
        const isStoring = (): boolean =>
          this.#isWelcomed &&
          !this.#lease.isOver(clock.now()) &&
          this.#outgoing.outcomes.hasResults;
        this.#cancelStopTimer = afterTransfers(clock, isStoring, STOP_GRACE_MS, () =>
          this.#finish(),
        );
      });
    }
    return this.closed;
  }

  metrics(prefix = "baton"): string {
    const reading = {
      figures: this.#figures,
      slots: this.#settings.slots,
      runningCount: this.#attempts.runningCount,
      isConnected: this.#isWelcomed,
    };
    return workerMetricsText(reading, prefix);
  }

  setSlots(slots: number): void {
    checkSlots(slots);
    if (slots !== this.#settings.slots && this.#settings.lendsSlots !== "always")
      this.#settings.lendsSlots = "never";
    const { slots: before, logger } = this.#settings;
    if (slots === before) return;
    this.#settings.slots = slots;
    logger.info("changed the slots", { before, slots });
    // What it holds comes along to the next connection.
    if (this.#phase === "running") this.#session?.leave();
  }

  async run(options?: WorkerRunOptions): Promise<void> {
    await runUntilSignal(this, options);
    if (this.#refusal !== undefined) throw this.#refusal;
  }

  #beginLifetime(options: WorkerRunOptions | undefined): void {
    this.#lifetime = new Lifetime(this.#environment.clock, options, this.#settings.connection);
    this.#lifetime.watch({
      isConnected: () => this.#isWelcomed,
      isBusy: () => (this.#isWelcomed ? !this.#attempts.isIdle : this.#attempts.runningCount > 0),
      drain: () => void this.drain(),
      stop: () => void this.stop(),
      disconnect: () => {
        this.#finish();
        this.#session?.leave();
      },
    });
  }

  /** Only a worker that drains can return a job without using up its attempt number. */
  #returnLateJobs(): void {
    if (!this.#lifetime.hasDeadline) return;
    if (!this.#attempts.waiting().some((job) => this.#lifetime.isLate(job))) return;
    this.#settings.logger.warn("a job has arrived too late for the deadline; draining");
    void this.drain();
  }

  #tellDeadline(): void {
    if (this.#features.includes("deadlines"))
      return this.#session?.write({
        $case: "deadline",
        value: { remainingMs: this.#lifetime.leftMs },
      });
    this.#leaveOldServer("the server is too old for a worker with a deadline; upgrade it");
  }

  #leaveOldServer(message: string): void {
    this.#settings.logger.error(message);
    this.#refusal = new BatonError("invalid_argument", message);
    // Jobs are on their way already, and would count as lost if the stream just ended.
    void this.drain();
  }

  #activation(attempt: Attempt): Activation | undefined {
    const { runId } = attempt.job;
    if (runId === undefined) return undefined;
    return {
      runId,
      worker: this,
      connection: this.#connectionCount,
      resultBytesMax: this.#attempts.resultBytesMax,
      logger: this.#settings.logger,
      registered: this.#registered,
      fatal: this.#settings.fatal,
      stepLayers: this.#settings.stepLayers,
      supports: (feature) => this.#features.includes(feature),
      codeVersionOf: (run) =>
        this.#features.includes("code-versions") ? this.#settings.codeVersionOf?.(run) : undefined,
      openChunks: (step) => this.#outgoing.appends.open(attempt, step),
      hasStreams: () => attempt.hasStreams,
      isDraining: () => this.#phase !== "running" || this.#isPaused,
      hasLease: () => !this.#lease.isOver(this.#environment.clock.now()),
      fits: this.#lifetime.hasDeadline ? (ms) => this.#lifetime.fits(ms) : undefined,
      wake: (ms) => {
        const awaitedMs = Math.min(Math.ceil(ms), 2 ** 31 - 1);
        this.#outgoing.checkpoints.wake({ runId, jobId: attempt.job.jobId, awaitedMs });
        this.#planFlush();
      },
      checkpoint: (revision, given, isIdle, onlyCalls, planRequest) =>
        this.#values.checkpoint(attempt, given, async (records) => {
          this.#planFlush();
          const { slots } = this.#attempts;
          const awaitsCall = (onlyCalls === true && slots.isHalfFree) || undefined;
          const checkpoint = { revision, records, awaitsCall, planRequest };
          const ack = this.#outgoing.checkpoints.add(attempt, checkpoint);
          if (isIdle !== true || !slots.lends(attempt)) return ack;
          // A function that is held starts nothing, and goes on in a new job.
          return (await slots.lendUntil(attempt, ack)) ? ack : { ...(await ack), isHeld: true };
        }),
    };
  }

  #wantNoMore(): void {
    this.#attempts.giveBack();
    if (this.#isWelcomed) this.#session?.drain();
    this.#planFlush();
  }

  #connect(): void {
    this.#cancelReconnect = undefined;
    this.#outgoing.restart();
    this.#connectionCount += 1;
    const { connection } = this.#settings;
    const events: SessionEvents = {
      onWelcome: (welcome) => this.#onWelcome(welcome),
      onContact: (sentAt, leaseMs) => this.#onContact(sentAt, leaseMs),
      onJobs: (jobs, leaseMsMin) => this.#onJobs(jobs, leaseMsMin),
      isIdle: () => this.#attempts.isIdle,
      onAck: (ack) => this.#onAck(ack),
      onCheckpointAcks: (acks) => this.#outgoing.checkpoints.acknowledge(acks),
      onStreamAcks: (acks) => this.#outgoing.appends.acknowledge(acks),
      onStop: (stops) => this.#attempts.stop(stops),
      onWritable: () => this.#planFlush(),
      onDrainWanted: () => {
        this.#settings.logger.info("drain requested by an operator; finishing running jobs");
        void this.drain();
      },
      onDrained: () => this.#checkDone(),
      onEnd: (end) => this.#onEnd(end),
    };
    const { clock } = this.#environment;
    const hello = helloOf(this.#settings, this.#attempts, {
      workerId: this.#id,
      connection: this.#connectionCount,
      leaseMs: this.#leaseMs,
      manifest: this.#manifest,
      hasDeadline: this.#lifetime.hasDeadline || undefined,
    });
    this.#session = new Session(connection, hello, clock, events, this.#leftServer);
  }

  #onWelcome(welcome: Welcome): void {
    this.#features = welcome.features?.split(" ") ?? [];
    this.#isWelcomed = true;
    this.#wasEverWelcomed = true;
    this.#leaseMs ||= welcome.defaultLeaseMs ?? WORKER_LEASE_MS_DEFAULT;
    this.#outgoing.appends.isServerOld = !this.#features.includes("streams");
    this.#attempts.setResultBytesMax(welcome.payloadBytesMax || RESULT_BYTES_MAX_DEFAULT);
    this.#values.welcome(welcome);
    this.#outgoing.outcomes.discard(welcome.stale);
    this.#attempts.abandon(welcome.stale);
    // Only now it is known that no server has stored it.
    const failed = this.#outgoing.outcomes.failUndeliverable();
    if (failed?.error !== undefined) {
      const { jobId, attempt, error } = failed;
      this.#settings.logger.error(error.message, { jobId, attempt });
    }
    this.#settings.logger.info("connected", { server: welcome.server });
    if (
      !this.#features.includes("batches") &&
      [...this.#settings.tasks.values()].some(({ batch }) => batch)
    )
      this.#settings.logger.warn(
        "each batch has one item: the server is too old for batches; upgrade it",
      );
    this.#lifetime.touch();
    const problem = unenforced(this.#settings, this.#features);
    if (problem !== undefined) this.#leaveOldServer(problem);
    else if (this.#lifetime.hasDeadline) this.#tellDeadline();
    if (this.#refusal === undefined) void this.#register(welcome.registration);
    if (this.#phase !== "running" || this.#isPaused) this.#session?.drain();
    this.#attempts.pump();
    this.#planFlush();
  }

  /** For a server that knows no manifests. */
  async #sendParts(): Promise<Error | undefined> {
    const settings = this.#settings;
    const { subscriptions = [], schedules = [] } = this.#manifest ?? {};
    if (subscriptions.length === 0 && settings.workflows.length === 0) this.#started.resolve();
    // Workflows first: a schedule or an event may start one at once.
    const sent = sendWorkflows(settings);
    this.#registered ??= sent.then(() => undefined);
    const refusal = await sent;
    void sendSchedules(settings, schedules);
    if (subscriptions.length > 0) return refusal ?? sendSubscriptions(settings);
    if (this.#features.includes("app-events")) void sendSubscriptions(settings);
    return refusal;
  }

  /** The start waits for workflows and subscriptions: its caller may start a run by name, or emit, next. */
  async #register(registration?: Registration): Promise<void> {
    const connection = this.#connectionCount;
    const refusal = registration
      ? readRegistration(this.#settings, registration)
      : await this.#sendParts();
    if (refusal === undefined) {
      this.#hasStarted = true;
      this.#started.resolve();
    } else if (isTransient(refusal)) {
      await pause(REGISTER_RETRY_MS, undefined);
      if (this.#phase !== "running" || connection !== this.#connectionCount) return;
      if (registration) this.#session?.leave();
      else void this.#register();
    } else if (!this.#hasStarted) {
      this.#started.reject(refusal);
      void this.drain();
    }
  }

  #onContact(sentAt: number, leaseMs: number): void {
    this.#figures.contacts += 1;
    this.#contactAt = this.#environment.clock.now();
    this.#lease.renew(sentAt, leaseMs);
    this.#guardLease();
    // What a new server calls stale must not start: that is known only after its welcome.
    if (!this.#isWelcomed) return;
    this.#attempts.pump();
    if (!this.#outgoing.appends.needsNewerServer) return;
    // Now, while the lease is fresh.
    this.#settings.logger.error("chunks wait: the server is too old for streams; upgrade it");
    this.#session?.leaveForAnother();
  }

  #onJobs(jobs: readonly LeasedJob[], leaseMsMin: number): void {
    if (this.#lease.remainingMs(this.#environment.clock.now()) < leaseMsMin) this.#lease.end();
    this.#lifetime.touch();
    this.#attempts.accept(jobs);
    this.#guardLease();
  }

  #onAck(ack: OutcomesAck): void {
    const outcomes = this.#outgoing.outcomes.acknowledge(ack.sequence, ack.earlierCount);
    this.#attempts.acknowledge(outcomes, ack.stale);
    if (this.#outgoing.outcomes.hasWaiting) this.#planFlush();
    this.#checkDone();
  }

  #onEnd({ error, wasHealthy, leftServer }: SessionEnd): void {
    this.#leftServer = leftServer;
    this.#session = undefined;
    this.#isWelcomed = false;
    if (this.#phase === "stopped") return this.#close();
    this.#figures.connectionLosses += 1;
    this.#failures = wasHealthy ? 1 : this.#failures + 1;
    if (!this.#wasEverWelcomed && isRefusal(error)) return this.#refuse(error);
    const { clock, random } = this.#environment;
    const outageMs = clock.now() - this.#contactAt;
    const delayMs = reconnectDelayMs(this.#failures, outageMs, random());
    this.#tellOutage(error, delayMs);
    this.#cancelReconnect = clock.after(delayMs, () => this.#reconnect());
    this.#checkDone();
  }

  /** The user's token function can throw, for example while its file is replaced. */
  #reconnect(): void {
    try {
      this.#connect();
    } catch (error) {
      this.#settings.logger.warn(`cannot reconnect: ${String(error)}`);
      this.#onEnd({ error, wasHealthy: false, leftServer: this.#leftServer });
    }
  }

  #tellOutage(error: unknown, delayMs: number): void {
    const told =
      error === undefined ? undefined : toBatonError(error, this.#settings.connection.address);
    const message = told === undefined ? "the stream was closed" : told.message;
    const fields = { failures: this.#failures, delayMs: Math.round(delayMs) };
    const { logger, onError } = this.#settings;
    // The first failure is often just a cut, and the next one has the cause.
    const isNew = this.#failures <= OUTAGE_TOLD_EVERY && message !== this.#outage;
    this.#outage = message;
    if (told === undefined) logger.info(`${message}; reconnecting`, fields);
    else if (isNew || this.#failures % OUTAGE_TOLD_EVERY === 1)
      logger.warn(`${message}; reconnecting`, fields);
    else logger.debug(`${message}; reconnecting`, fields);
    if (told !== undefined && this.#failures === 1) onError(told, undefined);
  }

  /** The server says that it will never take this worker: no use in asking again. */
  #refuse(error: unknown): void {
    this.#started.reject(toBatonError(error, this.#settings.connection.address));
    this.#finish();
  }

  /** Sees to it that the end of the lease is noticed. A worker that holds nothing has nothing to lose by it. */
  #guardLease(): void {
    if (this.#cancelLeaseTimer !== undefined || this.#phase === "stopped") return;
    if (!this.#attempts.isIdle) this.#watchLease();
  }

  #watchLease(): void {
    const { clock } = this.#environment;
    this.#cancelLeaseTimer = clock.after(this.#lease.remainingMs(clock.now()), () => {
      this.#cancelLeaseTimer = undefined;
      if (this.#lease.isOver(clock.now())) this.#loseLease();
      else this.#watchLease();
    });
  }

  /**
   * Gives everything up that runs, and asks a server anew what is this worker's. When nothing runs there is nothing to
   * fear: what waits does not start before there is a lease again.
   */
  #loseLease(): void {
    if (this.#attempts.needingLease().length > 0) {
      this.#figures.leaseLosses += 1;
      const lostCount = this.#attempts.fence();
      const message = "the lease expired: all handlers were aborted and abandoned";
      this.#settings.logger.error(message, { lostCount, leaseMs: this.#leaseMs });
      this.#session?.abort("the lease expired");
    }
    this.#checkDone();
  }

  /** What was written in one turn of the event loop goes out together: batches form by themselves, without timers. */
  #planFlush(): void {
    if (this.#isFlushPlanned) return;
    this.#isFlushPlanned = true;
    setImmediate(() => {
      this.#isFlushPlanned = false;
      this.#flush();
      this.#checkDone();
    });
  }

  #flush(): void {
    const now = this.#environment.clock.now();
    // After a stop of the whole process the timer may be late; nothing must be reported in between.
    if (
      this.#wasEverWelcomed &&
      this.#lease.isOver(now) &&
      this.#attempts.needingLease().length > 0
    ) {
      return this.#loseLease();
    }
    while (this.#session?.isWritable === true) {
      const message = this.#outgoing.take(now);
      if (message === undefined) break;
      this.#session.write(message, this.#attempts.slots.offer());
    }
    this.#planProgress(now);
  }

  #planProgress(now: number): void {
    if (!this.#outgoing.progress.hasWaiting || this.#cancelProgressTimer !== undefined) return;
    const delayMs = Math.max(0, this.#outgoing.progress.dueAt - now);
    if (delayMs === 0) return;
    this.#cancelProgressTimer = this.#environment.clock.after(delayMs, () => {
      this.#cancelProgressTimer = undefined;
      this.#planFlush();
    });
  }

  /**
   * Ends a worker that drains as soon as nothing is on its way to it and everything is told, or nobody would listen any more.
   */
  #checkDone(): void {
    if (this.#phase !== "draining" && this.#phase !== "stopping") return;
    if (this.#attempts.isBusy) return;
    if (this.#isWelcomed && this.#session?.isDrained === false) return;
    const isOutOfContact = !this.#isWelcomed && this.#lease.isOver(this.#environment.clock.now());
    if (this.#outgoing.outcomes.count > 0 && !isOutOfContact) return;
    this.#finish();
  }

  #finish(): void {
    if (this.#phase === "stopped") return;
    this.#phase = "stopped";
    this.#outgoing.checkpoints.restart(true);
    this.#outgoing.appends.restart();
    this.#failureLog.flush();
    if (this.#outgoing.outcomes.count > 0) {
      const message = "stopped with outcomes that no server has acknowledged";
      this.#settings.logger.warn(message, { outcomeCount: this.#outgoing.outcomes.count });
    }
    const message = `the worker was stopped before it was connected: ${this.#outage ?? `no answer from ${this.#settings.connection.address}`}`;
    if (this.#refusal) void this.closed.then(() => this.#started.reject(this.#refusal));
    else if (this.#wasEverWelcomed) this.#started.resolve();
    else this.#started.reject(new BatonError("connection_failed", message));
    this.#cancelReconnect?.();
    this.#cancelLeaseTimer?.();
    this.#cancelProgressTimer?.();
    this.#cancelStopTimer?.();
    if (this.#session === undefined) this.#close();
    else if (this.#isWelcomed) this.#session.close();
    else this.#session.abort("the worker was stopped");
  }

  /** Its own connection: the worker's carries one stream. Made for the first handler that submits. */
  #ownClient(): BatonClient {
    const { connectionOptions, logger, middleware, secretsInText } = this.#settings;
    return (this.#client ??= new BatonClient(
      { ...connectionOptions, logger, middleware },
      secretsInText,
    ));
  }

  #close(): void {
    this.#lifetime.close();
    this.#client?.close();
    this.#services?.close();
    this.#closed.resolve();
  }
}

/** Failures in a row of which one is told as a warning. */
const OUTAGE_TOLD_EVERY = 10;
