/** The OpenAPI document, a page to read it with, and a page of all error codes. Works without a network. */
import { status as Rpc } from "@grpc/grpc-js";
import swagger from "@fastify/swagger";
import swaggerUi from "@fastify/swagger-ui";
import { ERRORS } from "../../base/errors.ts";
import type { ApiReference } from "../compatibility.ts";
import type { HttpApp } from "./app.ts";

/** Allows only the page's own scripts and styles. Inline styles are allowed because Swagger UI sets style attributes. */
const PAGE_POLICY =
  "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; " +
  "base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

const LOGO =
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 120 40"><text x="4" y="30" fill="#fff" ' +
  'font-family="system-ui,sans-serif" font-size="28" font-weight="700">Baton</text></svg>';

/**
 * Gathers the schemas of all routes that are registered after it and serves them.
 *
 * @param others describes routes that have no schemas, and do not follow Baton's conventions
 */
export function serveOpenApi(app: HttpApp, version: string, others?: () => ApiReference): void {
  void app.register(swagger, {
    openapi: {
      openapi: "3.1.0",
      info: {
        title: "Baton",
        version,
        description:
          "Submit, inspect, manage and watch jobs. Times are RFC 3339, durations " +
          "milliseconds, absent values null. Errors are RFC 9457 problem documents.",
      },
      components: { parameters: { ...NAMESPACE_PARAMETERS, RequestId: REQUEST_ID } },
      tags: [
        { name: "jobs" },
        { name: "queues" },
        { name: "tasks" },
        { name: "schedules", description: "Schedules, their ticks, and calendars." },
        { name: "cluster", description: "Workers, servers and namespaces." },
        { name: "live", description: "For browsers. A run token names namespace and run." },
        { name: "health" },
        { name: "compatibility", description: "For clients of other schedulers." },
      ],
    },
    transformObject: (document) =>
      "openapiObject" in document
        ? withOthers(withConventions(document.openapiObject), others?.())
        : document.swaggerObject,
    refResolver: {
      buildLocalReference: (schema, _baseUri, _fragment, index) =>
        typeof schema["$id"] === "string" ? schema["$id"] : `def-${index}`,
    },
  });
  void app.register(swaggerUi, {
    routePrefix: "/api/v1/docs",
    staticCSP: PAGE_POLICY,
    // The page renders only the routes that are in view, so the browser's search misses most. The filter finds them by their group.
    uiConfig: {
      filter: true,
      docExpansion: "list",
      deepLinking: true,
      displayRequestDuration: true,
    },
    theme: { title: "Baton API" },
    logo: { type: "image/svg+xml", content: LOGO, href: "/api/v1/docs" },
  });
  void app.register(async (scope: HttpApp) => {
    scope.get("/api/v1/openapi.json", { schema: { hide: true } }, async (_request, reply) =>
      reply.type("application/json").send(JSON.stringify(app.swagger())),
    );
    scope.get("/api/v1/docs/errors", { schema: { hide: true } }, async (_request, reply) =>
      reply
        .type("text/html; charset=utf-8")
        .header("content-security-policy", PAGE_POLICY)
        .send(errorPage()),
    );
  });
}

const NAMESPACE = {
  description: "The namespace of the request. Default: default.",
  schema: { type: "string" },
} as const;
const NAMESPACE_PARAMETERS = {
  NamespaceHeader: { in: "header", name: "Baton-Namespace", ...NAMESPACE },
  NamespaceQuery: { in: "query", name: "namespace", ...NAMESPACE },
} as const;

const REQUEST_ID = {
  in: "header",
  name: "Baton-Request-Id",
  description:
    "A new UUID for each change. For a day, a repeat with the same id changes nothing. It gets the first response, or already_done " +
    "if that is not kept, or outcome_unknown if the first request was interrupted. Another request with that id gets idempotency_conflict.",
  schema: { type: "string", format: "uuid" },
} as const;

/** Marks the schema of a route that takes the header Baton-Request-Id. */
export const TAKES_REQUEST_ID = "x-takes-request-id";

/** Marks the schema of a route whose body is optional. The Swagger plugin would document every body as required. */
export const OPTIONAL_BODY = "x-optional-body";

const ANY_PROBLEM = {
  description: "Any other error, such as a missing permission, an unknown namespace or an outage.",
  content: { "application/problem+json": { schema: { $ref: "#/components/schemas/Problem" } } },
} as const;

/** Adds what all paths share, except those about this server's health: the namespace's parameters, and errors. */
function withConventions<Document extends { readonly paths?: Paths | undefined }>(
  document: Document,
): Document {
  const parameters = Object.keys(NAMESPACE_PARAMETERS).map((name) => ({
    $ref: `#/components/parameters/${name}`,
  }));
  const paths = { ...document.paths };
  for (const [path, operations = {}] of Object.entries(paths)) {
    if (HEALTH_PATHS.has(path)) continue;
    const all = Object.entries(operations).map(
      ([method, one]: [string, Operation]) => [method, completed(one)] as const,
    );
    paths[path] = { ...Object.fromEntries(all), parameters };
  }
  return { ...document, paths };
}

function withOthers<
  Document extends {
    readonly paths?: Paths | undefined;
    readonly tags?: readonly object[] | undefined;
  },
>(document: Document, others: ApiReference | undefined): Document {
  if (others === undefined) return document;
  const tags = [...(document.tags ?? []), ...others.tags];
  return { ...document, tags, paths: { ...document.paths, ...others.paths } };
}

interface Operation {
  readonly [OPTIONAL_BODY]?: true;
  readonly [TAKES_REQUEST_ID]?: true;
  readonly parameters?: readonly object[];
  readonly requestBody?: object;
  readonly responses?: object;
}

function completed({
  [OPTIONAL_BODY]: isBodyOptional,
  [TAKES_REQUEST_ID]: takesRequestId,
  ...operation
}: Operation): Operation {
  const requestId = { $ref: "#/components/parameters/RequestId" };
  return {
    ...operation,
    ...(takesRequestId && { parameters: [...(operation.parameters ?? []), requestId] }),
    ...(isBodyOptional && { requestBody: { ...operation.requestBody, required: false } }),
    responses: { ...operation.responses, default: ANY_PROBLEM },
  };
}

type Paths = Readonly<Record<string, object | undefined>>;
const HEALTH_PATHS: ReadonlySet<string> = new Set(["/health", "/ready"]);

function errorPage(): string {
  const rows = Object.entries(ERRORS).map(
    ([code, { http, rpc, isRetryable }]) =>
      `<tr id="${code}"><td><code>${code}</code></td><td>${http}</td>` +
      `<td>${Rpc[rpc]}</td><td>${isRetryable ? "yes" : "no"}</td>` +
      `<td><a href="../../../docs/errors.html#${code}">What to do</a></td></tr>`,
  );
  return (
    '<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Baton: error codes</title>' +
    "<style>body{font:16px/1.5 system-ui,sans-serif;margin:2rem auto;max-width:60rem;padding:0 1rem}" +
    "td,th{text-align:left;padding:.2rem 1.5rem .2rem 0}tr:target{background:#fe9}</style></head>" +
    "<body><h1>Error codes</h1><p>Every error names its code; its detail says what was expected and " +
    "what was received. Retryable: the same call may succeed later without a change. The manual " +
    "explains each code.</p><table><thead><tr><th>Code</th><th>HTTP</th><th>gRPC</th>" +
    `<th>Retryable</th><th>Manual</th></tr></thead><tbody>${rows.join("")}</tbody></table></body></html>\n`
  );
}
