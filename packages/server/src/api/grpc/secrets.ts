/** baton.v1.SecretService. */
import { SecretServiceDefinition } from "@baton/sdk/contract";

import type { Method, MethodContext } from "./methods.ts";
import { serve } from "./serve.ts";

export function secretMethods(context: MethodContext): readonly Method[] {
  return serve(context, SecretServiceDefinition, {
    list: async (_request, operations) => ({ secrets: await operations.secretList() }),
    put: (secret, operations) =>
      operations.secretPut({ ...secret, tasks: secret.onlyTasks?.names }),
    delete: ({ name }, operations) => operations.secretDelete(name),
    rotateKey: (_request, operations) => operations.secretKeyRotate(),
  });
}
