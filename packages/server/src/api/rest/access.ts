/** Identities, API keys and roles. */
import { type Static, Type } from "@fastify/type-provider-typebox";

import type { Grant, IdentityView, KeyView, RoleView } from "../../domain/access.ts";
import { PERMISSIONS } from "../../domain/scope.ts";
import type { HttpApp } from "./app.ts";
import { Instant, instantJson } from "./job-json.ts";
import { optional, orNull, refTo } from "./optional.ts";
import { refusals } from "./refusals.ts";

const names = Type.Array(Type.String());
const GrantFields = {
  roles: names,
  namespaces: orNull(names),
  tasks: orNull(names),
};
const permissions = Type.Array(Type.Enum(PERMISSIONS, { type: "string" }));

export const Identity = Type.Object(
  { name: Type.String(), ...GrantFields, permissions },
  {
    $id: "Identity",
    description: "The caller's identity. namespaces and tasks are null if unrestricted.",
  },
);
export const Key = Type.Object(
  {
    id: Type.String(),
    name: Type.String(),
    ...GrantFields,
    createdBy: Type.String(),
    createdAt: Instant,
    expiresAt: orNull(Instant),
    revokedAt: orNull(Instant),
    lastUsedAt: orNull(Instant),
  },
  { $id: "Key", description: "An API key without its secret part." },
);
export const Role = Type.Object(
  {
    name: Type.String(),
    permissions,
    description: orNull(Type.String()),
    isBuiltIn: Type.Boolean(),
  },
  { $id: "Role" },
);
const NameParams = Type.Object({ name: Type.String() });

export function accessRoutes(app: HttpApp): void {
  app.get(
    "/whoami",
    {
      schema: {
        operationId: "whoAmI",
        summary: "Returns the caller's identity and permissions",
        tags: ["access"],
        response: { 200: refTo(Identity) },
      },
    },
    async (request) => identityJson(await request.operations.whoAmI()),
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
        response: { 200: Type.Object({ items: Type.Array(refTo(Key)) }) },
      },
    },
    async (request) => ({ items: (await request.operations.keyList()).map(keyJson) }),
  );

  app.post(
    "/keys",
    {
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
        response: { 200: Type.Object({ items: Type.Array(refTo(Role)) }) },
      },
    },
    async (request) => ({ items: (await request.operations.roleList()).map(roleJson) }),
  );

  app.put(
    "/roles/:name",
    {
      schema: {
        operationId: "putRole",
        summary: "Defines a role, or replaces its permissions",
        tags: ["access"],
        params: NameParams,
        body: Type.Object(
          { permissions: names, description: optional(Type.String()) },
          { additionalProperties: false },
        ),
        response: { 200: refTo(Role), ...refusals(400, 429) },
      },
    },
    async (request) => {
      const { name } = request.params;
      const description = request.body.description ?? undefined;
      const role = { name, permissions: request.body.permissions, description };
      return roleJson(await request.operations.rolePut(role));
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

export function identityJson(identity: IdentityView): Static<typeof Identity> {
  return { name: identity.name, ...grantJson(identity), permissions: [...identity.permissions] };
}

function grantJson({ roles, namespaces, tasks }: Grant) {
  return {
    roles: [...roles],
    namespaces: namespaces === undefined ? null : [...namespaces],
    tasks: tasks === undefined ? null : [...tasks],
  };
}

function keyJson(key: KeyView): Static<typeof Key> {
  return {
    id: key.id,
    name: key.name,
    ...grantJson(key),
    createdBy: key.createdBy,
    createdAt: key.createdAt.toISOString(),
    expiresAt: instantJson(key.expiresAt),
    revokedAt: instantJson(key.revokedAt),
    lastUsedAt: instantJson(key.lastUsedAt),
  };
}

function roleJson(role: RoleView): Static<typeof Role> {
  return {
    name: role.name,
    permissions: [...role.permissions],
    description: role.description ?? null,
    isBuiltIn: role.isBuiltIn,
  };
}
