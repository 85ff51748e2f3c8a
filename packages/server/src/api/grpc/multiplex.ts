/** baton.v1.CallService: passes the calls of a stream to the handlers of their unary methods. */
import {
  CallBatch,
  type CallResult,
  CallResults,
  CallServiceService,
  encoderOf,
  JobServiceService,
  type MultiplexedCall,
  RunServiceService,
} from "@baton/sdk/contract";
import type { ServerDuplexStream } from "@grpc/grpc-js";

import { AppError } from "../../base/errors.ts";
import { decodeMessage } from "./decode.ts";
import { type IncomingCall, requestOf } from "./entrance-request.ts";
import { errorFields, errorStatus } from "./error-status.ts";
import { receiver, type Received } from "./intake/received.ts";
import { messageOf, type Method, type MethodContext, type Reply } from "./methods.ts";

type Stream = ServerDuplexStream<Received<CallBatch>, CallResults>;

const PATH = CallServiceService.multiplex.path;
const PATHS = {
  submit: JobServiceService.submit.path,
  submitGroup: JobServiceService.submitGroup.path,
  start: RunServiceService.start.path,
  startGroup: RunServiceService.startGroup.path,
  ask: RunServiceService.ask.path,
};

const BATCH_CALLS_MAX = 1_000;
/** While this many calls wait for their results to be sent, the stream is not read. */
const OPEN_CALLS_MAX = 10_000;
/** The lifetime of a stream. Revoking a credential fails the stream's calls but does not close it, so it could stay open for ever. */
const STREAM_MS_MAX = 60_000;

export function multiplexMethods(context: MethodContext): readonly Method[] {
  const open = (stream: Stream): void => new CallStream(context, stream).start();
  return [
    (server) =>
      server.register(
        PATH,
        open,
        encoderOf(CallResults),
        receiver(PATH, decodeMessage(CallBatch)),
        "bidi",
      ),
  ];
}

class CallStream {
  readonly #context: MethodContext;
  readonly #stream: Stream;
  /** Aborts when the stream begins to close. Calls that arrive afterwards are not executed. */
  readonly #closing = new AbortController();
  #results: CallResult[] = [];
  #openCount = 0;

  constructor(context: MethodContext, stream: Stream) {
    this.#context = context;
    this.#stream = stream;
  }

  start(): void {
    const stream = this.#stream;
    const { openStreams, logger } = this.#context;
    const close = (): void => this.#closing.abort();
    const timer = setTimeout(close, STREAM_MS_MAX).unref();
    openStreams.add(this.#closing);
    this.#closing.signal.addEventListener("abort", () => {
      clearTimeout(timer);
      openStreams.delete(this.#closing);
      this.#endWhenDone();
    });
    const { metadata } = stream;
    const entering = requestOf(stream);
    const getPeer = (): string => stream.getPeer();
    stream.on("end", close).on("cancelled", close);
    stream.on("data", (batch: Received<CallBatch>) => {
      if (this.#closing.signal.aborted) return;
      try {
        for (const call of callsOf(batch))
          this.#execute(call, { metadata, getPeer, entering, requestId: call.requestId });
        if (this.#openCount >= OPEN_CALLS_MAX) stream.pause();
      } catch (error) {
        stream.emit("error", errorStatus(error, PATH, logger));
        close();
      }
    });
    stream.write({ results: [], isLast: false });
  }

  #execute({ id, request }: MultiplexedCall, call: IncomingCall): void {
    const { unaries, logger } = this.#context;
    const reply: Reply = (error, response) => {
      const result =
        error === null
          ? { id, response, status: 0, message: "", error: "" }
          : { id, ...errorFields(error) };
      // One commit answers many calls, each in a promise callback. Flushing after those callbacks puts their results into one message.
      if (this.#results.push(result) === 1) process.nextTick(() => this.#flush());
    };
    this.#openCount += 1;
    const handle = request && unaries.get(PATHS[request.$case]);
    if (request !== undefined && handle !== undefined) return handle(request.value, call, reply);
    const error = new AppError(
      "invalid_argument",
      "A call needs the field submit, submit_group, start, start_group or ask.",
    );
    reply(errorStatus(error, PATH, logger));
  }

  #flush(): void {
    const results = this.#results;
    this.#results = [];
    if (!this.#stream.writable) return;
    this.#stream.write({ results, isLast: false }, () => {
      this.#openCount -= results.length;
      if (this.#openCount < OPEN_CALLS_MAX) this.#stream.resume();
      this.#endWhenDone();
    });
  }

  #endWhenDone(): void {
    if (this.#openCount > 0 || !this.#closing.signal.aborted || !this.#stream.writable) return;
    this.#stream.write({ results: [], isLast: true });
    this.#stream.end();
  }
}

/** @throws AppError invalid_argument */
function callsOf(batch: Received<CallBatch>): readonly MultiplexedCall[] {
  const { calls } = messageOf(batch.take(), PATH);
  if (calls.length <= BATCH_CALLS_MAX) return calls;
  const message = `calls must have at most ${BATCH_CALLS_MAX} items, got ${calls.length}`;
  throw new AppError("invalid_argument", message, { field: "calls" });
}
