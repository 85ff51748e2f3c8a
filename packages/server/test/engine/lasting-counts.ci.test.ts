/** The counts of finished jobs are right after a restart or a failed write, and say so if a crash may have lost some. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";

const HOUR_MS = 3_600_000;

/** Lets one job of the task `mail` succeed, and four die. */
async function finishJobs(engine: StartedEngine): Promise<void> {
  const worker = await aPlayedWorker(engine, { tasks: [{ name: "mail" }] });
  await engine.operations.submit([1, 2, 3, 4, 5].map(() => ({ task: "mail", input: "null" })));
  await worker.succeed(await worker.job(), null);
  const error = { code: "SmtpError", message: "Connection refused" };
  for (const _ of [1, 2, 3, 4])
    await worker.connection.outcomes([
      { ...refOf(await worker.job()), kind: "failed", error, durationMs: 1 },
    ]);
}

async function figuresOf({ operations }: StartedEngine) {
  const tasks = await operations.taskHealth({ period: "1h" });
  const history = await operations.jobHistory(new Date(Date.now() - HOUR_MS));
  return {
    counts: tasks.items.map(({ succeeded, failed }) => `${succeeded} succeeded, ${failed} dead`),
    areLost: [tasks, history].map(({ countsLostAt }) => countsLostAt !== undefined),
  };
}

const COMPLETE = { counts: ["1 succeeded, 4 dead"], areLost: [false, false] };

/** A database whose writes of counts fail while `faults.when` is set: before they are sent, or after they were committed. */
function withFaults(db: Database) {
  const faults: { when: "before" | "after" | undefined } = { when: undefined };
  const faulty: Database = {
    ...db,
    query: async <Row extends object>(...[statement, name]: Parameters<Database["query"]>) => {
      const isCounts = statement.compile().text.includes("insert into baton.count_writer");
      const when = isCounts ? faults.when : undefined;
      if (when === "before") throw new Error("The write was not sent.");
      const rows = await db.query<Row>(statement, name);
      if (when === "after") throw new Error("The response was lost.");
      return rows;
    },
  };
  return { faulty, faults };
}

describe("the counts of finished jobs", () => {
  it("survive a restart", async (t) => {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup);
    const first = await anEngine(db, { after: () => undefined });
    await finishJobs(first);

    await first.stop();

    assert.deepEqual(await figuresOf(await anEngine(db, cleanup)), COMPLETE);
  });

  for (const when of ["before", "after"] as const)
    it(`are added once if their write fails ${when} its commit`, async (t) => {
      const cleanup = testCleanup(t);
      const { faulty, faults } = withFaults(await aDatabase(cleanup));
      const engine = await anEngine(faulty, cleanup);
      faults.when = when;
      await finishJobs(engine);
      await assert.rejects(engine.counting.flowWriter.passOnce());

      faults.when = undefined;
      await engine.counting.flowWriter.passOnce();

      assert.deepEqual(await figuresOf(engine), COMPLETE);
    });

  it("are reported as lost for the periods in which a server has stopped without writing them", async (t) => {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup);
    const { faulty, faults } = withFaults(db);
    const first = await anEngine(faulty, { after: () => undefined });
    faults.when = "before";
    await finishJobs(first);

    await first.stop();

    const second = await anEngine(db, cleanup);
    assert.deepEqual(await figuresOf(second), { counts: [], areLost: [true, true] });
    await db.query(sql`
      update baton.server set renewed_at = renewed_at - interval '2 hours' where stopped_at is not null`);
    assert.deepEqual((await figuresOf(second)).areLost, [false, false]);
    const day = await second.operations.taskHealth({ period: "24h" });
    assert.notEqual(day.countsLostAt, undefined);
  });

  it("are complete if a server was declared dead, and has rejoined", async (t) => {
    const cleanup = testCleanup(t);
    const db = await aDatabase(cleanup);
    const engine = await anEngine(db, cleanup);
    await finishJobs(engine);
    const formerId = engine.serverId();

    await db.query(sql`update baton.server set stopped_at = baton.clock()`);
    await until(() => engine.serverId() !== formerId);
    await engine.counting.flowWriter.passOnce();

    assert.deepEqual(await figuresOf(engine), COMPLETE);
  });
});
