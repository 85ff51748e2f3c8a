import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { exampleOf, fieldsOf } from "./schema.ts";

const SCHEMA = `{ "required": ["id", "name", "kind"], "properties": {
  "note": { "type": ["string", "null"], "description": "For the log." },
  "id": { "enum": [7301234567890123457, 1.50] },
  "name": { "anyOf": [{ "type": "string" }, { "type": "null" }] },
  "kind": true
} }`;

describe("a schema", () => {
  it("suggests an input with the required fields and all digits", () => {
    assert.equal(
      exampleOf(SCHEMA),
      '{\n  "id": 7301234567890123457,\n  "name": "",\n  "kind": {}\n}',
    );
    assert.equal(exampleOf("null"), "{}");
  });

  it("lists its fields, the required ones first", () => {
    assert.deepEqual(
      fieldsOf(SCHEMA).map(({ name, type, description }) => [name, type, description]),
      [
        ["id", "7301234567890123457 | 1.50", undefined],
        ["name", "string | null", undefined],
        ["kind", "any", undefined],
        ["note", "string | null", "For the log."],
      ],
    );
  });
});
