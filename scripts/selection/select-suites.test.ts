import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { basename, join } from "node:path";
import { describe, it } from "node:test";

import { testFiles, tierOf } from "../test-files.ts";
import { readSuites } from "./select-suites.ts";
import { COMMON_INPUTS, SUITES } from "./suites.ts";

const ROOT = join(import.meta.dirname, "../..");
const affectedBy = readSuites(ROOT);

/** Example: `a/{b,c}` gives `a/b` and `a/c`. */
function alternativesOf(pattern: string): readonly string[] {
  const [braces, list] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined || list === undefined) return [pattern];
  return list.split(",").flatMap((one) => alternativesOf(pattern.replace(braces, one)));
}

describe("--since", () => {
  const cases: Readonly<Record<string, readonly string[]>> = {
    "packages/server/test/database.ts": [],
    "packages/server/src/access/dispatch/verify-token.test.ts": [],
    "packages/server/src/telemetry/deleted-file.ts": ["grafana", "monitoring"],
    "packages/server/test/kafka.slow.test.ts": ["kafka"],
    "packages/server/test/access/a-keycloak.ts": ["keycloak"],
    "deploy/helm/baton/.helmignore": ["cluster", "image", "manifests"],
    "package.json": ["bundled-worker", "git-url", "light", "other-tools", "tarballs"],
    "scripts/prepare-root.mjs": [
      "image",
      "manifests",
      "bundled-worker",
      "git-url",
      "light",
      "other-tools",
      "tarballs",
      "wheels",
    ],
    "node_modules/openid-client": ["keycloak"],
  };
  for (const [file, names] of Object.entries(cases)) {
    it(`runs ${names.length} slow files for a change of ${file}`, () => {
      assert.deepEqual(
        affectedBy([file]).map((test) => basename(test, ".slow.test.ts")),
        names,
      );
    });
  }

  it("has a suite for every slow file", () => {
    assert.deepEqual(
      affectedBy(COMMON_INPUTS),
      testFiles(ROOT).filter((file) => tierOf(file) === "slow"),
    );
  });

  it("has no pattern, and no alternative in one, that matches no file", () => {
    const patterns = SUITES.flatMap(({ tests, inputs }) => [...tests, ...inputs]);

    const unmatched = [...patterns, ...COMMON_INPUTS]
      .flatMap(alternativesOf)
      .filter((pattern) => globSync(pattern, { cwd: ROOT }).length === 0);

    assert.deepEqual(unmatched, []);
  });
});
