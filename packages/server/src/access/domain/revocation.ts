/** Which keys end with a revoked key, and when the operator has to confirm that. */
import { PERMISSIONS, type Caller } from "../../base/scope.ts";
import { permissionsOf, type Grant, type RoleView } from "./access.ts";

export interface KeyOrigin extends Grant {
  readonly id: string;
  readonly name: string;
  readonly createdBy: string;
  readonly createdWith: string | undefined;
  /** False for a key of release 0.5 or earlier, of whose creator only the name is known. */
  readonly hasOrigin: boolean;
  readonly createdAt: Date;
  /** When it was revoked or expires. */
  readonly endsAt: Date | undefined;
  readonly isValid: boolean;
}

export interface RevocationChoices {
  /** Ids of created keys that stay valid, with the keys that those have created; or `all`. @default none */
  readonly keep?: readonly string[] | undefined;
  /** Revokes in spite of {@link objectionsTo}. */
  readonly force?: boolean | undefined;
}

const KEEP_ALL = "all";

/**
 * The keys that were created with a key, at any depth, including those that have ended.
 *
 * @param keep see {@link RevocationChoices}
 */
export function keysCreatedWith(
  keys: readonly KeyOrigin[],
  root: KeyOrigin,
  keep: readonly string[] = [],
): readonly KeyOrigin[] {
  if (keep.includes(KEEP_ALL)) return [];
  const byCreator = Map.groupBy(keys, (key) =>
    key.hasOrigin ? `id ${key.createdWith ?? ""}` : `name ${key.createdBy}`,
  );
  const found = new Set([root]);
  // A set's iteration includes what is added during it.
  for (const { id, name, createdAt, endsAt } of found) {
    const suspected = (byCreator.get(`name ${name}`) ?? []).filter(
      (key) => key.createdAt >= createdAt && (endsAt === undefined || key.createdAt <= endsAt),
    );
    for (const key of [...(byCreator.get(`id ${id}`) ?? []), ...suspected]) {
      if (!keep.includes(key.id)) found.add(key);
    }
  }
  return [...found].slice(1);
}

/** The first id in `keep` that names none of the created keys. A mistyped id would revoke the key that it was meant to keep. */
export function strayIn(
  keep: readonly string[],
  created: readonly KeyOrigin[],
): string | undefined {
  const known = new Set([KEEP_ALL, ...created.map(({ id }) => id)]);
  return keep.find((id) => !known.has(id));
}

interface Revocation {
  readonly keys: readonly KeyOrigin[];
  readonly root: KeyOrigin;
  /** The keys that end with it. */
  readonly created: readonly KeyOrigin[];
  readonly caller: Caller;
  /** The key that the caller's credential is or stems from. */
  readonly ownKeyId: string | undefined;
  readonly roles: ReadonlyMap<string, RoleView>;
  /** Whether the settings have an administrator's key. */
  readonly hasAdministratorKey: boolean;
}

/** Sentences that say what the operator may not have meant. */
export function objectionsTo(revocation: Revocation): readonly string[] {
  const { created, ownKeyId } = revocation;
  const guessed = created.filter((key) => key.isValid && !key.hasOrigin);
  return [
    endsLastAdministrator(revocation) &&
      "No administrator's key would be left. Create another one first, and keep it.",
    created.some((key) => key.id === ownKeyId) &&
      `Your own key ${ownKeyId ?? ""} was created with it, and would end too.`,
    guessed.length > 0 &&
      `These keys may have been created with it, but only their creator's name is recorded: ${keysText(guessed)}.`,
  ].filter((objection) => objection !== false);
}

function endsLastAdministrator(revocation: Revocation): boolean {
  const { keys, root, created, caller, ownKeyId, roles, hasAdministratorKey } = revocation;
  const isAdministrator = (one: KeyOrigin | Caller): boolean =>
    (one.namespaces ?? one.tasks) === undefined &&
    permissionsOf(one.roles ?? [], roles).size === PERMISSIONS.length;
  // An administrator who has come by a token, a certificate or a single sign-on can come again.
  const staysIn =
    ownKeyId === undefined && (caller.permissions === "all" || isAdministrator(caller));
  if (hasAdministratorKey || staysIn) return false;
  const ending = new Set([root, ...created]);
  const administrators = keys.filter((key) => key.isValid && isAdministrator(key));
  return administrators.length > 0 && administrators.every((key) => ending.has(key));
}

const KEYS_SHOWN_MAX = 10;

function keysText(keys: readonly KeyOrigin[]): string {
  const shown = keys.slice(0, KEYS_SHOWN_MAX).map(({ id, name }) => `${id} (${name})`);
  const moreCount = keys.length - shown.length;
  return `${shown.join(", ")}${moreCount > 0 ? ` and ${moreCount} more` : ""}`;
}
