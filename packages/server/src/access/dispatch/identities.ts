/**
 * Finds out who calls: from an API key, a session, a token or a client certificate. What was found is kept, so that a call
 * costs one lookup in a map. Every two seconds, a loop drops the identities that were revoked or have expired, and ends their streams.
 */
import { setMaxListeners } from "node:events";

import { AppError } from "../../base/errors.ts";
import type { Caller, Permission } from "../../base/scope.ts";
import type { Database } from "../../db/db.ts";
import { withRetry } from "../../db/retry.ts";
import {
  permissionsNamed,
  permissionsOf,
  rolesByName,
  type NamedGrant,
  type RoleView,
  type TokenIdentity,
} from "../domain/access.ts";
import { isCredentialText, isSameSecret, readCredentialText } from "../domain/credential-text.ts";
import { credentialEnded, credentialGet, credentialUsed } from "../store/credential.ts";
import { roleList } from "../store/role.ts";
import { claimName } from "../transactions/claim-name.ts";
import { renewSession, type Provider } from "./renew-session.ts";

/** What a connection tells of its caller. Each API gathers it, and {@link Identities.identify} decides. */
export interface ConnectionFacts {
  /** `Bearer` and an API key, a session or a token; or one of these alone. */
  readonly authorization?: string | undefined;
  /** Of a client certificate that was verified. Counts when there is no `authorization`. */
  readonly certificate?: NamedGrant | undefined;
  /** Of a person who has just signed in at the OpenID provider. Counts before all else. */
  readonly signedIn?: TokenIdentity | undefined;
  /** Address of the other side, without its port. */
  readonly address?: string | undefined;
  /** The same with its port, which names the connection. */
  readonly peer?: string | undefined;
  /** `X-Forwarded-For`, which any caller can make up. */
  readonly forwardedFor?: string | undefined;
  /** Looks for a sign that the request has passed a proxy or a tunnel, see api/direct-entrance.ts. */
  readonly forwardingSign?: (() => string | undefined) | undefined;
  /** A read with at most a session cookie, by which a browser finds out that it has to sign in. */
  readonly isBrowsing?: boolean | undefined;
}

export interface TokenVerifier {
  /** @param wasAccepted the token is checked again, so its signing key cannot be a new one */
  (token: string, wasAccepted?: boolean): Promise<TokenIdentity>;
  /** Changes when the trusted signing keys do. */
  readonly keysTag: () => Promise<string>;
}

export interface IdentitiesOptions {
  readonly db: Database;
  /** Checks tokens that other systems have signed. @throws AppError unauthenticated. Absent: none are accepted. */
  readonly verifyToken?: TokenVerifier | undefined;
  /** Renews single sign-ons. Absent: they end with their tokens. */
  readonly provider?: Provider | undefined;
  /** API keys with all permissions that are not in the database. */
  readonly administratorKeys?: readonly string[] | undefined;
  /** Those of the policy file, as it is now. @default none */
  readonly fileRoles?: (() => readonly RoleView[]) | undefined;
  /** Told of callers that are refused, with the reason. */
  readonly onStranger?: ((facts: ConnectionFacts, reason: string) => void) | undefined;
}

/** Identities that this process caches. Beyond that, the oldest is dropped, and its caller has to connect again. */
const KNOWN_MAX = 10_000;
/** Addresses of one identity. */
const ADDRESSES_MAX = 1_000;
/** Interval between writes of when a key was last used. */
const USE_WRITE_MS = 60_000;

/** Tokens that are verified at the same time, after a change of the signing keys. */
const RECHECK_BATCH = 50;

/** Reasons for a refusal that no guessed credential can have. */
const SIGNED_OUT: ReadonlySet<string> = new Set(["missing", "expired", "revoked"]);

interface Known {
  readonly identity: NamedGrant;
  readonly credentialId: string | undefined;
  readonly expiresAtMs: number | undefined;
  readonly ending: AbortController;
  /** By the address that they call from. */
  readonly callers: Map<string, Caller>;
  isUsed: boolean;
  /** Of a token: the signing keys against which it was last checked again. */
  keysTag?: string;
}

