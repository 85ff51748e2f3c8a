/**
 * Signs people in by an OpenID provider: authorization code with PKCE. What a sign-in needs to end is kept by the browser
 * that began it, so that any server can end it.
 */
import {
  allowInsecureRequests,
  authorizationCodeGrant,
  buildAuthorizationUrl,
  calculatePKCECodeChallenge,
  type Configuration,
  discovery,
  randomNonce,
  randomPKCECodeVerifier,
  randomState,
} from "openid-client";
import { decodeJwt } from "jose";
import { z } from "zod";

import type { ClaimRules, SingleSignOnConfig } from "../domain/access.ts";
import { AppError } from "../errors.ts";
import { identityOf } from "./claims.ts";
import type { TokenIdentity } from "./identities.ts";

/** What the browser keeps between the two halves. */
const Begun = z.object({ state: z.string(), nonce: z.string(), verifier: z.string() });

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
      scope: "openid profile email",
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
  async end(answer: URL, begun: string | undefined): Promise<TokenIdentity> {
    const provider = await this.#discover();
    const { state, nonce, verifier } = read(begun);
    try {
      const tokens = await authorizationCodeGrant(provider, answer, {
        expectedState: state,
        expectedNonce: nonce,
        pkceCodeVerifier: verifier,
        idTokenExpected: true,
      });
      // Keycloak tells roles in the access token alone. Both came from the provider itself, over its own connection.
      return identityOf({ ...claimsIn(tokens.access_token), ...tokens.claims() }, this.#rules);
    } catch (error) {
      throw failed("Authentication with the identity provider failed.", error);
    }
  }

  #discover(): Promise<Configuration> {
    const { issuer, clientId, clientSecret } = this.#config;
    const url = new URL(issuer);
    // Only for a provider that was configured without TLS, as on a developer's machine.
    // oxlint-disable-next-line typescript/no-deprecated -- It is only marked so to stand out.
    const execute = url.protocol === "http:" ? [allowInsecureRequests] : [];
    this.#provider ??= discovery(url, clientId, clientSecret, undefined, { execute }).catch(
      (error: unknown) => {
        this.#provider = undefined;
        throw new AppError(
          "unavailable",
          `The identity provider ${issuer} does not answer. Try again, or check BATON_OIDC_ISSUER.`,
          {},
          { cause: error },
        );
      },
    );
    return this.#provider;
  }
}

function read(begun: string | undefined): z.infer<typeof Begun> {
  try {
    return Begun.parse(JSON.parse(Buffer.from(begun ?? "", "base64url").toString()));
  } catch (error) {
    throw failed("This sign-in has expired or was started in another browser.", error);
  }
}

function failed(message: string, cause: unknown): AppError {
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
