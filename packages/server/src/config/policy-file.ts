/** Reads a policy file: roles that an operator keeps in a file, instead of making them by the API. */
import { readFile } from "node:fs/promises";

import {
  ADMINISTRATOR_ROLE,
  checkRoleName,
  permissionsNamed,
  type RoleView,
} from "../access/domain/access.ts";
import { reasonOf } from "../base/error-reason.ts";
import { AppError } from "../base/errors.ts";
import { ROLES_MAX } from "../base/limits.ts";
import { PERMISSIONS } from "../base/scope.ts";
import { mustBe, readShape } from "../base/shape/read-shape.ts";
import * as shape from "../base/shape/shapes.ts";
import { readSettingsFile } from "./definition-file.ts";

const PROBLEMS_SHOWN_MAX = 5;

/**
 * The permissions that a file's `policies` may name for each method. Baton's own rule for a call cannot be changed. So a policy that names
 * another permission is refused, or the operator would believe that it is enforced.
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

const Permission = shape.textThat(
  `a permission (${PERMISSIONS.join(", ")})`,
  (name) => permissionsNamed(name).length > 0,
);

const Role = shape.fields(
  {
    name: shape.nameBy(checkRoleName),
    description: shape.descriptionText.optional(),
    permissions: shape.list(Permission, PERMISSIONS.length),
  },
  ({ name, permissions = [] }, context) => {
    const given = new Set(permissions.flatMap(permissionsNamed));
    if (name !== ADMINISTRATOR_ROLE || ADMINISTRATOR_PERMISSIONS.every((one) => given.has(one)))
      return;
    const problem = `must be ["*"]: the role ${name} always has every permission. Use another name for a role with less`;
    shape.refuseAt(context, ["permissions"], problem);
  },
);

const MethodPolicy = shape.fields(
  {
    method: shape.textThat(`one of ${Object.keys(METHODS).join(", ")}`, (name) =>
      Object.hasOwn(METHODS, name),
    ),
    permissions: shape.list(shape.text, PERMISSIONS.length).optional(),
    description: shape.anything.optional(),
  },
  ({ method = "", permissions = [] }, context) => {
    const possible = METHODS[method];
    permissions.forEach((permission, index) => {
      if (possible === undefined || possible.includes(permission)) return;
      const expected = `${possible.join(" or ")}, which Baton always asks for ${method}`;
      shape.refuseAt(context, ["permissions", index], mustBe(expected, permission));
    });
  },
);

/** The content of a policy file. */
export const PolicyFile = shape.fields({
  roles: shape.list(Role, ROLES_MAX).superRefine(shape.uniqueNames("roles")),
  policies: shape.list(MethodPolicy, Object.keys(METHODS).length).optional(),
});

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
  const { value, problems } = readShape(PolicyFile, definition.value);
  if (value === undefined) {
    const lines = problems
      .slice(0, PROBLEMS_SHOWN_MAX)
      .map(({ field, message }) => `line ${definition.placeOf(field).line}: ${message}`);
    throw invalid(`${file}: ${lines.join(". ")}`);
  }
  return value.roles.map(({ name, permissions, description }) => ({
    name,
    permissions: [...new Set(permissions.flatMap(permissionsNamed))],
    description,
    isBuiltIn: false,
    isFromFile: true,
  }));
}

function invalid(message: string, cause?: unknown): AppError {
  return new AppError("invalid_config", message, {}, { cause });
}
