/** Sends messages through channels of every kind. */
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import type { Send } from "../domain/notification.ts";
import { createSendEmail } from "./email.ts";
import { createPost } from "./post.ts";
import { SendError } from "./send-error.ts";
import { sendSms } from "./sms.ts";
import { sendWebhook } from "./webhook.ts";

/** Makes what sends messages. @param addresses which ones channels may connect to */
export function createSend(addresses: ChannelAddresses): Send {
  const postUntil = createPost(addresses);
  const sendEmail = createSendEmail(addresses);
  const sendThrough = (...[channel, id, message, signal]: Parameters<Send>): Promise<void> => {
    const post = postUntil(signal);
    switch (channel.kind) {
      case "webhook":
        return sendWebhook(channel, id, message, post);
      case "slack":
        return post(channel.url, JSON.stringify({ text: message.text }), {
          "content-type": "application/json",
        });
      case "email":
        return sendEmail(channel, id, message, signal);
      case "sms":
        return sendSms(channel, id, message, post);
    }
  };
  return async (...given) => {
    try {
      await sendThrough(...given);
      return { kind: "delivered" };
    } catch (error) {
      if (!(error instanceof SendError)) throw error;
      return { kind: "failed", error: error.message, isRetryable: error.isRetryable };
    }
  };
}
