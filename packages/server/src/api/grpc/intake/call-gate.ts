/**
 * Every gRPC call passes this interceptor, whatever its method and however it is connected. The gate authenticates the caller from the
 * headers, before any message is read. It then bounds the bytes that have arrived but that no handler has taken yet.
 */
import { CallServiceService, WorkerServiceService } from "@baton/sdk/contract";
import { HEAP_BYTES } from "@baton/sdk/internal";
import {
  ServerInterceptingCall,
  status as Rpc,
  type Metadata,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
} from "@grpc/grpc-js";

import type { Operations } from "../../../app/operations.ts";
import { MESSAGE_BYTES_MAX } from "../../../base/limits.ts";
import { requireSupportedSdk } from "../../../base/sdk-release.ts";
import {
  MemoryBudget,
  UNCOUNTED_BYTES,
  UNPARSED_BULKS_BUDGET,
  type Claim,
} from "../../../base/memory/memory-budget.ts";
import { requestOf, type IncomingCall } from "../entrance-request.ts";
import { errorStatus } from "../error-status.ts";
import type { MethodContext } from "../methods.ts";
import { noteAdmitted } from "./admitted.ts";
import { arrivalOf, PREFIX_BYTES, stopBuffering, watchArrivingBytes } from "./arriving-bytes.ts";
import { BULK_PATHS, LARGE_BULK_PATHS } from "./bulk-turn.ts";
import { PacedUploads } from "./paced-uploads.ts";
import { Received } from "./received.ts";

type Listener = Parameters<ServerInterceptingCallInterface["start"]>[0];

const MIB = 1024 * 1024;
/** Undecoded messages are outside the heap, so they have a budget of their own. */
const ARRIVING_BUDGET = new MemoryBudget(Math.max(512 * MIB, HEAP_BYTES));
/** A stream is not read while this much waits for its handler. Node would buffer 16 messages of any size. */
const READ_AHEAD_BYTES = MIB;

/** Health checks and reflection need no credential. Their requests are short names. */
const PUBLIC_PATH = /^\/grpc\.(?:health|reflection)\./;
/** Public methods have a budget of their own, so that callers without a credential cannot use up the memory of authenticated ones. */
const PUBLIC_BUDGET = new MemoryBudget(32 * MIB);
/** Reflection queues a response for each request of five bytes, even if none is read. So each byte counts until the call ends. */
const PUBLIC_FACTOR = 128;

const MULTIPLEX_PATH = CallServiceService.multiplex.path;
/**
 * Rate limits count the calls inside a multiplexed stream, and not the stream. They never refuse the renewal of a lease, or a
 * producer that shares a worker's key could cost the worker its jobs.
 */
const UNCOUNTED_PATHS = new Set<string>([MULTIPLEX_PATH, WorkerServiceService.renewLease.path]);
/** These streams are not calls in metrics and logs. */
const UNREPORTED_PATHS = new Set<string>([MULTIPLEX_PATH, WorkerServiceService.connect.path]);

/** Must be the first interceptor of a server. */
export function callGate(context: MethodContext): ServerInterceptor {
  return ({ path, requestStream }, call) => new GatedCall(context, call, { path, requestStream });
}

interface GatedMethod {
  readonly path: string;
  readonly requestStream: boolean;
}

class GatedCall extends ServerInterceptingCall {
  readonly #context: MethodContext;
  readonly #call: ServerInterceptingCallInterface;
  readonly #method: GatedMethod;
  /** Absent for public methods. */
  #operations: Operations | undefined;
  #claim: Claim | undefined;
  #uploads: PacedUploads | undefined;
  /** The bytes that have arrived and that the handler has not taken, including those of a message that is still incomplete. */
  #arrivedBytes = 0;
  /** The bytes of the complete messages that wait for the handler. */
  #readyBytes = 0;
  /** The only request of a method that takes no stream, until its handler starts. */
  #request: Received<unknown> | undefined;
  #isReadDeferred = false;
  #isOver = false;

  constructor(context: MethodContext, call: ServerInterceptingCallInterface, method: GatedMethod) {
    super(call);
    this.#context = context;
    this.#call = call;
    this.#method = method;
  }

