/** Secrets: their values come in, and never go out. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import type { SecretView } from "../../domain/views.ts";
import type { HttpApp } from "./app.ts";
import { Instant } from "./job-json.ts";
import { refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

const TASKS = "Only jobs of these tasks get the value. Empty: all tasks, and channels.";

export const Secret = Type.Object(
  {
    name: Type.String(),
    tasks: Type.Array(Type.String(), { description: TASKS }),
    updatedAt: Instant,
    updatedBy: Type.String(),
    warning: Type.Optional(Type.String({ description: "When a value is set: why it is risky." })),
  },
  { $id: "Secret", description: "Secret metadata. The value is never returned." },
);
const NameParams = Type.Object({ name: Type.String() });

export function secretRoutes(app: HttpApp): void {
  app.get(
    "/secrets",
    {
      schema: {
        operationId: "listSecrets",
        summary: "Names of secrets",
        tags: ["secrets"],
        response: { 200: Type.Object({ items: Type.Array(refTo(Secret)) }), ...refusals(404) },
      },
    },
    async (request) => ({ items: (await request.operations.secretList()).map(secretJson) }),
  );

  app.put(
    "/secrets/:name",
    {
      schema: {
        operationId: "putSecret",
        summary: "Creates or replaces a secret",
        description: "Jobs whose input names `${secret.name}` get the value when they start.",
        tags: ["secrets"],
        params: NameParams,
        body: Type.Object(
          {
            value: Type.String(),
            tasks: Type.Optional(
              Type.Array(Type.String(), {
                description: `${TASKS} Default: an existing secret keeps its tasks.`,
              }),
            ),
          },
          { additionalProperties: false },
        ),
        response: { 200: refTo(Secret), ...refusals(400, 409, 429) },
      },
    },
    async (request) => {
      const { name } = request.params;
      return secretJson(await request.operations.secretPut({ ...request.body, name }));
    },
  );

  app.delete(
    "/secrets/:name",
    {
      schema: {
        operationId: "deleteSecret",
        summary: "Deletes a secret",
        tags: ["secrets"],
        params: NameParams,
        response: { 204: Type.Null(), ...refusals(404) },
      },
    },
    async (request, reply) => {
      await request.operations.secretDelete(request.params.name);
      return reply.code(204).send(null);
    },
  );

  app.post(
    "/secrets/rotate-key",
    {
      schema: {
        operationId: "rotateSecretKey",
        summary: "Encrypts all secrets with the newest key",
        description: "After that, older keys can be removed from BATON_SECRETS_KEY.",
        tags: ["secrets"],
        response: { 204: Type.Null(), ...refusals(409) },
      },
    },
    async (request, reply) => {
      await request.operations.secretKeyRotate();
      return reply.code(204).send(null);
    },
  );
}

function secretJson({ tasks, updatedAt, warning, ...secret }: SecretView): Static<typeof Secret> {
  return {
    ...secret,
    tasks: [...tasks],
    updatedAt: updatedAt.toISOString(),
    ...(warning !== undefined && { warning }),
  };
}
