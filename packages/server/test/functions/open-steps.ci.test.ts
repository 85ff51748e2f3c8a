/** A function ends while one of its steps is open. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a step in a plain finally block of a cancelled function", () => {
  const baton = new TestedBaton();

  async function cancelled() {
    const destroyed: string[] = [];
    const preview = durable({
      name: randomUUID(),
      async run(_: unknown, ctx) {
        try {
          await ctx.waitFor("merged");
        } finally {
          await ctx.step("destroy", () => destroyed.push("machine"));
        }
      },
    });
    const { runs } = baton.client;
    await baton.worker({ workflows: [preview] });
    const { id } = await runs.start(preview, null);
    await until(async () =>
      (await runs.get(id)).steps.some(({ name }) => name === "signal:merged"),
    );
    await runs.cancel(id);
    return { ...(await runs.wait(id)), destroyed };
  }

  it("is listed as work for a person, until that is dismissed", async () => {
    const { id, unresolved, warnings, destroyed } = await cancelled();

    assert.deepEqual(destroyed, []);
    assert.partialDeepStrictEqual(unresolved, [
      { step: "destroy", reason: "not_run", canUndo: false },
    ]);
    assert.match(String(warnings), /ctx\.cleanup.*destroy/);
    await assert.rejects(baton.client.runs.undo(id, "destroy"), /has not run/);
    await baton.client.runs.dismiss(id, "destroy");
    assert.partialDeepStrictEqual(await baton.client.runs.get(id), { state: "cancelled" });
    assert.deepEqual((await baton.client.runs.get(id)).unresolved, []);
  });

  it("is named in a warning if the step before it has succeeded in spite of the cancel", async () => {
    const charging = Promise.withResolvers<void>();
    const pay = durable({
      name: randomUUID(),
      async run(_: unknown, ctx) {
        try {
          await ctx.step("charge", async ({ signal }) => {
            charging.resolve();
            await once(signal, "abort");
          });
        } finally {
          await ctx.step("unlock", () => 0);
        }
      },
    });
    const { runs } = baton.client;
    await baton.worker({ workflows: [pay] });
    const { id } = await runs.start(pay, null);
    await charging.promise;

    await runs.cancel(id);

    const { state, unresolved, warnings } = await runs.wait(id);
    assert.deepEqual([state, unresolved], ["cancelled", []]);
    assert.match(String(warnings), /unlock.*ctx\.cleanup/);
    await runs.retry(id);
    assert.deepEqual((await runs.wait(id)).warnings, []);
  });

  it("runs after a retry, also if it was dismissed", async () => {
    const { id, destroyed } = await cancelled();
    const { runs } = baton.client;
    await runs.dismiss(id, "destroy");

    await runs.retry(id);
    await runs.signal(id, { name: "merged" });

    const { state, unresolved, warnings } = await runs.wait(id);
    assert.deepEqual([state, unresolved, warnings, destroyed], ["succeeded", [], [], ["machine"]]);
  });
});

describe("a cancel of an open step", () => {
  const baton = new TestedBaton();

  it("leaves an aborted charge unresolved, and says how to have it refunded", async () => {
    const begun = Promise.withResolvers<void>();
    const charge = async ({ signal }: { readonly signal: AbortSignal }): Promise<void> => {
      begun.resolve();
      await once(signal, "abort");
      signal.throwIfAborted();
    };
    const order = durable({
      name: "order",
      run: (_: unknown, ctx) => ctx.step("charge", charge, { compensate: () => undefined }),
    });
    await baton.worker({ workflows: [order] });
    const { id } = await baton.client.runs.start(order, null);
    await begun.promise;

    await baton.client.runs.cancel(id);

    const { unresolved } = await baton.client.runs.wait(id);
    assert.match(unresolved[0]?.advice ?? "", /idempotent: true.*byKey/);
  });
});
