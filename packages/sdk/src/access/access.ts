/** The part of the client that is about identities, API keys, sessions and roles. */
import { BatonError } from "../base/errors.ts";
import { checkOptionNames, optionNames } from "../base/option-names.ts";
import { toView, type View } from "../base/view.ts";
import type * as wire from "../gen/baton/v1/access.ts";
import type { Calls } from "../transport/services.ts";

/** What an identity may do. */
interface Grant {
  /** Built-in roles, such as `app-worker@baton`, `app-api@baton` and `operator`, or roles of your own. */
  readonly roles: readonly string[];
  /** @default all */
  readonly namespaces?: readonly string[] | undefined;
  /** @default all */
  readonly tasks?: readonly string[] | undefined;
}

export interface IdentityView extends Grant {
  readonly name: string;
  readonly permissions: readonly string[];
}

export interface ApiKeyRequest extends Grant {
  /** Who or what uses it. */
  readonly name: string;
  /** @default it does not expire */
  readonly expiresInMs?: number | undefined;
}

export interface CreatedApiKey {
  readonly id: string;
  /** The key itself, which is never shown again. */
  readonly key: string;
}

export interface ApiKeyView extends Grant, Omit<View<wire.Key>, keyof Grant> {}

/** A sign-in to the dashboard, or a short-lived token. */
export interface SessionView extends Grant, Omit<View<wire.Session>, keyof Grant> {}

export interface RoleView extends View<wire.Role, "description"> {}

export interface ApiKeys {
  /** Newest first, revoked ones included. @param filter `createdWith`: only the keys that a revocation of this key would end too */
  list(filter?: { readonly createdWith?: string | undefined }): Promise<readonly ApiKeyView[]>;
  /** @throws BatonError invalid_argument (an unknown option), role_not_found, permission_denied (more rights than this client has) */
  create(request: ApiKeyRequest): Promise<CreatedApiKey>;
  /**
   * Also revokes the keys that were created with it, and returns their ids. Workers and watchers that use them are disconnected within seconds.
   *
   * @throws BatonError key_not_found, invalid_argument, change_refused (see `force`)
   */
  revoke(
    id: string,
    options?: {
      /** Ids of created keys that stay valid, with the keys that those have created. @default none */
      readonly keep?: readonly string[] | "all" | undefined;
      /** Revokes although that ends the last administrator, this client's own key, or keys whose origin is uncertain. */
      readonly force?: boolean | undefined;
    },
  ): Promise<readonly string[]>;
}

export interface Sessions {
  /** Open sign-ins and short-lived tokens, newest first, at most 1,000. */
  list(filter?: { readonly name?: string | undefined }): Promise<readonly SessionView[]>;
  /** Ends it on all servers within seconds. @throws BatonError key_not_found */
  revoke(id: string): Promise<void>;
}

export interface Roles {
  list(): Promise<readonly RoleView[]>;
  /** Creates a role, or replaces its permissions. */
  put(role: {
    readonly name: string;
    readonly permissions: readonly string[];
    readonly description?: string | undefined;
  }): Promise<RoleView>;
  /** @throws BatonError role_not_found */
  delete(name: string): Promise<void>;
}

const KEY_NAMES = optionNames<ApiKeyRequest>({
  name: true,
  roles: true,
  namespaces: true,
  tasks: true,
  expiresInMs: true,
});
/**
 * Fields of a listed key that `create` ignores. `expiresAt` is refused instead, because ignoring it would make a key that never expires.
 */
const KEY_READ_ONLY_NAMES = ["id", "createdBy", "createdAt", "revokedAt", "lastUsedAt"];

export function makeKeys({ services: { access }, ask, once }: Calls): ApiKeys {
  return {
    list: async (filter = {}) => {
      checkOptionNames(filter, ["createdWith"]);
      const { keys } = await ask(access.listKeys, { createdWith: filter.createdWith });
      return keys.map((key) => ({ ...key, ...toGrant(key) }));
    },
    create: async (request) => {
      checkOptionNames(request, KEY_NAMES, KEY_READ_ONLY_NAMES);
      for (const field of ["namespaces", "tasks"] as const) {
        // On the wire, an empty list means all.
        if (request[field]?.length !== 0) continue;
        const message = `${field} must not be empty. Leave it out for a key that may use all ${field}.`;
        throw new BatonError("invalid_argument", message, { field });
      }
      const { name, roles, namespaces = [], tasks = [], expiresInMs } = request;
      const { id, key } = await once(access.createKey, {
        name,
        roles: [...roles],
        namespaces: [...namespaces],
        tasks: [...tasks],
        expiresInMs,
      });
      return { id, key };
    },
    revoke: async (id, options = {}) => {
      checkOptionNames(options, ["keep", "force"]);
      const { keep = [], force = false } = options;
      const request = { id, keep: typeof keep === "string" ? [keep] : [...keep], force };
      return (await ask(access.revokeKey, request)).createdKeyIds;
    },
  };
}

export function makeSessions({ services: { access }, ask }: Calls): Sessions {
  return {
    list: async (filter = {}) => {
      checkOptionNames(filter, ["name"]);
      const { sessions } = await ask(access.listSessions, { name: filter.name });
      return sessions.map((session) => ({ ...toView(session), ...toGrant(session) }));
    },
    revoke: async (id) => void (await ask(access.revokeSession, { id })),
  };
}

export function makeRoles({ services: { access }, ask }: Calls): Roles {
  return {
    list: async () => (await ask(access.listRoles, {})).roles.map(toRole),
    put: async (role) => {
      checkOptionNames(role, ["name", "permissions", "description"], ["isBuiltIn"]);
      const { name, permissions, description = "" } = role;
      return toRole(
        await ask(access.putRole, { name, permissions: [...permissions], description }),
      );
    },
    delete: async (name) => void (await ask(access.deleteRole, { name })),
  };
}

export function toIdentity(identity: wire.Identity): IdentityView {
  return { ...identity, ...toGrant(identity) };
}

function toRole(role: wire.Role): RoleView {
  return toView(role, "description");
}

/** On the wire an empty list means all. */
function toGrant({ roles, namespaces, tasks }: Pick<wire.Key, keyof Grant>): Grant {
  return { roles, namespaces: presentNames(namespaces), tasks: presentNames(tasks) };
}

function presentNames(names: readonly string[]): readonly string[] | undefined {
  return names.length === 0 ? undefined : names;
}