export class Identities {
  readonly #options: IdentitiesOptions;
  /** By the credential that the caller presents, see {@link shownBy}. */
  readonly #known = new Map<string, Known>();
  readonly #asked = new Map<string, Promise<Known>>();
  /** By the id of a credential, see {@link Identities.endOf}. */
  readonly #endings = new Map<string, AbortController>();
  #roles: ReadonlyMap<string, RoleView> = rolesByName([], []);
  #rolesText = "";
  /** Numbers the reads of the roles: the last one that has begun, and the last one that was applied. */
  readonly #rolesRead = { begun: 0, applied: 0 };
  #rolesChange = new AbortController();
  #usesWrittenAtMs = 0;

  constructor(options: IdentitiesOptions) {
    this.#options = options;
  }

  /** All roles by name, as the database has them now: another server may just have saved one. */
  async readRoles(): Promise<ReadonlyMap<string, RoleView>> {
    await withRetry(this.#options.db, () => this.#refreshRoles());
    return this.#roles;
  }

  /** Whether the settings have a key that no call can revoke. */
  get hasAdministratorKey(): boolean {
    return (this.#options.administratorKeys ?? []).length > 0;
  }

  /**
   * Who calls. At once when the same was asked before.
   *
   * @throws AppError unauthenticated, unavailable
   */
  identify(facts: ConnectionFacts): Caller | Promise<Caller> {
    const { signedIn, address } = facts;
    if (signedIn !== undefined)
      return this.#knownByToken(signedIn).then((known) => this.#callerOf(known, address));
    const shown = shownBy(facts);
    const known = shown === undefined ? undefined : this.#known.get(shown);
    if (known !== undefined) return this.#callerOf(known, facts.address);
    return this.#introduce(shown, facts);
  }

  async #introduce(shown: string | undefined, facts: ConnectionFacts): Promise<Caller> {
    try {
      if (shown === undefined) throw missing();
      return this.#callerOf(await this.#ask(shown, facts), facts.address);
    } catch (error) {
      if (error instanceof AppError && error.code === "unauthenticated") {
        const reason = String(error.details["reason"]);
        const isSignedOut = facts.isBrowsing === true && SIGNED_OUT.has(reason);
        if (!isSignedOut) this.#options.onStranger?.(facts, reason);
      }
      throw error;
    }
  }

  /** One look at what has changed: roles, and keys and tokens that have ended. */
  async refreshOnce(): Promise<void> {
    const { db } = this.#options;
    await this.#refreshRoles();
    const kept = [...this.#known.values()];
    for (const one of kept) {
      if (one.expiresAtMs === undefined || one.expiresAtMs > Date.now()) continue;
      // A single sign-on is renewed by its next call, so its streams should connect again.
      this.#forget(one, one.credentialId === undefined ? expired("The token") : changed());
    }
    const ids = [...kept.flatMap((one) => one.credentialId ?? []), ...this.#endings.keys()];
    if (ids.length > 0) {
      for (const { id, isExpired } of await credentialEnded(db, ids)) {
        this.end(id, isExpired ? expired("The API key") : revoked());
      }
    }
    const nowMs = performance.now();
    if (nowMs - this.#usesWrittenAtMs < USE_WRITE_MS) return;
    this.#usesWrittenAtMs = nowMs;
    await this.flushUses();
  }

  /**
   * Ends the tokens whose signing key has been removed, with their open streams. While the keys cannot be read, tokens stay valid: an
   * outage of the identity provider must not disconnect every worker.
   */
  async recheckTokensOnce(): Promise<void> {
    const { verifyToken } = this.#options;
    const tokens = [...this.#known].filter(
      ([, known]) => known.expiresAtMs !== undefined && known.credentialId === undefined,
    );
    if (verifyToken === undefined || tokens.length === 0) return;
    const keysTag = await verifyToken.keysTag();
    const recheck = async ([token, known]: readonly [string, Known]): Promise<void> => {
      try {
        await verifyToken(token, true);
      } catch (error) {
        if (!(error instanceof AppError)) throw error;
        if (error.code === "unauthenticated") this.#forget(known, error);
        // The provider can come back with the same keys, whereas a repaired file has another tag.
        if (error.code === "unavailable") return;
      }
      known.keysTag = keysTag;
    };
    const due = tokens.filter(([, known]) => known.keysTag !== keysTag);
    while (due.length > 0) await Promise.all(due.splice(0, RECHECK_BATCH).map(recheck));
  }

  /** Writes when keys were last used. It is also called at shutdown, when up to a minute of uses is unwritten. */
  async flushUses(): Promise<void> {
    const used = [...this.#known.values()].filter(({ isUsed }) => isUsed);
    for (const known of used) known.isUsed = false;
    const ids = [...new Set(used.flatMap(({ credentialId }) => credentialId ?? []))];
    if (ids.length > 0) await credentialUsed(this.#options.db, ids);
  }

  /** Aborts when a key or session ends, for what must not outlive it. @throws AppError unauthenticated if it has ended */
  async endOf(credentialId: string): Promise<AbortSignal> {
    const { db } = this.#options;
    if (!this.#endings.has(credentialId)) {
      const [ended] = await withRetry(db, () => credentialEnded(db, [credentialId]));
      if (ended !== undefined) throw ended.isExpired ? expired("The API key") : revoked();
    }
    const ending = this.#endings.get(credentialId) ?? new AbortController();
    this.#endings.set(credentialId, ending);
    return ending.signal;
  }

  /** What roles permit now, and a signal that aborts when any role changes. */
  permissionsNow(roles: readonly string[]): {
    readonly permissions: ReadonlySet<Permission>;
    readonly changed: AbortSignal;
  } {
    return { permissions: permissionsOf(roles, this.#roles), changed: this.#rolesChange.signal };
  }

  /** Ends a credential here: calls with it are refused, open streams end. */
  end(credentialId: string, reason: AppError = revoked()): void {
    this.#endings.get(credentialId)?.abort(reason);
    this.#endings.delete(credentialId);
    for (const known of this.#known.values()) {
      if (known.credentialId === credentialId) this.#forget(known, reason);
    }
  }

  async #refreshRoles(): Promise<void> {
    const number = (this.#rolesRead.begun += 1);
    const stored = await roleList(this.#options.db);
    // A slow read must not bring back the roles that a later one has replaced.
    if (number < this.#rolesRead.applied) return;
    this.#rolesRead.applied = number;
    const fromFile = this.#options.fileRoles?.() ?? [];
    const text = JSON.stringify([stored, fromFile]);
    if (text === this.#rolesText) return;
    this.#rolesText = text;
    const own = stored.map(({ name, permissions, description }) => ({
      name,
      permissions: [...new Set(permissions.flatMap(permissionsNamed))],
      description: description ?? undefined,
      isBuiltIn: false,
    }));
    this.#roles = rolesByName(own, fromFile);
    this.#rolesChange.abort(changed());
    this.#rolesChange = new AbortController();
    // A `Caller` has the permissions that its roles had when it was identified, so all callers must be identified again.
    for (const known of this.#known.values()) this.#forget(known, changed());
  }

  /** Callers that come at the same time with the same credential wait for one answer. */
  #ask(shown: string, facts: ConnectionFacts): Promise<Known> {
    const asked = this.#asked.get(shown);
    if (asked !== undefined) return asked;
    const answer = this.#find(shown, facts)
      .then(async (known) => {
        // Another server may just have saved one of its roles. If the database is unreachable, the roles that were last read apply.
        if (known.identity.roles.some((role) => this.#roles.get(role)?.isBuiltIn !== true))
          await this.#refreshRoles().catch(() => undefined);
        return this.#remember(shown, known);
      })
      .finally(() => this.#asked.delete(shown));
    this.#asked.set(shown, answer);
    return answer;
  }

  async #find(shown: string, { authorization, certificate }: ConnectionFacts): Promise<Known> {
    if (authorization === undefined && certificate !== undefined) return knownAs(certificate);
    const { administratorKeys = [], verifyToken } = this.#options;
    if (administratorKeys.some((key) => isSameSecret(shown, key))) {
      return knownAs({ name: "administrator", roles: ["admin"] });
    }
    if (isCredentialText(shown)) return this.#findCredential(shown);
    if (verifyToken === undefined) throw unknown();
    return this.#knownByToken(await verifyToken(shown));
  }

  async #knownByToken(identity: TokenIdentity): Promise<Known> {
    const name = await claimName(this.#options.db, identity);
    return knownAs({ ...identity, name }, { expiresAtMs: identity.expiresAtMs });
  }

  async #findCredential(text: string): Promise<Known> {
    const { db, provider } = this.#options;
    const given = readCredentialText(text);
    if (given === undefined) throw unknown();
    const found = await withRetry(db, () => credentialGet(db, given.id));
    if (found === undefined || !found.secretHash.equals(given.secretHash)) throw unknown();
    const stored =
      found.state === "renewable" && provider !== undefined
        ? await renewSession(db, provider, { ...found, text })
        : found;
    if (stored === undefined) throw unknown();
    if (stored.state === "revoked") throw revoked();
    if (stored.state !== "valid")
      throw expired(stored.kind === "key" ? "The API key" : "The session");
    const { id, name, issuer, subject, roles, namespaces, tasks, renewsInMs } = stored;
    // Another server may renew the session with fewer rights, before this one has seen it expire.
    const expiresAtMs = renewsInMs === undefined ? undefined : Date.now() + renewsInMs;
    const identity = { name, issuer, subject, roles, namespaces, tasks };
    return knownAs(identity, { credentialId: id, expiresAtMs });
  }

  #remember(shown: string, known: Known): Known {
    const [oldest] = this.#known.values();
    if (this.#known.size >= KNOWN_MAX && oldest !== undefined) this.#forget(oldest, changed());
    this.#known.set(shown, known);
    return known;
  }

  #forget(known: Known, reason: AppError): void {
    for (const [shown, one] of this.#known) if (one === known) this.#known.delete(shown);
    known.ending.abort(reason);
  }

  #callerOf(known: Known, address = ""): Caller {
    known.isUsed = true;
    const kept = known.callers.get(address);
    if (kept !== undefined) return kept;
    const { name, issuer, subject, roles, namespaces, tasks } = known.identity;
    const caller: Caller = {
      name,
      issuer,
      subject,
      roles,
      permissions: permissionsOf(roles, this.#roles),
      namespaces: namespaces && new Set(namespaces),
      tasks: tasks && new Set(tasks),
      credentialId: known.credentialId,
      expiresAtMs: known.expiresAtMs,
      address: address === "" ? undefined : address,
      ended: known.ending.signal,
    };
    if (known.callers.size >= ADDRESSES_MAX) known.callers.clear();
    known.callers.set(address, caller);
    return caller;
  }
}

/** What a caller shows, as text. Certificates and texts never look alike: no header holds a line feed. */
function shownBy({ authorization, certificate }: ConnectionFacts): string | undefined {
  const text = authorization?.replace(/^bearer +/i, "").trim();
  if (text !== undefined && text !== "") return text;
  return certificate === undefined ? undefined : `certificate\n${JSON.stringify(certificate)}`;
}

function missing(): AppError {
  return new AppError(
    "unauthenticated",
    "Authentication required. Send an API key or a token as: Authorization: Bearer … " +
      "The SDK and the CLI read it from BATON_API_KEY.",
    { reason: "missing" },
  );
}

function knownAs(
  identity: NamedGrant,
  { credentialId, expiresAtMs }: Partial<Pick<Known, "credentialId" | "expiresAtMs">> = {},
): Known {
  const ending = new AbortController();
  // Each open stream adds a listener, and Node would warn of a leak.
  setMaxListeners(0, ending.signal);
  return { identity, credentialId, expiresAtMs, ending, callers: new Map(), isUsed: true };
}

function unknown(): AppError {
  return new AppError(
    "unauthenticated",
    "Unknown API key or token. Check that it is complete and was issued for this server.",
    { reason: "unknown" },
  );
}

function revoked(): AppError {
  return new AppError("unauthenticated", "The API key or session was revoked.", {
    reason: "revoked",
  });
}

function expired(what: string): AppError {
  return new AppError("unauthenticated", `${what} has expired.`, { reason: "expired" });
}

function changed(): AppError {
  return new AppError("unavailable", "Access permissions have changed. Connect again.");
}
