import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseDocument } from "yaml";

import { keepTyped } from "../../config/yaml-scalars.ts";
import { yamlText } from "./exact-yaml.ts";

function read(yaml: string): unknown {
  const document = parseDocument(yaml);
  keepTyped(document, yaml);
  return document.toJS();
}

describe("numbers in YAML", () => {
  for (const [yaml, json] of [
    ["[+9007199254740993, -007, 0, -.50, 5., 1E400]", "[9007199254740993,-7,0,-0.50,5,1E400]"],
    ["[0x20000000000001, 0o17]", "[9007199254740993,15]"],
    ["{ 9007199254740993: a, 1.0: b }", '{"1":"b","9007199254740993":"a"}'],
    [
      "[&id 9007199254740993, *id, '1.0', !!str 1.0]",
      '[9007199254740993,9007199254740993,"1.0","1.0"]',
    ],
    ["%YAML 1.1\n---\n[010, 1_000]", "[8,1000]"],
  ] as const) {
    it(`are read and written as ${json}`, () => {
      assert.equal(JSON.stringify(read(yaml)), json);
      assert.equal(JSON.stringify(read(yamlText(read(yaml)))), json);
    });
  }
});
