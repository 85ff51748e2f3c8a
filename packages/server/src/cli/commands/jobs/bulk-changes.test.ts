/** Bulk changes, quotas and approval links, from the CLI through the SDK and gRPC to a real server. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { aServer, runCli, type CliResult } from "../../../../test/cli.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

describe("bulk changes, quotas and approval links", () => {
  const cleanup = suiteCleanup();
  let address = "";
  let client: Client;
  before(async () => {
    ({ address } = await aServer(cleanup));
    client = createClient({ address, logger: { debug() {}, info() {}, warn() {}, error() {} } });
    cleanup.after(() => client.close());
    await client.tasks.put({ name: "pay" });
  });

  const baton = (...args: readonly string[]): Promise<CliResult> =>
    runCli(cleanup, args, { env: { BATON_ADDRESS: address } });

  it("cancels the jobs that match in the background, and no others", async () => {
    const meant = await client.enqueue("pay", 1, { queue: "old" });
    const other = await client.enqueue("pay", 2, { queue: "new" });

    const { stdout } = await baton(
      "bulk-changes",
      "cancel",
      "--queue",
      "old",
      "--reason",
      "moved",
      "--yes",
    );

    await assert.rejects(meant.result(), /cancelled/);
    const change = await client.bulkChanges.get(/^[\da-f-]{36}/m.exec(stdout)?.[0] ?? "");
    assert.deepEqual(
      [change.kind, change.filter.queue, change.reason, change.matchedCount],
      ["cancel", "old", "moved", 1],
    );
    assert.equal((await other.get()).state, "queued");
  });

  it("refuses an empty condition instead of changing every job", async () => {
    const job = await client.enqueue("pay", 3);
    const refusal = { code: "invalid_argument", message: /must not be empty/ };

    await assert.rejects(client.bulkChanges.cancel({ queue: "" }), refusal);
    await assert.rejects(client.cancelMany({ tag: "" }), refusal);
    await assert.rejects(client.cancelMany({ states: [] }), refusal);
    await assert.rejects(client.redriveMany({ task: "" }), refusal);

    assert.equal((await job.get()).state, "queued");
  });

  it("sets quotas, and removes those that are omitted", async () => {
    await client.setQuota({ submitsPerSecond: 1_000 });

    const { stdout } = await baton("quota", "set", "--running-max", "5", "--json");

    assert.deepEqual(JSON.parse(stdout), {
      queuedMax: null,
      runningMax: 5,
      submitsPerSecond: null,
    });
  });

  it("prints the approval link of the step that waits", async () => {
    const run = await client.runs.start({
      definition: { name: "w", steps: { ok: { approval: {} } } },
    });

    const { stdout } = await baton("runs", "approval-link", run.id);

    assert.match(stdout, /^\S*\/approvals\/\S+\n$/);
  });

  it("shows the run and the step of a job, and the labels and limits of a task", async () => {
    const wants = { requires: { region: "eu" }, slots: 2 };
    await client.tasks.put({ name: "refund", ...wants, limits: [{ count: 1 }] });
    const run = await client.runs.start({
      definition: { name: "w", steps: { back: { task: "refund" } } },
    });
    const { steps } = await client.runs.get(run.id);

    const job = await client.getJob(steps[0]?.jobId ?? "");
    const task: unknown = JSON.parse((await baton("tasks", "refund", "--json")).stdout);

    assert.deepEqual([job.runId, job.step?.name], [run.id, "back"]);
    assert.partialDeepStrictEqual(task, { ...wants, prefers: null, limits: [{ count: 1 }] });
  });
});
