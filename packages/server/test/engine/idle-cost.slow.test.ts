/** What an idle server and the list of queues read must not grow with the work that is stored. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient, createWorker, durable, Fatal, task } from "@baton/sdk";

import { aStage } from "../../../../test/stage.ts";
import { activityRead } from "../../src/app/store/activity.ts";
import { openDatabase } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { queueList } from "../../src/engine/queues/store/lane.ts";
import { aServer } from "../cli.ts";
import { pagesOf, plansOf } from "../plans.ts";
import { until } from "../until.ts";

const DAY_MS = 86_400_000;
const FEW = 20;
/** For index entries of ended jobs, which an open snapshot keeps from the vacuum. Reading all scheduled jobs takes over 1,000 pages. */
const SLACK_PAGES = 300;

const key = "${input}";
const ordered = task({
  name: "ordered",
  limits: [{ key, ordered: true }],
  run: () => Promise.reject(new Fatal("blocks its key")),
});
const daily = task({
  name: "daily",
  limits: [{ key, rate: { count: 1, perMs: DAY_MS } }],
  run() {},
});
const nap = durable({ name: "nap", run: (_, ctx) => ctx.sleep("nap", DAY_MS) });

it("is idle beside dead jobs, parked keys, sleeping runs and schedules, and reads as little beside ten times as many", async (t) => {
  const server = await aServer(aStage(t));
  const { address, databaseUrl: connectionString } = server;
  const client = createClient({ address });
  const db = openDatabase({
    connection: { connectionString },
    connectionsMax: 1,
    applicationName: "test",
    onError: String,
  });
  const worker = createWorker({ address, tasks: [ordered, daily], workflows: [nap], onError() {} });
  await using _ = {
    [Symbol.asyncDispose]: () =>
      worker
        .stop()
        .then(() => db.close())
        .then(() => client.close()),
  };
  await worker.start();
  await client.tasks.put({ name: "later" });
  const isPending = () =>
    db.transaction(async (tx) => {
      await tx.query(sql`savepoint present`);
      // The transactions of other tests would make the latest event count as pending, and the leases of ended jobs are kept for a while.
      await tx.query(sql`delete from baton.event`);
      await tx.query(sql`delete from baton.lease_batch`);
      const activity = await activityRead(tx);
      await tx.query(sql`rollback to present`);
      return activity.isPending;
    });
  const pagesBeside = async (from: number, to: number) => {
    const keys = Array.from({ length: to - from }, (_key, index) => `key-${from + index}`);
    for (const { name } of [ordered, daily]) await client.enqueueMany(name, [...keys, ...keys]);
    await client.enqueueMany("later", Array(50 * keys.length).fill("x".repeat(400)), {
      delayMs: DAY_MS,
    });
    await Promise.all(keys.map((name) => client.runs.start(nap, name)));
    const at = [new Date(Date.now() + DAY_MS)];
    for (const name of keys) await client.schedules.put({ name, task: "other", at });
    await until(async () => {
      const [queue] = await client.queues.list();
      return queue?.waitingCount === 2 * to && queue.queuedCount + queue.runningCount === 0;
    });
    await until(async () => !(await isPending()));
    await db.query(sql`vacuum`);
    return {
      idle: pagesOf(await plansOf(db, (one) => activityRead(one).catch(String))),
      queues: pagesOf(await plansOf(db, (one) => queueList(one, 1, FEW))),
    };
  };

  const few = await pagesBeside(0, FEW);
  const many = await pagesBeside(FEW, 10 * FEW);

  t.diagnostic(JSON.stringify({ few, many }));
  assert.ok(many.idle < few.idle + SLACK_PAGES, `${few.idle} pages, then ${many.idle}`);
  assert.ok(many.queues < few.queues + SLACK_PAGES, `${few.queues} pages, then ${many.queues}`);
});
