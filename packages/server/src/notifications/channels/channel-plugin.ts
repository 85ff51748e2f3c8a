/** The built-in kinds of channels, as a plugin. */
import { channelKind, definePlugin, type ChannelKind, type Plugin } from "@baton/sdk";

import { cutText } from "../../base/cut-text.ts";
import { EMAIL_MS_MAX } from "../../base/limits.ts";
import type { ChannelAddresses } from "../domain/channel-addresses.ts";
import {
  checkChannel,
  SECRET_FIELDS,
  unencryptedHostOf,
  type BuiltInChannel,
} from "../domain/channel.ts";
import { createSendEmail } from "./email.ts";
import { createPost } from "./post.ts";
import { resultOf } from "./send-error.ts";
import { sendSms } from "./sms.ts";
import { sendWebhook } from "./webhook.ts";

/** Discord accepts no longer messages, but Slack and Mattermost do. So a longer one is sent whole, and cut only if it is refused. */
const CHAT_CHARACTERS_MAX = 2_000;
/** Above the time after which each kind gives up with a reason of its own. */
const TIMEOUT_MS = EMAIL_MS_MAX + 2_000;

type HostRule = (host: string) => boolean;

/**
 * @param addresses which ones channels may connect to
 * @param maySendUnencrypted whether a credential may go to a host without TLS
 */
export function channelPlugin(addresses: ChannelAddresses, maySendUnencrypted: HostRule): Plugin {
  const postUntil = createPost(addresses);
  const sendEmail = createSendEmail(addresses);
  const channels = {
    webhook: builtIn("webhook", maySendUnencrypted, async ({ id, fields, message, signal }) => [
      await resultOf(sendWebhook(fields, id, message, postUntil(signal))),
    ]),
    slack: builtIn("slack", maySendUnencrypted, async ({ fields: { url }, message, signal }) => {
      const headers = { "content-type": "application/json" };
      const send = (text: string, finalStatuses?: readonly number[]) =>
        resultOf(postUntil(signal)(url, JSON.stringify({ text }), headers, finalStatuses));
      if (message.text.length <= CHAT_CHARACTERS_MAX) return [await send(message.text)];
      const whole = await send(message.text, [400, 410, 413]);
      const isTooLong = whole.kind === "failed" && !whole.isRetryable;
      return [isTooLong ? await send(cutText(message.text, CHAT_CHARACTERS_MAX)) : whole];
    }),
    email: builtIn("email", maySendUnencrypted, ({ id, fields, message, signal }) =>
      sendEmail(fields, id, message, signal),
    ),
    sms: builtIn("sms", maySendUnencrypted, ({ id, fields, message, signal }) =>
      sendSms(fields, id, message, postUntil(signal)),
    ),
  };
  const plugin = definePlugin({
    name: "channels",
    description: "The built-in notification channels.",
    setup: () => ({ channels }),
  });
  // This is more than `definePlugin` allows. It is safe because this plugin only sends notifications, whose leases are longer.
  return { ...plugin, timeoutMs: TIMEOUT_MS };
}

type OfKind<Kind> = Extract<BuiltInChannel, { readonly kind: Kind }>;

function builtIn<Kind extends BuiltInChannel["kind"]>(
  kind: Kind,
  maySendUnencrypted: HostRule,
  send: ChannelKind<OfKind<Kind>>["send"],
): ChannelKind {
  const isOfKind = (channel: { readonly kind: string }): channel is OfKind<Kind> =>
    channel.kind === kind;
  const validate: ChannelKind<OfKind<Kind>>["fields"]["~standard"]["validate"] = (fields) => {
    const checked = checkChannel(Object.assign({ name: kind, kind }, fields), "channel", new Map());
    if (checked.kind === "problems") return { issues: checked.problems };
    if (!isOfKind(checked.channel)) return { issues: [] };
    const host = unencryptedHostOf(checked.channel);
    // A host with a reference is checked when a message is sent, with the secret's value.
    if (host === undefined || host.includes("${") || maySendUnencrypted(host))
      return { value: checked.channel };
    const message =
      "its credentials would cross the network unencrypted. Use https, starttls or tls. If a service mesh or a private network " +
      "protects the connection, set BATON_ALLOW_UNENCRYPTED=true on the servers";
    return { issues: [{ message, path: [kind === "email" ? "security" : "url"] }] };
  };
  const fields = { "~standard": { version: 1, vendor: "baton", validate } } as const;
  return channelKind({ fields, secretFields: SECRET_FIELDS[kind], send });
}
