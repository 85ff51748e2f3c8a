/** Every reason why something does not go on, with what ends it and when. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Explanation } from "../../src/app/domain/explanation.ts";
import type { Operations } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

describe("an explanation", () => {
  const cleanup = suiteCleanup();
  let engine: App;
  let operations: Operations;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR);
  });

  const kindsOf = ({ holds }: Explanation) => holds.map(({ kind }) => kind);
  async function aJob(task: string, more: { queue?: string; delayMs?: number } = {}) {
    const [submitted] = await operations.submit([{ task, input: "1", ...more }]);
    return submitted?.jobId ?? assert.fail("no job was submitted");
  }

  it("of a job has all reasons at once, also those that come after its delay", async () => {
    await operations.taskPut({ name: "lonely" });
    await operations.holdSet({ kind: "task", name: "lonely" }, { reason: "why" });

    const delayed = await operations.jobExplain(await aJob("lonely", { delayMs: 60_000 }));
    const queued = await operations.jobExplain(await aJob("lonely"));

    assert.deepEqual(kindsOf(delayed), ["scheduled", "task_paused", "no_worker"]);
    assert.deepEqual(kindsOf(queued), ["task_paused", "no_worker"]);
    assert.deepEqual(
      queued.holds.map(({ command }) => command),
      ["baton resume task lonely", "baton worker --tasks <file>"],
    );
    assert.deepEqual(queued.forecast, {
      kind: "unknown",
      reason: "Not known: it is blocked indefinitely.",
    });
  });

  it("of a job that runs says where", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "running" }] });
    const id = await aJob("running");
    await worker.job();

    const { summary, holds, forecast } = await operations.jobExplain(id);

    assert.match(summary, /^The job runs on the worker "/);
    assert.deepEqual([holds, forecast], [[], undefined]);
  });

  it("of a queue has what holds its jobs, once, and the end of a pause", async () => {
    const until = new Date(Date.now() + 3_600_000);
    await operations.taskPut({ name: "a" });
    await operations.taskPut({ name: "b" });
    await aPlayedWorker(engine, { tasks: [{ name: "b" }], queues: ["held"] });
    await operations.holdSet({ kind: "queue", name: "held" }, { until });
    for (const task of ["a", "b", "b"]) await aJob(task, { queue: "held" });

    const explanation = await operations.queueExplain("held");

    assert.equal(explanation.summary, '3 jobs wait in the queue "held".');
    assert.deepEqual(kindsOf(explanation), ["queue_paused", "no_worker"]);
    assert.deepEqual(explanation.holds[0]?.until, until);
  });

  it("of a run names the steps that wait, and for what", async () => {
    await operations.taskPut({ name: "nobody" });
    const steps = {
      work: { task: "nobody" },
      go: { wait: { signal: "go" } },
      ask: { approval: {} },
    };
    const { runId } = await operations.runStart({ definition: { name: "w", steps }, input: "1" });
    await operations.runPause(runId, "a look");

    const { holds } = await operations.runExplain(runId);

    assert.deepEqual(
      holds.map(({ kind }) => kind),
      ["run_paused", "no_worker", "signal_awaited", "approval_awaited"],
    );
    assert.match(holds[1]?.message ?? "", /^The step "work" waits. No connected worker/);
    assert.equal(holds[2]?.command, `baton runs signal ${runId} go`);
    assert.equal(holds[3]?.command, `baton runs approve ${runId} ask`);
  });
});
