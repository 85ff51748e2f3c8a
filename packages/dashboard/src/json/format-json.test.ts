import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";
import { formatJson, visibleText } from "./format-json.ts";

describe("formatJson", () => {
  it("lays any value out as JSON.stringify does", async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        assert.equal(formatJson(JSON.stringify(value)), JSON.stringify(value, null, 2));
      }),
    );
  });

  it("lays out the beginning of a long text alone", () => {
    const text = JSON.stringify(Array.from({ length: 1_000 }, () => 1));

    const start = formatJson(text, 10);

    assert(formatJson(text).startsWith(start));
    assert(start.length > 10 && start.length < 100);
  });

  it("keeps numbers and escapes as they were written", () => {
    assert.equal(
      formatJson('[1.10,12345678901234567890,"\\u0041\\ud800"]'),
      '[\n  1.10,\n  12345678901234567890,\n  "\\u0041\\ud800"\n]',
    );
  });
});

describe("visibleText", () => {
  it("shows what hides or turns the direction of text", () => {
    assert.equal(visibleText("a\u202Eb\u200B\n\tc\u0000"), "a\\u202eb\\u200b\n\tc\\u0000");
  });
});
