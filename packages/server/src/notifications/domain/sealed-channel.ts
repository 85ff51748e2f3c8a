/** How channels are stored: encrypted as a whole, since any field can hold a credential. */
import {
  openSecret,
  sealSecret,
  type SecretKey,
  type SecretIdentity,
} from "../../engine/secrets/domain/sealed-secret.ts";
import { checkChannel, memberOf, type Channel, type PluginChannel } from "./channel.ts";

/**
 * What writing a message needs stays readable. A server of a release without encryption finds no destination in it, so its
 * attempt fails and is retried.
 */
export interface SealedChannel extends Pick<Channel, "name" | "kind" | "quietHours"> {
  /** `data` is in Base64. */
  readonly sealed: { readonly keyId: string; readonly data: string };
}

export type StoredChannel = Channel | SealedChannel;

/** @param nonce random, and never used twice with the same key */
export function sealChannel(
  key: SecretKey,
  namespaceId: number,
  channel: Channel,
  nonce: Buffer,
): SealedChannel {
  const { name, kind, quietHours } = channel;
  const place = placeOf(namespaceId, name);
  const { keyId, sealed } = sealSecret(key, place, JSON.stringify(channel), nonce);
  return { name, kind, quietHours, sealed: { keyId, data: sealed.toString("base64") } };
}

/** @returns undefined when no key fits */
export function openChannel(
  keys: readonly SecretKey[],
  namespaceId: number,
  stored: StoredChannel,
): Channel | undefined {
  if (!("sealed" in stored)) return stored;
  const { keyId, data } = stored.sealed;
  const sealed = Buffer.from(data, "base64");
  const text = openSecret(keys, placeOf(namespaceId, stored.name), { keyId, sealed });
  if (text === undefined) return undefined;
  const channel: unknown = JSON.parse(text);
  if (isPluginChannel(channel)) return channel;
  const checked = checkChannel(channel, "channel", new Map(), { isStored: true });
  return checked.kind === "channel" ? checked.channel : undefined;
}

/** It was checked before it was sealed, and must open without its plugin. */
function isPluginChannel(value: unknown): value is PluginChannel {
  return memberOf(value, "shown") !== undefined;
}

/**
 * The identity to which the encryption is bound. No secret has a space in its name, so a channel's data cannot be decrypted as a secret.
 */
function placeOf(namespaceId: number, name: string): SecretIdentity {
  return { namespaceId, name: `channel ${name}` };
}
