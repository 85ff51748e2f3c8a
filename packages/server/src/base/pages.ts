/** Paging, and the checks of arguments that operations and APIs share. */
import { decodeCursor, encodeCursor } from "./cursor.ts";
import { AppError } from "./errors.ts";
import { memberNamed } from "./json/typed-values.ts";
import type { SpecProblem } from "./names.ts";
import type { Page } from "./page.ts";

/** Which page of a list a caller wants. */
export interface PageOptions {
  readonly limit?: number | undefined;
  readonly cursor?: string | undefined;
}

/** A page of items, of which one more than `limit` was read. */
export function page<Item>(
  list: unknown,
  items: readonly Item[],
  limit: number,
  positionOfItem: (item: Item) => string,
): Page<Item> {
  const last = items[limit - 1];
  if (items.length <= limit || last === undefined) return { items };
  return { items: items.slice(0, limit), nextCursor: encodeCursor(list, positionOfItem(last)) };
}

/** Where a cursor stands in its list. @throws AppError invalid_cursor */
export function positionOf(list: unknown, cursor: string | undefined): string | undefined {
  if (cursor === undefined || cursor === "") return undefined;
  const position = decodeCursor(list, cursor);
  if (position !== undefined) return position;
  throw new AppError(
    "invalid_cursor",
    "The cursor is invalid, or belongs to a list with another filter. Pass nextCursor of the previous page unchanged, " +
      "with the same filter.",
  );
}

/** @throws AppError invalid_argument */
export function checkLimit(limit: number, most: number): void {
  if (Number.isInteger(limit) && limit >= 1 && limit <= most) return;
  const message = `limit must be a whole number from 1 to ${most}, got ${limit}.`;
  refuse({ field: "limit", message });
}

/** @throws AppError invalid_argument */
export function checkCount(field: string, value: number | undefined, most: number): void {
  if (value === undefined || (Number.isInteger(value) && value >= 1 && value <= most)) return;
  refuse({ field, message: `${field} must be a whole number from 1 to ${most}, got ${value}` });
}

/** @throws AppError invalid_argument, if there is a problem */
export function refuse(problem: SpecProblem | undefined): void {
  if (problem === undefined) return;
  throw new AppError("invalid_argument", problem.message, { field: problem.field });
}

/** The kind that a text names. @throws AppError invalid_argument */
export function memberOf<Kind extends string>(
  kinds: readonly Kind[],
  text: string,
  field = "kind",
): Kind {
  const kind = memberNamed(kinds, text);
  if (kind !== undefined) return kind;
  throw new AppError(
    "invalid_argument",
    `${field} must be one of ${kinds.join(", ")}, got ${JSON.stringify(text.slice(0, 80))}`,
    { field },
  );
}

/**
 * A filter without its times, to identify a list in a cursor. An age such as `15m` gives another instant on each page, so a cursor that
 * covered the times would be refused on the second page.
 */
export function withoutInstants(filter: object): object {
  return {
    ...filter,
    createdAfter: undefined,
    createdBefore: undefined,
    finishedAfter: undefined,
    finishedBefore: undefined,
  };
}
