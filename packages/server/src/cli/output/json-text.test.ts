import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { parseJsonText } from "./json-text.ts";
import type { CliError } from "../../base/shell/cli-error.ts";

describe("parseJsonText", () => {
  const places: readonly (readonly [string, string, { line: number; column: number }])[] = [
    ["", "a value at column 1, got the end of the text", { line: 1, column: 1 }],
    ['{"a":1,}', 'a property name in double quotes at column 8, got "}"', { line: 1, column: 8 }],
    ['{"a":1\n "b":2}', '"," or "}" at line 2, column 2, got "\\""', { line: 2, column: 2 }],
  ];
  for (const [text, fault, place] of places) {
    it(`names what was expected in ${JSON.stringify(text)}, and where`, () => {
      assert.throws(
        () => parseJsonText(text, "the input"),
        (error: CliError) => {
          assert.equal(error.message, `the input must be valid JSON: expected ${fault}`);
          assert.deepEqual({ line: error.details["line"], column: error.details["column"] }, place);
          return true;
        },
      );
    });
  }

  it("keeps numbers that a double cannot hold as they are written", () => {
    const text = '{"id":12345678901234567890,"amount":1e400,"small":1.10,"ok":3}';

    const value = parseJsonText(text, "the input");

    assert.equal(
      JSON.stringify(value),
      '{"id":12345678901234567890,"amount":1e400,"small":1.10,"ok":3}',
    );
  });

  it("keeps a key named __proto__ as a key", () => {
    const value = parseJsonText('{"__proto__":{"x":1}}', "the input");

    assert.equal(JSON.stringify(value), '{"__proto__":{"x":1}}');
  });
});
