import { GLOBAL, operation } from "../../base/operation.ts";
import { withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import { resealSecrets } from "../../engine/secrets/transactions/secrets.ts";
import { resealChannels } from "../../notifications/transactions/seal-channels.ts";

export const KEY_ROTATION = {
  /** Encrypts the secrets and channels of all namespaces with the newest key of this server. @throws AppError secret_key_missing */
  secretKeyRotate: operation({
    ...GLOBAL,
    permission: "secrets:change",
    needsAllNamespaces: true,
    object: "none",
    payloads: "none",
    run: ({ db, secretKeys }: EngineContext): Promise<void> =>
      withRetry(db, async () => {
        // Success tells the operator that the old keys can be removed, so a broken key file must fail.
        const keys = await secretKeys({ isStrict: true });
        await resealSecrets(db, () => Promise.resolve(keys));
        await resealChannels(db, keys, true);
      }),
  }),
};
