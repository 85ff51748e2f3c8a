/** Routes for secrets. The value of a secret can be written, but no route returns it. */
import { Type } from "@fastify/type-provider-typebox";

import { Secret, SECRET_TASKS } from "../../engine/secrets/domain/secret-view.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf } from "../http/view-json.ts";
import { conditionally, preconditionOf } from "./precondition.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";

export function secretRoutes(app: HttpApp): void {
  const route = routesOf(app, "secrets");
  route("GET /secrets", {
    operationId: "listSecrets",
    summary: "Names of secrets",
    response: { 200: listOf(Secret), ...refusals(404) },
    handler: async (request) => ({ items: await request.operations.secretList() }),
  });

  route("PUT /secrets/:name", {
    operationId: "putSecret",
    summary: "Creates or replaces a secret",
    description:
      "Jobs whose input names `${secret.name}` get the value when they start. " +
      conditionally("its updatedAt"),
    calls: ["secretPut"],
    body: closed({
      value: Type.String(),
      tasks: Type.Optional(
        Type.Array(Type.String(), {
          description: `${SECRET_TASKS} Required for a new secret. Without it, an existing secret keeps its tasks.`,
        }),
      ),
    }),
    response: { 200: viewOf(Secret), ...refusals(400, 409, 412, 429) },
    handler: (request) =>
      request.operations.secretPut(
        { ...request.body, name: request.params.name },
        preconditionOf(request),
      ),
  });

  route("DELETE /secrets/:name", {
    operationId: "deleteSecret",
    summary: "Deletes a secret",
    response: { 204: Type.Null(), ...refusals(404) },
    handler: (request) => request.operations.secretDelete(request.params.name),
  });

  route("POST /secrets/rotate-key", {
    operationId: "rotateSecretKey",
    summary: "Encrypts all secrets with the newest key",
    description: "After that, older keys can be removed from BATON_SECRETS_KEY.",
    response: { 204: Type.Null(), ...refusals(409) },
    handler: (request) => request.operations.secretKeyRotate(),
  });
}
