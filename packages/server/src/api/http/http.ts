/** The HTTP server: public pages, the native API and the compatibility APIs in their scopes. */
import { randomUUID } from "node:crypto";
import type { IncomingMessage, Server } from "node:http";
import { setImmediate as nextTurn } from "node:timers/promises";
import { TUNNEL_PATH } from "@baton/sdk/internal";
import type { TypeBoxTypeProvider } from "@fastify/type-provider-typebox";
import fastify, { type FastifyBaseLogger, type FastifyInstance, LogController } from "fastify";

import type { Entrance } from "../../app/entrance.ts";
import {
  EVENT_STREAM_HEARTBEAT_MS,
  EVENT_STREAM_STALL_MS_MAX,
  HTTP_CLOSE_MS_MAX,
  PAYLOAD_BYTES_MAX_DEFAULT,
  REQUEST_ENVELOPE_BYTES,
  WATCHERS_PER_SERVER_MAX,
} from "../../base/limits.ts";
import type { CallTally } from "../call-tally.ts";
import type { CompatibilityApis, CompatibilitySettings } from "../compatibility.ts";
import { PROCESS_BUDGET, type MemoryBudget } from "../../base/memory/memory-budget.ts";
import { accessRoutes } from "../rest/access.ts";
import { approvalRoutes } from "../rest/approvals.ts";
import { auditRoutes } from "../rest/audit.ts";
import { channelRoutes } from "../rest/channels.ts";
import { explainRoutes } from "../rest/explain.ts";
import { holdRoutes } from "../rest/holds.ts";
import { bulkChangeRoutes } from "../rest/jobs/bulk-changes.ts";
import { errorRoutes } from "../rest/jobs/errors.ts";
import { jobChangeRoutes } from "../rest/jobs/job-change.ts";
import { workHealthRoutes } from "../rest/work-health.ts";
import { jobCountRoutes } from "../rest/jobs/job-counts.ts";
import { jobEventRoutes } from "../rest/jobs/job-events.ts";
import { submitRoutes } from "../rest/jobs/job-submit.ts";
import { jobRoutes } from "../rest/jobs/jobs.ts";
import { allowOrigins, corsHeadersFor } from "../rest/live/cors.ts";
import { liveRoutes } from "../rest/live/live-routes.ts";
import { tokenRoutes } from "../rest/live/token-routes.ts";
import { deploymentRoutes } from "../rest/deployments/deployments.ts";
import { limitRoutes } from "../rest/limits.ts";
import { namespaceRoutes } from "../rest/namespaces.ts";
import { queueRoutes } from "../rest/queues.ts";
import { runListRoutes } from "../rest/run-lists.ts";
import { messageRoutes } from "../rest/messages.ts";
import { runRoutes } from "../rest/runs.ts";
import { calendarRoutes, scheduleRoutes } from "../rest/schedules/schedules.ts";
import { searchRoutes } from "../rest/search.ts";
import { secretRoutes } from "../rest/secrets.ts";
import { sessionRoutes, type SessionOptions } from "../rest/sessions.ts";
import { settingsRoutes, type SettingsOptions } from "../rest/settings.ts";
import { SHARED_SCHEMAS } from "../rest/shared-schemas.ts";
import { summaryRoutes } from "../rest/summary.ts";
import { taskRoutes } from "../rest/tasks.ts";
import { undeliveredRoutes } from "../rest/undelivered.ts";
import { streamRoutes } from "../streams/stream-routes.ts";
import { valueRoutes } from "../rest/values.ts";
import { webhookRoutes } from "../rest/webhooks.ts";
import { appEventRoutes } from "../rest/app-events/app-events.ts";
import { workerRoutes } from "../rest/workers.ts";
import { workflowRoutes } from "../rest/workflows.ts";
import type { ServerTls } from "../server-tls.ts";
import type { TrustedProxies } from "../trusted-proxies.ts";
import { createHostCheck } from "./allowed-hosts.ts";
import type { HttpApp } from "./app.ts";
import { approvalPage } from "./approval-page.ts";
import { answerBrokenRequest, checkHost } from "./broken-request.ts";
import { dashboard } from "./dashboard.ts";
import { enterNamespaces } from "./enter.ts";
import { restoreForwardedPrefix } from "./forwarded-prefix.ts";
import { frontPage } from "./front-page.ts";
import { healthDoor } from "./health.ts";
import { inlineValues } from "../values/inline-values.ts";
import { acceptJson } from "./json-body.ts";
import { LongRequests } from "./long-requests.ts";
import { manual } from "./manual.ts";
import { createNodeServer } from "./node-server.ts";
import { serveOpenApi } from "./openapi.ts";
import { answerError, answerRouteNotFound, pathOf } from "./problem.ts";
import { checkQueryText } from "./query-text.ts";
import { refuseFirst } from "./refuse-first.ts";
import { Repeats } from "./repeats.ts";
import { chargeRequests } from "./request-memory.ts";
import type { RouteOptions } from "./routes.ts";
import { validatorCompiler } from "./shape.ts";
import { serializerCompiler } from "./view-json.ts";
import { webhookReceiver } from "./webhook-receiver.ts";

