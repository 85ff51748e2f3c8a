/** Signing in and out, and short-lived tokens for programs. Callers of these routes show a key in the body. */
import { unescape as percentDecoded } from "node:querystring";

import { Type } from "@fastify/type-provider-typebox";
import type { FastifyReply, FastifyRequest } from "fastify";

import type { SingleSignOn } from "../../access/dispatch/single-sign-on.ts";
import { Identity } from "../../access/domain/access-view.ts";
import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { SESSION_MS_MAX } from "../../base/limits.ts";
import { optional } from "../../base/schema.ts";
import type { HttpApp } from "../http/app.ts";
import { factsOf } from "../http/enter.ts";
import { begunOf, setBegun, setSession } from "../http/session-cookie.ts";
import { viewOf } from "../http/view-json.ts";
import { refusals } from "./refusals.ts";
import { closed, routesOf } from "./route.ts";

const TOKEN_MS_DEFAULT = 3_600_000;
/** The limit for the address of the page to which a sign-in returns. It is kept in a cookie, which holds about 4,000 bytes. */
const PAGE_BYTES_MAX = 2_000;

export interface SessionOptions {
  /** Absent: people sign in with API keys only. */
  readonly singleSignOn?: SingleSignOn | undefined;
  /** Address at which browsers reach this server, ending with a slash. @default that of the request */
  readonly publicUrl?: string | undefined;
}

export function sessionRoutes(app: HttpApp, entrance: Entrance, options: SessionOptions): void {
  const enterWith = (request: FastifyRequest, key: string | undefined) => {
    const facts = factsOf(request);
    const from = { ...facts, authorization: key ?? facts.authorization };
    return entrance.enter({ namespace: undefined, from });
  };
  signInRoutes(app, enterWith);
  singleSignOnRoutes(app, entrance, options);
  void app.register(async (scope: HttpApp) => tokenRoute(scope, enterWith));
}

type EnterWith = (
  request: FastifyRequest,
  key: string | undefined,
) => Operations | Promise<Operations>;

function signInRoutes(app: HttpApp, enterWith: EnterWith): void {
  const route = routesOf(app, "access");
  route("POST /session", {
    operationId: "signIn",
    summary: "Signs a browser in with an API key",
    description: "Sets a cookie that lasts 12 hours.",
    body: closed({ apiKey: Type.String() }),
    response: { 200: viewOf(Identity), ...refusals(400, 401) },
    handler: async (request, reply) => {
      const operations = await enterWith(request, request.body.apiKey);
      const identity = await operations.whoAmI();
      setSession(request, reply, await operations.sessionOpen(SESSION_MS_MAX));
      return identity;
    },
  });

  route("DELETE /session", {
    operationId: "signOut",
    summary: "Signs a browser out",
    description: "Invalidates the session.",
    response: { 204: Type.Null(), ...refusals(401) },
    handler: async (request, reply) => {
      // The cookie is deleted first, so that the browser forgets it even if the session has already ended and the next call fails.
      setSession(request, reply, undefined);
      await (await enterWith(request, undefined)).sessionEnd();
    },
  });
}

