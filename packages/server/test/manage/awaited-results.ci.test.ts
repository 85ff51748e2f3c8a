/** What a caller's wait keeps beyond a task's retention. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { task } from "@baton/sdk";

import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aManagedServer } from "./a-managed-server.ts";

const NOT_FOUND = { code: "job_not_found" };

/** Its task returns its input, except that the input 0 waits for the value of `release`. */
async function aServer(t: TestContext) {
  const cleanup = testCleanup(t);
  const baton = await aManagedServer(cleanup);
  const { client, pool } = baton;
  const has = async (rows: string) => (await pool.query(`select from ${rows}`)).rows.length > 0;
  const slow = Promise.withResolvers<number>();
  const echo = task({
    name: "echo",
    retention: "1m",
    run: async (input: number) => input || slow.promise,
  });
  await baton.worker({ tasks: [echo] });
  cleanup.after(async () => slow.resolve(0));
  return {
    ...{ client, pool, echo, release: slow.resolve },
    hasEnded: (id: string) => baton.reaches(id, "succeeded"),
    hasNewWait: () =>
      until(() => has("baton.job_wait where began_at > now() - interval '1 minute'")),
    /** Makes it so that the recorded waits have begun an hour earlier. */
    ageWaits: () =>
      pool.query(
        "update baton.job_wait set submitted_at = submitted_at - interval '1 hour', began_at = began_at - interval '1 hour'",
      ),
    /** Ends the retention of all finished jobs, and waits until the server has looked at them. */
    expire: async () => {
      await pool.query("update baton.job_expiry set delete_at = now()");
      await until(async () => !(await has("baton.job_expiry where delete_at <= now()")));
    },
  };
}

describe("a caller that waits for a slow job", { concurrency: 3 }, () => {
  it("gets the results of its bulk, which expire after the wait", async (t) => {
    const { client, pool, echo, release, hasEnded, hasNewWait, expire } = await aServer(t);
    const bulk = await client.enqueueMany(echo, [1, 0]);
    const quickId = bulk[0]?.id ?? "";
    const results = bulk.results();
    await Promise.all([hasEnded(quickId), hasNewWait()]);

    await expire();
    release(2);

    assert.deepEqual(await results, [1, 2]);
    await pool.query("update baton.job_wait set seen_at = seen_at - interval '6 minutes'");
    await expire();
    await assert.rejects(client.getJob(quickId), NOT_FOUND);
  });

  it("gets the results of separate submits in turn", async (t) => {
    const { client, echo, release, hasEnded, hasNewWait, expire } = await aServer(t);
    const [slow, quick] = [await client.enqueue(echo, 0), await client.enqueue(echo, 1)];
    const first = slow.result();
    await Promise.all([hasEnded(quick.id), hasNewWait()]);

    await expire();
    release(2);

    assert.deepEqual([await first, await quick.result()], [2, 1]);
  });

  it("gets the results of a bulk from an outbox", async (t) => {
    const { client, pool, echo, release, hasNewWait, expire } = await aServer(t);
    const tx = await pool.connect();
    await tx.query("begin");
    const handles = await client.enqueueMany(echo, [0, 1], { tx });
    await tx.query("commit");
    tx.release();
    const first = handles[0]?.result();
    await Promise.all([handles[1]?.result(), hasNewWait()]);

    await expire();
    release(2);

    assert.deepEqual([await first, await handles[1]?.result()], [2, 1]);
  });

  it("gets its other results if that job is a duplicate for which another caller has long waited", async (t) => {
    const { client, echo, release, hasEnded, hasNewWait, ageWaits, expire } = await aServer(t);
    const submitSlow = () => client.enqueue(echo, 0, { idempotencyKey: "slow" });
    const outside = (await submitSlow()).result();
    await hasNewWait();
    await ageWaits();
    const [slow, quick] = [await submitSlow(), await client.enqueue(echo, 1)];
    const first = slow.result();
    await Promise.all([hasEnded(quick.id), hasNewWait()]);

    await expire();
    release(2);

    assert.deepEqual([await outside, await first, await quick.result()], [2, 2, 1]);
  });

  it("does not keep jobs that are submitted long after its wait began", async (t) => {
    const { client, echo, release, hasEnded, hasNewWait, ageWaits, expire } = await aServer(t);
    const result = (await client.enqueue(echo, 0)).result();
    await hasNewWait();
    await ageWaits();
    const later = await client.enqueue(echo, 1);
    await hasEnded(later.id);

    await expire();

    await assert.rejects(later.result(), NOT_FOUND);
    release(2);
    await result;
  });

  it("does not keep jobs that had expired before the slow job was submitted", async (t) => {
    const { client, pool, echo, release, hasEnded, hasNewWait, expire } = await aServer(t);
    const earlier = await client.enqueue(echo, 1);
    await hasEnded(earlier.id);
    // As if an earlier wait had postponed its expiry.
    await pool.query("update baton.job_expiry set expired_at = now() - interval '1 hour'");
    const result = (await client.enqueue(echo, 0)).result();
    await hasNewWait();

    await expire();

    await assert.rejects(earlier.result(), NOT_FOUND);
    release(2);
    await result;
  });
});
