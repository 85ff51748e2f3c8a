import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { aFakeClock } from "./fake-clock.ts";

it("never shows a process the real time while its clock is set", async (t) => {
  const directory = await mkdtemp(path.join(tmpdir(), "baton-clock-"));
  t.after(() => rm(directory, { recursive: true }));
  const clock = await aFakeClock("unused", directory, "server");
  const file = clock.environment["FAKETIME_TIMESTAMP_FILE"] ?? "";
  await clock.set(60);
  const seen = new Set<string>();

  for (let round = 0; round < 50; round += 1) {
    const setting = clock.set(60).then(() => true);
    do seen.add(readFileSync(file, "utf8").trim());
    while (!(await Promise.race([setting, nextTurn(false)])));
  }

  assert.deepEqual([...seen], ["+60"]);
});