  override start(listener: Listener): void {
    this.#call.start({
      onReceiveMetadata: (metadata) => void this.#admit(metadata, listener),
      onReceiveMessage: (message: unknown) => {
        if (this.#isOver) return;
        if (message instanceof Received) this.#holdUntilTaken(message);
        listener.onReceiveMessage(message);
      },
      onReceiveHalfClose: () => {
        if (this.#isOver) return;
        this.#request = undefined;
        listener.onReceiveHalfClose();
      },
      // grpc-js calls `onCancel` whenever a call ends, also after a success.
      onCancel: () => {
        this.#isOver = true;
        if (this.#arrivedBytes > 0) stopBuffering(this.#call);
        this.#request?.drop();
        this.#uploads?.end();
        this.#claim?.resize(0);
        listener.onCancel();
      },
    });
  }

  override startRead(): void {
    this.#isReadDeferred = this.#method.requestStream && this.#readyBytes > READ_AHEAD_BYTES;
    if (!this.#isReadDeferred) this.#call.startRead();
  }

  async #admit(metadata: Metadata, listener: Listener): Promise<void> {
    const { path } = this.#method;
    const call = { metadata, getPeer: () => this.getPeer(), getHost: () => this.getHost() };
    const startMs = performance.now();
    try {
      if (!PUBLIC_PATH.test(path)) {
        requireSupportedSdk(metadata.get("user-agent")[0]?.toString());
        const calls = UNCOUNTED_PATHS.has(path) ? 0 : 1;
        const entered = this.#context.entrance.enter({ ...requestOf(call), calls });
        this.#operations = entered instanceof Promise ? await entered : entered;
        noteAdmitted(call, this.#operations);
      }
      if (this.#isOver) return;
      const bytesMax = this.#operations ? MESSAGE_BYTES_MAX : UNCOUNTED_BYTES;
      watchArrivingBytes(this.#call, bytesMax, (count) => {
        try {
          this.#charge(count);
        } catch (error) {
          this.#refuse(call, error, startMs);
        }
      });
      if (this.#operations && LARGE_BULK_PATHS.has(path)) {
        this.#uploads = new PacedUploads(arrivalOf(this.#call), {
          caller: this.#operations.callerName,
          isStream: this.#method.requestStream,
          refuse: (error) => this.#refuse(call, error, startMs),
        });
      }
      listener.onReceiveMetadata(metadata);
    } catch (error) {
      this.#refuse(call, error, startMs);
    }
  }

  #holdUntilTaken(message: Received<unknown>): void {
    this.#readyBytes += message.byteCount;
    if (!this.#method.requestStream) this.#request ??= message;
    message.onTaken = () => {
      this.#readyBytes -= message.byteCount;
      this.#uploads?.onTaken();
      this.#charge(-PREFIX_BYTES - message.byteCount);
      // The read resumes in a microtask. Otherwise the next message could reach the handler before it has started on this one.
      if (this.#isReadDeferred) queueMicrotask(() => this.startRead());
      this.#isReadDeferred = false;
    };
  }

  /** @throws AppError unavailable, payload_too_large */
  #charge(count: number): void {
    if (this.#isOver) return;
    const caller = this.#operations;
    this.#arrivedBytes += caller ? count : Math.max(0, count) * PUBLIC_FACTOR;
    if (this.#claim === undefined && this.#arrivedBytes <= UNCOUNTED_BYTES) return;
    const ofCallers = BULK_PATHS.has(this.#method.path) ? UNPARSED_BULKS_BUDGET : ARRIVING_BUDGET;
    const budget = caller ? ofCallers : PUBLIC_BUDGET;
    this.#claim ??= budget.claim(caller?.callerName ?? "", "unavailable");
    this.#claim.resize(0, this.#arrivedBytes);
  }

  #refuse(call: IncomingCall, error: unknown, startMs: number): void {
    const { calls, watch, logger } = this.#context;
    const { path, requestStream } = this.#method;
    const status = errorStatus(error, path, logger);
    this.#isOver = true;
    this.#uploads?.end();
    this.#call.sendStatus(status);
    stopBuffering(this.#call);
    // The handler of an admitted stream is running already, and reports the end itself.
    const isReported = requestStream && this.#operations !== undefined;
    if (isReported || UNREPORTED_PATHS.has(path) || PUBLIC_PATH.test(path)) return;
    calls.count(path, Rpc[status.code], requestStream ? undefined : performance.now() - startMs);
    watch?.(path, call)?.({ status: Rpc[status.code], operations: this.#operations, error });
  }
}
