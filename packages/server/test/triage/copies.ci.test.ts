/** A copy takes over the work of a failed job or run, so no redrive or retry repeats that work. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { sql, type Statement } from "../../src/db/sql.ts";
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
  /** A failed run whose only step is a child run. */
  const tree = async (original?: string) => {
    await operations.workflowPut({ name: "ship", steps: { a: { task: "mail" } } });
    const { runId } = await startTree(original);
    await play(DEATH);
    await until(async () => (await operations.runGet(runId)).state === "failed");
    const { items } = await operations.runList({ filter: { parentId: runId } });
    return { id: runId, childId: present(items[0]).id };
  };
  const startTree = (original?: string) => {
    const definition = { name: "order", steps: { ship: { workflow: "ship" } } };
    return operations.runStart({ definition, input: "null", tags: tagsOf(original) });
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
  /** Resolves once a statement waits for a lock. */
  const blocked = () => {
    const waits = sql`select from pg_stat_activity where datname = current_database() and wait_event_type = 'Lock'`;
    return until(async () => (await db.query(waits)).length > 0);
  };
  /** Sends `second` while the transaction of `first` is open, and commits once `second` waits or has ended. */
  const race = async (first: Statement, second: () => Promise<unknown>) => {
    const { answer } = await db.transaction(async (tx) => {
      await tx.query(first);
      const sent = second();
      await Promise.any([sent, blocked()]);
      return { answer: sent };
    });
    return answer;
  };
  return { db, operations, play, job, run, tree, startTree, failures, blocked, race };
}

const jobCopyOf = (original: string) => sql`
  insert into baton.job (id, lane_id, max_attempts, state, priority, is_in_line, input, run_at, tags)
  select gen_random_uuid(), lane_id, 1, 'scheduled', 0, false, input, baton.clock() + interval '1 hour', ${tagsOf(original)}::text[]
    from baton.job_finished where id = ${original}`;

const runCopyOf = (original: string) => sql`
  insert into baton.run (id, namespace_id, program_id, revision, workflow, state, input, tags)
  select gen_random_uuid(), namespace_id, program_id, 1, workflow, state, input, ${tagsOf(original)}::text[]
    from baton.run_finished where id = ${original}`;

