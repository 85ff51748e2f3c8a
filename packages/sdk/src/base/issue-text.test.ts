import assert from "node:assert/strict";
import { describe, it } from "node:test";

import * as v from "valibot";
import { z } from "zod";

import { task, type SchemaTaskOptions } from "../jobs/task.ts";

/** What a task says of an input that its validator refuses. */
async function complaint(
  input: SchemaTaskOptions<z.ZodType, unknown>["input"] | v.GenericSchema,
  value: unknown,
): Promise<string> {
  const { run } = task({ name: "t", input, run: () => undefined });
  const refused: unknown = await Reflect.apply(run, undefined, [value, undefined]).then(
    () => assert.fail("expected a refusal"),
    (error: unknown) => error,
  );
  assert.ok(refused instanceof Error);
  return refused.message;
}

describe("the message of an input that a validator refuses", () => {
  const lines = z.object({ lines: z.array(z.strictObject({ id: z.string().max(3) })).min(1) });
  for (const [schema, value, message] of [
    [z.object({ width: z.int().min(1) }), { width: 0 }, "input.width must be at least 1, got 0"],
    [z.object({ width: z.int().min(1) }), {}, "input.width is required"],
    [z.object({ kind: z.enum(["a", "b"]) }), {}, "input.kind is required"],
    [z.number().lt(5), 5, "input must be less than 5, got 5"],
    [z.number(), "5", 'input must be a number, got "5"'],
    [z.string(), Buffer.from("abc"), "input must be a string, got 3 bytes"],
    [z.strictObject({ a: z.int() }), Buffer.from("abc"), "input must be JSON, got 3 bytes"],
    [z.enum(["a", "b"]), "c", 'input must be one of a, b, got "c"'],
    [lines, { lines: [] }, "input.lines must have at least 1 items, got 0"],
    [lines, { lines: [{ id: "long" }] }, "input.lines[0].id must have at most 3 characters, got 4"],
    [lines, { lines: [{ id: "a", x: 1 }] }, "unknown property input.lines[0].x"],
    [z.object({ at: z.email() }), { at: "x" }, "input.at: Invalid email address"],
    [
      v.object({ width: v.number() }),
      { width: "5" },
      'input.width: Invalid type: Expected number but received "5"',
    ],
  ] as const) {
    it(`is ${message}`, async () => {
      assert.equal(await complaint(schema, value), message);
    });
  }
});
