/** SMS through the HTTP gateway of a provider. */
import type { ChannelMessage } from "@baton/sdk";

import { cutText } from "../../base/cut-text.ts";
import type { BuiltInChannel } from "../domain/channel.ts";
import type { SendResult } from "../domain/notification.ts";
import type { Post } from "./post.ts";
import { resultOf, SendError } from "./send-error.ts";

/** Two parts of a long message, whatever its alphabet. */
const TEXT_CHARACTERS_MAX = 134;

/** Gateways answer so for a number that is invalid or has opted out. */
const FINAL_STATUSES = [400, 410, 422];

/** How gateways report a refusal in JSON under status 200. Only refusals of Vonage's SMS API have `error-text`. */
const REFUSAL = /"error-text":|"(?:ok|success)":false/;

/** Posts one request for each number, all at once: in turn they could outlast the message's lease. */
export function sendSms(
  channel: BuiltInChannel<"sms">,
  id: string,
  { title, jobs, runs = [] }: ChannelMessage,
  post: Post,
): Promise<readonly SendResult[]> {
  const linked = `${title} ${[...jobs, ...runs][0]?.url ?? ""}`.trim();
  const text = linked.length <= TEXT_CHARACTERS_MAX ? linked : cutText(title, TEXT_CHARACTERS_MAX);
  const sendTo = async (to: string): Promise<SendResult> => {
    const fields = Object.entries(channel.fields).map(([name, value]): [string, string] => [
      name,
      value.replaceAll("${to}", () => to).replaceAll("${text}", () => text),
    ]);
    const isForm = channel.format === "form";
    const body = isForm
      ? new URLSearchParams(fields).toString()
      : JSON.stringify(Object.fromEntries(fields));
    const headers = {
      "content-type": isForm ? "application/x-www-form-urlencoded" : "application/json",
      // Gateways that know this header send the text once.
      "idempotency-key": `${id}-${to}`,
      ...authorization(channel),
    };
    const sending = post(channel.url, body, headers, FINAL_STATUSES).then((answer) =>
      requireAccepted(answer, channel.successText),
    );
    return { ...(await resultOf(sending)), recipient: to };
  };
  return Promise.all(channel.to.map(sendTo));
}

/** @throws SendError that is retried, because a gateway also refuses when it throttles, or while the balance is empty */
function requireAccepted(answer: string, successText: string | undefined): void {
  const text = withoutSpaces(answer);
  if (successText === undefined ? !REFUSAL.test(text) : text.includes(withoutSpaces(successText)))
    return;
  const problem =
    successText === undefined ? "reports a refusal" : "lacks the channel's successText";
  throw new SendError(`The gateway's answer ${problem}: ${answer.trim().slice(0, 200)}`, true);
}

function withoutSpaces(text: string): string {
  return text.replaceAll(/\s/g, "");
}

function authorization({
  username,
  password,
}: BuiltInChannel<"sms">): Readonly<Record<string, string>> {
  if (password === undefined) return {};
  const credentials = Buffer.from(`${username}:${password}`).toString("base64");
  return { authorization: username === undefined ? `Bearer ${password}` : `Basic ${credentials}` };
}
