import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("a job that does not run", () => {
  const cleanup = suiteCleanup();
  let engine: App;
  let other: App;
  let operations: Operations;
  before(async () => {
    const db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
    other = await anEngine(db, cleanup, { name: "other" });
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR);
  });

  async function aJob(task: string, queue?: string): Promise<string> {
    const [submitted] = await operations.submit([{ task, input: "1", queue }]);
    return submitted?.jobId ?? assert.fail("no job was submitted");
  }
  async function holdsOfJob(id: string): Promise<readonly string[]> {
    return ((await operations.jobGet(id)).holds ?? []).map(({ kind }) => kind);
  }

  it("says that no connected worker has its task, to its producer too", async () => {
    await operations.taskPut({ name: "lonely" });

    const [one, two] = await operations.submit([
      { task: "lonely", input: "1" },
      { task: "lonely", input: "2" },
    ]);

    assert.match(one?.warning ?? "", /^No connected worker has the task "lonely"/);
    assert.equal(two?.warning, undefined);
    assert.deepEqual(await holdsOfJob(one?.jobId ?? ""), ["no_worker"]);
    const { items } = await operations.jobList({ filter: { task: "lonely" } });
    assert.deepEqual(
      items.map(({ holds }) => holds?.map(({ kind }) => kind)),
      [["no_worker"], ["no_worker"]],
    );
  });

  it("says that workers with its task take jobs from another queue", async () => {
    await aPlayedWorker(engine, { tasks: [{ name: "elsewhere" }], queues: ["there"] });

    const [job] = await operations.submit([{ task: "elsewhere", input: "1", queue: "here" }]);

    assert.match(job?.warning ?? "", /take no jobs from the queue "here", only from there/);
    assert.deepEqual(await holdsOfJob(job?.jobId ?? ""), ["queue_not_served"]);
  });

  it("says that its queue is paused", async () => {
    await aPlayedWorker(engine, { tasks: [{ name: "pausing" }], queues: ["paused"] });
    await operations.queuePause("paused", "a reason");

    const id = await aJob("pausing", "paused");

    assert.deepEqual(await holdsOfJob(id), ["queue_paused"]);
  });

  it("says that all slots are busy, also those of a worker at another server", async () => {
    const tasks = [{ name: "busy" }];
    const worker = await aPlayedWorker(other, { tasks, slots: 1 });
    await aJob("busy");
    await worker.job();

    const id = await aJob("busy");

    // What was read for the first job may be a second old.
    await until(async () => (await holdsOfJob(id)).includes("slots_busy"));
  });

  it("has nothing to say of a job that runs", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "running" }] });
    const id = await aJob("running");
    await worker.job();

    assert.deepEqual(await holdsOfJob(id), []);
  });

  it("tells those who watch it after a while, and again when the reason changes", async () => {
    await operations.taskPut({ name: "watched" });
    const id = await aJob("watched", "watched");
    const seen: unknown[] = [];

    for await (const job of operations.watchJob(id, new AbortController().signal)) {
      seen.push([job.state, job.holds?.map(({ kind }) => kind)]);
      if (seen.length === 2) await operations.queuePause("watched", undefined);
      if (seen.length === 3) await operations.cancel(id, undefined);
    }

    assert.deepEqual(seen, [
      ["queued", undefined],
      ["queued", ["no_worker"]],
      ["queued", ["queue_paused", "no_worker"]],
      ["cancelled", undefined],
    ]);
  });
});
