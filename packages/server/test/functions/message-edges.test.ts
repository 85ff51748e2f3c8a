/** Messages at their limits, across repairs and deployments, and from the CLI. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { workflow } from "@baton/sdk";
import { testFunction } from "@baton/sdk/testing";

import { TestedBaton } from "./a-baton.ts";

/** Publishes as many values as each message says. */
const publisher = workflow({
  name: "publisher",
  async run(_input: null, ctx): Promise<never> {
    for (;;) {
      const { payload: count, reply } = await ctx.receive<number>("publish");
      for (let index = 0; index < count; index += 1) await ctx.publish(`value${index}`, count);
      await reply(count);
    }
  },
});

describe("messages", { timeout: 120_000 }, () => {
  const baton = new TestedBaton();
  before(() => baton.worker({ workflows: [publisher] }));

  it("get no reply after a value that is refused, which fails even an endless run", async () => {
    const run = await baton.client.runs.start(publisher, null);

    await assert.rejects(run.ask({ name: "publish", payload: 101 }), { code: "no_reply" });

    assert.equal((await run.get()).error?.code, "resource_exhausted");
  });

  it("publish each value after a deployment adds or removes a publish of its name", async () => {
    const version = (showsBusy: boolean) =>
      workflow({
        name: "status",
        async run(_input: null, ctx): Promise<never> {
          for (;;) {
            const { payload, reply } = await ctx.receive("set");
            if (showsBusy) await ctx.publish("status", "busy");
            await ctx.now();
            await ctx.publish("status", payload);
            await reply();
          }
        },
      });
    for (const showsBusy of [true, false]) {
      const run = await testFunction(version(showsBusy), null);
      for (const payload of [1, 2, 3, 4]) {
        if (payload === 3) await run.deploy(version(!showsBusy));
        await run.send({ name: "set", payload });
        assert.equal(run.published("status"), payload);
      }
    }
  });
});
