/** What is asked about runs that wait must not depend on how many others there are. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { newJobId } from "../../src/base/job-id.ts";
import { DEFAULT_NAMESPACE } from "../../src/base/scope.ts";
import type { Database, Db } from "../../src/db/db.ts";
import {
  runHolders,
  runLimited,
  runLimitUse,
  runsBlocking,
} from "../../src/workflows/limits/store/run-limit.ts";
import { runInsert, runLock, type NewRun } from "../../src/workflows/runs/store/run.ts";
import { endDeadlocks } from "../../src/workflows/decisions/transactions/end-deadlocks.ts";
import { storeProgram } from "../../src/workflows/definitions/transactions/keep-program.ts";
import { aroundQueries } from "../around-queries.ts";
import { aDatabase } from "../database.ts";
import { pagesOf, plansOf } from "../plans.ts";
import { suiteCleanup } from "../suite.ts";
import { NO_PARTS } from "./no-parts.ts";

const RUNS = 5_000;
/** A few for each of the runs that matter; all runs have hundreds. */
const PAGES_MAX = 50;

const { namespaceId } = DEFAULT_NAMESPACE;

async function runMaker(db: Db): Promise<(different?: Partial<NewRun>) => NewRun> {
  const programId = await storeProgram(db, { name: "x", steps: { only: { pass: 1 } } });
  return (different = {}) => ({
    ...{ id: newJobId(Date.now()), namespaceId, programId, workflow: "x", state: "{}" },
    ...{ input: "1", depth: 0, tags: undefined, workflowVersion: undefined, parent: undefined },
    ...{ correlationId: undefined, ...different },
  });
}

describe("a run that waits below one that holds a limit", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let waitingIds: readonly string[];
  before(async () => {
    db = await aDatabase(cleanup, { partitions: "all" });
    const aRun = await runMaker(db);
    const others = () =>
      Array.from({ length: RUNS / 2 }, () =>
        aRun({ parent: { id: newJobId(Date.now()), step: 0, branch: undefined } }),
      );
    await runInsert(db, others());
    const holder = aRun({ limit: { key: "a", count: 1 } });
    const limit = { key: "a", count: 2 };
    const parent = { id: holder.id, step: 0, branch: undefined };
    const waiting = [1, 2, 3].map(() => aRun({ limit, parent, isWaiting: true }));
    waitingIds = waiting.map(({ id }) => id);
    await runInsert(db, [holder, ...waiting]);
    await runInsert(db, others());
  });

  const questions: Readonly<Record<string, (on: Db) => Promise<readonly unknown[]>>> = {
    runsHoldingUp: (on) => runsBlocking(on, waitingIds.slice(0, 1)),
    runHolders: (on) => runHolders(on, namespaceId, ["a"]),
  };
  for (const [name, ask] of Object.entries(questions)) {
    it(`is found by ${name} without reading other runs`, async () => {
      const plans = await plansOf(db, ask);

      assert.equal((await ask(db)).length, 1);
      const pages = pagesOf(plans);
      assert.ok(pages < PAGES_MAX, `${pages} pages`);
    });
  }

  it("is judged together with others: one statement finds the holders of all their keys", async () => {
    const names: (string | undefined)[] = [];
    const queryOf =
      (on: Db): Db["query"] =>
      (statement, name) => {
        names.push(name);
        return on.query(statement, name);
      };
    await db.transaction(async (tx) => {
      const rows = await runLock(tx, waitingIds);
      await endDeadlocks(aroundQueries(tx, queryOf), NO_PARTS, rows);
    });

    assert.equal(names.filter((name) => name === "run_holders").length, 1);
  });
});

describe("thousands of runs that wait for one limit", () => {
  const cleanup = suiteCleanup();
  const keys = [{ namespaceId, key: "a" }];
  let db: Database;
  let nextIds: readonly string[];
  before(async () => {
    db = await aDatabase(cleanup, { partitions: "all" });
    const aRun = await runMaker(db);
    const waiting = (count: number, length: number) =>
      Array.from({ length }, () => aRun({ limit: { key: "a", count }, isWaiting: true }));
    const oldest = (runs: readonly NewRun[], count: number) =>
      runs
        .map(({ id }) => id)
        .sort()
        .slice(0, count);
    const [ofOne, ofTwo, ofFour] = [waiting(1, RUNS), waiting(2, RUNS), waiting(4, 10)];
    await runInsert(db, [aRun({ limit: { key: "a", count: 1 } }), ...ofOne, ...ofTwo, ...ofFour]);
    nextIds = [...oldest(ofTwo, 1), ...oldest(ofFour, 3)].sort();
  });

  it("do not hide later ones whose higher count leaves room", async () => {
    const [use] = await runLimitUse(db, keys);

    assert.deepEqual([use?.runningCount, use?.next.map(({ id }) => id)], [1, nextIds]);
  });

  const questions: Readonly<Record<string, (on: Db) => Promise<unknown>>> = {
    starts: (on) => runLimited(on, keys, 4),
    ends: (on) => runLimitUse(on, keys),
  };
  for (const [what, ask] of Object.entries(questions)) {
    it(`are not read when another one ${what}`, async () => {
      const pages = pagesOf(await plansOf(db, ask));

      assert.ok(pages < PAGES_MAX, `${pages} pages`);
    });
  }
});
