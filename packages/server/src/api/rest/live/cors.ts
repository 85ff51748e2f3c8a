/** CORS, for the routes of run tokens alone. They take no cookie, so every origin may call them. */
import type { FastifyReply, FastifyRequest } from "fastify";

const CORS_HEADERS = {
  "access-control-allow-origin": "*",
  "access-control-expose-headers": "retry-after, x-request-id, baton-run-id",
  "cross-origin-resource-policy": "cross-origin",
};
const PREFLIGHT_HEADERS = {
  "access-control-allow-methods": "GET, POST",
  // The wildcard allows the headers that tracing libraries add. It does not cover `authorization`, which must be named.
  "access-control-allow-headers": "authorization, content-type, last-event-id, baton-request-id, *",
  "access-control-max-age": "7200",
};

export function isLivePath(path: string): boolean {
  return path.startsWith("/api/v1/live/");
}

export function corsHeadersFor(path: string): Readonly<Record<string, string>> {
  return isLivePath(path) ? CORS_HEADERS : {};
}

/** Call it before any check, so that a page can read the refusal. @returns whether it has answered a preflight */
export function allowOrigins(request: FastifyRequest, reply: FastifyReply): boolean {
  if (!isLivePath(request.url) || !isLivePath(request.routeOptions.url ?? request.url))
    return false;
  void reply.headers(CORS_HEADERS);
  if (request.method !== "OPTIONS") return false;
  void reply.code(204).headers(PREFLIGHT_HEADERS).send();
  return true;
}
