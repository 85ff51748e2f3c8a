/** All iterations of a loop give their children the same input. The child of a later iteration is then no replacement for an earlier one. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { aShop, deciding } from "./a-shop.ts";

describe("a loop whose children have the same input", () => {
  const baton = new TestedBaton();

  it("asks about the first child, which has begun again after the second one and has refunded", async (t) => {
    const failing = ["last 0", "last 1"];
    const { name, step, start, stateOf, runs, effects } = await aShop(baton, t, failing);
    const steps = {
      order: { workflow: name, input: null },
      last: step("last ${all.item}", { needs: ["order"] }),
    };
    const all = { loop: { items: [0, 1] }, needs: ["reserve"], steps };
    const id = await start({
      steps: { reserve: step("reserve", { compensate: step("free") }), all },
    });
    await stateOf(id);
    await runs.retry(id, deciding({ order: "again" }));
    await stateOf(id);
    failing.push("ship");
    await runs.retry(id, deciding({ all: "again", order: "again" }));
    await stateOf(id);

    await runs.retry(id, deciding({ "charge@*": "not_happened", "*": "again" }));

    const countOf = (what: string) => effects.filter((one) => one === what).length;
    assert.deepEqual(
      [await stateOf(id), countOf("refund"), countOf("charge")],
      ["succeeded", 1, 3],
    );
  });
});
