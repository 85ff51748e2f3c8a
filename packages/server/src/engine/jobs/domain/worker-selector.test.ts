import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { checkDefinition } from "./check-spec.ts";
import { hasLabels, selectorText, readSelector } from "./worker-selector.ts";

describe("what jobs want of workers", () => {
  it("is one text for the same wishes, in whatever order they come", () => {
    const one = selectorText({ requires: { gpu: "true", region: "eu" } }, undefined);
    const other = selectorText({}, { requires: { region: "eu", gpu: "true" }, prefers: {} });

    assert.equal(one, other);
    assert.deepEqual(readSelector(one).requires, { gpu: "true", region: "eu" });
  });

  it("is nothing for plain jobs, and for those that do not want what their task does", () => {
    const texts = [selectorText({}, {}), selectorText({ requires: {} }, { requires: { a: "b" } })];

    assert.deepEqual(texts, ["", ""]);
  });

  const worker = { region: "eu", version: "2.10.1" };
  const cases: readonly (readonly [Readonly<Record<string, string>>, boolean])[] = [
    [{}, true],
    [{ region: "eu" }, true],
    [{ region: "us" }, false],
    [{ region: "eu", gpu: "true" }, false],
    [{ toString: "x" }, false],
    [{ version: ">=2.9" }, true],
    [{ version: ">= 2.10.1" }, true],
    [{ version: ">=2.11" }, false],
  ];
  for (const [wanted, expected] of cases) {
    it(`${JSON.stringify(wanted)} is ${expected ? "" : "not "}met by ${JSON.stringify(worker)}`, () => {
      assert.equal(hasLabels(worker, wanted), expected);
    });
  }

  it("is refused with too many labels, and with empty or odd ones", () => {
    const many = Object.fromEntries(Array.from({ length: 9 }, (_, index) => [`l${index}`, "x"]));

    const fields = [
      checkDefinition({ requires: many }),
      checkDefinition({ prefers: { a: "" } }),
      checkDefinition({ requires: { "a\n": "b" } }),
      checkDefinition({ requires: { a: "b" } }),
    ].map((problem) => problem?.field);

    assert.deepEqual(fields, ["requires", "prefers", "requires", undefined]);
  });
});
