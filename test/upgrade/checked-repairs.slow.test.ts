/** A server of 0.4 cannot check a repair count or ask about a redrive. It must refuse such calls, and never ignore their checks. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient, createWorker, Fatal, task } from "@baton/sdk/v2";

import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY } from "./release.ts";

const commit = "60945079";
const skip = await missingHistory(TODAY, commit);

it(
  `a server of ${commit} refuses checked repairs, and redrives a plain job`,
  { skip },
  async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" });
    const client = createClient({ address: server.origin });
    stage.after(() => client.close());
    const charged: string[] = [];
    const run = (order: string) => {
      charged.push(order);
      throw new Fatal("declined");
    };
    const worker = createWorker({ address: server.origin, tasks: [task({ name: "charge", run })] });
    stage.after(() => worker.stop());
    await worker.start();
    await client.workflows.put({ name: "order", steps: { pay: { task: "charge", input: "run" } } });
    const { id } = await client.runs.start("order", null);
    const { steps } = await client.runs.wait(id);
    const job = await client.enqueue("charge", "job");
    await assert.rejects(job.result());

    for (const repair of [
      () => client.runs.retry(id, { repairCount: 0 }),
      () => client.runs.rerun(id, "pay", undefined, { repairCount: 0 }),
      () => client.runs.skip(id, "pay", { repairCount: 0 }),
      () => client.redrive(steps[0]?.jobId ?? ""),
    ])
      await assert.rejects(repair(), { code: "route_not_found" });
    await client.redrive(job.id);

    await until(() => charged.length >= 3);
    assert.deepEqual(charged, ["run", "job", "job"]);
    assert.equal((await client.runs.get(id)).state, "failed");
  },
);
