/**
 * Signs people in by an OpenID provider: authorization code with PKCE. What a sign-in needs to end is kept by the browser
 * that began it, so that any server can end it.
 */
import {
  allowInsecureRequests,
  authorizationCodeGrant,
  AuthorizationResponseError,
  buildAuthorizationUrl,
  calculatePKCECodeChallenge,
  type ClientAuth,
  ClientSecretBasic,
  ClientSecretPost,
  type Configuration,
  discovery,
  fetchUserInfo,
  None,
  randomNonce,
  randomPKCECodeVerifier,
  randomState,
  refreshTokenGrant,
  ResponseBodyError,
  WWWAuthenticateChallengeError,
  type TokenEndpointResponse,
  type TokenEndpointResponseHelpers,
} from "openid-client";
import { decodeJwt, type JWTPayload } from "jose";
import { z } from "zod";

import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import type { ClaimRules, SignIn, SingleSignOnConfig } from "../domain/access.ts";
import { identityOf } from "./claims.ts";

/** What the browser keeps between the two halves. */
const Begun = z.object({ state: z.string(), nonce: z.string(), verifier: z.string() });

type Tokens = TokenEndpointResponse & TokenEndpointResponseHelpers;

/** A token that seems to have expired on arrival, because the clocks differ, must still serve the request that has renewed it. */
const TOKEN_MS_MIN = 1_000;

export interface BegunSignIn {
  /** Where to send the browser. */
  readonly url: URL;
  /** To be given to {@link SingleSignOn.end}. */
  readonly begun: string;
}

export class SingleSignOn {
  readonly #config: SingleSignOnConfig;
  readonly #rules: ClaimRules;
  #provider: Promise<Configuration> | undefined;

  constructor(config: SingleSignOnConfig, rules: ClaimRules) {
    this.#config = config;
    this.#rules = rules;
  }

