/** A reverse proxy that shows a server's HTTP API and dashboard below a path of the application. */
import http, { type IncomingMessage } from "node:http";
import https, { type RequestOptions } from "node:https";
import { Readable } from "node:stream";

import { BatonError } from "@baton/sdk";

import { reasonOf } from "../../base/error-reason.ts";

const PATH = /^(?:\/[\w.~%-]+)+\/?$/;
/** The application's cookies and credentials stay with it. The rest passes, because webhooks have headers of any name. */
const WITHHELD =
  /^(?::.*|authorization|cookie|expect|forwarded|host|origin|proxy-.*|x-api-key|x-authorization|x-forwarded-.*)$/;
const HOP_BY_HOP = /^(?:connection|keep-alive|te|trailer|transfer-encoding|upgrade)$/;
const READING_METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

/** Where the server's HTTP API is. `path` is put before the paths of requests. */
export type Upstream = () => Promise<RequestOptions & { readonly credential: string | undefined }>;

type Headers = Readonly<Record<string, string | string[] | undefined>>;

export interface Asked {
  readonly method: string;
  readonly url: URL;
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

export interface Mount<Request> {
  readonly path: string;
  readonly authorize: (request: Request) => unknown;
}

/** @returns undefined for a request outside the path. @throws what `authorize` throws */
type Proxy<Request> = (request: Request, asked: Asked) => Promise<Answer | undefined>;

/** @throws BatonError invalid_argument */
export function dashboardProxy<Request>(upstream: Upstream, mount: Mount<Request>): Proxy<Request> {
  if (typeof mount?.authorize !== "function" || !PATH.test(mount.path)) {
    throw new BatonError(
      "invalid_argument",
      'the dashboard needs a path such as "/admin/baton", and a function authorize that says who may use it',
    );
  }
  const prefix = mount.path.replace(/\/$/, "");
  return async (request, asked) => {
    const { pathname, search } = asked.url;
    if (!`${pathname}/`.startsWith(`${prefix}/`)) return undefined;
    // Exactly true: a redirect to the login page is truthy too.
    if ((await mount.authorize(request)) !== true)
      return problem(403, "permission_denied", "The application does not let you use Baton.");
    if (isForged(asked))
      return problem(403, "origin_not_allowed", "Pages of other origins cannot change anything.");
    if (asked.body.readableDidRead)
      return problem(500, "internal", "Mount the dashboard before the application's body parser.");
    const path = pathname.slice(prefix.length);
    if (path === "" || path === "/")
      return { status: 302, headers: { location: `${prefix}/ui/` }, body: Readable.from([]) };
    return forward(upstream, asked, prefix, path + search).catch((error: unknown) =>
      problem(503, "unavailable", `Baton's server cannot be reached: ${reasonOf(error)}`),
    );
  };
}

/** The application's login is usually a cookie, which browsers also send for pages of other origins. */
function isForged({ method, headers }: Asked): boolean {
  const { origin, host = headers[":authority"], "sec-fetch-site": site } = headers;
  if (READING_METHODS.has(method)) return false;
  if (site !== undefined) return site !== "same-origin";
  return origin !== undefined && String(origin).replace(/^https?:\/\//, "") !== host;
}

async function forward(
  upstream: Upstream,
  { method, headers, body, signal }: Asked,
  prefix: string,
  path: string,
): Promise<Answer> {
  const { credential, ...target } = await upstream();
  const request = (target.protocol === "https:" ? https : http).request({
    ...target,
    path: (target.path ?? "").replace(/\/$/, "") + path,
    method,
    signal,
    headers: {
      ...without(WITHHELD, headers),
      // Node sends the body of a GET or DELETE without framing unless it is told to.
      ...(headers["content-length"] === undefined &&
        (await hasContent(body)) && { "transfer-encoding": "chunked" }),
      ...(credential !== undefined && { authorization: `Bearer ${credential}` }),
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
    const value = answered[name];
    if (value?.includes(`${prefix}/api/`) === false)
      answered[name] = value.replace(/^(<?)\/api\//, `$1${prefix}/api/`);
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
