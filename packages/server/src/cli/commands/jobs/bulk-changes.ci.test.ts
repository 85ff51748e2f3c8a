/** Bulk changes, quotas and approval links, from the CLI through the SDK and gRPC to a real server. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, type Client } from "@baton/sdk";

import { aPool } from "../../../../test/a-pool.ts";
import { aServer, runCli, type CliResult } from "../../../../test/cli.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

describe("bulk changes, quotas and approval links", () => {
  const cleanup = suiteCleanup();
  let address = "";
  let databaseUrl = "";
  let client: Client;
  before(async () => {
    ({ address, databaseUrl } = await aServer(cleanup));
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

  it("changes every job only with an explicit all", async () => {
    const job = await client.enqueue("pay", 4);
    const refusal = { code: "invalid_argument", message: /all: true/ };

    await assert.rejects(client.bulkChanges.cancel({}), refusal);
    await assert.rejects(client.bulkChanges.cancel({ all: false }), refusal);
    await assert.rejects(client.bulkChanges.redrive({}), refusal);
    assert.match((await baton("bulk-changes", "cancel")).stderr, /Expected a filter such as/);
    assert.equal((await job.get()).state, "queued");
    await client.bulkChanges.cancel({ all: true });

    await assert.rejects(job.result(), /cancelled/);
  });

  it("removes all quotas only with --none", async () => {
    await client.setQuota({ runningMax: 7 });

    const refused = await baton("quota", "set");
    const removed = await baton("quota", "set", "--none");

    assert.match(refused.stderr, /Expected a quota .* or --none/);
    assert.equal(refused.stdout, "");
    assert.match(removed.stdout, /running jobs +no quota/);
  });

  it("sets quotas, and removes those that are omitted", async () => {
    await client.setQuota({ submitsPerSecond: 1_000 });

    const { stdout } = await baton("quota", "set", "--running-max", "5", "--json");

    assert.deepEqual(JSON.parse(stdout), {
      queuedMax: null,
      runningMax: 5,
      storedBytesMax: null,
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
    assert.partialDeepStrictEqual(await client.tasks.get("refund"), { ...wants, prefers: {} });
    assert.partialDeepStrictEqual(task, { ...wants, prefers: null, limits: [{ count: 1 }] });
  });

  it("prints no terminal escapes from a run or a schedule", async () => {
    const text = "\u001b[2J\u009b\u202e";
    const { id } = await client.runs.start(
      { definition: { name: "w", steps: { no: { end: { state: "failed", reason: text } } } } },
      text,
      { correlationId: "\u202e" },
    );
    const schedule = { name: "s", description: text, task: "pay", input: text, cron: "0 0 1 1 *" };
    await client.schedules.put(schedule);

    const results = await Promise.all([
      baton("runs", "status", id),
      baton("schedules", "show", "s"),
    ]);

    for (const { stdout } of results) {
      assert.match(stdout, /(error|description) .*\\x1b\[2J/);
      assert.ok(["\u001b", "\u009b", "\u202e"].every((escape) => !stdout.includes(escape)));
    }
  });

  it("names the approvers of a step that waits", async () => {
    const approval = { approvers: { names: ["ada"], roles: ["finance"] } };
    const run = await client.runs.start({ definition: { name: "w", steps: { ok: { approval } } } });

    const { stdout } = await baton("runs", "status", run.id);

    assert.match(stdout, /^approvers +ok: ada, role finance$/m);
  });

  it("fails a change by filter whose bulk change is stopped", async (t) => {
    await client.enqueue("pay", 5, { queue: "stopped" });
    const pool = aPool(t, { connectionString: databaseUrl });
    // A call of `stop` would race with the change's only step.
    await pool.query(`
      create function baton.stop_at_once() returns trigger language plpgsql
        as $$ begin new.state = 'stopped'; new.finished_at = now(); return new; end $$;
      create trigger stop_at_once before insert on baton.bulk_change
        for each row execute function baton.stop_at_once()`);
    const options = ["--queue", "stopped", "--priority", "1", "--yes", "--json"];

    const { exitCode, stdout, stderr } = await baton("jobs", "change", ...options);
    await pool.query("drop function baton.stop_at_once cascade");

    assert.deepEqual([exitCode, JSON.parse(stdout).changedCount], [1, 0]);
    assert.match(stderr, /stopped before its last job/);
  });
});
