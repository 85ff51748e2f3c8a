/** What the claims of identity providers mean. */
import type { JWTPayload } from "jose";

import { cutText, storableText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import type { ClaimRules, TokenIdentity } from "../domain/access.ts";

const NAME_CHARACTERS_MAX = 200;

/** Who a verified token names, and what its claims give. @throws AppError unauthenticated */
export function identityOf(claims: JWTPayload, rules: ClaimRules): TokenIdentity {
  for (const path of [...rules.rolesClaims, rules.namespacesClaim]) refuseOmitted(claims, path);
  const namespaces = namesAt(claims, rules.namespacesClaim) ?? rules.namespaces;
  const subject = textAt(claims, "sub") ?? textAt(claims, "client_id");
  return {
    ...nameOf(claims, rules.nameClaim, subject),
    issuer: textAt(claims, "iss"),
    subject,
    roles: [...new Set(rules.rolesClaims.flatMap((path) => namesAt(claims, path) ?? []))],
    namespaces: namespaces.includes("*") ? undefined : namespaces,
    expiresAtMs: (claims.exp ?? 0) * 1_000,
  };
}

/** By default, the name that people know, if there is one. */
function nameOf(
  claims: JWTPayload,
  nameClaim: string | undefined,
  subject: string | undefined,
): Pick<TokenIdentity, "name" | "isNameUnique"> {
  // Many providers let a user enter any address. Cognito's UserInfo has the flag as text.
  const isVerified = claims["email_verified"] === true || claims["email_verified"] === "true";
  const known = (nameClaim === undefined ? ["preferred_username", "email"] : [nameClaim])
    .map((path) => (path === "email" && !isVerified ? undefined : textAt(claims, path)))
    .find((one) => one !== undefined);
  const given = known ?? subject;
  if (given === undefined) {
    throw new AppError("unauthenticated", "The token names no one. Give it the claim sub.", {
      reason: "no_subject",
    });
  }
  const name = cutText(given.replaceAll(/\p{Cc}/gu, " "), NAME_CHARACTERS_MAX);
  return { name, isNameUnique: nameClaim !== undefined && name === known };
}

/**
 * For a member of over 200 groups, Entra ID leaves the claim out, and sends a pointer (OpenID Connect Core 1.0 §5.6.2) or `hasgroups`.
 * Taking that for an absent claim would give the default namespaces to a person who is restricted to others.
 */
function refuseOmitted(claims: JWTPayload, path: string): void {
  if (claimAt(claims, path) !== undefined) return;
  const pointers = claims["_claim_names"];
  const omitted = typeof pointers === "object" && pointers !== null ? Object.keys(pointers) : [];
  if (claims["hasgroups"] === true || claims["hasgroups"] === "true") omitted.push("groups");
  if (!omitted.some((name) => path === name || path.startsWith(`${name}.`))) return;
  throw new AppError(
    "unauthenticated",
    `The identity provider has left the claim ${path} out of the token, as it does for a member of too many groups. ` +
      "Let the provider send only the groups that are assigned to this application, or use application roles.",
    { reason: "claim_omitted" },
  );
}

function textAt(claims: JWTPayload, path: string): string | undefined {
  const value = claimAt(claims, path);
  const text = typeof value === "number" ? String(value) : value;
  return typeof text === "string" && text !== "" ? storableText(text) : undefined;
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
