/** Roles, and what an API key or a token may do with them. */
import { checkName, type SpecProblem } from "../../base/names.ts";
import type { View } from "../../base/schema.ts";
import { PERMISSIONS, type Caller, type Permission } from "../../base/scope.ts";
import type { Identity, Key, Role, Session } from "./access-view.ts";

/** What an identity is given: by its API key, its token, or its certificate. */
export interface Grant {
  readonly roles: readonly string[];
  /** Absent: all. */
  readonly namespaces?: readonly string[] | undefined;
  /** Absent: all. */
  readonly tasks?: readonly string[] | undefined;
}

/** An identity, and what it is given. */
export interface NamedGrant extends Grant, Pick<Caller, "name" | "issuer" | "subject"> {}

/** What a token says, once it is verified. */
export interface TokenIdentity extends NamedGrant {
  /** Whether the operator has chosen the name, or its claim. Any other name may be that of two people. */
  readonly isNameUnique: boolean;
  /** Unix time. */
  readonly expiresAtMs: number;
}

/** What an OpenID provider says of a person who signs in, or whose sign-in it renews. */
export interface SignIn {
  readonly identity: TokenIdentity;
  /** Absent: the provider does not renew it. */
  readonly refreshToken: string | undefined;
}

export interface RoleView extends View<typeof Role> {
  /** Whether the policy file has it: then no call can change it. */
  readonly isFromFile?: boolean | undefined;
}

export type KeyView = View<typeof Key>;

export type SessionView = View<typeof Session>;

export interface KeyRequest extends Grant {
  readonly name: string;
  /** Absent: it does not expire. */
  readonly expiresInMs?: number | undefined;
}

export type IdentityView = View<typeof Identity>;

/** What the claims of an identity provider give. */
export interface ClaimRules {
  /** The claim that names a caller, which the operator knows to be unique. Absent: see claims.ts. */
  readonly nameClaim?: string | undefined;
  /** Claims that name roles, such as `roles` or `realm_access.roles`. */
  readonly rolesClaims: readonly string[];
  readonly namespacesClaim: string;
  /** Of identities without that claim. `*` stands for all. */
  readonly namespaces: readonly string[];
}

/** An OpenID provider that signs people in to the dashboard. */
export interface SingleSignOnConfig {
  readonly issuer: string;
  readonly clientId: string;
  readonly clientSecret: string | undefined;
  /** Absent: by the provider's discovery document. */
  readonly clientAuth?: "client_secret_basic" | "client_secret_post" | undefined;
  readonly scopes: readonly string[];
}

/** Which JSON Web Tokens are accepted, and what they give. */
export interface TokenRules extends ClaimRules {
  /** Shared with those who sign tokens by HS256, HS384 or HS512. */
  readonly secret: string | undefined;
  /** File with public keys: PEM, or a JSON Web Key Set. Read for every new token, so that keys can be exchanged. */
  readonly keyFile: string | undefined;
  /** Address of a JSON Web Key Set, which is asked again when a token names a new key. */
  readonly keysUrl: string | undefined;
  readonly issuer: string | undefined;
  readonly audience: string;
  /** By how much clocks may differ. */
  readonly toleranceMs: number;
}

/** Only administrators may do these. */
const ADMINISTRATIVE = new Set<Permission>([
  "jobs:delete",
  "tasks:change",
  "workers:connect",
  "secrets:change",
  "servers:change",
  "namespaces:change",
  "access:read",
  "access:change",
  "audit:read",
]);

/** Has every permission, whatever else says so: otherwise no caller might be left who can change the roles. */
export const ADMINISTRATOR_ROLE = "admin";

