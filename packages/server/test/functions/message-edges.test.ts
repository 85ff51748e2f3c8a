/** Messages at their limits, across repairs and deployments, and from the CLI. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { workflow } from "@baton/sdk";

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
});
