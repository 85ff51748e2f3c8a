/** A schedule's periods and pauses last through changes of its rule, and through times in which its code is gone. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import * as fc from "fast-check";

import { sql } from "../../src/db/sql.ts";
import { partitionDrop, partitionEnsure } from "../../src/engine/jobs/store/event.ts";
import type { SchedulePolicy } from "../../src/schedules/domain/rule.ts";
import { gapsListed, scheduleInactivePrune } from "../../src/schedules/store/inactive-schedule.ts";
import { declareSchedule } from "../../src/schedules/transactions/declare-schedules.ts";
import { deactivateSchedule } from "../../src/schedules/transactions/inactive-schedules.ts";
import { aDatabase } from "../database.ts";
import { aSchedule, aScheduler } from "./a-scheduler.ts";

const START_MS = Date.parse("2026-03-02T08:30:00Z");
const MINUTE_MS = 60_000;
const input = JSON.stringify(["${tick.intervalStart}", "${tick.intervalEnd}"]);
const invoices = (rule: object, overlap: SchedulePolicy["overlap"] = "buffer_all") =>
  aSchedule({
    rule,
    policy: { overlap, catchUp: "all" },
    job: { task: "noop", input },
  });

async function aBiller(t: TestContext) {
  const db = await aDatabase(t);
  const scheduler = await aScheduler(db, t, new Date(START_MS).toISOString());
  const worker = await scheduler.join();
  const scope = { ...scheduler.dependencies, db, namespaceId: 1 };
  let [nowMs, endedCount] = [START_MS, 0];
  const finishAll = async () => {
    for (; endedCount < worker.jobs.length; endedCount += 1) await scheduler.end(worker);
  };
  return {
    ...scheduler,
    db,
    finishAll,
    wait: (minutes: number) => scheduler.at(new Date((nowMs += minutes * MINUTE_MS)).toISOString()),
    declare: (rule: object = { cron: "0 * * * *" }, overlap?: SchedulePolicy["overlap"]) =>
      declareSchedule(scope, { name: "shop", version: "1" }, invoices(rule, overlap), {
        isOwn: () => true,
        isForced: false,
      }),
    remove: (mayBeRestart = false) => deactivateSchedule(scope, "report", { mayBeRestart }),
    /** Of all jobs, by their ends. */
    periods: async () => {
      const rows = await db.query<{ input: string }>(
        sql`select input::text from baton.job union all select input::text from baton.job_finished`,
      );
      const periods = rows.map((row) => JSON.parse(row.input) as [string, string]);
      return periods.sort(([, one], [, other]) => one.localeCompare(other));
    },
  };
}

const timesOf = (periods: string[][]) =>
  periods.map((period) => period.map((time) => time.slice(11, 16)).join("-"));

