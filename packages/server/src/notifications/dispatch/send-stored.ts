import { Redactor } from "@baton/sdk/contract";

import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import { fillSecrets, secretNames } from "../../base/secret-text.ts";
import type { Database } from "../../db/db.ts";
import { withPatientRetry } from "../../db/retry.ts";
import { readSecrets, type SecretKeys } from "../../engine/transactions/secrets.ts";
import { channelCredentials, checkChannel, type Channel } from "../domain/channel.ts";
import type { NotificationMessage, Send, SendResult } from "../domain/notification.ts";
import type { StoredChannel } from "../domain/sealed-channel.ts";
import { requireChannel } from "../transactions/seal-channels.ts";

export interface SendParts {
  readonly db: Database;
  readonly send: Send;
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
  { db, send, secretKeys }: SendParts,
  { namespace_id: namespaceId, definition, id, message, settled_recipients: settled = [] }: Sending,
  signal: AbortSignal,
): Promise<readonly SendResult[]> {
  try {
    const written = requireChannel(await secretKeys(), namespaceId, definition);
    const text = JSON.stringify(written);
    const names = secretNames(text);
    const secrets = await withPatientRetry(db, () =>
      readSecrets(db, secretKeys, namespaceId, names),
    );
    const filled = fillSecrets(text, secrets, undefined);
    if (filled.kind === "refused") return failed(filled.error.message);
    const checked = checkChannel(JSON.parse(filled.input), "channel", new Map());
    if (checked.kind === "problems") {
      const fields = checked.problems.map(({ field }) => field).join(", ");
      return failed(`With the values of the channel's secrets, ${fields} is invalid.`);
    }
    // Recipients are stored and shown as they are written, without the values of secrets.
    const shown = new Map(
      recipientsOf(checked.channel).map((to, index) => [to, recipientsOf(written)[index] ?? ""]),
    );
    const open = [...shown].filter(([, name]) => !settled.includes(name)).map(([to]) => to);
    const channel = "to" in checked.channel ? { ...checked.channel, to: open } : checked.channel;
    if ("to" in channel && channel.to.length === 0) return [];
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
  return "to" in channel ? channel.to : [];
}

/** Retryable: the key or the secret can be added meanwhile. */
function failed(error: string): readonly SendResult[] {
  return [{ kind: "failed", error, isRetryable: true }];
}
