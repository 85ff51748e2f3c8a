/** Sends messages through channels of every kind. */
import { cutText } from "../../base/cut-text.ts";
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import type { Send } from "../domain/notification.ts";
import { createSendEmail } from "./email.ts";
import { createPost } from "./post.ts";
import { resultOf } from "./send-error.ts";
import { sendSms } from "./sms.ts";
import { sendWebhook } from "./webhook.ts";

/** Discord accepts no more; Slack and Mattermost do. */
const CHAT_CHARACTERS_MAX = 2_000;

/** Makes what sends messages. @param addresses which ones channels may connect to */
export function createSend(addresses: ChannelAddresses): Send {
  const postUntil = createPost(addresses);
  const sendEmail = createSendEmail(addresses);
  return async (channel, id, message, signal) => {
    const post = postUntil(signal);
    switch (channel.kind) {
      case "webhook":
        return [await resultOf(sendWebhook(channel, id, message, post))];
      case "slack": {
        const body = JSON.stringify({ text: cutText(message.text, CHAT_CHARACTERS_MAX) });
        return [await resultOf(post(channel.url, body, { "content-type": "application/json" }))];
      }
      case "email":
        return sendEmail(channel, id, message, signal);
      case "sms":
        return sendSms(channel, id, message, post);
    }
  };
}
