/** A copy takes over the work of a failed job or run, so no redrive or retry repeats that work. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { sql } from "../../src/db/sql.ts";
import { workCopyPrune } from "../../src/engine/jobs/store/work-copy.ts";
import type { AttemptOutcome } from "../../src/engine/outcomes/dispatch/outcomes.ts";
import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

type Played = Omit<AttemptOutcome, "jobId" | "attempt">;

const SUCCESS: Played = { kind: "succeeded", result: "null" };
const DEATH: Played = { kind: "failed", error: { code: "SmtpError", message: "Refused" } };
const HOUR_MS = 3_600_000;
const tagsOf = (original?: string) => (original === undefined ? [] : [`copy-of:${original}`]);

async function aStage(t: TestContext) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const engine = await anEngine(db, cleanup);
  const { operations } = engine;
  const worker = await aPlayedWorker(engine, { tasks: [{ name: "mail" }, { name: "other" }] });
  const play = async (outcome: Played) =>
    worker.connection.outcomes([{ ...refOf(await worker.job()), durationMs: 10, ...outcome }]);
  /** Without an outcome, the job stays unfinished. */
  const job = async (outcome?: Played, original?: string, task = "mail") => {
    const delayMs = outcome === undefined ? HOUR_MS : 0;
    const spec = { task, input: "null", tags: tagsOf(original), delayMs };
    const { jobId } = present((await operations.submit([spec]))[0]);
    if (outcome === undefined) return jobId;
    await play(outcome);
    await until(async () => (await operations.jobGet(jobId)).finishedAt !== undefined);
    return jobId;
  };
  const run = async (outcome: Played, original?: string) => {
    const definition = { name: "order", steps: { a: { task: "mail" } } };
    const { runId } = await operations.runStart({
      definition,
      input: "null",
      tags: tagsOf(original),
    });
    await play(outcome);
    await until(async () => (await operations.runGet(runId)).state !== "running");
    return runId;
  };
  /** The dead jobs that the error groups have. */
  const failures = async () => {
    const { groups } = await operations.errorList({});
    const pages = await Promise.all(
      groups.map(({ fingerprint }) => operations.jobList({ filter: { errorCode: fingerprint } })),
    );
    const ids = pages.flatMap(({ items }) => items.map(({ id }) => id)).sort();
    assert.equal(
      ids.length,
      groups.reduce((sum, { count }) => sum + count, 0),
    );
    return ids;
  };
  return { db, operations, play, job, run, failures };
}

