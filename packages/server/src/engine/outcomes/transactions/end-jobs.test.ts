import assert from "node:assert/strict";
import { it, type TestContext } from "node:test";

import { beforeStatement } from "../../../../test/before-statement.ts";
import { aDatabase } from "../../../../test/database.ts";
import { aJobOwner } from "../../../../test/engine/a-job-owner.ts";
import { aLane, aRunningJob, aWorker } from "../../../../test/engine/a-job.ts";
import type { Database } from "../../../db/db.ts";
import { inTransaction, type TransactionConnection } from "../../../db/transaction.ts";
import { EndWriter } from "../dispatch/end-writer.ts";
import { jobRequestCancel } from "../../jobs/store/job-change.ts";
import { jobSucceed } from "../store/job-finish.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import { endAttempts, type AttemptEnd } from "./end-jobs.ts";
import { NO_OWNERS, type Reaction } from "../../jobs/transactions/job-owner.ts";

it("a retry of a cancelled job is stale when the attempt succeeded before the job could be ended", async (t) => {
  const db = await aDatabase(t);
  const { id } = await aRunningJob(db, await aLane(db), await aWorker(db));
  await jobRequestCancel(db, [id], undefined);
  const racing = beforeStatement(db, 2, () =>
    jobSucceed(db, [{ jobId: id, attempt: 1, result: "1", durationMs: 5 }]),
  );

  const { unmatched } = await endAttempts(racing, NO_OWNERS, [
    {
      kind: "reschedule",
      laneId: 1,
      jobId: id,
      attempt: 1,
      outcome: "retry",
      delayMs: 0,
      failureCount: 1,
      lostCount: 0,
      error: undefined,
      durationMs: 5,
    },
  ]);

  assert.deepEqual(unmatched, [{ id, attempt: 1 }]);
  assert.equal((await jobGet(db, 1, id))?.state, "succeeded");
});

it("an owner writes without waiting for the end of its job", async (t) => {
  const db = await aDatabase(t);
  const owner = await aJobOwner(db);
  const extra = { owner: await owner.anOwner() };
  const { id } = await aRunningJob(db, await aLane(db), await aWorker(db), { extra });
  const trips = await aTripCounter(t, db);

  await endAttempts(trips.db, { run: owner }, [success(id, 1, extra.owner)]);

  assert.equal((await owner.heardOf(id)).length, 1);
  assert.deepEqual(trips.statements, [4, 1]);
});

it("an owner neither keeps nor reads anything for the outcome of another attempt", async (t) => {
  const db = await aDatabase(t);
  const owner = await aJobOwner(db);
  const extra = { owner: await owner.anOwner() };
  const { id } = await aRunningJob(db, await aLane(db), await aWorker(db), { extra });
  let answerCount = 0;
  const react: Reaction = async (tx, ended) => {
    const effects = await owner.react(tx, ended);
    answerCount += 1;
    return effects;
  };

  const { unmatched } = await endAttempts(db, { run: { ...owner, react } }, [
    success(id, 2, extra.owner),
  ]);

  assert.deepEqual(
    [unmatched, await owner.heardOf(id), answerCount],
    [[{ id, attempt: 2 }], [], 0],
  );
});

it("counts each failure of the fast path and logs the first, but no stale outcome", async (t) => {
  const db = await aDatabase(t);
  const [owner, lane, worker] = [await aJobOwner(db), await aLane(db), await aWorker(db)];
  const extra = { owner: await owner.anOwner() };
  const bug = new Error("broken fast path");
  const logged: unknown[] = [];
  const writer = new EndWriter({
    db,
    owners: { run: { ...owner, lockToReact: async () => () => Promise.reject(bug) } },
    announce: () => undefined,
    onError: (error) => logged.push(error instanceof Error && error.cause),
  });
  const counts: number[][] = [];

  for (const attempt of [2, 1, 1]) {
    const { id } = await aRunningJob(db, lane, worker, { extra });
    await writer.write([success(id, attempt, extra.owner)]);
    counts.push([writer.fallbackCount, (await owner.heardOf(id)).length]);
  }

  assert.deepEqual(counts, [
    [0, 0],
    [1, 1],
    [2, 1],
  ]);
  assert.deepEqual(logged, [bug]);
});

function success(jobId: string, attempt: number, owner: AttemptEnd["owner"]): AttemptEnd {
  const counts = { durationMs: 1, failureCount: 0, lostCount: 0 };
  return {
    kind: "finish",
    laneId: 1,
    state: "succeeded",
    outcome: "succeeded",
    owner,
    jobId,
    attempt,
    result: "1",
    error: undefined,
    ...counts,
  };
}

/** A database that counts, for each round trip of its transactions, the statements that travelled together. */
async function aTripCounter(t: TestContext, db: Database) {
  const client = await db.connect("test");
  t.after(() => client.end());
  const statements: number[] = [];
  let unanswered = 0;
  let last: Promise<unknown> = Promise.resolve();
  const send = async (text: string, values: readonly unknown[]) => {
    if (unanswered === 0) statements.push(0);
    statements.push((statements.pop() ?? 0) + 1);
    unanswered += 1;
    // This client sends one statement after the other; what counts is who waits for whom.
    const answer = last.then(() => client.query(text, [...values]));
    last = answer.catch(() => undefined);
    return answer.finally(() => {
      unanswered -= 1;
    });
  };
  const connection: TransactionConnection = {
    query: async (statement) => {
      const { text, values } = statement.compile();
      return (await send(text, values)).rows;
    },
    commit: async () => (await send("commit", [])).command,
  };
  const counting: Database = { ...db, transaction: (work) => inTransaction(connection, work) };
  return { db: counting, statements };
}
