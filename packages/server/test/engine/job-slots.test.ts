/** Jobs that take several slots of their worker. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { JobSpec } from "../../src/engine/jobs/domain/job-spec.ts";
import { anEngine, aPlayedWorker, refOf, type PlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("a job that takes several slots", () => {
  const cleanup = suiteCleanup();
  let engine: App;
  let operations: Operations;
  let namespace = "";
  let number = 0;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
  });

  async function aNamespace(): Promise<void> {
    number += 1;
    namespace = `n${number}`;
    // The first definition makes the namespace.
    const first = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
    await first.taskPut({ name: "small" });
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
    await operations.taskPut({ name: "large", slots: 4 });
  }
  const connect = (slots: number): Promise<PlayedWorker> =>
    aPlayedWorker(engine, {
      namespace,
      tasks: [{ name: "small" }, { name: "large", slots: 4 }],
      slots,
    });
  async function submit(task: string, different: Partial<JobSpec> = {}): Promise<string> {
    const [job] = await operations.submit([{ task, input: "1", ...different }]);
    return job?.jobId ?? assert.fail("no job was submitted");
  }
  const holdsOf = async (id: string): Promise<readonly (readonly string[])[]> =>
    (await operations.jobExplain(id)).holds.map(({ kind, message }) => [kind, message]);

  it("starts when one worker has them free, and leaves the rest to others", async () => {
    await aNamespace();
    const worker = await connect(6);
    const large = [await submit("large"), await submit("large")];
    // Sizes take turns, so small jobs that are ready at the same time may come first.
    const first = [await worker.job()];
    const small = [await submit("small"), await submit("small"), await submit("small")];

    first.push(await worker.job(), await worker.job());

    const started = first.map(({ id }) => id);
    assert.deepEqual(new Set(started), new Set([large[0], ...small.slice(0, 2)]));
    assert.deepEqual(worker.waiting, []);
    for (const job of first) await worker.succeed(job);
    const second = [await worker.job(), await worker.job()].map(({ id }) => id);
    assert.deepEqual(new Set(second), new Set([large[1], small[2]]));
  });

  it("gets its turn although small jobs never end", async () => {
    await aNamespace();
    const worker = await connect(4);
    const running = [];
    for (let count = 0; count < 4; count += 1) {
      await submit("small");
      running.push(await worker.job());
    }
    const id = await submit("large");
    for (let count = 0; count < 40; count += 1) await submit("small");

    let smallCount = 0;
    for (;;) {
      if (running.length > 0 && worker.waiting.length === 0) {
        await worker.succeed(running.shift() ?? assert.fail());
        continue;
      }
      const next = await worker.job();
      if (next.id === id) break;
      running.push(next);
      smallCount += 1;
    }

    assert.ok(smallCount < 20, `${smallCount} small jobs started before it`);
    assert.equal((await operations.jobGet(id)).state, "running");
  });

  it("says that no worker has enough slots, and starts when one comes", async () => {
    await aNamespace();
    await connect(2);
    const [job] = await operations.submit([{ task: "large", input: "1" }]);
    const id = job?.jobId ?? assert.fail();

    const holds = await holdsOf(id);
    const worker = await connect(4);

    const message =
      'The job takes 4 slots of a worker, and no connected worker with the task "large" has them. ' +
      `Start one: baton worker --tasks <file> --slots 4 --namespace ${namespace}`;
    assert.deepEqual([holds, job?.warning], [[["slots_missing", message]], message]);
    assert.equal(refOf(await worker.job()).jobId, id);
  });

  it("says that too few slots are free, and why small jobs wait for it", async () => {
    await aNamespace();
    const worker = await connect(4);
    await submit("small");
    const running = await worker.job();
    const large = await submit("large");
    const small = await submit("small");

    await until(async () => (await holdsOf(large)).length === 1);
    await until(async () => (await holdsOf(small)).length === 1);

    assert.match(
      (await holdsOf(large)).flat()[1] ?? "",
      /^The job takes 4 slots of a worker, and no worker/,
    );
    assert.match((await holdsOf(small)).flat()[1] ?? "", /^A job that takes 4 slots waits too/);
    await worker.succeed(running);
    assert.equal((await worker.job()).id, large);
  });

  it("takes what its own options say before those of its task", async () => {
    await aNamespace();
    const worker = await connect(2);

    const id = await submit("large", { slots: 2 });

    assert.equal((await worker.job()).id, id);
    assert.equal((await operations.jobSpecGet(id)).slots, 2);
    await assert.rejects(submit("large", { slots: 0 }), { code: "invalid_argument" });
  });
});
