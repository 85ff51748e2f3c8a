/** Bodies with many jobs or runs. Their items are checked one by one, so that every bad one is reported with its index. */
import type { ValidateFunction } from "ajv";

import { AppError } from "../../../base/errors.ts";
import { exactJson } from "../../../base/json/exact-json.ts";
import { show, takeFaults } from "../../../base/json/schema-fault.ts";
import { memberOf } from "../../http/json-body.ts";
import { compileShape, requireShape, shapeError } from "../../http/shape.ts";
import { readEach, type ReadSpecs } from "../../../requests/read-each.ts";
import { requestId } from "./receipts.ts";

/** Checks a body with one list, but not the items in it. @param name of the list @param bounds `minItems` and `maxItems` */
export function listCompiler(
  name: string,
  bounds: object = {},
): () => (body: unknown) => true | { readonly error: AppError } {
  const properties = { [name]: { type: "array", ...bounds }, requestId };
  const schema = { type: "object", properties, required: [name], additionalProperties: false };
  return () => {
    const check = compileShape(schema);
    return (body) => check(body) || { error: shapeError(takeFaults(check)) };
  };
}

/**
 * Reads the items of a list.
 *
 * @param list its name, and the text of the body
 * @param read an item; `exact` has the numbers of its payloads as they were written
 */
export function readList<Shape, Item>(
  items: readonly unknown[],
  { name, text }: { readonly name: "jobs" | "runs"; readonly text: string },
  hasShape: ValidateFunction<Shape>,
  read: (item: Shape, exact: unknown) => Item,
): ReadSpecs<Item> {
  const exact = memberOf(exactJson({ [name]: items }, text), name);
  return readEach(items, (item, index) => {
    if (typeof item !== "object" || item === null || Array.isArray(item)) {
      const message = `the ${name.slice(0, -1)} must be an object, got ${show(item)}`;
      throw new AppError("invalid_argument", message);
    }
    requireShape(hasShape, item);
    return read(item, memberOf(exact, index));
  });
}
