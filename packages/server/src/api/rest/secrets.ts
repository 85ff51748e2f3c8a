/** Secrets: their values come in, and never go out. */
import { Type } from "@fastify/type-provider-typebox";

import { Secret, SECRET_TASKS } from "../../engine/domain/views/secret-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";

const NameParams = Type.Object({ name: Type.String() });

export function secretRoutes(app: HttpApp): void {
  app.get(
    "/secrets",
    {
      schema: {
        operationId: "listSecrets",
        summary: "Names of secrets",
        tags: ["secrets"],
        response: { 200: listOf(Secret), ...refusals(404) },
      },
    },
    async (request) => ({ items: await request.operations.secretList() }),
  );

  app.put(
    "/secrets/:name",
    {
      config: { calls: ["secretPut"] },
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
                description: `${SECRET_TASKS} Default: an existing secret keeps its tasks.`,
              }),
            ),
          },
          { additionalProperties: false },
        ),
        response: { 200: viewOf(Secret), ...refusals(400, 409, 429) },
      },
    },
    ({ params, body, operations }) => operations.secretPut({ ...body, name: params.name }),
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
