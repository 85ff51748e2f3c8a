/** One stream of CallService.Multiplex, from the server's first message to the result of its last call. */
import {
  Metadata,
  status as Rpc,
  type Client,
  type ClientDuplexStream,
  type ServiceError,
} from "@grpc/grpc-js";

import { encoderOf } from "../base/encoder.ts";
import {
  CallServiceService,
  CallBatch,
  type CallResults,
  type MultiplexedCall,
} from "../gen/baton/v1/call.ts";
import { TableRenewal } from "../base/table-renewal.ts";

export interface StreamedCall {
  readonly message: MultiplexedCall;
  readonly bytes: number;
  /** Completes the call, and removes it from its stream. */
  settle(error: ServiceError | null, response?: Buffer): void;
  /** Sends the call as a unary call instead. Allowed only if no server has executed it. */
  sendAlone(): void;
}

export interface CallStreamEvents {
  readonly onReady: () => void;
  /** The stream accepts no more calls. Fires before its open calls are settled. */
  readonly onEnd: (status: Rpc) => void;
}

/** Below the defaults at which proxies cut a stream: 1 MB in nginx, 15 s in Envoy. New streams also spread over a proxy's servers. */
const STREAM_BYTES_MAX = 512 * 1024;
const STREAM_MS_MAX = 5_000;
const END_MS_MAX = 1_000;
/** Calls without a result for this time wait for something else, such as a lock, and must not hold up the next stream. */
const STALL_MS = 1_000;

export class CallStream {
  readonly #openedAtMs = performance.now();
  /** The server has answered. Until then nothing is sent, so a stream that cannot be opened leaves no call in doubt. */
  isReady = false;
  peer = "";
  readonly #stream: ClientDuplexStream<CallBatch, CallResults>;
  #open = new Map<number, StreamedCall>();
  readonly #renewal = new TableRenewal();
  #lastCalls: readonly StreamedCall[] | undefined;
  /** When it last sent or received a message. */
  #movedAtMs = 0;
  #sentBytes = 0;
  #isClosed = false;

  constructor(client: Client, metadata: Metadata, { onReady, onEnd }: CallStreamEvents) {
    const { path, responseDeserialize } = CallServiceService.multiplex;
    const stream = client.makeBidiStreamRequest(
      path,
      encoderOf(CallBatch),
      responseDeserialize,
      metadata,
    );
    const fail = (error: ServiceError): void => {
      onEnd(error.code);
      // Whatever status a proxy has chosen, the server may have executed these calls.
      for (const call of this.#open.values()) call.settle(rpcError(Rpc.UNKNOWN, error.details));
    };
    stream.on("error", fail).on("end", () => fail(rpcError(Rpc.OK, "the stream was closed")));
    stream.on("data", ({ results, isLast }: CallResults) => {
      this.#movedAtMs = performance.now();
      for (const { id, response, status, message, error } of results)
        this.#open.get(id)?.settle(response ? null : rpcError(status, message, error), response);
      if (isLast) {
        onEnd(Rpc.OK);
        for (const call of this.#open.values()) call.sendAlone();
      } else if (!this.isReady) {
        this.isReady = true;
        this.peer = stream.getPeer();
        onReady();
      }
    });
    this.#stream = stream;
  }

  get isUsedUp(): boolean {
    return (
      this.#sentBytes >= STREAM_BYTES_MAX || performance.now() - this.#openedAtMs >= STREAM_MS_MAX
    );
  }

  /** Whether the server is still reading this stream, so that calls on a new stream would overtake the calls on this one. */
  get isBehind(): boolean {
    const isUnanswered = this.#lastCalls?.every(({ message }) => this.#open.has(message.id));
    return isUnanswered === true && performance.now() - this.#movedAtMs < STALL_MS;
  }

  send(calls: readonly StreamedCall[]): void {
    if (this.#renewal.isDueAfter(calls.length, this.#open.size)) this.#open = new Map(this.#open);
    this.#lastCalls = calls;
    this.#movedAtMs = performance.now();
    for (const call of calls) {
      this.#open.set(call.message.id, call);
      this.#sentBytes += call.bytes;
    }
    this.#stream.write({ calls: calls.map(({ message }) => message) });
  }

  /** Drops a call whose result is no longer awaited. */
  forget({ message }: StreamedCall): void {
    this.#open.delete(message.id);
    if (this.#isClosed) this.close();
  }

  /** Ends the stream after its last call. */
  close(): void {
    this.#isClosed = true;
    if (this.#open.size > 0 || this.#stream.writableEnded) return;
    // Proxies count a cancelled stream as an error, so only one whose server does not end it is cancelled.
    this.#stream.end();
    setTimeout(() => this.#stream.cancel(), this.isReady ? END_MS_MAX : 0).unref();
  }
}

/** Builds an error in the form that grpc-js gives to a failed unary call. */
export function rpcError(code: number, details: string, trailer = ""): ServiceError {
  const metadata = new Metadata();
  if (trailer !== "") metadata.set("baton-error", trailer);
  return Object.assign(new Error(details), { code, details, metadata });
}
