import assert from "node:assert/strict";
import { it } from "node:test";

import { z } from "zod";

import { workflow } from "./workflow-builder.ts";
import { validatedInput } from "./workflow-input.ts";

const INPUT = '{"id":9007199254740993}';

for (const [what, id, expected] of [
  ["a number", z.number(), INPUT],
  ["a bigint", z.int64(), INPUT],
  ["a string", z.coerce.string(), '{"id":"9007199254740993"}'],
  ["the text of a number", z.number().transform(String).or(z.string()), INPUT],
] as const)
  it(`keeps all digits of a graph's input if its validator wants ${what}`, async () => {
    const graph = workflow({ name: "w", input: z.object({ id }), steps: () => undefined });

    assert.equal(await validatedInput(graph, INPUT), expected);
  });
