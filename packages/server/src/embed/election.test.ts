import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";

import { elect } from "./election.ts";

it("elects one of concurrent candidates after each leader's end, and leaves one file", async (t) => {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-"));
  t.after(() => rm(directory, { recursive: true }));
  for (let count = 1; count <= 12; count += 1) {
    const candidates = Array.from({ length: count }, () => createServer((one) => one.destroy()));

    const results = await Promise.all(candidates.map((one) => elect(directory, one)));
    for (const one of candidates) one.close();

    assert.equal(results.filter(({ isWon }) => isWon).length, 1);
    assert.equal(new Set(results.map(({ socket }) => socket)).size, 1);
  }
  assert.deepEqual(await readdir(directory), ["term-12"]);
});
