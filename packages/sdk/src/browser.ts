/** `@baton/sdk/browser`: the streams, messages and state of one run, for the holder of a token. See docs/browser.md. */
import type { JsonOf } from "./base/json-type.ts";
import { checkOptionNames } from "./base/option-names.ts";
import type { ResultOptions } from "./jobs/job-handle.ts";
import type { StreamEvent } from "./portable/stream-events.ts";
import { nameOf, type ReadStreamOptions, type StreamDefinition } from "./streams/stream.ts";
import { readOptions } from "./time/time-options.ts";
import { connect, type TokenOptions } from "./web/connect.ts";
import { readLive } from "./web/live-stream.ts";
import { awaitReply, encodeMessage, messageBody, readState } from "./web/messages.ts";
import { subscribe, type StreamSnapshot } from "./web/subscribe.ts";
import type { RunMessage } from "./workflows/run-address.ts";

export { BatonError } from "./base/errors.ts";
export { stream } from "./streams/stream.ts";
export type { StreamEvent, StreamSnapshot };

export interface ConnectRunOptions extends TokenOptions {}

/** Methods throw BatonError: `permission_denied` for a name that the token lacks, `unauthenticated` after its expiry. */
export interface RunConnection {
  /** Reconnects without limit. */
  read<Chunk = unknown>(
    stream: StreamDefinition<Chunk> | string,
    options?: Omit<ReadStreamOptions, "follow">,
  ): AsyncIterable<StreamEvent<JsonOf<Chunk>>>;
  /** Reports the values of a stream after each change, with resets applied. @returns unsubscribes */
  subscribe<Chunk = unknown>(
    stream: StreamDefinition<Chunk> | string,
    listener: (snapshot: StreamSnapshot<JsonOf<Chunk>>) => void,
  ): () => void;
  /** Resolves after the commit. The run gets it once, also when the request is repeated. */
  send(message: RunMessage): Promise<void>;
  /** Also waits for the reply. */
  ask<Reply = unknown>(message: RunMessage, options?: ResultOptions): Promise<Reply>;
  /** Undefined until the run has published it. */
  state<Value = unknown>(name: string): Promise<Value | undefined>;
}

/** Requests nothing until it is used, and needs no closing. @throws BatonError invalid_argument */
export function connectRun(given: ConnectRunOptions): RunConnection {
  const options = readOptions(given, ["url", "token", "fetch", "timeoutMs", "largeIntegers"]);
  const http = connect(options);
  // Without TLS, browsers use HTTP/1.1, and allow only a few connections to each server.
  const isRationed = /^http:/i.test(options.url);
  return {
    async *read(stream, own = {}) {
      checkOptionNames(own, ["after", "signal", "follow"]);
      yield* readLive(http, nameOf(stream), { after: own.after, signal: own.signal, isRationed });
    },
    subscribe: (stream, listener) =>
      subscribe((watch) => readLive(http, nameOf(stream), { ...watch, isRationed }), listener),
    send: async (message) => {
      const body = messageBody(encodeMessage(message));
      await http.call("POST", "/live/messages", { body });
    },
    ask: async <Reply>(message: RunMessage, wait: ResultOptions = {}) =>
      awaitReply<Reply>(http, "/live/messages/ask", encodeMessage(message), wait),
    state: (name) => readState(http, "/live/state", name),
  };
}
