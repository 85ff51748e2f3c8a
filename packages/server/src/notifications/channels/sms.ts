/** SMS through the HTTP gateway of a provider. */
import { cutText } from "../../base/cut-text.ts";
import type { SmsChannel } from "../domain/channel.ts";
import type { NotificationMessage } from "../domain/notification.ts";
import type { Post } from "./post.ts";

/** Two parts of a long message, whatever its alphabet. */
const TEXT_CHARACTERS_MAX = 134;

/** Posts one request for each number. An attempt that fails is repeated for all of them. */
export async function sendSms(
  channel: SmsChannel,
  id: string,
  { title }: NotificationMessage,
  post: Post,
): Promise<void> {
  const text = cutText(title, TEXT_CHARACTERS_MAX);
  for (const to of channel.to) {
    const fields = Object.entries(channel.fields).map(([name, value]): [string, string] => [
      name,
      value.replaceAll("${to}", () => to).replaceAll("${text}", () => text),
    ]);
    const isForm = channel.format === "form";
    const body = isForm
      ? new URLSearchParams(fields).toString()
      : JSON.stringify(Object.fromEntries(fields));
    await post(channel.url, body, {
      "content-type": isForm ? "application/x-www-form-urlencoded" : "application/json",
      // Gateways that know this header send the text once.
      "idempotency-key": `${id}-${to}`,
      ...authorization(channel),
    });
  }
}

function authorization({ username, password }: SmsChannel): Readonly<Record<string, string>> {
  if (password === undefined) return {};
  const credentials = Buffer.from(`${username}:${password}`).toString("base64");
  return { authorization: username === undefined ? `Bearer ${password}` : `Basic ${credentials}` };
}
