import assert from "node:assert/strict";
import { globSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";

import { chooseFiles, isSlow } from "../test-files.ts";
import type { Changes } from "./changed-files.ts";
import {
  readSuites,
  ROTATION_TURNS,
  selectSuites,
  withinBudget,
  type Selection,
} from "./select-suites.ts";
import { filesToRun } from "./selection-flags.ts";
import { COMMON_INPUTS, SUITES } from "./suites.ts";

const ROOT = join(import.meta.dirname, "../..");
const FILES = readSuites(ROOT);
const ALL = SUITES.map(({ name }) => name);

const select = (changes: Changes): readonly Selection[] => selectSuites(FILES, changes);
const inTurn = (turn: number, ...files: readonly string[]): readonly Selection[] =>
  select({ kind: "known", base: "0123456789abcdef", head: `0000000${turn}`, files });
const namesOf = (selections: readonly Selection[], reason: RegExp): readonly string[] =>
  selections
    .filter(({ lines }) => lines.some((line) => reason.test(line)))
    .map(({ suite }) => suite.name);

/** Example: `a/{b,c}` gives `a/b` and `a/c`. */
function alternativesOf(pattern: string): readonly string[] {
  const [braces, list] = /\{([^{}]*)\}/.exec(pattern) ?? [];
  if (braces === undefined || list === undefined) return [pattern];
  return list.split(",").flatMap((one) => alternativesOf(pattern.replace(braces, one)));
}

describe("the selection of suites", () => {
  const cases: Readonly<Record<string, readonly string[]>> = {
    "packages/server/test/database.ts": [],
    "packages/server/src/engine/domain/job.ts": ["engine", "fault injection"],
    "packages/server/src/access/dispatch/verify-token.test.ts": [],
    "packages/server/src/kafka/deleted-file.ts": ["Kafka"],
    "packages/server/test/kafka.slow.test.ts": ["Kafka"],
    "packages/server/test/access/a-keycloak.ts": ["Keycloak"],
    "test/conda-program.ts": [
      "install",
      "upgrades of Python and agents",
      "Python",
      "Python wheels",
      "conformance of SDKs",
      "image",
      "containers",
      "S3",
      "self-tests of the gates",
    ],
    "deploy/helm/baton/.helmignore": ["image"],
    "package.json": ["install"],
    "scripts/prepare-root.mjs": ["install", "Python wheels", "image"],
    "node_modules/openid-client": ["Keycloak"],
    "scripts/runtime/package.json": ALL,
  };
  for (const [file, names] of Object.entries(cases)) {
    it(`runs ${names.length} for a change of ${file}`, () => {
      assert.deepEqual(namesOf(inTurn(0, file), /^Selected: .* has changed\)$/), names);
    });
  }

  it("keeps a changed test within a budget, and names what it leaves out", () => {
    const changed = ["packages/server/test/kafka.slow.test.ts", "deploy/helm/baton/.helmignore"];
    const selections = inTurn(0, ...changed);

    const bounded = withinBudget(selections, changed, 110);

    assert.deepEqual(
      bounded.flatMap(({ selected }) => selected),
      changed.slice(0, 1),
    );
    assert.ok(namesOf(bounded, /^NOT RUN: .*over the budget/).includes("image"));
    assert.deepEqual(withinBudget(selections, changed, Infinity), selections);
  });

  it("runs all when the changes are unknown", () => {
    const selections = select({ kind: "unknown", reason: "the clone is shallow" });

    assert.deepEqual(namesOf(selections, /^Selected: [^:]* \(the clone is shallow\)$/), ALL);
  });

  it("says why a suite runs, and names what does not", () => {
    const lines = inTurn(0, "deploy/Dockerfile").flatMap((selection) => selection.lines);

    assert.ok(lines.includes("Selected: image (deploy/Dockerfile has changed)"));
    assert.match(
      lines.join("\n"),
      /^NOT RUN: command line: \w.* \(no input has changed since 01234567\)$/m,
    );
    assert.match(lines.join("\n"), /^Selected: command line: \w.* \(in rotation\)$/m);
  });

  it("runs each unchanged file in exactly one turn of the rotation", () => {
    const turns = Array.from({ length: ROTATION_TURNS }, (_, turn) => inTurn(turn));
    const all = select({ kind: "unknown", reason: "" }).flatMap(({ selected }) => selected);

    const ran = turns.flat().flatMap(({ selected }) => selected);

    assert.deepEqual(ran.toSorted(), [...new Set(all)].toSorted());
  });

  it("always runs the fast tier, and the core of upgrades, access, kills and effects", () => {
    const optional = inTurn(0).flatMap(({ selected, omitted }) => [...selected, ...omitted]);

    const core = chooseFiles(ROOT, "slow", []).filter((file) => !optional.includes(file));

    assert.deepEqual(
      optional.filter((file) => !isSlow(file)),
      ["scripts/release.ts"],
    );
    // A new slow file belongs to a suite, or here.
    assert.deepEqual(
      core.map((file) => file.replace(/^.*test\/|(\.slow)?\.test\.ts$/g, "")).toSorted(),
      [
        "access/isolation",
        "access/leaks",
        "functions/function-kills",
        "functions/function-model",
        "torture/kill",
        "torture/rounds",
        "upgrade/behaviour/behaviour",
        "upgrade/from-3ab34cf7",
        "upgrade/from-3ad186d",
        "upgrade/from-7599a007",
        "upgrade/from-90241035",
        "upgrade/function-histories",
        "upgrade/untidy-programs",
      ],
    );
  });

  it("gives each selected file to exactly one shard", () => {
    const [files, selections] = [chooseFiles(ROOT, "all", []), inTurn(0)];

    const shards = [1, 2, 3].map((number) => filesToRun(files, selections, { number, count: 3 }));

    assert.deepEqual(shards.flat().toSorted(), filesToRun(files, selections).toSorted());
    assert.ok(shards.every((shard) => shard.length > 0));
  });

  it("has no pattern, and no alternative in one, that matches no file", () => {
    const patterns = SUITES.flatMap(({ tests, inputs }) => [...tests, ...inputs]);

    const unmatched = [...patterns, ...COMMON_INPUTS]
      .flatMap(alternativesOf)
      .filter((pattern) => globSync(pattern, { cwd: ROOT }).length === 0);

    assert.deepEqual(unmatched, []);
  });
});
