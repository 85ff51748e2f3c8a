/** An undo that Baton offers either runs the compensation or says why it could not. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { durable, Fatal, RateLimited, type WorkflowContext } from "@baton/sdk";

import { runInProcess } from "../cli-in-process.ts";
import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

type Code = (ctx: WorkflowContext) => Promise<unknown>;

describe("the undo of an unresolved step", () => {
  const baton = new TestedBaton();
  const deploy = (name: string, code: Code) =>
    baton.worker({ workflows: [durable({ name, run: (_input, ctx) => code(ctx) })] });
  const undo = (id: string) =>
    runInProcess(["runs", "undo", id, "charge", "--wait"], {
      env: { BATON_ADDRESS: baton.server.address },
    });

  /** A run whose charge was in doubt, and which an operator has retried with the charge's result. */
  async function aRetriedOrder(inRetry: "sold out" | "waits before" | "waits after") {
    const name = randomUUID();
    const refunds: unknown[] = [];
    let isRetried = false;
    const reserve = () => {
      if (isRetried && inRetry === "sold out") throw new Fatal("sold out");
      if (isRetried && inRetry === "waits before") throw new RateLimited(3_600_000);
    };
    await deploy(name, async (ctx) => {
      await ctx.step("reserve", reserve, { compensate: () => 0 });
      await ctx.step("charge", () => Promise.reject(new Error("connection reset")), {
        compensate: (charge) => refunds.push(charge),
      });
      await ctx.waitFor("go");
    });
    const { runs } = baton.client;
    const { id } = await runs.start(name, null);
    await runs.wait(id);
    isRetried = true;
    await runs.retry(id, { decisions: [{ step: "charge", answer: "happened", result: "ch_1" }] });
    if (inRetry === "waits after") {
      await until(async () => (await runs.get(id)).pause !== undefined);
      await runs.retry(id, { decisions: [{ step: "charge", answer: "happened" }] });
    }
    if (inRetry !== "sold out")
      await baton.suspendedAt(id, inRetry === "waits before" ? "reserve" : "signal:go");
    return { id, refunds };
  }

  for (const inRetry of ["sold out", "waits before"] as const)
    it(`is not offered for a kept step to which the retry has not come back: ${inRetry}`, async () => {
      const { runs } = baton.client;
      const { id, refunds } = await aRetriedOrder(inRetry);
      if (inRetry === "waits before") await runs.cancel(id);

      const { unresolved } = await runs.wait(id);

      assert.partialDeepStrictEqual(unresolved, [{ step: "charge", canUndo: false }]);
      await assert.rejects(runs.undo(id, "charge"), /ended before it came back to charge/);
      await runs.dismiss(id, "charge");
      assert.deepEqual([(await runs.wait(id)).unresolved, refunds], [[], []]);
    });

  it("refunds a kept step to which the retry had come back before a forced cancel", async () => {
    const { id, refunds } = await aRetriedOrder("waits after");
    await baton.client.runs.cancel(id, { force: true });
    await baton.client.runs.wait(id);

    const { exitCode, stderr } = await undo(id);

    assert.equal(exitCode, 0, stderr);
    assert.deepEqual(refunds, ["ch_1"]);
  });

  const CHANGES: Record<string, [Code, RegExp]> = {
    "has lost its compensation": [(ctx) => ctx.step("charge", () => 1), /does not reach that step/],
    "is of another kind": [(ctx) => ctx.sleep("charge", "1h"), /is recorded as "step"/],
  };
  for (const [change, [changed, reason]] of Object.entries(CHANGES))
    it(`fails with its reason while the step ${change}, and works after a rollback`, async () => {
      const { runs } = baton.client;
      const name = randomUUID();
      const refunds: unknown[] = [];
      const original: Code = async (ctx) => {
        await ctx.step("charge", () => "ch_1", { compensate: (charge) => refunds.push(charge) });
        await ctx.waitFor("go");
      };
      const first = await deploy(name, original);
      const { id } = await runs.start(name, null);
      await baton.suspendedAt(id, "signal:go");
      await runs.cancel(id, { force: true });
      await first.stop();
      const second = await deploy(name, changed);

      const { exitCode, stderr } = await undo(id);

      assert.equal(exitCode, 1);
      assert.match(stderr, reason);
      assert.match((await runs.get(id)).unresolved[0]?.message ?? "", reason);
      await second.stop();
      await deploy(name, original);
      assert.deepEqual([(await undo(id)).exitCode, refunds], [0, ["ch_1"]]);
    });
});
