/**
 * Channels are stored encrypted. A server without a key accepts only channels without credentials. Channels that are stored in clear are
 * encrypted when a server with a key starts.
 */
import { randomBytes } from "node:crypto";

import { AppError } from "../../base/errors.ts";
import type { Db } from "../../db/db.ts";
import { isolate } from "../../db/isolate.ts";
import { NONCE_BYTES, type SecretKey } from "../../engine/secrets/domain/sealed-secret.ts";
import { quarantineNote } from "../../engine/background/store/quarantine.ts";
import { mayHaveCredentials, type Channel } from "../domain/channel.ts";
import { NOTIFICATION_LOOP } from "../domain/notification.ts";
import { openChannel, sealChannel, type StoredChannel } from "../domain/sealed-channel.ts";
import { channelListUnfit, channelReseal, type ChannelRow } from "../store/channel.ts";

export type ToStored = (namespaceId: number, channel: Channel) => StoredChannel;

/** The returned function throws `secret_key_missing`. */
export function storedForm([key]: readonly SecretKey[]): ToStored {
  return (namespaceId, channel) => {
    if (key !== undefined) return sealChannel(key, namespaceId, channel, randomBytes(NONCE_BYTES));
    if (!mayHaveCredentials(channel)) return channel;
    throw new AppError(
      "secret_key_missing",
      `Cannot store channel ${JSON.stringify(channel.name)}: this server has no key to encrypt its credentials. ` +
        "Set BATON_SECRETS_KEY to the output of `openssl rand -hex 32`, on all servers.",
      { name: channel.name },
    );
  };
}

/**
 * Brings the channels of all namespaces into their form.
 *
 * @param isRotation also encrypts those with the newest key that have another one
 * @throws AppError secret_key_missing, only in a rotation
 */
export async function resealChannels(
  db: Db,
  keys: readonly SecretKey[],
  isRotation = false,
): Promise<void> {
  const [newest] = keys;
  if (newest === undefined) return;
  const rows = await channelListUnfit(db, isRotation ? newest.id : undefined);
  if (rows.length === 0) return;
  const toStored = storedForm(keys);
  const reseal = async (some: readonly ChannelRow[]): Promise<void> => {
    for (const row of some) {
      const { namespaceId, definition } = row;
      const channel = (isRotation ? requireChannel : openChannel)(keys, namespaceId, definition);
      if (channel === undefined) continue;
      await channelReseal(db, row, toStored(namespaceId, channel));
    }
  };
  if (isRotation) return reseal(rows);
  await isolate(rows, reseal, async ({ namespaceId, definition: { name } }, error) => {
    const item = `channel ${name} in namespace ${namespaceId}`;
    await quarantineNote(db, {
      loop: NOTIFICATION_LOOP,
      item,
      namespaceId,
      error,
      isRetried: true,
    });
  });
}

/** Decrypts a channel. @throws AppError secret_key_missing */
export function requireChannel(
  keys: readonly SecretKey[],
  namespaceId: number,
  stored: StoredChannel,
): Channel {
  const channel = openChannel(keys, namespaceId, stored);
  if (channel !== undefined) return channel;
  throw new AppError(
    "secret_key_missing",
    `Cannot decrypt channel ${JSON.stringify(stored.name)}: this server does not have its key. ` +
      "Add the key to BATON_SECRETS_KEY, or delete the channel and create it again.",
    { name: stored.name },
  );
}
