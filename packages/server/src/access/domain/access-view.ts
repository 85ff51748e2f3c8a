/** Identities, API keys, roles and audit records as callers see them. */
import { Type } from "typebox";

import { instant, optional, resource, withDefault } from "../../base/schema.ts";
import { PERMISSIONS } from "../../base/scope.ts";

const names = Type.Array(Type.String());
const GrantFields = {
  roles: names,
  namespaces: optional(names),
  tasks: optional(names),
};
const SubjectFields = {
  issuer: optional(Type.String({ description: "The claim iss of a token or single sign-on." })),
  subject: optional(Type.String({ description: "Its claim sub." })),
};
const permissions = Type.Array(Type.Enum(PERMISSIONS, { type: "string" }));

export const Identity = resource(
  { name: Type.String(), ...GrantFields, permissions },
  {
    $id: "Identity",
    description: "The caller's identity. namespaces and tasks are null if unrestricted.",
  },
);
export const Key = resource(
  {
    id: Type.String(),
    name: Type.String(),
    ...GrantFields,
    createdBy: Type.String(),
    createdAt: instant(),
    expiresAt: optional(instant()),
    revokedAt: optional(instant()),
    lastUsedAt: optional(instant("Exact to a minute.")),
  },
  { $id: "Key", description: "An API key without its secret part." },
);
export const Session = resource(
  {
    id: Type.String(),
    name: Type.String(),
    ...GrantFields,
    ...SubjectFields,
    openedBy: optional(Type.String({ description: "Id of the key or session that opened it." })),
    createdAt: instant(),
    expiresAt: instant("It ends earlier if its identity provider does not renew it."),
    lastUsedAt: optional(instant("Exact to a minute.")),
  },
  { $id: "Session", description: "A sign-in to the dashboard, or a short-lived token." },
);
export const Role = resource(
  {
    name: Type.String(),
    permissions,
    description: optional(Type.String()),
    isBuiltIn: Type.Boolean(),
  },
  { $id: "Role" },
);

export const AuditEntry = resource(
  {
    at: Type.String({ format: "date-time" }),
    caller: optional(Type.String()),
    ...SubjectFields,
    credentialId: optional(Type.String()),
    address: optional(Type.String()),
    namespace: optional(Type.String()),
    operation: Type.String(),
    object: optional(
      Type.String({
        description: "Name or id of the affected resource. Never an input, a result or a key.",
      }),
    ),
    result: Type.String({ description: "ok, partial, failed, or a code of docs/errors.md." }),
    count: withDefault(
      Type.Integer({ description: "More than 1 when unauthenticated calls were aggregated." }),
      1,
    ),
  },
  { $id: "AuditEntry" },
);
