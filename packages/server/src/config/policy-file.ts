/** Reads a policy file: roles that an operator keeps in a file, instead of making them by the API. */
import { readFile } from "node:fs/promises";

import { ADMINISTRATOR_ROLE, permissionsNamed, type RoleView } from "../access/domain/access.ts";
import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { FieldReader, readText } from "../base/field-reader.ts";
import { DESCRIPTION_CHARACTERS_MAX, ROLES_MAX } from "../base/limits.ts";
import { checkName } from "../base/names.ts";
import { PERMISSIONS } from "../base/scope.ts";
import { readSettingsFile } from "./definition-file.ts";

const PROBLEMS_SHOWN_MAX = 5;

/**
 * What policies may ask of callers of a method. Baton has its own rule for each call, which no file changes: a policy that asks for
 * something else would be believed and not hold, so it is refused.
 */
const METHODS: Readonly<Record<string, readonly string[]>> = {
  "/proto.MasterService/SubmitJob": ["job:submit"],
  "/proto.MasterService/GetJobStatus": ["job:view"],
  "/proto.MasterService/ListJobs": ["job:view", "job:list"],
  "/proto.MasterService/CancelJob": ["job:cancel"],
  "/proto.MasterService/RegisterWorker": ["worker:register"],
  "/proto.MasterService/Heartbeat": ["worker:register"],
  "/proto.MasterService/ReportResult": ["job:view", "job:update", "worker:register"],
  "/proto.MasterService/JoinCluster": ["cluster:manage"],
  "/proto.WorkerService/AssignJob": ["job:update"],
};

/** What the role `admin` must have in a file, if it is there: it has everything, whatever a file says. */
const ADMINISTRATOR_PERMISSIONS = [
  ...["job:submit", "job:view", "job:cancel", "worker:register", "worker:view"],
  ...["cluster:view", "cluster:manage"],
].flatMap(permissionsNamed);

/**
 * The roles in a file of JSON or YAML: `{"roles": [{"name", "description", "permissions"}]}`.
 *
 * @throws AppError invalid_config that names the wrong lines and fields
 */
export async function readPolicyFile(file: string): Promise<readonly RoleView[]> {
  const bytes = await readFile(file).catch((error: unknown) => {
    throw invalid(`Cannot read the policy file ${file}: ${reasonOf(error)}`, error);
  });
  const definition = readSettingsFile(file, bytes);
  const reader = new FieldReader(definition.value, "", ["roles", "policies"]);
  if (!reader.has("roles")) reader.refuse(".roles", "a list", undefined);
  const roles = reader.list("roles", ROLES_MAX, readRole) ?? [];
  reader.list("policies", Object.keys(METHODS).length, checkPolicy);
  noteRepeated(reader, roles);
  if (reader.problems.length === 0) return roles;
  const problems = reader.problems
    .slice(0, PROBLEMS_SHOWN_MAX)
    .map(
      (problem) => `line ${definition.placeOf(problem.field).line}: ${problem.message.slice(1)}`,
    );
  throw invalid(`${file}: ${problems.join(". ")}`);
}

function readRole(parent: FieldReader, value: unknown, path: string): RoleView {
  const reader = new FieldReader(value, path, FIELDS_OF_ROLES, parent.problems);
  const name = reader.field("name", readText) ?? "";
  const badName = checkName(`${path}.name`, name);
  if (badName !== undefined) reader.problems.push(badName);
  if (!reader.has("permissions")) reader.refuse(`${path}.permissions`, "a list", undefined);
  const permissions = reader.list("permissions", PERMISSIONS.length, (_, permission, field) => {
    const named = typeof permission === "string" ? permissionsNamed(permission) : [];
    if (named.length > 0) return named;
    return reader.refuse(field, `a permission (${PERMISSIONS.join(", ")})`, permission);
  });
  const given = new Set(permissions?.flat());
  if (name === ADMINISTRATOR_ROLE && ADMINISTRATOR_PERMISSIONS.some((one) => !given.has(one))) {
    reader.note(
      `${path}.permissions`,
      `must be ["*"]: the role ${name} always has every permission. Use another name for a role with less`,
    );
  }
  const description = reader.field("description", readText);
  if (description !== undefined && description.length > DESCRIPTION_CHARACTERS_MAX) {
    reader.note(
      `${path}.description`,
      `must be at most ${DESCRIPTION_CHARACTERS_MAX} characters, got ${description.length}`,
    );
  }
  return {
    name,
    permissions: [...given],
    description,
    isBuiltIn: false,
    isFromFile: true,
  };
}

const FIELDS_OF_ROLES = ["name", "description", "permissions"];

function checkPolicy(parent: FieldReader, value: unknown, path: string): void {
  const fields = ["method", "permissions", "description"];
  const reader = new FieldReader(value, path, fields, parent.problems);
  const method = reader.field("method", readText) ?? "";
  const possible = Object.hasOwn(METHODS, method) ? METHODS[method] : undefined;
  if (possible === undefined) {
    reader.refuse(`${path}.method`, `one of ${Object.keys(METHODS).join(", ")}`, method);
    return;
  }
  reader.list("permissions", PERMISSIONS.length, (_, permission, field) =>
    typeof permission === "string" && possible.includes(permission)
      ? permission
      : reader.refuse(
          field,
          `${possible.join(" or ")}, which Baton always asks for ${method}`,
          permission,
        ),
  );
}

function noteRepeated(reader: FieldReader, roles: readonly RoleView[]): void {
  const names = roles.map(({ name }) => name);
  for (const [index, name] of names.entries()) {
    const first = names.indexOf(name);
    if (first < index) reader.note(`.roles[${index}].name`, `is that of roles[${first}], too`);
  }
}

function invalid(message: string, cause?: unknown): AppError {
  return new AppError("invalid_config", message, {}, { cause });
}
