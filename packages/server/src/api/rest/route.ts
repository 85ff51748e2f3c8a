/** Declares the routes of the native API, and applies the conventions that all of them share. */
import {
  Type,
  type TInteger,
  type TObject,
  type TOptional,
  type TString,
  type TProperties,
  type TSchema,
  type TUnsafe,
  type TypeBoxTypeProvider,
} from "@fastify/type-provider-typebox";
import type {
  ContextConfigDefault,
  FastifyReply,
  FastifyRequest,
  FastifySchema,
  RawReplyDefaultExpression,
  RawRequestDefaultExpression,
  RawServerDefault,
  RouteGenericInterface,
  RouteHandlerMethod,
} from "fastify";

import type { OperationName } from "../../app/operations.ts";
import { LIST_LIMIT_DEFAULT, LIST_LIMIT_MAX } from "../../base/limits.ts";
import type { HttpApp } from "../http/app.ts";
import { memberOf } from "../http/json-body.ts";
import { OPTIONAL_BODY } from "../http/openapi.ts";
import type { RepeatConfig } from "../http/repeats.ts";

type Line = `${"GET" | "POST" | "PUT" | "DELETE"} /${string}`;

type ParamNames<Path> = Path extends `${string}:${infer Rest}`
  ? Rest extends `${infer Name}/${infer After}`
    ? Name | ParamNames<After>
    : Rest
  : never;

interface Route<Params extends TSchema, Query extends TProperties, Body extends TSchema, Response> {
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  /**
   * The operations that a route with a body may call. A caller who may call none of them gets a permission error, even for an invalid body.
   */
  readonly calls?: readonly OperationName[];
  /** @default a route that is not GET takes the header Baton-Request-Id, and its response is stored for a repeat */
  readonly repeat?: RepeatConfig;
  /** @default each parameter of the path is any text */
  readonly params?: Params;
  /** The query parameters of the route. Any other parameter is refused. */
  readonly query?: Query;
  readonly body?: Body;
  /** Treats a missing body as `{}`. */
  readonly isBodyOptional?: true;
  /** The response schemas by status. If 204 is listed and the handler returns nothing, the response is 204. */
  readonly response: Response;
  /** If the handler of a GET route returns a page with a `nextCursor`, the response gets a `Link` header. */
  readonly handler: NoInfer<
    RouteHandlerMethod<
      RawServerDefault,
      RawRequestDefaultExpression,
      RawReplyDefaultExpression,
      RouteGenericInterface,
      ContextConfigDefault,
      { params: Params; querystring: TObject<Query>; body: Body; response: Response },
      TypeBoxTypeProvider
    >
  >;
}

type AddRoute = <
  Path extends Line,
  Response extends object,
  Params extends TSchema = TUnsafe<Record<ParamNames<Path>, string>>,
  Query extends TProperties = Record<string, never>,
  Body extends TSchema = TSchema,
>(
  line: Path,
  route: Route<Params, Query, Body, Response>,
) => void;

/** @param tag groups the routes in the OpenAPI document */
export function routesOf(app: HttpApp, tag: string): AddRoute {
  return (line, route) => {
    const { calls, repeat, params, query, isBodyOptional, handler, ...given } = route;
    const [method = "", url = ""] = line.split(" ");
    const names = Array.from(
      url.matchAll(/(?<=:)\w+/g),
      ([name]) => [name, Type.String()] as const,
    );
    const schema: FastifySchema = {
      ...given,
      tags: [tag],
      ...(isBodyOptional && given.body && { [OPTIONAL_BODY]: true }),
      ...(names.length > 0 && { params: params ?? Type.Object(Object.fromEntries(names)) }),
      ...(query && { querystring: closed(query) }),
    };
    app.route({
      method,
      url,
      config: { ...(calls && { calls }), ...(repeat && { repeat }) },
      ...(isBodyOptional && { preValidation: acceptNoBody }),
      schema,
      handler: async (request: FastifyRequest, reply: FastifyReply): Promise<unknown> => {
        const answer: unknown = await Reflect.apply(handler, app, [request, reply]);
        if (reply.sent) return reply;
        if (method === "GET") linkNext(reply, memberOf(answer, "nextCursor"));
        return answer === undefined && 204 in given.response ? reply.code(204).send(null) : answer;
      },
    });
  };
}

/** An object that refuses unknown properties. */
export function closed<Properties extends TProperties>(
  properties: Properties,
): TObject<Properties> {
  return Type.Object(properties, { additionalProperties: false });
}

/** Adds a `Link` header (RFC 8288) to the next page: the same request with the next cursor. */
export function linkNext(
  reply: Pick<FastifyReply, "request"> & { header(name: string, value: string): unknown },
  nextCursor: unknown,
): void {
  if (typeof nextCursor !== "string") return;
  const [path = "", query = ""] = reply.request.url.split("?", 2);
  const parameters = new URLSearchParams(query);
  parameters.set("cursor", nextCursor);
  reply.header("link", `<${path}?${parameters.toString()}>; rel="next"`);
}

/** The query parameters of a list. */
export function paging(
  byDefault: number = LIST_LIMIT_DEFAULT,
  most: number = LIST_LIMIT_MAX,
): { limit: TOptional<TInteger>; cursor: TOptional<TString> } {
  return {
    limit: Type.Optional(
      Type.Integer({ minimum: 1, maximum: most, description: `Default: ${byDefault}.` }),
    ),
    cursor: Type.Optional(
      Type.String({ description: "nextCursor of the previous page, with the same filters." }),
    ),
  };
}

/** For routes whose body may be left out. */
async function acceptNoBody(request: FastifyRequest): Promise<void> {
  request.body ??= {};
}
