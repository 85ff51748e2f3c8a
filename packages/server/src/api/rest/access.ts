/** Identities, API keys, sessions and roles. */
import { Type } from "@fastify/type-provider-typebox";

import { Identity, Key, Role, Session } from "../../access/domain/access-view.ts";
import { optional } from "../../base/schema.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf, withoutNulls } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";

const names = Type.Array(Type.String());

export function accessRoutes(app: HttpApp): void {
  const route = routesOf(app, "access");
  route("GET /whoami", {
    operationId: "whoAmI",
    summary: "Returns the caller's identity and permissions",
    response: { 200: viewOf(Identity) },
    handler: ({ operations }) => operations.whoAmI(),
  });
  keyRoutes(app);
  openSessionRoutes(app);
  roleRoutes(app);
}

function keyRoutes(app: HttpApp): void {
  const route = routesOf(app, "access");
  route("GET /keys", {
    operationId: "listKeys",
    summary: "API keys, newest first",
    query: {
      createdWith: Type.Optional(
        Type.String({ description: "Id of a key: only the keys that its revocation would end." }),
      ),
    },
    response: { 200: listOf(Key), ...refusals(404) },
    handler: async ({ query, operations }) => ({
      items: await operations.keyList(query.createdWith),
    }),
  });

  route("POST /keys", {
    operationId: "createKey",
    summary: "Creates an API key",
    description: "The key is returned only in this response.",
    calls: ["keyCreate"],
    repeat: { lostSecretAdvice: "Revoke the key that it has created, and create another one." },
    body: closed({
      name: Type.String({ description: "Name of the key's user or service." }),
      roles: names,
      namespaces: optional(names),
      tasks: optional(names),
      expiresInMs: optional(Type.Integer({ minimum: 1 })),
    }),
    response: {
      201: Type.Object({ id: Type.String(), key: Type.String() }),
      ...refusals(400, 404, 429),
    },
    handler: async (request, reply) => {
      const created = await request.operations.keyCreate(withoutNulls(request.body));
      return reply.code(201).send({ id: created.id, key: created.key });
    },
  });

  route("DELETE /keys/:id", {
    operationId: "revokeKey",
    summary: "Revokes an API key, and the keys that were created with it",
    description: "Their open connections are closed within seconds, on all servers.",
    query: {
      keep: Type.Optional(
        Type.String({
          description: "Ids of created keys that stay valid, separated by commas, or all.",
        }),
      ),
      force: Type.Optional(
        Type.Boolean({ description: "Also revokes the last administrator, for example." }),
      ),
    },
    response: { 204: Type.Null(), ...refusals(400, 404, 409) },
    handler: async ({ params, query, operations }) => {
      await operations.keyRevoke(params.id, { keep: query.keep?.split(","), force: query.force });
    },
  });
}

function openSessionRoutes(app: HttpApp): void {
  const route = routesOf(app, "access");
  route("GET /sessions", {
    operationId: "listSessions",
    summary: "Open sign-ins and short-lived tokens, newest first",
    description: "At most 1,000.",
    query: { name: Type.Optional(Type.String({ description: "Only those of this identity." })) },
    response: { 200: listOf(Session), ...refusals(400) },
    handler: async ({ query, operations }) => ({ items: await operations.sessionList(query.name) }),
  });

  route("DELETE /sessions/:id", {
    operationId: "revokeSession",
    summary: "Ends a sign-in or a short-lived token",
    response: { 204: Type.Null(), ...refusals(404) },
    handler: ({ params, operations }) => operations.sessionRevoke(params.id),
  });
}

function roleRoutes(app: HttpApp): void {
  const route = routesOf(app, "access");
  route("GET /roles", {
    operationId: "listRoles",
    summary: "All roles with their permissions",
    response: { 200: listOf(Role) },
    handler: async (request) => ({ items: await request.operations.roleList() }),
  });

  route("PUT /roles/:name", {
    operationId: "putRole",
    summary: "Defines a role, or replaces its permissions",
    calls: ["rolePut"],
    body: closed({ permissions: names, description: optional(Type.String()) }),
    response: { 200: viewOf(Role), ...refusals(400, 429) },
    handler: ({ params, body, operations }) =>
      operations.rolePut({ name: params.name, ...withoutNulls(body) }),
  });

  route("DELETE /roles/:name", {
    operationId: "deleteRole",
    summary: "Deletes a role",
    description: "Keys with this role lose its permissions.",
    response: { 204: Type.Null(), ...refusals(400, 404) },
    handler: (request) => request.operations.roleDelete(request.params.name),
  });
}
