/**
 * The three shapes of a method: unary, server stream, client stream. They decode strictly, answer every error with a
 * status and the `baton-error` trailer, and encode the answer themselves, so that one that does not fit is an error
 * like any other.
 */
import { addAbortListener, once } from "node:events";
import type { Writable } from "node:stream";
import { hasEscapedName, hasMarker } from "@baton/sdk/internal";
import type {
  Server,
  ServerReadableStream,
  ServerWritableStream,
  sendUnaryData,
} from "@grpc/grpc-js";
import { status as Rpc } from "@grpc/grpc-js";
import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { MESSAGE_BYTES_MAX } from "../../base/limits.ts";
import type { CallTally } from "../call-tally.ts";
import {
  PROCESS_BUDGET,
  TEXT_FACTOR,
  UNCOUNTED_BYTES,
  type Claim,
} from "../../base/memory/memory-budget.ts";
import type { Decoded } from "./decode.ts";
import { requestOf, type IncomingCall } from "./entrance-request.ts";
import { errorStatus, type ErrorStatus, type Logger } from "./error-status.ts";
import { fromPeer, isPlainPeer, withNames, withValues } from "../values/plain-peer.ts";

/** Adds one method to a server. */
export type Method = (server: Server) => void;

/** A method for each entry of a generated service definition: a missing one does not compile. */
export type Methods<Service> = { readonly [Name in keyof Service]: Method };

/** What all methods of one server share. */
export interface MethodContext {
  readonly entrance: Entrance;
  readonly logger: Logger;
  /** Streams without an end of their own; the server's shutdown ends them. */
  readonly openStreams: Set<AbortController>;
  /** The handlers of unary methods by path, for multiplexed calls. */
  readonly unaries: Map<string, (request: Buffer, call: IncomingCall, reply: Reply) => void>;
  readonly calls: CallTally;
  readonly watch?: WatchCall | undefined;
}

export type Reply = (error: ErrorStatus | null, response?: Buffer) => void;

/** Told of the start of a call, before its caller is known. @returns what is told of its end */
export type WatchCall = (path: string, call: IncomingCall) => ((end: CallEnd) => void) | undefined;

export interface CallEnd {
  /** The name of a gRPC status. */
  readonly status: string;
  /** Absent: the caller was not let in. */
  readonly operations: Operations | undefined;
  readonly error?: unknown;
}

/** The parts of a generated method definition that are used; the request is read by a {@link Decoded} decoder. */
export interface MethodDefinition<Response> {
  readonly path: string;
  readonly responseSerialize: (response: Response) => Buffer;
}

type Decoder<Request> = (bytes: Buffer) => Decoded<Request>;

interface UnaryDefinition<Request, Response> extends MethodDefinition<Response> {
  /** How many calls a request stands for. @default 1 */
  readonly callsOf?: (request: Request) => number;
}

