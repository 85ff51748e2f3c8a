/** The laws of docs/function-reference.md, over generated stories. See "Judge of effects" in test/README.md. */
import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { inspect } from "node:util";

import * as fc from "fast-check";

import { generatePlan } from "../../../torture/src/effects/order-plan.ts";
import { randomOf } from "../../../torture/src/random.ts";
import { SEED, sized } from "../seed.ts";
import { Story } from "./effect-story.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 400, full: 5_000 }));
const events = new Set<string>();

// A hook at the top gives this file a process of its own, whose clocks the stories replace.
after(() => events.clear());

describe("generated functions under commands, kills and deployments", () => {
  it("keep the bank's books right", { timeout: 120_000 + 100 * CASES }, async () => {
    // The first draws make the function, and shrink. The seed gives all later ones.
    const draws = fc.array(fc.noBias(fc.nat(839)), { minLength: 60, maxLength: 60 });
    const property = fc.property(draws, fc.noShrink(fc.nat()), async (first, seed) => {
      const [rest, random] = [first.toReversed(), randomOf(seed)];
      const draw = (count: number) => (rest.pop() ?? Math.floor(random() * count)) % count;
      const plan = generatePlan(draw, draw(2) === 1);

      const story = new Story(draw, plan);

      await story.play().catch((error: unknown) => story.faults.push(`threw: ${inspect(error)}`));

      for (const event of story.events) events.add(event);
      if (story.faults.length > 0) throw new Error(story.report());
    });

    // The default report begins with the draws, which tell a reader nothing.
    const reporter: fc.UniversalPlugin = () => ({
      onAllRunsComplete: ({ failed, errorInstance, numRuns }) => {
        const report =
          errorInstance instanceof Error ? errorInstance.message : inspect(errorInstance);
        const command = `BATON_TEST_SEED=${SEED} BATON_TEST_CASES=${numRuns} npm test -- functions/effects`;
        assert.ok(!failed, `${report}\nRepeat it:\n  ${command}`);
      },
    });
    await fc.assert(property, {
      seed: SEED,
      numRuns: CASES,
      noDefaultPlugins: true,
      plugins: [reporter],
    });

    const wanted = ["succeeded", "failed", "cancelled", "retried", "resolved", "paused", "kill"];
    assert.deepEqual(
      wanted.filter((event) => !events.has(event)),
      [],
    );
  });
});
