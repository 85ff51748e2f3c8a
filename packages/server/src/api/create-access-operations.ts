/** The one implementation of {@link AccessOperations}. */
import {
  excessOf,
  permissionsNamed,
  permissionsOf,
  type Grant,
  type KeyView,
  type RoleView,
} from "../domain/access.ts";
import { checkName, checkWorkName } from "../domain/check-spec.ts";
import {
  DESCRIPTION_CHARACTERS_MAX,
  GRANTED_NAMES_MAX,
  JOB_LIMIT_MAX,
  KEY_MS_MAX,
  KEYS_MAX,
  QUOTA_MAX,
  ROLES_MAX,
  SESSION_MS_MAX,
  SESSIONS_PER_KEY_MAX,
} from "../domain/limits.ts";
import { PERMISSIONS, type Caller, type Permission, type Scope } from "../domain/scope.ts";
import { AppError } from "../errors.ts";
import {
  credentialGet,
  credentialRevoke,
  keyCount,
  keyList,
  keyRemainingMs,
  sessionCount,
} from "../store/credential.ts";
import { makeCredential } from "../operations/make-credential.ts";
import type { Database } from "../store/db.ts";
import { quotaPut } from "../store/namespace.ts";
import { withRetry } from "../store/retry.ts";
import { roleDelete, rolePut } from "../store/role.ts";
import type { AccessOperations, NewRole } from "./access-operations.ts";
import type { Identities } from "./identities.ts";
import { putRunningQuota, type LimitParts } from "./limit-operations.ts";
import { refuse } from "./pages.ts";
import type { Quotas } from "./quotas.ts";

export interface AccessParts extends LimitParts {
  readonly identities: Identities;
  readonly quotas: Quotas;
}

export function accessOperations(
  { caller, namespaceId }: Scope,
  parts: AccessParts,
): AccessOperations {
  const { db, identities, quotas } = parts;
  const requireRoles = (names: readonly string[]): ReadonlySet<Permission> => {
    const unknown = names.find((name) => !identities.roles.has(name));
    if (unknown !== undefined) throw roleNotFound(unknown, identities.roles);
    return permissionsOf(names, identities.roles);
  };

  return {
    whoAmI: async () => ({
      name: caller.name,
      roles: caller.roles ?? [],
      namespaces: caller.namespaces && [...caller.namespaces],
      tasks: caller.tasks && [...caller.tasks],
      permissions: caller.permissions === "all" ? PERMISSIONS : [...caller.permissions],
    }),
    keyList: async () =>
      (await withRetry(db, () => keyList(db, KEYS_MAX))).filter((key) => isWithin(caller, key)),
    keyCreate: async (request) => {
      refuse(checkName("name", request.name));
      checkGrant(request);
      checkDuration("expiresInMs", request.expiresInMs, KEY_MS_MAX);
      refuseExcess(caller, request, requireRoles(request.roles));
      await refuseLongerLife(db, caller, request.expiresInMs);
      if ((await withRetry(db, () => keyCount(db))) >= KEYS_MAX) {
        throw new AppError(
          "resource_exhausted",
          `Cannot create an API key: the limit is ${KEYS_MAX} keys. Revoked ones count until they are deleted after BATON_RETENTION_DEAD_DAYS.`,
        );
      }
      return makeCredential(db, { ...request, kind: "key", createdBy: caller.name });
    },
    keyRevoke: async (id) => {
      const key = await withRetry(db, () => credentialGet(db, id));
      if (key === undefined || !isWithin(caller, key)) throw keyNotFound(id);
      for (const ended of await withRetry(db, () => credentialRevoke(db, id)))
        identities.end(ended);
    },
    sessionOpen: async (given) => {
      checkDuration("durationMs", given, SESSION_MS_MAX);
      const { credentialId: openedBy, expiresAtMs = Number.POSITIVE_INFINITY } = caller;
      const durationMs = Math.min(given ?? SESSION_MS_MAX, Math.ceil(expiresAtMs - Date.now()));
      if (openedBy !== undefined) await refuseManySessions(db, openedBy);
      const { key: token } = await makeCredential(db, {
        kind: "session",
        name: caller.name,
        // Without access control there are no roles. Should it be turned on, such a session may do nothing.
        roles: caller.roles ?? [],
        namespaces: caller.namespaces && [...caller.namespaces],
        tasks: caller.tasks && [...caller.tasks],
        createdBy: caller.name,
        expiresInMs: durationMs,
        openedBy,
      });
      return { token, durationMs };
    },
    sessionEnd: async () => {
      const { credentialId: id } = caller;
      if (id === undefined) return;
      const credential = await withRetry(db, () => credentialGet(db, id));
      if (credential?.kind !== "session") return;
      for (const ended of await withRetry(db, () => credentialRevoke(db, id)))
        identities.end(ended);
    },
    quotaPut: async (quota) => {
      if (caller.namespaces !== undefined) {
        throw new AppError(
          "permission_denied",
          `${JSON.stringify(caller.name)} is restricted to specific namespaces and cannot change quotas.`,
        );
      }
      checkQuota("queuedMax", quota.queuedMax);
      checkQuota("submitsPerSecond", quota.submitsPerSecond);
      checkQuota("runningMax", quota.runningMax, JOB_LIMIT_MAX);
      await withRetry(db, () => quotaPut(db, namespaceId, quota));
      await putRunningQuota(parts, namespaceId, quota.runningMax);
      await quotas.refreshOnce();
      return quota;
    },
    roleList: async () => [...identities.roles.values()],
    rolePut: async (role) => {
      const permissions = checkRole(role, identities.roles);
      refuseExcess(caller, { roles: [] }, permissions);
      const { name, description } = role;
      await withRetry(db, () =>
        rolePut(db, { name, permissions, description: description ?? null }),
      );
      await identities.refreshOnce();
      return { name, permissions, description, isBuiltIn: false };
    },
    roleDelete: async (name) => {
      const role = identities.roles.get(name);
      if (role === undefined) throw roleNotFound(name, identities.roles);
      if (role.isBuiltIn) throw invalidRole(`The role ${JSON.stringify(name)} is built in.`);
      if (role.isFromFile === true) throw fromFile(name);
      refuseExcess(caller, { roles: [] }, role.permissions);
      await withRetry(db, () => roleDelete(db, name));
      await identities.refreshOnce();
    },
  };
}

