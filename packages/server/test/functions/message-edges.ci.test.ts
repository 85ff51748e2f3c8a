/** Messages at their limits, across repairs and deployments, and from the CLI. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { durable } from "@baton/sdk";
import { testFunction } from "@baton/sdk/testing";

import { runCli } from "../cli.ts";
import { TestedBaton } from "./a-baton.ts";

/** Publishes as many values as each message says. */
const publisher = durable({
  name: "publisher",
  async run(_input: null, ctx): Promise<never> {
    for (;;) {
      const { payload: count, reply } = await ctx.receive<number>("publish");
      for (let index = 0; index < count; index += 1) await ctx.publish(`value${index}`, count);
      await reply(count);
    }
  },
});

/** Leaves its wait for a letter behind, unless it is told to read. */
const reader = durable({
  name: "reader",
  async run(_input: null, ctx): Promise<string | null> {
    await ctx.step("begin", () => null);
    const letter = ctx.receive<string>("letter");
    return (await ctx.waitFor<boolean>("read")) ? (await letter).payload : null;
  },
});

describe("messages", () => {
  const baton = new TestedBaton();
  before(() => baton.worker({ workflows: [publisher, reader] }));

  it("get no reply after a value that is refused, which fails even an endless run", async () => {
    const run = await baton.client.runs.start(publisher, null);

    await assert.rejects(run.ask({ name: "publish", payload: 101 }), { code: "no_reply" });

    assert.equal((await run.get()).error?.code, "resource_exhausted");
  });

  it("pause after a deployment that adds or removes a publish of one name", async () => {
    const version = (showsBusy: boolean) =>
      durable({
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
      for (const payload of [1, 2]) await run.send({ name: "set", payload });

      await run.deploy(version(!showsBusy));

      assert.deepEqual([run.state, run.published("status")], ["paused", 2]);
    }
  });

  for (const step of ["begin", "signal:read"])
    it(`that have gone to the next run are not read again in a rerun of ${step}`, async () => {
      const { runs } = baton.client;
      const to = { workflow: "reader", key: step, start: {} };
      const first = await runs.start(reader, null, { uniqueKey: step });
      await runs.send(to, { name: "letter", payload: "old" });
      await first.send({ name: "read", payload: false });
      await first.result();
      const { runId } = await runs.send(to, { name: "read", payload: true });
      assert.equal(await runs.handle(runId).result(), "old");
      const events = await baton.pool.query(
        "select from baton.event where kind = 'run_started' and data::jsonb -> 'runIds' ? $1",
        [runId],
      );
      assert.equal(events.rowCount, 1);

      await runs.rerun(first.id, step);
      if (step === "begin") {
        await first.result();
        await runs.rerun(first.id, "signal:read");
      }
      await baton.suspendedAt(first.id, "signal:read");
      await first.send({ name: "letter", payload: "new" });
      await first.send({ name: "read", payload: true });

      assert.equal(await first.result(), "new");
    });

  it("are sent, asked and read with the CLI", async (t) => {
    const env = { BATON_ADDRESS: baton.server.address };
    const cli = async (words: string, input = "") => {
      const ended = await runCli(t, ["runs", ...words.split(" ")], { env, input });
      assert.equal(ended.exitCode, 0, ended.stderr);
      return ended.stdout.trim();
    };

    const runId = await cli("send publisher publish - --key cli --start null --id one", "2");

    assert.equal(await cli(`ask ${runId} publish 2 --id one --wait-timeout-ms 20s`), "2");
    assert.equal(await cli("state publisher value1 --key cli"), "2");
  });
});
