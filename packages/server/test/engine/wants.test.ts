/** Jobs that want labels of their workers. */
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

describe("a job that wants labels", () => {
  const cleanup = suiteCleanup();
  let engine: App;
  let operations: Operations;
  let number = 0;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
  });

  async function workers(...labels: readonly Readonly<Record<string, string>>[]) {
    number += 1;
    const namespace = `n${number}`;
    const connect = (own: Readonly<Record<string, string>>): Promise<PlayedWorker> =>
      aPlayedWorker(engine, { namespace, tasks: [{ name: "t" }], labels: own, slots: 5 });
    const connected = await Promise.all(labels.map(connect));
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
    return { connected, connect };
  }
  async function submit(wants: Partial<JobSpec> = {}): Promise<string> {
    const [job] = await operations.submit([{ task: "t", input: "1", ...wants }]);
    return job?.jobId ?? assert.fail("no job was submitted");
  }

  it("runs only on workers that have them, also when these were connected before", async () => {
    const { connected } = await workers({ gpu: "false" }, { gpu: "true", disk: "ssd" }, {});

    const ids = [];
    for (let count = 0; count < 5; count += 1)
      ids.push(await submit({ requires: { gpu: "true" } }));

    const [other, able, plain] = connected;
    const ran = [];
    for (const _ of ids) ran.push(refOf((await able?.job()) ?? assert.fail()).jobId);
    assert.deepEqual(ran.toSorted(), ids.toSorted());
    assert.deepEqual([other?.waiting, plain?.waiting], [[], []]);
  });

  it("waits for a worker that has them, and says so", async () => {
    const { connect } = await workers({ version: "2.0" });
    const id = await submit({ requires: { version: ">=2.1" } });

    const { holds } = await operations.jobExplain(id);
    const worker = await connect({ version: "2.10" });

    assert.deepEqual(
      holds.map(({ kind, message }) => [kind, message]),
      [
        [
          "labels_missing",
          'No connected worker with the task "t" has the labels version>=2.1. ' +
            `Start one: baton worker --tasks <file> --label version=2.1 --namespace n${number}`,
        ],
      ],
    );
    assert.equal(refOf(await worker.job()).jobId, id);
  });

  it("takes those of its task, unless it wants others", async () => {
    const { connected } = await workers({ region: "eu" }, { region: "us" });
    await operations.taskPut({ name: "t", requires: { region: "eu" } });

    const [european, american] = [await submit(), await submit({ requires: { region: "us" } })];

    const ran = await Promise.all(connected.map(async (worker) => refOf(await worker.job()).jobId));
    assert.deepEqual(ran, [european, american]);
  });

  it("can be the step of a workflow", async () => {
    const { connected } = await workers({}, { gpu: "true" });
    const wants = { requires: { gpu: "true" }, prefers: { region: "eu" }, slots: 2 };
    const definition = { name: "film", steps: { render: { task: "t", ...wants } } };

    await operations.runStart({ definition, input: "1" });

    assert.deepEqual((await connected[1]?.job())?.lane.wants, wants);
  });

  it("goes to a worker that it prefers, when it can start at once", async () => {
    const { connected } = await workers({}, { region: "eu" });
    const holder = () => connected.find(({ waiting }) => waiting.length > 0);

    // Jobs are queued until a lease has found their lane empty, and then go to the worker that asks first.
    await until(async () => {
      const earlier = holder();
      if (earlier) await earlier.succeed(await earlier.job());
      const [job] = await operations.submit([{ task: "t", input: "1", prefers: { region: "eu" } }]);
      await until(() => holder() !== undefined);
      return job?.state === "running";
    });

    assert.equal(holder(), connected[1]);
  });

  it("is refused when what it wants is no label", async () => {
    await workers({});

    await assert.rejects(submit({ requires: { gpu: "" } }), { code: "invalid_argument" });
  });
});
