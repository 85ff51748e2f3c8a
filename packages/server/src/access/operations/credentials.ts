/** Operations on API keys and sessions, which belong to no namespace. */
import { AppError } from "../../base/errors.ts";
import {
  GRANTED_NAMES_MAX,
  KEY_MS_MAX,
  KEYS_MAX,
  SESSION_MS_MAX,
  SESSIONS_PER_KEY_MAX,
} from "../../base/limits.ts";
import { checkName, checkWorkName } from "../../base/names.ts";
import { GLOBAL, itself, itsName, operation } from "../../base/operation.ts";
import { checkCount, refuse } from "../../base/pages.ts";
import { PERMISSIONS, type Caller } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import {
  checkRoleName,
  type Grant,
  type IdentityView,
  type KeyRequest,
  type KeyView,
} from "../domain/access.ts";
import {
  credentialGet,
  credentialRemainingMs,
  credentialRevoke,
  keyCount,
  keyList,
  keyRemainingMs,
  sessionCount,
} from "../store/credential.ts";
import { makeCredential } from "../transactions/make-credential.ts";
import type { AccessContext } from "./context.ts";
import { refuseExcess, requireRoles } from "./roles.ts";

export interface OpenedSession {
  /** What to send instead of the API key. */
  readonly token: string;
  /** An earlier end of its key or token ends it, too. */
  readonly durationMs: number;
}

/** For what a caller does about itself. */
const OWN = {
  permission: "none",
  namespace: "none",
  tasks: "unrestricted",
  object: "none",
  payloads: "none",
} as const;

export const CREDENTIALS = {
  whoAmI: operation({
    ...OWN,
    run: async ({ caller }: AccessContext): Promise<IdentityView> => ({
      name: caller.name,
      roles: caller.roles ?? [],
      namespaces: caller.namespaces && [...caller.namespaces],
      tasks: caller.tasks && [...caller.tasks],
      permissions: caller.permissions === "all" ? PERMISSIONS : [...caller.permissions],
    }),
  }),
  /** API keys, newest first, without their secret parts. Only those that give nothing beyond the caller's namespaces. */
  keyList: operation({
    ...OWN,
    ...GLOBAL,
    permission: "access:read",
    run: async ({ db, caller }: AccessContext): Promise<readonly KeyView[]> =>
      (await withRetry(db, () => keyList(db, KEYS_MAX))).filter((key) => isWithin(caller, key)),
  }),
  /**
   * Creates an API key. Its text is shown here and never again.
   *
   * @throws AppError invalid_argument, role_not_found, permission_denied (more than the caller has, or for longer), resource_exhausted, wrong_home
   */
  keyCreate: operation({
    ...GLOBAL,
    permission: "access:change",
    object: itsName,
    payloads: "none",
    run: async ({ db, caller, identities, elsewhere }: AccessContext, request: KeyRequest) => {
      refuse(checkName("name", request.name));
      checkGrant(request);
      checkCount("expiresInMs", request.expiresInMs, KEY_MS_MAX);
      refuseExcess(caller, request, requireRoles(request.roles, await identities.readRoles()));
      refuseOtherHomes(request.namespaces?.map(elsewhere) ?? []);
      await refuseLongerLife(db, caller, request.expiresInMs);
      if ((await withRetry(db, () => keyCount(db))) >= KEYS_MAX) {
        throw new AppError(
          "resource_exhausted",
          `Cannot create an API key: the limit is ${KEYS_MAX} keys. Revoked ones count until they are deleted after BATON_RETENTION_DEAD_DAYS.`,
        );
      }
      return makeCredential(db, { ...request, kind: "key", createdBy: caller.name });
    },
  }),
  /** Ends a key, and what is open with it within seconds. @throws AppError key_not_found */
  keyRevoke: operation({
    ...GLOBAL,
    permission: "access:change",
    object: itself,
    payloads: "none",
    run: async ({ db, caller, identities }: AccessContext, id: string) => {
      const key = await withRetry(db, () => credentialGet(db, id));
      if (key === undefined || !isWithin(caller, key)) throw keyNotFound(id);
      for (const ended of await withRetry(db, () => credentialRevoke(db, id)))
        identities.end(ended);
    },
  }),
  /**
   * Opens a session with the rights of the caller, which ends at the latest with the key or token that opens it.
   *
   * @param given its duration; default and at most 12 hours
   * @throws AppError invalid_argument, resource_exhausted
   */
  sessionOpen: operation({
    ...OWN,
    isChange: true,
    run: async (
      { db, caller }: AccessContext,
      given: number | undefined,
    ): Promise<OpenedSession> => {
      checkCount("durationMs", given, SESSION_MS_MAX);
      const { credentialId: openedBy, expiresAtMs = Number.POSITIVE_INFINITY } = caller;
      const remainingMs =
        openedBy === undefined
          ? Math.ceil(expiresAtMs - Date.now())
          : await withRetry(db, () => credentialRemainingMs(db, openedBy));
      const durationMs = Math.min(given ?? SESSION_MS_MAX, remainingMs ?? SESSION_MS_MAX);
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
  }),
  /** Ends the session that the caller shows; does nothing for a caller with something else. */
  sessionEnd: operation({
    ...OWN,
    isChange: true,
    run: async ({ db, caller, identities }: AccessContext) => {
      const { credentialId: id } = caller;
      if (id === undefined) return;
      const credential = await withRetry(db, () => credentialGet(db, id));
      if (credential?.kind !== "session") return;
      for (const ended of await withRetry(db, () => credentialRevoke(db, id)))
        identities.end(ended);
    },
  }),
};

/** A caller of some namespaces sees and changes only what is within them. */
function isWithin({ namespaces }: Caller, key: Pick<KeyView, "namespaces">): boolean {
  return (
    namespaces === undefined ||
    (key.namespaces?.every((namespace) => namespaces.has(namespace)) ?? false)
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
  if (roles.length === 0)
    refuse({ field: "roles", message: "roles must name at least one role, got none" });
  for (const [field, names] of Object.entries({ roles, namespaces, tasks })) {
    if (names === undefined) continue;
    if (names.length > GRANTED_NAMES_MAX) {
      const message = `${field} must be at most ${GRANTED_NAMES_MAX} names, got ${names.length}`;
      refuse({ field, message });
    }
    const check = { tasks: checkWorkName, roles: checkRoleName }[field] ?? checkName;
    for (const name of names) refuse(check(field, name));
  }
}

async function refuseManySessions(db: Database, openedBy: string): Promise<void> {
  if ((await withRetry(db, () => sessionCount(db, openedBy))) < SESSIONS_PER_KEY_MAX) return;
  throw new AppError(
    "resource_exhausted",
    `This API key has ${SESSIONS_PER_KEY_MAX} open sessions. Reuse a session until it expires instead of opening one per call.`,
  );
}

function keyNotFound(id: string): AppError {
  return new AppError("key_not_found", `API key ${JSON.stringify(id.slice(0, 200))} not found.`);
}

/** A key is valid only in the installation that creates it. @param refusals of its namespaces */
function refuseOtherHomes(refusals: readonly (AppError | undefined)[]): void {
  const [first] = refusals;
  if (first === undefined || refusals.includes(undefined)) return;
  const message = `Cannot create the API key: this installation serves none of its namespaces. Create it at their home, with --namespace ${String(first.details["home"])}.`;
  throw new AppError(first.code, message, first.details);
}
