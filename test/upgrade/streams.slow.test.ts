import assert from "node:assert/strict";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { valuesOf } from "../../packages/server/test/streams/events.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { aSite, logger } from "../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY } from "./release.ts";

async function breakOff(ctx: Pick<today.StepContext, "stream">): Promise<never> {
  await ctx.stream("out").write("half");
  throw new today.Fatal("broken off");
}

const steps =
  (first: (step: today.StepContext) => unknown, second = first) =>
  async (_input: unknown, ctx: today.WorkflowContext) => {
    await ctx.step("first", first);
    await ctx.step("second", second);
  };

it(
  "an attempt on a worker of 3ab34cf7 voids the chunks of the attempt before",
  { skip: await missingHistory(TODAY, "3ab34cf7") },
  async (t) => {
    const { sdk } = await Release.build(aStage(t), "3ab34cf7");
    const cleanup = testCleanup(t);
    const { address, client, work } = await (await aSite(cleanup)).start();
    const writing = steps((step) => step.stream("out").write("whole"), breakOff);
    const current = await work({
      tasks: [today.task({ name: "t", run: (_input, ctx) => breakOff(ctx) })],
      workflows: [today.workflow({ name: "f", run: writing })],
    });
    await client.workflows.put({ name: "g", steps: { only: { task: "t" } } });
    const job = await client.enqueue("t", null);
    const runs = [await client.runs.start("f"), await client.runs.start("g")];
    const chunks = () => Promise.all([job, ...runs].map((one) => valuesOf(one.stream("out"))));
    assert.deepEqual(await chunks(), [["half"], ["whole", "half"], ["half"]]);
    await current.drain();
    const old = sdk.createWorker({
      address,
      logger,
      tasks: [sdk.task({ name: "t", run: () => null })],
      workflows: [sdk.workflow({ name: "f", run: steps(() => null) })],
    });
    cleanup.after(() => old.stop());
    await old.start();

    await client.redrive(job.id);
    for (const { id } of runs) await client.runs.retry(id);

    assert.deepEqual(await chunks(), [[], ["whole"], []]);
    for (const one of [job, ...runs]) assert.equal((await one.get()).state, "succeeded");
  },
);
