/** A repair arrives twice, as after a double click, or arrives while the step that it names is running. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, Fatal, task, type BatonError } from "@baton/sdk";

import { runCli } from "../../packages/server/test/cli.ts";
import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop } from "./a-shop.ts";

const REFUSED = { code: "change_refused" };
const STALE = { ...REFUSED, message: /repair count is 1, not 0/ };
const REFUND_AGAIN = [{ step: "refund", answer: "again" }] as const;
const CHARGE_AGAIN = [{ step: "charge", answer: "reversed" }, ...REFUND_AGAIN] as const;

describe("a repair that is sent again", () => {
  const baton = new TestedBaton();
  const cli = (t: TestContext, ...words: string[]) =>
    runCli(testCleanup(t), [...words, "--address", baton.server.address]);
  let count = 0;

  /** An order that has charged, has failed to ship, and has refunded. */
  async function aRefundedOrder(t: TestContext, form: "graph" | "function" = "graph") {
    const name = `order-${(count += 1)}`;
    const effects = new Array<string>();
    const declined = new Set(["ship"]);
    const blocked = new Set<string>();
    const release = Promise.withResolvers<void>();
    t.after(() => release.resolve());
    const act = task({
      name: `act-${count}`,
      run: async (what: string) => {
        if (declined.has(what)) throw new Fatal("Declined.");
        effects.push(what);
        if (blocked.has(what)) await release.promise;
      },
    });
    const order = durable({
      name,
      run: async (_: null, ctx) => {
        await ctx.call("charge", act, "charge");
        await ctx.call("ship", act, "ship").catch(async (error: unknown) => {
          await ctx.call("refund", act, "refund");
          throw error;
        });
      },
    });
    await baton.worker({ tasks: [act], workflows: form === "function" ? [order] : [] });
    const step = (input: string) => ({ task: act.name, input });
    if (form === "graph")
      await baton.client.workflows.put({
        name,
        steps: {
          charge: step("charge"),
          ship: { ...step("ship"), needs: ["charge"] },
          refund: { ...step("refund"), needs: ["ship"], when: "failed" },
        },
      });
    const { id } = await baton.client.runs.start(name, null);
    const { steps } = await baton.client.runs.wait(id);
    const jobId = steps.find((one) => one.name === "ship")?.jobId ?? "";
    const { client } = baton;
    return { id, jobId, effects, declined, blocked, release: release.resolve, client };
  }

  /** The same order after a rerun of `charge`, while `running` has had its effect and has not returned. */
  async function aRunningOrder(
    t: TestContext,
    running: "charge" | "ship",
    form?: "graph" | "function",
  ) {
    const order = await aRefundedOrder(t, form);
    order.declined.clear();
    order.blocked.add(running);
    await order.client.runs.rerun(order.id, "charge", undefined, { decisions: REFUND_AGAIN });
    await until(() => order.effects.at(-1) === running);
    return order;
  }

  for (const running of ["charge", "ship"] as const)
    it(`asks before a rerun of a graph repeats ${running} while it is running`, async (t) => {
      const { id, effects, release, client } = await aRunningOrder(t, running);

      await assert.rejects(client.runs.rerun(id, "charge"), { ...REFUSED, message: /is running/ });

      const [asked] = (await client.runs.planRerun(id, "charge")).steps;
      assert.deepEqual([asked?.step, asked?.action, asked?.danger], [running, "decide", "running"]);
      release();
      await client.runs.wait(id);
      assert.deepEqual(effects, ["charge", "refund", "charge", "ship"]);
    });

  for (const form of ["graph", "function"] as const)
    it(`skips a running step of a ${form} only with a decision that names it and fits`, async (t) => {
      const { id, client } = await aRunningOrder(t, "charge", form);
      const skip = (step: string, answer: "happened" | "again") =>
        client.runs.skip(id, "charge", { decisions: [{ step, answer }] });

      await assert.rejects(client.runs.skip(id, "charge"), REFUSED);
      await assert.rejects(skip("*", "happened"), REFUSED);
      await assert.rejects(skip("charge", "again"), REFUSED);
      const [asked] = (await client.runs.planSkip(id, "charge")).steps;
      await skip("charge", "happened");

      assert.deepEqual(
        [asked?.step, asked?.action, asked?.danger],
        ["charge", "decide", "running"],
      );
      const { steps } = await client.runs.get(id);
      assert.equal(steps.find(({ name }) => name === "charge")?.state, "skipped");
    });

  it("refuses a rerun until a cancelled run has stopped", async (t) => {
    const { id, client } = await aRunningOrder(t, "charge");
    await client.runs.cancel(id);

    await assert.rejects(client.runs.rerun(id, "charge"), {
      ...REFUSED,
      message: /still stopping/,
    });
  });

  it("refuses a retry while a compensation is running", async (t) => {
    const { step, start, stateOf, calls, gates, runs } = await aShop(baton, t, ["ship"]);
    const refund = Promise.withResolvers<void>();
    t.after(() => refund.resolve());
    gates.set("refund", refund.promise);
    const charge = step("charge", { compensate: step("refund") });
    const id = await start({ steps: { charge, ship: step("ship", { needs: ["charge"] }) } });
    await until(() => calls.includes("refund"));

    await assert.rejects(runs.retry(id), { ...REFUSED, message: /still stopping/ });

    refund.resolve();
    assert.deepEqual([await stateOf(id), calls], ["failed", ["charge", "ship", "refund"]]);
  });

  it("refuses a retry while a function that has thrown is compensating", async (t) => {
    const [refunding, refunded] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    t.after(() => refunded.resolve());
    const compensate = () => (refunding.resolve(), refunded.promise);
    const order = durable({
      name: "compensating-order",
      run: async (_: null, ctx) => {
        await ctx.step("charge", () => 1, { compensate });
        throw new Fatal("Down.");
      },
    });
    await baton.worker({ workflows: [order] });
    const { runs } = baton.client;
    const { id } = await runs.start("compensating-order", null);
    await refunding.promise;

    await assert.rejects(runs.retry(id), { ...REFUSED, message: /still stopping/ });

    refunded.resolve();
    assert.equal((await runs.wait(id)).state, "failed");
  });

  for (const form of ["graph", "function"] as const)
    it(`does not apply old decisions to the next failure of a ${form}`, async (t) => {
      const { id, jobId, effects, declined, client } = await aRefundedOrder(t, form);
      const { repairCount } = await client.runs.planRetry(id);
      const options = { decisions: CHARGE_AGAIN, repairCount };
      declined.add("refund");
      await client.runs.retry(id, options);
      await client.runs.wait(id);

      await assert.rejects(client.runs.retry(id, options), STALE);

      await assert.rejects(client.runs.retry(id, { repairCount }), STALE);
      await assert.rejects(client.runs.planRetry(id, { repairCount }), STALE);
      await assert.rejects(client.runs.rerun(id, "ship", undefined, { repairCount }), STALE);
      await assert.rejects(client.runs.skip(id, "ship", { repairCount }), STALE);
      await assert.rejects(client.redrive(jobId, { repairCount }), STALE);
      assert.deepEqual(effects, ["charge", "refund", "charge"]);
    });

  for (const form of ["graph", "function"] as const)
    it(`takes the same answers for the next failure of a ${form} only with its new count`, async (t) => {
      const { id, effects, client } = await aRefundedOrder(t, form);
      const { questionsId } = await client.runs.planRetry(id);
      const options = { decisions: CHARGE_AGAIN };
      await client.runs.retry(id, options);
      await client.runs.wait(id);

      await assert.rejects(client.runs.retry(id, options), /same repair.*--repair-count 1/);
      await assert.rejects(client.runs.retry(id, { ...options, questionsId }), /other questions/);

      assert.deepEqual(effects, ["charge", "refund", "charge", "refund"]);
      await client.runs.retry(id, { ...options, repairCount: 1 });
      await client.runs.wait(id);
      assert.equal(effects.length, 6);
    });

  it("does not answer a second failure with a bulk retry that is sent twice", async (t) => {
    const { id, effects, client } = await aRefundedOrder(t);
    const { questionsId } = await client.runs.planRetry(id);
    const { workflow } = await client.runs.get(id);
    const send = (more: object) =>
      client.runs.changeMany("retry", { workflow }, { decisions: CHARGE_AGAIN, ...more });
    await send({ questionsId });
    await client.runs.wait(id);

    await send({ questionsId });
    await send({});

    await client.runs.wait(id);
    assert.deepEqual(effects, ["charge", "refund", "charge", "refund"]);
  });

  it("accepts one of two simultaneous repairs with the same repair count", async (t) => {
    const { id, effects, declined, client } = await aRefundedOrder(t);
    declined.clear();
    const rerun = () =>
      baton.client.runs.rerun(id, "charge", undefined, { decisions: REFUND_AGAIN, repairCount: 0 });

    const results = await Promise.allSettled([rerun(), rerun()]);

    assert.deepEqual(results.map(({ status }) => status).toSorted(), ["fulfilled", "rejected"]);
    await client.runs.wait(id);
    assert.deepEqual(effects, ["charge", "refund", "charge", "ship"]);
  });

  it("gets its repair count from the CLI's dry run, and from a refusal with questions", async (t) => {
    const { id, client } = await aRefundedOrder(t);
    const retry = ["runs", "retry", id, "--not-happened", "charge", "--again", "refund"];

    const { stdout } = await cli(t, ...retry, "--dry-run");
    const first = await cli(t, ...retry, "--repair-count", "0");
    await client.runs.wait(id);
    const second = await cli(t, ...retry, "--repair-count", "0");

    assert.match(stdout, /--repair-count 0/);
    assert.equal(first.exitCode, 0);
    assert.match(second.stderr, STALE.message);
    await assert.rejects(client.runs.retry(id), ({ details, message }: BatonError) => {
      assert.equal(details["repairCount"], 1);
      return message.includes("--repair-count 1");
    });
  });

  it("does not advise a rerun when its decisions have been carried out already", async (t) => {
    const { id, declined, client } = await aRefundedOrder(t);
    declined.clear();
    await client.runs.retry(id, { decisions: CHARGE_AGAIN });
    await client.runs.wait(id);

    await assert.rejects(client.runs.retry(id, { decisions: CHARGE_AGAIN }), {
      message: /no decision about "refund".* An earlier repair may have/,
    });
  });

  it("refuses the redrive of a step in doubt, and takes a retry with its answer", async (t) => {
    const { client } = await aRefundedOrder(t);
    let attemptCount = 0;
    const pay = task({
      name: "pay-once",
      idempotent: false,
      run: () => ((attemptCount += 1) === 1 ? Promise.reject(new Error("Lost.")) : null),
    });
    await baton.worker({ tasks: [pay] });
    await client.workflows.put({
      name: "payment",
      steps: { pay: { task: pay.name, input: null } },
    });
    const { id } = await client.runs.start("payment", null);
    const { steps } = await client.runs.wait(id);

    await assert.rejects(client.redrive(steps[0]?.jobId ?? ""), /A redrive takes no decisions/);
    await client.runs.retry(id, { decisions: [{ step: "pay", answer: "never_happened" }] });

    assert.equal((await client.runs.wait(id)).state, "succeeded");
  });
});
