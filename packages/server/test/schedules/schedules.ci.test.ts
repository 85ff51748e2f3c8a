/** Schedules from their creation to the end of their jobs, on a real database whose clock the tests move. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { TICK_BATCH_MAX } from "../../src/base/limits.ts";
import { openDatabase, type Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { anEngine } from "../an-engine.ts";
import { aDatabase, aDatabaseConnection } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { aSchedule, aScheduler, jobCount, type Scheduler } from "./a-scheduler.ts";

describe("a schedule", () => {
  const start = async (
    t: TestContext,
    at = "2026-03-02T08:30:00Z",
  ): Promise<Scheduler & { readonly db: Database }> => {
    const cleanup = { after: (stop: () => Promise<void>) => t.after(stop) };
    const db = await aDatabase(cleanup);
    return { db, ...(await aScheduler(db, cleanup, at)) };
  };

  it("fires at its time, once, and its ledger shows the job", async (t) => {
    const { db, operations, at, ledger } = await start(t);
    const { isNew, summary, nextAt } = await operations.schedulePut(
      aSchedule({ rule: { cron: "0 9 * * 1-5", timeZone: "UTC" } }),
    );

    await at("2026-03-02T08:59:59.999Z");
    const before = await jobCount(db);
    await at("2026-03-02T09:00:00Z");
    await at("2026-03-02T09:00:00.001Z");

    assert.deepEqual(
      [isNew, summary, nextAt?.toISOString()],
      [true, "every weekday at 09:00, UTC", "2026-03-02T09:00:00.000Z"],
    );
    assert.equal(before, 0);
    assert.equal(await jobCount(db), 1);
    assert.deepEqual(await ledger("report"), ["09:00 fired"]);
    const { items } = await operations.tickList({ schedule: "report" });
    assert.equal(items[0]?.jobState, "queued");
  });

  it("tells of its ticks in the events of their transaction", async (t) => {
    const { db, operations, at } = await start(t);
    const { id } = await operations.schedulePut(aSchedule());

    await at("2026-03-02T09:00:00Z");
    await at("2026-03-02T10:00:00Z");

    const events = await db.query(sql`
      select kind::text, namespace_id, data, (select array_agg(nominal_at) from baton.tick where tick.at = event.at) as ticks
        from baton.event
       where subject = 'schedules'
       order by sequence`);
    const event = { namespace_id: 1, data: { scheduleIds: [id] } };
    assert.deepEqual(events, [
      { ...event, kind: "tick_fired", ticks: [new Date("2026-03-02T09:00:00Z")] },
      { ...event, kind: "tick_skipped", ticks: [new Date("2026-03-02T10:00:00Z")] },
    ]);
  });

  it("fires with more others than one transaction takes", async (t) => {
    const { db, at } = await start(t);
    const count = 2 * TICK_BATCH_MAX + 1;
    await db.query(sql`
      with made as (
        insert into baton.schedule (id, namespace_id, spread_ms, name, rule, policy, target)
        select gen_random_uuid(), 1, 0, 'schedule-' || n, '{"cron":["0 * * * *"]}', '{}',
               '{"job":{"task":"noop","input":"null"}}'
          from generate_series(1, ${count}::integer) as n
        returning id
      )
      insert into baton.schedule_due (schedule_id, handled_at, due_at)
      select id, '2026-03-02T08:00Z', '2026-03-02T09:00Z' from made`);

    await at("2026-03-02T09:00:00Z");

    const [ticks] = await db.query<{ count: number; schedules: number }>(sql`
      select count(*) as count, count(distinct schedule_id) as schedules from baton.tick where outcome = 'fired'`);
    assert.deepEqual([ticks, await jobCount(db)], [{ count, schedules: count }, count]);
  });

  it("runs the latest tick that fell due while no server was there", async (t) => {
    const { operations, at, ledger } = await start(t);
    await operations.schedulePut(aSchedule());

    await at("2026-03-02T12:30:00Z");

    assert.deepEqual(await ledger("report"), ["09:00-11:00 (3) skipped: missed", "12:00 fired"]);
  });

  it("skips ticks while an earlier one runs, and goes on after its end", async (t) => {
    const { operations, at, ledger, join, end } = await start(t);
    const worker = await join();
    await operations.schedulePut(aSchedule());
    await at("2026-03-02T09:00:00Z");
    await at("2026-03-02T10:00:00Z");
    await end(worker);

    await at("2026-03-02T11:00:00Z");

    assert.deepEqual(await ledger("report"), [
      "09:00 fired",
      "10:00 skipped: overlap",
      "11:00 fired",
    ]);
  });

  it("starts a buffered tick in the transaction that ends the running one", async (t) => {
    const { operations, at, ledger, join, end } = await start(t);
    const worker = await join();
    await operations.schedulePut(aSchedule({ policy: { overlap: "buffer_one" } }));
    await at("2026-03-02T09:00:00Z");
    await at("2026-03-02T10:00:00Z");
    await at("2026-03-02T11:00:00Z");

    await end(worker);

    assert.equal(worker.jobs.length, 2);
    assert.deepEqual(await ledger("report"), [
      "09:00 fired",
      "10:00 buffered",
      "11:00 skipped: buffer_full",
      "10:00 fired",
    ]);
  });

  it("replaces a job that still waits for a worker by that of the next tick", async (t) => {
    const { db, operations, at, ledger } = await start(t);
    await operations.schedulePut(aSchedule({ policy: { overlap: "cancel_running" } }));
    await at("2026-03-02T09:00:00Z");

    await at("2026-03-02T10:00:00Z");

    const { items } = await operations.tickList({ schedule: "report" });
    assert.equal(await jobCount(db), 2);
    assert.deepEqual(
      items.map((tick) => tick.jobState),
      ["queued", undefined, "cancelled"],
    );
    assert.deepEqual(await ledger("report"), ["09:00 fired", "10:00 buffered", "10:00 fired"]);
  });

  it("tells the worker to stop a job that the next tick replaces", async (t) => {
    const { operations, at, join, end } = await start(t);
    const worker = await join();
    await operations.schedulePut(aSchedule({ policy: { overlap: "cancel_running" } }));
    await at("2026-03-02T09:00:00Z");

    await at("2026-03-02T10:00:00Z");
    const { stops } = worker;
    await end(worker);

    assert.equal(stops.length, 1);
    assert.equal(worker.jobs.length, 2);
  });

  it("pauses itself after the chosen number of failed ticks in a row", async (t) => {
    const { operations, at, join, end } = await start(t);
    const worker = await join();
    await operations.schedulePut(
      aSchedule({
        policy: { pauseAfterFailures: 2 },
        job: { task: "noop", input: "null", maxAttempts: 1 },
      }),
    );

    await at("2026-03-02T09:00:00Z");
    await end(worker, "failed");
    await at("2026-03-02T10:00:00Z");
    await end(worker, "failed");

    const { pause, nextAt } = await operations.scheduleGet("report");
    assert.deepEqual(
      [pause?.by, pause?.reason, nextAt],
      ["baton", "2 ticks failed in a row", undefined],
    );
  });

  it("shows the ticks of a pause as one range, and resumes by itself", async (t) => {
    const { operations, at, ledger } = await start(t);
    await operations.schedulePut(aSchedule());
    const until = new Date("2026-03-02T12:30:00Z");

    const { pause } = await operations.schedulePause("report", { reason: "stock-taking", until });
    await at("2026-03-02T09:00:00Z");
    await at("2026-03-02T12:30:00Z");
    await at("2026-03-02T13:00:00Z");

    assert.deepEqual(
      [pause?.by, pause?.reason, pause?.until],
      ["local administrator", "stock-taking", until],
    );
    assert.equal((await operations.scheduleGet("report")).pause, undefined);
    assert.deepEqual(await ledger("report"), ["09:00-12:00 (4) skipped: paused", "13:00 fired"]);
  });

  it("resumes on request, without the ticks that it missed", async (t) => {
    const { operations, at, ledger } = await start(t);
    await operations.schedulePut(aSchedule());
    await operations.schedulePause("report", { reason: undefined, until: undefined });
    await at("2026-03-02T10:30:00Z");

    const { nextAt } = await operations.scheduleResume("report");

    assert.equal(nextAt?.toISOString(), "2026-03-02T11:00:00.000Z");
    assert.deepEqual(await ledger("report"), ["09:00-10:00 (2) skipped: paused"]);
  });

  it("fires a tick that is due before an edit takes effect, and follows the new rule from then on", async (t) => {
    const { operations, at, ledger } = await start(t);
    await operations.schedulePut(aSchedule({ policy: { overlap: "allow" } }));
    await at("2026-03-02T08:59:00Z");

    await operations.schedulePut(
      aSchedule({ rule: { cron: "30 * * * *" }, policy: { overlap: "allow" } }),
    );
    await at("2026-03-02T09:00:00Z");
    await at("2026-03-02T09:30:00Z");

    assert.deepEqual(await ledger("report"), ["09:30 fired"]);
  });

  it("runs at once on request, and the next tick sees that", async (t) => {
    const { operations, at, ledger } = await start(t);
    await operations.schedulePut(aSchedule());

    const { jobId } = await operations.scheduleRun("report");
    await at("2026-03-02T09:00:00Z");

    const { items } = await operations.tickList({ schedule: "report" });
    assert.equal(items.at(-1)?.jobId, jobId);
    assert.deepEqual(await ledger("report"), ["08:30 fired", "09:00 skipped: overlap"]);
  });

  it("backfills a range with the rules that were in force then", async (t) => {
    const { db, operations, at, ledger } = await start(t);
    await operations.schedulePut(aSchedule({ rule: { cron: "0 * * * *" } }));
    await operations.schedulePause("report", { reason: undefined, until: undefined });
    await at("2026-03-02T10:30:00Z");
    await operations.schedulePut(aSchedule({ rule: { cron: "*/20 * * * *" } }));
    await at("2026-03-02T11:10:00Z");

    const { tickCount } = await operations.scheduleBackfill("report", {
      from: new Date("2026-03-02T08:00:00Z"),
      to: new Date("2026-03-02T11:01:00Z"),
      isConfirmed: false,
    });
    await at("2026-03-02T11:10:01Z");

    assert.equal(tickCount, 5);
    assert.equal(await jobCount(db), 5);
    const fired = (await ledger("report")).filter((entry) => entry.endsWith("fired"));
    assert.deepEqual(
      fired.map((entry) => entry.slice(0, 5)),
      ["08:00", "09:00", "10:00", "10:40", "11:00"],
    );
  });

  it("backfills a tick that has started before only on request, even if it has failed", async (t) => {
    const { db, operations, at, join, end } = await start(t);
    const worker = await join();
    await operations.schedulePut(
      aSchedule({ job: { task: "noop", input: "null", maxAttempts: 1 } }),
    );
    await at("2026-03-02T09:00:00Z");
    await end(worker);
    await at("2026-03-02T10:00:00Z");
    await end(worker, "failed");
    await at("2026-03-02T10:30:00Z");
    const range = { from: new Date("2026-03-02T08:00:00Z"), to: new Date("2026-03-02T10:30:00Z") };
    const backfill = async (isRepeat = false) => {
      const counts = await operations.scheduleBackfill("report", {
        ...range,
        isConfirmed: false,
        isRepeat,
      });
      return [counts.tickCount, counts.skippedCount];
    };

    assert.deepEqual(await backfill(), [1, 2]);
    assert.deepEqual(await backfill(), [0, 3]);
    await at("2026-03-02T10:31:00Z");
    await at("2026-03-02T10:32:00Z");

    assert.equal(await jobCount(db), 3);
    assert.deepEqual(await backfill(), [0, 3]);
    assert.deepEqual(await backfill(true), [3, 0]);
  });

  it("refuses a large backfill that is not confirmed", async (t) => {
    const { operations } = await start(t);
    await operations.schedulePut(aSchedule({ rule: { cron: "* * * * *" } }));
    const range = { from: new Date("2026-02-01T00:00:00Z"), to: new Date("2026-03-01T00:00:00Z") };

    await assert.rejects(
      operations.scheduleBackfill("report", { ...range, isConfirmed: false }),
      /40320 ticks; more than 1000 must be confirmed/,
    );
  });

  it("fills the times of its tick into the job's input", async (t) => {
    const { operations, at, join } = await start(t);
    const worker = await join();
    const input = JSON.stringify({ from: "${tick.intervalStart}", at: "at ${tick.nominalTime}" });
    await operations.schedulePut(aSchedule({ job: { task: "noop", input } }));

    await at("2026-03-02T09:00:00.250Z");

    assert.deepEqual(JSON.parse(worker.jobs[0]?.input ?? ""), {
      from: "2026-03-02T08:00:00.000Z",
      at: "at 2026-03-02T09:00:00.000Z",
    });
  });

  it("fires each schedule even when the input of another one can not be made", async (t) => {
    const { operations, at, ledger } = await start(t);
    const input = JSON.stringify({ isLate: "${tick.previousTime < 'x'}" });
    await operations.schedulePut(aSchedule({ name: "bad", job: { task: "noop", input } }));
    await operations.schedulePut(aSchedule());

    await at("2026-03-02T09:00:00Z");

    assert.deepEqual(await ledger("report"), ["09:00 fired"]);
    assert.match((await ledger("bad")).join(), /^09:00 skipped: input/);
  });

  it("is changed while its first tick is due, also when it names a calendar", async (t) => {
    const { db, operations, ledger } = await start(t);
    await operations.calendarPut({ name: "holidays", dates: ["2026-03-03"] });
    const rule = { cron: "0 9 * * *", calendars: { leaveOut: ["holidays"] } };
    const schedule = aSchedule({ rule, job: { task: "noop", queue: "unused", input: "null" } });
    await operations.schedulePut(schedule);
    await db.query(sql`
      update baton.schedule_due set handled_at = handled_at - interval '1 day', due_at = baton.clock()`);

    const transactions = t.mock.method(db, "transaction");

    await operations.schedulePut({ ...schedule, description: "changed" });

    // One for the change, one for the new queue: neither had to wait until PostgreSQL ended the other.
    assert.equal(transactions.mock.callCount(), 2);
    assert.deepEqual(await ledger("report"), ["09:00 fired"]);
  });

  it("follows a calendar that changes", async (t) => {
    const { operations, at, ledger } = await start(t);
    await operations.calendarPut({ name: "holidays", dates: ["2026-03-03"] });
    const rule = { cron: "0 9 * * *", calendars: { leaveOut: ["holidays"] } };
    const before = await operations.schedulePut(aSchedule({ rule }));
    await at("2026-03-02T09:00:00Z");

    await operations.calendarPut({ name: "holidays", dates: ["2026-03-04"] });
    await at("2026-03-02T09:00:01Z");

    const { nextAt } = await operations.scheduleGet("report");
    assert.equal(before.nextAt?.toISOString(), "2026-03-02T09:00:00.000Z");
    assert.equal(nextAt?.toISOString(), "2026-03-03T09:00:00.000Z");
    assert.deepEqual(await ledger("report"), ["09:00 fired"]);
    await assert.rejects(operations.calendarDelete("holidays"), { code: "calendar_in_use" });
  });

  it("backfills by an earlier rule whose calendar was deleted", async (t) => {
    const { db, operations, at } = await start(t);
    await operations.calendarPut({ name: "lunch", hours: [9] });
    const rule = { cron: "0 * * * *", calendars: { leaveOut: ["lunch"] } };
    await operations.schedulePut(aSchedule({ rule }));
    await operations.schedulePause("report", { reason: undefined, until: undefined });
    await at("2026-03-02T10:30:00Z");
    await operations.schedulePut(aSchedule({ rule: { cron: "0 * * * *" } }));
    await operations.calendarDelete("lunch");
    await at("2026-03-02T11:10:00Z");

    const { tickCount } = await operations.scheduleBackfill("report", {
      from: new Date("2026-03-02T08:00:00Z"),
      to: new Date("2026-03-02T11:01:00Z"),
      isConfirmed: false,
    });
    await at("2026-03-02T11:10:01Z");

    assert.deepEqual([tickCount, await jobCount(db)], [3, 3]);
  });

  it("is kept by its program: an older version, a pause and an edit by hand survive", async (t) => {
    const { operations } = await start(t);
    const apply = async (version: string, cron: string, isPruning = false): Promise<string> => {
      const schedules = cron === "" ? [] : [aSchedule({ rule: { cron } })];
      const applied = await operations.scheduleApply({
        source: "billing",
        version,
        schedules,
        isPruning,
      });
      return applied.map(({ result }) => result).join();
    };

    const results = [await apply("1.9", "0 1 * * *"), await apply("1.9", "0 1 * * *")];
    await operations.schedulePause("report", { reason: "by hand", until: undefined });
    results.push(await apply("1.10", "0 2 * * *"), await apply("1.9", "0 1 * * *"));
    await operations.schedulePut(aSchedule({ rule: { cron: "0 3 * * *" } }));
    results.push(await apply("1.11", "0 2 * * *"), await apply("1.11", ""));
    const { rule, pause } = await operations.scheduleGet("report");
    results.push(await apply("1.11", "", true));

    assert.deepEqual(results, [
      "created",
      "unchanged",
      "updated",
      "newer",
      "unchanged",
      "",
      "removed",
    ]);
    assert.deepEqual([rule.cron, pause?.reason], [["0 3 * * *"], "by hand"]);
  });

  it("is refused to its program when its calendar is deleted at that moment", async (t) => {
    const { db, operations } = await start(t);
    await operations.calendarPut({ name: "holidays", dates: ["2026-03-03"] });
    const rule = { cron: "0 9 * * *", calendars: { leaveOut: ["holidays"] } };
    t.mock.method(db, "transaction", async (work: Parameters<Database["transaction"]>[0]) => {
      t.mock.restoreAll();
      await operations.calendarDelete("holidays");
      return db.transaction(work);
    });

    const applying = operations.scheduleApply({
      source: "billing",
      version: "1",
      schedules: [aSchedule({ rule })],
      isPruning: false,
    });

    await assert.rejects(applying, { code: "invalid_argument" });
    await assert.rejects(operations.scheduleGet("report"), { code: "schedule_not_found" });
  });

  it("leaves schedules of other people to them", async (t) => {
    const { operations } = await start(t);
    await operations.schedulePut(aSchedule());

    const applied = await operations.scheduleApply({
      source: "billing",
      version: "1",
      schedules: [aSchedule({ rule: { cron: "0 1 * * *" } })],
      isPruning: true,
    });

    assert.deepEqual(applied, [{ name: "report", result: "foreign" }]);
  });

  it("is deleted, and its running job goes on to its end", async (t) => {
    const { operations, at, join, end } = await start(t);
    const worker = await join();
    await operations.schedulePut(aSchedule());
    await at("2026-03-02T09:00:00Z");

    await operations.scheduleDelete("report");
    await end(worker);

    await assert.rejects(operations.scheduleGet("report"), { code: "schedule_not_found" });
  });
});

describe("schedules that start their first jobs at the same moment", () => {
  const cleanup = suiteCleanup();

  it("do not wait for each other's connections, however many they are", async () => {
    const connection = await aDatabaseConnection(cleanup);
    const open = { connection, applicationName: "test", onError: () => undefined };
    const db = openDatabase({ ...open, connectionsMax: 3 });
    const reads = openDatabase({ ...open, connectionsMax: 1 });
    cleanup.after(() => Promise.all([db.close(), reads.close()]));
    const { operations } = await anEngine(db, cleanup, { reads });
    const names = Array.from({ length: 6 }, (_, number) => `first-${number}`);
    for (const name of names) {
      const job = { task: "noop", queue: name, input: "null" };
      await operations.schedulePut(aSchedule({ name, rule: { cron: ["0 0 1 1 *"] }, job }));
    }

    const runs = await Promise.allSettled(names.map((name) => operations.scheduleRun(name)));

    assert.deepEqual(
      runs.map(({ status }) => status),
      names.map(() => "fulfilled"),
    );
  });
});
