/**
 * One stream to one server, from the hello to its end. It handles the order of messages and the heartbeats, and knows nothing of jobs.
 */
import type { ClientDuplexStream } from "@grpc/grpc-js";

import { encoderOf } from "../base/encoder.ts";
import { BatonError } from "../base/errors.ts";
import {
  CLOSE_TIMEOUT_MS,
  DRAIN_TIMEOUT_MS,
  HEALTHY_SESSION_MS,
  PINGLESS_LEASE_MS_MAX,
  QUEUED_WELCOME_TIMEOUT_MS,
  SILENT_HEARTBEATS_MAX,
  WELCOME_TIMEOUT_MS,
} from "../base/limits.ts";
import { TextReader } from "../base/text-reader.ts";
import type { CheckpointAck } from "../gen/baton/v1/function.ts";
import {
  ServerMessage,
  WorkerServiceClient,
  WorkerServiceService,
  type Hello,
  type LeasedJob,
  type OutcomesAck,
  type StopAttempt,
  type Welcome,
  WorkerMessage,
} from "../gen/baton/v1/worker.ts";
import type { Connection } from "../transport/connection.ts";
import { AVOIDED_SERVER } from "../transport/several-servers.ts";
import type { Clock } from "./clock.ts";
import type { StreamAck } from "../gen/baton/v1/stream.ts";

/** What a session tells its worker. Nothing comes after `onEnd`. */
export interface SessionEvents {
  /** The lease lasts `welcome.leaseMs` from `sentAt`, for the attempts that the welcome does not call stale. */
  readonly onWelcome: (welcome: Welcome, sentAt: number) => void;
  /** The server has answered something that was sent at `sentAt`: the lease lasts `leaseMs` from there. */
  readonly onContact: (sentAt: number, leaseMs: number) => void;
  /** @param leaseMsMin with less lease left, they must wait for the answer to the heartbeat that is sent next */
  readonly onJobs: (jobs: readonly LeasedJob[], leaseMsMin: number) => void;
  readonly onAck: (ack: OutcomesAck) => void;
  readonly onCheckpointAcks: (acks: readonly CheckpointAck[]) => void;
  readonly onStreamAcks: (acks: readonly StreamAck[]) => void;
  readonly onStop: (attempts: readonly StopAttempt[]) => void;
  /** Whether the worker holds nothing: no attempt, and no outcome without its acknowledgement. */
  readonly isIdle: () => boolean;
  /** There is room to write again. */
  readonly onWritable: () => void;
  /** The server wants the worker to end. */
  readonly onDrainWanted: () => void;
  /** {@link Session.isDrained} from now on. */
  readonly onDrained: () => void;
  readonly onEnd: (end: SessionEnd) => void;
}

export interface SessionEnd {
  /** `host:port` of a server that has sent the worker away, refused it, fallen silent, or is too old for it. */
  readonly leftServer: string | undefined;
  /** Absent when the stream was closed in order. */
  readonly error: unknown;
  /** Whether the stream was welcomed and lasted for `HEALTHY_SESSION_MS`. If so, the back-off of reconnections starts again. */
  readonly wasHealthy: boolean;
}

interface SessionOptions {
  /** `host:port` of a server that is tried last. */
  readonly avoidedServer?: string | undefined;
  /** How long to wait for the server's headers or its welcome. */
  readonly welcomeTimeoutMs?: number | undefined;
}

export class Session {
  readonly #client: WorkerServiceClient;
  readonly #call: ClientDuplexStream<WorkerMessage, ServerMessage>;
  readonly #clock: Clock;
  readonly #events: SessionEvents;
  readonly #helloSentAt: number;
  #isWelcomed = false;
  #isClosing = false;
  #isEnded = false;
  #leftServer: string | undefined;
  #heartbeatSequence = 0;
  #heartbeatIntervalMs = 0;
  #idleHeartbeatIntervalMs = 0;
  /** When the last heartbeat, or the hello, was sent. */
  #beatAt: number;
  /** Whether heartbeats are sent at the longer interval of a worker that holds no attempts. */
  #isResting = false;
  /** When each unanswered heartbeat was sent; at most {@link SILENT_HEARTBEATS_MAX} and one more. */
  readonly #unanswered = new Map<number, number>();
  /** The sequence of the heartbeat that was sent after Drain. Its answer only marks the end of the jobs, and does not renew the lease. */
  #drainSequence: number | undefined;
  #isDrained = false;
  #cancelTimer: () => void;
  #cancelDrainTimer = (): void => undefined;

