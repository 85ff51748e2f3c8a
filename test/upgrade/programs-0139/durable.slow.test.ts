/** A deployment changes a function from `workflow({ run })` of 90241035 to `durable`, and is rolled back for a while. */
import assert from "node:assert/strict";
import { it } from "node:test";

import * as today from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../../packages/server/test/database.ts";
import { until } from "../../../packages/server/test/until.ts";
import { logger } from "../../../packages/server/test/values/a-site.ts";
import { missingHistory } from "../../../scripts/revisions.ts";
import { aStage } from "../../stage.ts";
import { Release, TODAY, WAIT, WAIT_MS } from "../release.ts";

const commit = "90241035";
const skip = await missingHistory(TODAY, commit);

it(`runs keep their rules between workers of ${commit} and durable`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const database = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL: database, BATON_METRICS_PORT: "off" });
  const { address } = server;
  const { runs } = release.client({ address });
  const charges: string[] = [];
  const run = async (order: string, ctx: today.WorkflowContext) => {
    await ctx.step("hold", () => 0);
    await ctx.waitFor("go");
    const charge = ({ attempt }: today.StepContext) => {
      charges.push(order);
      assert(attempt > 1);
    };
    await ctx.step("charge", charge, { compensate: () => 0, retry: { baseMs: 1 } });
  };
  const work = async (sdk: typeof today, made: today.Workflow) => {
    const worker = sdk.createWorker({ address, logger, leaseMs: WAIT_MS, workflows: [made] });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  const oldWorker = () => work(release.sdk, release.sdk.workflow({ name: "order", run }));
  const newWorker = () => work(today, today.durable({ name: "order", run }));
  const waiting = (id: string) => until(async () => (await runs.get(id)).steps.length === 3);
  const paused = async (id: string) => {
    await until(async () => (await runs.get(id)).pause !== undefined);
    return (await runs.get(id)).pause?.reason ?? "";
  };
  let worker = await oldWorker();
  const older = await runs.start("order", "older");
  await waiting(older.id);
  await worker.drain();
  worker = await newWorker();
  const newer = await runs.start("order", "newer");
  assert.match(await paused(newer.id), /Upgrade the server/);
  await server.replace(TODAY);
  await waiting(newer.id);
  await worker.drain();

  worker = await oldWorker();
  await runs.signal(newer.id, { name: "go" });
  assert.match(await paused(newer.id), /has begun with durable/);
  await worker.drain();
  await newWorker();
  await runs.signal(older.id, { name: "go" });

  const ends = [await runs.wait(older.id, WAIT), await runs.wait(newer.id, WAIT)];
  assert.deepEqual(
    ends.map(({ state }) => state),
    ["succeeded", "failed"],
  );
  assert.deepEqual(charges.toSorted(), ["newer", "older", "older"]);
});
