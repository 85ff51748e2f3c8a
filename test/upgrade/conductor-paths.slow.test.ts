/** The JSONPath of executions that 7599a007 has started, against the code of that release. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";

import * as fc from "fast-check";

import { findByLegacyPath } from "../../packages/server/src/compat/conductor/legacy/legacy-json-path.ts";
import { SEED } from "../../packages/server/test/seed.ts";
import { extractTree, missingHistory } from "../../scripts/revisions.ts";
import { TODAY } from "./release.ts";

interface OldPaths {
  parseJsonPath(path: string): readonly unknown[] | undefined;
  findByPath(value: unknown, path: readonly unknown[]): unknown;
}

const commit = "7599a007";
const name = fc.constantFrom("a", "b", "0", "length", "a-b");
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(null, true, false, 0, 1, 5, 1.5, "", "5", "a"),
    fc.array(tie("value"), { maxLength: 4 }),
    fc.dictionary(name, tie("value"), { noNullPrototype: true }),
  ),
}));
const joined = (...parts: readonly (string | fc.Arbitrary<string>)[]): fc.Arbitrary<string> =>
  fc
    .tuple(...parts.map((part) => (typeof part === "string" ? fc.constant(part) : part)))
    .map((texts) => texts.join(""));
const operand = fc.constantFrom(
  "@",
  "@.a",
  "@.b.a",
  "@.a-b",
  "@.length",
  "1",
  "5",
  "-1.5",
  "'5'",
  '"a"',
  "null",
  "true",
);
const operator = fc.constantFrom(" == ", "!=", " < ", ">=", " =~ ");
const { test } = fc.letrec<{ test: string }>((tie) => ({
  test: fc.oneof(
    { maxDepth: 2 },
    joined(operand, operator, operand),
    operand,
    joined("!", tie("test")),
    joined("(", tie("test"), ")"),
    joined(tie("test"), fc.constantFrom(" && ", "||"), tie("test")),
  ),
}));
const edge = fc.constantFrom("", "0", "1", "2", "-1", "-2");
const selector = fc.oneof(
  joined(fc.constantFrom(".", ".."), name),
  joined("['", name, "']"),
  joined("[", edge, "]"),
  joined("[", edge, ":", edge, "]"),
  joined("[?(", test, ")]"),
  fc.constantFrom("[*]", ".*", ".length()", ".size()", ".sum()"),
);
const jsonPath = fc.array(selector, { maxLength: 3 }).map((parts) => parts.join(""));

it(
  `paths find what they found in ${commit}`,
  { skip: await missingHistory(TODAY, commit) },
  async (t) => {
    const directory = await mkdtemp(path.join(tmpdir(), "baton-paths-"));
    t.after(() => rm(directory, { recursive: true, force: true }));
    await extractTree(TODAY, `${commit}:packages/server/src/domain`, directory);
    const old: OldPaths = await import(path.join(directory, "conductor/json-path.ts"));
    await fc.assert(
      fc.property(value, jsonPath, (given, text) => {
        const expected = old.findByPath(given, old.parseJsonPath(text) ?? []);
        assert.deepEqual(findByLegacyPath(given, text), expected);
      }),
      { seed: SEED, numRuns: 20_000 },
    );
  },
);
