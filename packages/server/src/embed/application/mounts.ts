/**
 * A mount serves Baton's HTTP API below a path of the application. This file decides which requests the dashboard's mount and the public
 * mount admit, and with whose rights.
 */
import { unescape } from "node:querystring";
import { Readable } from "node:stream";

import { BatonError } from "@baton/sdk";

import { isAmbiguous, publicRouteOf, respelled } from "./mount-paths.ts";
import { forward, problem, type Answer, type Asked, type Upstream } from "./proxy.ts";

const PREFIX = /^(?:\/[\w.~%-]+)+\/?$/;
const READING_METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);

/** @returns undefined for a request that is not its own. @throws what `authorize` throws */
export type Mount<Request> = (request: Request, asked: Asked) => Promise<Answer | undefined>;

/** The whole HTTP API, with the application's rights. @throws BatonError invalid_argument */
export function dashboardMount<Request>(
  upstream: Upstream,
  options: { readonly path: string; readonly authorize: (request: Request) => unknown },
): Mount<Request> {
  if (typeof options?.authorize !== "function" || !PREFIX.test(options.path)) {
    throw new BatonError(
      "invalid_argument",
      'the dashboard needs a path such as "/admin/baton", and a function authorize that says who may use it',
    );
  }
  const prefix = withoutEndSlash(options.path);
  return async (request, asked) => {
    const path = pathBelow(prefix, asked);
    if (path === undefined) return undefined;
    if (isAmbiguous(path)) return ambiguous(prefix, path, asked);
    // Exactly true: a redirect to the login page is truthy too.
    if ((await options.authorize(request)) !== true)
      return problem(403, "permission_denied", "The application does not let you use Baton.");
    if (isForged(asked))
      return problem(403, "origin_not_allowed", "Pages of other origins cannot change anything.");
    if (path === "" || path === "/") return redirect(`${prefix}/ui/${asked.search}`);
    const route = publicRouteOf(asked.method, path);
    // Behind its login, the application can be a step's approver.
    return forward(upstream, asked, {
      prefix,
      path,
      route: route === "approval" ? undefined : route,
    });
  };
}

/** The routes that authenticate each request themselves, without the application's rights. @throws BatonError invalid_argument */
export function publicMount(
  upstream: Upstream,
  options: { readonly path: string; readonly dashboardPath?: string | undefined },
): Mount<unknown> {
  if (!PREFIX.test(options?.path) || !PREFIX.test(options.dashboardPath ?? options.path))
    throw new BatonError(
      "invalid_argument",
      'path and dashboardPath must be paths such as "/baton"',
    );
  // A user who passes `authorize` here would believe that it guards these routes.
  const unknown = Object.keys(options).find((name) => name !== "path" && name !== "dashboardPath");
  if (unknown !== undefined)
    throw new BatonError("invalid_argument", `public routes have no option "${unknown}"`);
  const prefix = withoutEndSlash(options.path);
  const dashboard = withoutEndSlash(options.dashboardPath ?? prefix);
  return async (_request, asked) => {
    const path = pathBelow(prefix, asked);
    if (path === undefined) return undefined;
    if (isAmbiguous(path)) return ambiguous(prefix, path, asked);
    if (dashboard !== prefix && asked.method === "GET" && path.startsWith("/ui/"))
      return redirect(dashboard + path + asked.search);
    const route = publicRouteOf(asked.method, path);
    return route && forward(upstream, asked, { prefix, path, route });
  };
}

function pathBelow(prefix: string, { path, routed }: Asked): string | undefined {
  if (!`${path}/`.startsWith(`${prefix}/`)) return undefined;
  const below = path.slice(prefix.length);
  if (routed === undefined || isAmbiguous(below)) return below;
  // After a rewrite, as by the fallback of a single-page application, the guards have checked another path.
  const served = withoutEndSlash(unescape(below));
  const checked = withoutEndSlash(unescape(routed.path));
  return checked.endsWith(served) || (!routed.isWhole && served.endsWith(checked))
    ? below
    : undefined;
}

/** The application's login is usually a cookie, which browsers also send for pages of other origins. */
function isForged({ method, headers }: Asked): boolean {
  const { origin, host = headers[":authority"], "sec-fetch-site": site } = headers;
  if (READING_METHODS.has(method)) return false;
  if (site !== undefined) return site !== "same-origin";
  return origin !== undefined && String(origin).replace(/^https?:\/\//, "") !== host;
}

function withoutEndSlash(path: string): string {
  return path.replace(/\/$/, "");
}

function redirect(location: string, status = 302): Answer {
  return { status, headers: { location }, body: Readable.from([]) };
}

function ambiguous(prefix: string, path: string, { search }: Asked): Answer {
  const plain = respelled(path);
  if (plain !== undefined) return redirect(prefix + plain + search, 307);
  const detail =
    "The path is ambiguous. Remove dot segments, doubled slashes, backslashes and needless escapes.";
  return problem(400, "invalid_argument", detail);
}
