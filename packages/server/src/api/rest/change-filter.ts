/** What REST asks of the filter of a change, so that an unset variable cannot widen it. */
import { Type } from "@fastify/type-provider-typebox";

import { AppError } from "../../base/errors.ts";
import { optional } from "../../base/schema.ts";
import { isEmpty } from "../../requests/present.ts";

export const allField = {
  all: optional(Type.Boolean({ description: "A filter without conditions needs true." })),
};

/** The Python SDK of 0.5 does not know the field `all`, and sends `{}` when it means everything. */
const OMITS_ALL = /^batonq\/0\.5\./;

/**
 * @param prefix of the conditions' names in the body
 * @throws AppError invalid_argument: a condition is null, an empty string or an empty list
 */
export function refuseUnset(filter: object, prefix = "filter."): void {
  const [name] =
    Object.entries(filter).find(([key, value]) => key !== "all" && isEmpty(value ?? "")) ?? [];
  if (name === undefined) return;
  const field = `${prefix}${name}`;
  const message = `${field} must not be empty; give it a value, or omit it`;
  throw new AppError("invalid_argument", message, { field });
}

/** JSON drops a field that is `undefined`, so `{ tag }` with an unset variable arrives as `{}`. @throws AppError invalid_argument */
export function requireCondition(filter: object, userAgent = ""): void {
  if (Object.entries(filter).some(([key, value]) => key !== "all" || value === true)) return;
  if (OMITS_ALL.test(userAgent)) return;
  const message = 'filter has no condition. To match everything, pass {"all": true}.';
  throw new AppError("invalid_argument", message, { field: "filter" });
}
