/** Rules, hooks and listeners that plugins add to schedules. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { definePlugin, ruleKind, type DueTick, type EndedTick, type Extensions } from "@baton/sdk";
import { z } from "zod";

import { sql } from "../../src/db/sql.ts";
import { quarantineList } from "../../src/engine/background/store/quarantine.ts";
import { aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { anEngineWith, type Beside } from "./a-plugin.ts";

const HOUR_MS = 3_600_000;
const never = () => new Promise<never>(() => undefined);

async function start(
  t: TestContext,
  extensions: Extensions,
  { beside, timeoutMs = 20_000 }: { beside?: Beside; timeoutMs?: number } = {},
) {
  const cleanup = beside?.cleanup ?? testCleanup(t);
  const plugin = definePlugin({ name: "p", timeoutMs, setup: () => extensions });
  const engine = await anEngineWith(beside?.db ?? (await aDatabase(cleanup)), cleanup, plugin);
  const { operations } = engine;
  await operations.taskPut({ name: "pay" });
  const hourly: unknown = {
    every: { intervalMs: HOUR_MS, anchorAt: new Date(Date.now() - 60_000).toISOString() },
  };
  const put = (name: string, { rule = hourly, policy = {}, input = "1", task = "pay" } = {}) =>
    operations.schedulePut({ name, rule, policy, job: { task, input } });
  const ticks = async (schedule: string) =>
    (await operations.tickList({ schedule })).items.toReversed();
  return {
    ...engine,
    put,
    ticks,
    ledger: async (schedule: string, count: number) => {
      await until(async () => (await ticks(schedule)).length >= count);
      return (await ticks(schedule)).map(({ outcome, reason }) => reason ?? outcome);
    },
    jobs: async () =>
      (await operations.jobList({ filter: {}, includePayloads: true })).items.toReversed(),
  };
}

describe("beforeTick", () => {
  it("permits, changes and skips ticks, and a failure is that of its own tick", async (t) => {
    const verdicts: Record<string, (tick: DueTick) => unknown> = {
      permitted: () => null,
      changed: (tick) => ({ ...tick, input: { cents: 5 }, tags: ["seen"], priority: 9 }),
      skipped: () => ({ skip: "change freeze" }),
      throws: () => assert.fail("boom"),
      hangs: never,
      false: () => false,
      misspelt: () => ({ skipped: "no" }),
      mutated: (tick: DueTick) => void Object.assign(tick, { queue: null }),
      invalid: () => ({ priority: 1e9 }),
    };
    const beforeTick = (tick: DueTick) => Object(verdicts)[tick.schedule](tick);
    const { put, skipTime, ledger, jobs, operations, db } = await start(
      t,
      { beforeTick },
      { timeoutMs: 500 },
    );
    const names = Object.keys(verdicts);
    for (const name of names) await put(name);

    await skipTime(HOUR_MS);

    const entries = (await Promise.all(names.map((name) => ledger(name, 1)))).flat();
    const shape = 'it must return nothing, { skip: "reason" } or { input, queue, priority, tags }';
    assert.deepEqual(
      entries.slice(0, -1).map((entry) => entry.replace('Plugin "p", beforeTick: ', "")),
      [
        "fired",
        "fired",
        "change freeze",
        "boom",
        "no answer within 500 ms",
        shape,
        `${shape}. Unrecognized key: "skipped"`,
        `${shape}. queue: Invalid input: expected string, received null`,
      ],
    );
    await until(async () => (await quarantineList(db)).length === 6);
    assert.match(entries.at(-1) ?? "", /priority/);
    assert.deepEqual(
      new Set(
        (await jobs()).map(({ input, tags, priority }) => `${input} ${tags.join()} ${priority}`),
      ),
      new Set(["1  0", '{"cents":5} seen 9']),
    );
    const views = await Promise.all(
      ["skipped", "throws"].map((name) => operations.scheduleGet(name)),
    );
    assert.deepEqual(
      views.map(({ failureCount, runningCount, lastAt }) => [failureCount, runningCount, lastAt]),
      [
        [0, 0, undefined],
        [1, 0, undefined],
      ],
    );
  });

  it("holds no lock while it hangs, and another server asks again after a shutdown", async (t) => {
    const asked = Promise.withResolvers<void>();
    const first = await start(t, {
      beforeTick: (_, { signal }) => {
        asked.resolve();
        return new Promise((_resolve, reject) => signal.addEventListener("abort", reject));
      },
    });
    await first.put("s");
    await first.skipTime(HOUR_MS);
    await asked.promise;

    await first.db.transaction(async (tx) => {
      await tx.query(
        sql`select from baton.schedule_due, baton.schedule, baton.pending_tick for update nowait`,
      );
    });
    await first.stop();
    const second = await start(t, { beforeTick: () => undefined }, { beside: first });

    assert.deepEqual(await second.ledger("s", 1), ["fired"]);
    assert.equal((await second.jobs()).length, 1);
  });

  it("starts one job when two servers answer for the same tick", async (t) => {
    const [asked, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const first = await start(t, { beforeTick: () => (asked.resolve(), answer.promise) });
    await first.put("s");
    await first.skipTime(HOUR_MS);
    await asked.promise;
    await first.db.query(
      sql`update baton.pending_tick set held_until = baton.clock() + interval '1 day'`,
    );
    let count = 0;
    const second = await start(t, { beforeTick: () => void (count += 1) }, { beside: first });
    await first.db.query(sql`update baton.pending_tick set held_until = '-infinity'`);
    await second.skipTime(0);
    await until(() => count > 0);

    answer.resolve();
    await Promise.all([first.ledger("s", 1), first.stop()]);

    assert.deepEqual(await second.ledger("s", 1), ["fired"]);
    assert.equal((await second.jobs()).length, 1);
  });

  it("skips a tick whose plugin was removed while it waited", async (t) => {
    const asked = Promise.withResolvers<void>();
    const first = await start(t, { beforeTick: () => (asked.resolve(), never()) });
    await first.put("s");
    await first.skipTime(HOUR_MS);
    await asked.promise;
    await first.stop();
    const second = await start(t, {}, { beside: first });

    await second.skipTime(61_000);

    assert.deepEqual(await second.ledger("s", 1), [
      'No server with the plugin "p" has permitted it.',
    ]);
  });

  it("is asked about ticks that a user starts, that waited, and of a backfill, in order", async (t) => {
    const seen: string[] = [];
    let isFrozen = false;
    const engine = await start(t, {
      beforeTick: ({ cause, nominalAt }) => {
        seen.push(cause === "backfill" ? nominalAt.toISOString() : cause);
        return isFrozen ? { skip: "frozen" } : undefined;
      },
    });
    const { operations, put, skipTime, ledger, jobs } = engine;
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "pay" }] });
    await put("s", { policy: { overlap: "buffer_one" } });

    const { jobId } = await operations.scheduleRun("s");
    assert.equal((await operations.jobGet(jobId)).state, "running");
    await skipTime(HOUR_MS);
    await ledger("s", 2);
    await worker.succeed(await worker.job());
    assert.deepEqual(await ledger("s", 3), ["fired", "buffered", "fired"]);
    isFrozen = true;
    await assert.rejects(operations.scheduleRun("s"), {
      code: "plugin_refused",
      message: /frozen/,
    });
    const range = {
      from: new Date(Date.now() - 130.5 * HOUR_MS),
      to: new Date(Date.now() - HOUR_MS / 2),
      isConfirmed: true,
    };
    const { tickCount } = await operations.scheduleBackfill("s", range);
    await until(() => seen.length === 3 + tickCount);

    assert.deepEqual(seen.slice(0, 3), ["run_now", "rule", "run_now"]);
    assert.deepEqual(seen.slice(3), [...new Set(seen.slice(3))].toSorted());
    assert.deepEqual([tickCount, (await jobs()).length], [130, 2]);
  });

  for (const task of ["pay", "workflow:flow"]) {
    it(`lets a newer tick replace one of ${task} that still waits for it`, async (t) => {
      const [asked, answer] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const engine = await start(t, { beforeTick: () => (asked.resolve(), answer.promise) });
      await engine.operations.workflowPut({ name: "flow", steps: { a: { task: "pay" } } });
      await engine.put("s", { task, policy: { overlap: "cancel_running" } });
      await engine.skipTime(HOUR_MS);
      await asked.promise;
      await engine.skipTime(HOUR_MS);
      await engine.ledger("s", 1);

      answer.resolve();

      assert.deepEqual(await engine.ledger("s", 3), ["buffered", "replaced", "fired"]);
      await until(async () => (await engine.jobs()).length === 1);
    });
  }
});

describe("afterTick", () => {
  it("hears how each tick has ended, and of no other job", async (t) => {
    const ended: EndedTick[] = [];
    const engine = await start(t, { afterTick: (tick) => ended.push(tick) });
    const { operations, put, skipTime, ledger } = engine;
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "pay" }] });
    await operations.workflowPut({ name: "flow", steps: { a: { task: "pay" } } });
    await operations.submit([{ task: "pay", input: "0" }]);
    await worker.succeed(await worker.job());
    await put("job");
    await put("run", { task: "workflow:flow" });
    await operations.taskPut({ name: "idle" });
    await put("busy", { task: "idle" });

    await skipTime(HOUR_MS);
    for (const job of [await worker.job(), await worker.job()]) await worker.succeed(job);
    await until(() => ended.length === 2);
    await ledger("busy", 1);
    const { jobId = "", nominalAt } = (await engine.ticks("busy"))[0] ?? {};
    for (const name of ["job", "run"]) await operations.scheduleDelete(name);
    await skipTime(HOUR_MS);
    await ledger("busy", 2);
    await operations.cancel(jobId, "enough");
    await until(() => ended.length === 4);

    assert.deepEqual(
      new Set(ended.map(({ schedule, outcome }) => `${schedule} ${outcome}`)),
      new Set(["job succeeded", "run succeeded", "busy skipped", "busy cancelled"]),
    );
    assert.deepEqual(
      [ended[2]?.reason, ended[3]?.jobId, ended[3]?.nominalAt],
      ["overlap", jobId, nominalAt],
    );
  });
});

describe("a kind of rule", () => {
  const multiple = ruleKind({
    options: z.object({ ms: z.int().positive() }),
    next: (after, { ms }) => new Date((Math.floor(after.getTime() / ms) + 1) * ms),
  });
  const custom = (kind: string, options: unknown = { ms: HOUR_MS }) => ({
    custom: { kind, options },
  });

  it("ticks like the built-in rule that it copies, with calendars and bounds", async (t) => {
    const { operations } = await start(t, { rules: { multiple } });
    await operations.calendarPut({ name: "weekend", weekdays: ["saturday", "sunday"] });
    const from = new Date("2027-03-26T00:00:00Z");

    for (const ms of [HOUR_MS, 7 * HOUR_MS + 1, 36 * HOUR_MS]) {
      for (const bounds of [
        {},
        { calendars: { leaveOut: ["weekend"] }, timeZone: "Asia/Tokyo" },
        { startAt: "2027-03-27T00:00:00Z", tickCount: 5 },
        { endAt: "2027-04-01T00:00:00Z" },
      ]) {
        const ticksOf = async (rule: object) =>
          (
            await operations.schedulePreview({
              of: { rule: { ...rule, ...bounds } },
              from,
              limit: 60,
            })
          ).ticks;
        assert.deepEqual(
          await ticksOf(custom("multiple", { ms })),
          await ticksOf({ every: { intervalMs: ms } }),
        );
      }
    }
  });

  it("is refused when it is unknown, has wrong options, stands still or blocks", async (t) => {
    const options = z.object({ ms: z.number() });
    const rules = {
      multiple,
      still: ruleKind({ options, next: (after) => after }),
      slow: ruleKind({
        options,
        next: (after) => {
          const before = process.cpuUsage();
          while (process.cpuUsage(before).user < 15_000);
          return new Date(after.getTime() + HOUR_MS);
        },
      }),
      loops: ruleKind({
        options,
        next: () => {
          for (;;);
        },
      }),
    };
    const { put } = await start(t, { rules });

    for (const [rule, message] of [
      [custom("moon"), /a kind that a plugin of the server adds \(multiple, still, slow, loops\)/],
      [custom("multiple", { ms: "1h" }), /rule.custom.options.ms: /],
      [custom("multiple", { ms: HOUR_MS, zone: 1 }), /options.zone: unknown key/],
      [custom("multiple", { ms: 1 }), /must leave at least/],
      [custom("still"), /must return undefined or a Date after/],
      [custom("slow"), /blocked the server|timed out/],
      [custom("loops"), /timed out/],
    ] as const) {
      await assert.rejects(put("s", { rule }), { code: "invalid_argument", message });
    }
  });

  it("sets only its own schedule aside when it fails later, which can still be read and repaired", async (t) => {
    let isBroken = false;
    const next: typeof multiple.next = (...asked) =>
      isBroken ? assert.fail("boom") : multiple.next(...asked);
    const { put, skipTime, ledger, operations, db } = await start(t, {
      rules: { flaky: { ...multiple, next }, multiple },
    });
    await put("flaky", { rule: custom("flaky") });
    await put("good", { rule: custom("multiple") });
    isBroken = true;

    await skipTime(HOUR_MS);

    assert.equal((await ledger("good", 1)).at(-1), "fired");
    await until(
      async () =>
        (await db.query(sql`select from baton.set_aside where loop = 'ticks'`)).length === 1,
    );
    const { items } = await operations.scheduleList({});
    assert.deepEqual(
      items.map(({ warnings }) => warnings),
      [['Plugin "p", rule flaky: boom'], []],
    );
    await operations.schedulePause("flaky", { reason: undefined, until: undefined });
    assert.deepEqual((await put("flaky")).warnings, []);
  });
});
