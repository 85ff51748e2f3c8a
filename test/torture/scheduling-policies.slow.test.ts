/** Three servers on one PostgreSQL, with one worker on each: a scheduling policy that is set chooses among all three workers. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { aClient } from "../a-site.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { aTask, WireWorker } from "../wire-worker.ts";

const WAIT_MS = 120_000;
/** With this lease, a killed server still counts as alive for some seconds, so the policy chooses its worker. */
const LONG_SERVER_LEASE = { BATON_CLUSTER_SERVER_LEASE_MS: "30000" };

interface Submits {
  /** The servers that take the submits, in rotation. @default the first */
  readonly at?: readonly number[];
  readonly options?: { priority?: number; delayMs?: number; prefers?: Record<string, string> };
  /** Submits all jobs at once, instead of each after the start of the one before. */
  readonly isBurst?: boolean;
}

async function aCluster(t: TestContext, policy: string, settings = {}) {
  const stage = aStage(t);
  const url = databaseUrl(await aDatabaseConnection(stage));
  const environment = { ...settings, BATON_SCHEDULING_POLICY: policy };
  const servers = await Promise.all(
    ["a", "b", "c"].map((name) => aServer(stage, url, { name, environment })),
  );
  const clients = servers.map(({ address }) => aClient(stage, address));
  const clientAt = (index: number) => clients[index] ?? assert.fail(`no server ${index}`);
  await until("the servers to know of each other", WAIT_MS, async () => {
    const alive = (await clientAt(0).servers()).filter(({ isAlive }) => isAlive);
    const lastStartMs = Math.max(...alive.map(({ startedAt }) => startedAt?.getTime() ?? 0));
    const isKnown = alive.every(({ renewedAt }) => (renewedAt?.getTime() ?? 0) > lastStartMs);
    return alive.length === 3 && isKnown ? true : undefined;
  });

  /** Connects one worker for the task to each server. Their jobs never end. */
  const aFleet = async (task: string, slots: readonly number[]) => {
    const attempts = slots.map((): number[] => []);
    for (const [index, { address }] of servers.entries()) {
      const worker = await WireWorker.connect(stage, address, {
        name: `${task}-${index}`,
        tasks: [aTask(task)],
        slots: slots[index] ?? 1,
        labels: { zone: `z${index}` },
      });
      worker.keepAlive();
      const collect = async (): Promise<void> => {
        for (;;) {
          const { jobs } = await worker.next("jobs");
          attempts[index]?.push(...jobs.map(({ attempt }) => attempt));
        }
      };
      // It fails when the stream ends, at the latest after the test.
      collect().catch(() => undefined);
    }
    const capacity = slots.reduce((sum, count) => sum + count);
    let total = 0;
    const untilStarted = () =>
      until("the jobs to start", WAIT_MS, () =>
        attempts.flat().length >= Math.min(total, capacity) ? true : undefined,
      );
    /** @returns the number of jobs at each worker */
    const submit = async (count: number, { at = [0], options = {}, isBurst }: Submits = {}) => {
      const calls: Promise<unknown>[] = [];
      for (let number = 0; number < count; number += 1) {
        calls.push(clientAt(at[number % at.length] ?? 0).enqueue(task, null, options));
        total += 1;
        if (isBurst !== true) await Promise.all([...calls, untilStarted()]);
      }
      await Promise.all([...calls, untilStarted()]);
      return attempts.map(({ length }) => length);
    };
    return { submit, attempts };
  };
  return { servers, aFleet };
}

test("round-robin", async (t) => {
  const { aFleet } = await aCluster(t, "round-robin");

  await t.test("rotates through all workers, whichever servers take the submits", async () => {
    const { submit } = await aFleet("rotated", [20, 20, 20]);

    assert.deepEqual(await submit(6), [2, 2, 2]);
    assert.deepEqual(await submit(6, { at: [1, 1, 2] }), [4, 4, 4]);
    assert.deepEqual(await submit(12, { at: [0, 2], isBurst: true }), [8, 8, 8]);
  });

  await t.test("also rotates jobs that become ready later", async () => {
    const { submit } = await aFleet("delayed", [10, 10, 10]);

    assert.deepEqual(await submit(6, { options: { delayMs: 50 } }), [2, 2, 2]);
  });

  await t.test("passes over a full worker, and fills all workers from a backlog", async () => {
    const { submit } = await aFleet("crowded", [5, 1, 5]);

    assert.deepEqual(await submit(7), [3, 1, 3]);
    assert.deepEqual(await submit(30, { isBurst: true }), [5, 1, 5]);
  });

  await t.test("chooses a preferred worker of another server while it has room", async () => {
    const { submit } = await aFleet("preferring", [10, 10, 3]);
    const options = { prefers: { zone: "z2" } };

    assert.deepEqual(await submit(3, { options }), [0, 0, 3]);
    assert.deepEqual(await submit(2, { options }), [1, 1, 3]);
  });
});

test("least-loaded, if it is set, gives each worker the same number of jobs", async (t) => {
  const { submit } = await (await aCluster(t, "least-loaded")).aFleet("work", [20, 10, 10]);

  assert.deepEqual(await submit(6), [2, 2, 2]);
});

test("capacity-aware leaves the workers equally many free slots", async (t) => {
  const { submit } = await (await aCluster(t, "capacity-aware")).aFleet("work", [4, 6, 8]);

  assert.deepEqual(await submit(9), [1, 3, 5]);
});

test("priority gives urgent jobs to the least loaded worker", async (t) => {
  const { submit } = await (await aCluster(t, "priority")).aFleet("work", [10, 10, 10]);

  assert.deepEqual(await submit(6, { options: { priority: 9 } }), [2, 2, 2]);
});

test("random uses every worker", async (t) => {
  const { submit } = await (await aCluster(t, "random")).aFleet("work", [100, 100, 100]);

  // The chance that one worker gets none of 60 jobs is below 1 in 10^10.
  assert.ok((await submit(60)).every((count) => count > 0));
});

test("the job for a worker whose server has died goes to another worker, as its first attempt", async (t) => {
  const { servers, aFleet } = await aCluster(t, "round-robin", LONG_SERVER_LEASE);
  const { submit, attempts } = await aFleet("work", [10, 10, 10]);
  assert.deepEqual(await submit(1), [1, 0, 0]);

  await servers[1]?.kill();
  await submit(5);

  assert.deepEqual(attempts, [[1, 1, 1], [], [1, 1, 1]]);
});
