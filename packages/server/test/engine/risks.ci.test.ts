/** Work that may be lost, doubled or stuck shows in the diagnosis and in the metrics. */
import assert from "node:assert/strict";
import { createHmac } from "node:crypto";
import { describe, it, type TestContext } from "node:test";

import { durable, task } from "@baton/sdk";

import { sql } from "../../src/db/sql.ts";
import { readSecretKeys } from "../../src/engine/secrets/domain/sealed-secret.ts";
import { ClusterFigures } from "../../src/telemetry/cluster-figures.ts";
import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { runCli } from "../cli.ts";
import { aDatabase } from "../database.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

async function start(t: TestContext) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const engine = await anEngine(db, cleanup, {
    secretKeys: async () => readSecretKeys("0a".repeat(32)) ?? [],
  });
  const counted = async () => {
    const figures = new ClusterFigures({
      reads: db,
      risks: engine.counting.risks,
      now: Date.now,
      onError: assert.ifError,
    });
    await until(async () => (await figures.read()) !== undefined);
    return (await figures.read())?.risks.map(({ kind }) => kind);
  };
  const reports = async (kind: string, subject: RegExp) => {
    const find = async () =>
      (await engine.operations.diagnose()).findings.find(({ check }) => check === `risk: ${kind}`);
    await until(async () => (await find()) !== undefined);
    assert.match((await find())?.message ?? "", subject);
    assert.deepEqual(await counted(), [kind]);
  };
  return { db, cleanup, engine, operations: engine.operations, counted, reports };
}

describe("the diagnosis", () => {
  it("reports an attempt that a deployment has cut off", async (t) => {
    const { engine, operations, reports } = await start(t);
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "pay" }], queues: ["q"] });
    await operations.submit([{ task: "pay", queue: "q", input: "1" }]);

    await worker.connection.outcomes([
      {
        ...refOf(await worker.job()),
        kind: "lost",
        error: { code: "worker_stopped", message: "stopped" },
        durationMs: 1,
      },
    ]);

    await reports("attempt_lost", /pay/);
  });

  it("reports a blocked worker for a day", async (t) => {
    const { db, engine, reports, counted } = await start(t);
    const { connection } = await aPlayedWorker(engine, { tasks: [{ name: "pay" }] });

    connection.heartbeat(31_000);

    await reports("worker_blocked", new RegExp(connection.name));
    await db.query(sql`update baton.incident set at = at - interval '1 day'`);
    assert.deepEqual(await counted(), []);
  });

  it("reports a deleted channel until it is back", async (t) => {
    const { operations, reports, counted } = await start(t);
    const channels = [{ name: "chat", kind: "slack", url: "https://example.com/hook" }];
    await operations.channelApply({ channels, rules: [] });

    await operations.channelApply({ channels: [], rules: [] });

    await reports("channel_deleted", /channel chat/);
    await operations.channelApply({ channels, rules: [] });
    assert.deepEqual(await counted(), []);
  });

  it("reports a schedule that its source no longer declares until it is deleted", async (t) => {
    const { operations, reports, counted } = await start(t);
    await operations.taskPut({ name: "pay" });
    const apply = (version: string, names: string[], isPruning = false) =>
      operations.scheduleApply({
        source: "billing",
        version,
        isPruning,
        schedules: names.map((name) => ({
          name,
          rule: { cron: "0 0 1 6 *" },
          job: { task: "pay", input: "1" },
        })),
      });
    await apply("2", ["kept", "removed"]);
    await apply("1", ["kept"]);
    assert.deepEqual(await counted(), []);

    await apply("3", ["kept"]);

    await reports("schedule_undeclared", /: removed /);
    await apply("3", ["kept"], true);
    assert.deepEqual(await counted(), []);
  });

  it("reports a failed webhook delivery until it is redelivered", async (t) => {
    const { db, operations, reports, counted } = await start(t);
    const [key, body] = ["k".repeat(32), Buffer.from("{}")];
    await operations.secretPut({ name: "key", value: key, tasks: ["webhook:push"] });
    await operations.taskPut({ name: "pay" });
    await operations.webhookPut({ name: "push", scheme: "github", secrets: ["key"], task: "pay" });
    const headers = {
      "content-type": "application/json",
      "x-github-delivery": "d1",
      "x-hub-signature-256": `sha256=${createHmac("sha256", key).update(body).digest("hex")}`,
    };
    await db.query(sql`alter table baton.job add constraint broken check (false)`);

    await assert.rejects(operations.webhookReceive({ name: "push", headers, body }));

    await reports("webhook_failed", /push/);
    await db.query(sql`alter table baton.job drop constraint broken`);
    await operations.webhookReceive({ name: "push", headers, body });
    assert.deepEqual(await counted(), ["worker_missing"]);
  });

  it("reports a server that has died", async (t) => {
    const { db, reports } = await start(t);

    await db.query(
      sql`insert into baton.server (name, version, last_migration) values ('killed', '0', 9999)`,
    );

    await reports("server_lost", /killed/);
  });

  it("reports a restore", async (t) => {
    const { db, cleanup, engine, counted } = await start(t);
    await engine.stop();
    await db.query(sql`select baton.mark_restored()`);

    await anEngine(db, cleanup);

    assert.deepEqual(await counted(), ["database_restored"]);
  });
});

