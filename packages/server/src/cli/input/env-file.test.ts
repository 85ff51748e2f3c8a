import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { it } from "node:test";

import { aDirectory } from "../../../test/a-directory.ts";
import { variablesOf } from "./env-file.ts";

for (const [what, text, expected] of [
  ["an empty value before a space", "A= \r\nexport B=\t\nC=3", { A: "", B: "", C: "3" }],
  ["a # in quotes, and comments", "A='a#b'#c\nB=b #c\nC= #c", { A: "a#b", B: "b", C: "" }],
  ["JSON in single quotes", String.raw`A='{"a":"\"b"}'`, { A: String.raw`{"a":"\"b"}` }],
  ["a folder of Windows", String.raw`A="\\host\data\" # or "x"`, { A: "\\\\host\\data\\" }],
  ["a backslash before a single quote", "A='C:\\a\\'\nB='b'", { A: "C:\\a\\", B: "b" }],
  ["a backslash before a backtick", "A=`C:\\a\\`\nB='#b'", { A: "C:\\a\\", B: "#b" }],
  ["a backslash without quotes", "A=a\\\nB=b", { A: "a\\", B: "b" }],
  ["a quote in a comment", "A='a' #b'", { A: "a" }],
] as const) {
  it(`reads ${what} in an env file`, async (t) => {
    const file = path.join(aDirectory(t), "env");
    await writeFile(file, text);

    assert.deepEqual({ ...variablesOf(file) }, expected);
  });
}

for (const [line, message] of [
  ["A=secret#1", /env:2: # would end the value of A\. /],
  ["export A = secret#1 # comment", /# would end/],
  ["A=#secret", /# would end/],
  ["A='se'#cret'", /# would end/],
  ['A="se"#cret"', /# would end/],
  ['A="secret#1', /# would end/],
  [String.raw`A="{\"secret\":1}"`, /would keep its backslash in A\. /],
  ["A='C:\\a\\'\nC='#c'", /env:2: \\' would not end the value of A\. /],
  ["BATON_API_KEY secret", /env:2: expected NAME=value/],
] as const) {
  it(`refuses ${line} in an env file`, async (t) => {
    const file = path.join(aDirectory(t), "env");
    await writeFile(file, `B=1\n${line}\n`);

    assert.throws(() => variablesOf(file), message);
  });
}
