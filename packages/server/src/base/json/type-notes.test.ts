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

it("gives earlier workers the names of data, unless they would obey it", () => {
  const namesFor = (sdk: string) =>
    Object.keys(JSON.parse(readableBy(sdk, asData('{"$batonq":{"value":1}}'))));

  assert.deepEqual(["baton-sdk-js/0.3.0", "batonq/0.2.0", "batonq/0.3.0"].flatMap(namesFor), [
    "$batonq",
    "$batonq",
    "$batonq~",
  ]);
});

it("gives only workers of 0.3 a closed model without its unset fields", () => {
  const patch = '{"id":1,"email":null,"$batonq":{"unset":["id","email","","email"],"like":""}}';
  const namesFor = (sdk: string) => Object.keys(JSON.parse(readableBy(sdk, patch))).join();

  assert.deepEqual(["batonq/0.3.0", "baton-sdk-js/0.3.0", "baton-sdk-js/0.4.0"].map(namesFor), [
    "id,$batonq",
    "id",
    "id,email",
  ]);
});