const BUILT_IN: readonly Omit<RoleView, "isBuiltIn">[] = [
  {
    name: ADMINISTRATOR_ROLE,
    permissions: PERMISSIONS,
    description: "Everything.",
  },
  {
    name: "operator",
    permissions: PERMISSIONS.filter((permission) => !ADMINISTRATIVE.has(permission)),
    description: "Manages jobs, queues, schedules, workflows, webhooks and notifications.",
  },
  {
    name: "viewer",
    permissions: PERMISSIONS.filter(
      (permission) => permission.endsWith(":read") && !ADMINISTRATIVE.has(permission),
    ),
    description: "Reads everything except API keys, roles and the audit log.",
  },
  {
    name: "worker",
    permissions: ["workers:connect", "jobs:read", "payloads:read", "tasks:read", "runs:read"],
    description: "Runs jobs.",
  },
  {
    name: "submitter",
    permissions: ["jobs:submit", "jobs:read", "payloads:read", "tasks:read"],
    description: "Submits jobs and waits for their results.",
  },
  // Give further roles this suffix, which no custom role can have. A plain name would give its rights to the keys, certificates and
  // groups of identity providers that already have that name.
  {
    name: "app-worker@baton",
    permissions: [
      "workers:connect",
      "jobs:read",
      "payloads:read",
      "tasks:read",
      "runs:read",
      "tasks:change",
      "workflows:change",
      "schedules:read",
      "schedules:change",
      "app_events:change",
      "jobs:submit",
      "runs:start",
      "runs:signal",
      "app_events:emit",
    ],
    description: "Runs an application's jobs and functions, and deploys what its code declares.",
  },
  {
    name: "app-api@baton",
    permissions: [
      "jobs:read",
      "payloads:read",
      "tasks:read",
      "runs:read",
      "jobs:submit",
      "runs:start",
      "runs:signal",
      "app_events:emit",
    ],
    description: "Starts an application's jobs and runs, signals them, and reads their results.",
  },
  { name: "emitter@baton", permissions: ["app_events:emit"], description: "Emits app events." },
  {
    name: "subscriber@baton",
    permissions: [
      "app_events:read",
      "app_events:change",
      "jobs:submit",
      "runs:start",
      "workflows:change",
    ],
    description: "Subscribes tasks and workflows to app events.",
  },
];

/** The roles that always exist. */
export const BUILT_IN_ROLES: readonly RoleView[] = BUILT_IN.map((role) => ({
  ...role,
  isBuiltIn: true,
}));

/** Problem with the name of a built-in or custom role, or undefined. */
export function checkRoleName(field: string, name: string): SpecProblem | undefined {
  return BUILT_IN.some((role) => role.name === name) ? undefined : checkName(field, name);
}

/** Names in policy files of `proto.MasterService` servers, and what they are here. */
const OTHER_NAMES: Readonly<Record<string, readonly Permission[]>> = {
  "job:submit": ["jobs:submit"],
  "job:view": ["jobs:read", "payloads:read"],
  "job:list": ["jobs:read"],
  "job:cancel": ["jobs:change"],
  "job:update": ["workers:connect"],
  "job:dlq:view": ["jobs:read"],
  "job:dlq:retry": ["jobs:redrive"],
  "worker:register": ["workers:connect"],
  "worker:view": ["workers:read"],
  "cluster:view": ["servers:read", "queues:read", "tasks:read", "namespaces:read"],
  "cluster:manage": ["queues:change", "tasks:change", "namespaces:change"],
  "metrics:view": ["servers:read"],
  "admin:*": PERMISSIONS,
  "*": PERMISSIONS,
};

/** All roles by name. A policy file goes before the API, and it can redefine built-in roles other than `admin`. */
export function rolesByName(
  stored: readonly RoleView[],
  fromFile: readonly RoleView[],
): ReadonlyMap<string, RoleView> {
  const others = fromFile.filter(({ name }) => name !== ADMINISTRATOR_ROLE);
  return new Map([...stored, ...BUILT_IN_ROLES, ...others].map((role) => [role.name, role]));
}

/** The permissions that a name stands for; none when it is unknown. */
export function permissionsNamed(name: string): readonly Permission[] {
  // A role that may skip a waiting step, or decide an approval, gains nothing by also sending the step's signal.
  if (name === "runs:change") return [name, "runs:signal"];
  const own = PERMISSIONS.find((permission) => permission === name);
  if (own !== undefined) return [own];
  return Object.hasOwn(OTHER_NAMES, name) ? (OTHER_NAMES[name] ?? []) : [];
}

/** What a set of roles may do together. Unknown roles give nothing. */
export function permissionsOf(
  roles: readonly string[],
  known: ReadonlyMap<string, RoleView>,
): ReadonlySet<Permission> {
  return new Set(roles.flatMap((role) => known.get(role)?.permissions ?? []));
}

/** What is in a grant beyond its giver's own rights. Callers can give only what they have. */
export function excessOf(
  giver: Caller,
  grant: Grant,
  permissions: Iterable<Permission>,
): string | undefined {
  const own = giver.permissions;
  const permission = own === "all" ? undefined : [...permissions].find((one) => !own.has(one));
  if (permission !== undefined) return `the permission ${permission}`;
  return (
    excessIn("namespace", giver.namespaces, grant.namespaces) ??
    excessIn("task", giver.tasks, grant.tasks)
  );
}

function excessIn(
  what: string,
  own: ReadonlySet<string> | undefined,
  given: readonly string[] | undefined,
): string | undefined {
  if (own === undefined) return undefined;
  if (given === undefined) return `all ${what}s`;
  const other = given.find((name) => !own.has(name));
  return other === undefined ? undefined : `the ${what} ${JSON.stringify(other)}`;
}