/** One request, one answer. `handle` may throw before it returns its promise. */
export function unary<Request, Response>(
  context: MethodContext,
  definition: UnaryDefinition<Request, Response>,
  decode: Decoder<Request>,
  handle: (request: Request, operations: Operations, call: IncomingCall) => Promise<Response>,
): Method {
  const { path, callsOf } = definition;
  const receive = (bytes: Buffer): Received<Request> => {
    const decoded = decode(bytes);
    const calls = decoded.kind === "ok" ? callsOf?.(decoded.message) : undefined;
    return new Received(decoded, bytes.length, calls);
  };
  // Not in the asynchronous function: what that has had in its hands, it may keep until it ends.
  const start = (request: Received<Request>, call: IncomingCall, operations: Operations) =>
    handle(messageOf(fromPeer(call, request.take()), path), operations, call);
  const answer = async (request: Received<Request>, call: IncomingCall, callback: Reply) => {
    const startMs = performance.now();
    const onEnd = context.watch?.(path, call);
    let operations: Operations | undefined;
    let claim: Claim | undefined;
    try {
      const { namespace, from } = requestOf(call);
      operations = await context.entrance.enter({ namespace, from, calls: request.calls });
      if (request.bytes * TEXT_FACTOR > UNCOUNTED_BYTES)
        claim = PROCESS_BUDGET.claim(operations.callerName, "unavailable");
      claim?.resize(request.bytes * TEXT_FACTOR);
      const bytes = encodeFor(call, operations, definition, await start(request, call, operations));
      callback(null, bytes instanceof Promise ? await bytes : bytes);
      context.calls.count(path, OK, performance.now() - startMs);
      onEnd?.({ status: OK, operations });
    } catch (error) {
      const status = failed(context, path, error, performance.now() - startMs);
      callback(status);
      onEnd?.({ status: Rpc[status.code], operations, error });
    } finally {
      claim?.resize(0);
    }
  };
  return (server) => {
    context.unaries.set(path, (bytes, call, reply) => void answer(receive(bytes), call, reply));
    server.register<Received<Request>, Buffer>(
      path,
      (call: UnaryCall<Request>, callback: sendUnaryData<Buffer>) =>
        void answer(call.request, call, callback),
      asIs,
      receive,
      "unary",
    );
  };
}

/**
 * One request, a stream of answers. A slow caller slows the source down: nothing is taken from it while the caller's
 * window is full. The signal aborts when the caller goes away, at its deadline, and when the server shuts down.
 */
export function serverStream<Request, Response>(
  context: MethodContext,
  definition: MethodDefinition<Response>,
  decode: Decoder<Request>,
  handle: (
    request: Request,
    operations: Operations,
    signal: AbortSignal,
  ) => AsyncIterable<Response>,
): Method {
  const { path } = definition;
  const run = async (call: ServerWritableStream<Decoded<Request>, Buffer>) => {
    const stop = new AbortController();
    context.openStreams.add(stop);
    call.once("cancelled", () => stop.abort());
    const onEnd = context.watch?.(path, call);
    let operations: Operations | undefined;
    try {
      const { signal } = stop;
      operations = await context.entrance.enter(requestOf(call));
      using claim = PROCESS_BUDGET.claim(operations.callerName, "unavailable");
      for await (const response of handle(messageOf(call.request, path), operations, signal)) {
        signal.throwIfAborted();
        const bytes = await encodeFor(call, operations, definition, response);
        claim.resize(bytes.length * (TEXT_FACTOR + 1 + call.writableLength));
        // The stream would buffer 16 messages of any size.
        if (bytes.length > BUFFERED_BYTES_MAX) await written(call, bytes, signal);
        else if (!call.write(bytes)) await once(call, "drain", { signal });
        claim.resize(0);
      }
      signal.throwIfAborted();
      call.end();
      context.calls.count(path, OK);
      onEnd?.({ status: OK, operations });
    } catch (error) {
      const cause: unknown = stop.signal.aborted ? stop.signal.reason : error;
      const status = call.cancelled ? undefined : failed(context, path, cause);
      if (status !== undefined) call.emit("error", status);
      onEnd?.({ status: Rpc[status?.code ?? Rpc.CANCELLED], operations, error });
    } finally {
      context.openStreams.delete(stop);
    }
  };
  return (server) => {
    server.register<Decoded<Request>, Buffer>(
      path,
      (call: ServerWritableStream<Decoded<Request>, Buffer>) => void run(call),
      asIs,
      decode,
      "serverStream",
    );
  };
}

