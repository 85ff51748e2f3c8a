/** Messages and state, as the fetch client and the browser client share them. */
import { jsonText } from "../base/json-text.ts";
import type { ResultOptions } from "../jobs/job-handle.ts";
import { checkText } from "../transport/check-message.ts";
import { checkRunMessage, type RunMessage } from "../workflows/run-address.ts";
import type { Http } from "./http.ts";
import { bodyOf, newId, queryOf } from "./request-text.ts";
import { waitWithin } from "./watchdog.ts";

/** How long the server holds a long poll for a reply. It is below the idle timeouts of proxies. */
const POLL_MS = 20_000;

export interface EncodedMessage {
  readonly name: string;
  /** Makes repeats safe. */
  readonly id: string;
  /** Whether the caller has chosen the id, so that the server may compare the payload with that of an earlier message. */
  readonly isCompared: boolean;
  /** JSON text, as is `to`. */
  readonly payload: string;
  readonly to?: string;
}

/** @throws BatonError invalid_argument */
export function encodeMessage(message: RunMessage): EncodedMessage {
  checkRunMessage(message);
  const { name, payload = null, id = newId() } = message;
  return { name, id, isCompared: id === message.id, payload: jsonText("payload", payload) };
}

export function messageBody({ name, id, payload, to }: EncodedMessage, waitMs?: number): string {
  return bodyOf({ name, id, waitMs }, { payload, to });
}

export function awaitReply<Reply>(
  http: Http,
  path: string,
  message: EncodedMessage,
  options: ResultOptions = {},
): Promise<Reply> {
  const missing = `the run has not replied to ${JSON.stringify(message.name)} with the id ${message.id}`;
  return waitWithin(options, { missing, messageId: message.id }, async (signal) => {
    const { isCompared } = message;
    const call = { isCompared, body: messageBody(message, POLL_MS), waitMs: POLL_MS, signal };
    for (let isSent = false; ; isSent = true) {
      const answer = await http.call<Asked<Reply>>("POST", path, { ...call, isSent });
      if (answer.isReplied) return http.reader.exact("reply", answer.reply);
    }
  });
}

interface Asked<Reply> {
  readonly isReplied: boolean;
  readonly reply: Reply;
}

export async function readState<Value>(
  http: Http,
  path: string,
  name: string,
  address: Parameters<typeof queryOf>[0] = {},
): Promise<Value | undefined> {
  checkText("name", name);
  const query = queryOf({ ...address, name });
  const { values } = await http.call<{ values: Record<string, Value> }>("GET", path + query);
  return Object.hasOwn(values, name) ? http.reader.exact("state", values[name]) : undefined;
}
