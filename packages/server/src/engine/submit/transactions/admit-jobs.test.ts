import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { beforeStatement } from "../../../../test/before-statement.ts";
import { aDatabase } from "../../../../test/database.ts";
import { aLane, aNewJob, aRunningJob, aWorker, present } from "../../../../test/engine/a-job.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import type { Database } from "../../../db/db.ts";
import { sql } from "../../../db/sql.ts";
import type { NewJob } from "../store/job-insert.ts";
import { jobSucceed } from "../../outcomes/store/job-finish.ts";
import { jobGet } from "../../jobs/store/job-read.ts";
import { limitPut } from "../../limits/store/job-limit.ts";
import { admit, admitAgain, admitPlain } from "../../../../test/engine/admit.ts";
import type { Candidate, AdmissionVerdict } from "./candidate.ts";

describe("jobs with keys", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  before(async () => {
    db = await aDatabase(cleanup);
    laneId = await aLane(db);
  });
  const item = (keys: {
    readonly idempotency?: string;
    readonly fingerprint?: string;
    readonly unique?: string;
    readonly onConflict?: "reject";
  }): Candidate => ({
    job: aNewJob(laneId, keys.unique === undefined ? {} : { extra: { uniqueKey: keys.unique } }),
    idempotency:
      keys.idempotency === undefined
        ? undefined
        : {
            key: keys.idempotency,
            fingerprint: keys.fingerprint ?? "same",
            unordered: keys.fingerprint ?? "same",
          },
    onConflict: keys.onConflict ?? "return_existing",
  });
  const enqueue = async (
    items: readonly Candidate[],
    options: {
      readonly isAllOrNone?: boolean;
      readonly isRepeat?: boolean;
      readonly keepMs?: number;
    } = {},
  ): Promise<readonly AdmissionVerdict[]> =>
    (
      await admit(db, 1, items, {
        keepMs: 60_000,
        isAllOrNone: false,
        isRepeat: false,
        ...options,
      })
    ).results;

  it("accepts the first job of an idempotency key", async () => {
    assert.deepEqual(await enqueue([item({ idempotency: "first" })]), [
      { kind: "accepted", state: "queued" },
    ]);
  });

  it("answers the same job under the same key with the first one", async () => {
    const first = item({ idempotency: "again" });
    await enqueue([first]);

    const [result] = await enqueue([item({ idempotency: "again" })]);

    assert.deepEqual(result, { kind: "duplicate", jobId: first.job.id, state: "queued" });
  });

  it("refuses another job under the same key", async () => {
    const first = item({ idempotency: "other", fingerprint: "one" });
    await enqueue([first]);

    const [result] = await enqueue([item({ idempotency: "other", fingerprint: "two" })]);

    assert.deepEqual(result, { kind: "idempotency_conflict", jobId: first.job.id });
  });

  it("takes a key that expired for new", async () => {
    await enqueue([item({ idempotency: "old", fingerprint: "one" })], { keepMs: 0 });

    const [result] = await enqueue([item({ idempotency: "old", fingerprint: "two" })]);

    assert.equal(result?.kind, "accepted");
  });

  it("accepts one of two transactions that claim a key at the same time", async () => {
    const results = await Promise.all(
      Array.from({ length: 8 }, () => enqueue([item({ idempotency: "race" })])),
    );

    const kinds = results.flat().map((result) => result.kind);
    assert.equal(kinds.filter((kind) => kind === "accepted").length, 1);
    assert.equal(kinds.filter((kind) => kind === "duplicate").length, 7);
  });

  it("leaves nothing of a bulk of which one is refused", async () => {
    await enqueue([item({ idempotency: "taken", fingerprint: "one" })]);
    const fine = item({ idempotency: "fine" });

    const results = await enqueue([fine, item({ idempotency: "taken", fingerprint: "two" })], {
      isAllOrNone: true,
    });

    const [keys] = await db.query<{ count: number }>(
      sql`select count(*) as count from baton.idempotency where key = 'fine'`,
    );
    assert.equal(results[1]?.kind, "idempotency_conflict");
    assert.equal(await jobGet(db, 1, fine.job.id), undefined);
    assert.deepEqual(keys, { count: 0 });
  });

  it("gives a unique key to one live job at a time", async () => {
    const worker = await aWorker(db);
    const holder = await aRunningJob(db, laneId, worker, { extra: { uniqueKey: "report" } });

    const [held] = await enqueue([item({ unique: "report" })]);
    const [rejected] = await enqueue([item({ unique: "report", onConflict: "reject" })]);
    await jobSucceed(db, [{ jobId: holder.id, attempt: 1, result: undefined, durationMs: 0 }]);
    const [free] = await enqueue([item({ unique: "report" })]);

    assert.deepEqual(held, { kind: "duplicate", jobId: holder.id, state: "running" });
    assert.deepEqual(rejected, { kind: "unique_conflict", jobId: holder.id });
    assert.equal(free?.kind, "accepted");
  });

  it("keeps no idempotency key of a job that a unique key kept out", async () => {
    const worker = await aWorker(db);
    const holder = await aRunningJob(db, laneId, worker, { extra: { uniqueKey: "both" } });
    const [refused] = await enqueue([
      item({ idempotency: "both", unique: "both", onConflict: "reject" }),
    ]);
    await jobSucceed(db, [
      { jobId: holder.id, attempt: holder.attempt, result: undefined, durationMs: 0 },
    ]);

    const [repeated] = await enqueue([
      item({ idempotency: "both", unique: "both", onConflict: "reject" }),
    ]);

    assert.deepEqual([refused?.kind, repeated?.kind], ["unique_conflict", "accepted"]);
  });

  it("takes its own rows for accepted when the answer to a first try was lost", async () => {
    const items = [item({ idempotency: "lost", unique: "lost" })];
    await enqueue(items);

    const results = await enqueue(items, { isRepeat: true });

    assert.deepEqual(results, [{ kind: "accepted", state: "queued" }]);
  });
});

