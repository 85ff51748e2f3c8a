import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import * as fc from "fast-check";

import { SearchIndexer } from "../../src/app/dispatch/search-indexer.ts";
import { probesOf } from "../../src/app/domain/search-filter.ts";
import { readSearchQuery } from "../../src/app/domain/search-query.ts";
import { searchSpans } from "../../src/app/store/search-index.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

async function anIndexedEngine(t: TestContext) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const engine = await anEngine(db, cleanup);
  const { operations } = engine;
  const worker = await aPlayedWorker(engine, { tasks: [{ name: "charge" }], slots: 200 });
  const indexer = new SearchIndexer(db, { rows: 3, bytes: 300 });
  const index = async () => {
    while (await indexer.passOnce(new AbortController().signal));
  };
  const found = async (query: string) =>
    (await operations.search({ query, limit: 500, searchMs: 3_000 })).items.map(({ id }) => id);
  const start = async (job: object) => {
    await operations.submit([{ task: "charge", input: "null", maxAttempts: 1, ...job }]);
    return refOf(await worker.job());
  };
  const succeed = (ref: ReturnType<typeof refOf>, result: string) =>
    worker.connection.outcomes([{ ...ref, kind: "succeeded", result, durationMs: 1 }]);
  const isSkipped = async (id: string, query: string) => {
    const probes = probesOf(readSearchQuery(query)[0]);
    const spans = await searchSpans(db, [{ probes, keyedIds: [] }]);
    return !spans.some(({ kind, low, high }) => kind === "job" && low <= id && id < high);
  };
  return { db, operations, worker, index, found, start, succeed, isSkipped };
}

describe("a search that meets huge payloads", () => {
  it("answers with the hits that it has, and a cursor", async (t) => {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup, { planning: "fresh", statementMsMax: 3_000 });
    const { operations } = await anEngine(db, cleanup);
    await operations.taskPut({ name: "mail" });
    const submit = (count: number, input: string) =>
      operations.submit(Array.from({ length: count }, () => ({ task: "mail", input })));
    await submit(1_500, "0");
    // Compressed once: they take little room, and minutes to read.
    await db.query(sql`create table huge as select repeat('x', 10000000) as input`);
    for (let step = 0; step < 15; step += 1)
      await db.query(sql`
        update baton.job set input = (select input from huge) where id in (select id from baton.job where octet_length(input) = 1 limit 100)`);
    await submit(300, "0");
    const [hit] = await submit(1, '"needle"');

    const page = await operations.search({ query: "needle", searchMs: 3_000 });

    assert.deepEqual(
      page.items.map(({ id }) => id),
      [hit?.jobId],
    );
    assert.notEqual(page.nextCursor, undefined);
  });
});

describe("the search index", () => {
  it("changes no answer, in whatever order jobs and runs end, are repaired and indexed", async (t) => {
    const { operations, worker, index, found, start, succeed } = await anIndexedEngine(t);
    const words = new Map<string, Set<number>>();
    const running: ReturnType<typeof refOf>[] = [];
    const dead: string[] = [];
    const runs: string[] = [];
    const definition = { name: "refund", steps: { a: { wait: { signal: "go" } } } };
    const actions = Array.from("aaaaeeeefrwwssii");
    const steps = await fc.sample(fc.tuple(fc.constantFrom(...actions), fc.nat(99), fc.nat(3)), {
      numRuns: 220,
    });

    for (const [count, [action, pick, field]] of steps.entries()) {
      const number = 70_000 + count;
      const take = <Item>(items: Item[]) => items.splice(pick % (items.length || 1), 1);
      let touched: string[] = [];
      if (action === "a") {
        const padding = pick < 10 ? "x".repeat(400) : "";
        const fields = [
          { input: `["${padding}",${number}]` },
          { tags: [`n:${number}`] },
          { uniqueKey: `u${number}` },
          { idempotencyKey: `k${number}` },
        ];
        running.push(await start(fields[field] ?? {}));
        touched = running.slice(-1).map((ref) => ref.jobId);
      }
      for (const ref of action === "e" ? take(running) : []) {
        await succeed(ref, String(number));
        touched = [ref.jobId];
      }
      for (const ref of action === "f" ? take(running) : []) {
        const error = { code: "Error", message: `No order ${number}` };
        await worker.connection.outcomes([{ ...ref, kind: "failed", error, durationMs: 1 }]);
        dead.push(ref.jobId);
        assert.deepEqual(await found(String(number)), [ref.jobId]);
      }
      for (const jobId of action === "r" ? take(dead) : []) {
        await operations.redrive(jobId);
        running.push(refOf(await worker.job()));
      }
      if (action === "w") {
        const { runId } = await operations.runStart({
          definition,
          input: "1",
          correlationId: `c${number}`,
        });
        runs.push(runId);
        touched = [runId];
      }
      for (const runId of action === "s" ? take(runs) : []) {
        await operations.runSignal(runId, { name: "go", payload: String(number) });
        touched = [runId];
      }
      if (action === "i") await index();
      for (const id of touched) {
        words.set(id, (words.get(id) ?? new Set()).add(number));
        assert.deepEqual(await found(String(number)), [id], `step ${count}: ${action}`);
      }
    }
    await index();

    for (const [id, numbers] of words)
      for (const query of [[...numbers].join(" "), id.slice(-8)])
        assert.deepEqual(await found(query), [id], query);
    assert.equal((await found("CHARGE")).length + (await found("efun")).length, words.size);
  });

  it("has the results of steps, also where an earlier release has built it without them", async (t) => {
    const { db, operations, found } = await anIndexedEngine(t);
    const indexer = new SearchIndexer(db, { rows: 2, bytes: 1_000_000 });
    const definition = { name: "paid", steps: { a: { wait: { signal: "go" } } } };
    const ids: string[] = [];
    for (const payload of ["47114711", "1", "2"]) {
      const { runId } = await operations.runStart({ definition, input: "null" });
      await operations.runSignal(runId, { name: "go", payload });
      ids.push(runId);
    }
    const isIndexed = () =>
      until(async () => {
        await indexer.passOnce(t.signal);
        return (
          (await db.query(sql`select from baton.search_segment where has_step_results`)).length > 0
        );
      });
    await isIndexed();
    assert.deepEqual(await found("47114711"), [ids[0]]);

    await db.query(
      sql`update baton.search_segment set filter = '\\x00', has_step_results = default`,
    );

    assert.deepEqual(await found("47114711"), [ids[0]]);
    await isIndexed();
  });

  it("is skipped where it rules a term out, and is built again after a late end or lost events", async (t) => {
    const { db, index, found, start, succeed, isSkipped } = await anIndexedEngine(t);
    await succeed(await start({}), "1");
    const late = await start({});
    for (let count = 0; count < 6; count += 1) await succeed(await start({}), "1");
    const isIndexed = () => until(async () => index().then(() => isSkipped(late.jobId, "815815")));
    await isIndexed();

    await succeed(late, "47114711");

    assert.deepEqual(await found("47114711"), [late.jobId]);
    await isIndexed();
    assert.deepEqual(await found("47114711"), [late.jobId]);

    await db.query(sql`update baton.search_segment set filter = '\\x00'`);
    await db.query(sql`update baton.event_floor set sequence = baton.event_horizon() - 1`);
    await db.query(sql`update baton.search_cursor set sequence = 0`);

    assert.deepEqual(await found("47114711"), [late.jobId]);
    await isIndexed();
    assert.deepEqual(await found("47114711"), [late.jobId]);
  });
});