/** For the dashboard: not part of the API. */
function singleSignOnRoutes(app: HttpApp, entrance: Entrance, options: SessionOptions): void {
  const { singleSignOn, publicUrl } = options;
  const hide = { schema: { hide: true } };
  const addressOf = (request: FastifyRequest, path: string): URL =>
    new URL(path, publicUrl ?? `${request.protocol}://${request.host}/`);

  app.get("/session/ways", hide, async () => ({ hasSingleSignOn: singleSignOn !== undefined }));
  if (singleSignOn === undefined) return;

  /** @param page below `ui/`. Appended as text, so that it cannot name another site. */
  const pageAddress = (request: FastifyRequest, page: string): URL =>
    new URL(`${addressOf(request, "ui/").href}${page}`);
  /** Logs why a sign-in failed, for the operator. A browser then gets the sign-in form again, and a program gets the error. */
  const failure = (reply: FastifyReply, page: string, error: unknown): FastifyReply => {
    if (!(error instanceof AppError)) throw error;
    const { request } = reply;
    request.log.warn({ cause: error.cause ?? error.message }, "single sign-on failed");
    if (request.headers.accept?.includes("text/html") !== true) throw error;
    const form = pageAddress(request, page);
    const isOmitted = error.details["reason"] === "claim_omitted";
    form.searchParams.set("signInError", isOmitted ? "claim_omitted" : error.code);
    return reply.redirect(form.href);
  };

  app.get("/session/begin", hide, async (request, reply) => {
    const callback = addressOf(request, "api/v1/session/callback");
    const asked = new URL(request.url, callback).searchParams.get("page") ?? "";
    const page = Buffer.byteLength(asked) > PAGE_BYTES_MAX ? "" : asked;
    try {
      const { url, begun } = await singleSignOn.begin(callback);
      setBegun(callback, reply, `${begun}.${Buffer.from(page).toString("base64url")}`);
      return await reply.redirect(url.href);
    } catch (error) {
      return failure(reply, page, error);
    }
  });

  app.get("/session/callback", hide, async (request, reply) => {
    const answer = addressOf(request, "api/v1/session/callback");
    answer.search = new URL(request.url, answer).search;
    const [begun, encodedPage = ""] = begunOf(request)?.split(".") ?? [];
    const page = Buffer.from(encodedPage, "base64url").toString();
    try {
      const { identity, refreshToken } = await singleSignOn.end(answer, begun);
      const from = { ...factsOf(request), signedIn: identity };
      const operations = await entrance.enter({ namespace: undefined, from });
      const session = await operations.sessionOpen(SESSION_MS_MAX, refreshToken);
      setSession(request, reply, session, answer.protocol === "https:");
    } catch (error) {
      return failure(reply, page, error);
    }
    return reply.redirect(pageAddress(request, page).href);
  });
}

function tokenRoute(app: HttpApp, enterWith: EnterWith): void {
  // OAuth 2.0 clients send a form. Foreign web pages can send forms too, but this route changes nothing and needs an API key.
  app.addContentTypeParser(
    "application/x-www-form-urlencoded",
    { parseAs: "string" },
    (_request, text, done) => done(null, Object.fromEntries(new URLSearchParams(text.toString()))),
  );
  routesOf(app, "access")("POST /token", {
    operationId: "createToken",
    summary: "Exchanges an API key for a short-lived token",
    description:
      "Client credentials of OAuth 2.0 (RFC 6749, section 4.4), as JSON or as a form. The key is the client_secret, or the " +
      "password of basic authentication. Other parameters are ignored.",
    body: Type.Object({
      grant_type: optional(Type.String({ pattern: "^client_credentials$" })),
      client_id: optional(Type.String({ description: "Any text." })),
      client_secret: optional(Type.String({ description: "The API key." })),
      scope: optional(Type.String({ description: "Ignored." })),
      audience: optional(Type.String({ description: "Ignored." })),
    }),
    response: {
      200: Type.Object({
        access_token: Type.String(),
        token_type: Type.String(),
        expires_in: Type.Integer({ description: "Seconds." }),
      }),
      ...refusals(400, 401, 429),
    },
    handler: async (request) => {
      const secret = request.body.client_secret ?? undefined;
      const password = secret === undefined ? passwordOf(request.headers.authorization) : undefined;
      // Clients of OAuth form-encode the password (RFC 6749 §2.3.1). curl does not, and BATON_ADMIN_KEY may contain `+` or `%`.
      const decoded = password && percentDecoded(password.replaceAll("+", " "));
      const enter = async (key: string | undefined): Promise<Operations> => enterWith(request, key);
      const operations = await enter(secret ?? decoded).catch((error: unknown) => {
        const isUnknown = error instanceof AppError && error.details["reason"] === "unknown";
        if (!isUnknown || decoded === password) throw error;
        return enter(password);
      });
      const { token, durationMs } = await operations.sessionOpen(TOKEN_MS_DEFAULT);
      const expiresIn = Math.floor(durationMs / 1_000);
      return { access_token: token, token_type: "Bearer", expires_in: expiresIn };
    },
  });
}

/** Returns the password of basic authentication. The user name is the client_id, which is ignored. */
function passwordOf(authorization: string | undefined): string | undefined {
  const encoded = /^basic +(\S+)$/i.exec(authorization ?? "")?.[1];
  if (encoded === undefined) return undefined;
  const text = Buffer.from(encoded, "base64").toString();
  return text.slice(text.indexOf(":") + 1);
}
