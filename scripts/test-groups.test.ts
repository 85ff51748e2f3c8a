import assert from "node:assert/strict";
import { dirname } from "node:path";
import { it } from "node:test";

import { testFiles } from "./test-files.ts";
import { EXCLUSIVE, groupNameOf, groupsOf, ISOLATED, shardOf } from "./test-groups.ts";
import { SECONDS } from "./test-weights.ts";

const FILES = testFiles(dirname(import.meta.dirname));
const GROUPS = groupsOf(FILES);

it("gives each file to exactly one shard", () => {
  for (const count of [1, 2, 8, 300]) {
    const shards = Array.from({ length: count }, (_, index) =>
      shardOf(GROUPS, { number: index + 1, count }),
    );

    assert.deepEqual(
      shards
        .flat()
        .flatMap(({ files }) => files)
        .toSorted(),
      FILES,
    );
  }
});

it("makes the same groups of files in any order", () => {
  assert.deepEqual(groupsOf(FILES.toReversed()), GROUPS);
});

it("declares only files that exist and have a process of their own", () => {
  const declared = [...ISOLATED, ...EXCLUSIVE, ...Object.keys(SECONDS)];

  assert.deepEqual(
    declared.filter((file) => !FILES.includes(file) || groupNameOf(file) !== file),
    [],
  );
});
