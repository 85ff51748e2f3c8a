/**
 * A reverse proxy that shows a server's HTTP API and dashboard below a path of the application.
 *
 * Most of this file decides which credentials pass. httpxy's `proxyFetch` could replace only the call of `http.request`, and it parses the
 * path as a URL, which resolves dot segments. The server must get exactly the path that the application has allowed.
 */
import http, { type IncomingMessage } from "node:http";
import https, { type RequestOptions } from "node:https";
import { Readable } from "node:stream";

import { SDK, withCredential } from "@baton/sdk/internal";

import { reasonOf } from "../../base/error-reason.ts";
import { FORWARDING_HEADER } from "../../base/forwarding-header.ts";
import { ANONYMOUS_AUTHORIZATION } from "../../base/scope.ts";
import type { PublicRoute } from "./mount-paths.ts";

/**
 * The application's cookies and credentials stay with it. So do the headers of its proxies, for which a separate server without access
 * control would refuse the request. The rest passes, because webhooks have headers of any name.
 */
const WITHHELD = new RegExp(
  `^(?::.*|authorization|cookie|expect|host|origin|proxy-.*|x-api-key|x-authorization|x-forwarded-.*)$|${FORWARDING_HEADER.source}`,
);
const HOP_BY_HOP = /^(?:connection|keep-alive|te|trailer|transfer-encoding|upgrade)$/;
/** Not Basic, which a browser adds for the application's own login. */
const TOKEN = /^(?:bearer +)?\S+$/i;
const CREDENTIAL = /^(?:authorization|x-api-key|x-authorization)$/;
const SERVER_PATH = /^\/(?:api|docs|ui)(?:[/?]|$)/;

/** Where the server's HTTP API is. `path` is put before the paths of requests. */
export type Upstream = () => Promise<
  RequestOptions & { readonly credential: string | undefined; readonly gateway?: HeaderValues }
>;

type HeaderValues = Readonly<Record<string, string>>;
type Headers = Readonly<Record<string, string | string[] | undefined>>;

export interface Asked {
  readonly method: string;
  /** As it was sent. */
  readonly path: string;
  /** Empty, or with its question mark. */
  readonly search: string;
  /** What the application's router has made of the path. Some routers tell only its end. */
  readonly routed?: { readonly path: string; readonly isWhole: boolean };
  readonly headers: Headers;
  readonly body: Readable;
  /** Aborted when the caller is gone. */
  readonly signal: AbortSignal;
}

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Readable;
}

interface Destination {
  readonly prefix: string;
  /** Below the prefix. */
  readonly path: string;
  /** Absent: the request gets the application's rights. */
  readonly route: PublicRoute | undefined;
}

/** Sends the request once, and streams both bodies. Never rejects. */
export async function forward(upstream: Upstream, asked: Asked, to: Destination): Promise<Answer> {
  const answer = asked.body.readableDidRead
    ? problem(500, "internal", "Mount Baton before the application's body parser.")
    : await send(upstream, asked, to).catch((error: unknown) => {
        // The reason names sockets and hosts, so visitors of public routes do not get it.
        const reason = to.route === undefined ? `: ${reasonOf(error)}` : ".";
        return problem(503, "unavailable", `Baton's server cannot be reached${reason}`);
      });
  if (to.route !== "live") return answer;
  // A page of another origin must be able to read the proxy's own errors too.
  return { ...answer, headers: { "access-control-allow-origin": "*", ...answer.headers } };
}

/** A visitor of a public route must never be identified by the gateway's credentials, which are the application's. */
function visitorHeaders(
  route: PublicRoute,
  { authorization }: Headers,
  gateway: HeaderValues,
): HeaderValues {
  const others = Object.fromEntries(
    Object.entries(gateway).filter(([name]) => !CREDENTIAL.test(name)),
  );
  if (route !== "live") return { ...others, authorization: ANONYMOUS_AUTHORIZATION };
  const hasToken = typeof authorization === "string" && TOKEN.test(authorization);
  return hasToken ? { ...others, authorization } : others;
}

async function send(
  upstream: Upstream,
  { method, search, headers, body, signal }: Asked,
  { prefix, path, route }: Destination,
): Promise<Answer> {
  const { credential, gateway = {}, ...target } = await upstream();
  const identity =
    route === undefined
      ? withCredential(gateway, credential || undefined)
      : visitorHeaders(route, headers, gateway);
  const request = (target.protocol === "https:" ? https : http).request({
    ...target,
    path: (target.path ?? "").replace(/\/$/, "") + path + search,
    method,
    signal,
    headers: {
      "user-agent": SDK,
      ...without(WITHHELD, headers),
      // Node sends the body of a GET or DELETE without framing unless it is told to.
      ...(headers["content-length"] === undefined &&
        (await hasContent(body)) && { "transfer-encoding": "chunked" }),
      ...identity,
      "x-forwarded-prefix": prefix,
    },
  });
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request.once("response", resolve).on("error", reject);
    body.on("error", (error) => request.destroy(error)).pipe(request);
  });
  const answered = without(/^set-cookie$/, response.headers);
  // A separate server adds the prefix only for proxies that it trusts.
  for (const name of ["location", "link"]) {
    const [, start, value = ""] = /^(<?)(.*)/.exec(answered[name] ?? "") ?? [];
    const hasPrefix = value.startsWith(prefix) && SERVER_PATH.test(value.slice(prefix.length));
    if (SERVER_PATH.test(value) && !hasPrefix) answered[name] = `${start}${prefix}${value}`;
  }
  // The application's compression would hold events back.
  if (answered["content-type"]?.startsWith("text/event-stream"))
    answered["cache-control"] = "no-store, no-transform";
  return { status: response.statusCode ?? 502, headers: answered, body: response };
}

function hasContent(body: Readable): Promise<boolean> {
  return new Promise((resolve, reject) => {
    if (body.readableEnded) resolve(false);
    body.once("end", () => resolve(false)).once("error", reject);
    body.once("data", (chunk) => {
      body.pause().unshift(chunk);
      resolve(true);
    });
  });
}

function without(names: RegExp, headers: Headers): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers)
      .filter(([name, value]) => value !== undefined && !names.test(name) && !HOP_BY_HOP.test(name))
      .map(([name, value]) => [name, String(value)]),
  );
}

/** In the form of the server's own errors, which the dashboard shows. */
export function problem(status: number, code: string, detail: string): Answer {
  return {
    status,
    headers: { "content-type": "application/problem+json", "cache-control": "no-store" },
    body: Readable.from([Buffer.from(JSON.stringify({ status, code, detail }))]),
  };
}
