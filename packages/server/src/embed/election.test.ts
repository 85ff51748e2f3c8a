import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";

import { socketFile } from "@baton/sdk/internal";

import { aDirectory } from "../../test/a-directory.ts";
import { PLATFORMS, WINDOWS } from "../../test/platforms.ts";
import { elect } from "./election.ts";

for (const [name, platform] of PLATFORMS)
  it(`elects one of concurrent candidates after each leader's end, and leaves one file, as on ${name}`, async (t) => {
    const directory = await mkdtemp(path.join(tmpdir(), "baton-"));
    t.after(() => rm(directory, { recursive: true }));
    for (let count = 1; count <= 12; count += 1) {
      const candidates = Array.from({ length: count }, () =>
        createServer((one) => one.on("error", () => undefined).resume()),
      );

      const results = await Promise.all(candidates.map((one) => elect(directory, one, platform)));
      await Promise.all(candidates.map((one) => once(one.close(), "close")));

      assert.equal(results.filter(({ isWon }) => isWon).length, 1);
      assert.equal(new Set(results.map(({ socket }) => socket)).size, 1);
    }
    assert.deepEqual(await readdir(directory), [socketFile("", "term-12", platform)]);
  });

it("succeeds a leader whose port and process id another program has by now", async (t) => {
  const [first, second] = [createServer(), createServer()];
  t.after(() => [first.close(), second.close()]);
  const directory = aDirectory(t);
  const { socket } = await elect(directory, first, WINDOWS);
  await writeFile(socket, (await readFile(socket, "utf8")).replace(/\w{64}/, "0".repeat(64)));

  assert.equal((await elect(directory, second, WINDOWS)).isWon, true);
});
