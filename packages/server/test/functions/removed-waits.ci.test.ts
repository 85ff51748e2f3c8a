import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { durable } from "@baton/sdk";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a run that waits in a removed step", { concurrency: true }, () => {
  const baton = new TestedBaton();

  /** The old worker has the label that the function prefers, so it takes every job while it is connected. */
  function aDeployment(codeVersion = "2") {
    const settings = { name: randomUUID(), prefers: { age: "old" } };
    const shipped: string[] = [];
    const before = durable({ ...settings, run: (_input, ctx) => ctx.waitFor("review") });
    const after = durable({
      ...settings,
      removed: ["signal:review"],
      run: (_input, ctx) => ctx.step("ship", () => shipped.push(ctx.run.id)),
    });
    return {
      shipped,
      startOld: () =>
        baton.worker({ workflows: [before], codeVersion: "1", labels: { age: "old" } }),
      deploy: () => baton.worker({ workflows: [after], codeVersion }),
      start: async () => {
        const { id } = await baton.client.runs.start(settings.name, null);
        await baton.suspendedAt(id, "signal:review");
        return id;
      },
    };
  }
  const succeeded = (id: string) =>
    until(async () => (await baton.client.runs.get(id)).state === "succeeded");
  const endedJobs = async (id: string) =>
    (await baton.pool.query("select from baton.job_finished where run_id = $1", [id])).rowCount;

  it("goes on when the new code connects", async () => {
    const { startOld, deploy, start, shipped } = aDeployment();
    const old = await startOld();
    const id = await start();
    await old.stop();

    await deploy();

    await succeeded(id);
    assert.deepEqual(shipped, [id]);
  });

  for (const version of ["2", "1"])
    it(`goes on after a rollout from version 1 to ${version} in which old code took its job, or began the wait`, async () => {
      const { startOld, deploy, start, shipped } = aDeployment(version);
      const old = await startOld();
      const early = await start();
      await deploy();
      await until(async () => (await endedJobs(early)) === 2);
      const late = await start();
      assert.deepEqual(shipped, []);

      await old.stop();

      await Promise.all([early, late].map(succeeded));
      assert.deepEqual([shipped.length, new Set(shipped)], [2, new Set([early, late])]);
    });

  for (const version of ["2", "1"])
    it(`goes on under version ${version} after an old worker has come back for a while`, async () => {
      const { startOld, deploy, start, shipped } = aDeployment(version);
      await deploy();
      const old = await startOld();
      const id = await start();

      await old.stop();

      await succeeded(id);
      assert.deepEqual(shipped, [id]);
    });
});
