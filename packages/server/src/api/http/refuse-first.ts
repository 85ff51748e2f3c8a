/**
 * If a request is both invalid and not permitted, its caller gets the permission error, and not the validation error. A large body is
 * refused before it is read. A small one is read first, so that the audit log can name what was asked for.
 */
import type { FastifyRequest } from "fastify";
import type { OperationName, Operations } from "../../app/operations.ts";
import { ERRORS, type AppError } from "../../base/errors.ts";
import type { HttpApp } from "./app.ts";
import { memberOf } from "./json-body.ts";
import { answerError, asAppError } from "./problem.ts";

declare module "fastify" {
  interface FastifyContextConfig {
    /** The operations that a route with a body may call. A caller needs the permission for at least one of them. */
    readonly calls?: readonly OperationName[];
  }
}

/** Makes the routes of `app` report a permission error in preference to a validation error. */
export function refuseFirst(app: HttpApp): void {
  app.setErrorHandler((error, request, reply) => {
    const known = asAppError(error, request);
    const isOfRequest = ERRORS[known.code].http === 400;
    answerError((isOfRequest && refusalOf(request)) || known, request, reply);
  });
}

/** Why the caller may not use the route, whatever the body is. */
export function refusalOf(request: FastifyRequest): AppError | undefined {
  const { calls } = request.routeOptions.config;
  // The operations are absent if the request was refused before its namespace was known.
  const operations: Operations | undefined = request.operations;
  if (operations === undefined || calls === undefined) return undefined;
  const object = memberOf(request.params, "name") ?? memberOf(request.params, "id");
  return operations.refusalOf(calls, typeof object === "string" ? object : undefined);
}
