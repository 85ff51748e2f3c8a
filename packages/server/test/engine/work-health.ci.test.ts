/** The figures of tasks, workflows and queues, against jobs whose attempts the test has played. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { BacklogSampler } from "../../src/engine/diagnosis/dispatch/backlog-sampler.ts";
import type { WorkHealth } from "../../src/engine/diagnosis/domain/work-health.ts";
import { queueHealthList, taskHealthList } from "../../src/engine/diagnosis/store/work-health.ts";
import { namespaceFind } from "../../src/engine/jobs/store/namespace.ts";
import type { AttemptOutcome } from "../../src/engine/outcomes/dispatch/outcomes.ts";
import { workflowHealthList } from "../../src/workflows/runs/store/workflow-health.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { present } from "./a-job.ts";

type Played = Omit<AttemptOutcome, "jobId" | "attempt">;

const HOUR_MS = 3_600_000;
const error = { code: "SmtpError", message: "Connection refused" };
const SUCCESS: Played = { kind: "succeeded", result: "null" };
const DEATH: Played = { kind: "failed", error };
const retry = (delayMs: number): Played => ({ kind: "retry", error, delayMs });
const DAY = { period: "24h" } as const;

const sum = (counts: readonly number[]) => counts.reduce((one, other) => one + other, 0);
const countsOf = ({ name, succeeded, failed, cancelled, retrying, failedAttempts }: WorkHealth) =>
  `${name}: ${succeeded} succeeded, ${failed} failed, ${cancelled} cancelled, ${retrying} retrying after ${failedAttempts}`;

/** An engine with one worker, and a function that ends the worker's next attempts. */
async function aStage(cleanup: ReturnType<typeof suiteCleanup>, names: readonly string[]) {
  const db = await aDatabase(cleanup);
  const engine = await anEngine(db, cleanup);
  const tasks = names.map((name) => ({ name, maxAttempts: 9 }));
  const worker = await aPlayedWorker(engine, { tasks, queues: ["default", "hooks"] });
  const play = async (...outcomes: readonly Played[]) => {
    for (const outcome of outcomes)
      await worker.connection.outcomes([
        { ...refOf(await worker.job()), durationMs: 10, ...outcome },
      ]);
  };
  return { db, engine, play };
}

