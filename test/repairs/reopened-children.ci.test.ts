/** A parent's retry reopens a failed child. The child's `onFailure` workflow must start once for each failure. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { aShop } from "./a-shop.ts";

describe("a failed child that its parent has reopened", () => {
  const baton = new TestedBaton();

  /** The child has failed to ship, and its failure workflow has refunded. */
  async function aRefundedChild(t: TestContext, kind: "function" | "graph", failing: string[]) {
    const shop = await aShop(baton, t, failing);
    const { name, act, step, start, stateOf, effects, runs } = shop;
    const { workflows } = baton.client;
    const [workflow, onFailure] = [`${name}-${kind}`, `${name}-refund`];
    await workflows.put({ name: onFailure, steps: { refund: step("refund") } });
    const options = { name: workflow, onFailure };
    const order = durable({ ...options, run: (_: unknown, ctx) => ctx.call("ship", act, "ship") });
    await (kind === "function"
      ? baton.worker({ workflows: [order] })
      : workflows.put({ ...options, steps: { ship: step("ship") } }));
    const id = await start({ steps: { order: { workflow } } });
    await stateOf(id);
    await until(() => effects.includes("refund"));
    const [child] = await Array.fromAsync(runs.list({ parentId: id }));
    const refundCount = async () =>
      (await Array.fromAsync(runs.list({ workflow: onFailure }))).length;
    return { ...shop, id, childId: child?.id ?? "", refundCount };
  }

  /** A parent's retry reaches its child through a timer. This makes that timer late, as a backlog of timers would. */
  async function delayRetryOf(childId: string): Promise<void> {
    await baton.pool.query(`
      create or replace function public.delay() returns trigger language plpgsql as
        $$ begin new.due_at := new.due_at + interval '1 day'; return new; end $$;
      create or replace trigger delay before insert on baton.timer
        for each row when (new.run_id = '${childId}' and new.what = 'resume') execute function public.delay()`);
  }

  for (const kind of ["function", "graph"] as const) {
    it(`refunds once if it is a ${kind}, and is cancelled before the retry arrives`, async (t) => {
      const { id, childId, stateOf, refundCount, runs } = await aRefundedChild(t, kind, ["ship"]);
      await delayRetryOf(childId);
      await baton.client.runs.retry(id);

      await runs.cancel(id);

      assert.deepEqual([await stateOf(id), await refundCount()], ["cancelled", 1]);
    });

    it(`refunds again if it is a ${kind}, and fails again`, async (t) => {
      const { id, stateOf, refundCount } = await aRefundedChild(t, kind, ["ship", "ship"]);

      await baton.client.runs.retry(id);

      assert.deepEqual([await stateOf(id), await refundCount()], ["failed", 2]);
    });
  }
});
