import { BUILT_IN_ROLES } from "../../packages/server/src/access/domain/access.ts";
import { DECLARATIONS } from "../../packages/server/src/app/operations.ts";
import { PERMISSIONS } from "../../packages/server/src/base/scope.ts";

/** Lists each permission with the operations that need it and the built-in roles that have it. */
export function permissionTable(): string {
  const rows = PERMISSIONS.map((permission) => {
    const operations = Object.entries(DECLARATIONS)
      .filter(([, rule]) => rule.permission === permission)
      .map(([name, rule]) => `\`${name}\`${rule.namespace === "created" ? "†" : ""}`);
    const roles = BUILT_IN_ROLES.filter((role) => role.permissions.includes(permission)).map(
      ({ name }) => name,
    );
    return `| \`${permission}\` | ${operations.join(", ")} | ${roles.join(", ")} |`;
  });
  return ["| permission | operations | built-in roles |", "|---|---|---|", ...rows].join("\n");
}
