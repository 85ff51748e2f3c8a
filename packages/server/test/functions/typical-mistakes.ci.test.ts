/** Mistakes that new users make. Each message must name the mistake, and not only its symptom. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable, task } from "@baton/sdk";
import { z } from "zod";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a typical mistake", () => {
  const baton = new TestedBaton();
  const report = task({ name: "report", input: z.object({ day: z.string() }), run: () => null });

  it("starts a task like a workflow", async () => {
    await assert.rejects(
      baton.client.runs.start(report as never, null as never),
      /is a task.*Use enqueue/,
    );
  });

  it("enqueues a workflow like a task", async () => {
    const order = durable({ name: "order", run: () => Promise.resolve(null) });
    await baton.worker({ workflows: [order] });

    for (const target of ["order", order as never])
      await assert.rejects(
        baton.client.enqueue(target, null),
        /workflow.*runs\.start in place of enqueue/,
      );
    await assert.rejects(baton.client.enqueue("odrer", null), /check its spelling/);
  });

  it("sleeps without a name", async () => {
    const nap = durable({
      name: "nap",
      run: (_: null, ctx) => ctx.sleep("3s", undefined as never),
    });
    await baton.worker({ workflows: [nap] });

    const { error } = await baton.client.runs.wait((await baton.client.runs.start("nap", null)).id);

    assert.match(error?.message ?? "", /name of the step first, as in ctx.sleep\("pause", "3s"\)/);
  });

  it("gives attempts to a step that is not declared idempotent", async () => {
    const options = { maxAttempts: 5, compensate: () => null };
    const pay = durable({
      name: "pay",
      run: (_: null, ctx) => ctx.step("charge", () => 1, options),
    });
    await baton.worker({ workflows: [pay] });
    const warned = once(process, "warning");

    await baton.client.runs.start("pay", null);

    assert.match(String((await warned)[0]), /pay has maxAttempts: 5 .*Add idempotent: true/);
  });

  it("names a step at random", async () => {
    const dice = durable({
      name: "dice",
      run: async (_: null, ctx) => {
        await ctx.step(`roll ${Math.random()}`, () => 1);
        await ctx.waitFor("go");
      },
    });
    const options = { workflows: [dice], codeVersion: "1" };
    const first = await baton.worker(options);
    const { runs } = baton.client;
    const { id } = await runs.start("dice", null);
    await until(async () => (await runs.get(id)).steps.some(({ signal }) => signal === "go"));
    await first.stop();
    await baton.worker(options);

    await runs.signal(id, { name: "go" });

    await until(async () => (await runs.get(id)).pause !== undefined);
    assert.match((await runs.get(id)).pause?.reason ?? "", /not deterministic/);
  });

  it("misspells a signal", async () => {
    const { runs, workflows } = baton.client;
    await workflows.put({ name: "invoice", steps: { pay: { wait: { signal: "paid" } } } });
    const bill = durable({ name: "bill", run: (_: null, ctx) => ctx.waitFor("paid") });
    await baton.worker({ workflows: [bill] });

    for (const name of ["invoice", "bill"]) {
      const { id } = await runs.start(name, null);
      await until(async () => (await runs.get(id)).steps.some(({ signal }) => signal === "paid"));
      await runs.signal(id, { name: "payed" });

      const { holds } = await baton.client.explain("run", id);
      assert.match(holds.map(({ message }) => message).join(), /"paid".*unread.*"payed"/);
    }
  });

  it("schedules a task without its required input", async () => {
    await baton.worker({ tasks: [report] });
    const schedule = { name: "daily", task: "report", cron: "0 0 1 1 *" };

    await assert.rejects(baton.client.schedules.put(schedule), { code: "invalid_input" });
    await assert.rejects(baton.client.schedules.get("daily"), { code: "schedule_not_found" });
    for (const day of ["Monday", "${tick.nominalTime}"])
      assert.deepEqual(
        (await baton.client.schedules.put({ ...schedule, input: { day } })).warnings,
        [],
      );
  });
});