describe("the periods of a schedule", async () => {
  const rules = [
    { cron: "0 * * * *" },
    { cron: "30 * * * *" },
    { cron: "*/20 * * * *" },
    { cron: "7 */3 * * *" },
    { cron: "0 * * * *", calendars: { keep: ["open"] } },
  ];
  const steps = fc.array(
    fc.oneof(
      { weight: 3, arbitrary: fc.record({ minutes: fc.constantFrom(1, 10, 30, 60, 200) }) },
      fc.record({ rule: fc.constantFrom(...rules) }),
      fc.record({ parity: fc.constantFrom(0, 1) }),
      fc.constant({ finishes: true }),
    ),
    { minLength: 40, maxLength: 40 },
  );
  const calendarOf = (parity: number) => ({
    name: "open",
    hours: Array.from({ length: 12 }, (_, n) => 2 * n + parity),
  });

  for (const [index, plan] of (await fc.sample(steps, { seed: 5, numRuns: 5 })).entries())
    it(`have no gap and no overlap through edits, outages and slow jobs: plan ${index}`, async (t) => {
      const { operations, wait, finishAll, periods } = await aBiller(t);
      await operations.calendarPut(calendarOf(0));
      await operations.schedulePut(invoices(rules[index] ?? {}));

      for (const step of plan) {
        if ("minutes" in step) await wait(step.minutes);
        else if ("rule" in step) await operations.schedulePut(invoices(step.rule));
        else if ("parity" in step) await operations.calendarPut(calendarOf(step.parity));
        else await finishAll();
      }
      await finishAll();

      const all = await periods();
      assert.ok(all.length > 5, `only ${all.length} periods`);
      assert.deepEqual(
        all.slice(1).map(([from]) => from),
        all.slice(0, -1).map(([, to]) => to),
      );
    });

  it("have no gap by default, after a slow job and an outage", async (t) => {
    const { operations, wait, finishAll, periods } = await aBiller(t);
    await operations.schedulePut(aSchedule({ job: { task: "noop", input } }));

    // The job of 09:00 outlasts the tick of 10:00. No server runs at 11:00 and 12:00.
    for (const minutes of [30, 60, 150, 2]) await wait(minutes);
    await finishAll();

    assert.equal(
      timesOf(await periods()).join(" "),
      "08:00-09:00 09:00-10:00 10:00-11:00 11:00-12:00",
    );
  });

  it("are the same in a backfill across a change of the rule", async (t) => {
    const { operations, wait, periods } = await aBiller(t);
    await operations.schedulePut(invoices({ cron: "0 * * * *" }));
    await operations.schedulePause("report", { reason: undefined, until: undefined });
    await wait(40);
    await operations.schedulePut(invoices({ cron: "30 * * * *" }));
    await wait(90);

    const [from, to] = [new Date(START_MS), new Date(START_MS + 130 * MINUTE_MS)];
    await operations.scheduleBackfill("report", { from, to, isConfirmed: false });
    await wait(0);

    assert.deepEqual(timesOf(await periods()), ["08:00-09:00", "09:00-09:30", "09:30-10:30"]);
  });

  it("are shown by a backfill's preview, which starts none and leaves out those that run", async (t) => {
    const { operations, wait, periods } = await aBiller(t);
    await operations.schedulePut(invoices({ cron: "0 * * * *" }));
    const hoursAgo = (hours: number) => new Date(START_MS - hours * 60 * MINUTE_MS);
    const range = { from: hoursAgo(3), to: hoursAgo(0) };
    const middle = { from: hoursAgo(2), to: hoursAgo(1), isConfirmed: false };
    await operations.scheduleBackfill("report", middle);
    await wait(0);

    const { ticks, ...counts } = await operations.scheduleBackfillPreview("report", range);
    await wait(0);

    const hours = ticks.map(({ nominalMs }) => new Date(nominalMs).getUTCHours());
    assert.deepEqual(hours, [6, 8]);
    assert.deepEqual(counts, { tickCount: 2, skippedCount: 1, isCountExact: true });
    assert.deepEqual(timesOf(await periods()), ["06:00-07:00"]);
    const started = await operations.scheduleBackfill("report", { ...range, isConfirmed: false });
    assert.deepEqual(started, counts);
  });

  it("are left to the schedule by a backfill during the catch-up after an outage", async (t) => {
    const { operations, wait, finishAll, periods } = await aBiller(t);
    await operations.schedulePut(invoices({ cron: "0 * * * *" }));
    await wait(180);

    const [from, to] = [new Date(START_MS), new Date(START_MS + 180 * MINUTE_MS)];
    await operations.scheduleBackfill("report", { from, to, isConfirmed: false });
    for (const minutes of [0, 2, 2, 2]) await wait(minutes);
    await finishAll();

    assert.deepEqual(timesOf(await periods()), ["08:00-09:00", "09:00-10:00", "10:00-11:00"]);
  });

  for (const isPaused of [false, true])
    it(`are left to the schedule by a backfill while a spread delays them (paused: ${isPaused})`, async (t) => {
      const { operations, wait, finishAll, periods } = await aBiller(t);
      await operations.schedulePut(invoices({ cron: "0 9 * * *", spreadMs: 60 * MINUTE_MS }));
      if (isPaused) await operations.schedulePause("report", { reason: "", until: undefined });
      await wait(30 + 1 / MINUTE_MS);

      const [from, to] = [new Date(START_MS), new Date(START_MS + 30 * MINUTE_MS + 1)];
      await operations.scheduleBackfill("report", { from, to, isConfirmed: false });
      await operations.scheduleResume("report");
      await wait(60);
      await finishAll();

      assert.equal((await periods()).length, 1);
    });

  it("are not repeated by a backfill after a calendar has lost a holiday", async (t) => {
    const { operations, wait, finishAll, periods } = await aBiller(t);
    await operations.calendarPut({ name: "lunch", hours: [10] });
    await operations.schedulePut(
      invoices({ cron: "0 * * * *", calendars: { leaveOut: ["lunch"] } }),
    );
    for (const minutes of [30, 120]) await wait(minutes);
    await operations.calendarPut({ name: "lunch", hours: [13] });

    const [from, to] = [new Date(START_MS), new Date(START_MS + 150 * MINUTE_MS)];
    await operations.scheduleBackfill("report", { from, to, isConfirmed: false });
    await wait(0);
    await finishAll();

    assert.deepEqual(timesOf(await periods()), ["08:00-09:00", "09:00-11:00"]);
  });

  it("are not repeated by a backfill after an edit has joined them during a catch-up", async (t) => {
    const { operations, wait, finishAll, periods } = await aBiller(t);
    await operations.schedulePut(invoices({ cron: "0 * * * *" }));
    await wait(160);
    await operations.schedulePut(invoices({ cron: "30 * * * *" }));

    const [from, to] = [new Date(START_MS), new Date(START_MS + 160 * MINUTE_MS)];
    await operations.scheduleBackfill("report", { from, to, isConfirmed: false });
    await wait(20);
    await finishAll();

    assert.deepEqual(timesOf(await periods()), ["08:00-09:00", "09:00-11:30"]);
  });

  it("are each caught up on, although a calendar is saved meanwhile", async (t) => {
    const { operations, wait, finishAll, periods } = await aBiller(t);
    await operations.calendarPut({ name: "night", hours: [1] });
    await operations.schedulePut(
      invoices({ cron: "0 * * * *", calendars: { leaveOut: ["night"] } }),
    );
    await wait(160);

    await operations.calendarPut({ name: "night", hours: [1, 2] });
    for (const minutes of [2, 2, 2]) await wait(minutes);
    await finishAll();

    assert.deepEqual(timesOf(await periods()), ["08:00-09:00", "09:00-10:00", "10:00-11:00"]);
  });

  it("have no gap after an outage of days, if the schedule asks to catch up on all", async (t) => {
    const { operations, wait, periods } = await aBiller(t);
    await operations.schedulePut(invoices({ cron: "0 9 * * *" }));

    await wait(3 * 24 * 60);

    assert.equal((await periods())[0]?.[1]?.slice(0, 10), "2026-03-02");
  });

  it("are not repeated by a backfill after their ticks have left the history", async (t) => {
    const { db, operations, wait, finishAll, periods } = await aBiller(t);
    await operations.schedulePut(invoices({ cron: "0 9 2 * *" }));
    await wait(30);
    await finishAll();
    await operations.schedulePause("report", { reason: undefined, until: undefined });
    await wait(15 * 24 * 60);
    await partitionEnsure(db, 0);
    await wait(25 * 24 * 60);
    await partitionDrop(db, "tick", 30);
    const to = new Date("2026-04-10Z");
    const backfill = (from: string, isRepeat = false) =>
      operations.scheduleBackfill("report", {
        from: new Date(from),
        to,
        isConfirmed: false,
        isRepeat,
      });

    await assert.rejects(backfill("2026-03-01Z"), /history begins at 2026-03-17.*--repeat/);

    await wait(0);
    assert.equal((await periods()).length, 1);
    assert.equal((await backfill("2026-03-03Z")).tickCount, 1);
    assert.equal((await backfill("2026-03-01Z", true)).tickCount, 2);
  });
});