describe("the figures of tasks, workflows and queues", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  before(async () => {
    const stage = await aStage(cleanup, ["mail", "hook", "poll", "pack", "idle"]);
    ({ db, engine } = stage);
    const { operations } = engine;
    const run = async (task: string, queue: string, ...outcomes: readonly Played[]) => {
      await operations.submit([{ task, queue, input: "null" }]);
      await stage.play(...outcomes);
    };
    await run("mail", "default", { ...SUCCESS, durationMs: 90 });
    await run("mail", "default", retry(0), SUCCESS);
    await run("mail", "hooks", DEATH);
    await run("hook", "hooks", retry(0), retry(0), retry(HOUR_MS));
    await run("hook", "hooks", retry(HOUR_MS));
    await run("poll", "default", { kind: "snoozed", delayMs: HOUR_MS });
    const [, unwanted] = await operations.submit(
      [1, 2].map(() => ({ task: "mail", queue: "misspelt", input: "null" })),
    );
    await operations.cancel(present(unwanted).jobId, "");
    await operations.workflowPut({ name: "order", steps: { pack: { task: "pack" } } });
    for (const outcome of [SUCCESS, SUCCESS, DEATH, retry(HOUR_MS)]) {
      await operations.runStart({ workflow: "order", input: "null" });
      await stage.play(outcome);
    }
    await until(async () => (await operations.runCount({})).counts.running === 1);
    await engine.skipTime(120_000);
    await new BacklogSampler().passOnce(db, true);
    await engine.counting.flowWriter.passOnce();
  });

  it("count what became of each task's jobs, and put the most troubled task first", async () => {
    const { items, isPartial } = await engine.operations.taskHealth(DAY);

    assert.deepEqual(items.map(countsOf), [
      "pack: 2 succeeded, 1 failed, 0 cancelled, 1 retrying after 1",
      "hook: 0 succeeded, 0 failed, 0 cancelled, 2 retrying after 4",
      "mail: 2 succeeded, 1 failed, 1 cancelled, 0 retrying after 0",
      "poll: 0 succeeded, 0 failed, 0 cancelled, 0 retrying after 0",
    ]);
    assert.equal(isPartial, false);
    assert.ok(items.every(({ isRetryingExact }) => isRetryingExact));
  });

  for (const [period, length] of [
    ["1h", 20],
    ["24h", 24],
    ["7d", 28],
  ] as const)
    it(`have the durations, the wait and the trend of a task for ${period}`, async () => {
      const { items } = await engine.operations.taskHealth({ period, name: "mail" });

      const { durationMs, longestMs, waitMs = 0, finishedTrend, failedTrend } = present(items[0]);
      assert.deepEqual([items.length, durationMs, longestMs], [1, 30, 90]);
      assert.ok(waitMs >= 120_000);
      assert.deepEqual(
        [finishedTrend.length, sum(finishedTrend.slice(-2)), sum(failedTrend)],
        [length, 4, 1],
      );
    });

  it("have the attempts that did not succeed in the history of a task", async () => {
    const attemptsOf = async (task: string) => {
      const { items } = await engine.operations.jobHistory(new Date(Date.now() - HOUR_MS), {
        task,
      });
      return [
        sum(items.map((one) => one.attempts ?? 0)),
        sum(items.map((one) => one.unsuccessful ?? 0)),
      ];
    };

    assert.deepEqual(
      [await attemptsOf("mail"), await attemptsOf("hook")],
      [
        [4, 2],
        [4, 4],
      ],
    );
  });

  it("count the runs of a workflow, and the retrying jobs of its steps", async () => {
    const { items, isPartial } = await engine.operations.workflowHealth(DAY);

    assert.deepEqual(items.map(countsOf), [
      "order: 2 succeeded, 1 failed, 0 cancelled, 1 retrying after 1",
    ]);
    const { finishedTrend, failedTrend, durationMs = 0, longestMs = 0 } = present(items[0]);
    assert.deepEqual([finishedTrend.at(-1), failedTrend.at(-1), isPartial], [3, 1, false]);
    assert.ok(durationMs > 0 && durationMs <= longestMs);
    assert.deepEqual((await engine.operations.workflowHealth({ ...DAY, name: "other" })).items, []);
  });

  it("show the retrying jobs, dead jobs and missing workers of each queue", async () => {
    const { items, isDeadExact } = await engine.operations.queueHealth();

    assert.deepEqual(
      items.map((one) => [one.name, one.retrying, one.failedAttempts, one.dead, one.unservedTasks]),
      [
        ["default", 1, 1, 1, []],
        ["hooks", 2, 4, 1, []],
        ["misspelt", 0, 0, 0, ["mail"]],
      ],
    );
    assert.equal(isDeadExact, true);
  });

  it("name the tasks whose jobs have no worker, or wait for the end of a pause", async () => {
    const stalls = async (name?: string) =>
      (await engine.operations.taskHealth({ ...DAY, name })).stalls?.map(
        ({ task, queue, kind, count }) => `${count} of ${task} in ${queue}: ${kind}`,
      );
    const [stalled, ofOther] = [await stalls(), await stalls("hook")];

    await engine.operations.queuePause("misspelt", undefined);
    const paused = await stalls("mail");
    await engine.operations.queueResume("misspelt");

    assert.deepEqual(
      [stalled, ofOther, paused],
      [["1 of mail in misspelt: worker_missing"], [], ["1 of mail in misspelt: paused"]],
    );
  });

  it("say where counting has stopped, and still show the retries of every task", async () => {
    const namespaceId = present(await namespaceFind(db, "default"));
    const bounds = { rows: 2, minutes: 2 };

    const tasks = await taskHealthList(db, namespaceId, DAY, bounds);
    const workflows = await workflowHealthList(db, namespaceId, DAY, bounds);
    const queues = await queueHealthList(db, namespaceId, bounds);

    assert.deepEqual(
      [tasks.isPartial, workflows.isPartial, queues.isDeadExact],
      [true, true, false],
    );
    assert.deepEqual(
      tasks.items
        .filter((one) => one.retrying > 0)
        .map((one) => `${one.name} ${one.retrying} ${one.isRetryingExact}`)
        .sort(),
      ["hook 1 false", "pack 1 false"],
    );
  });

  it("show nothing of another namespace", async () => {
    await aPlayedWorker(engine, { namespace: "other" });
    const other = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, "other");

    const answers = [
      await other.taskHealth(DAY),
      await other.workflowHealth(DAY),
      await other.queueHealth(),
    ];

    assert.deepEqual(
      answers.map(({ items }) => items),
      [[], [], []],
    );
  });

  it("refuse a name that no task or workflow can have", async () => {
    const query = { ...DAY, name: "a\u0000" };

    await assert.rejects(engine.operations.taskHealth(query), { code: "invalid_argument" });
    await assert.rejects(engine.operations.workflowHealth(query), { code: "invalid_argument" });
  });

  it("leave out what is older than the period, and are partial if tasks were counted together", async () => {
    await db.query(
      sql`update baton.task_minute set minute = minute - interval '2 hours' where task = 'mail'`,
    );
    await db.query(sql`update baton.task_minute set task = '' where task = 'poll'`);

    const { items, isPartial } = await engine.operations.taskHealth({ period: "1h" });

    assert.deepEqual([items.map(({ name }) => name), isPartial], [["pack", "hook"], true]);
  });
});

describe("the preview of a redrive", () => {
  const cleanup = suiteCleanup();

  it("counts as skipped exactly the jobs that the redrive then skips", async () => {
    const { engine, play } = await aStage(cleanup, ["mail"]);
    const { operations } = engine;
    const job = { task: "mail", input: "null" };
    for (const uniqueKey of [undefined, undefined, "twice", "twice", "taken"]) {
      await operations.submit([{ ...job, uniqueKey }]);
      await play(DEATH);
    }
    await operations.submit([{ ...job, idempotent: false }]);
    await play({ kind: "retry", error });
    await operations.runStart({
      definition: { name: "order", steps: { a: { task: "mail" } } },
      input: "null",
    });
    await play(DEATH);
    await operations.submit([{ ...job, uniqueKey: "taken", delayMs: HOUR_MS }]);

    const preview = await operations.redrivePreview({ task: "mail" });
    const { id } = await operations.bulkRedrive({ task: "mail" }, undefined);
    await until(async () => (await operations.bulkGet(id)).state === "done");

    assert.deepEqual(preview, {
      matchedCount: 7,
      stepCount: 1,
      inDoubtCount: 1,
      repairedCount: 0,
      duplicateCount: 2,
      isPartial: false,
    });
    const { changedCount, skipped = [] } = await operations.bulkGet(id);
    assert.deepEqual(
      [changedCount, skipped.map(({ reason }) => reason)],
      [3, ["unique_key_in_use", "unique_key_in_use", "in_doubt", "step_of_run"]],
    );
  });
});
