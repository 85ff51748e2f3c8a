/**
 * Reads, writes and re-encrypts secrets, with the keys that this server has at the time of the call.
 *
 * Values are read for the inputs of jobs on their way to a worker, for webhooks, and for notifications. {@link readSecrets} returns the
 * tasks that a secret is restricted to, and does not enforce them.
 */
import { randomBytes } from "node:crypto";

import { AppError } from "../../../base/errors.ts";
import {
  SECRET_CHARACTERS_MAX,
  SECRET_CHARACTERS_MIN,
  SECRETS_MAX,
  TASKS_MAX,
} from "../../../base/limits.ts";
import { checkName, checkWorkName } from "../../../base/names.ts";
import { refuse } from "../../../base/pages.ts";
import { requirePrecondition, type Precondition } from "../../../base/precondition.ts";
import type { Scope } from "../../../base/scope.ts";
import type { SecretValue } from "../../../base/secret-text.ts";
import type { Database, Db } from "../../../db/db.ts";
import { NONCE_BYTES, openSecret, sealSecret, type SecretKey } from "../domain/sealed-secret.ts";
import type { SecretView } from "../domain/secret-view.ts";
import { resourceLock } from "../../jobs/store/namespace.ts";
import {
  secretGet,
  secretList,
  secretPut,
  secretReseal,
  secretWithOtherKey,
} from "../store/secret.ts";

/**
 * The keys, read anew for each use, so that a changed file counts at once. The first one encrypts. While the file is unreadable or
 * invalid, these are the last valid keys; with `isStrict` that throws `secret_key_missing`.
 */
export type SecretKeys = (options?: {
  readonly isStrict: boolean;
}) => Promise<readonly SecretKey[]>;

/** The keys of a server that has none configured. */
export const NO_SECRET_KEYS: SecretKeys = () => Promise.resolve([]);

const RESEAL_BATCH = 100;

/** Values by name; those that do not exist are absent. @throws AppError secret_key_missing */
export async function readSecrets(
  db: Db,
  readKeys: SecretKeys,
  namespaceId: number,
  names: readonly string[],
): Promise<ReadonlyMap<string, SecretValue>> {
  if (names.length === 0) return new Map();
  const [keys, stored] = await Promise.all([readKeys(), secretGet(db, namespaceId, names)]);
  return new Map(
    stored.map((secret) => {
      const value = openSecret(keys, secret, secret);
      if (value === undefined) throw keyMissing(secret.name, secret.keyId);
      return [secret.name, { value, tasks: secret.tasks }];
    }),
  );
}

export interface NewSecret {
  readonly name: string;
  readonly value: string;
  /** Empty: all. A new secret needs it. An existing one keeps its tasks without it, so that a new value does not lift the restriction. */
  readonly tasks?: readonly string[] | undefined;
  /** For an API that cannot name tasks: what a new secret gets in place of `tasks`. */
  readonly tasksIfNew?: readonly [] | undefined;
}

/** Creates or replaces a secret. @throws AppError invalid_argument, secret_key_missing, resource_exhausted */
export async function writeSecret(
  db: Database,
  readKeys: SecretKeys,
  { namespaceId, caller }: Scope,
  secret: NewSecret,
  precondition: Precondition = {},
): Promise<SecretView> {
  checkSecret(secret);
  const { name, value } = secret;
  const key = await newestKey(readKeys);
  const identity = { namespaceId, name };
  const sealed = sealSecret(key, identity, value, randomBytes(NONCE_BYTES));
  const written = await db.transaction(async (tx) => {
    // The lock keeps two concurrent writes from both passing the precondition. It is on the name, because the row may not exist yet.
    await resourceLock(tx, namespaceId, "secret", name);
    const stored = (await secretList(tx, namespaceId)).find((one) => one.name === name);
    requirePrecondition(
      precondition,
      `Secret ${JSON.stringify(name)}`,
      stored?.updatedAt.toISOString(),
    );
    const tasks = secret.tasks ?? (stored === undefined ? secret.tasksIfNew : undefined);
    if (stored === undefined && tasks === undefined) throw tasksMissing(name);
    return secretPut(tx, { ...identity, ...sealed, tasks }, caller.name, SECRETS_MAX);
  });
  if (written !== undefined) return written;
  throw new AppError(
    "resource_exhausted",
    `Cannot create secret ${JSON.stringify(name)}: the limit is ${SECRETS_MAX} secrets in a namespace.`,
  );
}

/**
 * Encrypts the secrets of all namespaces with the newest key, so that older keys can be removed. Safe to repeat.
 *
 * @throws AppError secret_key_missing
 */
export async function resealSecrets(db: Db, readKeys: SecretKeys): Promise<void> {
  const newest = await newestKey(readKeys);
  const keys = await readKeys();
  for (;;) {
    const batch = await secretWithOtherKey(db, newest.id, RESEAL_BATCH);
    if (batch.length === 0) return;
    for (const secret of batch) {
      const value = openSecret(keys, secret, secret);
      // The rotation fails, and names the missing key. If this secret were skipped, each batch would find it again, and the loop would never
      // end. Nor may the rotation succeed without it: a success tells the operator that the old keys can be thrown away.
      if (value === undefined) throw keyMissing(secret.name, secret.keyId);
      const nonce = randomBytes(NONCE_BYTES);
      await secretReseal(db, secret, sealSecret(newest, secret, value, nonce));
    }
  }
}

/** Validates a secret. The error messages must not show the value. */
function checkSecret({ name, value, tasks = [] }: NewSecret): void {
  const [problem] = [
    checkName("name", name),
    ...tasks.map((task, index) => checkWorkName(`tasks[${index}]`, task)),
  ].filter((one) => one !== undefined);
  refuse(problem);
  if (tasks.length > TASKS_MAX) {
    const message = `tasks must have at most ${TASKS_MAX} entries, got ${tasks.length}`;
    throw new AppError("invalid_argument", message, { field: "tasks" });
  }
  if (value.length >= SECRET_CHARACTERS_MIN && value.length <= SECRET_CHARACTERS_MAX) return;
  throw new AppError(
    "invalid_argument",
    `value must have ${SECRET_CHARACTERS_MIN} to ${SECRET_CHARACTERS_MAX} characters, got ${value.length}`,
    { field: "value" },
  );
}

async function newestKey(readKeys: SecretKeys): Promise<SecretKey> {
  const [newest] = await readKeys();
  if (newest !== undefined) return newest;
  throw new AppError(
    "secret_key_missing",
    "This server has no key to encrypt secrets. Set BATON_SECRETS_KEY to the output of `openssl rand -hex 32`, on all servers.",
  );
}

function tasksMissing(name: string): AppError {
  return new AppError(
    "invalid_argument",
    `Cannot create secret ${JSON.stringify(name)} without the tasks that may use it. Name them in \`tasks\` (--only-tasks), ` +
      "with webhook:<name> for a webhook and channel:<name> for a channel. An empty list (--all-tasks) allows all tasks, so that " +
      "everyone who can submit a job may be able to read the value.",
    { field: "tasks" },
  );
}

function keyMissing(name: string, keyId: string): AppError {
  return new AppError(
    "secret_key_missing",
    `Cannot decrypt secret ${JSON.stringify(name)}: this server does not have the key ${keyId}. ` +
      "Add it to BATON_SECRETS_KEY, or set the secret again.",
    { name, keyId },
  );
}
