/** Calls that start many runs with limits. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { DEFAULT_NAMESPACE } from "../../src/base/scope.ts";
import type { Database, Db } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { locksOf } from "../../src/engine/limits/transactions/key-locks.ts";
import { runLimitLock } from "../../src/workflows/limits/store/run-limit.ts";
import { nameOf } from "../../src/workflows/limits/transactions/run-limits.ts";
import { anEngine, aPlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aroundQueries } from "../around-queries.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const RUNS = 50;
/** PostgreSQL has room for a few thousand, of all transactions together. */
const LOCKS_MAX = 64;

describe("bulks of runs with limits", () => {
  const cleanup = suiteCleanup();
  const statements: (string | undefined)[] = [];
  let database: Database;
  let engines: readonly [StartedEngine, StartedEngine];
  before(async () => {
    database = await aDatabase(cleanup);
    const queryOf =
      (on: Db): Db["query"] =>
      (statement, name) => {
        statements.push(name);
        return on.query(statement, name);
      };
    const counting: Database = {
      ...database,
      transaction: (work) => database.transaction((tx) => work(aroundQueries(tx, queryOf))),
    };
    engines = [await anEngine(counting, cleanup), await anEngine(database, cleanup)];
  });

  const startMany = async (
    { operations }: StartedEngine,
    keys: readonly string[],
    task = "a",
  ): Promise<readonly string[]> => {
    const definition = { name: "x", steps: { only: { task } } };
    const requests = keys.map((key) => ({ definition, input: "1", limit: { key, count: 1 } }));
    return (await operations.runStartMany(requests)).map(({ runId }) => runId);
  };

  it("take few locks, and one connection of each server while they wait", async () => {
    const keys = Array.from({ length: 200 }, (_, index) => `customer ${index}`);
    const names = keys.map((key) => nameOf({ ...DEFAULT_NAMESPACE, key }));
    const lockCounts = async (): Promise<readonly number[]> => {
      const rows = await database.query<{ readonly count: number }>(sql`
        select count(*) as count
          from pg_locks
          join pg_stat_activity using (pid)
         where datname = current_database() and wait_event_type = 'Lock' and locktype = 'advisory'
         group by pid
        -- Limits have locks with two keys. Storing the definition waits for one with a single key.
        having bool_or(not granted and objsubid = 2)`);
      return rows.map(({ count }) => count);
    };

    const { starting, counts } = await database.transaction(async (tx) => {
      await runLimitLock(tx, locksOf(names).slice(-1));
      const started = [...engines, ...engines].map((engine) => startMany(engine, keys));
      await until(async () => {
        // PostgreSQL ends transactions that do nothing for long.
        await tx.query(sql`select`);
        return (await lockCounts()).length >= 2;
      });
      return { starting: started, counts: await lockCounts() };
    });
    const runIds = (await Promise.all(starting)).flat();

    assert.equal(counts.length, 2);
    assert.ok(Math.max(...counts) <= LOCKS_MAX, `${counts.join(" and ")} locks`);
    assert.equal(new Set(runIds).size, 4 * keys.length);
  });

  it("look once at the runs that have the same limit, which run in the order of the call", async () => {
    const [engine] = engines;
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "b" }] });
    statements.length = 0;

    const runIds = await startMany(
      engine,
      Array.from({ length: RUNS }, () => "one"),
      "b",
    );

    const countOf = (wanted: string): number =>
      statements.filter((name) => name?.replace(/_lone\d/, "") === wanted).length;
    assert.deepEqual([countOf("run_limited"), countOf("run_insert")], [1, 2]);
    for (const runId of runIds) {
      const job = await worker.job();
      assert.equal((await engine.operations.jobGet(job.id)).runId, runId);
      assert.deepEqual(worker.waiting, []);
      await worker.succeed(job);
    }
  });
});