  /** @throws AppError unavailable when the provider does not answer */
  async begin(callback: URL): Promise<BegunSignIn> {
    const provider = await this.#discover();
    const kept = { state: randomState(), nonce: randomNonce(), verifier: randomPKCECodeVerifier() };
    const url = buildAuthorizationUrl(provider, {
      redirect_uri: callback.href,
      scope: [...new Set(["openid", ...this.#config.scopes])].join(" "),
      state: kept.state,
      nonce: kept.nonce,
      code_challenge: await calculatePKCECodeChallenge(kept.verifier),
      code_challenge_method: "S256",
    });
    return { url, begun: Buffer.from(JSON.stringify(kept)).toString("base64url") };
  }

  /**
   * @param answer the address to which the provider sent the browser back
   * @throws AppError unauthenticated, unavailable
   */
  async end(answer: URL, begun: string | undefined): Promise<SignIn> {
    const provider = await this.#discover();
    const { state, nonce, verifier } = read(begun);
    try {
      const tokens = await this.#grant(provider, (from) =>
        authorizationCodeGrant(from, answer, {
          expectedState: state,
          expectedNonce: nonce,
          pkceCodeVerifier: verifier,
          idTokenExpected: true,
        }),
      );
      return await this.#signInOf(provider, tokens);
    } catch (error) {
      if (error instanceof AppError) throw error;
      throw failed("Authentication with the identity provider failed.", await reasonOf(error));
    }
  }

  /**
   * Asks the provider whether a person may stay signed in, and with which rights.
   *
   * @returns undefined when the provider does not confirm the person
   * @throws AppError unauthenticated when the provider does not answer. The dashboard then offers to sign in with an API key.
   */
  async renew(
    refreshToken: string,
    issuer: string | undefined,
    subject: string | undefined,
  ): Promise<SignIn | undefined> {
    try {
      const provider = await this.#discover();
      // The settings may name another provider by now, which must not get this token.
      if (provider.serverMetadata().issuer !== issuer) return undefined;
      const tokens = await this.#grant(provider, (from) => refreshTokenGrant(from, refreshToken));
      // Without a new ID token, a role that the person has lost could go unnoticed.
      const claims = tokens.claims();
      if (claims === undefined || claims.sub !== subject) return undefined;
      const { identity, refreshToken: next } = await this.#signInOf(provider, tokens);
      return { identity, refreshToken: next ?? refreshToken };
    } catch (error) {
      const status = error instanceof ResponseBodyError ? error.status : responseOf(error)?.status;
      const isRefused =
        error instanceof AppError
          ? error.code === "unauthenticated"
          : [400, 401, 403].includes(status ?? 0);
      if (isRefused) return undefined;
      throw new AppError(
        "unauthenticated",
        "The session has expired, and the identity provider does not answer. Try again later.",
        { reason: "expired" },
        { cause: await reasonOf(error) },
      );
    }
  }

  async #grant(
    provider: Configuration,
    grant: (from: Configuration) => Promise<Tokens>,
  ): Promise<Tokens> {
    try {
      return await grant(provider);
    } catch (error) {
      if (!this.#mayNeedPost(provider, error)) throw error;
      const posting = connect({ ...this.#config, clientAuth: "client_secret_post" });
      const granted = await grant(await posting);
      this.#provider = posting;
      return granted;
    }
  }

  /** The sign-in lasts until the first of its tokens expires. */
  async #signInOf(provider: Configuration, tokens: Tokens): Promise<SignIn> {
    const accessEndMs = Date.now() + (tokens.expires_in ?? Infinity) * 1_000;
    // Keycloak tells roles in the access token alone. Both came from the provider itself, over its own connection.
    const claims = { ...claimsIn(tokens.access_token), ...tokens.claims() };
    const info = await this.#userInfo(provider, tokens.access_token, claims);
    const identity = identityOf({ ...info, ...claims }, this.#rules);
    const endMs = Math.min(identity.expiresAtMs, accessEndMs);
    const expiresAtMs = Math.max(endMs, Date.now() + TOKEN_MS_MIN);
    return { identity: { ...identity, expiresAtMs }, refreshToken: tokens.refresh_token };
  }

  async #userInfo(provider: Configuration, token: string, claims: JWTPayload): Promise<object> {
    if (provider.serverMetadata().userinfo_endpoint === undefined) return {};
    try {
      return await fetchUserInfo(provider, token, claims.sub ?? "");
    } catch (error) {
      // Some providers issue access tokens that UserInfo never takes. An outage, though, could hide a claim that restricts.
      const isRefused = [401, 403].includes(responseOf(error)?.status ?? 0);
      if (isRefused && identityOf(claims, this.#rules).roles.length > 0) return {};
      throw error;
    }
  }

  /** Some providers want the secret in the body without listing that method. */
  #mayNeedPost(provider: Configuration, error: unknown): boolean {
    const { clientSecret, clientAuth } = this.#config;
    const listed = provider.serverMetadata().token_endpoint_auth_methods_supported ?? [];
    const isRefused =
      error instanceof ResponseBodyError
        ? ["invalid_client", "invalid_request"].includes(error.error)
        : responseOf(error)?.status === 401;
    return isRefused && !!clientSecret && !clientAuth && !listed.includes("client_secret_post");
  }

  #discover(): Promise<Configuration> {
    const { issuer } = this.#config;
    this.#provider ??= connect(this.#config).catch(async (error: unknown) => {
      this.#provider = undefined;
      throw new AppError(
        "unavailable",
        `The identity provider ${issuer} does not answer. Try again, or check BATON_OIDC_ISSUER.`,
        {},
        { cause: await reasonOf(error) },
      );
    });
    return this.#provider;
  }
}

function connect(config: SingleSignOnConfig): Promise<Configuration> {
  const url = new URL(config.issuer);
  // Only for a provider that was configured without TLS, as on a developer's machine.
  // oxlint-disable-next-line typescript/no-deprecated -- It is only marked so to stand out.
  const execute = url.protocol === "http:" ? [allowInsecureRequests] : [];
  return discovery(url, config.clientId, undefined, clientAuthOf(config), { execute });
}

/** Without a list of methods, a provider takes `client_secret_basic` (OpenID Connect Discovery 1.0 §3). */
function clientAuthOf({ clientSecret, clientAuth }: SingleSignOnConfig): ClientAuth {
  if (clientSecret === undefined) return None();
  return (server, ...request) => {
    const methods = clientAuth ? [clientAuth] : server.token_endpoint_auth_methods_supported;
    const method = methods?.includes("client_secret_post") ? ClientSecretPost : ClientSecretBasic;
    method(clientSecret)(server, ...request);
  };
}

function responseOf(error: unknown): Response | undefined {
  if (error instanceof WWWAuthenticateChallengeError) return error.response;
  return error instanceof Error && error.cause instanceof Response ? error.cause : undefined;
}

const REASON_CHARACTERS_MAX = 500;

/** What went wrong, for the log. The library's errors must stay out of it: they can hold tokens. */
async function reasonOf(fault: unknown): Promise<string> {
  if (fault instanceof ResponseBodyError || fault instanceof AuthorizationResponseError) {
    return cutText(`${fault.error} ${fault.error_description ?? ""}`, REASON_CHARACTERS_MAX);
  }
  const response = responseOf(fault);
  if (response !== undefined && !response.ok) {
    const { url, status, headers } = response;
    const body = await response.text().catch(() => "");
    const text = `${url} answered ${status} ${headers.get("www-authenticate") ?? ""} ${body}`;
    return cutText(text, REASON_CHARACTERS_MAX);
  }
  const cause = fault instanceof Error && fault.cause instanceof Error ? fault.cause.message : "";
  return `${String(fault)} ${cause}`;
}

function read(begun: string | undefined): z.infer<typeof Begun> {
  try {
    return Begun.parse(JSON.parse(Buffer.from(begun ?? "", "base64url").toString()));
  } catch {
    throw failed(
      "This sign-in has expired or was started in another browser.",
      "no sign-in cookie",
    );
  }
}

function failed(message: string, cause: string): AppError {
  return new AppError(
    "unauthenticated",
    `${message} Sign in again.`,
    { reason: "sign_in_failed" },
    { cause },
  );
}

/** An access token may be any text. */
function claimsIn(token: string): object {
  try {
    return decodeJwt(token);
  } catch {
    return {};
  }
}
