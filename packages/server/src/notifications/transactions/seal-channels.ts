/**
 * Decides in which form channels are stored. They are encrypted, unless this server has no key or a server of a release without
 * encryption runs: that one must be able to send, during an upgrade and after a rollback.
 */
import { randomBytes } from "node:crypto";

import { AppError } from "../../base/errors.ts";
import { mayNameSecrets } from "../../base/secret-text.ts";
import type { Db } from "../../db/db.ts";
import { isolate } from "../../db/isolate.ts";
import { NONCE_BYTES, type SecretKey } from "../../engine/secrets/domain/sealed-secret.ts";
import { hasServerOf010 } from "../../engine/jobs/store/old-server.ts";
import { quarantineNote } from "../../engine/background/store/quarantine.ts";
import type { Channel } from "../domain/channel.ts";
import { NOTIFICATION_LOOP } from "../domain/notification.ts";
import { openChannel, sealChannel, type StoredChannel } from "../domain/sealed-channel.ts";
import { channelListUnfit, channelReseal, type ChannelRow } from "../store/channel.ts";

export type ToStored = (namespaceId: number, channel: Channel) => StoredChannel;

export async function storedForm(db: Db, [key]: readonly SecretKey[]): Promise<ToStored> {
  const mustBePlain = await hasServerOf010(db);
  return (namespaceId, channel) =>
    // An older server would send a reference as if it were the credential.
    key === undefined || (mustBePlain && !mayNameSecrets(JSON.stringify(channel)))
      ? channel
      : sealChannel(key, namespaceId, channel, randomBytes(NONCE_BYTES));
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
  const toStored = await storedForm(db, keys);
  const reseal = async (some: readonly ChannelRow[]): Promise<void> => {
    for (const row of some) {
      const { namespaceId, definition } = row;
      const channel = (isRotation ? requireChannel : openChannel)(keys, namespaceId, definition);
      if (channel === undefined) continue;
      const stored = toStored(namespaceId, channel);
      const isSameForm = "sealed" in stored === "sealed" in definition;
      if (isRotation || !isSameForm) await channelReseal(db, row, stored);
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
