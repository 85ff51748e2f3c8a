/** What doors may do about secrets. Their values go in, and never out. */
import { SHORT_SECRET_CHARACTERS_MAX } from "@baton/sdk/contract";

import type { Scope } from "../domain/scope.ts";
import type { SecretView } from "../domain/views.ts";
import { AppError } from "../errors.ts";
import {
  NO_SECRET_KEYS,
  resealSecrets,
  writeSecret,
  type NewSecret,
  type SecretKeys,
} from "../operations/secrets.ts";
import type { Database } from "../store/db.ts";
import { withRetry } from "../store/retry.ts";
import { secretDelete, secretList } from "../store/secret.ts";

export interface SecretOperations {
  /** By name, without their values. */
  secretList(): Promise<readonly SecretView[]>;
  /** Creates or replaces. @throws AppError invalid_argument, resource_exhausted, secret_key_missing */
  secretPut(secret: NewSecret): Promise<SecretView>;
  /** @throws AppError secret_not_found */
  secretDelete(name: string): Promise<void>;
  /** Encrypts the secrets of all namespaces with the newest key of this server. @throws AppError secret_key_missing */
  secretKeyRotate(): Promise<void>;
}

export interface SecretParts {
  readonly db: Database;
  readonly secretKeys?: SecretKeys | undefined;
}

export function secretOperations(
  scope: Scope,
  { db, secretKeys = NO_SECRET_KEYS }: SecretParts,
): SecretOperations {
  const { namespaceId } = scope;
  return {
    secretList: () => withRetry(db, () => secretList(db, namespaceId)),
    secretPut: async (secret) => {
      const view = await withRetry(db, () => writeSecret(db, secretKeys, scope, secret));
      return secret.value.length > SHORT_SECRET_CHARACTERS_MAX ? view : { ...view, warning: SHORT };
    },
    secretDelete: async (name) => {
      // A repeat whose first answer was lost finds nothing, and that is what was wanted.
      const isDeleted = await withRetry(
        db,
        async (isRepeat) => (await secretDelete(db, namespaceId, name)) || isRepeat,
      );
      if (!isDeleted) {
        throw new AppError("secret_not_found", `Secret ${JSON.stringify(name)} not found.`, {
          name,
        });
      }
    },
    secretKeyRotate: () => withRetry(db, () => resealSecrets(db, secretKeys)),
  };
}

const SHORT =
  `A value of at most ${SHORT_SECRET_CHARACTERS_MAX} characters is redacted only as a whole word, and also where that word ` +
  "occurs in a result by coincidence. Use a longer value if you can.";
