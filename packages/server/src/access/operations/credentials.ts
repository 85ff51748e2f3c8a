/** Operations on API keys and sessions, which belong to no namespace. */
import { storableText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import {
  GRANTED_NAMES_MAX,
  KEY_MS_MAX,
  KEYS_MAX,
  SESSION_MS_MAX,
  SESSIONS_LISTED_MAX,
  SESSIONS_PER_KEY_MAX,
} from "../../base/limits.ts";
import { checkName, checkWorkName } from "../../base/names.ts";
import { GLOBAL, itself, itsName, operation } from "../../base/operation.ts";
import { checkCount, refuse } from "../../base/pages.ts";
import { PERMISSIONS, type Caller } from "../../base/scope.ts";
import type { Database, Db } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import {
  checkRoleName,
  type Grant,
  type IdentityView,
  type KeyRequest,
  type KeyView,
  type SessionView,
} from "../domain/access.ts";
import {
  keysCreatedWith,
  objectionsTo,
  strayIn,
  type KeyOrigin,
  type RevocationChoices,
} from "../domain/revocation.ts";
import {
  credentialGet,
  credentialRemainingMs,
  credentialRevoke,
  keyCount,
  keyList,
  keyOriginList,
  keyRemainingMs,
  sessionCount,
} from "../store/credential.ts";
import { sessionList } from "../store/session.ts";
import { changeKeys, makeCredential } from "../transactions/make-credential.ts";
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
  /**
   * API keys, newest first, without their secret parts. Only those that give nothing beyond the caller's namespaces.
   *
   * @param createdWith id of a key: lists only the valid keys that its revocation would end too
   * @throws AppError key_not_found
   */
  keyList: operation({
    ...OWN,
    ...GLOBAL,
    permission: "access:read",
    run: async (
      { db, caller }: AccessContext,
      createdWith?: string,
    ): Promise<readonly KeyView[]> => {
      const all = await withRetry(db, () => keyList(db, KEYS_MAX));
      if (createdWith === undefined) return all.filter((key) => isWithin(caller, key));
      const { keys, root } = await withRetry(db, () => originsFor(db, caller, createdWith));
      const ids = new Set(
        keysCreatedWith(keys, root).flatMap((key) => (key.isValid ? key.id : [])),
      );
      return all.filter((key) => ids.has(key.id));
    },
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
      return changeKeys(db, caller, (tx, createdWith) =>
        makeCredential(tx, { ...request, kind: "key", createdBy: caller.name, createdWith }),
      );
    },
  }),
  /**
   * Ends a key and the keys that were created with it, and within seconds what is open with them.
   *
   * @returns the ids of the created keys that it has ended
   * @throws AppError key_not_found, invalid_argument, change_refused (see `objectionsTo`)
   */
  keyRevoke: operation({
    ...GLOBAL,
    permission: "access:change",
    object: (id) => id,
    auditedEach: (id, createdIds) => [id, ...createdIds].map((object) => ({ object })),
    payloads: "none",
    run: async (
      { db, caller, identities }: AccessContext,
      id: string,
      choices?: RevocationChoices,
    ): Promise<readonly string[]> => {
      const { keep = [], force = false } = choices ?? {};
      const roles = await identities.readRoles();
      const { hasAdministratorKey } = identities;
      const revoke = async (tx: Db, ownKeyId: string | undefined) => {
        const { keys, root } = await originsFor(tx, caller, id);
        const stray = strayIn(keep, keysCreatedWith(keys, root));
        if (stray !== undefined) {
          const message = `keep must name keys that were created with ${id}, got ${JSON.stringify(stray.slice(0, 200))}`;
          refuse({ field: "keep", message });
        }
        const created = keysCreatedWith(keys, root, keep);
        const facts = { keys, root, created, caller, ownKeyId, roles, hasAdministratorKey };
        const objections = force ? [] : objectionsTo(facts);
        if (objections.length > 0) {
          throw new AppError(
            "change_refused",
            `Cannot revoke the API key ${id}. ${objections.join(" ")} ` +
              "Name the created keys that should stay valid in the option keep (--keep), or revoke anyway with force (--force).",
          );
        }
        const createdIds = created.flatMap((key) => (key.isValid ? key.id : []));
        return { createdIds, endedIds: await credentialRevoke(tx, [id, ...createdIds]) };
      };
      const { createdIds, endedIds } = await withRetry(db, () => changeKeys(db, caller, revoke));
      for (const ended of endedIds) identities.end(ended);
      return createdIds;
    },
  }),
  /**
   * Opens a session with the rights of the caller, which ends at the latest with the key or token that opens it.
   *
   * @param given its duration; default and at most 12 hours
   * @param refreshToken of a single sign-on: with it, the session outlasts its token for as long as the provider renews that
   * @throws AppError invalid_argument, resource_exhausted
   */
  sessionOpen: operation({
    ...OWN,
    isChange: true,
    run: async (
      { db, caller }: AccessContext,
      given: number | undefined,
      refreshToken?: string,
    ): Promise<OpenedSession> => {
      checkCount("durationMs", given, SESSION_MS_MAX);
      const { credentialId: openedBy, expiresAtMs = Number.POSITIVE_INFINITY } = caller;
      const remainingMs =
        openedBy === undefined
          ? Math.ceil(expiresAtMs - Date.now())
          : await withRetry(db, () => credentialRemainingMs(db, openedBy));
      const askedMs = given ?? SESSION_MS_MAX;
      const durationMs = Math.min(askedMs, remainingMs ?? SESSION_MS_MAX);
      const renewableForMs = refreshToken === undefined ? undefined : askedMs;
      if (openedBy !== undefined) await refuseManySessions(db, openedBy);
      const { key: token } = await makeCredential(db, {
        kind: "session",
        name: caller.name,
        issuer: caller.issuer,
        subject: caller.subject,
        // Without access control there are no roles. Should it be turned on, such a session may do nothing.
        roles: caller.roles ?? [],
        namespaces: caller.namespaces && [...caller.namespaces],
        tasks: caller.tasks && [...caller.tasks],
        createdBy: caller.name,
        expiresInMs: durationMs,
        openedBy,
        refreshToken,
        renewableForMs,
      });
      return { token, durationMs: renewableForMs ?? durationMs };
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
      for (const ended of await withRetry(db, () => credentialRevoke(db, [id])))
        identities.end(ended);
    },
  }),
  /** Open sessions, newest first, at most 1,000. Only those that give nothing beyond the caller's namespaces. */
  sessionList: operation({
    ...OWN,
    ...GLOBAL,
    permission: "access:read",
    run: ({ db, caller }: AccessContext, name?: string): Promise<readonly SessionView[]> => {
      const namespaces = caller.namespaces && [...caller.namespaces];
      const filter = { name: name && storableText(name), namespaces };
      return withRetry(db, () => sessionList(db, filter, SESSIONS_LISTED_MAX));
    },
  }),
  /** Ends anyone's session, and the sessions that it has opened. @throws AppError key_not_found */
  sessionRevoke: operation({
    ...GLOBAL,
    permission: "access:change",
    object: itself,
    payloads: "none",
    run: async ({ db, caller, identities }: AccessContext, id: string) => {
      const session = await withRetry(db, () => credentialGet(db, storableText(id)));
      if (session?.kind !== "session" || !isWithin(caller, session)) throw notFound("Session", id);
      for (const ended of await withRetry(db, () => credentialRevoke(db, [id])))
        identities.end(ended);
    },
  }),
};

/** The keys that the caller sees, and among them the one with this id. @throws AppError key_not_found */
async function originsFor(
  db: Db,
  caller: Caller,
  id: string,
): Promise<{ readonly keys: readonly KeyOrigin[]; readonly root: KeyOrigin }> {
  const keys = (await keyOriginList(db)).filter((key) => isWithin(caller, key));
  const root = keys.find((key) => key.id === id);
  if (root === undefined) throw notFound("API key", id);
  return { keys, root };
}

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

function notFound(what: "API key" | "Session", id: string): AppError {
  return new AppError("key_not_found", `${what} ${JSON.stringify(id.slice(0, 200))} not found.`);
}

/** A key is valid only in the installation that creates it. @param refusals of its namespaces */
function refuseOtherHomes(refusals: readonly (AppError | undefined)[]): void {
  const [first] = refusals;
  if (first === undefined || refusals.includes(undefined)) return;
  const message = `Cannot create the API key: this installation serves none of its namespaces. Create it at their home, with --namespace ${String(first.details["home"])}.`;
  throw new AppError(first.code, message, first.details);
}
