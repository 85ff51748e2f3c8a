/** What a forecast says of a queue at a steady pace is what happens then. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { clockMs } from "../../src/db/clock.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

const JOBS = 80;

describe("a forecast", () => {
  const cleanup = suiteCleanup();

  it("for a queue that drains at a steady pace is right within 25 %", async (t) => {
    const db = await aDatabase(cleanup);
    // The database's clock moves only when the test moves it, so the pace is steady on any machine.
    await db.query(sql`create table baton.test_clock as select now() as at`);
    await db.query(sql`
      create or replace function baton.clock() returns timestamptz
        language sql stable as 'select at from baton.test_clock'`);
    const engine = await anEngine(db, cleanup);
    const operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR);
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "t" }], slots: 1 });
    await operations.submit(Array.from({ length: JOBS }, () => ({ task: "t", input: "1" })));
    const work = async (count: number): Promise<void> => {
      for (let done = 0; done < count; done += 1) {
        const ref = refOf(await worker.job());
        await db.query(sql`update baton.test_clock set at = at + interval '1 s'`);
        await worker.connection.outcomes([{ ...ref, kind: "succeeded", durationMs: 1_000 }]);
      }
    };
    await work(JOBS / 2);

    const atMs = await clockMs(db);
    // The server dates a forecast by its own clock.
    const now = t.mock.method(Date, "now", () => atMs);
    const explanation = await operations.queueExplain("default");
    now.mock.restore();
    await work(JOBS / 2);
    const tookMs = (await clockMs(db)) - atMs;

    const { forecast } = explanation;
    assert.ok(forecast?.kind === "known", JSON.stringify(explanation));
    const saidMs = forecast.at.getTime() - atMs;
    assert.ok(Math.abs(saidMs - tookMs) < tookMs * 0.25, `said ${saidMs} ms, took ${tookMs} ms`);
  });
});
