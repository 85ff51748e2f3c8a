import { randomBytes } from "node:crypto";

import { AppError } from "../../base/errors.ts";
import { DEFAULT_NAMESPACE, type Caller } from "../../base/scope.ts";
import type { Database, Db } from "../../db/db.ts";
import { namespaceLock } from "../../engine/jobs/store/namespace.ts";
import { NONCE_BYTES } from "../../engine/secrets/domain/sealed-secret.ts";
import { CREDENTIAL_BYTES, credentialText, readCredentialText } from "../domain/credential-text.ts";
import { sealRenewal } from "../domain/sealed-renewal.ts";
import {
  credentialEnded,
  credentialInsert,
  keyCount,
  keyOfCredential,
  type NewCredential,
} from "../store/credential.ts";

/** What a new key or session is made of. */
type NewGrant = Omit<NewCredential, "id" | "secretHash" | "expiresInMs" | "renewal"> & {
  readonly expiresInMs?: number | undefined;
  readonly refreshToken?: string | undefined;
};

export interface CreatedKey {
  readonly id: string;
  /** The whole text, which is kept nowhere. */
  readonly key: string;
}

/** Creates an API key or a session. @throws AppError unauthenticated when the key that opens a session has ended */
export async function makeCredential(db: Db, given: NewGrant): Promise<CreatedKey> {
  const key = credentialText(randomBytes(CREDENTIAL_BYTES));
  const text = readCredentialText(key);
  if (text === undefined) throw new Error("a new key cannot be read");
  const { expiresInMs, refreshToken, ...grant } = given;
  const renewal =
    refreshToken === undefined
      ? undefined
      : sealRenewal(key, refreshToken, randomBytes(NONCE_BYTES));
  if (!(await credentialInsert(db, { ...grant, ...text, expiresInMs, renewal }))) throw ended();
  return { id: text.id, key };
}

/**
 * Creates or revokes keys, one such transaction at a time. A server accepts a revoked key for up to two seconds more, in which its holder
 * could otherwise create a key that the revocation has not seen.
 *
 * @param change gets the id of the API key that the caller's credential is or stems from
 * @throws AppError unauthenticated when the caller's credential has ended
 */
export function changeKeys<Result>(
  database: Database,
  { credentialId }: Caller,
  change: (tx: Db, ownKeyId: string | undefined) => Promise<Result>,
): Promise<Result> {
  return database.transaction(async (tx) => {
    await namespaceLock(tx, DEFAULT_NAMESPACE.namespaceId);
    if (credentialId === undefined) return change(tx, undefined);
    if ((await credentialEnded(tx, [credentialId])).length > 0) throw ended();
    return change(tx, await keyOfCredential(tx, credentialId));
  });
}

function ended(): AppError {
  return new AppError("unauthenticated", "The API key was revoked or has expired.", {
    reason: "revoked",
  });
}

/** Creates the administrator's key, unless there is any key. @returns its text */
export function makeFirstKey(database: Database): Promise<string | undefined> {
  return database.transaction(async (tx) => {
    // Of two servers that start together, one creates it.
    await namespaceLock(tx, DEFAULT_NAMESPACE.namespaceId);
    if ((await keyCount(tx)) > 0) return undefined;
    const grant = { name: "administrator", roles: ["admin"] };
    return (await makeCredential(tx, { ...grant, kind: "key", createdBy: "first start" })).key;
  });
}
