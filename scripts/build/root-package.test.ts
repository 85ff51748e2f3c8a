import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";

import root from "../../package.json" with { type: "json" };
import sdk from "../../packages/sdk/package.json" with { type: "json" };
import server from "../../packages/server/package.json" with { type: "json" };
import tasks from "../../packages/tasks/package.json" with { type: "json" };
import { publishedManifest } from "../pack-manifest.mjs";
import { PACKAGES } from "./root-package.ts";

describe("the root's package.json", () => {
  it("lists what the packages depend on, and the packages by their folders", () => {
    assert.deepEqual(root.dependencies, {
      ...sdk.dependencies,
      ...tasks.dependencies,
      ...server.dependencies,
      ...Object.fromEntries(
        PACKAGES.flatMap((name) => [
          [`@baton/${name}`, `file:./node_modules/@baton/bundled-${name}`],
          [`@baton/bundled-${name}`, server.version],
        ]),
      ),
    });
    assert.deepEqual(root.optionalDependencies, server.optionalDependencies);
  });
});

describe("scripts/bundled", () => {
  for (const name of PACKAGES) {
    it(`has the version, files and entry points of @baton/${name}`, () => {
      assert.deepEqual(layoutOf(`../bundled/${name}`), layoutOf(`../../packages/${name}`));
    });
  }
});

function layoutOf(folder: string): object {
  const text = readFileSync(new URL(`${folder}/package.json`, import.meta.url), "utf8");
  const { version, files, type, main, types, typesVersions, exports } = JSON.parse(
    publishedManifest(text),
  );
  return { version, files, type, main, types, typesVersions, exports };
}
