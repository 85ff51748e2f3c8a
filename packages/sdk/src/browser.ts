/** `@baton/sdk/browser`: the streams, messages and state of one run, for the holder of a token. See docs/browser.md. */
import { refuse } from "./base/errors.ts";
import type { JsonOf } from "./base/json-type.ts";
import type { ResultOptions } from "./jobs/job-handle.ts";
import type { StreamEvent } from "./portable/stream-events.ts";
import type { ReadStreamOptions, StreamDefinition } from "./streams/stream.ts";
import { readOptions } from "./time/time-options.ts";
import { Http, type HttpOptions } from "./web/http.ts";
import { awaitReply, encodeMessage, messageBody, readState } from "./web/messages.ts";
import { streamsAt } from "./web/read-stream.ts";
import { subscribe, type StreamSnapshot } from "./web/subscribe.ts";
import type { RunMessage } from "./workflows/run-address.ts";

export { BatonError } from "./base/errors.ts";
export { stream } from "./streams/stream.ts";
export type { StreamEvent, StreamSnapshot };

export interface ConnectRunOptions extends HttpOptions {
  /** From `client.tokens.create`. A function is called at the first request and after each expiry, and must keep to one run. */
  readonly token: string | (() => string | Promise<string>);
}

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
  const options = readOptions(given, ["url", "token", "fetch", "timeoutMs"]);
  const { token } = options;
  // Not the promise: one call of the function that hangs would block all later requests.
  let current: string | undefined;
  const http = new Http(options, {
    headers: async () => {
      current ??= checked(typeof token === "function" ? await token() : token);
      return { authorization: `Bearer ${current}` };
    },
    renew: typeof token === "function" ? () => (current = undefined) : undefined,
  });
  const forEver = { outageMsMax: Infinity };
  return {
    read: streamsAt(http, "/live", forEver),
    subscribe: (stream, listener) =>
      subscribe((watch) => streamsAt(http, "/live", { ...forEver, ...watch })(stream), listener),
    send: async (message) => {
      const body = messageBody(encodeMessage(message));
      await http.call("POST", "/live/messages", { body });
    },
    ask: async <Reply>(message: RunMessage, wait: ResultOptions = {}) =>
      awaitReply<Reply>(http, "/live/messages/ask", encodeMessage(message), wait),
    state: (name) => readState(http, "/live/state", name),
  };
}

/** The message does not show the value, which may hold a credential. */
function checked(token: unknown): string {
  if (typeof token === "string" && /^[\w.-]+$/.test(token)) return token;
  return refuse("token must be the property token of what client.tokens.create returns");
}
