import { type TSchema, type TUnsafe, Type } from "@fastify/type-provider-typebox";
import { refTo } from "../../domain/schema.ts";

export { optional, orNull, refTo } from "../../domain/schema.ts";

/** A response whose handler sends JSON text of the schema's shape, because it holds JSON text. */
export function textOf(schema: TSchema): TUnsafe<string> {
  return Type.Unsafe<string>({ ...refTo(schema) });
}
