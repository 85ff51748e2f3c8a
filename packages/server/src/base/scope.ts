/** On whose behalf, and in which namespace, an operation runs. */

/** What roles consist of. Those that end in `:read` only show something. */
export const PERMISSIONS = [
  "jobs:read",
  "jobs:submit",
  "jobs:change",
  "jobs:redrive",
  "jobs:delete",
  "payloads:read",
  "queues:read",
  "queues:change",
  "holds:read",
  "holds:change",
  "tasks:read",
  "tasks:change",
  "workers:read",
  "workers:connect",
  "schedules:read",
  "schedules:change",
  "channels:read",
  "channels:change",
  "webhooks:read",
  "webhooks:change",
  "app_events:read",
  "app_events:emit",
  "app_events:change",
  "secrets:read",
  "secrets:change",
  "workflows:read",
  "workflows:change",
  "runs:read",
  "runs:start",
  "runs:signal",
  "runs:change",
  "servers:read",
  "servers:change",
  "namespaces:read",
  "namespaces:change",
  "access:read",
  "access:change",
  "audit:read",
] as const;
export type Permission = (typeof PERMISSIONS)[number];

export interface Caller {
  readonly name: string;
  readonly permissions: "all" | ReadonlySet<Permission>;
  /** @default none */
  readonly roles?: readonly string[] | undefined;
  /** Absent: all. To the caller, others do not exist. */
  readonly namespaces?: ReadonlySet<string> | undefined;
  /** Absent: all. */
  readonly tasks?: ReadonlySet<string> | undefined;
  /** The claims `iss` and `sub` of the token or the single sign-on that it stems from. */
  readonly issuer?: string | undefined;
  readonly subject?: string | undefined;
  /** Id of the API key or session that the caller has presented. */
  readonly credentialId?: string | undefined;
  /** When the caller's token expires, in Unix time. Absent: it never expires, or the expiry is stored with its API key. */
  readonly expiresAtMs?: number | undefined;
  /** Where it calls from. */
  readonly address?: string | undefined;
  /** Aborts, with an AppError, when its key is revoked or expires. Absent: that never happens. */
  readonly ended?: AbortSignal | undefined;
}

/** Every caller, as long as the server asks for no identity. */
export const LOCAL_ADMINISTRATOR: Caller = { name: "local administrator", permissions: "all" };

/**
 * The `Authorization` of a visitor whose request an application passes on. Without the header, the visitor would be identified by
 * the application's client certificate, or as the local administrator.
 */
export const ANONYMOUS_AUTHORIZATION = "Baton-Anonymous";

/** Exists in every database. Calls that name no namespace use it. */
export const DEFAULT_NAMESPACE = { namespaceId: 1, namespace: "default" } as const;

export interface Scope {
  readonly namespaceId: number;
  readonly namespace: string;
  readonly caller: Caller;
}

export const DEFAULT_SCOPE: Scope = { ...DEFAULT_NAMESPACE, caller: LOCAL_ADMINISTRATOR };

export function isPermitted({ permissions }: Caller, permission: Permission): boolean {
  return permissions === "all" || permissions.has(permission);
}

/** Whether the caller has the permission and is not restricted to some tasks. */
export function isPermittedForAll(caller: Caller, permission: Permission): boolean {
  return caller.tasks === undefined && isPermitted(caller, permission);
}
