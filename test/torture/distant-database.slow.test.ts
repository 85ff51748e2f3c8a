/** Two servers whose database is far away. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";

import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { aClient } from "../a-site.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { aTcpProxy } from "../../packages/torture/src/tcp-proxy.ts";
import { aTask, WireWorker } from "../wire-worker.ts";

/** Urgent jobs, one after the other: a single one may come at a lucky moment, or when the machine halts for a moment. */
const URGENT_COUNT = 4;
/** A lease that was under way when the job was committed took one; the others are for a machine that is busy. */
const jobsBeforeMax = (delayMs: number): number => Math.max(2, 300 / delayMs);

test("a job of high priority from another server is next", async (t) => {
  const stage = aStage(t);
  const database = await aDatabaseConnection(stage);
  const socket = path.join(database.host ?? "", `.s.PGSQL.${database.port}`);
  const proxy = await aTcpProxy(stage, socket);
  const [host, port] = proxy.address.split(":");
  const url = databaseUrl({ ...database, host, port: Number(port) });
  const first = await aServer(stage, url, { name: "first" });
  const second = await aServer(stage, url, { name: "second" });
  const atSecond = aClient(stage, second.address);
  const worker = await WireWorker.connect(stage, first.address, { tasks: [aTask("line")] });
  worker.keepAlive();
  await aClient(stage, first.address).enqueueMany("line", Array(500).fill(null));
  const ran: string[] = [];
  const run = async (count: number): Promise<void> => {
    for (const end = ran.length + count; ran.length < end;) {
      const job = await worker.job();
      await worker.report(job);
      ran.push(job.jobId);
    }
  };

  for (const delayMs of [30, 250]) {
    await t.test(`with ${delayMs} ms to the database`, async () => {
      proxy.delay(delayMs);
      await run(5);

      const beforeCounts: number[] = [];
      while (beforeCounts.length < URGENT_COUNT) {
        const accepted: string[] = [];
        void atSecond.enqueue("line", null, { priority: 100 }).then(({ id }) => accepted.push(id));
        while (accepted.length === 0) await run(1);
        const acceptedAt = ran.length;
        const [urgentId = ""] = accepted;
        while (!ran.includes(urgentId)) await run(1);
        beforeCounts.push(Math.max(0, ran.indexOf(urgentId) - acceptedAt));
      }

      const seen = `${beforeCounts.join()} jobs were before`;
      t.diagnostic(seen);
      const [, secondMost = Infinity] = beforeCounts.toSorted((a, b) => b - a);
      assert.ok(secondMost <= jobsBeforeMax(delayMs), seen);
    });
  }
});
