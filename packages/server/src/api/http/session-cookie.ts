/**
 * The cookie that keeps a user signed in to the dashboard. Browsers send cookies by themselves, so pages of other sites
 * could use them: `SameSite=Strict` prevents that, and a request that changes something must also say where it comes from.
 */
import type { FastifyReply, FastifyRequest } from "fastify";

import { AppError } from "../../base/errors.ts";
import { READING_METHODS } from "./allowed-hosts.ts";

const COOKIE = /(?:^|;\s*)baton_session=([^;\s]+)/;

/**
 * Returns the token in the session cookie. A request that may change something must name its origin.
 *
 * @throws AppError origin_not_allowed
 */
export function sessionOf({ headers, method }: FastifyRequest): string | undefined {
  const session = COOKIE.exec(headers.cookie ?? "")?.[1];
  if (session === undefined || READING_METHODS.has(method)) return session;
  // Whether the origin is allowed was checked before: see allowed-hosts.ts.
  if (headers.origin !== undefined || headers["sec-fetch-site"] === "same-origin") return session;
  throw new AppError(
    "origin_not_allowed",
    "A request with a session cookie must have the header Origin. Programs should send: Authorization: Bearer …",
  );
}

/** Sets the session cookie. @param session absent: deletes the cookie */
export function setSession(
  request: FastifyRequest,
  reply: FastifyReply,
  session: { readonly token: string; readonly durationMs: number } | undefined,
  // Behind a proxy that ends TLS, only the browser knows the scheme.
  isSecure = request.protocol === "https" || request.headers.origin?.startsWith("https:"),
): void {
  const seconds = Math.floor((session?.durationMs ?? 0) / 1_000);
  void reply.header(
    "set-cookie",
    `baton_session=${session?.token ?? ""}; Path=/; Max-Age=${seconds}; HttpOnly; SameSite=Strict` +
      (isSecure === true ? "; Secure" : ""),
  );
}

const BEGUN = /(?:^|;\s*)baton_sign_in=([^;\s]+)/;

/**
 * Sets the cookie that holds the state of a sign-in while the user is at the OpenID provider. It is `SameSite=Lax`, because the browser
 * returns from another site, and would not send a strict cookie.
 */
export function setBegun(callback: URL, reply: FastifyReply, begun: string): void {
  void reply.header(
    "set-cookie",
    `baton_sign_in=${begun}; Path=${callback.pathname}; Max-Age=600; HttpOnly; SameSite=Lax` +
      (callback.protocol === "https:" ? "; Secure" : ""),
  );
}

export function begunOf({ headers }: FastifyRequest): string | undefined {
  return BEGUN.exec(headers.cookie ?? "")?.[1];
}
