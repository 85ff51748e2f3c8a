/** Makes and checks JSON Web Tokens by the settings of a server, without one. */
import { SignJWT } from "jose";

import { tokenVerifier } from "../access/dispatch/verify-token.ts";
import type { TokenIdentity } from "../access/domain/access.ts";
import { AppError } from "../base/errors.ts";
import type { Config } from "./config.ts";

export interface TokenRequest {
  readonly name: string;
  readonly roles: readonly string[];
  /** Absent: those that the server gives to tokens without the claim. */
  readonly namespaces?: readonly string[] | undefined;
  readonly expiresAt: Date;
}

/** @throws AppError invalid_config when there is no secret to sign with */
export function makeToken({ access }: Config, request: TokenRequest): Promise<string> {
  const rules = access?.tokens;
  if (rules?.secret === undefined) {
    throw new AppError("invalid_config", "Set BATON_JWT_SECRET to the secret of your servers.");
  }
  const { name, roles, namespaces, expiresAt } = request;
  const token = new SignJWT({
    ...(rules.issuer !== undefined && { iss: rules.issuer }),
    [rules.rolesClaims[0] ?? "roles"]: roles,
    ...(namespaces && { [rules.namespacesClaim]: namespaces }),
  });
  return token
    .setProtectedHeader({ alg: "HS256", typ: "JWT" })
    .setSubject(name)
    .setAudience(rules.audience)
    .setIssuedAt()
    .setExpirationTime(expiresAt)
    .sign(new TextEncoder().encode(rules.secret));
}

/**
 * Checks a token as the server would.
 *
 * @throws AppError unauthenticated, unavailable, invalid_config (there is no key to check with)
 */
export async function checkToken({ access }: Config, token: string): Promise<TokenIdentity> {
  const rules = access?.tokens;
  if (rules !== undefined) return tokenVerifier(rules)(token);
  throw new AppError(
    "invalid_config",
    "Set BATON_JWT_SECRET, BATON_JWT_KEY_FILE or BATON_JWT_KEYS_URL: without a key, no token can be checked.",
  );
}
