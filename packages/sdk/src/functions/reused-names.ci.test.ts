import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable } from "../workflows/durable.ts";
import type { Changes } from "./core/cursor.ts";
import { testFunction } from "./testing/test-function.ts";
import type { WorkflowContext } from "./workflow-context.ts";

const REMOVED = { removed: ["pay"] };

/** In a script, `pay=rent` is a step named pay that pays the rent, and any other word waits for that signal. */
function aShop() {
  const [paid, keys, mixedUp] = [new Array<string>(), new Set<string>(), new Array<string>()];
  const version = (script: string, changes: Partial<Changes> = {}) => {
    const run = async (_input: unknown, ctx: WorkflowContext<unknown>) => {
      for (const [name = "", what] of script.split(" ").map((word) => word.split("="))) {
        if (what === undefined) await ctx.waitFor(name);
        else {
          const got = await ctx.step(name, ({ idempotencyKey }) => {
            if (!keys.has(idempotencyKey)) paid.push(what);
            return (keys.add(idempotencyKey), what);
          });
          if (got !== what) mixedUp.push(what);
        }
      }
    };
    return durable({ name: "f", ...changes, run });
  };
  return { paid, mixedUp, version };
}

describe("a name that several steps share", () => {
  const words = "pay=fee a pay=rent b pay=tax pay=tip c".split(" ");

  for (const dropped of words.filter((word) => word.includes("=")))
    for (const sent of [0, 1, 2])
      it(`gives no other step the record of ${dropped}, removed after ${sent} signals`, async () => {
        const { paid, mixedUp, version } = aShop();
        const run = await testFunction(version(words.join(" ")), null);
        const signals = ["a", "b", "c"];
        for (const name of signals.splice(0, sent)) await run.signal(name);
        const left = words.filter((word) => word !== dropped);

        await run.deploy(version(left.join(" "), REMOVED));
        for (const name of signals) await run.signal(name);

        // The last step that has run may have been moved, not dropped.
        const mayBeMoved = dropped === ["pay=fee", "pay=rent"][sent];
        assert.deepEqual(
          [run.state, mixedUp, paid.filter((what) => `pay=${what}` !== dropped)],
          [
            sent === 2 || mayBeMoved ? "paused" : "succeeded",
            [],
            left
              .flatMap((word) => word.split("=")[1] ?? [])
              .slice(0, mayBeMoved ? sent : undefined),
          ],
        );
      });

  for (const [title, first, then, state, expected] of [
    ["a rollback", "pay=rent a", "pay=fee pay=rent a", "paused", "rent"],
    ["the end of the declaration", "pay=rent a pay=tax", "", "succeeded", "rent,tax"],
  ] as const)
    it(`repeats nothing in a new run after ${title}`, async () => {
      const { paid, version } = aShop();
      const run = await testFunction(version(first, REMOVED), null);

      await run.deploy(version(then || first));
      await run.signal("a");

      assert.deepEqual([run.state, paid.join()], [state, expected]);
    });

  for (const [title, first, then, changes] of [
    ["an undeclared removal", "pay=fee a pay=rent", "a pay=rent", {}],
    ["one in its past", "pay=fee x=x pay=rent a", "x=x pay=rent a", {}],
    ["a rename of one", "pay=fee a pay=rent", "x=fee a pay=rent", { renamed: { pay: "x" } }],
    ["a rename to it", "x=fee pay=rent a", "pay=fee pay=rent a", { renamed: { x: "pay" } }],
  ] as const)
    it(`pauses for ${title}`, async () => {
      const { version } = aShop();
      const run = await testFunction(version(first), null);

      await run.deploy(version(then, changes));
      await run.signal("a");

      assert.equal(run.state, "paused");
    });
});

it("a pause does not advise removed for a name that the code has used", async () => {
  const { version } = aShop();
  const run = await testFunction(version("pay=fee pay=rent a"), null);

  await run.deploy(version("pay=rent a"));

  assert.match(run.error?.message ?? "", /ctx\.patched.*$/);
});