export interface HttpAppOptions extends SessionOptions, SettingsOptions {
  readonly entrance: Entrance;
  /** While it returns true, requests are served but `/ready` fails. */
  readonly isStarting?: (() => boolean) | undefined;
  /** @default none */
  readonly compat?: CompatibilityApis | undefined;
  readonly compatSettings?: CompatibilitySettings | undefined;
  /** Returns the id of this server, as in `operations.serverList()`. @default an id that matches no server */
  readonly serverId?: (() => string) | undefined;
  /** Where calls are counted. @default nowhere */
  readonly calls?: CallTally | undefined;
  /** Absent: connections are not encrypted. */
  readonly tls?: ServerTls | undefined;
  /** A server that is listening already, and passes its requests to `routing` of the app. @default a new one */
  readonly server?: Server | undefined;
  /** Absent: nothing is logged. Requests are logged at debug, failures of the server at error. */
  readonly logger?: FastifyBaseLogger | undefined;
  /** Names that the server answers to besides the loopback ones. @default none */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Absent: no forwarded header is believed. */
  readonly proxies?: TrustedProxies | undefined;
  /** The limit for concurrent event streams and waits for results. @default WATCHERS_PER_SERVER_MAX */
  readonly longRequestsMax?: number | undefined;
  /** @default PROCESS_BUDGET */
  readonly memory?: MemoryBudget | undefined;
  /** @default EVENT_STREAM_HEARTBEAT_MS */
  readonly heartbeatMs?: number | undefined;
  /** @default EVENT_STREAM_STALL_MS_MAX */
  readonly stallMsMax?: number | undefined;
  /** Time limit for a request to arrive completely. @default REQUEST_RECEIVE_MS_MAX */
  readonly receiveMsMax?: number | undefined;
  /** How long a closing server waits for running requests. @default HTTP_CLOSE_MS_MAX */
  readonly closeMsMax?: number | undefined;
}

/**
 * The router's limit for a percent-encoded name or id in a path. It is above every valid length, so that a name which is too long gets the
 * operation's error message instead of a routing error.
 */
const PATH_PARAMETER_CHARACTERS_MAX = 4_096;
const REQUEST_ID = /^[\w.:-]{1,128}$/;
const NO_UPGRADE =
  "A proxy has removed the headers Upgrade and Connection. Let it pass WebSockets over HTTP/1.1.";
const SECURITY_HEADERS = {
  "cache-control": "no-store",
  "content-security-policy": "default-src 'none'; frame-ancestors 'none'",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
} as const;

/**
 * Makes the HTTP server; `listen` starts it. `close` ends event streams and waits at once, lets other
 * requests finish for a while, and refuses new connections.
 */