describe("a submit that is repeated while its first try is still under way", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let laneId: number;
  let workerId: number;
  before(async () => {
    db = await aDatabase(cleanup);
    [laneId, workerId] = [await aLane(db), await aWorker(db)];
  });
  /** The first try comes through late, and its job runs and succeeds at once. */
  const runFirst = async (job: NewJob): Promise<void> => {
    await admitPlain(db, [{ ...job, workerId }]);
    await jobSucceed(db, [{ jobId: job.id, attempt: 1, result: undefined, durationMs: 0 }]);
  };
  const keyed = { keepMs: 60_000, isAllOrNone: false, isRepeat: true };
  const isLive = async (id: string): Promise<boolean> => {
    const rows = await db.query(sql`select from baton.job where id = ${id}`);
    return rows.length > 0;
  };

  it("does not insert a plain job again that ended between two statements", async () => {
    const job = aNewJob(laneId);

    const states = await admitAgain(
      beforeStatement(db, 2, () => runFirst(job)),
      [job],
    );

    assert.deepEqual([states, await isLive(job.id)], [["succeeded"], false]);
  });

  it("does not insert a job with a key again that ended between two statements", async () => {
    const job = aNewJob(laneId, { extra: { uniqueKey: "ended" } });

    const { results } = await admit(
      beforeStatement(db, 2, () => runFirst(job)),
      1,
      [{ job, idempotency: undefined, onConflict: "return_existing" }],
      keyed,
    );

    assert.deepEqual(results, [{ kind: "accepted", state: "succeeded" }]);
    assert.equal(await isLive(job.id), false);
  });

  it("does not take the job for another one that holds its unique key", async () => {
    const job = aNewJob(laneId, { extra: { uniqueKey: "own" } });

    const { results } = await admit(
      beforeStatement(db, 2, () => admitPlain(db, [job])),
      1,
      [{ job, idempotency: undefined, onConflict: "reject" }],
      keyed,
    );

    assert.deepEqual(results, [{ kind: "accepted", state: "queued" }]);
  });
});

describe("a submit with a limit that is repeated after a lost answer", () => {
  it("is not refused by a limit that the first try has reached", async (t) => {
    const db = await aDatabase(t);
    const laneId = await aLane(db);
    const limit = present(await limitPut(db, 1, { name: "one", count: 1, whenFull: "refuse" }, 10));
    const key = `${limit.id}:`;
    const cap = { key, limit: "one", permits: 1, whenFull: "refuse" } as const;
    const item = (): Candidate => ({
      job: aNewJob(laneId, { extra: { permits: { [key]: 1 }, caps: [cap] } }),
      idempotency: { key: "pay", fingerprint: "same", unordered: "same" },
      onConflict: "return_existing",
    });
    const options = { keepMs: 60_000, isAllOrNone: false, isRepeat: false };
    const first = item();

    const repeated = await admit(
      beforeStatement(db, 2, () => admit(db, 1, [first], options)),
      1,
      [first],
      { ...options, isRepeat: true },
    );
    const next = await admit(db, 1, [item()], options);

    assert.deepEqual(repeated.results, [{ kind: "accepted", state: "queued" }]);
    assert.deepEqual(next.results, [{ kind: "duplicate", jobId: first.job.id, state: "queued" }]);
  });
});

describe("a bulk of which a limit drops jobs with many keys", () => {
  it("takes few statements", async (t) => {
    const db = await aDatabase(t);
    const laneId = await aLane(db);
    const limit = present(
      await limitPut(db, 1, { name: "one", key: "${input}", count: 1, whenFull: "drop" }, 10),
    );
    const bulk = (): readonly Candidate[] =>
      Array.from({ length: 100 }, (_, n) => {
        const key = `${limit.id}:${n}`;
        const cap = { key, limit: "one", permits: 1, whenFull: "drop" } as const;
        const job = aNewJob(laneId, { extra: { permits: { [key]: 1 }, caps: [cap] } });
        return { job, idempotency: undefined, onConflict: "return_existing" };
      });
    const options = { keepMs: 60_000, isAllOrNone: true, isRepeat: false };
    await admit(db, 1, bulk(), options);
    let isLong = false;
    const counted = beforeStatement(db, 50, async () => {
      isLong = true;
    });

    const { results } = await admit(counted, 1, bulk(), options);

    assert.deepEqual(
      new Set(results.map((result) => "state" in result && result.state)),
      new Set(["cancelled"]),
    );
    assert.equal(isLong, false);
  });
});

describe("plain jobs whose answer was lost", () => {
  it("are inserted once, even when some ran meanwhile", async (t) => {
    const db = await aDatabase(t);
    const laneId = await aLane(db);
    const worker = await aWorker(db);
    const done = await aRunningJob(db, laneId, worker);
    await jobSucceed(db, [{ jobId: done.id, attempt: 1, result: undefined, durationMs: 0 }]);
    const [waiting, missing] = [aNewJob(laneId), aNewJob(laneId)];
    await admitPlain(db, [waiting]);

    const states = await admitAgain(db, [aNewJob(laneId, { id: done.id }), waiting, missing]);

    const [rows] = await db.query<{ count: number }>(sql`select count(*) as count from baton.job`);
    assert.deepEqual(states, ["succeeded", "queued", "queued"]);
    assert.deepEqual(rows, { count: 2 });
  });
});
