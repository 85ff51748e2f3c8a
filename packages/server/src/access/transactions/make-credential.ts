import { randomBytes } from "node:crypto";

import { AppError } from "../../base/errors.ts";
import { DEFAULT_NAMESPACE } from "../../base/scope.ts";
import type { Database, Db } from "../../db/db.ts";
import { namespaceLock } from "../../engine/jobs/store/namespace.ts";
import { CREDENTIAL_BYTES, credentialText, readCredentialText } from "../domain/credential-text.ts";
import { credentialInsert, keyCount, type NewCredential } from "../store/credential.ts";

/** What a new key or session is made of. */
type NewGrant = Omit<NewCredential, "id" | "secretHash" | "expiresInMs"> & {
  readonly expiresInMs?: number | undefined;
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
  if (!(await credentialInsert(db, { ...given, ...text, expiresInMs: given.expiresInMs }))) {
    throw new AppError("unauthenticated", "The API key was revoked or has expired.", {
      reason: "revoked",
    });
  }
  return { id: text.id, key };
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
