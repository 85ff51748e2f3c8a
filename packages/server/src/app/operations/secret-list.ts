/** The list of secrets. It spans modules, because it names the channels and webhooks that would fail without each secret. */
import { IN_NAMESPACE, operation } from "../../base/operation.ts";
import { secretNames } from "../../base/secret-text.ts";
import { withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import type { SecretView } from "../../engine/secrets/domain/secret-view.ts";
import { secretList } from "../../engine/secrets/store/secret.ts";
import { fieldsOf } from "../../notifications/domain/channel.ts";
import { openChannel } from "../../notifications/domain/sealed-channel.ts";
import { channelList } from "../../notifications/store/channel.ts";
import { callerNameOf } from "../../webhooks/domain/webhook.ts";
import { webhookList } from "../../webhooks/store/webhook.ts";

export const SECRET_LIST = {
  /** By name, without their values. */
  secretList: operation({
    ...IN_NAMESPACE,
    permission: "secrets:read",
    object: "none",
    payloads: "none",
    run: async (context: EngineContext): Promise<readonly SecretView[]> => {
      const { db, namespaceId } = context;
      const secrets = await withRetry(db, () => secretList(db, namespaceId));
      const users = await secretUsers(context);
      return secrets.map((secret) => ({
        ...secret,
        usedBy: users.filter(({ names }) => names.includes(secret.name)).map(({ user }) => user),
      }));
    },
  }),
};

/** Each channel and webhook, with the names of the secrets that it refers to. */
async function secretUsers({
  db,
  namespaceId,
  secretKeys,
}: EngineContext): Promise<readonly { user: string; names: readonly string[] }[]> {
  const keys = await secretKeys();
  const channels = await withRetry(db, () => channelList(db, namespaceId));
  const webhooks = await withRetry(db, () => webhookList(db, namespaceId));
  return [
    ...channels.map((stored) => {
      // A channel that no key of this server opens cannot send, whatever becomes of its secrets.
      const channel = openChannel(keys, namespaceId, stored);
      const names = channel === undefined ? [] : secretNames(JSON.stringify(fieldsOf(channel)));
      return { user: `channel:${stored.name}`, names };
    }),
    ...webhooks.map(({ definition: { name, secrets, input = "" } }) => ({
      user: callerNameOf(name),
      names: [...secrets, ...secretNames(input)],
    })),
  ];
}
