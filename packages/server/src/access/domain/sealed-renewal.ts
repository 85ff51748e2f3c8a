/**
 * Encrypts the refresh token of a single sign-on with the text of its session. Only the browser has that text, so a copy of the database
 * gives no access to the identity provider.
 */
import { createHash } from "node:crypto";

import {
  openSecret,
  sealSecret,
  type SecretKey,
} from "../../engine/secrets/domain/sealed-secret.ts";

const PLACE = { namespaceId: 0, name: "renewal" } as const;

/** @param nonce random */
export function sealRenewal(session: string, refreshToken: string, nonce: Buffer): Buffer {
  return sealSecret(keyOf(session), PLACE, refreshToken, nonce).sealed;
}

/** @returns undefined when it was changed */
export function openRenewal(session: string, sealed: Buffer): string | undefined {
  const key = keyOf(session);
  return openSecret([key], PLACE, { keyId: key.id, sealed });
}

/** Differs from the stored hash of the session's secret part. */
function keyOf(session: string): SecretKey {
  return { id: "session", bytes: createHash("sha256").update(`renewal ${session}`).digest() };
}
