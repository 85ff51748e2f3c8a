import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

describe("a key that is blocked by a run whose compensation waits", () => {
  const baton = new TestedBaton();

  it("is explained once, with the way to what that run waits for", async () => {
    const { client } = baton;
    const credit = task({
      name: "credit",
      limits: [{ ordered: true, sharedAs: "accounts" }],
      run: () => Promise.reject(new Fatal("the account is closed")),
    });
    const refund = task({ name: "refund", run: () => null });
    const transfer = durable({
      name: "transfer",
      async run(_: unknown, ctx) {
        await ctx.step("debit", () => null, { compensate: { call: refund, input: () => null } });
        await ctx.call("credit", credit, null);
      },
    });
    await baton.worker({ tasks: [credit, refund], workflows: [transfer] });
    await client.holds.pause("task", "refund");
    const run = await client.runs.start(transfer, null);
    await until(async () => (await Array.fromAsync(client.jobs({ task: "refund" }))).length > 0);

    const { holds } = await (await client.enqueue(credit, null)).get();

    assert.deepEqual(
      holds.map(({ command }) => command),
      [`baton explain ${run.id}`],
    );
  });
});
