/** A skip or a tolerated failure lets a run go on without a step's result. What that step has done still counts in the next repair. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { until } from "../until.ts";
import { deciding, job, RunBench } from "./a-run-bench.ts";

describe("a step that the run has gone on without", () => {
  const bench = new RunBench();
  const later = {
    ship: job("ship", { needs: "charge" }),
    // Without the condition, the refund would also follow a failed charge.
    refund: job("refund", { needs: "ship", if: "ship.state == 'failed'", when: "failed" }),
  };
  const keysOf = (input: string) =>
    bench.calls.filter((one) => one.input === input).map(({ key }) => key);

  async function questionsOf(id: string) {
    await bench.over(id);
    const { steps } = await bench.operations.runRetryPlan(id, deciding({}));
    return steps.flatMap(({ step, danger }) => (danger ? step.replace(/@.*/, "") : []));
  }

  /** Answers that the charge was refunded. @returns the number of different keys with which `input` was sent */
  async function chargeAgain(id: string, input: string) {
    await bench.operations.runRetry(id, REVERSED);
    assert.equal((await bench.over(id)).state, "succeeded");
    return new Set(keysOf(input)).size;
  }

  const REFUNDED = ["charge", "refund"];
  const REVERSED = deciding({ "*": "reversed", refund: "again" });
  const STANDING = deciding({ "*": "happened" });

  it("is asked about, if it is a skipped refund in doubt", async () => {
    bench.doubted = ["refund"];
    const id = await bench.start({ steps: { charge: job("charge"), ...later } }, null, ["ship"]);
    await bench.over(id);
    await bench.operations.runSkip(id, "refund", STANDING);

    assert.deepEqual(await questionsOf(id), REFUNDED);
    assert.equal(await chargeAgain(id, "charge"), 2);
  });

  it("is asked about after a refund, if it was skipped while it ran", async () => {
    bench.held.set("charge", undefined);
    const id = await bench.start({ steps: { charge: job("charge"), ...later } }, null, ["ship"]);
    await until(() => bench.held.get("charge") !== undefined);
    await bench.operations.runSkip(id, "charge", deciding({ charge: "happened" }));
    await bench.held.get("charge")?.("succeeded");

    assert.deepEqual(await questionsOf(id), REFUNDED);
    assert.equal(await chargeAgain(id, "charge"), 2);
  });

  for (const [what, paid, charge] of [
    ["an each", "charge[0]", job("pay ${item}", { each: [1, 2], parallelMax: 1 })],
    [
      "a group",
      "first",
      { steps: { first: job("pay 1"), second: job("pay 2", { needs: "first" }) } },
    ],
    ["a child run", "first", { workflow: "pay" }],
  ] as const)
    it(`is asked about after a refund, if it is ${what} that was skipped halfway`, async () => {
      const steps = { first: job("pay 1"), second: job("pay 2", { needs: "first" }) };
      await bench.operations.workflowPut({ name: "pay", steps });
      const graph = { steps: { charge, ...later } };
      const id = await bench.start(graph, null, ["pay 2", "ship"]);
      await bench.over(id);
      await bench.operations.runSkip(id, "charge", STANDING);

      assert.deepEqual(await questionsOf(id), [paid, "refund"]);
      await assert.rejects(chargeAgain(id, "pay 1"), /or rerun the skipped step/);
      await bench.operations.runRerun(id, "charge", undefined, REVERSED);
      assert.deepEqual(
        [(await bench.over(id)).state, new Set(keysOf("pay 1")).size],
        ["succeeded", 2],
      );
    });

  it("runs again if its compensation has undone it after the skip", async () => {
    bench.doubted = ["charge"];
    const charge = job("charge", { idempotent: false, compensate: job("unpay") });
    const id = await bench.start({ steps: { charge, ship: later.ship } }, null, ["ship"]);
    await bench.over(id);
    await bench.operations.runSkip(id, "charge", STANDING);
    await bench.over(id);

    await bench.operations.runRetry(id, deciding({}));

    assert.deepEqual(
      [(await bench.over(id)).state, keysOf("unpay").length, new Set(keysOf("charge")).size],
      ["succeeded", 1, 2],
    );
  });

  it("is no question if it had failed without an effect", async () => {
    const graph = { steps: { charge: job("charge"), ...later } };
    const id = await bench.start(graph, null, ["charge", "ship"]);
    await bench.over(id);
    await bench.operations.runSkip(id, "charge");

    assert.deepEqual(await questionsOf(id), ["refund"]);
  });

  it("is covered by the question about its loop, once that loop has ended", async () => {
    const charge = { loop: { items: [1, 2] }, steps: { pay: job("pay ${charge.item}") } };
    bench.doubted = ["pay 2"];
    const id = await bench.start({ steps: { charge, ...later } }, null, ["ship"]);
    await bench.over(id);
    await bench.operations.runSkip(id, "pay", STANDING);

    assert.deepEqual(await questionsOf(id), REFUNDED);
  });

  it("must be reversed if it has happened in a loop that starts again", async () => {
    const steps = {
      reserve: job("reserve", { compensate: job("free") }),
      charge: job("charge", { needs: "reserve", idempotent: false }),
      ship: later.ship,
    };
    bench.doubted = ["charge"];
    const graph = { steps: { orders: { loop: { items: [1] }, steps } } };
    const id = await bench.start(graph);
    await bench.over(id);

    await assert.rejects(bench.operations.runRetry(id, STANDING), /charge cannot be kept/);
    await bench.operations.runRetry(id, deciding({ charge: "reversed" }));

    assert.deepEqual(
      [(await bench.over(id)).state, new Set(keysOf("charge")).size],
      ["succeeded", 2],
    );
  });

  it("is asked about after a refund, if it is an item in doubt that failuresMax has tolerated", async () => {
    const each = { each: [1, 2], failuresMax: 1, compensate: job("unpay") };
    bench.doubted = ["pay 2"];
    const steps = { charge: job("pay ${item}", each), ...later };
    const id = await bench.start({ steps }, null, ["ship"]);

    assert.deepEqual(await questionsOf(id), REFUNDED);
    assert.equal(await chargeAgain(id, "pay 2"), 2);
  });

  it("is asked about, if it is a finished item and a step has started beside its each", async () => {
    const steps = {
      pay: job("pay ${item}", { each: [1, 2], parallelMax: 1, idempotent: false }),
      book: job("book"),
      refund: job("refund", { needs: "book" }),
    };
    bench.doubted = ["pay 2"];

    assert.deepEqual(await questionsOf(await bench.start({ steps })), [
      "pay[0]",
      "pay[1]",
      "book",
      "refund",
    ]);
  });

  it("does not block the retry of another item, if it is in doubt and not idempotent", async () => {
    const pay = job("pay ${name.output}", { each: [1], idempotent: false });
    const steps = { name: { pass: "${item}" }, pay };
    bench.doubted = ["pay a", "pay b"];
    const id = await bench.start({
      steps: { orders: { each: ["a", "b"], failuresMax: 1, steps } },
    });
    await bench.over(id);
    const [item] = await bench.children(id);

    await bench.operations.runRetry(item?.id ?? "", deciding({ pay: "never_happened" }));

    assert.deepEqual([(await bench.over(id)).state, bench.ran.length], ["succeeded", 3]);
  });
});
