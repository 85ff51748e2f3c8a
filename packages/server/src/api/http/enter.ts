/** Binds each request to the namespace that it names. */
import type { FastifyRequest } from "fastify";
import type { ConnectionFacts } from "../../access/dispatch/identities.ts";
import type { Entrance } from "../../app/entrance.ts";
import type { Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import { requireSupportedSdk } from "../../base/sdk-release.ts";
import { credentialHeaderOf } from "../credential-header.ts";
import { forwardingSignOf } from "../direct-entrance.ts";
import type { HttpApp } from "./app.ts";
import { sessionOf } from "./session-cookie.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** The operations of the authenticated caller, in the namespace that the request names. */
    operations: Operations;
  }
}

/** Authenticates each request to a route of `app`, and sets `request.operations`. */
export function enterNamespaces(app: HttpApp, entrance: Entrance): void {
  app.decorateRequest("operations");
  app.addHook("onRequest", async (request) => {
    requireSupportedSdk(request.headers["user-agent"]);
    const from = factsOf(request);
    request.operations = await entrance.enter({ namespace: takeNamespace(request), from });
  });
}

/** Programs that cannot set `authorization` use `x-api-key`; Conductor's clients use `x-authorization`. */
export function factsOf(request: FastifyRequest): ConnectionFacts {
  const { headers, ip, socket } = request;
  const authorization =
    credentialHeaderOf(headers.authorization, headers["x-api-key"]?.toString()) ??
    headers["x-authorization"];
  return {
    authorization: authorization?.toString() ?? sessionOf(request),
    address: ip,
    peer: `${socket.remoteAddress}:${socket.remotePort}`,
    forwardedFor: headers["x-forwarded-for"]?.toString(),
    forwardingSign: () => forwardingSignOf(headers, headers.host),
    isBrowsing: authorization === undefined && request.method === "GET",
  };
}

/**
 * Reads the namespace from the header, or from the query for callers that cannot send headers, such as EventSource. The parameter is
 * removed from the query, because the route's schema does not know it.
 *
 * @throws AppError invalid_argument when both are there and differ
 */
function takeNamespace(request: FastifyRequest): string | undefined {
  const header = request.headers["baton-namespace"]?.toString();
  const { query } = request;
  if (typeof query !== "object" || query === null || !("namespace" in query)) return header;
  const { namespace, ...rest } = query;
  request.query = rest;
  if (typeof namespace === "string" && (header ?? namespace) === namespace) return namespace;
  throw new AppError(
    "invalid_argument",
    "namespace must be given once, got several in the query, or another one in the header Baton-Namespace",
    { field: "namespace" },
  );
}
