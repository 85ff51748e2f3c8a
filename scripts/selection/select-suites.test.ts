import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";

import { isSlow } from "../test-files.ts";
import type { Changes } from "./changed-files.ts";
import { selectSuites, type Selection } from "./select-suites.ts";
import { COMMON_INPUTS, SUITES } from "./suites.ts";

const ROOT = join(import.meta.dirname, "../..");
const ALL = SUITES.map(({ name }) => name);

const select = (changes: Changes): readonly Selection[] => selectSuites(ROOT, changes);
const after = (...files: readonly string[]): readonly Selection[] =>
  select({ kind: "known", base: "0123456789abcdef", files });
const namesOf = (selections: readonly Selection[]): readonly string[] =>
  selections.filter(({ isSelected }) => isSelected).map(({ suite }) => suite.name);

/** Example: `a/{b,c}` gives `a/b` and `a/c`. */
function alternativesOf(pattern: string): readonly string[] {
  const [braces, list] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined || list === undefined) return [pattern];
  return list.split(",").flatMap((one) => alternativesOf(pattern.replace(braces, one)));
}

describe("the selection of suites", () => {
  const cases: Readonly<Record<string, readonly string[]>> = {
    "packages/server/test/database.ts": [],
    "packages/server/src/engine/domain/job.ts": [],
    "packages/server/src/access/dispatch/verify-token.test.ts": [],
    "packages/server/src/kafka/deleted-file.ts": ["Kafka"],
    "packages/server/test/kafka.slow.test.ts": ["Kafka"],
    "packages/server/test/access/a-keycloak.ts": ["Keycloak"],
    "test/conda-program.ts": ["image", "containers", "S3"],
    "deploy/helm/baton/.helmignore": ["image"],
    "package.json": ["install"],
    "scripts/prepare-root.mjs": ["install", "image"],
    "node_modules/openid-client": ["Keycloak"],
    "scripts/runtime/package.json": ALL,
  };
  for (const [file, names] of Object.entries(cases)) {
    it(`runs ${names.length} for a change of ${file}`, () => {
      assert.deepEqual(namesOf(after(file)), names);
    });
  }

  it("runs all when the changes are unknown", () => {
    assert.deepEqual(namesOf(select({ kind: "unknown", reason: "the clone is shallow" })), ALL);
  });

  it("says why a suite runs or does not", () => {
    const [install, image] = after("deploy/Dockerfile");

    assert.equal(install?.text, "NOT RUN: install (no input has changed since 01234567)");
    assert.equal(image?.text, "Selected: image (deploy/Dockerfile has changed)");
  });

  it("never omits a fast test, or one of upgrades, isolation, leaks, kills or bad items", () => {
    const omitted = after().flatMap(({ files }) => files);

    const always = /upgrade|isolation|leaks|kill|torture|bad-items/;
    assert.deepEqual(
      omitted.filter((file) => !isSlow(file) || always.test(file)),
      [],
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
