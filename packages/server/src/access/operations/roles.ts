/** Operations on roles, which belong to no namespace. */
import { refuse } from "../../base/pages.ts";
import { AppError } from "../../base/errors.ts";
import { DESCRIPTION_CHARACTERS_MAX, ROLES_MAX } from "../../base/limits.ts";
import { checkText } from "../../base/names.ts";
import { GLOBAL, itself, itsName, operation } from "../../base/operation.ts";
import { PERMISSIONS, type Caller, type Permission } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import {
  checkRoleName,
  excessOf,
  permissionsNamed,
  permissionsOf,
  type Grant,
  type RoleView,
} from "../domain/access.ts";
import { roleDelete, rolePut } from "../store/role.ts";
import type { AccessContext } from "./context.ts";

export interface NewRole {
  readonly name: string;
  readonly permissions: readonly string[];
  readonly description?: string | undefined;
}

const CHANGES = { ...GLOBAL, permission: "access:change", payloads: "none" } as const;

export const ROLES = {
  roleList: operation({
    ...GLOBAL,
    permission: "access:read",
    object: "none",
    payloads: "none",
    run: async ({ identities }: AccessContext): Promise<readonly RoleView[]> => [
      ...(await identities.readRoles()).values(),
    ],
  }),
  /** Creates or replaces. @throws AppError invalid_argument, permission_denied, resource_exhausted */
  rolePut: operation({
    ...CHANGES,
    object: itsName,
    run: async ({ db, caller, identities }: AccessContext, role: NewRole): Promise<RoleView> => {
      const permissions = checkRole(role, await identities.readRoles());
      refuseExcess(caller, { roles: [] }, permissions);
      const { name, description } = role;
      await withRetry(db, () =>
        rolePut(db, { name, permissions, description: description ?? null }),
      );
      await identities.refreshOnce();
      return { name, permissions, description, isBuiltIn: false };
    },
  }),
  /** Keys keep its name, which gives nothing any more. @throws AppError role_not_found, invalid_argument (built in) */
  roleDelete: operation({
    ...CHANGES,
    object: itself,
    run: async ({ db, caller, identities }: AccessContext, name: string) => {
      const known = await identities.readRoles();
      const role = known.get(name);
      if (role === undefined) throw roleNotFound(name, known);
      if (role.isBuiltIn) throw invalidRole(`The role ${JSON.stringify(name)} is built in.`);
      if (role.isFromFile === true) throw fromFile(name);
      refuseExcess(caller, { roles: [] }, role.permissions);
      await withRetry(db, () => roleDelete(db, name));
      await identities.refreshOnce();
    },
  }),
};

/** @returns their permissions @throws AppError role_not_found */
export function requireRoles(
  names: readonly string[],
  known: ReadonlyMap<string, RoleView>,
): ReadonlySet<Permission> {
  const unknown = names.find((name) => !known.has(name));
  if (unknown !== undefined) throw roleNotFound(unknown, known);
  return permissionsOf(names, known);
}

export function refuseExcess(
  caller: Caller,
  grant: Grant,
  permissions: Iterable<Permission>,
): void {
  const excess = excessOf(caller, grant, permissions);
  if (excess === undefined) return;
  throw new AppError(
    "permission_denied",
    `${JSON.stringify(caller.name)} cannot grant ${excess}, because it does not have it.`,
  );
}

function checkRole(role: NewRole, known: ReadonlyMap<string, RoleView>): readonly Permission[] {
  const { name, permissions, description = "" } = role;
  refuse(checkRoleName("name", name));
  if (known.get(name)?.isBuiltIn === true) {
    throw invalidRole(`name must not be that of a built-in role, got ${JSON.stringify(name)}`);
  }
  if (known.get(name)?.isFromFile === true) throw fromFile(name);
  const custom = [...known.values()].filter(({ isBuiltIn }) => !isBuiltIn);
  if (!known.has(name) && custom.length >= ROLES_MAX) {
    throw new AppError("resource_exhausted", `Cannot create a role: the limit is ${ROLES_MAX}.`);
  }
  refuse(checkText("description", description, DESCRIPTION_CHARACTERS_MAX));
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
