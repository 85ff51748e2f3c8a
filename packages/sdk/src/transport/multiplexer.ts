/**
 * Sends submits, starts and asks on a stream that stays open while they keep coming: the overhead of a gRPC call is most of their cost.
 * Calls of one turn of the event loop share a message. Each keeps its own request id, deadline, result and error, so retries and the
 * recovery of lost responses work as for unary calls, which are also the fallback for servers and proxies without the stream.
 */
// The timers are imported, because users' tests replace the global ones with fake timers.
import { clearTimeout, setImmediate, setTimeout } from "node:timers";

import { status as Rpc, type Client, type Metadata } from "@grpc/grpc-js";

import { encoderOf } from "../base/encoder.ts";
import { TextReader } from "../base/text-reader.ts";
import {
  JobServiceService,
  JobSpec,
  SubmitManyRequest,
  SubmitManyResponse,
  SubmitResponse,
} from "../gen/baton/v1/job.ts";
import {
  AskResponse,
  RunServiceService,
  SendMessageRequest,
  StartRunRequest,
  StartRunResponse,
  StartRunsRequest,
  StartRunsResponse,
} from "../gen/baton/v1/workflow.ts";
import { noteMarker } from "../values/message-payloads.ts";
import { CallStream, rpcError, type StreamedCall } from "./call-stream.ts";
import { isServerUnavailable } from "./rpc-error.ts";
import { REQUEST_ID, type UnaryMethod } from "./unary.ts";
import { TableRenewal } from "../base/table-renewal.ts";

/** An idle stream is closed after this time, because an open stream keeps the process alive. */
const IDLE_MS = 300;
/** A proxy that buffers requests never lets a stream open. */
const OPEN_MS_MAX = 2_000;
/** How long calls stay unary after a failure, and where the stream is not supported. */
const FAILED_REST_MS = 1_000;
const UNSUPPORTED_REST_MS = 60_000;
/** Size limit of a stream message. A larger request is sent as a unary call. */
export const MESSAGE_BYTES = 256 * 1024;
/** The server's limit of calls in one message. */
const MESSAGE_CALLS_MAX = 1_000;
/** The overhead of each request in a message. */
const CALL_BYTES = 72;
/** Limit of unanswered calls. Further calls wait in the client, because the server would refuse them. */
const SENT_CALLS_MAX = 5_000;

interface Call extends StreamedCall {
  readonly metadata: Metadata;
  stream: CallStream | undefined;
}

export class Multiplexer {
  readonly #client: Client;
  #waiting = new Set<Call>();
  readonly #renewal = new TableRenewal();
  #stream: CallStream | undefined;
  /** The `authorization` header with which the current stream was opened. */
  #authorization: unknown;
  #timer: NodeJS.Timeout | undefined;
  #lastId = 0;
  #sentCount = 0;
  #calledAtMs = Number.NEGATIVE_INFINITY;
  #restsUntilMs = 0;
  #isFlushPlanned = false;
  /** The last stream did not open in time, so no call waits for the next one. */
  #isSlowToOpen = false;

  constructor(client: Client) {
    this.#client = client;
  }