describe("a server with the SDK's workers", () => {
  const baton = new TestedBaton();
  const finding = async (kind: string) =>
    (await baton.client.diagnose()).findings.find(({ check }) => check === `risk: ${kind}`)
      ?.message ?? "";
  const reports = (kind: string, subject: string) =>
    until(async () => (await finding(kind)).includes(subject));

  it("reports a handler that ignores its cancel", async () => {
    const begun = Promise.withResolvers<void>();
    const end = Promise.withResolvers<null>();
    const deaf = task({
      name: "deaf",
      cancelGraceMs: 10,
      maxAttempts: 1,
      run: (_input: null) => {
        begun.resolve();
        return end.promise;
      },
    });
    await baton.worker({ tasks: [deaf] });

    const job = await baton.client.enqueue(deaf, null);
    await begun.promise;
    await job.cancel();

    await reports("handler_abandoned", "deaf").finally(() => end.resolve(null));
  });

  it("reports runs that join each other, and not one that waits for them", async () => {
    const joiner = durable({
      name: "joiner",
      run: async (_input: null, ctx) => ctx.join("other", await ctx.waitFor<string>("id")),
    });
    await baton.worker({ workflows: [joiner] });
    const begin = () => baton.client.runs.start(joiner, null);
    const [a, b, outside] = [await begin(), await begin(), await begin()];

    await Promise.all([
      baton.client.runs.signal(a.id, { name: "id", payload: b.id }),
      baton.client.runs.signal(b.id, { name: "id", payload: a.id }),
      baton.client.runs.signal(outside.id, { name: "id", payload: a.id }),
    ]);
    const age =
      "update baton.run_outgoing set created_at = now() - interval '2 minutes' where target_id is not null";
    await until(async () => (await baton.pool.query(age)).rowCount === 3);

    const message = await finding("runs_deadlocked");
    assert.deepEqual(
      [a, b, outside].map(({ id }) => message.includes(id)),
      [true, true, false],
    );
    await b.cancel();
    await until(async () => (await finding("runs_deadlocked")) === "");
  });

  it("reports a run that a deployment has paused, and the messages that its end leaves unread", async () => {
    const version = (isNew: boolean) =>
      durable({
        name: "changed",
        async run(_input: null, ctx) {
          await (isNew ? ctx.sleep("first", 1) : ctx.step("first", () => 1));
          await ctx.waitFor("go");
        },
      });
    const worker = await baton.worker({ workflows: [version(false)] });
    const run = await baton.client.runs.start(version(false), null);
    await baton.suspendedAt(run.id, "signal:go");
    await run.send({ name: "letter", payload: 1 });
    await worker.stop();
    const broken = await baton.worker({ workflows: [version(true)] });

    await baton.client.runs.signal(run.id, { name: "go", payload: null });

    await reports("runs_paused", run.id);
    await broken.stop();
    await baton.worker({ workflows: [version(false)] });
    await reports("messages_unread", run.id);
    assert.equal(await finding("runs_paused"), "");
  });

  it("lists and resends undelivered items from the CLI", async () => {
    await baton.pool
      .query(`insert into baton.undelivered (namespace_id, loop, item, key, reason, content, bytes)
                            values (1, 'out', 'event 7', '', 'refused', '1', 1)`);
    const cli = (...words: string[]) =>
      runCli(baton.cleanup, ["undelivered", ...words, "--address", baton.server.address]);

    assert.match((await cli("list")).stdout, /out +event 7 +refused/);
    assert.match((await cli("resend")).stderr, /either ids or --loop/);
    assert.match((await cli("resend", "--loop", "out")).stdout, /Resending 1 item/);
    assert.match((await cli("resend", "--loop", "out")).stdout, /0 items. Skipped 1/);
  });
});
