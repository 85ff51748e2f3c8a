import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { durable, Fatal, task } from "@baton/sdk";

import { BULK_DELETE_STEP_JOBS } from "../../src/base/limits.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { inTransaction, tablesWith } from "./a-customer.ts";
import { aManagedServer, type ManagedServer } from "./a-managed-server.ts";

const echo = task({ name: "echo", on: "seen", run: (input: unknown) => input });
const child = durable({
  name: "child",
  run: (input: unknown, ctx) => ctx.call("echo", echo, input),
});
const parent = durable({
  name: "parent",
  run: (input: unknown, ctx) => ctx.call("child", child, input),
});
const brief = durable({
  name: "brief",
  retention: "1h",
  failedRetention: "3h",
  run: async (input: unknown) => {
    if (input === "fail") throw new Fatal("no");
  },
});

describe("a deletion of runs and app events", () => {
  const cleanup = suiteCleanup();
  let baton: ManagedServer;
  before(async () => {
    baton = await aManagedServer(cleanup);
    await baton.worker({ tasks: [echo], workflows: [child, parent, brief] });
  });

  /** Lets this much time pass, and waits until the server has looked at all that is then due. */
  const pass = async (interval: string) => {
    await baton.pool.query("update baton.work_expiry set delete_at = delete_at - $1::interval", [
      interval,
    ]);
    await until(
      async () =>
        (await baton.pool.query("select from baton.work_expiry where delete_at <= now()"))
          .rowCount === 0,
    );
  };
  const refused = (reason: string) => (error: { details?: { reason?: string } }) =>
    error.details?.reason === reason;

  it("deletes a run with its children and jobs, and keeps its idempotency key", async () => {
    const { runs } = baton.client;
    const run = await runs.start(parent, "tree-marker", { idempotencyKey: "tree" });
    await run.result();
    const [own = assert.fail()] = await Array.fromAsync(runs.list({ parentId: run.id }));
    await assert.rejects(runs.delete(own.id), refused("step_of_run"));

    await runs.delete(run.id);

    assert.equal((await runs.start(parent, "tree-marker", { idempotencyKey: "tree" })).id, run.id);
    assert.deepEqual(await tablesWith(baton.pool, "tree-marker"), []);
  });

  it("deletes the finished runs of a filter", async () => {
    const { runs } = baton.client;
    const tags = ["old"];
    const [ended, waiting] = [
      await runs.start(parent, 1, { tags }),
      await runs.start(parent, 2, { tags, delay: "1h" }),
    ];
    await ended.result();
    await assert.rejects(runs.delete(waiting.id), refused("unfinished"));
    await runs.changeMany("delete", { tag: "old" }, { isDryRun: true });

    const changes = await runs.changeMany("delete", { tag: "old" });

    assert.deepEqual(
      changes.map(({ runId, refusal }) => [runId, refusal]),
      [[ended.id, undefined]],
    );
    assert.deepEqual(
      (await Array.fromAsync(runs.list({ tag: "old" }))).map(({ id }) => id),
      [waiting.id],
    );
  });

  it("deletes an app event, whose repeat then starts nothing", async () => {
    const { client } = baton;
    await client.emit("seen", 1, { id: "once", tags: ["once"] });
    await until(
      async () => (await client.listJobs({ tag: "once", states: ["succeeded"] })).jobs.length === 1,
    );

    await client.appEvents.delete("seen", "once");

    await client.appEvents.delete("seen", "once");
    await assert.rejects(client.appEvents.get("seen", "once"), { code: "app_event_not_found" });
    assert.equal((await client.emit("seen", 1, { id: "once", tags: ["once"] })).isDuplicate, true);
    assert.equal((await client.listJobs({ tag: "once" })).jobs.length, 1);
  });

  it("deletes the app events of a filter, except those with open deliveries", async () => {
    const { client } = baton;
    const count = BULK_DELETE_STEP_JOBS + 1;
    await Promise.all(
      Array.from({ length: count }, () => client.emit("many", 1, { tags: ["many"] })),
    );
    await client.appEvents.subscribe({
      event: "refused",
      task: "echo",
      input: "${payload.missing}",
    });
    await client.emit("refused", {}, { id: "open", tags: ["many"] });
    await client.emit("many", 1, { id: "untagged" });
    await assert.rejects(client.appEvents.deleteMany({}), { code: "invalid_argument" });
    await assert.rejects(client.appEvents.delete("refused", "open"), refused("event_needed"));

    const counts = [
      await client.appEvents.deleteMany({ tag: "many" }, { isDryRun: true }),
      await client.appEvents.deleteMany({ tag: "many" }),
    ];

    const expected = { deletedCount: count, keptCount: 1 };
    assert.deepEqual(counts, [expected, expected]);
    assert.deepEqual(
      (await Array.fromAsync(client.appEvents.list({ name: "many" }))).map(({ id }) => id),
      ["untagged"],
    );
  });

  it("happens when their own retention is over", async () => {
    const { client } = baton;
    const [succeeded, failed] = [
      await client.runs.start(brief, 1),
      await client.runs.start(brief, "fail"),
    ];
    await Promise.all([succeeded, failed].map(({ id }) => client.runs.wait(id)));
    await client.emit("brief", 1, { id: "hour", retention: "1h" });
    await inTransaction(baton.pool, (tx) =>
      client.emit("brief", 1, { id: "later", retention: "3h", tx }),
    );
    await client.emit("brief", 1, { id: "plain" });
    const left = async () =>
      [
        ...(await Array.fromAsync(client.runs.list({ workflow: "brief" }))),
        ...(await Array.fromAsync(client.appEvents.list({ name: "brief" }))),
      ]
        .map(({ id }) => id)
        .sort();
    await until(async () => (await left()).length === 5);

    await pass("2 hours");
    const afterTwoHours = await left();
    await pass("2 hours");

    assert.deepEqual([afterTwoHours, await left()], [[failed.id, "later", "plain"], ["plain"]]);
  });

  it("waits with a retention while the list of risks has the run", async () => {
    const { runs, workflows } = baton.client;
    const steps = { only: { wait: { signal: "go" } } };
    await workflows.put({ name: "deaf", retentionMs: 60_000, steps });
    const [plain, listed] = [await runs.start("deaf", null), await runs.start("deaf", null)];
    await runs.send(listed.id, { name: "paid", payload: 900 });
    for (const { id } of [plain, listed]) await runs.signal(id, { name: "go" });
    await Promise.all([plain.result(), listed.result()]);

    await pass("2 hours");

    const left = await Array.fromAsync(runs.list({ workflow: "deaf" }), ({ id }) => id);
    assert.deepEqual(left, [listed.id]);
  });
});
