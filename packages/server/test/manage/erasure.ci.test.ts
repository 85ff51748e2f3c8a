import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { durable, Fatal, task, type BulkChanges, type HandlerContext } from "@baton/sdk";

import { eraserOf } from "../../src/app/transactions/erase.ts";
import { sql, type Db } from "../../src/db/sql.ts";
import type { RunningChange } from "../../src/engine/changes/store/bulk-change.ts";
import { namespaceFind } from "../../src/engine/jobs/store/namespace.ts";
import type { RunDependencies } from "../../src/workflows/runs/transactions/run-dependencies.ts";
import { LOWEST_ID } from "../../src/base/job-id.ts";
import { undeliveredKeep } from "../../src/engine/background/store/undelivered.ts";
import { quarantineNote } from "../../src/engine/background/store/quarantine.ts";
import { ValueStore } from "../../src/values/dispatch/value-store.ts";
import { DELETED_MAX } from "../../src/workflows/runs/transactions/delete-run.ts";
import { openDatabase, type Database } from "../../src/db/db.ts";
import { sized } from "../seed.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aShop, tablesWith, untilAllHaveEnded } from "./a-customer.ts";
import { aManagedServer, type ManagedServer } from "./a-managed-server.ts";
import { aReceiver } from "../notifications/a-receiver.ts";
import { forgetUnusedKeys } from "../../src/engine/limits/transactions/wake-keys.ts";

/** The tables in which the customer's work must have left the marker. Otherwise their absence after the erasure would prove nothing. */
const FILLED =
  `app_event attempt debounce function_record idempotency job_checkpoint job_finished known_error log_line notification
  run_command run_finished run_generation run_message run_published run_value search_segment set_aside stream_entry undelivered value_part
  webhook_delivery`.split(/\s+/);

