/** Identities, API keys and roles. */
import { Type } from "@fastify/type-provider-typebox";

import { Identity, Key, Role } from "../../access/domain/access-view.ts";
import { optional } from "../../base/schema.ts";
import type { HttpApp } from "../http/app.ts";
import { listOf, viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";

const names = Type.Array(Type.String());
const NameParams = Type.Object({ name: Type.String() });

export function accessRoutes(app: HttpApp): void {
  app.get(
    "/whoami",
    {
      schema: {
        operationId: "whoAmI",
        summary: "Returns the caller's identity and permissions",
        tags: ["access"],
        response: { 200: viewOf(Identity) },
      },
    },
    ({ operations }) => operations.whoAmI(),
  );
  keyRoutes(app);
  roleRoutes(app);
}

function keyRoutes(app: HttpApp): void {
  app.get(
    "/keys",
    {
      schema: {
        operationId: "listKeys",
        summary: "API keys, newest first",
        tags: ["access"],
        response: { 200: listOf(Key) },
      },
    },
    async (request) => ({ items: await request.operations.keyList() }),
  );

  app.post(
    "/keys",
    {
      config: { calls: ["keyCreate"] },
      schema: {
        operationId: "createKey",
        summary: "Creates an API key",
        description: "The key is returned only in this response.",
        tags: ["access"],
        body: Type.Object(
          {
            name: Type.String({ description: "Name of the key's user or service." }),
            roles: names,
            namespaces: optional(names),
            tasks: optional(names),
            expiresInMs: optional(Type.Integer({ minimum: 1 })),
          },
          { additionalProperties: false },
        ),
        response: {
          201: Type.Object({ id: Type.String(), key: Type.String() }),
          ...refusals(400, 404, 429),
        },
      },
    },
    async (request, reply) => {
      const { name, roles, namespaces, tasks, expiresInMs } = request.body;
      const created = await request.operations.keyCreate({
        name,
        roles,
        namespaces: namespaces ?? undefined,
        tasks: tasks ?? undefined,
        expiresInMs: expiresInMs ?? undefined,
      });
      return reply.code(201).send({ id: created.id, key: created.key });
    },
  );

  app.delete(
    "/keys/:id",
    {
      schema: {
        operationId: "revokeKey",
        summary: "Revokes an API key",
        description: "Its open connections are closed within seconds, on all servers.",
        tags: ["access"],
        params: Type.Object({ id: Type.String() }),
        response: { 204: Type.Null(), ...refusals(404) },
      },
    },
    async (request, reply) => {
      await request.operations.keyRevoke(request.params.id);
      return reply.code(204).send(null);
    },
  );
}

function roleRoutes(app: HttpApp): void {
  app.get(
    "/roles",
    {
      schema: {
        operationId: "listRoles",
        summary: "All roles with their permissions",
        tags: ["access"],
        response: { 200: listOf(Role) },
      },
    },
    async (request) => ({ items: await request.operations.roleList() }),
  );

  app.put(
    "/roles/:name",
    {
      config: { calls: ["rolePut"] },
      schema: {
        operationId: "putRole",
        summary: "Defines a role, or replaces its permissions",
        tags: ["access"],
        params: NameParams,
        body: Type.Object(
          { permissions: names, description: optional(Type.String()) },
          { additionalProperties: false },
        ),
        response: { 200: viewOf(Role), ...refusals(400, 429) },
      },
    },
    async (request) => {
      const { name } = request.params;
      const description = request.body.description ?? undefined;
      const role = { name, permissions: request.body.permissions, description };
      return request.operations.rolePut(role);
    },
  );

  app.delete(
    "/roles/:name",
    {
      schema: {
        operationId: "deleteRole",
        summary: "Deletes a role",
        description: "Keys with this role lose its permissions.",
        tags: ["access"],
        params: NameParams,
        response: { 204: Type.Null(), ...refusals(400, 404) },
      },
    },
    async (request, reply) => {
      await request.operations.roleDelete(request.params.name);
      return reply.code(204).send(null);
    },
  );
}
