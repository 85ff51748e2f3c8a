import assert from "node:assert/strict";
import { it } from "node:test";

import { templateInput } from "../expression/template-input.ts";
import { readJson } from "./exact-json.ts";
import { asData } from "./opaque-json.ts";
import { readableBy } from "./type-notes.ts";

const DATA = { $batonq: { unset: ["a"] }, "$batonq~": 1, b: { $baton: "encoded:k::" } };
const PAYLOAD = asData(JSON.stringify(DATA));

it("lets templates read and print data with markers as it was sent", () => {
  const filled = templateInput(['${input["$batonq"].unset}', "is ${input}"], {
    input: readJson(PAYLOAD),
  });

  assert.deepEqual(filled, { kind: "input", input: [["a"], `is ${JSON.stringify(DATA)}`] });
});

it("gives workers the names of data, except Python's, which would obey it", () => {
  const namesFor = (sdk: string) =>
    Object.keys(JSON.parse(readableBy(sdk, asData('{"$batonq":{"value":1}}'))));

  assert.deepEqual(["baton-sdk-js/0.5.0", "batonq/0.5.0"].flatMap(namesFor), [
    "$batonq",
    "$batonq~",
  ]);
});
