/** What both APIs ask of the filter of a change, so that an unset variable cannot widen it. */
import { AppError } from "../base/errors.ts";
import { isEmpty } from "./present.ts";

/**
 * JSON and protobuf drop a field that has no value, so `{ tag }` with an unset variable arrives as `{}`. A filter without conditions
 * therefore needs `all`, except in a dry run.
 *
 * @throws AppError invalid_argument: a condition is empty, or there is neither a condition nor `all`
 */
export function checkChangeFilter(filter: object, isDryRun = false): void {
  refuseUnset(filter);
  if (isDryRun) return;
  // A filter with only `hideRepaired` matches nearly every run. If that counted as a condition, a caller could change all those runs
  // without asking for `all`.
  const conditions = Object.entries(filter).filter(([key]) => key !== "hideRepaired");
  if (conditions.some(([key, value]) => key !== "all" || value === true)) return;
  const message = 'filter has no condition. To match everything, pass {"all": true}.';
  throw new AppError("invalid_argument", message, { field: "filter" });
}

/**
 * @param prefix of the conditions' names in the request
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

/** The fields of a protobuf message that were on the wire. A decoded message also has the others, as `undefined` or as an empty list. */
export function sentFields(message: object): object {
  const sent = Object.entries(message).filter(([, value]) =>
    Array.isArray(value) ? value.length > 0 : value !== undefined,
  );
  return Object.fromEntries(sent);
}
