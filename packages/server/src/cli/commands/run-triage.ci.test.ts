import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { createClient, createWorker, task } from "@baton/sdk";

import { aServer, runCli } from "../../../test/cli.ts";
import { testCleanup } from "../../../test/suite.ts";
import { until } from "../../../test/until.ts";

describe("baton search and baton runs", () => {
  it("find, count, decide about and retry the runs of one order", async (t) => {
    const cleanup = testCleanup(t);
    const { address } = await aServer(cleanup);
    const client = createClient({ address });
    cleanup.after(() => client.close());
    const baton = (...words: string[]) => runCli(cleanup, [...words, "--address", address]);
    const steps = { ask: { approval: { title: "Refund ${input.order}\u001b[31m" } } };
    await client.workflows.put({ name: "refund", steps });
    const { id } = await client.runs.start("refund", { order: 4711, name: "Ada King" });
    const other = await client.runs.start(
      "refund",
      { order: 14711, name: "Ada" },
      { tags: ["King"] },
    );

    for (const query of ["4711", "input.name=ada king"]) {
      const { stdout } = await baton("search", query);
      assert.ok(stdout.includes(id) && !stdout.includes(other.id), stdout);
    }
    const inbox = await baton("runs", "approvals");
    assert.ok(inbox.stdout.includes("Refund 4711") && !inbox.stdout.includes("\u001b"));
    assert.notEqual((await baton("runs", "approve", id, "--execution", "99")).exitCode, 0);
    assert.equal((await baton("runs", "approve", id, "--reject")).exitCode, 0);
    assert.match((await baton("runs", "count")).stdout, /refund +1 +0 +1 +0/);
    assert.ok(!(await baton("runs", "list", "--finished-after", "1h")).stdout.includes(other.id));

    assert.ok((await baton("runs", "change", "retry")).stdout.includes(id));
    assert.equal((await client.runs.count({ states: ["failed"] })).counts?.failed, 1);
    await baton("runs", "change", "retry", "--all", "--yes");

    assert.equal((await client.runs.count()).counts?.running, 2);
    assert.match((await baton("runs", "history", id)).stdout, /rejected[^]*retried/);
  });

  it("show a failed step, and a run that is stopping", async (t) => {
    const cleanup = testCleanup(t);
    const { address } = await aServer(cleanup);
    const client = createClient({ address });
    cleanup.after(() => client.close());
    const baton = async (...words: string[]) =>
      (await runCli(cleanup, ["runs", ...words, "--address", address])).stdout;
    const pay = task({ name: "pay", maxAttempts: 1, run: () => assert.fail("no\u001b[31m") });
    const worker = createWorker({ address, tasks: [pay] });
    cleanup.after(() => worker.stop());
    await worker.start();
    const steps = { pay: { task: "pay" }, hold: { wait: { signal: "go" } } };
    const run = await client.runs.start({
      definition: { name: "order", steps, finally: { tidy: { task: "unserved" } } },
    });
    await until(async () => (await run.get()).steps[0]?.state === "failed");
    await run.cancel();

    const step = await baton("step", run.id, "pay");

    assert.match(step, /run-triage\.ci\.test\.ts:\d+[^]*OUTCOME/);
    assert.ok(!step.includes("\u001b"));
    assert.match(await baton("status", run.id), /state +stopping/);
    assert.ok(!(await baton("list", "--activity", "waiting")).includes(run.id));
  });
});
