/** The stories of the judge of effects, with Python workers: commands, kills and deployments on a simulated clock. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { generatePlan } from "../../packages/torture/src/effects/order-plan.ts";
import { randomOf } from "../../packages/torture/src/random.ts";
import { Story } from "../../packages/server/test/functions/effect-story.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { lacksPython } from "../python-environment.ts";
import { PythonSimulator } from "./functions-simulator.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 125, full: 750 }));
const EVENTS = ["succeeded", "failed", "cancelled", "retried", "resolved", "paused", "kill"];

describe("generated functions keep the bank's books right", { skip: lacksPython() }, () => {
  for (const [name, isMixed] of [
    ["in Python, with task groups and cancelled waits", false],
    ["when each new worker has the other SDK", true],
  ] as const) {
    it(name, { timeout: 120_000 + 500 * CASES }, async (t) => {
      const python = new PythonSimulator(t);
      const [reports, unseen] = [new Array<string>(), new Set(EVENTS)];

      for (let number = 0; number < CASES; number += 1) {
        const random = randomOf(SEED, number);
        let turn = number;
        const draw = (count: number) => Math.floor(random() * count);
        const generated = generatePlan(draw, draw(2) === 1);
        const story = await new Story(draw, generated, (plan, teller) => {
          python.kill();
          return isMixed && (turn += 1) % 2 === 0
            ? undefined
            : python.worker({ plan, cancelsTasks: !isMixed }, teller);
        }).play();
        for (const event of story.events) unseen.delete(event);
        if (story.faults.length > 0)
          reports.push(`${story.report()}\nSeed ${SEED}, story ${number}.`);
      }

      // These stories do not shrink, so the shortest report is shown.
      const [shortest] = reports.toSorted((a, b) => a.length - b.length);
      assert.ok(
        shortest === undefined,
        `${shortest} ${reports.length} stories have failed.\n${python.errors}`,
      );
      // The stories give attempts to steps that are not idempotent on purpose.
      const errors = python.errors.replaceAll(/^.*but is not declared idempotent.*\n/gm, "");
      assert.deepEqual({ errors, unseen: [...unseen] }, { errors: "", unseen: [] });
    });
  }
});
