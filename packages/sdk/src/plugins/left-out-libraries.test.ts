import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";
import { pathToFileURL } from "node:url";

import { LEFT_OUT_FILE, leftOutProblem } from "./left-out-libraries.ts";

for (const [wanted, found, isUsable] of [
  ["2.4.4", "2.4.4", true],
  ["2.4.4", "2.10.0", true],
  ["2.4.4", "2.4.3", false],
  ["2.4.4", "3.0.0", false],
  ["0.35.5", "0.35.12", true],
  ["0.35.5", "0.36.0", false],
  ["1.5.6-r.1", "1.5.6-r.2", true],
] as const) {
  it(`${isUsable ? "uses" : "refuses"} the application's version ${found} for ${wanted}`, (t) => {
    const folder = mkdtempSync(path.join(tmpdir(), "baton-left-out-"));
    t.after(() => rmSync(folder, { recursive: true }));
    const at = (file: string): URL => pathToFileURL(path.join(folder, "node_modules", file));
    for (const name of ["light", "zz"]) mkdirSync(at(name), { recursive: true });
    writeFileSync(at(`light/${LEFT_OUT_FILE}`), JSON.stringify({ zz: wanted }));
    writeFileSync(at("zz/package.json"), JSON.stringify({ version: found }));

    const problem = leftOutProblem("It", ["zz"], at("light/"));

    assert.equal(problem?.split(": ")[1], isUsable ? undefined : `npm install zz@${wanted}`);
  });
}
