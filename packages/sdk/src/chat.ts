/** `@baton/sdk/chat`: connects `useChat` of the AI SDK to a `durableChat`. It needs neither Node nor a package. See docs/chat.md. */
import type { UIMessage } from "ai";

import { memberAt } from "./base/member-at.ts";
import { refuse } from "./base/errors.ts";
import { trusted } from "./base/trusted.ts";
import { SAY, TURN, TURNS } from "./chat/protocol.ts";
import { Transport, type DurableChatTransport } from "./chat/transport.ts";
import { readOptions } from "./time/time-options.ts";
import { connect, type TokenOptions } from "./web/connect.ts";
import type { HttpOptions } from "./web/http.ts";
import type { RunToken, RunTokenOptions, RunTokens, TokenKey } from "./workflows/run-tokens.ts";

export { isAnswered } from "./chat/page-messages.ts";
export type { ChatMetadata } from "./chat/protocol.ts";
export type { DurableChatTransport };

export interface ConnectChatOptions extends HttpOptions {
  /** A route of your backend that answers a POST with the JSON of `chatToken`. */
  readonly tokenUrl?: string | undefined;
  /** In place of `tokenUrl`. */
  readonly token?: TokenOptions["token"] | undefined;
  /** `useChat` aborts for `stop()`, and also when it unmounts. False: only the transport's `stop` stops a turn. @default true */
  readonly stopsOnAbort?: boolean | undefined;
}

export interface ChatTokenOptions extends Pick<
  RunTokenOptions,
  "subject" | "expiresIn" | "expiresInMs"
> {
  /** Any JSON for the chat's `prepare`, fixed when the conversation begins. The page can read it, but not change it. */
  readonly context?: unknown;
  /** Size limit of one message, including its files in base64. @default 10 MiB */
  readonly messageBytesMax?: number | undefined;
}

const MESSAGE_BYTES_MAX = 10 * 1024 * 1024;

/**
 * The transport of one conversation. It requests nothing until it is used.
 *
 * @example useChat({ transport: connectChat({ url, tokenUrl: "/api/chat/7" }), sendAutomaticallyWhen: isAnswered })
 * @throws BatonError invalid_argument
 */
export function connectChat<Message extends UIMessage = UIMessage>(
  given: ConnectChatOptions,
): DurableChatTransport<Message> {
  const names = ["url", "tokenUrl", "token", "stopsOnAbort", "fetch", "timeoutMs"];
  const { tokenUrl, stopsOnAbort = true, ...options } = readOptions(given, names);
  if ((tokenUrl === undefined) === (options.token === undefined))
    refuse("connectChat needs either tokenUrl or token");
  const token = options.token ?? (() => fetchToken(tokenUrl ?? "", options));
  return trusted(new Transport(connect({ ...options, token }), stopsOnAbort));
}

/**
 * For your backend, once it has checked that the conversation belongs to its user. The first message starts the run of the key.
 *
 * @param client of `createClient` or `createFetchClient`
 */
export function chatToken(
  client: { readonly tokens: RunTokens },
  chat: TokenKey["workflow"],
  key: string,
  { context, messageBytesMax = MESSAGE_BYTES_MAX, ...options }: ChatTokenOptions = {},
): Promise<RunToken> {
  return client.tokens.createForKey(
    { workflow: chat, key, start: { input: { key, context } } },
    { ...options, messageBytesMax, messages: [SAY], streams: [TURNS, `${TURN}*`] },
  );
}

async function fetchToken(url: string, { fetch: given = fetch }: HttpOptions): Promise<string> {
  const response = await given(url, { method: "POST" });
  const problem = `${url} has answered with the status ${response.status} in place of a token.`;
  if (response.status >= 500 || response.status === 429) throw new Error(problem);
  if (!response.ok) refuse(problem);
  return trusted(memberAt(await response.json(), "token"));
}