export function createHttpApp(options: HttpAppOptions): FastifyInstance {
  const { logger, compat, receiveMsMax } = options;
  const { payloadBytesMax = PAYLOAD_BYTES_MAX_DEFAULT, valueBytesMax = 0 } = options;
  const app = fastify({
    ...(logger === undefined ? { logger: false } : { loggerInstance: logger }),
    logController: new LogController({
      disableRequestLogging: true,
      requestIdLogLabel: "requestId",
    }),
    bodyLimit: payloadBytesMax + REQUEST_ENVELOPE_BYTES,
    serverFactory: (handler) =>
      options.server ?? createNodeServer(handler, options.tls, receiveMsMax),
    exposeHeadRoutes: false,
    // On a busy machine, adding the routes can take longer than the default timeout, which would fail the start.
    pluginTimeout: 0,
    return503OnClosing: false,
    genReqId: requestIdOf,
    routerOptions: { maxParamLength: PATH_PARAMETER_CHARACTERS_MAX },
    frameworkErrors: (error, request, reply) => {
      void reply.headers(SECURITY_HEADERS).header("x-request-id", request.id);
      answerError(error, request, reply.headers(corsHeadersFor(request.url)));
    },
    clientErrorHandler: answerBrokenRequest,
  }).withTypeProvider<TypeBoxTypeProvider>();

  app.setValidatorCompiler(validatorCompiler);
  app.setSerializerCompiler(serializerCompiler);
  app.setErrorHandler(answerError);
  app.setNotFoundHandler(answerRouteNotFound);
  app.decorateRequest("bodyText", "");
  app.decorateRequest("payloads");
  // A job's input is nested one level deep in the request body.
  acceptJson(app, 1);
  for (const schema of [...SHARED_SCHEMAS, ...(compat?.schemas ?? [])]) app.addSchema(schema);
  const checkAllowed = createHostCheck(options.allowedHosts ?? []);
  app.addHook("onRequest", async (request, reply) => {
    void reply.headers(SECURITY_HEADERS).header("x-request-id", request.id);
    if (allowOrigins(request, reply)) return reply;
    if (request.url === TUNNEL_PATH)
      return reply.code(426).header("baton-refusal", NO_UPGRADE).send(NO_UPGRADE);
    checkHost(request);
    checkAllowed(request);
    checkQueryText(request.url);
    return undefined;
  });
  if (options.proxies !== undefined) restoreForwardedPrefix(app, options.proxies);
  // Node refuses a request with an unknown `Expect` header, with an empty response. Such a request is served like any other instead.
  app.server.on("checkExpectation", (request, response) =>
    app.server.emit("request", request, response),
  );
  app.addHook("onResponse", async (request, reply) => {
    const { method } = request;
    const pattern = request.routeOptions.url ?? "unknown";
    // The log must not have credentials. A query can contain a key, and the path of an approval link is a credential itself.
    const path = pattern.includes(":token") ? pattern : pathOf(request.url);
    const durationMs = Math.round(reply.elapsedTime);
    const status = reply.statusCode < 400 ? "OK" : String(reply.statusCode);
    const route = `${method} ${pattern}`;
    options.calls?.count(route, status, reply.elapsedTime);
    request.log.debug({ method, path, status: reply.statusCode, durationMs }, "request");
  });

  const longRequests = new LongRequests(options.longRequestsMax ?? WATCHERS_PER_SERVER_MAX);
  app.addHook("preClose", async () => {
    longRequests.abortAll();
    // Node closes only the idle connections. Without this, a busy connection would stay open after its response and delay the shutdown.
    app.server.keepAliveTimeout = 1;
    app.server.keepAliveTimeoutBuffer = 0;
    // A request whose body never arrives must not block the shutdown for ever.
    const closeMsMax = options.closeMsMax ?? HTTP_CLOSE_MS_MAX;
    setTimeout(() => app.server.closeAllConnections(), closeMsMax).unref();
  });
  const repeats = new Repeats(app, longRequests);
  inlineValues(app);
  chargeRequests(app, options.memory ?? PROCESS_BUDGET, { payloadBytesMax, valueBytesMax });
  serveOpenApi(app, options.version, compat?.reference);
  addPart(app, (scope) => frontPage(scope, options.version));
  addPart(app, (scope) => healthDoor(scope, options.entrance, options.isStarting));
  addPart(app, dashboard);
  addPart(app, (scope) => manual(scope, options.proxies));
  addPart(app, (scope) => approvalPage(scope, options.entrance));
  addPart(app, (scope) => webhookReceiver(scope, options.entrance));
  addPart(app, (scope) => compat?.ownRoutes(scope, { ...options, longRequests }), "/api");
  addPart(app, (scope) => sessionRoutes(scope, options.entrance, options), "/api/v1");
  const routeOptions = {
    longRequests,
    heartbeatMs: options.heartbeatMs ?? EVENT_STREAM_HEARTBEAT_MS,
    stallMsMax: options.stallMsMax ?? EVENT_STREAM_STALL_MS_MAX,
  };
  addPart(app, (scope) => liveRoutes(scope, options.entrance, repeats, routeOptions), "/api/v1");
  addPart(app, (scope) => {
    enterNamespaces(scope, options.entrance);
    const native = (api: HttpApp): void => {
      refuseFirst(api);
      repeats.cover(api);
      nativeApi(api, routeOptions);
      settingsRoutes(api, options);
    };
    addPart(scope, native, "/api/v1");
    addPart(scope, (part) => compat?.routes(part, options.serverId ?? (() => "")));
  });
  return app;
}

/**
 * Adds a group of routes in its own turn of the event loop. Adding all routes at once takes a second of CPU time. On a busy machine, the
 * server could not renew its lease meanwhile, and would be declared dead.
 */
function addPart(app: HttpApp, add: (scope: HttpApp) => void, prefix = ""): void {
  void app.register(
    async (scope: HttpApp) => {
      await nextTurn();
      add(scope);
    },
    { prefix },
  );
}

function nativeApi(app: HttpApp, options: RouteOptions): void {
  submitRoutes(app);
  jobRoutes(app, options);
  jobCountRoutes(app);
  workHealthRoutes(app);
  jobChangeRoutes(app);
  jobEventRoutes(app, options);
  queueRoutes(app);
  summaryRoutes(app, options);
  taskRoutes(app);
  scheduleRoutes(app);
  workflowRoutes(app);
  runRoutes(app, options);
  messageRoutes(app, options);
  calendarRoutes(app);
  channelRoutes(app);
  webhookRoutes(app);
  appEventRoutes(app);
  streamRoutes(app, options);
  workerRoutes(app);
  undeliveredRoutes(app);
  namespaceRoutes(app);
  accessRoutes(app);
  tokenRoutes(app);
  auditRoutes(app);
  deploymentRoutes(app);
  limitRoutes(app);
  bulkChangeRoutes(app);
  explainRoutes(app);
  holdRoutes(app);
  secretRoutes(app);
  valueRoutes(app);
  searchRoutes(app);
  errorRoutes(app);
  runListRoutes(app);
  approvalRoutes(app);
}

/** Uses the caller's `X-Request-Id` if it is short and has only safe characters, so that the logs of both sides can be joined. */
function requestIdOf(request: IncomingMessage): string {
  const given = request.headers["x-request-id"];
  return typeof given === "string" && REQUEST_ID.test(given) ? given : randomUUID();
}
