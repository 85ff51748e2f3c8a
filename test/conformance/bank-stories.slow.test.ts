/** The stories of the judge of effects, with Python workers: commands, kills and deployments on a simulated clock. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { randomOf } from "../../packages/server/src/torture/random.ts";
import { Story } from "../../packages/server/test/functions/effect-story.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { lacksPython } from "../python-environment.ts";
import { PythonSimulator } from "./functions-simulator.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 250, full: 1_500 }));
const EVENTS = ["succeeded", "failed", "cancelled", "retried", "resolved", "paused", "kill"];

describe("generated functions keep the bank's books right", { skip: lacksPython() }, () => {
  for (const [name, isMixed] of [
    ["in Python, with task groups and cancelled waits", false],
    ["when each new worker has the other SDK", true],
  ] as const) {
    it(name, { timeout: 120_000 + 500 * CASES }, async (t) => {
      const python = new PythonSimulator(t);
      const [faults, unseen] = [new Array<string>(), new Set(EVENTS)];

      for (let number = 0; number < CASES; number += 1) {
        const random = randomOf(SEED, number);
        let turn = number;
        const story = await new Story(
          (count) => Math.floor(random() * count),
          undefined,
          undefined,
          (plan, teller) => {
            python.kill();
            return isMixed && (turn += 1) % 2 === 0
              ? undefined
              : python.worker({ plan, cancelsTasks: !isMixed }, teller);
          },
        ).play();
        for (const event of story.events) unseen.delete(event);
        for (const fault of story.faults)
          faults.push(`${number}: ${fault}, after ${story.events.join()}`);
      }

      assert.deepEqual(
        { faults, errors: python.errors, unseen: [...unseen] },
        { faults: [], errors: "", unseen: [] },
      );
    });
  }
});