  readonly submit: UnaryMethod<JobSpec, SubmitResponse> = this.#method(
    "submit",
    JobServiceService.submit.path,
    encoderOf(JobSpec),
    SubmitResponse,
  );

  readonly submitGroup: UnaryMethod<SubmitManyRequest, SubmitManyResponse> = this.#method(
    "submitGroup",
    JobServiceService.submitGroup.path,
    encoderOf(SubmitManyRequest),
    SubmitManyResponse,
  );

  readonly start: UnaryMethod<StartRunRequest, StartRunResponse> = this.#method(
    "start",
    RunServiceService.start.path,
    encoderOf(StartRunRequest),
    StartRunResponse,
  );

  readonly startGroup: UnaryMethod<StartRunsRequest, StartRunsResponse> = this.#method(
    "startGroup",
    RunServiceService.startGroup.path,
    encoderOf(StartRunsRequest),
    StartRunsResponse,
  );

  readonly ask: UnaryMethod<SendMessageRequest, AskResponse> = this.#method(
    "ask",
    RunServiceService.ask.path,
    encoderOf(SendMessageRequest),
    AskResponse,
  );

  #method<Request, Response>(
    $case: "submit" | "submitGroup" | "start" | "startGroup" | "ask",
    path: string,
    encode: (request: Request) => Buffer,
    responseType: { decode(reader: TextReader): Response },
  ): UnaryMethod<Request, Response> {
    const decode = (bytes: Buffer): Response =>
      noteMarker(bytes, responseType.decode(new TextReader(bytes)));
    return (request, metadata, options, callback) => {
      const value = encode(request);
      let alone: ReturnType<UnaryMethod<Request, Response>> | undefined;
      let timer: NodeJS.Timeout | undefined;
      let peer = "";
      const leave = (): void => {
        clearTimeout(timer);
        peer = call.stream?.peer ?? peer;
        this.#remove(call);
      };
      this.#lastId = (this.#lastId + 1) % 2 ** 30;
      const requestId = metadata.get(REQUEST_ID)[0]?.toString();
      const call: Call = {
        message: { id: this.#lastId, requestId, request: { $case, value } },
        bytes: value.length + CALL_BYTES,
        metadata,
        stream: undefined,
        settle: (error, response = NO_BYTES) => {
          // An unavailable server loses its stream, so that the next call can go to another server.
          const isFailing = isServerUnavailable(error) && call.stream === this.#stream;
          leave();
          if (isFailing) this.#rest(FAILED_REST_MS);
          callback(error, decode(response));
        },
        sendAlone: () => {
          leave();
          alone = this.#client.makeUnaryRequest(
            path,
            () => value,
            decode,
            request,
            metadata,
            options,
            (error, response = decode(NO_BYTES)) => callback(error, response),
          );
        },
      };
      if (this.#add(call)) {
        const expire = (): void =>
          call.settle(rpcError(Rpc.DEADLINE_EXCEEDED, "Deadline exceeded"));
        timer = setTimeout(expire, Math.max(1, Number(options.deadline) - Date.now()));
      } else call.sendAlone();
      return {
        cancel: () =>
          alone ? alone.cancel() : call.settle(rpcError(Rpc.CANCELLED, "Cancelled on client")),
        getPeer: () => alone?.getPeer() ?? peer,
      };
    };
  }

  /** Ends the current stream after its last call. */
  close(): void {
    clearTimeout(this.#timer);
    this.#stream?.close();
    this.#stream = undefined;
  }

  /** @returns false for a call that should go alone */
  #add(call: Call): boolean {
    const nowMs = performance.now();
    const isFirst = nowMs - this.#calledAtMs > IDLE_MS && this.#waiting.size === 0;
    this.#calledAtMs = nowMs;
    if (isFirst || nowMs < this.#restsUntilMs || call.bytes > MESSAGE_BYTES) return false;
    if (this.#renewal.isDueAfter(1, this.#waiting.size)) this.#waiting = new Set(this.#waiting);
    this.#waiting.add(call);
    this.#planFlush();
    return true;
  }

  #remove(call: Call): void {
    if (call.stream === undefined) return void this.#waiting.delete(call);
    call.stream.forget(call);
    call.stream = undefined;
    this.#sentCount -= 1;
    if (this.#waiting.size > 0) this.#planFlush();
  }

  #planFlush(): void {
    if (this.#isFlushPlanned) return;
    this.#isFlushPlanned = true;
    setImmediate(() => {
      this.#isFlushPlanned = false;
      this.flush();
    });
  }

  /** Sends the waiting calls without waiting for the end of this turn. */
  flush(): void {
    for (const first of this.#waiting) {
      if (this.#sentCount >= SENT_CALLS_MAX) return;
      if (this.#stream?.isUsedUp === true) {
        // Wait until the server has read the old stream. Asks do not wait: an unanswered ask may have been read, and await its reply.
        if (this.#stream.isBehind && first.message.request?.$case !== "ask") return;
        this.close();
      }
      const stream = (this.#stream ??= this.#open(first.metadata));
      if (!stream.isReady) return this.#isSlowToOpen ? this.#sendAllAlone() : undefined;
      const calls = this.#take(stream);
      // The next call has another token than the stream. Tokens may differ for every call, so fall back to unary calls.
      if (calls.length === 0) return this.#rest(FAILED_REST_MS);
      stream.send(calls);
      this.#timer?.refresh();
    }
  }

  /** The calls of the next message. */
  #take(stream: CallStream): readonly Call[] {
    const calls: Call[] = [];
    let bytes = 0;
    for (const call of this.#waiting) {
      if (bytes + call.bytes > MESSAGE_BYTES || calls.length === MESSAGE_CALLS_MAX) break;
      if (authorizationOf(call.metadata) !== this.#authorization) break;
      this.#waiting.delete(call);
      call.stream = stream;
      bytes += call.bytes;
      calls.push(call);
    }
    this.#sentCount += calls.length;
    return calls;
  }

  #open(ofCall: Metadata): CallStream {
    const metadata = ofCall.clone();
    metadata.remove(REQUEST_ID);
    this.#authorization = authorizationOf(metadata);
    const stream: CallStream = new CallStream(this.#client, metadata, {
      onReady: () => {
        if (this.#stream !== stream) return;
        this.#isSlowToOpen = false;
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => this.#closeIfIdle(), IDLE_MS);
        this.flush();
      },
      onEnd: (status) => {
        if (this.#stream !== stream) return;
        this.#rest(status === Rpc.UNIMPLEMENTED ? UNSUPPORTED_REST_MS : FAILED_REST_MS);
      },
    });
    this.#timer = setTimeout(() => {
      this.#isSlowToOpen = true;
      this.#rest(FAILED_REST_MS);
    }, OPEN_MS_MAX);
    return stream;
  }

  #closeIfIdle(): void {
    if (this.#waiting.size === 0) return this.close();
    this.#timer?.refresh();
    this.flush();
  }

  #rest(forMs: number): void {
    this.close();
    this.#restsUntilMs = performance.now() + forMs;
    this.#sendAllAlone();
  }

  #sendAllAlone(): void {
    for (const call of this.#waiting) call.sendAlone();
  }
}

const NO_BYTES = Buffer.alloc(0);

function authorizationOf(metadata: Metadata): unknown {
  return metadata.get("authorization")[0];
}
