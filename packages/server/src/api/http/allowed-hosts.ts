/**
 * Refuses requests from foreign web pages. Such a page can make its visitor's browser call a server on the visitor's machine, and by DNS
 * rebinding even read the responses. The browser then sends the page's own host name as `Host` or `Origin`.
 */
import type { FastifyRequest } from "fastify";
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { isLoopback } from "../../config/config.ts";
import { isLivePath } from "../rest/live/cors.ts";

/**
 * Health probes call a pod or a machine by an address that no setting can list. These routes reveal only the health, so any host may call
 * them.
 */
const OPEN_ROUTES = new Set(["/health", "/ready", "/actuator/health"]);
export const READING_METHODS: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);
const SHOWN_CHARACTERS_MAX = 200;

/**
 * Makes the check of a request's `Host`, and of its `Origin` when it may change something.
 *
 * @param allowedHosts names and addresses besides the loopback ones; `*` allows every `Host`, but not every `Origin`
 * @returns a function that throws AppError host_not_allowed, origin_not_allowed
 */
export function createHostCheck(allowedHosts: readonly string[]): (
  request: Pick<FastifyRequest, "headers" | "method"> & {
    readonly routeOptions: { readonly url?: string | undefined };
  },
) => void {
  const names = new Set(allowedHosts.map((name) => name.toLowerCase()));
  const isAllowed = (name: string): boolean => names.has(name) || isLoopback(name);

  return ({ headers, method, routeOptions }) => {
    const { host, origin } = headers;
    if (OPEN_ROUTES.has(routeOptions.url ?? "")) return;
    if (host !== undefined && !names.has("*") && !isAllowed(nameOf(host))) throw badHost(host);
    if (origin === undefined || READING_METHODS.has(method)) return;
    if (isLivePath(routeOptions.url ?? "")) return;
    // With a strict referrer policy, a browser sends the origin "null" even for the server's own pages. This header still identifies them,
    // and a page cannot forge it.
    if (headers["sec-fetch-site"] === "same-origin") return;
    const from = URL.parse(origin)?.host;
    if (from === undefined || from === "" || (from !== host && !isAllowed(nameOf(from)))) {
      throw badOrigin(origin);
    }
  };
}

/** The name or address in a `Host`, without port and brackets. */
function nameOf(host: string): string {
  return host
    .replace(/:\d*$/, "")
    .replace(/^\[(.*)\]$/, "$1")
    .toLowerCase();
}

function badHost(host: string): AppError {
  const name = cutText(nameOf(host), SHOWN_CHARACTERS_MAX);
  return new AppError(
    "host_not_allowed",
    `Host ${JSON.stringify(name)} is not allowed. To use this name for the server, add it to the setting BATON_ALLOWED_HOSTS.`,
    { host: name },
  );
}

function badOrigin(origin: string): AppError {
  const shown = cutText(origin, SHOWN_CHARACTERS_MAX);
  return new AppError(
    "origin_not_allowed",
    `Web pages of the origin ${JSON.stringify(shown)} cannot change anything on this server. ` +
      "To allow them, add their host to the setting BATON_ALLOWED_HOSTS.",
    { origin: shown },
  );
}
