import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { findByPath, parseJsonPath } from "./json-path.ts";

const items = [
  { id: 1, n: 5, kind: "a" },
  { id: 2, n: 1, kind: "a" },
  { id: 3, n: 9, more: { id: 4 } },
];

describe("JSONPath", () => {
  for (const [path, expected] of [
    ["[*].id", [1, 2, 3]],
    ["..id", [1, 2, 3, 4]],
    ["[?(@.n > 1 && @.kind == 'a')].id", [1]],
    ["[?(@.more)].id", [3]],
    ["[?(@.kind > 1)].id", []],
    ["[-1:].id", [3]],
    ["[:2].id", [1, 2]],
    ["[-1].id", 3],
    [".length()", 3],
    ["[?(@.n > 1)].length()", 2],
    ["[7].id", null],
  ] as const) {
    it(`finds ${path}`, () => {
      const parsed = parseJsonPath(path);
      assert.ok(parsed !== undefined);
      assert.deepEqual(findByPath(items, parsed), expected);
    });
  }

  for (const path of [".sum()", "[?(@.a =~ /x/)]"]) {
    it(`does not know ${path}`, () => assert.equal(parseJsonPath(path), undefined));
  }
});