describe("a dead job with a copy", () => {
  it("is skipped and reported by every redrive, also while its copy is unfinished", async (t) => {
    const { operations, job, failures } = await aStage(t);
    const [done, waiting, plain] = [await job(DEATH), await job(DEATH), await job(DEATH)];
    const { fingerprint: errorCode } = present((await operations.errorList({})).groups[0]);
    const copyId = await job(SUCCESS, done);
    await job(undefined, waiting);

    assert.deepEqual(await failures(), [plain]);
    assert.partialDeepStrictEqual(await operations.redrivePreview({ errorCode }), {
      matchedCount: 3,
      repairedCount: 2,
    });
    await assert.rejects(operations.redrive(done), {
      code: "change_refused",
      details: { jobId: done, reason: "repaired", copyId },
    });
    const { id } = await operations.bulkRedrive({ errorCode }, undefined);
    await until(async () => (await operations.bulkGet(id)).state === "done");
    assert.partialDeepStrictEqual(await operations.bulkGet(id), {
      matchedCount: 3,
      changedIds: [plain],
      skipped: [done, waiting].map((jobId) => ({ jobId, reason: "repaired" })),
    });
    assert.deepEqual(await operations.redriveMany({ task: "mail" }, undefined), {
      redrivenCount: 0,
      hasMore: false,
      repairedCount: 2,
    });
  });

  it("leaves only the latest of several dead copies to be redriven", async (t) => {
    const { operations, job, failures } = await aStage(t);
    const original = await job(DEATH);
    const first = await job(DEATH, original);
    await job(DEATH, first);
    const last = await job(DEATH, original);

    assert.deepEqual(await failures(), [last]);
    assert.equal((await operations.redriveMany({ task: "mail" }, undefined)).redrivenCount, 1);
  });

  it("stays repaired when a copy that has succeeded is deleted, until it is deleted itself", async (t) => {
    const { db, operations, job, failures } = await aStage(t);
    const original = await job(DEATH);
    await operations.jobDelete(await job(SUCCESS, original));

    assert.equal(await workCopyPrune(db, 10), 0);
    assert.deepEqual(await failures(), []);
    await operations.jobDelete(original);
    assert.equal(await workCopyPrune(db, 10), 1);
  });

  it("is a failure again when its copy is cancelled, or is deleted after it has died", async (t) => {
    const { operations, job, failures } = await aStage(t);
    const [one, other] = [await job(DEATH), await job(DEATH)];
    await operations.cancel(await job(undefined, one), undefined);
    await operations.jobDelete(await job(DEATH, other));

    assert.deepEqual(await failures(), [one, other]);
  });

  it("is repaired by a debounced job only while that job has the tag", async (t) => {
    const { operations, job, failures } = await aStage(t);
    const debounce = { key: "ada", delayMs: HOUR_MS };
    const submit = (original?: string) =>
      operations.submit([{ task: "mail", input: "null", tags: tagsOf(original), debounce }]);
    await submit();
    const original = await job(DEATH);

    await submit(original);
    assert.deepEqual(await failures(), []);
    await submit();
    assert.deepEqual(await failures(), [original]);
  });

  it("keeps its dead copy from being redriven while it is unfinished itself", async (t) => {
    const { operations, job, failures } = await aStage(t);
    const originalId = await job();
    const jobId = await job(DEATH, originalId);

    assert.deepEqual(await failures(), [jobId]);
    await assert.rejects(operations.redrive(jobId), {
      details: { jobId, reason: "repaired", originalId },
    });
    assert.equal((await operations.redriveMany({ task: "mail" }, undefined)).repairedCount, 1);
    await operations.cancel(originalId, undefined);
    await operations.redrive(jobId);
  });

  it("is not repaired by a job of another task", async (t) => {
    const { job, failures } = await aStage(t);
    const original = await job(DEATH);
    await job(SUCCESS, original, "other");

    assert.deepEqual(await failures(), [original]);
  });

  it("is not redriven while the submit of its copy is about to commit", async (t) => {
    const { db, operations, job } = await aStage(t);
    const original = await job(DEATH);

    const { refusal } = await db.transaction(async (tx) => {
      await tx.query(sql`
        insert into baton.job (id, lane_id, max_attempts, state, priority, is_in_line, input, run_at, tags)
        select gen_random_uuid(), lane_id, 1, 'scheduled', 0, false, input, baton.clock() + interval '1 hour', ${tagsOf(original)}::text[]
          from baton.job_dead`);
      assert.equal((await operations.redriveMany({ task: "mail" }, undefined)).redrivenCount, 0);
      const refused = assert.rejects(operations.redrive(original), { code: "change_refused" });
      const waits = sql`select from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'`;
      await until(async () => (await db.query(waits)).length > 0);
      return { refusal: refused };
    });

    await refusal;
  });
});

describe("a failed run with a copy", () => {
  it("is in no error group, and is left out of a bulk retry and its dry run", async (t) => {
    const { operations, run, failures } = await aStage(t);
    const [copied, plain] = [await run(DEATH), await run(DEATH)];
    await run(SUCCESS, copied);

    assert.equal((await failures()).length, 1);
    for (const isDryRun of [true, false]) {
      const { items } = await operations.runChangeMany({
        kind: "retry",
        filter: { workflow: "order" },
        isDryRun,
      });
      assert.deepEqual(
        items.map(({ runId, refusal }) => [runId, refusal?.includes("has taken over")]),
        [
          [plain, undefined],
          [copied, true],
        ],
      );
    }
  });

  it("is a failure again if it fails after a rerun", async (t) => {
    const { operations, play, run, failures } = await aStage(t);
    const copied = await run(DEATH);
    await run(SUCCESS, copied);

    await operations.runRerun(copied, "a", undefined);
    await play(DEATH);

    await until(async () => (await failures()).length === 1);
  });

  it("is not repaired again by the retry of a copy from before its rerun", async (t) => {
    const { operations, play, run } = await aStage(t);
    const original = await run(DEATH);
    const copy = await run(DEATH, original);
    await operations.runRerun(original, "a", undefined);
    await play(DEATH);
    await until(async () => (await operations.runGet(original)).state === "failed");

    await operations.runRetry(copy);

    const { items } = await operations.runList({
      filter: { states: ["failed"], hideRepaired: true },
    });
    assert.deepEqual(
      items.map(({ id }) => id),
      [original],
    );
  });

  it("keeps its copy from being retried while it runs again, and after it has succeeded", async (t) => {
    const { operations, play, run } = await aStage(t);
    const original = await run(DEATH);
    const copy = await run(DEATH, original);

    await operations.runRerun(original, "a", undefined);
    await assert.rejects(operations.runRetry(copy), /is unfinished or has succeeded/);
    await play(SUCCESS);
    await until(async () => (await operations.runGet(original)).state === "succeeded");
    await assert.rejects(operations.runRetry(copy), /is unfinished or has succeeded/);
  });
});
