/**
 * Checks JSON Web Tokens that are signed by an identity provider or with the shared secret. The kind of key
 * decides which algorithms count, never the token: a public key cannot be used as a secret, and `none` is no algorithm.
 */
import { createPublicKey, type KeyObject } from "node:crypto";
import { readFile } from "node:fs/promises";

import {
  createLocalJWKSet,
  createRemoteJWKSet,
  decodeProtectedHeader,
  errors,
  jwtVerify,
  type CryptoKey,
  type JWTPayload,
  type JWTVerifyGetKey,
  type JWTVerifyOptions,
  type RemoteJWKSet,
} from "jose";
import { z } from "zod";

import { reasonOf } from "../../base/error-reason.ts";
import { AppError } from "../../base/errors.ts";
import { hashText } from "../../base/hash-text.ts";
import type { TokenIdentity, TokenRules } from "../domain/access.ts";
import { identityOf } from "./claims.ts";
import type { TokenVerifier } from "./identities.ts";

const SECRET_ALGORITHMS = ["HS256", "HS384", "HS512"];
const KEY_ALGORITHMS = [
  ...["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"],
  ...["ES256", "ES384", "ES512", "EdDSA", "Ed25519"],
];
const KEYS_URL_MS_MAX = 5_000;
/** Above the tokens of providers that list hundreds of groups; headers of HTTP end at 16 KiB. */
const TOKEN_CHARACTERS_MAX = 16 * 1024;

type Attempt = (token: string, options: JWTVerifyOptions) => Promise<JWTPayload>;

/** @returns a function that throws AppError unauthenticated, unavailable (the provider's keys cannot be read) */
export function tokenVerifier(rules: TokenRules): TokenVerifier {
  const provider = rules.keysUrl === undefined ? undefined : keysAt(rules.keysUrl);
  const secret: readonly Attempt[] =
    rules.secret === undefined ? [] : [withKey(new TextEncoder().encode(rules.secret))];
  const options: JWTVerifyOptions = {
    audience: rules.audience,
    ...(rules.issuer !== undefined && { issuer: rules.issuer }),
    clockTolerance: rules.toleranceMs / 1_000,
    requiredClaims: ["exp"],
  };
  const verify = async (token: string, wasAccepted = false): Promise<TokenIdentity> => {
    // The key of a token that was accepted before is not new: if the provider's set lacks it, it has been removed.
    const remote =
      provider === undefined ? [] : [withKeySet(wasAccepted ? provider : awaitingKeys(provider))];
    const isShared = SECRET_ALGORITHMS.includes(algorithmOf(token));
    const attempts = isShared ? secret : [...(await fromFile(rules.keyFile)), ...remote];
    const algorithms = isShared ? SECRET_ALGORITHMS : KEY_ALGORITHMS;
    const claims = await firstOf(attempts, token, { ...options, algorithms });
    refuseFuture(claims, rules.toleranceMs);
    const identity = identityOf(claims, rules);
    return {
      ...identity,
      // As with `baton tokens create`, the operator names the subject of a token with the shared secret.
      isNameUnique: identity.isNameUnique || (isShared && identity.name === identity.subject),
      expiresAtMs: identity.expiresAtMs + rules.toleranceMs,
    };
  };
  // Keys that cannot be read are not reported here: each new token is refused with that reason.
  const keysTag = async (): Promise<string> => {
    if (provider?.fresh === false) await provider.reload().catch(() => undefined);
    const file = rules.keyFile && (await readFile(rules.keyFile, "utf8").catch(() => ""));
    return hashText(JSON.stringify([file, provider?.jwks()]));
  };
  return Object.assign(verify, { keysTag });
}

/** @throws AppError unauthenticated when it is no token, or too long to be one */
function algorithmOf(token: string): string {
  try {
    if (token.length > TOKEN_CHARACTERS_MAX) throw new errors.JWTInvalid("too long");
    return decodeProtectedHeader(token).alg ?? "";
  } catch {
    throw refusal("unknown", "Unknown API key or token. Check that it is complete.");
  }
}

function keysAt(url: string): RemoteJWKSet {
  return createRemoteJWKSet(new URL(url), { timeoutDuration: KEYS_URL_MS_MAX });
}

/**
 * jose does not fetch a key set again within 30 seconds. A provider may start to use a new key in that time, and a worker whose valid
 * token was called forged would give up.
 */
