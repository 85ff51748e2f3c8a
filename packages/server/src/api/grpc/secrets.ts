/** baton.v1.SecretService. */
import {
  DeleteSecretRequest,
  ListSecretsRequest,
  PutSecretRequest,
  RotateKeyRequest,
  type Secret,
  SecretServiceService,
} from "@baton/sdk/contract";

import type { SecretView } from "../../domain/views.ts";
import { decodeMessage } from "./decode.ts";
import { type MethodContext, type Methods, unary } from "./methods.ts";

export function secretMethods(context: MethodContext): Methods<typeof SecretServiceService> {
  const service = SecretServiceService;
  return {
    list: unary(
      context,
      service.list,
      decodeMessage(ListSecretsRequest),
      async (_request, operations) => ({
        secrets: (await operations.secretList()).map(secretMessage),
      }),
    ),
    put: unary(context, service.put, decodeMessage(PutSecretRequest), async (secret, operations) =>
      secretMessage(await operations.secretPut({ ...secret, tasks: secret.onlyTasks?.names })),
    ),
    delete: unary(
      context,
      service.delete,
      decodeMessage(DeleteSecretRequest),
      async ({ name }, operations) => {
        await operations.secretDelete(name);
        return {};
      },
    ),
    rotateKey: unary(
      context,
      service.rotateKey,
      decodeMessage(RotateKeyRequest),
      async (_request, operations) => {
        await operations.secretKeyRotate();
        return {};
      },
    ),
  };
}

function secretMessage(secret: SecretView): Secret {
  return { ...secret, tasks: [...secret.tasks] };
}
