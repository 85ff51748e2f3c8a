/** A repair runs an earlier step again. The operator must have an answer that neither repeats nor loses the later effects. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { until } from "../until.ts";
import { deciding, job, RunBench } from "./a-run-bench.ts";

describe("an effect behind an undone step", () => {
  const bench = new RunBench();
  const reserve = job("reserve", { compensate: job("free") });
  const keysOf = (input: string) =>
    bench.calls.filter((one) => one.input === input).map(({ key }) => key);

  async function aFailedRun(steps: object, failing: string[] = ["ship charge"]) {
    const id = await bench.start({ steps }, null, failing);
    await bench.over(id);
    return id;
  }

  async function retry(id: string, answers: Record<string, string>) {
    await bench.operations.runRetry(id, deciding(answers));
    return (await bench.over(id)).state;
  }

  const ship = job("ship ${charge.output}");
  const charge = job("charge");
  const blocks = {
    "a group": { needs: "reserve", steps: { charge } },
    "a group in a group": { needs: "reserve", steps: { inner: { steps: { charge } } } },
    "a switch": { needs: "reserve", switch: "card", cases: { card: { charge } } },
    "a group that does not depend on the undone step": {
      steps: { charge: { ...charge, needs: "reserve" } },
    },
  };
  for (const [what, pay] of Object.entries(blocks))
    // No step can need a step inside a switch.
    for (const needs of "switch" in pay ? ["pay"] : ["pay", "charge"])
      it(`is kept with its output in ${what}, while the step after ${needs} waits`, async () => {
        const id = await aFailedRun({ reserve, pay, ship: { ...ship, needs } });
        bench.held.set("reserve", undefined);

        await bench.operations.runRetry(id, deciding({ charge: "keep" }));

        await until(() => bench.held.get("reserve") !== undefined);
        const { steps } = await bench.operations.runGet(id);
        assert.equal(steps.find(({ name }) => name === "ship")?.state, "pending");
        await bench.held.get("reserve")?.("succeeded");
        assert.equal((await bench.over(id)).state, "succeeded");
        assert.deepEqual(bench.ran.slice(4), ["reserve", "ship charge"]);
      });

  it("stays kept if the earlier step fails in the retry", async () => {
    const id = await aFailedRun({ reserve, pay: blocks["a group"], ship });
    bench.failing = ["reserve"];

    assert.equal(await retry(id, { charge: "keep" }), "failed");
    assert.equal(await retry(id, { charge: "keep" }), "succeeded");

    assert.deepEqual(bench.ran.slice(4), ["reserve", "reserve", "ship charge"]);
  });

  it("waits for its group again if it is no longer kept before that group has started", async () => {
    const graph = { failFast: true, steps: { reserve, pay: blocks["a group"], ship } };
    const id = await bench.start(graph, null, ["ship charge"]);
    await bench.over(id);
    bench.failing = ["reserve"];
    await retry(id, { charge: "happened" });
    bench.held.set("reserve", undefined);

    await bench.operations.runRetry(id, deciding({ charge: "not_happened" }));

    await until(() => bench.held.get("reserve") !== undefined);
    const { steps } = await bench.operations.runGet(id);
    assert.notEqual(steps.find(({ name }) => name === "charge")?.state, "running");
    await bench.held.get("reserve")?.("succeeded");
    await bench.over(id);
    assert.deepEqual(bench.ran.slice(4), ["reserve", "reserve", "charge", "ship charge"]);
  });

  for (const [what, pay] of Object.entries({
    "a case that was not chosen": {
      switch: "${choose.output}",
      cases: { card: { charge }, invoice: { bill: job("bill") } },
    },
    "a group whose condition is false": { if: "choose.output == 'card'", steps: { charge } },
  }))
    it(`does not run again in ${what}`, async () => {
      const ways = ["card", "invoice"];
      bench.results.set("choose", () => ways.shift());
      const refund = job("refund", { needs: "ship", when: "failed" });
      const steps = { choose: job("choose"), pay, ship: job("ship", { needs: "pay" }), refund };
      const id = await aFailedRun(steps, ["ship", "ship"]);
      await retry(id, { choose: "again", charge: "happened", refund: "again" });

      const state = await retry(id, { charge: "not_happened", refund: "again", "*": "happened" });

      assert.deepEqual([state, keysOf("charge").length], ["succeeded", 1]);
    });

  it("cannot be kept in a loop of finally, which starts again", async () => {
    const steps = { refund: job("refund"), notify: job("notify", { needs: "refund" }) };
    const graph = { steps: { charge }, finally: { refunds: { loop: { items: [1] }, steps } } };
    const id = await bench.start(graph, null, ["charge", "notify"]);
    await bench.over(id);

    await assert.rejects(retry(id, { refund: "happened" }), /refund cannot be kept/);
  });

  it("is continued, if another of its needsAny has started it", async () => {
    const each = { each: [1, 2], parallelMax: 1, idempotent: false };
    const pay = job("pay ${item}", { ...each, needs: ["a", "b"], needsAny: true });
    const id = await aFailedRun({ a: job("a"), b: job("b"), pay }, ["a", "pay 2"]);

    assert.deepEqual([await retry(id, { "*": "keep" }), keysOf("pay 1").length], ["succeeded", 1]);
  });

  it("asks about the old unlock after a loop has locked again", async () => {
    const orders = { loop: { items: [1] }, steps: { lock: job("lock"), reserve } };
    const steps = { orders, ship: job("ship", { needs: "orders" }) };
    const id = await bench.start({ steps, finally: { unlock: job("unlock") } }, null, ["ship"]);
    await bench.over(id);

    await bench.operations.runRetry(id, deciding({ orders: "reversed", unlock: "happened" }));

    assert.deepEqual(await bench.asked(id), ["unlock"]);
    assert.equal(await retry(id, { unlock: "again" }), "succeeded");
    assert.deepEqual([new Set(keysOf("lock")).size, new Set(keysOf("unlock")).size], [2, 2]);
  });

  it("is no question in a group that was undone after a rerun inside it", async () => {
    const pay = { steps: { charge, ship }, compensate: job("refund") };
    const id = await aFailedRun({ pay }, []);
    bench.failing = ["ship charge"];
    await bench.operations.runRerun(id, "ship", undefined, deciding({ charge: "happened" }));
    await bench.over(id);

    assert.equal(await retry(id, {}), "succeeded");

    assert.equal(new Set(keysOf("charge")).size, 2);
  });

  it("is asked about in the items of an undone each, also if one item is in doubt", async () => {
    const seat = job("seat ${item}", { needs: "charge", compensate: job("free") });
    const steps = { charge: { ...charge, idempotent: true }, seat };
    const refund = job("refund", { needs: "orders", when: "failed" });
    bench.doubted = ["seat 2"];
    const id = await aFailedRun({ orders: { each: [1, 2], parallelMax: 1, steps }, refund }, []);

    const plan = await bench.operations.runRetryPlan(id, deciding({}));

    assert.equal(plan.steps.filter(({ step }) => step.startsWith("charge@")).length, 2);
  });

  it("runs before finally again, although only a step in finally has failed", async () => {
    await bench.operations.workflowPut({ name: "idle", steps: { idle: { pass: 1 } } });
    const last = { log: job("log"), unlock: job("unlock", { needs: "log" }) };
    const graph = { steps: { charge }, finally: last, onFailure: "idle" };
    const id = await bench.start(graph, null, ["unlock"]);
    await bench.over(id);

    await assert.rejects(retry(id, { charge: "not_happened" }), /log: /);
    assert.equal(await retry(id, { charge: "not_happened", log: "again" }), "succeeded");

    assert.deepEqual(bench.ran.slice(3), ["charge", "log", "unlock"]);
  });

  it("is no longer kept once the compensation of its group has undone it", async () => {
    const steps = { charge, check: job("check", { needs: "charge" }) };
    const pay = { needs: "reserve", steps, compensate: job("refund") };
    const failing = ["check", "ship charge"];
    const id = await aFailedRun({ reserve, pay, ship: { ...ship, needs: "pay" } }, failing);

    assert.equal(await retry(id, { charge: "keep" }), "failed");
    assert.equal(await retry(id, {}), "succeeded");

    assert.equal(new Set(keysOf("charge")).size, 2);
  });

  it("runs under its old key with the answer again, if its loop starts from its beginning", async () => {
    const steps = { reserve, charge: { ...charge, needs: "reserve" }, ship };
    const id = await aFailedRun({ orders: { loop: { items: [1] }, steps } });

    await assert.rejects(retry(id, { charge: "happened" }), /under the old idempotency keys/);
    assert.equal(await retry(id, { charge: "again" }), "succeeded");

    assert.deepEqual([keysOf("charge").length, new Set(keysOf("charge")).size], [2, 1]);
  });

  it("is kept only for the current iteration of a loop that goes on", async () => {
    const steps = {
      lock: job("lock"),
      charge: { ...charge, needs: "lock" },
      ship,
      unlock: job("unlock", { needs: "ship", when: "ended" }),
    };
    const id = await aFailedRun({ orders: { loop: { items: [1, 2] }, steps } });

    const state = await retry(id, {
      lock: "again",
      charge: "keep",
      unlock: "again",
      "*": "happened",
    });

    assert.deepEqual(
      [state, bench.ran.slice(4).join()],
      ["succeeded", "lock,ship charge,unlock,lock,charge,ship charge,unlock"],
    );
  });

  describe("in an each whose list is computed again", () => {
    const each = { each: "${reserve.output}", parallelMax: 1, idempotent: true };

    for (const { what, doubted = [], failing = [], asked } of [
      { what: "an item in doubt", doubted: ["pay a"], asked: "pay[0]: in_doubt" },
      { what: "a finished item", failing: ["pay b"], asked: "pay[0]: outdated" },
      { what: "succeeded", failing: ["end"], asked: "pay: outdated" },
    ])
      it(`is asked about if it has ${what}`, async () => {
        bench.results.set("reserve", () => ["a", "b"]);
        bench.doubted = doubted;
        const pay = job("pay ${item}", each);
        const id = await aFailedRun({ reserve, pay, end: job("end", { needs: "pay" }) }, failing);

        const plan = await bench.operations.runRetryPlan(id, deciding({}));

        assert.deepEqual(
          plan.steps.flatMap(({ step, danger }) => (danger ? `${step}: ${danger}` : [])),
          [asked],
        );
        assert.equal(await retry(id, { pay: "reversed" }), "succeeded");
        assert.equal(new Set(keysOf("pay a")).size, 2);
      });
  });
});