  /**
   * Opens the stream and sends the hello. Each session has its own channel, so that gRPC resolves the address again and adds no back-off.
   */
  constructor(
    connection: Connection,
    hello: Hello,
    clock: Clock,
    events: SessionEvents,
    { avoidedServer, welcomeTimeoutMs = WELCOME_TIMEOUT_MS }: SessionOptions = {},
  ) {
    this.#clock = clock;
    this.#events = events;
    // The token function can throw, which must not leak a channel.
    const metadata = connection.metadata();
    this.#client = new WorkerServiceClient(connection.target, connection.credentials, {
      ...connection.channelOptions,
      ...(hello.leaseMs <= PINGLESS_LEASE_MS_MAX && { "grpc.keepalive_time_ms": -1 }),
      // gRPC's retries would buffer every message. The worker reconnects by itself.
      "grpc.enable_retries": 0,
      "grpc.use_local_subchannel_pool": 1,
      [AVOIDED_SERVER]: avoidedServer,
    });
    const { path } = WorkerServiceService.connect;
    this.#call = this.#client.makeBidiStreamRequest(
      path,
      encoderOf(WorkerMessage),
      readServerMessage,
      metadata,
    );
    this.#call.on("data", (message: ServerMessage) => this.#receive(message));
    this.#call.on("drain", () => this.#events.onWritable());
    this.#call.on("error", (error) => this.#end(error));
    this.#call.on("end", () => this.#end(undefined));
    this.#helloSentAt = clock.now();
    this.#beatAt = this.#helloSentAt;
    this.#call.write({ message: { $case: "hello", value: hello } });
    this.#cancelTimer = this.#awaitWelcome(welcomeTimeoutMs);
    // A server sends its headers when it has queued the hello.
    this.#call.on("metadata", () => {
      if (this.#isWelcomed || this.#isEnded) return;
      this.#cancelTimer();
      this.#cancelTimer = this.#awaitWelcome(QUEUED_WELCOME_TIMEOUT_MS);
    });
  }

  #awaitWelcome(timeoutMs: number): () => void {
    return this.#clock.after(timeoutMs, () => {
      this.abort(`the server did not welcome the worker within ${timeoutMs} ms`);
    });
  }

  /** `host:port`, once it is connected. */
  get server(): string {
    return this.#call.getPeer();
  }

  /** Whether the next message would go out without piling up. */
  get isWritable(): boolean {
    return this.#isWelcomed && !this.#isClosing && !this.#isEnded && !this.#call.writableNeedDrain;
  }

  /**
   * Whether Drain was said, and all jobs have arrived that the server handed over before it read that, so that the worker can
   * tell whether it holds anything; or the server has not answered in time.
   */
  get isDrained(): boolean {
    return this.#isDrained;
  }

  /** Sends one message; nothing is sent on a stream that has ended or is being closed. */
  write(message: NonNullable<WorkerMessage["message"]>, lentSlots?: number): void {
    if (!this.#isEnded && !this.#isClosing) this.#call.write({ message, lentSlots });
  }

  /**
   * Says that the worker wants no more jobs. The answer to the heartbeat behind it comes after every job that was on its way
   * down.
   */
  drain(): void {
    if (this.#drainSequence !== undefined || this.#isEnded || this.#isClosing) return;
    this.#heartbeatSequence += 1;
    this.#drainSequence = this.#heartbeatSequence;
    this.write({ $case: "drain", value: {} });
    this.write({ $case: "heartbeat", value: { sequence: this.#drainSequence } });
    this.#cancelDrainTimer = this.#clock.after(DRAIN_TIMEOUT_MS, () => this.#drained());
  }

  /** Closes this side; the server closes the other when it has read everything. */
  close(): void {
    if (this.#isEnded || this.#isClosing) return;
    this.#isClosing = true;
    this.#call.end();
    this.#cancelTimer();
    this.#cancelDrainTimer();
    this.#cancelTimer = this.#clock.after(CLOSE_TIMEOUT_MS, () => this.#end(undefined));
  }

  /** Ends the stream at once, without a fault. */
  leave(): void {
    this.#end(undefined);
  }

  /** Gives the stream up at once. */
  abort(reason: string): void {
    this.#end(new BatonError("connection_failed", reason));
  }

  #receive({ message }: ServerMessage): void {
    if (this.#isEnded || this.#isClosing || message === undefined) return;
    if (!this.#isWelcomed && message.$case !== "welcome") {
      this.abort(`the server's first message was ${message.$case}, expected welcome`);
      return;
    }
    switch (message.$case) {
      case "welcome":
        return this.#welcome(message.value);
      case "jobs":
        this.#events.onJobs(message.value.jobs, this.#leaseMsMin());
        return this.#stopResting();
      case "outcomesAck":
        return this.#events.onAck(message.value);
      case "checkpointAcks":
        return this.#events.onCheckpointAcks(message.value.acks);
      case "streamAcks":
        return this.#events.onStreamAcks(message.value.acks);
      case "stop":
        return this.#events.onStop(message.value.attempts);
      case "heartbeatAck":
        return this.#answered(message.value.sequence, message.value.leaseMs);
      case "drain":
        return this.#events.onDrainWanted();
      case "goodbye":
        // The server ends the stream next; until then nothing changes.
        this.#leftServer = this.#call.getPeer();
        return undefined;
    }
  }

  #welcome(welcome: Welcome): void {
    if (this.#isWelcomed) return;
    this.#isWelcomed = true;
    this.#cancelTimer();
    this.#heartbeatIntervalMs = Math.max(1, welcome.heartbeatIntervalMs || welcome.leaseMs / 4);
    this.#idleHeartbeatIntervalMs = welcome.idleHeartbeatIntervalMs;
    // The lease counts from the hello, so the first heartbeat does too. Otherwise the lease could expire after a slow welcome.
    this.#planBeat(this.#heartbeatIntervalMs);
    this.#events.onWelcome(welcome, this.#helloSentAt);
    this.#restWhenIdle();
  }

  /** Sets when the next heartbeat is due, counted from the last one. */
  #planBeat(intervalMs: number): void {
    this.#cancelTimer();
    const dueInMs = Math.max(0, this.#beatAt + intervalMs - this.#clock.now());
    this.#cancelTimer = this.#clock.after(dueInMs, () => this.#beat());
  }

  /** A worker that holds nothing has nothing to lose with its lease. */
  #restWhenIdle(): void {
    if (this.#isResting || this.#isEnded || this.#isClosing) return;
    if (this.#idleHeartbeatIntervalMs <= this.#heartbeatIntervalMs || !this.#events.isIdle())
      return;
    this.#isResting = true;
    this.#planBeat(this.#idleHeartbeatIntervalMs);
  }

  /** While the worker was idle, its lease may have nearly expired. A job started on what is left would be aborted before it is renewed. */
  #leaseMsMin(): number {
    return this.#isResting && this.#isBeatDue() ? 2 * this.#heartbeatIntervalMs : 0;
  }

  #isBeatDue(): boolean {
    return this.#clock.now() - this.#beatAt >= this.#heartbeatIntervalMs;
  }

  /** Returns to the normal heartbeat interval when jobs arrive. If a heartbeat is already due by that interval, it is sent at once. */
  #stopResting(): void {
    if (!this.#isResting || this.#isEnded || this.#isClosing) return;
    this.#isResting = false;
    if (this.#isBeatDue()) this.#sendHeartbeat();
    else this.#planBeat(this.#heartbeatIntervalMs);
  }

  #beat(): void {
    this.#isResting = false;
    if (this.#unanswered.size >= SILENT_HEARTBEATS_MAX) {
      // A handler may have blocked the process: what came in meanwhile is read before the stream is called dead.
      setImmediate(() => this.#checkSilence());
    } else {
      this.#sendHeartbeat();
    }
  }

  #checkSilence(): void {
    if (this.#isEnded || this.#isClosing) return;
    if (this.#unanswered.size >= SILENT_HEARTBEATS_MAX) {
      this.abort(`the server has left ${this.#unanswered.size} heartbeats unanswered`);
    } else {
      this.#sendHeartbeat();
    }
  }

  #sendHeartbeat(): void {
    this.#heartbeatSequence += 1;
    this.#beatAt = this.#clock.now();
    this.#unanswered.set(this.#heartbeatSequence, this.#beatAt);
    this.write({ $case: "heartbeat", value: { sequence: this.#heartbeatSequence } });
    this.#planBeat(this.#heartbeatIntervalMs);
  }

  #answered(sequence: number, leaseMs: number): void {
    if (sequence === this.#drainSequence) return this.#drained();
    const sentAt = this.#unanswered.get(sequence);
    if (sentAt === undefined) return;
    for (const earlier of this.#unanswered.keys()) {
      if (earlier <= sequence) this.#unanswered.delete(earlier);
    }
    this.#events.onContact(sentAt, leaseMs);
    if (this.#unanswered.size === 0) this.#restWhenIdle();
  }

  #drained(): void {
    this.#cancelDrainTimer();
    if (this.#isDrained || this.#isEnded) return;
    this.#isDrained = true;
    this.#events.onDrained();
  }

  #end(error: unknown): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#cancelTimer();
    this.#cancelDrainTimer();
    if (error !== undefined) this.#leftServer ??= this.server;
    this.#call.cancel();
    this.#client.close();
    const stoodMs = this.#clock.now() - this.#helloSentAt;
    const wasHealthy = this.#isWelcomed && stoodMs >= HEALTHY_SESSION_MS;
    this.#events.onEnd({ error, wasHealthy, leftServer: this.#leftServer });
  }
}

function readServerMessage(bytes: Buffer): ServerMessage {
  return ServerMessage.decode(new TextReader(bytes));
}
