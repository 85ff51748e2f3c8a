/** Renews a single sign-on whose token has expired, when its browser calls. Until the provider has confirmed it, the session gives nothing. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import { AppError } from "../../base/errors.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import { NONCE_BYTES } from "../../engine/secrets/domain/sealed-secret.ts";
import { openRenewal, sealRenewal } from "../domain/sealed-renewal.ts";
import { credentialGet, credentialRevoke, type StoredCredential } from "../store/credential.ts";
import { sessionRenew, sessionRenewalClaim, sessionRenewalRelease } from "../store/session.ts";
import type { SingleSignOn } from "./single-sign-on.ts";

/** The provider gets 30 seconds for each of the grant and UserInfo. */
const LEASE_MS = 65_000;
/** How long a request waits for the renewal by another server. */
const WAIT_MS_MAX = 10_000;
const POLL_MS = 100;

export type Provider = Pick<SingleSignOn, "renew">;

/**
 * @param session with the text that its browser has shown
 * @returns the session as it is afterwards: revoked, if the provider has not confirmed it
 * @throws AppError unauthenticated (the provider does not answer), unavailable
 */
export async function renewSession(
  db: Database,
  provider: Provider,
  session: StoredCredential & { readonly text: string },
): Promise<StoredCredential | undefined> {
  const { id, text, issuer, subject } = session;
  const renewWith = async (sealed: Buffer): Promise<void> => {
    const token = openRenewal(text, sealed);
    const signIn = token === undefined ? undefined : await provider.renew(token, issuer, subject);
    if (signIn?.refreshToken === undefined) {
      await withRetry(db, () => credentialRevoke(db, [id]));
      return;
    }
    const { roles, namespaces, expiresAtMs } = signIn.identity;
    const renewal = sealRenewal(text, signIn.refreshToken, randomBytes(NONCE_BYTES));
    const expiresInMs = Math.ceil(expiresAtMs - Date.now());
    await withRetry(db, () => sessionRenew(db, id, { roles, namespaces, renewal, expiresInMs }));
  };
  const endMs = performance.now() + WAIT_MS_MAX;
  while (performance.now() < endMs) {
    const sealed = await withRetry(db, () => sessionRenewalClaim(db, id, LEASE_MS));
    if (sealed === undefined) await sleep(POLL_MS);
    else {
      await renewWith(sealed).catch(async (error: unknown) => {
        await withRetry(db, () => sessionRenewalRelease(db, id));
        throw error;
      });
    }
    const stored = await withRetry(db, () => credentialGet(db, id));
    if (stored?.state !== "renewable") return stored;
  }
  throw new AppError("unavailable", "The sign-in is being renewed. Try again.");
}
