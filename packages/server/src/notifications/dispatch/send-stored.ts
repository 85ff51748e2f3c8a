import { Redactor } from "@baton/sdk/contract";

import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import { fillSecrets, secretNames } from "../../base/secret-text.ts";
import type { Database } from "../../db/db.ts";
import { withPatientRetry } from "../../db/retry.ts";
import { readSecrets, type SecretKeys } from "../../engine/secrets/transactions/secrets.ts";
import {
  channelCredentials,
  checkChannel,
  fieldsOf,
  type Channel,
  type ChannelKinds,
} from "../domain/channel.ts";
import type { NotificationMessage, Send, SendResult } from "../domain/notification.ts";
import type { StoredChannel } from "../domain/sealed-channel.ts";
import { requireChannel } from "../transactions/seal-channels.ts";

export interface SendParts {
  readonly db: Database;
  readonly send: Send;
  readonly channelKinds?: ChannelKinds | undefined;
  readonly secretKeys: SecretKeys;
}

export interface Sending {
  readonly namespace_id: number;
  readonly definition: StoredChannel;
  readonly id: string;
  readonly message: NotificationMessage;
  /** Recipients to leave out. */
  readonly settled_recipients?: readonly string[];
}

/** Decrypts a channel, fills in its secrets, and sends a message. Errors have no credentials, even if the receiver quotes them. */
export async function sendStored(
  { db, send, secretKeys, channelKinds = new Map() }: SendParts,
  { namespace_id: namespaceId, definition, id, message, settled_recipients: settled = [] }: Sending,
  signal: AbortSignal,
): Promise<readonly SendResult[]> {
  try {
    const written = requireChannel(await secretKeys(), namespaceId, definition);
    const { name, kind } = written;
    const text = JSON.stringify({ name, kind, ...fieldsOf(written) });
    if ("shown" in written && !channelKinds.has(kind))
      return failed(`No plugin of this server adds channels of the kind ${kind}.`);
    const names = secretNames(text);
    const secrets = await withPatientRetry(db, () =>
      readSecrets(db, secretKeys, namespaceId, names),
    );
    const filled = fillSecrets(text, secrets, { channel: name });
    if (filled.kind === "refused") return failed(filled.error.message);
    const checked = checkChannel(JSON.parse(filled.input), "channel", new Map(), {
      kinds: channelKinds,
      isStored: true,
    });
    if (checked.kind === "problems") {
      const fields = checked.problems.map(({ field }) => field).join(", ");
      // Such a break comes unnoticed with a pasted value, and nobody can look at the value afterwards.
      const hints = filled.given
        .filter(({ value }) => value.endsWith("\n"))
        .map((secret) => ` The secret ${JSON.stringify(secret.name)} ends with a line break.`);
      return failed(
        `With the values of the channel's secrets, ${fields} is invalid.${hints.join("")}`,
      );
    }
    // Recipients are stored and shown as they are written, without the values of secrets.
    const shown = new Map(
      recipientsOf(checked.channel).map((to, index) => [to, recipientsOf(written)[index] ?? ""]),
    );
    const open = [...shown].filter(([, to]) => !settled.includes(to)).map(([to]) => to);
    if (shown.size > 0 && open.length === 0) return [];
    const channel = shown.size === 0 ? checked.channel : withRecipients(checked.channel, open);
    const results = await send(channel, id, message, signal).catch((error: unknown) =>
      failed(reasonOf(error)),
    );
    const own = channelCredentials(channel).map((value) => ({
      name: "",
      value,
      reference: "[redacted]",
    }));
    const redactor = new Redactor([...filled.given, ...own]);
    return results.map((result) => ({
      ...result,
      ...(result.recipient !== undefined && { recipient: shown.get(result.recipient) }),
      ...(result.kind === "failed" && { error: redactor.message(result.error) }),
    }));
  } catch (error) {
    if (error instanceof AppError) return failed(error.message);
    throw error;
  }
}

function recipientsOf(channel: Channel): readonly string[] {
  const { to } = fieldsOf(channel);
  return Array.isArray(to) && to.every((one) => typeof one === "string") ? to : [];
}

function withRecipients(channel: Channel, to: readonly string[]): Channel {
  if ("shown" in channel) return { ...channel, shown: { ...channel.shown, to } };
  return "to" in channel ? { ...channel, to } : channel;
}

/** Retryable: the key or the secret can be added meanwhile. */
function failed(error: string): readonly SendResult[] {
  return [{ kind: "failed", error, isRetryable: true }];
}
