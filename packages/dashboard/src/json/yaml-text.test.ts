import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as fc from "fast-check";

import { readYaml, yamlText } from "./yaml-text.ts";

describe("a definition as YAML", () => {
  it("reads back as it was", async () => {
    const odd = fc.constantFrom(
      "no",
      "null",
      "01234",
      "1e3",
      "a: b",
      "a #b",
      "${x}",
      "a ",
      "",
      "<<",
      "x\ny",
      "_",
      "a\tb",
      "a\u2028b",
    );
    const text = fc.oneof(odd, fc.string({ unit: "grapheme" }), fc.string());
    await fc.assert(
      fc.property(fc.dictionary(text, fc.oneof(text, fc.jsonValue({ maxDepth: 2 }))), (value) => {
        const json = JSON.stringify(value);

        assert.equal(JSON.stringify(readYaml(yamlText(json))), json);
      }),
    );
  });

  it("names a tab or a no-break space, and its line", () => {
    assert.throws(() => readYaml("zip: 01234"), /Line 1 has a value that YAML changes/);
    assert.throws(() => readYaml("a:\n\tb: 1"), /Line 2 has a tab/);
    assert.throws(() => readYaml("a:\n\u00A0\u00A0b: 1"), /Line 2 has a no-break space/);
    assert.deepEqual(readYaml(yamlText('{"a":"b\u00A0"}')), { a: "b\u00A0" });
  });

  it("keeps all digits, and has quotes only where they matter", () => {
    assert.equal(
      yamlText('{"a":{"id":12345678901234567891,"b":["x",1.10,"1"]}}'),
      'a:\n  id: 12345678901234567891\n  b:\n    - x\n    - 1.10\n    - "1"\n',
    );
  });
});