/** A caller of some namespaces sees and changes only what is within them. */
function isWithin({ namespaces }: Caller, key: Pick<KeyView, "namespaces">): boolean {
  return (
    namespaces === undefined ||
    (key.namespaces?.every((namespace) => namespaces.has(namespace)) ?? false)
  );
}

function refuseExcess(caller: Caller, grant: Grant, permissions: Iterable<Permission>): void {
  const excess = excessOf(caller, grant, permissions);
  if (excess === undefined) return;
  throw new AppError(
    "permission_denied",
    `${JSON.stringify(caller.name)} cannot grant ${excess}, because it does not have it.`,
  );
}

/** Refused, not shortened: a key that ends earlier than its creator asked for would stop a service without warning. */
async function refuseLongerLife(
  db: Database,
  { name, credentialId }: Caller,
  expiresInMs = Infinity,
): Promise<void> {
  if (credentialId === undefined) return;
  const remainingMs = await withRetry(db, () => keyRemainingMs(db, credentialId));
  if (remainingMs === undefined || expiresInMs <= remainingMs) return;
  throw new AppError(
    "permission_denied",
    `${JSON.stringify(name)} cannot create a key that outlives its own, which expires in ${remainingMs} ms. Give the new key an earlier expiry.`,
  );
}

function checkGrant({ roles, namespaces, tasks }: Grant): void {
  if (roles.length === 0) {
    throw new AppError("invalid_argument", "roles must name at least one role, got none", {
      field: "roles",
    });
  }
  for (const [field, names] of Object.entries({ roles, namespaces, tasks })) {
    if (names === undefined) continue;
    if (names.length > GRANTED_NAMES_MAX) {
      throw new AppError(
        "invalid_argument",
        `${field} must be at most ${GRANTED_NAMES_MAX} names, got ${names.length}`,
        { field },
      );
    }
    const check = field === "tasks" ? checkWorkName : checkName;
    for (const name of names) refuse(check(field, name));
  }
}

function checkDuration(field: string, durationMs: number | undefined, most: number): void {
  if (durationMs === undefined) return;
  if (Number.isInteger(durationMs) && durationMs > 0 && durationMs <= most) return;
  throw new AppError(
    "invalid_argument",
    `${field} must be a whole number from 1 to ${most}, got ${durationMs}`,
    { field },
  );
}

function checkQuota(field: string, value: number | undefined, most = QUOTA_MAX): void {
  if (value === undefined) return;
  if (Number.isInteger(value) && value >= 1 && value <= most) return;
  throw new AppError(
    "invalid_argument",
    `${field} must be a whole number from 1 to ${most}, got ${value}`,
    { field },
  );
}

async function refuseManySessions(db: Database, openedBy: string): Promise<void> {
  if ((await withRetry(db, () => sessionCount(db, openedBy))) < SESSIONS_PER_KEY_MAX) return;
  throw new AppError(
    "resource_exhausted",
    `This API key has ${SESSIONS_PER_KEY_MAX} open sessions. Reuse a session until it expires instead of opening one per call.`,
  );
}

function checkRole(role: NewRole, known: ReadonlyMap<string, RoleView>): readonly Permission[] {
  const { name, permissions, description = "" } = role;
  refuse(checkName("name", name));
  if (known.get(name)?.isBuiltIn === true) {
    throw invalidRole(`name must not be that of a built-in role, got ${JSON.stringify(name)}`);
  }
  if (known.get(name)?.isFromFile === true) throw fromFile(name);
  const custom = [...known.values()].filter(({ isBuiltIn }) => !isBuiltIn);
  if (!known.has(name) && custom.length >= ROLES_MAX) {
    throw new AppError("resource_exhausted", `Cannot create a role: the limit is ${ROLES_MAX}.`);
  }
  if (description.length > DESCRIPTION_CHARACTERS_MAX || description.includes("\0")) {
    throw invalidRole(
      `description must be at most ${DESCRIPTION_CHARACTERS_MAX} characters without NUL`,
    );
  }
  const unknown = permissions.find((permission) => permissionsNamed(permission).length === 0);
  if (unknown !== undefined) {
    throw invalidRole(
      `permissions must be of ${PERMISSIONS.join(", ")}, got ${JSON.stringify(unknown.slice(0, 100))}`,
    );
  }
  return [...new Set(permissions.flatMap(permissionsNamed))];
}

function fromFile(name: string): AppError {
  return invalidRole(
    `The role ${JSON.stringify(name)} is in the server's policy file. Change it there, and send SIGHUP to the server.`,
  );
}

function invalidRole(message: string): AppError {
  return new AppError("invalid_argument", message);
}

function roleNotFound(name: string, known: ReadonlyMap<string, RoleView>): AppError {
  return new AppError(
    "role_not_found",
    `Role ${JSON.stringify(name.slice(0, 200))} not found. There are: ${[...known.keys()].slice(0, 20).join(", ")}.`,
  );
}

function keyNotFound(id: string): AppError {
  return new AppError("key_not_found", `API key ${JSON.stringify(id.slice(0, 200))} not found.`);
}
