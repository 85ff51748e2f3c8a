/**
 * Serves Conductor's REST API, so that its clients and workers run against Baton with only another URL. docs/conductor.md lists
 * what is served and what is different on purpose.
 */
import { z } from "zod";

import type { CompatibilitySettings } from "../../../api/compatibility.ts";
import type { HttpApp } from "../../../api/http/app.ts";
import { factsOf } from "../../../api/http/enter.ts";
import { conductorHealth } from "../../../api/http/health.ts";
import { takeJsonOfAnyForm } from "../../../api/http/json-body.ts";
import type { LongRequests } from "../../../api/http/long-requests.ts";
import { answerRouteNotFound } from "../../../api/http/problem.ts";
import type { Entrance } from "../../../app/entrance.ts";
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { exactJson } from "../../../base/json/exact-json.ts";
import {
  CONDUCTOR_PAYLOAD_BYTES_MAX_DEFAULT,
  REQUEST_ENVELOPE_BYTES,
} from "../../../base/limits.ts";
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";
import { parseJson } from "../domain/system-output.ts";
import { WITHOUT_DEFINITION } from "../domain/task-definition.ts";
import { PolledWorkers } from "../polled-workers.ts";
import { adminRoutes } from "./admin.ts";
import { bulkRoutes } from "./bulk.ts";
import { answerConductorError, read } from "./conductor-error.ts";
import { eventRoutes } from "./events.ts";
import { executeRoutes } from "./execute.ts";
import { executionRoutes } from "./executions.ts";
import { metadataRoutes } from "./metadata.ts";
import { queueRoutes } from "./queues.ts";
import { removalRoutes } from "./removal.ts";
import { scheduledWorkflowRoutes } from "./scheduled-workflows.ts";
import { schedulerRoutes } from "./scheduler.ts";
import { searchRoutes } from "./search.ts";
import { schemaRoutes } from "./schema-registry.ts";
import { settingRoutes } from "./settings.ts";
import { signalRoutes } from "./signals.ts";
import { taskSearchRoutes } from "./task-search.ts";
import { taskRoutes } from "./tasks.ts";
import { testRoutes } from "./test-workflow.ts";

export interface ConductorDoorOptions {
  readonly entrance: Entrance;
  readonly version: string;
  readonly longRequests: LongRequests;
  readonly compatSettings?: CompatibilitySettings | undefined;
}

/** Paths below `/api/` that are not Conductor's. */
const OTHER_PATHS = /^\/api\/(v1|jobs|job-status)(\/|\?|$)/;

/** Routes whose body is a text. */
const TEXT_ROUTES = /\/(tasks\/:\w+\/log|(secrets|environment)\/:name)$/;
const MAYBE_QUOTED = "text/x-maybe-quoted";
/** Routes that take the inputs and outputs of executions. */
const PAYLOAD_PATHS = /^\/api\/(workflow|tasks|queue)\b/;

const KeyPair = z.object({ keyId: z.string(), keySecret: z.string() });