const REFUSED = { code: "change_refused" };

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
    const { db, operations, job, failures } = await aStage(t);
    const [originalId, jobId] = [await job(), await job(DEATH)];
    // Only an upgrade finds such a pair, because older releases accepted any copy.
    await db.query(sql`
      insert into baton.work_copy (original_id, copy_id, top_id) values (${originalId}, ${jobId}, ${originalId})`);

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
    const { db, operations, job, blocked } = await aStage(t);
    const original = await job(DEATH);

    const { refusal } = await db.transaction(async (tx) => {
      await tx.query(jobCopyOf(original));
      assert.equal((await operations.redriveMany({ task: "mail" }, undefined)).redrivenCount, 0);
      const refused = assert.rejects(operations.redrive(original), { code: "change_refused" });
      await blocked();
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

  it("is a failure again if it fails after a restart", async (t) => {
    const { operations, play, run, failures } = await aStage(t);
    const copied = await run(DEATH);
    await run(SUCCESS, copied);

    await operations.runRestart(copied, undefined);
    await play(DEATH);

    await until(async () => (await failures()).length === 1);
  });

  it("is not repaired again by the retry of a copy from before its restart", async (t) => {
    const { operations, play, run } = await aStage(t);
    const original = await run(DEATH);
    const copy = await run(DEATH, original);
    await operations.runRestart(original, undefined);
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

  it("is not rerun, which would also free the steps that the rerun does not name", async (t) => {
    const { operations, play, run } = await aStage(t);
    const original = await run(DEATH);
    const copy = await run(SUCCESS, original);

    await assert.rejects(operations.runRerun(original, "a", undefined), /has taken over its work/);

    await assert.rejects(operations.runRetry(original), /has taken over its work/);
    await operations.runRerun(copy, "a", undefined);
    await play(SUCCESS);
  });

  it("keeps its copy from being retried while it runs again, and after it has succeeded", async (t) => {
    const { operations, play, run } = await aStage(t);
    const original = await run(DEATH);
    const copy = await run(DEATH, original);

    await operations.runRestart(original, undefined);
    await assert.rejects(operations.runRetry(copy), /is unfinished or has succeeded/);
    await play(SUCCESS);
    await until(async () => (await operations.runGet(original)).state === "succeeded");
    await assert.rejects(operations.runRetry(copy), /is unfinished or has succeeded/);
  });
});

describe("a new copy", () => {
  it("of a job is refused while another copy is about to commit", async (t) => {
    const { job, race } = await aStage(t);
    const original = await job(DEATH);

    await assert.rejects(
      race(jobCopyOf(original), () => job(undefined, original)),
      REFUSED,
    );
  });

  it("of a dead copy is refused while a copy of the first original is about to commit", async (t) => {
    const { job, race } = await aStage(t);
    const original = await job(DEATH);
    const first = await job(DEATH, original);

    await assert.rejects(
      race(jobCopyOf(original), () => job(undefined, first)),
      REFUSED,
    );
  });

  it("of a job is refused while the original is unfinished, and accepted once after its cancel", async (t) => {
    const { db, operations, job } = await aStage(t);
    const original = await job(DEATH);
    await operations.holdSet({ kind: "task", name: "mail" }, {});
    await operations.redrive(original);

    await assert.rejects(job(undefined, original), {
      ...REFUSED,
      details: { originalId: original, rivalId: original },
    });
    await operations.cancel(original, undefined);
    await job(undefined, original);
    await workCopyPrune(db, 10);
    await assert.rejects(job(undefined, original), REFUSED);
  });

  it("of a job is refused once the work has succeeded, and fails no other submit", async (t) => {
    const { operations, job } = await aStage(t);
    const [succeeded, repaired] = [await job(SUCCESS), await job(DEATH)];
    await operations.jobDelete(await job(SUCCESS, repaired));

    await Promise.all([
      assert.rejects(job(undefined, succeeded), REFUSED),
      job(),
      assert.rejects(job(undefined, repaired), REFUSED),
    ]);
  });

  it("of a run is refused while another copy is about to commit", async (t) => {
    const { tree, startTree, race } = await aStage(t);
    const { id } = await tree();

    await assert.rejects(
      race(runCopyOf(id), () => startTree(id)),
      REFUSED,
    );
  });

  it("of a run is refused while a child of the original is retried", async (t) => {
    const { operations, tree, startTree } = await aStage(t);
    const { id, childId } = await tree();
    await operations.runRetry(childId);

    await assert.rejects(startTree(id), {
      ...REFUSED,
      details: { originalId: id, rivalId: childId },
    });
  });

  it("of a run is refused after another has succeeded, until the original is restarted", async (t) => {
    const { operations, play, run, startTree } = await aStage(t);
    const original = await run(DEATH);
    await run(SUCCESS, original);

    await assert.rejects(startTree(original), REFUSED);
    await operations.runRestart(original, undefined);
    await play(DEATH);
    await until(async () => (await operations.runGet(original)).state === "failed");
    await run(SUCCESS, original);
  });
});

describe("the child of a run with a copy", () => {
  it("is not retried while the copy is about to commit", async (t) => {
    const { operations, tree, race } = await aStage(t);
    const { id, childId } = await tree();

    await assert.rejects(
      race(runCopyOf(id), () => operations.runRetry(childId)),
      REFUSED,
    );
  });

  it("is retried in the copy, but in the original only after a restart of it", async (t) => {
    const { operations, play, tree } = await aStage(t);
    const original = await tree();
    const copy = await tree(original.id);

    await assert.rejects(operations.runRetry(original.childId), REFUSED);
    await operations.runRestart(original.childId, undefined);
    await play(DEATH);
    await until(async () => (await operations.runGet(original.childId)).state === "failed");
    await operations.runRetry(original.childId);
    await assert.rejects(operations.runRetry(copy.childId), REFUSED);
    await operations.runCancel(original.childId, undefined);
    await until(async () => (await operations.runGet(original.childId)).state === "cancelled");
    await operations.runRetry(copy.childId);
  });

  it("keeps the original from being retried while it runs below a cancelled copy", async (t) => {
    const { operations, tree, startTree } = await aStage(t);
    const original = await tree();
    await operations.holdSet({ kind: "task", name: "mail" }, {});
    const { runId } = await startTree(original.id);
    const children = async () => (await operations.runList({ filter: { parentId: runId } })).items;
    await until(async () => (await children()).length === 1);
    await operations.runCancel(runId, undefined);
    await until(
      async () =>
        (await operations.runList({ filter: { states: ["running"] } })).items.length === 0,
    );
    await operations.runRetry(present((await children())[0]).id);

    await assert.rejects(operations.runRetry(original.id), REFUSED);
  });
});