/** A stream of requests, one answer. `handle` reads the stream and bounds what it takes; bad messages are its to judge. */
export function clientStream<Request, Response>(
  context: MethodContext,
  definition: MethodDefinition<Response>,
  decode: Decoder<Request>,
  handle: (
    call: ServerReadableStream<Decoded<Request>, Buffer>,
    operations: Operations,
  ) => Promise<Response>,
): Method {
  const { path } = definition;
  const answer = async (
    call: ServerReadableStream<Decoded<Request>, Buffer>,
    callback: sendUnaryData<Buffer>,
  ) => {
    const onEnd = context.watch?.(path, call);
    let operations: Operations | undefined;
    try {
      operations = await context.entrance.enter(requestOf(call));
      callback(null, encode(definition, await handle(call, operations)));
      context.calls.count(path, OK);
      onEnd?.({ status: OK, operations });
    } catch (error) {
      const status = failed(context, path, error);
      callback(status);
      onEnd?.({ status: Rpc[status.code], operations, error });
    }
  };
  return (server) => {
    server.register<Decoded<Request>, Buffer>(
      path,
      (call: ServerReadableStream<Decoded<Request>, Buffer>, callback: sendUnaryData<Buffer>) =>
        void answer(call, callback),
      asIs,
      decode,
      "clientStream",
    );
  };
}

const OK = "OK";
/** Of a message: the initial window of an HTTP/2 stream. */
const BUFFERED_BYTES_MAX = 64 * 1024;

/** Resolves when the caller's window has taken the message, or the signal aborts. */
async function written(call: Writable, bytes: Buffer, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<unknown>();
  using _ = addAbortListener(signal, resolve);
  call.write(bytes, resolve);
  await promise;
}

function failed(
  { calls, logger }: MethodContext,
  path: string,
  error: unknown,
  tookMs?: number,
): ErrorStatus {
  const status = errorStatus(error, path, logger);
  calls.count(path, Rpc[status.code], tookMs);
  return status;
}

interface UnaryCall<Request> extends IncomingCall {
  readonly request: Received<Request>;
}

/**
 * A request that is handed out once. grpc-js keeps it until the call is answered, and a bulk call waits for a commit:
 * what its jobs were read from would outlive several collections of the young generation.
 */
class Received<Request> {
  readonly bytes: number;
  readonly calls: number;
  #decoded: Decoded<Request> | undefined;

  constructor(decoded: Decoded<Request>, bytes: number, calls = 1) {
    this.bytes = bytes;
    this.calls = Math.max(1, calls);
    this.#decoded = decoded;
  }

  take(): Decoded<Request> {
    const decoded = this.#decoded;
    if (decoded === undefined) throw new Error("the request was taken already");
    this.#decoded = undefined;
    return decoded;
  }
}

/** @throws AppError invalid_argument */
export function messageOf<Request>(request: Decoded<Request>, path: string): Request {
  if (request.kind === "ok") return request.message;
  throw new AppError(
    "invalid_argument",
    `Cannot decode the request for ${path}: ${request.reason}. ` +
      `Check that client and server use the same proto files.`,
  );
}

function encodeFor<Response>(
  call: IncomingCall,
  operations: Operations,
  definition: MethodDefinition<Response>,
  response: Response,
): Buffer | Promise<Buffer> {
  const bytes = encode(definition, response);
  if (!hasMarker(bytes)) return bytes;
  if (!isPlainPeer(call)) {
    // A worker sends a child's input back as it is, and without its tilde that data would become a type note.
    const isShown = hasEscapedName(bytes) && !definition.path.endsWith("/GetChildInput");
    return isShown ? encode(definition, withNames(response)) : bytes;
  }
  return withValues(response, operations).then((plain) => encode(definition, plain));
}

function encode<Response>(definition: MethodDefinition<Response>, response: Response): Buffer {
  const bytes = definition.responseSerialize(response);
  if (bytes.length <= MESSAGE_BYTES_MAX) return bytes;
  throw new AppError(
    "resource_exhausted",
    `The response has ${bytes.length} bytes, the limit is ${MESSAGE_BYTES_MAX}. ` +
      `Request fewer items, or leave out payloads.`,
    { bytes: bytes.length, bytesMax: MESSAGE_BYTES_MAX },
  );
}

function asIs(bytes: Buffer): Buffer {
  return bytes;
}
