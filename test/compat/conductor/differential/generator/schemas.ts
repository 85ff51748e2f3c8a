/** Schemas that some inputs and outputs of a scenario fit, and others do not. */
import type { Fields } from "../json.ts";
import type { Place } from "./draft.ts";

/** Conductor checks nothing against a schema that does not name its draft. */
function schema(data: Fields): Fields {
  const $schema = "https://json-schema.org/draft/2020-12/schema";
  return { name: "shape", version: 1, type: "JSON", data: { $schema, ...data } };
}

/** An input that is refused ends its task at once, which would race with parallel branches. */
export function taskSchemas({ draft: { dice }, isParallel }: Place): Fields {
  const input = dice.pick([{ required: ["p"] }, { properties: { p: { type: "string" } } }]);
  const output = dice.pick([{ required: ["v"] }, { properties: { v: { multipleOf: 2 } } }]);
  return {
    ...dice.maybe(0.85, { enforceSchema: true }),
    ...(!isParallel && dice.maybe(0.6, { inputSchema: schema(input) })),
    ...dice.maybe(0.7, { outputSchema: schema(output) }),
  };
}

export function workflowSchemas({ draft: { dice }, level }: Place): Fields {
  const output = dice.pick([{ required: ["v"] }, { properties: { v: { type: "number" } } }]);
  return {
    ...dice.maybe(0.15, { enforceSchema: false }),
    ...(level === 0 &&
      dice.maybe(0.3, { inputSchema: schema({ properties: { n: { minimum: 2 } } }) })),
    outputSchema: schema(output),
  };
}
