/** The server's `db/sql.ts`, with an `sql` that remembers where in the source each template stands. */
import { fileURLToPath } from "node:url";
import { getCallSites } from "node:util";

import {
  sql as plainSql,
  type CompiledText,
  type Statement,
} from "../../packages/server/src/db/sql.ts";

export { joined, queryViews, readableJson, Statement } from "../../packages/server/src/db/sql.ts";

/** JavaScript passes the same array of strings at each evaluation of a template. */
const places = new Map<unknown, string>();

export function sql(strings: TemplateStringsArray, ...values: readonly unknown[]): Statement {
  const caller = places.has(strings) ? undefined : getCallSites(2)[1];
  if (caller !== undefined) {
    const file = fileURLToPath(caller.scriptName);
    places.set(strings, `${file}:${caller.lineNumber}:${caller.columnNumber}`);
  }
  return plainSql(strings, ...values);
}

/** The templates of a compiled statement, as `file:line:column` of their opening backticks. */
export function placesOf({ templates }: CompiledText): readonly string[] {
  return [...new Set(templates.flatMap((one) => places.get(one) ?? []))];
}
