/**
 * A worker process: takes jobs from a server, runs their handlers, reports how they ended.
 *
 * What it guarantees:
 * - An outcome is kept until the server has acknowledged it, and presented again on every new stream.
 * - An attempt lasts until its handler ends, or a server stops it. An expired lease aborts only the handlers that ask for that.
 * - No attempt is started without a lease: one that reaches a worker which has rested for half of it waits for the next answer.
 * - A job that arrives again while it is held is not run again.
 * - Whatever a handler does after its attempt is over changes nothing.
 * - Everything that waits is bounded; at a bound no further job is started.
 */
import { randomUUID } from "node:crypto";

import { BatonError } from "../base/errors.ts";
import { ORPHANED_MS, QUICK_WELCOME_TIMEOUT_MS, STOP_GRACE_MS } from "../base/limits.ts";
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
import { LEASE_EXPIRED_MESSAGE, type Attempt } from "./attempt.ts";
import { Attempts } from "./attempts/attempts.ts";
import type { Activation } from "./checkpoints.ts";
import type { Clock } from "./clock.ts";
import { enqueueNext } from "./enqueue-next.ts";
import { FailureLog } from "./failure-log.ts";
import { helloOf, isRefusal } from "./hello.ts";
import { ServerCheckpoints } from "./server-checkpoints.ts";
import { LeaseKeeper } from "./lease/lease-keeper.ts";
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
import { isTransient } from "./declare/refusals.ts";
import { Session, type SessionEnd, type SessionEvents } from "./session.ts";
import { WorkerFigures, workerMetricsText } from "./worker-figures.ts";
import type { GuestWorker, WorkerRunOptions, WorkerState } from "./worker.ts";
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
  readonly #lease: LeaseKeeper;
  /** Resolved when an expired lease is confirmed again, or the worker ends. */
  #confirmed: PromiseWithResolvers<void> | undefined;
  readonly #failureLog: FailureLog;
  readonly #figures: WorkerFigures;
  readonly #attempts: Attempts;
  readonly #values: AttemptValues;
  readonly #started = Promise.withResolvers<void>();
  readonly #closed = Promise.withResolvers<void>();
  #phase: Phase = "idle";
  #lifetime: Lifetime;
  /** Why the latest connection has failed. */
  #outage: string | undefined;
  #session: Session | undefined;
  /** The server that has sent the worker away, refused it or fallen silent. The next connection tries that server last. */
  #leftServer: string | undefined;
  #client: BatonClient | undefined;
  /** For stored values and the checkpoints of jobs. */
  #services: Services | undefined;
  /** Whether a server has welcomed the current stream. */
  #isWelcomed = false;
  #wasEverWelcomed = false;
  #hasStarted = false;
  #isPaused = false;
  #manifest: Manifest | undefined;
  #failures = 0;
  /** When the heartbeat or hello was sent that the stream has answered last. */
  #contactAt = 0;
  #connectionCount = 0;
  #isFlushPlanned = false;
  #cancelReconnect: (() => void) | undefined;
  #cancelProgressTimer: (() => void) | undefined;
  #cancelStopTimer: (() => void) | undefined;

  constructor(settings: WorkerSettings, environment: WorkerEnvironment) {
    this.#settings = settings;
    this.#environment = environment;
    this.#lease = new LeaseKeeper({
      clock: environment.clock,
      settings,
      workerId: this.#id,
      isHolding: () => !this.#attempts.isIdle,
      streamServer: () => this.#leftServer ?? this.#session?.server,
      onExpired: () => this.#onExpired(false),
      onSealed: () => this.#leaveSealedStream(),
      onOrphaned: () => this.#onExpired(true),
    });
    this.#failureLog = new FailureLog(
      settings.logger,
      environment.clock,
      settings.connection.namespace,
    );
    this.#lifetime = new Lifetime(environment.clock);
    this.#figures = new WorkerFigures(settings.tasks.keys());
    const services = (): Services => (this.#services ??= openServices(settings.connection));
    this.#values = new AttemptValues({
      codec: settings.connection.codec,
      client: () => services().values,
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
        enqueue: enqueueNext(() => this.#ownClient()),
        checkpoints: new ServerCheckpoints(services, settings.logger),
        activation: (attempt) => this.#activation(attempt),
      },
      lease: this.#lease,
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

  get isWorking(): boolean {
    return this.#attempts.isBusy && this.#lease.isValid;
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
    const prepared = this.#lease.prepare();
    if (manifest instanceof Promise || prepared !== undefined) {
      Promise.all([manifest, prepared])
        .then(([encoded]) => connect(encoded))
        .catch((error: unknown) => this.#refuse(error));
    } else connect(manifest);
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
        this.#attempts.giveUpAll("worker_stopped", "the worker was stopped");
        this.#planFlush();
        const isStoring = (): boolean =>
          this.#isWelcomed && this.#lease.isValid && this.#outgoing.outcomes.hasResults;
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
    // The server learns the number of slots from a hello, so the worker reconnects. It keeps its attempts.
    if (this.#phase === "running") this.#session?.leave();
  }

  async run(options?: WorkerRunOptions): Promise<void> {
    await runUntilSignal(this, options);
  }

  #beginLifetime(options: WorkerRunOptions | undefined): void {
    this.#lifetime = new Lifetime(this.#environment.clock, options);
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
    this.#session?.write({ $case: "deadline", value: { remainingMs: this.#lifetime.leftMs } });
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
      fatal: this.#settings.fatal,
      stepLayers: this.#settings.stepLayers,
      codeVersionOf: (run) => this.#settings.codeVersionOf?.(run),
      openChunks: (step) => this.#outgoing.appends.open(attempt, step),
      hasStreams: () => attempt.hasStreams,
      isDraining: () => this.#phase !== "running" || this.#isPaused,
      hasLease: () => attempt.phase === "running" && this.#lease.isValid,
      signal: attempt.signal,
      expiry: attempt,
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
          const ack = this.#outgoing.checkpoints.add(attempt, checkpoint).then(this.#withLease);
          if (isIdle !== true || !slots.lends(attempt)) return ack;
          // A function that is held starts nothing, and goes on in a new job.
          return (await slots.lendUntil(attempt, ack)) ? ack : { ...(await ack), isHeld: true };
        }),
    };
  }

  /**
   * After a stall, an acknowledgement can arrive before the heartbeat that confirms the lease. A step that is recorded as running
   * could not start then, and would be in doubt.
   */
  readonly #withLease = <Ack>(ack: Ack): Ack | Promise<Ack> => {
    if (this.#lease.isValid || this.#phase === "stopped") return ack;
    return (this.#confirmed ??= Promise.withResolvers<void>()).promise.then(() => ack);
  };

  #wantNoMore(): void {
    this.#attempts.stopTaking();
    if (this.#isWelcomed) this.#session?.drain();
    this.#planFlush();
  }

  #connect(): void {
    this.#cancelReconnect = undefined;
    this.#outgoing.restart();
    this.#connectionCount += 1;
    this.#lease.connect(this.#connectionCount);
    const { connection } = this.#settings;
    const events: SessionEvents = {
      onWelcome: (welcome, sentAt) => this.#onWelcome(welcome, sentAt),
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
      leaseMs: this.#lease.leaseMs,
      manifest: this.#manifest,
      hasDeadline: this.#lifetime.hasDeadline || undefined,
    });
    // Every other try waits longer, so that the worker also gets through to a server that is slow.
    const isQuick = this.#wasEverWelcomed && this.#failures % 2 === 1;
    this.#session = new Session(connection, hello, clock, events, {
      avoidedServer: this.#leftServer,
      welcomeTimeoutMs: isQuick ? QUICK_WELCOME_TIMEOUT_MS : undefined,
    });
  }

  #onWelcome(welcome: Welcome, sentAt: number): void {
    this.#isWelcomed = true;
    this.#wasEverWelcomed = true;
    this.#leftServer = undefined;
    this.#lease.welcome(welcome);
    this.#attempts.setResultBytesMax(welcome.payloadBytesMax);
    this.#values.welcome(welcome);
    this.#outgoing.outcomes.discard(welcome.stale);
    this.#attempts.dropStale(welcome.stale);
    this.#confirmLease(sentAt, welcome.leaseMs);
    // An outcome may be replaced only after a welcome, which shows that no server has stored it.
    const failed = this.#outgoing.outcomes.failUndeliverable();
    if (failed?.error !== undefined) {
      const { jobId, attempt, error } = failed;
      this.#settings.logger.error(error.message, { jobId, attempt });
    }
    this.#settings.logger.info("connected", { server: welcome.server });
    this.#lifetime.touch();
    if (this.#lifetime.hasDeadline) this.#tellDeadline();
    void this.#register(welcome.registration);
    if (this.#phase !== "running" || this.#isPaused) this.#session?.drain();
    this.#attempts.pump();
    this.#planFlush();
  }

  /**
   * The start waits for the declarations, because its caller may start a run by name, or emit, next. A refusal fails the start. A worker
   * that has started only logs it: otherwise one change of a role would stop all workers at once.
   */
  async #register(registration: Registration | undefined): Promise<void> {
    const connection = this.#connectionCount;
    const refusal = registration && readRegistration(this.#settings, registration);
    if (refusal === undefined) {
      this.#hasStarted = true;
      this.#started.resolve();
    } else if (isTransient(refusal)) {
      await pause(REGISTER_RETRY_MS, undefined);
      if (this.#phase !== "running" || connection !== this.#connectionCount) return;
      this.#session?.leave();
    } else if (!this.#hasStarted) {
      this.#started.reject(refusal);
      void this.drain();
    }
  }

  #onContact(sentAt: number, leaseMs: number): void {
    this.#confirmLease(sentAt, leaseMs);
    this.#attempts.pump();
  }

  #confirmLease(sentAt: number, leaseMs: number): void {
    this.#figures.contacts += 1;
    this.#contactAt = sentAt;
    const wasValid = this.#lease.isValid;
    this.#lease.confirm(sentAt, leaseMs);
    if (wasValid || !this.#lease.isValid) return;
    this.#attempts.confirm();
    this.#confirmed?.resolve();
    this.#confirmed = undefined;
  }

  #onJobs(jobs: readonly LeasedJob[], leaseMsMin: number): void {
    if (leaseMsMin > 0) this.#lease.requireAtLeast(leaseMsMin);
    this.#lifetime.touch();
    this.#attempts.accept(jobs, this.#lease.gate, this.#contactAt);
    this.#lease.watch();
  }

  #onAck(ack: OutcomesAck): void {
    const outcomes = this.#outgoing.outcomes.acknowledge(ack.sequence, ack.earlierCount);
    this.#attempts.acknowledge(outcomes, ack.stale);
    if (this.#outgoing.outcomes.hasWaiting) this.#planFlush();
    this.#checkDone();
    if (this.#lease.gate.isSealed) this.#leaveSealedStream();
  }

  /**
   * No job starts on a sealed stream, so the worker needs a new one. It delivers its outcomes first. Otherwise a process that is blocked
   * again and again might never deliver them.
   */
  #leaveSealedStream(): void {
    const wantsJobs = this.#phase === "running" && !this.#isPaused;
    if (wantsJobs && this.#isWelcomed && this.#outgoing.outcomes.count === 0)
      this.#session?.leave();
  }

  #onEnd({ error, wasHealthy, leftServer }: SessionEnd): void {
    this.#leftServer = leftServer;
    this.#session = undefined;
    const wasWelcomed = this.#isWelcomed;
    this.#isWelcomed = false;
    if (this.#phase === "stopped") return this.#close();
    const wasSealed = !this.#lease.gate.retire();
    if (wasSealed) this.#attempts.forgetWaiting();
    if (wasSealed && wasWelcomed && error === undefined && this.#phase === "running") {
      const message = "the event loop was blocked, so the jobs that had not begun were returned";
      this.#settings.logger.info(`${message}; reconnecting`);
      this.#cancelReconnect = this.#environment.clock.after(0, () => this.#reconnect());
      return;
    }
    this.#figures.connectionLosses += 1;
    this.#failures = wasHealthy ? 1 : this.#failures + 1;
    if (!this.#wasEverWelcomed && isRefusal(error)) return this.#refuse(error);
    const { clock, random } = this.#environment;
    // A returning server waits only seconds for a worker that holds jobs.
    const outageMs = this.#attempts.isIdle ? this.#lease.outageMs : 0;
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

  /** Fails the start and ends the worker, after an error that connecting again would not change. */
  #refuse(error: unknown): void {
    this.#started.reject(toBatonError(error, this.#settings.connection.address));
    this.#finish();
  }

  /** Handles an expired lease. It warns only if handlers are running, because waiting attempts do not start without a lease. */
  #onExpired(isOrphaned: boolean): void {
    const runningCount = this.#attempts.expire(isOrphaned);
    if (runningCount > 0) {
      if (!isOrphaned) this.#figures.leaseLosses += 1;
      const message = isOrphaned
        ? "no server has answered for minutes: all handlers were aborted"
        : "the lease expired: no job starts until a server confirms it, and running jobs are kept";
      this.#settings.logger.warn(message, { runningCount, leaseMs: this.#lease.leaseMs });
    }
    this.#checkDone();
  }

  /** Sends everything that was queued in one turn of the event loop together, so that batches form without timers. */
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
   * Ends a draining or stopping worker once no further job can arrive, no attempt is left and every outcome is acknowledged. It also
   * ends a worker that has no server and no reason to wait for one, which would otherwise never exit.
   */
  #checkDone(): void {
    if (this.#phase !== "draining" && this.#phase !== "stopping") return;
    if (!this.#isWelcomed && this.#lease.isOutOfContact && !this.#awaitsServer()) {
      this.#attempts.giveUpAll("lease_lost", LEASE_EXPIRED_MESSAGE);
      return this.#finish();
    }
    if (this.#attempts.isBusy || this.#outgoing.outcomes.count > 0) return;
    if (this.#isWelcomed && this.#session?.isDrained === false) return;
    this.#finish();
  }

  /**
   * Whether a draining worker keeps waiting for a server. A deployment can restart the only server together with its
   * workers. A worker that exited before the server was back would lose the results that it has not yet reported.
   */
  #awaitsServer(): boolean {
    const isEarly = this.#lease.outageMs < ORPHANED_MS;
    return this.#phase === "draining" && isEarly && this.#attempts.outlastLease;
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
    if (this.#wasEverWelcomed) this.#started.resolve();
    else this.#started.reject(new BatonError("connection_failed", message));
    this.#cancelReconnect?.();
    this.#lease.close();
    this.#confirmed?.resolve();
    this.#cancelProgressTimer?.();
    this.#cancelStopTimer?.();
    if (this.#session === undefined) this.#close();
    else if (this.#isWelcomed) this.#session.close();
    else this.#session.abort("the worker was stopped");
  }

  /**
   * The client for `ctx.enqueue`, created on first use. It has its own connection, because the worker's connection ends with each stream.
   */
  #ownClient(): BatonClient {
    const { connectionOptions, logger, middleware } = this.#settings;
    return (this.#client ??= new BatonClient({ ...connectionOptions, logger, middleware }));
  }

  #close(): void {
    this.#lifetime.close();
    this.#client?.close();
    this.#services?.close();
    this.#closed.resolve();
  }
}

/** While connections keep failing, one in this many failures is logged as a warning. */
const OUTAGE_TOLD_EVERY = 10;
