import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";
import { createGuestWorker } from "@baton/sdk/internal";

import { TestedBaton } from "../../../test/functions/a-baton.ts";
import { until } from "../../../test/until.ts";
import { drainTentatively } from "./worker-life.ts";

describe("a worker that a signal has paused", () => {
  const baton = new TestedBaton();

  it("takes jobs again as soon as its process waits for one", async (t) => {
    const work = task({ name: "work", run: () => "done" });
    const worker = createGuestWorker({ address: baton.server.address, tasks: [work] });
    t.after(() => worker.stop());
    await worker.start();
    const paused = drainTentatively(worker, 3_600_000);
    await until(
      async () =>
        (await baton.pool.query("select from baton.worker where is_draining")).rowCount === 1,
    );
    const job = await baton.client.enqueue(work, null);
    assert.equal((await baton.client.getJob(job.id)).state, "queued");

    assert.equal(await job.result({ timeout: "30s" }), "done");
    await paused;
  });
});
