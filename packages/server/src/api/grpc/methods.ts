/**
 * The three kinds of method: unary, server stream and client stream. Each decodes strictly, and answers every error with a status and the
 * `baton-error` trailer. Each also encodes its responses itself, so that an oversized response is reported like any other error.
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
import { PROCESS_BUDGET, TEXT_FACTOR, type Claim } from "../../base/memory/memory-budget.ts";
import type { Decoded } from "./decode.ts";
import { requestOf, type IncomingCall } from "./entrance-request.ts";
import { errorStatus, type ErrorStatus, type Logger } from "./error-status.ts";
import { operationsOf } from "./intake/admitted.ts";
import { BULK_PATHS, bulkTurn } from "./intake/bulk-turn.ts";
import { receiver, type Decoder, type Received } from "./intake/received.ts";
import { fromPeer, isPlainPeer, withNames, withValues } from "../values/plain-peer.ts";

/** Adds one method to a server. */
export type Method = (server: Server) => void;

/** A method for each entry of a generated service definition: a missing one does not compile. */
export type Methods<Service> = { readonly [Name in keyof Service]: Method };

/** What all methods of one server share. */
export interface MethodContext {
  readonly entrance: Entrance;
  readonly logger: Logger;
  /** The open streams that never end by themselves. The server's shutdown aborts them. */
  readonly openStreams: Set<AbortController>;
  /** The handlers of unary methods by path, for multiplexed calls. */
  readonly unaries: Map<string, (request: Buffer, call: IncomingCall, reply: Reply) => void>;
  readonly calls: CallTally;
  readonly watch?: WatchCall | undefined;
}

export type Reply = (error: ErrorStatus | null, response?: Buffer) => void;

/** Called at the start of each call, also of a refused one, for logs and traces. @returns a function to call at its end */
export type WatchCall = (path: string, call: IncomingCall) => ((end: CallEnd) => void) | undefined;

export interface CallEnd {
  /** The name of a gRPC status. */
  readonly status: string;
  /** Absent if the caller could not be authenticated. */
  readonly operations: Operations | undefined;
  readonly error?: unknown;
}

/** The parts of a generated method definition that are used; the request is read by a {@link Decoded} decoder. */
export interface MethodDefinition<Response> {
  readonly path: string;
  readonly responseSerialize: (response: Response) => Buffer;
}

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
  const receive = receiver(path, decode);
  const takesBulks = BULK_PATHS.has(path);
  // The request is decoded outside of `answer`, because an async function can keep its variables alive until it ends. The decoded message
  // would then stay in memory while the call waits for the database.
  const start = (
    request: Received<Request>,
    call: IncomingCall,
    operations: Operations,
    claim: Claim | undefined,
  ) => {
    const decoded = request.take(claim, request.byteCount * TEXT_FACTOR);
    const message = messageOf(fromPeer(call, decoded), path);
    const counting = countGroup(context, call, callsOf?.(message) ?? 1);
    return counting === undefined
      ? handle(message, operations, call)
      : counting.then(() => handle(message, operations, call));
  };
  const answer = async (request: Received<Request>, call: IncomingCall, callback: Reply) => {
    const startMs = performance.now();
    const onEnd = context.watch?.(path, call);
    let operations: Operations | undefined;
    let claim: Claim | undefined;
    let turn: Disposable | undefined;
    try {
      // A multiplexed call is authenticated here, because the gate has seen only the stream that carries it.
      operations = call.entering ? await context.entrance.enter(call.entering) : operationsOf(call);
      const caller = operations.callerName;
      if (!request.isSmall) claim = PROCESS_BUDGET.claim(caller, "unavailable");
      const waiting = takesBulks && bulkTurn(request, { caller, code: "unavailable" }, call);
      if (waiting) turn = await waiting;
      const bytes = encodeFor(
        call,
        operations,
        definition,
        await start(request, call, operations, claim),
      );
      callback(null, bytes instanceof Promise ? await bytes : bytes);
      context.calls.count(path, OK, performance.now() - startMs);
      onEnd?.({ status: OK, operations });
    } catch (error) {
      const status = failed(context, path, error, performance.now() - startMs);
      callback(status);
      onEnd?.({ status: Rpc[status.code], operations, error });
    } finally {
      claim?.resize(0);
      turn?.[Symbol.dispose]();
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
  const run = async (call: ServerWritableStream<Received<Request>, Buffer>) => {
    const stop = new AbortController();
    context.openStreams.add(stop);
    call.once("cancelled", () => stop.abort());
    const onEnd = context.watch?.(path, call);
    let operations: Operations | undefined;
    try {
      const { signal } = stop;
      operations = operationsOf(call);
      using claim = PROCESS_BUDGET.claim(operations.callerName, "unavailable");
      using ofRequest = PROCESS_BUDGET.claim(operations.callerName, "unavailable");
      const request = call.request.take(ofRequest, call.request.byteCount * TEXT_FACTOR);
      for await (const response of handle(messageOf(request, path), operations, signal)) {
        signal.throwIfAborted();
        const bytes = await encodeFor(call, operations, definition, response);
        claim.resize(bytes.length * (TEXT_FACTOR + 1 + call.writableLength));
        // A large message is written alone, because Node's stream would buffer 16 messages of any size.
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
    server.register<Received<Request>, Buffer>(
      path,
      (call: ServerWritableStream<Received<Request>, Buffer>) => void run(call),
      asIs,
      receiver(path, decode),
      "serverStream",
    );
  };
}

/** A stream of requests, one answer. `handle` must bound how much of the stream it reads ahead, and must handle malformed messages. */
export function clientStream<Request, Response>(
  context: MethodContext,
  definition: MethodDefinition<Response>,
  decode: Decoder<Request>,
  handle: (
    call: ServerReadableStream<Received<Request>, Buffer>,
    operations: Operations,
  ) => Promise<Response>,
): Method {
  const { path } = definition;
  const answer = async (
    call: ServerReadableStream<Received<Request>, Buffer>,
    callback: sendUnaryData<Buffer>,
  ) => {
    const onEnd = context.watch?.(path, call);
    let operations: Operations | undefined;
    try {
      operations = operationsOf(call);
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
    server.register<Received<Request>, Buffer>(
      path,
      (call: ServerReadableStream<Received<Request>, Buffer>, callback: sendUnaryData<Buffer>) =>
        void answer(call, callback),
      asIs,
      receiver(path, decode),
      "clientStream",
    );
  };
}

const OK = "OK";
/** A larger message is written alone, before the next one is produced. This is the initial window of an HTTP/2 stream. */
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
 * A group was counted as one call before it was decoded. This refunds that call, and counts all calls of the group or none.
 *
 * @returns a promise only if there is something to wait for, so that later calls do not overtake the group
 * @throws AppError resource_exhausted
 */
function countGroup(
  { entrance }: MethodContext,
  call: IncomingCall,
  calls: number,
): Promise<unknown> | undefined {
  if (calls <= 1) return undefined;
  const enter = (count: number) => entrance.enter({ ...requestOf(call), calls: count });
  const refunded = enter(-1);
  const counted = refunded instanceof Promise ? refunded.then(() => enter(calls)) : enter(calls);
  return counted instanceof Promise ? counted : undefined;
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
    // User data that looks like a type note is stored with a tilde, which is removed here. A child's input keeps the tilde, because the
    // worker sends that input back unchanged, and the data would then be read as a type note.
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
