import type { TUnsafe } from "@fastify/type-provider-typebox";
import { Type } from "@fastify/type-provider-typebox";

const MEANINGS = {
  400: "The request is invalid.",
  401: "The API key or token is missing or not valid.",
  404: "Resource not found.",
  409: "The current state does not allow this.",
  412: "The condition of If-Match or If-None-Match does not hold.",
  413: "The body is too large.",
  415: "The body is not application/json in UTF-8, or it is compressed.",
  429: "A limit was reached. Try again later.",
} as const;
type RefusalStatus = keyof typeof MEANINGS;

/** The error responses of a route, for its documentation. The error handler writes them. */
export function refusals(
  ...statuses: readonly RefusalStatus[]
): Readonly<Record<number, TUnsafe<string>>> {
  return Object.fromEntries(
    statuses.map((status) => [
      status,
      Type.Unsafe<string>({
        description: MEANINGS[status],
        content: { "application/problem+json": { schema: { $ref: "Problem#" } } },
      }),
    ]),
  );
}