function awaitingKeys(provider: RemoteJWKSet): JWTVerifyGetKey {
  return async (header, token) => {
    const { coolingDown } = provider;
    try {
      return await provider(header, token);
    } catch (error) {
      if (!coolingDown || !(error instanceof errors.JWKSNoMatchingKey)) throw error;
      throw new AppError(
        "unavailable",
        "The token is signed with a key that this server does not know yet. Try again: it asks the identity provider within 30 seconds.",
      );
    }
  };
}

/** Tries one key after the other: a file can hold the old and the new one. */
async function firstOf(
  attempts: readonly Attempt[],
  token: string,
  options: JWTVerifyOptions,
): Promise<JWTPayload> {
  for (const attempt of attempts) {
    try {
      return await attempt(token, options);
    } catch (error) {
      if (!isOtherKey(error)) throw explain(error);
    }
  }
  throw refusal(
    "wrong_signature",
    "The token is not signed by a key that this server trusts, or its algorithm does not match the key.",
  );
}

function withKey(key: Uint8Array | KeyObject | CryptoKey): Attempt {
  return async (token, options) => {
    try {
      return (await jwtVerify(token, key, options)).payload;
    } catch (error) {
      if (error instanceof errors.JOSEError) throw error;
      throw new errors.JOSENotSupported("the key is of another type than the algorithm");
    }
  };
}

function withKeySet(keys: JWTVerifyGetKey): Attempt {
  return async (token, options) => {
    try {
      return (await jwtVerify(token, keys, options)).payload;
    } catch (error) {
      // Keys without an id: any of them may have signed.
      if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
      const attempts: Attempt[] = [];
      for await (const key of error) attempts.push(withKey(key));
      return firstOf(attempts, token, options);
    }
  };
}

/** @throws AppError invalid_config */
async function fromFile(file: string | undefined): Promise<readonly Attempt[]> {
  if (file === undefined) return [];
  try {
    const text = await readFile(file, "utf8");
    if (text.trimStart().startsWith("{")) {
      const keys = createLocalJWKSet(KeySet.parse(JSON.parse(text)));
      return [withKeySet(keys)];
    }
    const blocks = text.match(/-----BEGIN [A-Z ]+-----[^-]+-----END [A-Z ]+-----/g) ?? [];
    if (blocks.length === 0) throw new Error("it has no PEM block");
    return blocks.map((block) => withKey(createPublicKey(block)));
  } catch (error) {
    throw new AppError(
      "invalid_config",
      `Cannot read the public keys of BATON_JWT_KEY_FILE, ${file}: ${reasonOf(error)}`,
      {},
      { cause: error },
    );
  }
}

const KeySet = z.object({ keys: z.array(z.looseObject({ kty: z.string() })) });

/** A key that does not fit the token, whereas another one may. */
function isOtherKey(error: unknown): boolean {
  return (
    error instanceof errors.JWSSignatureVerificationFailed ||
    error instanceof errors.JWKSNoMatchingKey ||
    error instanceof errors.JOSEAlgNotAllowed ||
    error instanceof errors.JOSENotSupported
  );
}

const CLAIM_RULES: ReadonlyMap<string, { readonly reason: string; readonly setting: string }> =
  new Map([
    ["aud", { reason: "wrong_audience", setting: "BATON_JWT_AUDIENCE (security.jwt.audience)" }],
    ["iss", { reason: "wrong_issuer", setting: "BATON_JWT_ISSUER (security.jwt.issuer)" }],
  ]);

function explain(error: unknown): AppError {
  if (error instanceof AppError) return error;
  if (error instanceof errors.JWTExpired) return refusal("expired", "The token has expired.");
  if (error instanceof errors.JWTClaimValidationFailed) {
    const claim = error.claim;
    if (claim === "nbf") return notYetValid();
    const { reason = "unknown", setting } = CLAIM_RULES.get(claim) ?? {};
    const remedy = setting === undefined ? "" : ` It must match the server's setting ${setting}.`;
    return refusal(
      reason,
      `The token is not for this server: its claim ${claim} is wrong.${remedy}`,
    );
  }
  if (error instanceof errors.JWSInvalid || error instanceof errors.JWTInvalid) {
    return refusal("unknown", "The token is malformed.");
  }
  return new AppError(
    "unavailable",
    "The keys of the identity provider cannot be read, so the token cannot be checked. Try again.",
    {},
    { cause: error },
  );
}

function refuseFuture({ iat }: JWTPayload, toleranceMs: number): void {
  if (iat !== undefined && iat * 1_000 > Date.now() + toleranceMs) throw notYetValid();
}

function notYetValid(): AppError {
  return refusal("not_yet_valid", "The token is not valid yet. Check the clocks of both machines.");
}

function refusal(reason: string, message: string): AppError {
  return new AppError("unauthenticated", message, { reason });
}
