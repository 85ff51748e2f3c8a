/** A loop has gone on after a child had refunded and failed. A retry starts the loop again, and the order must then ship paid. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { aShop, deciding } from "./a-shop.ts";

describe("a refunded child in an earlier iteration", () => {
  const baton = new TestedBaton();
  const KINDS = ["an inner loop", "an each", "a function", "a child graph's loop"] as const;

  for (const kind of KINDS)
    it(`charges again if the loop was reversed, with ${kind}`, async (t) => {
      const shop = await aShop(baton, t, ["ship", "last 1"]);
      const { name, act, step, start, stateOf, effects, runs } = shop;
      const order = durable({
        name: `${name}-function`,
        run: async (_: unknown, ctx) => {
          await ctx.call("charge", act, "charge");
          try {
            await ctx.call("ship", act, "ship");
          } catch (error) {
            await ctx.call("refund", act, "refund");
            throw error;
          }
        },
      });
      await baton.worker({ workflows: [order] });
      const child = { workflow: name, optional: true };
      const one = {
        "an inner loop": { loop: { items: [0, 1] }, steps: { child } },
        "an each": { each: [0, 1], parallelMax: 1, failuresMax: 1, workflow: name },
        "a function": { ...child, workflow: order.name },
        "a child graph's loop": child,
      }[kind];
      const last = step("last ${all.item}", { needs: ["one"] });
      const loop = { loop: { items: [0, 1] }, steps: { one, last } };
      await baton.client.workflows.put({ name: `${name}-loop`, steps: { all: loop } });
      const all = kind === "a child graph's loop" ? { workflow: `${name}-loop` } : loop;
      const reserve = step("reserve", { compensate: step("free") });
      const id = await start({ steps: { reserve, all: { ...all, needs: ["reserve"] } } });
      await stateOf(id);
      const before = effects.length;
      await assert.rejects(runs.retry(id), /\ball(@\S+)?[,:] /);

      await runs.retry(id, deciding({ "*": "reversed" }));

      const orders = ["charge", "ship", ...(kind.startsWith("an ") ? ["charge", "ship"] : [])];
      assert.deepEqual(
        [await stateOf(id), effects.slice(before)],
        ["succeeded", ["reserve", ...orders, "last 0", ...orders, "last 1"]],
      );
    });
});
