import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { describeSchema, type Schema } from "./json-schema.ts";
import { breakingChanges, Surface } from "./surface.ts";

const field = (a: Schema): Schema => ({ properties: { a } });
const optional = field({});
const required = { ...optional, required: ["a"] };

/** Before, after, and where the change breaks a user. */
const CHANGES: Readonly<Record<string, readonly [Schema, Schema, readonly string[]]>> = {
  "a new description": [{ description: "a" }, { description: "b" }, []],
  "a new optional field": [{}, optional, []],
  "a new optional object with a required field": [{}, field(required), []],
  "a new choice": [{ enum: ["a"] }, { enum: ["a", "b"] }, []],
  "looser bounds": [{ minimum: 2, maximum: 9 }, { minimum: 1, maximum: 10 }, []],
  "a removed field": [optional, {}, ["input", "output"]],
  "a removed choice": [{ enum: ["a", "b"] }, { enum: ["a"] }, ["input", "output"]],
  "another type": [{ type: "string" }, { type: ["string", "null"] }, ["input", "output"]],
  "another default": [{ default: 1 }, { default: 2 }, ["input", "output"]],
  "a new required field": [{}, required, ["input"]],
  "a field that becomes required": [optional, required, ["input"]],
  "a field that becomes optional": [required, optional, ["output"]],
  "a lower maximum": [{ maximum: 10 }, { maximum: 9 }, ["input"]],
  "a first minimum": [{}, { minLength: 1 }, ["input"]],
  "a first list of choices": [{}, { enum: ["a"] }, ["input"]],
};

describe("a snapshot", () => {
  for (const [name, [before, after, expected]] of Object.entries(CHANGES)) {
    it(`takes ${name} as breaking for ${expected.join(" and ") || "no user"}`, () => {
      const broken = ["input", "output"].filter((side) => {
        const stored = (schema: Schema): Surface => {
          const surface = new Surface();
          describeSchema(surface.item("body"), schema, { isInput: side === "input" });
          return Surface.parse(surface.lines());
        };
        return breakingChanges(stored(before), stored(after), "").length > 0;
      });

      assert.deepEqual(broken, expected);
    });
  }
});
