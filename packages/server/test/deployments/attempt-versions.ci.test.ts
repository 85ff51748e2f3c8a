/** An attempt shows the version that has run it, whatever happens to its worker afterwards. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { it } from "node:test";

import { sql } from "../../src/db/sql.ts";
import { workerReleasePrune } from "../../src/engine/jobs/store/worker-release.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

it("keeps the version of an attempt when its worker gets other code, or is deleted", async (t) => {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const engine = await anEngine(db, cleanup);
  const { operations } = engine;
  const instance = randomUUID();
  const jobIds: string[] = [];
  for (const [index, version] of ["", "1", "2"].entries()) {
    const head = { source: "shop", version, codeVersion: "", origin: "whole" } as const;
    const manifest = { ...head, prunes: [], declarations: [] };
    const worker = await aPlayedWorker(engine, { instance, connection: index + 1, manifest });
    const { jobId } = present((await operations.submit([{ task: "noop", input: "null" }]))[0]);
    await worker.succeed(await worker.job(), null);
    await until(async () => (await operations.jobGet(jobId)).state === "succeeded");
    jobIds.push(jobId);
  }
  const versions = () =>
    Array.fromAsync(jobIds, async (id) => (await operations.attemptList(id))[0]?.version);

  assert.deepEqual(await versions(), [undefined, "1", "2"]);
  const { items } = await operations.jobList({ filter: { version: "1" } });
  assert.deepEqual(
    items.map(({ id }) => id),
    [jobIds[1]],
  );
  await db.query(sql`delete from baton.worker`);
  assert.equal(await workerReleasePrune(db, 0, 10), 0);
  assert.deepEqual(await versions(), [undefined, "1", "2"]);
  await db.query(sql`delete from baton.job_finished`);
  assert.equal(await workerReleasePrune(db, 0, 10), 2);
});
