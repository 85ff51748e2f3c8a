/** Repairs in data of schema 0199 that are under way at the upgrade. Some of them were accepted without their questions. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop, retryWithoutAnswers, retryAnew } from "./a-shop.ts";

describe("a stored repair that was accepted without its questions", () => {
  const baton = new TestedBaton();
  const PAID_AGAIN = { "charge*": "reversed", "refund*": "again" } as const;

  it("does not continue a child graph that has refunded", async (t) => {
    const { name, start, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const id = await start({ steps: { order: { workflow: name } } });
    await stateOf(id);

    await retryWithoutAnswers(baton, id, PAID_AGAIN);

    assert.deepEqual([await stateOf(id), effects], ["failed", ["charge", "refund"]]);
    await assert.rejects(runs.retry(id), /charge@/);
    await retryAnew(runs, id, PAID_AGAIN);
    assert.deepEqual(
      [await stateOf(id), effects],
      ["succeeded", ["charge", "refund", "charge", "ship"]],
    );
  });

  it("does not continue a child function that has reacted", async (t) => {
    const { name, act, start, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const child = durable({
      name: `${name}-function`,
      run: (_: unknown, ctx) =>
        ctx.call("ship", act, "ship").catch(async (error: unknown) => {
          await ctx.call("alert", act, "alert");
          throw error;
        }),
    });
    await baton.worker({ workflows: [child] });
    const id = await start({ steps: { order: { workflow: child.name } } });
    await stateOf(id);

    await retryWithoutAnswers(baton, id, { "alert*": "happened" });

    assert.deepEqual([await stateOf(id), effects], ["failed", ["alert"]]);
    await assert.rejects(runs.retry(id), /alert@/);
  });

  it("is dropped if it has waited for a refund in finally", async (t) => {
    const shop = await aShop(baton, t, [], ["ship"]);
    const { step, start, stateOf, calls, effects, gates, runs } = shop;
    const refund = Promise.withResolvers<void>();
    t.after(() => refund.resolve());
    gates.set("refund", refund.promise);
    const steps = { charge: step("charge"), ship: step("ship", { needs: ["charge"] }) };
    const id = await start({ steps, finally: { refund: step("refund") } });
    await until(() => calls.includes("ship"));
    await runs.cancel(id);
    await until(() => calls.includes("refund"));
    await baton.pool.query(
      "update baton.run set state = (state::jsonb || $2::jsonb)::json where id = $1",
      [id, JSON.stringify({ deferred: [{ kind: "retried", isPlain: true }] })],
    );

    refund.resolve();

    assert.deepEqual([await stateOf(id), effects], ["cancelled", ["charge", "refund"]]);
    assert.match((await runs.get(id)).warnings.join(), /was not applied.*charge/);
  });
});
