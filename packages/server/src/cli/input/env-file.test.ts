import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { it } from "node:test";

import { aDirectory } from "../../../test/a-directory.ts";
import { variablesOf } from "./env-file.ts";

for (const [what, text, expected] of [
  ["an empty value before a space", "A= \r\nexport B=\t\nC=3", { A: "", B: "", C: "3" }],
  ["escaped quotes", String.raw`A="{\"a\":\"b\\n\"}" # JSON`, { A: String.raw`{"a":"b\n"}` }],
  ["a folder of Windows", String.raw`A="\\host\data\" # or "x"`, { A: "\\\\host\\data\\" }],
] as const) {
  it(`reads ${what} in an env file`, async (t) => {
    const file = path.join(aDirectory(t), "env");
    await writeFile(file, text);

    assert.deepEqual({ ...variablesOf(file) }, expected);
  });
}