describe("an erasure", () => {
  const cleanup = suiteCleanup();
  let baton: ManagedServer;
  let db: Database;
  before(async () => {
    baton = await aManagedServer(cleanup, {
      BATON_SECRETS_KEY: "ab".repeat(32),
      BATON_CHANNEL_ADDRESSES: "local",
    });
    db = openDatabase({
      connection: baton.connection,
      connectionsMax: 2,
      applicationName: "test",
      onError: () => undefined,
    });
    cleanup.after(() => db.close());
  });

  const erase = async (...given: Parameters<BulkChanges["erase"]>) =>
    baton.client.bulkChanges.wait((await baton.client.bulkChanges.erase(...given)).id);
  const reasonsOf = ({ skipped }: Awaited<ReturnType<typeof erase>>) =>
    Object.fromEntries(skipped.map(({ jobId, reason }) => [jobId, reason]));
  const aServedTask = async (options: object = {}) => {
    const made = await baton.aTask(options);
    await baton.worker({ tasks: [made] });
    return made;
  };
  const countOf = async (rows: string) => (await baton.pool.query(`select from ${rows}`)).rowCount;

  it("leaves a customer's marker in no table, and another customer's data as it is", async () => {
    const receiver = await aReceiver(cleanup);
    // Notifications then stay in the database.
    receiver.answer(503);
    const serve = await aShop(baton, receiver.url);
    const [ada, bob] = ["ada-lovelace", "bob-kahn"];
    for (const [tag, marker] of [
      ["customer:4", ada],
      ["customer:42", bob],
    ] as const) {
      await serve(tag, marker);
      // These records need a broken broker or a fault in a loop, so the test writes them.
      const [{ id } = assert.fail()] = (await baton.client.listJobs({ tag })).jobs;
      const of = { name: "default" };
      await undeliveredKeep(db, {
        loop: "kafka",
        item: tag,
        of,
        error: "refused",
        preview: marker,
        content: { base64: btoa(JSON.stringify({ input: marker, tags: [tag] })) },
      });
      const message = {
        event: "job_dead",
        title: marker,
        text: marker,
        jobs: [{ id, error: { message: marker } }],
      };
      await undeliveredKeep(db, {
        loop: "notifications",
        item: tag,
        of,
        error: "refused",
        content: { kind: "message", notification: { message } },
      });
      await quarantineNote(db, {
        loop: "outcomes",
        item: `job ${id}`,
        error: marker,
        isRetried: false,
      });
      await baton.pool.query(
        "insert into baton.known_error (namespace_id, fingerprint, by, note) select id, $1, '', $2 from baton.namespace",
        [tag, `${marker}: see ${id}`],
      );
    }
    await until(async () => (await tablesWith(baton.pool, bob)).includes("notification"));
    // The segments are complete and newer than every event, or the indexer could delete them before the erasure does.
    await baton.pool.query(
      "insert into baton.search_segment (kind, low, high, horizon, filter, has_step_results) select kind, $1, 'ffffffff-ffff-ffff-ffff-ffffffffffff', 1e18, $2, true from unnest('{job,run}'::text[]) as kind",
      [LOWEST_ID, Buffer.from(ada)],
    );
    const filled = await tablesWith(baton.pool, ada);
    const rowsOfBob = () =>
      Promise.all(
        ["job_finished", "run_finished", "app_event", "log_line", "function_record"].map((table) =>
          countOf(`baton.${table} as row where row::text like '%${bob}%'`),
        ),
      );
    const tablesOfBob = async () =>
      (await tablesWith(baton.pool, bob)).filter(
        (table) => !["notification", "limit_key"].includes(table),
      );
    const ofBob = [await tablesOfBob(), await rowsOfBob()];
    const dryRun = await erase("customer:4", { isDryRun: true });
    assert.deepEqual(await tablesWith(baton.pool, ada), filled);

    const report = await erase("customer:4", { cancelUnfinished: true });
    await baton.pool.query(
      "update baton.stored_value set written_at = written_at - interval '2 hours'",
    );
    await new ValueStore(db, undefined, assert.ifError).sweep();
    await forgetUnusedKeys(db);

    assert.deepEqual(
      FILLED.filter((table) => !filled.includes(table)),
      [],
    );
    assert.deepEqual([await tablesWith(baton.pool, ada), report.skipped], [[], []]);
    assert.deepEqual([await tablesOfBob(), await rowsOfBob()], ofBob);
    assert.deepEqual(
      dryRun.skipped.map(({ kind }) => kind),
      ["undelivered"],
    );
    assert.ok(dryRun.changedCount >= report.changedCount && report.changedCount > 10);
    assert.match(report.outOfReach.join(), /Backups.*Kafka.*Notifications/);
  });

  it("finds work whose parent was deleted before, without giving it the tag", async () => {
    const leaf = await aServedTask();
    const next = (target: typeof leaf) =>
      aServedTask({
        run: async (input: string, ctx: HandlerContext) => (await ctx.enqueue(target, input)).id,
      });
    const first = await baton.client.enqueue(await next(await next(leaf)), "orphan-marker", {
      tags: ["user:orphan"],
    });
    const second = baton.client.job(String(await first.result()));
    const third = String(await second.result());
    await baton.reaches(third, "succeeded");
    assert.deepEqual((await baton.client.getJob(third)).tags, []);
    await first.delete();
    await second.delete();

    assert.deepEqual((await erase("user:orphan")).changedIds, [third]);
  });

  it("keeps and reports shared work, also when it is repeated", async () => {
    const { client } = baton;
    const tags = ["user:shared"];
    const plain = await aServedTask();
    const inbox = durable({ name: "inbox", run: (_: unknown, ctx) => ctx.waitFor("never") });
    const sender = durable({
      name: "sender",
      run: (to: string, ctx) => ctx.send("tell", to, { name: "note" }),
    });
    const digest = task({ name: "digest", on: { event: "user.left", tags }, run: () => null });
    const batch = task({
      name: "batched",
      batch: { size: 2, wait: "1h" },
      run: async (items, ctx) => {
        ctx.log.info("Both customers");
        const { id } = await client.enqueue(plain, null, { idempotencyKey: "both" });
        for (const item of items) item.succeed(id);
      },
    });
    await baton.worker({ tasks: [digest, batch], workflows: [inbox, sender] });
    const [messaged, signalled] = [
      await client.runs.start(inbox, null),
      await client.runs.start(inbox, null),
    ];
    await (await client.runs.start(sender, messaged.id, { tags })).result();
    const starter = await aServedTask({
      run: async (_: unknown, ctx: HandlerContext) => {
        await client.runs.signal(signalled.id, { name: "note" });
        const options = [
          { uniqueKey: "all" },
          { debounce: { key: "all", delayMs: 1 } },
          { tags: ["user:other"] },
        ];
        return Array.fromAsync(options, async (one) => (await ctx.enqueue(plain, null, one)).id);
      },
    });
    const followUps = await (await client.enqueue(starter, null, { tags })).result();
    const both = await client.enqueue(plain, null, { tags: [...tags, "user:other"] });
    const [mate] = await Promise.all([
      client.enqueue(batch, 1),
      client.enqueue(batch, 2, { tags }),
    ]);
    const ofBatch = await mate.result();
    await until(async () => (await Array.fromAsync(mate.logs())).length > 0);
    await client.emit("user.left", null, { id: "untagged" });
    await until(async () => (await countOf("baton.job")) === 0);

    const reports = [
      await erase("user:shared", { cancelUnfinished: true }),
      await erase("user:shared"),
    ];

    const ids = [
      messaged.id,
      signalled.id,
      followUps,
      both.id,
      mate.id,
      ofBatch,
      "untagged",
    ].flat();
    const expected = Object.fromEntries(ids.map((id) => [id, "shared"]));
    assert.deepEqual(reports.map(reasonsOf), [expected, expected]);
    assert.deepEqual(reports[1]?.skipped.at(-1), {
      jobId: "untagged",
      kind: "event",
      name: "user.left",
      reason: "shared",
    });
    assert.equal((await client.runs.get(messaged.id)).state, "running");
    for (const { id } of [messaged, signalled]) await client.runs.cancel(id);
    await untilAllHaveEnded(baton.pool);
  });

  it("keeps work in doubt and unresolved runs, and cancels unfinished work only on request", async () => {
    const { client } = baton;
    const tags = ["user:open"];
    const once = await aServedTask({
      idempotent: false,
      run: () => Promise.reject(new Error("timeout")),
    });
    const [works, fails] = [
      await aServedTask(),
      await aServedTask({ run: () => Promise.reject(new Fatal("no")) }),
    ];
    await client.workflows.put({
      name: "saga",
      steps: {
        charge: { task: works.name, compensate: { task: fails.name } },
        ship: { task: fails.name, needs: ["charge"] },
      },
    });
    await client.workflows.put({
      name: "waits",
      steps: { only: { task: works.name, delayMs: 3_600_000 } },
    });
    const [doubted, unresolved] = [
      await client.enqueue(once, null, { tags }),
      await client.runs.start("saga", null, { tags }),
    ];
    await untilAllHaveEnded(baton.pool);
    const [job, run] = [
      await client.enqueue(works, null, { tags, delay: "1h" }),
      await client.runs.start("waits", null, { tags }),
    ];
    const unique = await client.enqueue(works, null, { tags, delay: "1h", uniqueKey: "all" });

    const [plain, cancelling] = [
      await erase("user:open"),
      await erase("user:open", { cancelUnfinished: true }),
    ];

    const kept = { [doubted.id]: "in_doubt", [unresolved.id]: "unresolved" };
    assert.deepEqual(reasonsOf(plain), {
      ...kept,
      [job.id]: "unfinished",
      [run.id]: "unfinished",
      [unique.id]: "unfinished",
    });
    assert.deepEqual(
      [reasonsOf(cancelling), cancelling.changedCount],
      [{ ...kept, [unique.id]: "shared" }, 2],
    );
    await unique.cancel();
  });

  it("keeps the follow-up of a job that will run again, which then creates no second one", async () => {
    const refund = await aServedTask();
    const ids: string[] = [];
    const parent = await aServedTask({
      retry: { baseMs: 3_600_000, jitter: "none" },
      run: async (_: unknown, ctx: HandlerContext) => {
        const next = await ctx.enqueue(refund, null);
        await next.result();
        if (ids.push(next.id) === 1) throw new Error("Down.");
      },
    });
    const job = await baton.client.enqueue(parent, null, { tags: ["user:again"] });
    await until(async () => ids.length === 1 && (await job.get()).state === "scheduled");

    const report = await erase("user:again");

    await job.change({ delay: 0 });
    await job.result();
    assert.deepEqual(reasonsOf(report), { [job.id]: "unfinished", [ids[0] ?? ""]: "starter_kept" });
    assert.deepEqual(ids, [ids[0], ids[0]]);
  });

  it("cancels no onFailure run, and reports a schedule", async () => {
    const { workflows, runs, schedules } = baton.client;
    const tags = ["user:refunded"];
    await workflows.put({ name: "refund", steps: { only: { wait: { signal: "go" } } } });
    const steps = { end: { end: { state: "failed", reason: "r" } } } as const;
    await workflows.put({ name: "declined", onFailure: "refund", steps });
    await runs.wait((await runs.start("declined", null, { tags })).id);
    const [refund = assert.fail()] = await Array.fromAsync(runs.list({ workflow: "refund" }));
    await schedules.put({ name: "yearly", cron: "0 0 1 1 *", task: "echo", tags });

    const { skipped } = await erase("user:refunded", { cancelUnfinished: true });

    assert.deepEqual(
      [skipped.map(({ kind }) => kind), (await runs.get(refund.id)).state],
      [["run", "run", "schedule"], "running"],
    );
    await runs.cancel(refund.id);
  });

  it("deletes a large run in several steps, and continues after one has failed", async () => {
    await baton.client.workflows.put({ name: "leaf", steps: { only: { pass: "${input}" } } });
    await baton.client.workflows.put({
      name: "large",
      steps: { all: { workflow: "leaf", each: "${input}", input: "${item}" } },
    });
    const items = Array.from({ length: DELETED_MAX + 1 }, () => "large-marker");
    await (await baton.client.runs.start("large", items, { tags: ["user:large"] })).result();
    let removalCount = 0;
    baton.tap.see = ({ committed }) =>
      committed?.some((text) => text.includes("delete from baton.run_step")) && ++removalCount === 2
        ? "fail"
        : undefined;

    const { changedCount, skipped } = await erase("user:large");

    assert.deepEqual(
      [removalCount, changedCount, skipped, await tablesWith(baton.pool, "large-marker")],
      [3, 1, [], []],
    );
  });

  it("is what a deletion of jobs by a tag points to, if it leaves other work", async () => {
    const { client } = baton;
    const tags = ["user:partly"];
    const served = await aServedTask();
    await client.workflows.put({ name: "one", steps: { only: { task: served.name } } });
    await (await client.enqueue(served, null, { tags })).result();
    const run = await client.runs.start("one", null, { tags });
    await run.result();
    await client.emit("unheard", "x", { tags, id: "partly" });

    const deletion = await client.bulkChanges.wait(
      (await client.bulkChanges.delete({ tag: "user:partly" })).id,
    );

    assert.deepEqual(reasonsOf(deletion), { [run.id]: "needs_erasure", partly: "needs_erasure" });
  });

  it("refuses a filter with more than a tag, and a dry run of another kind", async () => {
    const bodies = [
      { kind: "erase", filter: { tag: "a", task: "b" } },
      { kind: "erase", filter: { all: true } },
      { kind: "delete", filter: { tag: "a" }, isDryRun: true },
    ];

    const responses = await Array.fromAsync(bodies, (body) =>
      fetch(`${baton.url}/api/v1/bulk-changes`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      }),
    );

    assert.deepEqual(
      responses.map(({ status }) => status),
      [400, 400, 400],
    );
  });

  it("reads only the rows of its customer", async () => {
    const tags = ["other:0"];
    await baton.client.workflows.put({ name: "copied", steps: { only: { pass: 1 } } });
    await (await baton.client.enqueue(await aServedTask(), null, { tags })).result();
    await (await baton.client.runs.start("copied", null, { tags })).result();
    await baton.client.emit("unheard", null, { tags });
    const copy = async (table: string, changes: string) => {
      await baton.pool.query(`
        insert into baton.${table} overriding system value
        select copy.*
          from baton.${table} as one, generate_series(1, ${sized({ usual: 20_000, full: 1_000_000 })}) as n,
               jsonb_populate_record(one, jsonb_build_object(${changes}, 'tags', array['other:' || n])) as copy
         where one.tags::text like '%other:0%'`);
      await baton.pool.query(`vacuum analyze baton.${table}`);
    };
    await copy("job_finished", "'id', gen_random_uuid()");
    await copy("run_finished", "'id', gen_random_uuid()");
    await copy("app_event", "'uuid', gen_random_uuid(), 'id', n, 'number', 1000000 + n");
    const namespaceId = (await namespaceFind(db, "default")) ?? assert.fail();
    const erasure = {
      namespaceId,
      filter: { tag: "other:7" },
      after: LOWEST_ID,
      isDryRun: false,
    } as RunningChange;
    const rowsRead = async (tx: Db) => {
      const [row] = await tx.query<{ count: number }>(sql`
        select sum(seq_tup_read + coalesce(idx_tup_fetch, 0))::integer as count
          from pg_stat_xact_user_tables where relname ~ '^(job|run|app_event)'`);
      return row?.count ?? assert.fail();
    };

    const [erasedCount, readCount] = await db.transaction(async (tx) => {
      const earlier = await rowsRead(tx);
      const { changedIds } = await eraserOf({} as RunDependencies).step(tx, erasure);
      return [changedIds.length, (await rowsRead(tx)) - earlier] as const;
    });

    assert.equal(erasedCount, 3);
    assert.ok(readCount < 100, `${readCount} rows were read`);
  });
});