/** Its routes begin with `/api`. */
export function conductorDoor(app: HttpApp, options: ConductorDoorOptions): void {
  const { entrance, longRequests, version } = options;
  app.setErrorHandler(answerConductorError);
  takeJsonOfAnyForm(app);
  takeTexts(app);
  const served = new Map<string, RegExp>();
  const payloadBytesMax =
    options.compatSettings?.conductorPayloadBytesMax ?? CONDUCTOR_PAYLOAD_BYTES_MAX_DEFAULT;
  app.addHook("onRoute", (route) => {
    const { method, url } = route;
    // These routes have no schemas. scheduling-reference.ts describes those that the OpenAPI document shows.
    route.schema = { ...route.schema, hide: true };
    if (PAYLOAD_PATHS.test(url)) route.bodyLimit = payloadBytesMax + REQUEST_ENVELOPE_BYTES;
    served.set(`${String(method)} ${url}`, patternOf(url));
  });
  app.setNotFoundHandler((request, reply) => {
    if (OTHER_PATHS.test(request.url)) return answerRouteNotFound(request, reply);
    const [path = ""] = request.url.split("?", 1);
    const message = `${request.method} ${path} is not served.`;
    const isServedOtherwise = [...served.values()].some((pattern) => pattern.test(path));
    // SDKs try another verb after a 405.
    const code = isServedOtherwise ? "method_not_allowed" : "route_not_found";
    return answerConductorError(new AppError(code, message), request, reply);
  });

  app.get("/health", async () => {
    const operations = await entrance.enterAs(LOCAL_ADMINISTRATOR);
    return conductorHealth(await operations.isReady().catch(() => false));
  });
  app.get("/version", async (_request, reply) => reply.type("text/plain").send(version));
  app.post("/token", async (request) => {
    if (await isOpen(entrance)) {
      throw new AppError("route_not_found", "This server needs no token.");
    }
    // The key is the token: it can be revoked, and has the permissions of its roles.
    const { keySecret } = read(KeyPair, request.body);
    await entrance.enter({ namespace: undefined, from: { authorization: keySecret } });
    return { token: keySecret };
  });

  void app.register(async (scope: HttpApp) => {
    scope.decorateRequest("operations");
    scope.addHook("onRequest", async (request) => {
      const from = factsOf(request);
      const namespace = request.headers["baton-namespace"]?.toString();
      request.operations = await ownNamespace(entrance, { namespace, from });
    });
    scope.addHook("preHandler", (request, _reply, done) => {
      request.body = exactJson(request.body, request.bodyText);
      done();
    });
    const workers = new PolledWorkers({ outlivesServer: true, taskDefaults: WITHOUT_DEFINITION });
    metadataRoutes(scope);
    executionRoutes(scope, workers);
    executeRoutes(scope, longRequests);
    testRoutes(scope, longRequests);
    searchRoutes(scope);
    taskSearchRoutes(scope);
    bulkRoutes(scope);
    queueRoutes(scope);
    schedulerRoutes(scope, entrance);
    scheduledWorkflowRoutes(scope, entrance);
    eventRoutes(scope);
    settingRoutes(scope);
    schemaRoutes(scope);
    removalRoutes(scope);
    signalRoutes(scope, longRequests);
    taskRoutes(scope, { longRequests, workers });
    adminRoutes(scope, workers);
  });
}

/** SDKs label the body of these routes as JSON, but only some of them put it in quotes. */
function takeTexts(app: HttpApp): void {
  const asString = { parseAs: "string" } as const;
  app.addContentTypeParser("text/plain", asString, (_request, text, done) => done(null, text));
  app.addContentTypeParser<string>(MAYBE_QUOTED, asString, (_request, text, done) => {
    const value = parseJson(text);
    done(null, typeof value === "string" ? value : text);
  });
  app.addHook("onRequest", async ({ raw, routeOptions }) => {
    if (!TEXT_ROUTES.test(routeOptions.url ?? "")) return;
    const isJson = /json/i.test(raw.headers["content-type"] ?? "");
    raw.headers["content-type"] = isJson ? MAYBE_QUOTED : "text/plain";
  });
}

/** The paths of a route: a parameter is anything up to the next slash. */
function patternOf(url: string): RegExp {
  return new RegExp(`^${url.replaceAll(/:\w+/g, "[^/]+")}/?$`);
}

/** By the operations that a caller has without a namespace: the entrance gives the same ones each time. */
const ownOperations = new WeakMap<Operations, Operations>();

/** Conductor's clients name no namespace: it is that of their key, when the key is for one. */
async function ownNamespace(
  entrance: Entrance,
  request: Parameters<Entrance["enter"]>[0],
): Promise<Operations> {
  const operations = await entrance.enter(request);
  if (request.namespace !== undefined) return operations;
  const known = ownOperations.get(operations);
  if (known !== undefined) return known;
  const { namespaces } = await operations.whoAmI();
  const [only, another] = namespaces ?? [];
  const isOne = only !== undefined && another === undefined;
  const own = isOne ? await entrance.enter({ ...request, namespace: only }) : operations;
  ownOperations.set(operations, own);
  return own;
}

/** Whether callers need not say who they are. */
async function isOpen(entrance: Entrance): Promise<boolean> {
  try {
    await entrance.enter({ namespace: undefined, from: {} });
    return true;
  } catch (error) {
    if (error instanceof AppError && error.code === "unauthenticated") return false;
    throw error;
  }
}
