/** Reading the earlier generations of a durable function, and how long they are kept. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, type Client } from "@baton/sdk";

import { sql } from "../../src/db/sql.ts";
import { ValueStore } from "../../src/values/dispatch/value-store.ts";
import { pruneRuns } from "../../src/workflows/module.ts";
import { runCli } from "../cli.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSite, DAY_MS } from "../values/a-site.ts";
import { TestedBaton } from "./a-baton.ts";

async function stepsIn(client: Client, id: string, generation?: number): Promise<string[]> {
  const { steps } = await client.runs.get(id, { generation });
  return steps.slice(1).map(({ name, state }) => `${name} ${state}`);
}

describe("the earlier generations of a function", () => {
  const baton = new TestedBaton();
  const billing = durable({
    name: "billing",
    async run(month: number, ctx): Promise<unknown> {
      if (month === 3) return ctx.waitFor("paid");
      await ctx.step("charge", () => `receipt ${month}`);
      await ctx
        .step("mail", () => Promise.reject(new Fatal(`bounced ${month}`)))
        .catch(() => undefined);
      return ctx.continueAsNew(month + 1);
    },
  });

  async function aRunInItsThirdMonth(): Promise<string> {
    await baton.worker({ workflows: [billing] });
    const { id } = await baton.client.runs.start(billing, 1);
    await baton.suspendedAt(id, "signal:paid");
    return id;
  }

  it("show their own times, input, steps, results and errors", async () => {
    const id = await aRunInItsThirdMonth();
    const { runs } = baton.client;

    const first = await runs.get(id, { generation: 1 });
    const second = await runs.get(id, { generation: 2 });
    const current = await runs.get(id, { generation: 3 });

    assert.deepEqual(
      [first, second, current].map((run) => [
        run.generation,
        run.state,
        run.input,
        run.oldestGeneration,
        run.currentGeneration,
      ]),
      [
        [1, "succeeded", 1, 1, 3],
        [2, "succeeded", 2, 1, 3],
        [3, "running", 3, 1, undefined],
      ],
    );
    assert.deepEqual([first.finishedAt, second.finishedAt], [second.startedAt, current.startedAt]);
    assert.deepEqual(await stepsIn(baton.client, id, 1), ["charge succeeded", "mail failed"]);
    assert.deepEqual(await stepsIn(baton.client, id), ["signal:paid running"]);
    assert.equal((await runs.step(id, "charge", { generation: 2 })).output, "receipt 2");
    assert.equal((await runs.step(id, "mail", { generation: 1 })).error?.message, "bounced 1");
    await assert.rejects(runs.step(id, "charge"), { code: "step_not_found" });
    for (const generation of [0, 4])
      await assert.rejects(runs.get(id, { generation }), { code: "run_not_found" });
  });

  it("are shown by REST and the CLI, whose plain status points to them", async (t) => {
    const id = await aRunInItsThirdMonth();
    const { address, httpPort } = baton.server;
    const rest = async (path: string) =>
      JSON.parse(
        await (await fetch(`http://127.0.0.1:${httpPort}/api/v1/runs/${id}${path}`)).text(),
      );
    const cli = async (...words: string[]) =>
      (await runCli(t, ["runs", ...words], { env: { BATON_ADDRESS: address, COLUMNS: "250" } }))
        .stdout;

    assert.equal((await rest("?generation=2")).input, 2);
    assert.equal((await rest("/steps/charge?generation=2")).output, "receipt 2");
    assert.match(await cli("status", id), new RegExp(`runs status ${id} --generation 2`));
    assert.match(await cli("status", id, "--generation", "1"), /1 of 3[^]*charge/);
    assert.match(await cli("step", id, "charge", "--generation", "1"), /receipt 1/);
  });

  it("keep the end that they had before a restart", async () => {
    const order = durable({
      name: "order",
      async run(input: string, ctx): Promise<unknown> {
        if (input === "waits") return ctx.waitFor("go");
        return ctx.step("ship", () =>
          input === "fails" ? Promise.reject(new Fatal("no van")) : input,
        );
      },
    });
    await baton.worker({ workflows: [order] });
    const { runs } = baton.client;
    const options = { decisions: [{ step: "*", answer: "again" }] } as const;
    const { id } = await runs.start(order, "fails");
    const failed = await runs.wait(id);
    await runs.restart(id, "waits", options);
    await baton.suspendedAt(id, "signal:go");

    await runs.restart(id, "ships", options);
    await runs.wait(id);

    const first = await runs.get(id, { generation: 1 });
    const second = await runs.get(id, { generation: 2 });
    assert.deepEqual(
      [first.state, first.input, first.error, first.startedAt, first.finishedAt],
      ["failed", "fails", failed.error, failed.startedAt, failed.finishedAt],
    );
    assert.deepEqual([second.state, second.input], ["cancelled", "waits"]);
    assert.deepEqual(await stepsIn(baton.client, id, 1), ["ship failed"]);
    assert.deepEqual(await stepsIn(baton.client, id, 2), ["signal:go cancelled"]);
  });
});

it("an earlier generation keeps its large values, and expires with them while its run lives", async (t) => {
  const site = await aSite(testCleanup(t), {
    BATON_PAYLOAD_BYTES_MAX: "4096",
    BATON_VALUE_BYTES_MAX: "100000",
  });
  const large = "x".repeat(10_000);
  const report = durable({
    name: "report",
    async run(text: string, ctx): Promise<unknown> {
      if (ctx.run.generation === 2) return ctx.waitFor("never");
      await ctx.step("render", () => `${text}!`);
      return ctx.continueAsNew("");
    },
  });
  const first = await site.start();
  await first.work({ workflows: [report] });
  const { id } = await first.client.runs.start(report, large);
  await until(async () => (await stepsIn(first.client, id)).includes("signal:never running"));
  const values = new ValueStore(site.db, undefined, assert.ifError);
  // The function's jobs own the values too, and a value has an hour of grace.
  await site.db.query(sql`delete from baton.job_finished`);
  await first.skipTime(2 * 3_600_000);
  await values.sweep();
  const { client, skipTime } = await site.start();

  assert.equal((await client.runs.get(id, { generation: 1 })).input, large);
  assert.equal((await client.runs.step(id, "render", { generation: 1 })).output, `${large}!`);

  await skipTime(3 * DAY_MS);
  await pruneRuns(site.db, { finishedDays: 1, deadDays: 1 })["run_generation"]?.();

  await assert.rejects(client.runs.get(id, { generation: 1 }), { code: "run_not_found" });
  const { state, oldestGeneration } = await client.runs.get(id);
  assert.deepEqual([state, oldestGeneration], ["running", undefined]);
  await until(async () => {
    await values.sweep();
    return (await site.db.query(sql`select from baton.stored_value`)).length === 0;
  });
});