describe("a schedule that leaves the code", () => {
  it("catches up after a restart", async (t) => {
    const { db, declare, remove, wait, ledger } = await aBiller(t);
    await declare();
    await wait(28);
    await remove(true);
    await wait(5);
    assert.deepEqual(await gapsListed(db, {}), []);

    await declare();

    assert.deepEqual(await ledger("report"), ["09:00 fired"]);
    assert.deepEqual(await gapsListed(db, {}), []);
  });

  for (const mayBeRestart of [false, true])
    it(`lists the ticks of a long absence until backfills have run them (rollback: ${mayBeRestart})`, async (t) => {
      const { db, operations, declare, remove, wait, finishAll, periods } = await aBiller(t);
      const listed = async () => (await gapsListed(db, {})).map(({ tickCount }) => tickCount);
      const backfill = (fromMs: number, toMs: number) =>
        operations.scheduleBackfill("report", {
          ...{ from: new Date(fromMs), to: new Date(toMs) },
          isConfirmed: false,
        });
      await declare();
      await wait(30);
      await finishAll();
      await remove(mayBeRestart);
      await wait(190);
      await declare({ cron: "30 * * * *" });
      await wait(20);
      assert.deepEqual(await listed(), [3]);

      await backfill(START_MS + 150 * MINUTE_MS, START_MS + 151 * MINUTE_MS);
      assert.deepEqual(await listed(), [1, 1]);
      for (const { fromMs, toMs } of await gapsListed(db, {})) await backfill(fromMs, toMs);
      await wait(0);

      assert.deepEqual(await listed(), []);
      assert.equal(
        timesOf(await periods()).join(" "),
        "08:00-09:00 09:00-10:00 10:00-11:00 11:00-12:00 12:00-12:30",
      );
    });

  /** Has missed the ticks at 10:00, 11:00 and 12:00, and returns at 12:10 with another rule. */
  async function afterAbsence(t: TestContext, overlap: SchedulePolicy["overlap"]) {
    const biller = await aBiller(t);
    const { db, declare, remove, wait, finishAll } = biller;
    await declare(undefined, overlap);
    await wait(30);
    await finishAll();
    await remove();
    await wait(190);
    await declare({ cron: "30 * * * *" }, overlap);
    const liveCount = async () => (await db.query(sql`select from baton.job`)).length;
    return { ...biller, liveCount };
  }

  for (const overlap of ["skip", "buffer_one", "buffer_all", "cancel_running"] as const)
    it(`replays each missed tick once and alone, and loses no regular tick: ${overlap}`, async (t) => {
      const { operations, wait, finishAll, periods, liveCount } = await afterAbsence(t, overlap);

      const replays = await Promise.all([1, 2].map(() => operations.scheduleReplay("report", {})));

      const liveCounts = [];
      await wait(0);
      // The regular tick at 12:30 falls due while the first replayed tick runs.
      for (const minutes of [20, 0, 0]) {
        await wait(minutes);
        liveCounts.push(await liveCount());
        await finishAll();
      }
      assert.deepEqual(new Set(replays.map(({ tickCount }) => tickCount)), new Set([0, 3]));
      assert.ok(Math.max(...liveCounts) === 1, `live jobs: ${liveCounts.join()}`);
      assert.equal(
        timesOf(await periods()).join(" "),
        "08:00-09:00 09:00-10:00 10:00-11:00 11:00-12:00 12:00-12:30",
      );
    });

  it("replays missed ticks side by side if they may overlap", async (t) => {
    const { operations, wait, liveCount } = await afterAbsence(t, "allow");

    await operations.scheduleReplay("report", {});

    await wait(0);
    assert.equal(await liveCount(), 3);
  });

  it("replays nothing that was dismissed, and nothing during a pause", async (t) => {
    const { db, operations, wait, periods, liveCount } = await afterAbsence(t, "skip");
    const to = new Date("2026-03-02T11:30:00Z");
    assert.deepEqual(await operations.scheduleDismiss("report", { to }), { tickCount: 2 });
    await operations.schedulePause("report", { reason: undefined, until: undefined });

    await operations.scheduleReplay("report", {});

    await wait(1);
    assert.equal(await liveCount(), 0);
    await operations.scheduleResume("report");
    await wait(1);
    assert.deepEqual(timesOf(await periods()), ["08:00-09:00", "11:00-12:00"]);
    assert.deepEqual(await gapsListed(db, {}), []);
  });

  for (const [what, minutes, expected] of [
    ["has no end", undefined, []],
    ["ends after its return", 200, ["09:00-11:00 (3) skipped: paused", "12:00 fired"]],
    ["ends before it", 40, ["09:00 skipped: paused", "10:00 skipped: inactive", "11:00 fired"]],
  ] as const)
    it(`keeps a pause that ${what}`, async (t) => {
      const { operations, declare, remove, wait, ledger } = await aBiller(t);
      const until = minutes && new Date(START_MS + minutes * MINUTE_MS);
      await declare();
      await operations.schedulePause("report", { reason: "wrong", until });
      await remove();
      await wait(100);
      assert.deepEqual((await operations.scheduleList({})).items, []);

      await declare();
      await wait(50);
      if (minutes !== 40) await wait(60);

      assert.deepEqual(await ledger("report"), expected);
    });

  it("gives its name to a schedule that an operator makes, and its calendar can be deleted", async (t) => {
    const { operations, declare, remove } = await aBiller(t);
    await operations.calendarPut({ name: "open", hours: [9] });
    await declare({ cron: "0 * * * *", calendars: { keep: ["open"] } });
    await remove();
    await operations.calendarDelete("open");
    await declare();
    await remove();

    const { isNew, pause, source } = await operations.schedulePut(aSchedule());

    assert.deepEqual([isNew, pause, source], [true, undefined, undefined]);
  });

  it("is forgotten after 30 days", async (t) => {
    const { db, declare, remove, wait } = await aBiller(t);
    await declare();
    await remove();
    await wait(29 * 24 * 60);
    assert.equal(await scheduleInactivePrune(db, 10), 0);
    await wait(2 * 24 * 60);
    assert.equal(await scheduleInactivePrune(db, 10), 1);
  });
});
