import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";

import { OUTBOX_SQL } from "@baton/sdk";

import manifest from "../../package.json" with { type: "json" };

const read = (file: string) => readFileSync(new URL(`../../${file}`, import.meta.url), "utf8");

describe("the Python SDK", () => {
  it("has the version of the npm packages", () => {
    for (const file of ["pyproject.toml", "python/src/batonq/__init__.py"])
      assert.equal(/^_*version_* = "(.*)"$/m.exec(read(file))?.[1], manifest.version, file);
  });

  it("creates the same outbox", () => {
    const message = "copy OUTBOX_SQL to schema.sql, and add a Django migration that runs it again";

    assert.equal(read("python/src/batonq/outbox/schema.sql"), OUTBOX_SQL, message);
  });
});
