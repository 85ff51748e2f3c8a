import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { describe, it } from "node:test";

import { codeVersions, entryFiles } from "./code-version.ts";

const PROJECT = { "package.json": "{}", "src/main.js": "start()", "lib/price.ts": "1" };
const run = () => 1;

function versionOf(files: Record<string, string>, code: object = run): string {
  const root = mkdtempSync(path.join(tmpdir(), "baton-sources-"));
  const original = entryFiles.splice(0, Infinity, path.join(root, "src/main.js"));
  try {
    for (const [name, text] of Object.entries({ ...PROJECT, ...files })) {
      mkdirSync(path.dirname(path.join(root, name)), { recursive: true });
      writeFileSync(path.join(root, name), text);
    }
    return codeVersions(undefined, (message) => assert.fail(message))(code);
  } finally {
    entryFiles.splice(0, Infinity, ...original);
    rmSync(root, { recursive: true });
  }
}

describe("the code version", () => {
  for (const name of ["app.log", "data/a.json", ".cache/a.js", "node_modules/a/index.js"])
    it(`is the same in another place and with ${name}`, () => {
      assert.equal(versionOf({ [name]: "2" }), versionOf({}));
    });

  for (const name of ["lib/price.ts", "lib/new.mjs", "package-lock.json", ".next/page.js"])
    it(`changes with ${name}`, () => {
      assert.notEqual(versionOf({ [name]: "2" }), versionOf({}));
    });

  it("changes with the text of the function", () => {
    assert.notEqual(
      versionOf({}, () => 2),
      versionOf({}),
    );
  });

  it("refuses a setting that is no text", () => {
    for (const given of ["", 5, "a\n", "x".repeat(129)])
      assert.throws(() => codeVersions(given, () => undefined), { code: "invalid_argument" });
  });
});
