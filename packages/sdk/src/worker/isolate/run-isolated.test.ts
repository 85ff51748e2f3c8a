import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task } from "../../jobs/task.ts";
import { createWorker } from "../create-worker.ts";

describe("a worker with an isolated task", () => {
  const cases = [
    ["no file", "process", /must be import\.meta\.url or __filename .* got "process"/],
    ["the main program", process.argv[1], /would run again for each job/],
  ] as const;

  for (const [name, isolate, message] of cases) {
    it(`is refused when isolate names ${name}`, () => {
      const tasks = [task({ name: "alone", isolate, run: () => 1 })];

      assert.throws(() => createWorker({ tasks }), { code: "invalid_argument", message });
    });
  }
});
