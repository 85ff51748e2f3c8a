/** Operations on secrets. Callers can set a value, but no operation returns one. The list is in app/operations/secret-list.ts. */
import { SHORT_SECRET_CHARACTERS_MAX } from "@baton/sdk/contract";

import { AppError } from "../../../base/errors.ts";
import { DEFINES, IN_NAMESPACE, itself, itsName, operation } from "../../../base/operation.ts";
import type { Precondition } from "../../../base/precondition.ts";
import { withRetry } from "../../../db/retry.ts";
import type { SecretView } from "../domain/secret-view.ts";
import { secretDelete } from "../store/secret.ts";
import { writeSecret, type NewSecret } from "../transactions/secrets.ts";
import type { EngineContext } from "../../context.ts";

const SHORT =
  `A value of at most ${SHORT_SECRET_CHARACTERS_MAX} characters is redacted only as a whole word, and also where that word ` +
  "occurs in a result by coincidence. Use a longer value if you can.";

const CHANGES = { permission: "secrets:change", payloads: "none" } as const;

export const SECRETS = {
  /** Creates or replaces. @throws AppError invalid_argument, resource_exhausted, secret_key_missing */
  secretPut: operation({
    ...CHANGES,
    ...DEFINES,
    object: itsName,
    run: async (
      context: EngineContext,
      secret: NewSecret,
      precondition?: Precondition,
    ): Promise<SecretView> => {
      const { db, secretKeys } = context;
      const view = await withRetry(db, () =>
        writeSecret(db, secretKeys, context, secret, precondition),
      );
      return secret.value.length > SHORT_SECRET_CHARACTERS_MAX ? view : { ...view, warning: SHORT };
    },
  }),
  /** @throws AppError secret_not_found */
  secretDelete: operation({
    ...CHANGES,
    ...IN_NAMESPACE,
    object: itself,
    run: async ({ db, namespaceId }: EngineContext, name: string) => {
      // If the response to the first try was lost, the repeat finds nothing to delete. That must not be reported as `secret_not_found`.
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
  }),
};
