/** Servers are rolled back in the middle of a deployment. The older release must continue the work that the newer one has set aside. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient, createWorker, task } from "@baton/sdk";
import { z } from "zod";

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

for (const [code, refusing] of [
  ["schema_mismatch", z.object({ to: z.string(), locale: z.string() })],
  ["validator_mismatch", z.object({ to: z.string().refine((to) => to.includes("@")) })],
] as const) {
  it(`a backlog that waits with ${code} runs on a server of ${commit}`, { skip }, async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" }, TODAY);
    const client = createClient({ address: server.origin });
    stage.after(() => client.close());
    const sent: string[] = [];
    const deploy = async (version: string, input: z.ZodType<{ to: string }>) => {
      const tasks = [task({ name: "mail", input, run: ({ to }) => void sent.push(to) })];
      const options = { address: server.origin, source: "shop", version, name: `v${version}` };
      const worker = createWorker({ ...options, tasks });
      stage.after(() => worker.stop());
      await worker.start();
      return worker;
    };
    await deploy("1", z.object({ to: z.string() }));
    await client.holds.pause("worker", "v1");
    const names = Array.from({ length: 40 }, (_, index) => `user-${index}`);
    const jobs = await client.enqueueMany(names.map((to) => ({ task: "mail", input: { to } })));
    const canary = await deploy("2", refusing);
    for (const { id } of jobs) {
      await until(async () => {
        const { state, error } = await client.getJob(id);
        return state === "queued" && error?.code === code;
      });
    }
    await canary.drain();

    await server.replace(release.directory);
    await client.holds.resume("worker", "v1");

    await until(() => sent.length >= names.length);
    assert.deepEqual(sent.toSorted(), names.toSorted());
  });
}
