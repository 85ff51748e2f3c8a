/** What the claims of identity providers mean. */
import type { JWTPayload } from "jose";

import { cutText } from "../../base/cut-text.ts";
import type { ClaimRules } from "../domain/access.ts";
import type { TokenIdentity } from "./identities.ts";

/** Who a verified token names, and what its claims give. */
export function identityOf(claims: JWTPayload, rules: ClaimRules): TokenIdentity {
  const namespaces = namesAt(claims, rules.namespacesClaim) ?? rules.namespaces;
  return {
    name: nameOf(claims),
    roles: [...new Set(rules.rolesClaims.flatMap((path) => namesAt(claims, path) ?? []))],
    namespaces: namespaces.includes("*") ? undefined : namespaces,
    expiresAtMs: claims.exp === undefined ? undefined : claims.exp * 1_000,
  };
}

/** The one that people know, if there is one. */
function nameOf(claims: JWTPayload): string {
  const names = [claims["preferred_username"], claims["email"], claims["client_id"], claims.sub];
  const name = names.find((one): one is string => typeof one === "string" && one !== "");
  return cutText((name ?? "token without a name").replaceAll(/\p{Cc}/gu, " "), 200);
}

/** `realm_access.roles` is a member of a member; a claim whose own name has dots goes first. */
function claimAt(claims: JWTPayload, path: string): unknown {
  if (Object.hasOwn(claims, path)) return claims[path];
  let value: unknown = claims;
  for (const name of path.split(".")) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name))
      return undefined;
    value = Reflect.get(value, name);
  }
  return value;
}

/** Lists by their definition (RFC 8693 §4.2). Any other text is one name: the group "wiki admin" is not the role `admin`. */
const SCOPE_CLAIMS: ReadonlySet<string> = new Set(["scope", "scp"]);

/** Keycloak writes groups as paths: `/operators`. */
function namesAt(claims: JWTPayload, path: string): readonly string[] | undefined {
  let names = claimAt(claims, path);
  if (typeof names === "string") names = SCOPE_CLAIMS.has(path) ? names.split(" ") : [names];
  if (!Array.isArray(names)) return undefined;
  return names
    .filter((name) => typeof name === "string")
    .map((name) => name.replace(/^\//, ""))
    .filter((name) => name !== "");
}
