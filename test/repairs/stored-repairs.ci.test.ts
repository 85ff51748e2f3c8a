/** Repairs in data of schema 0199 that are under way at the upgrade. Some of them were accepted without their questions. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop, deciding, retryWithoutAnswers } from "./a-shop.ts";

describe("a stored repair that was accepted without its questions", () => {
  const baton = new TestedBaton();
  const PAID_AGAIN = { "charge*": "not_happened", "refund*": "again" } as const;

  it("does not continue a child graph that has refunded", async (t) => {
    const { name, start, stateOf, effects, runs } = await aShop(baton, t, ["ship"]);
    const id = await start({ steps: { order: { workflow: name } } });
    await stateOf(id);

    await retryWithoutAnswers(baton, id, PAID_AGAIN);

    assert.deepEqual([await stateOf(id), effects], ["failed", ["charge", "refund"]]);
    await assert.rejects(runs.retry(id), /charge@/);
    await runs.retry(id, deciding(PAID_AGAIN));
    assert.deepEqual(
      [await stateOf(id), effects],
      ["succeeded", ["charge", "refund", "charge", "ship"]],
    );
  });

  it("does not continue a child function that has reacted, although its state has isPlain", async (t) => {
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

    await retryWithoutAnswers(baton, id, { "alert*": "happened" }, ({ pool }) =>
      pool.query(
        `update baton.run_finished set state = jsonb_set(state::jsonb, '{function,fromParent}', $2::jsonb)::json where parent_id = $1`,
        [id, JSON.stringify({ decisions: [], hasOuterReaction: false, isPlain: true })],
      ),
    );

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

describe("a stored timer that repeats a child, and has the bit 1 in its flags", () => {
  const baton = new TestedBaton();

  async function setBitInTimers(): Promise<void> {
    await baton.pool.query(`
      create or replace function public.set_bit_1() returns trigger language plpgsql as
        $$ begin new.branch := coalesce(new.branch, 0) | 1; return new; end $$;
      create or replace trigger set_bit_1 before insert on baton.timer
        for each row when (new.what = 'resume' and new.step = 4) execute function public.set_bit_1()`);
  }

  it("repeats a succeeded item whose each has the answer again", async (t) => {
    const { step, start, stateOf, calls, runs } = await aShop(baton, t, ["mail 2"]);
    const steps = { mail: step("mail ${item}") };
    const mails = { each: [1, 2], parallelMax: 1, needs: ["reserve"], steps };
    const reserve = step("reserve", { compensate: step("free") });
    const id = await start({ steps: { reserve, mails } });
    await stateOf(id);
    await setBitInTimers();

    await runs.retry(id, deciding({ mails: "again" }));

    assert.equal(await stateOf(id), "succeeded");
    assert.deepEqual(calls.slice(-3), ["reserve", "mail 1", "mail 2"]);
  });

  it("does not repeat the mail of a child about which no plan has asked", async (t) => {
    const { name, step, start, stateOf, calls } = await aShop(baton, t, ["ship"]);
    const steps = { mail: step("mail"), ship: step("ship", { needs: ["mail"] }) };
    await baton.client.workflows.put({ name, steps });
    const reserve = step("reserve", { compensate: step("free") });
    const id = await start({ steps: { reserve, order: { workflow: name, needs: ["reserve"] } } });
    await stateOf(id);
    await setBitInTimers();

    await retryWithoutAnswers(baton, id, { "mail*": "happened" });

    assert.deepEqual(
      [await stateOf(id), calls.filter((one) => one === "mail")],
      ["failed", ["mail"]],
    );
  });
});
