/** Admits the holders of run tokens, and no other callers. */
import type { FastifyRequest } from "fastify";

import type { Entrance } from "../../../app/entrance.ts";
import type { OperationName } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { show } from "../../../base/names.ts";
import type { Caller } from "../../../base/scope.ts";
import {
  grants,
  permissionsFor,
  scopeOf,
  tokenExpired,
  type GrantKind,
  type RunGrant,
} from "../../../workflows/runs/domain/run-token.ts";
import type { HttpApp } from "../../http/app.ts";
import { memberOf } from "../../http/json-body.ts";
import { grantedBytes } from "../../values/body-payloads.ts";

interface Holder extends RunGrant {
  /** Aborts when the token expires, when the API key that created it is no longer valid, or when roles change. */
  readonly ended: AbortSignal;
}

const UNVERIFIED: Caller = { name: "run token", permissions: new Set() };
/** The open requests of one token on one server. Without this limit, a single visitor could take all event streams. */
const OPEN_REQUESTS_MAX = 100;

const holders = new WeakMap<object, Holder>();

/** Checks the run token of each request to a route of `app`, before the body is read. */
export function admitHolders(app: HttpApp, entrance: Entrance): void {
  const open = new Map<string, Set<object>>();
  app.decorateRequest("operations");
  app.addHook("onRequest", async (request, reply) => {
    const token = tokenOf(request);
    const operations = await entrance.enterAs(UNVERIFIED);
    const { creatorEnded, ...grant } = await operations.runTokenOpen(token);
    const requests = open.get(token) ?? new Set<object>();
    if (requests.size >= OPEN_REQUESTS_MAX) {
      const message = `A token can have at most ${OPEN_REQUESTS_MAX} open requests. Create one for each visitor.`;
      throw new AppError("resource_exhausted", message);
    }
    open.set(token, requests.add(request));
    const ending = new AbortController();
    const leftMs = Math.max(grant.expiresAtMs - Date.now(), 0);
    const timer = setTimeout(() => ending.abort(tokenExpired()), leftMs).unref();
    const ended = creatorEnded ? AbortSignal.any([ending.signal, creatorEnded]) : ending.signal;
    const release = (): void => {
      clearTimeout(timer);
      requests.delete(request);
      if (requests.size === 0) open.delete(token);
    };
    // If the client has disconnected while the token was checked, no further close event will come.
    if (reply.raw.destroyed) release();
    else reply.raw.once("close", release);
    // The holder of a token must not send references. With this header, its payload could refer to the stored values of other runs.
    delete request.raw.headers["baton-values"];
    const { namespace, subject } = grant;
    const as: Caller = {
      name: subject === undefined ? "run token" : `run token of ${show(subject)}`,
      permissions: new Set(permissionsFor(grant)),
      namespaces: new Set([namespace]),
      ended,
    };
    request.claimant = `\nrun ${scopeOf(grant)}`;
    grantedBytes.set(request, grant.messageBytesMax ?? 0);
    holders.set(request, { ...grant, ended });
    request.operations = await entrance.enter({ namespace, as, from: { address: request.ip } });
  });
}

/** What each operation of these routes needs of a token. */
const KINDS = {
  streamRead: "streams",
  messageSend: "messages",
  messageAsk: "messages",
  stateGet: "state",
} as const satisfies Partial<Record<OperationName, GrantKind>>;

/**
 * Checks that the token allows an operation. Routes can learn their run only here, so none skips the check.
 *
 * @throws AppError permission_denied
 */
export function holderOf(
  request: Pick<FastifyRequest, "operations">,
  operation: keyof typeof KINDS,
  name: string,
): Holder {
  const holder = holders.get(request);
  const kind = KINDS[operation];
  if (holder !== undefined && grants(holder, kind, name)) return holder;
  request.operations.noteDenied(operation, `${holder && scopeOf(holder)} ${show(name)}`);
  const message = `The token does not grant the name ${show(name)}. Add it to ${kind} when you create the token.`;
  throw new AppError("permission_denied", message);
}

function tokenOf({ headers, method, query }: FastifyRequest): string {
  const token = headers.authorization ?? (method === "GET" ? memberOf(query, "token") : undefined);
  return typeof token === "string" ? token.replace(/^bearer +/i, "") : "";
}
