/** Servers are rolled back while schedules are inactive. The release must not start them, and must let them continue with their code. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createWorker, task } from "@baton/sdk";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY } from "./release.ts";

const commit = "60945079";
const skip = await missingHistory(TODAY, commit);

it(`inactive schedules continue on a server of ${commit}`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" }, TODAY);
  const { schedules } = release.client({ address: server.origin });
  const ticks: string[] = [];
  const deploy = async (isScheduled: boolean) => {
    const tasks = ["active", "paused"].map((name) => {
      const one = task({ name, run: () => void ticks.push(name) });
      return isScheduled ? one.schedule({ every: "1s" }) : one;
    });
    const worker = createWorker({ address: server.origin, source: "shop", prune: true, tasks });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  const reasons = async () =>
    (await Array.fromAsync(schedules.list())).map(({ pause }) => pause?.reason);
  const first = await deploy(true);
  await schedules.pause("paused", { reason: "wrong" });
  await first.drain();
  await (await deploy(false)).drain();
  assert.deepEqual(await reasons(), []);

  await server.replace(release.directory);
  assert.deepEqual(await reasons(), ["The running code does not declare it.", "wrong"]);
  ticks.length = 0;
  await deploy(true);
  await until(() => ticks.filter((name) => name === "active").length > 1);
  await server.replace(TODAY);

  assert.deepEqual(await reasons(), [undefined, "wrong"]);
});
