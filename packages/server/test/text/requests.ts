/** Sends a call of the access tests with one of its texts replaced. */
import type { Client } from "@grpc/grpc-js";
import type { FastifyInstance, InjectOptions } from "fastify";

import type { Answer, Call } from "../access/calls/call.ts";
import type { Doors } from "../access/calls/doors.ts";
import type { BusyTenant } from "../access/two-namespaces.ts";
import { present } from "../engine/a-job.ts";
import {
  inJson,
  inMessage,
  PROTO,
  textsOfJson,
  textsOfMessage,
  textsOfSchema,
  type Path,
  type Schema,
} from "./fields.ts";

export interface Field {
  readonly in: "path" | "query" | "body" | "message";
  readonly path: Path;
}

interface Documented {
  readonly parameters?: readonly {
    readonly in: string;
    readonly name: string;
    readonly schema?: Schema;
  }[];
  readonly requestBody?: {
    readonly content: Readonly<Record<string, { readonly schema?: Schema }>>;
  };
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Documented>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

/** Most of Conductor's routes are not in the OpenAPI document. */
const UNDOCUMENTED: readonly (readonly [route: RegExp, parameters: readonly string[]])[] = [
  [/search/, ["query", "freeText", "sort", "name", "workflowName"]],
  [/poll|update|POST \/api\/tasks/, ["workerid", "domain"]],
  [/terminate|pause|DELETE \/api\/workflow/, ["reason"]],
  [/POST \/api\/workflow\/(execute|\{name\}$)/, ["correlationId", "requestId", "waitUntilTaskRef"]],
];

/** Makes a call as it is. @returns the text fields that its request has or may have; none for a stream */
export async function fieldsOf(
  call: Call,
  tenant: BusyTenant,
  doors: Doors,
  openApi: OpenApi,
): Promise<readonly Field[]> {
  const fields: Field[] = [];
  const add = (place: Field["in"], paths: readonly Path[]) =>
    fields.push(...paths.map((path) => ({ in: place, path })));
  await call.ask(
    tenant,
    tenant,
    through(doors, {
      http: (request) => {
        const [verb = "", route = ""] = call.through.split(" ");
        const { parameters = [], requestBody } = openApi.paths[route]?.[verb.toLowerCase()] ?? {};
        const { schemas } = openApi.components;
        add(
          "path",
          route.split("/").flatMap((part, index) => (part.startsWith("{") ? [[index]] : [])),
        );
        add(
          "query",
          [
            ...parameters
              .filter(
                (one) => one.in === "query" && textsOfSchema(one.schema ?? {}, schemas).length > 0,
              )
              .map(({ name }) => name),
            ...new URL(request.url, "http://host").searchParams.keys(),
            ...UNDOCUMENTED.flatMap(([pattern, names]) =>
              requestBody === undefined && parameters.length === 0 && pattern.test(call.through)
                ? names
                : [],
            ),
          ].map((name) => [name]),
        );
        const schema = requestBody?.content["application/json"]?.schema;
        if (schema !== undefined) add("body", textsOfSchema(schema, schemas));
        if (request.payload !== undefined) add("body", textsOfJson(bodyOf(request)));
        return request;
      },
      grpc: (method, bytes) => {
        // The server would connect to it.
        add(
          "message",
          textsOfMessage(inputOf(method)).filter(([name]) => name !== "address"),
        );
        return bytes;
      },
    }),
  );
  return [...new Map(fields.map((field) => [JSON.stringify(field), field])).values()];
}

export function askWith(
  call: Call,
  tenant: BusyTenant,
  doors: Doors,
  field: Field,
  text: string,
): Promise<Answer> {
  return call.ask(
    tenant,
    tenant,
    through(doors, {
      http: (request) => withText(request, field, text),
      grpc: (method, bytes) => inMessage(inputOf(method), bytes, field.path, text),
    }),
  );
}

type HttpRequest = InjectOptions & { readonly url: string; readonly payload?: string };

function withText(request: HttpRequest, { in: place, path }: Field, text: string): HttpRequest {
  const [route = "", query = ""] = request.url.split("?");
  if (place === "path")
    return {
      ...request,
      url: `${route.split("/").with(Number(path[0]), percentEncoded(text)).join("/")}?${query}`,
    };
  if (place === "query") {
    const others = query
      .split("&")
      .filter((pair) => pair !== "" && !pair.startsWith(`${path[0]}=`));
    return {
      ...request,
      url: `${route}?${[...others, `${path[0]}=${percentEncoded(text)}`].join("&")}`,
    };
  }
  const body = inJson(bodyOf(request), path, text);
  if (request.payload === undefined || isJson(request)) {
    return {
      ...request,
      headers: { ...request.headers, "content-type": "application/json" },
      payload: JSON.stringify(body),
    };
  }
  return { ...request, payload: text.isWellFormed() ? text : JSON.stringify(text) };
}

function isJson({ headers }: HttpRequest): boolean {
  return headers?.["content-type"] === "application/json";
}

function bodyOf(request: HttpRequest): unknown {
  return isJson(request) ? JSON.parse(request.payload ?? "{}") : request.payload;
}

/** A lone surrogate as careless encoders write it. */
function percentEncoded(text: string): string {
  return encodeURIComponent(text.toWellFormed()).replaceAll("%EF%BF%BD", "%ED%A0%BD");
}

function inputOf(path: string) {
  const [, service = "", method] = path.split("/");
  return present(PROTO.getService(service)?.methods.find(({ name }) => name === method)).input;
}

interface Changes {
  readonly http: (request: HttpRequest) => HttpRequest;
  readonly grpc: (method: string, request: Buffer) => Buffer;
}

function through(doors: Doors, { http, grpc }: Changes): Doors {
  const { app, client } = doors;
  const makeUnaryRequest = (
    path: string,
    serialize: (request: unknown) => Buffer,
    ...rest: unknown[]
  ): unknown =>
    Reflect.apply(client.makeUnaryRequest.bind(client), undefined, [
      path,
      (request: unknown) => grpc(path, serialize(request)),
      ...rest,
    ]);
  return {
    ...doors,
    app: Object.assign(Object.create(app) as FastifyInstance, {
      inject: (request: HttpRequest) => app.inject(http(request)),
    }),
    client: Object.assign(Object.create(client) as Client, { makeUnaryRequest }),
  };
}
