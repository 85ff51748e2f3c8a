/** For each loop and batch: a bad item comes first, and good ones behind it. The engine runs its own loops. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { clockSkip } from "../../src/db/clock.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { JobSpec } from "../../src/engine/jobs/domain/job-spec.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aTrap, type Trap } from "./a-trap.ts";

const HOUR_MS = 3_600_000;
const TABLES = [
  "job",
  "timer",
  "run_outgoing",
  "schedule_due",
  "tick",
  "pause",
  "limit_key",
  "idempotency",
  "function_rollout",
  "app_delivery",
  "job_deleted",
  "work_expiry",
];

/** @param prepare runs before the engine starts */
async function aBench(t: TestContext, prepare?: (db: Database, trap: Trap) => Promise<void>) {
  const cleanup = testCleanup(t);
  const db = await aDatabase(cleanup);
  const trap = await aTrap(db, TABLES);
  await prepare?.(db, trap);
  const engine = await anEngine(db, cleanup);
  const { operations } = engine;
  await operations.taskPut({ name: "noop" });
  const aside = async () => (await operations.diagnose()).setAside;
  const states = (ids: readonly string[]) =>
    Promise.all(ids.map(async (id) => (await operations.jobGet(id)).state));
  return {
    ...{ db, trap, engine, operations, aside, cleanup },
    /** Five jobs, of which the first is the bad one. */
    submit: async (spec: Partial<JobSpec> = {}) => {
      const results = await operations.submit(
        Array.from({ length: 5 }, () => ({ task: "noop", input: "1", ...spec })),
      );
      const [bad = "", ...good] = results.map(({ jobId }) => jobId);
      return { bad, good };
    },
    are: (ids: readonly string[], state: string) => async () =>
      (await states(ids)).every((one) => one === state),
    /** Waits until this is the only item that is quarantined. */
    hasSetAside: async (loop: string, item: string, isRetried = true) => {
      await until(async () => (await aside()).length > 0);
      assert.deepEqual(
        (await aside()).map((one) => [
          one.loop,
          one.item.includes(item),
          one.reason,
          one.isRetried,
        ]),
        [[loop, true, "trapped", isRetried]],
      );
    },
    /** Removes the cause, and waits until the bad item is through as well. */
    heals: async (isThrough: () => Promise<boolean>) => {
      assert.equal(await isThrough(), false);
      await trap.clear();
      await until(isThrough);
      await until(async () => (await aside()).length === 0);
    },
  };
}

describe("one bad item", { concurrency: 3 }, () => {
  // A user's error, bad data, a limit of PostgreSQL, a timeout, a damaged page, and one that looks like an outage.
  for (const code of ["P0001", "22P05", "54000", "57014", "XX001", "25P03"]) {
    it(`does not stop delayed jobs (${code})`, async (t) => {
      const { engine, trap, submit, are, hasSetAside, heals } = await aBench(t);
      const { bad, good } = await submit({ delayMs: HOUR_MS });
      await trap.set("job", bad, code);

      await engine.skipTime(HOUR_MS);

      await until(are(good, "queued"));
      await hasSetAside("promote_jobs", bad);
      await heals(are([bad], "queued"));
    });
  }

  for (const limit of [undefined, { name: "some", task: "noop", count: 10 }]) {
    it(`does not keep the jobs behind it from workers${limit ? ", under a limit" : ""}`, async (t) => {
      const { engine, operations, trap, submit, are, hasSetAside, heals } = await aBench(t);
      if (limit) await operations.limitPut(limit);
      const { bad, good } = await submit();
      await trap.set("job", bad);

      await aPlayedWorker(engine);

      await until(are(good, "running"));
      await hasSetAside("poll_jobs", bad);
      assert.match((await operations.jobExplain(bad)).summary, /quarantined.*baton doctor/);
      await heals(are([bad], "running"));
      assert.equal((await operations.jobGet(bad)).attempt, 1);
    });
  }

  it("does not stop the expiry of jobs", async (t) => {
    const { engine, trap, submit, are, hasSetAside, heals } = await aBench(t);
    const { bad, good } = await submit({ deadlineMs: HOUR_MS });
    await trap.set("job", bad);

    await engine.skipTime(HOUR_MS);

    await until(are(good, "dead"));
    await hasSetAside("expire_jobs", bad);
    await heals(are([bad], "dead"));
  });

  it("does not stop the failure hooks of other jobs, and its own is not lost", async (t) => {
    const { db, engine, operations, trap, submit, hasSetAside, heals } = await aBench(t);
    await operations.taskPut({ name: "on-failure:noop" });
    // Only a worker can declare a hook, and a worker would run the jobs.
    await db.query(
      sql`update baton.task set definition = '{"hasFailureHook":true}' where name = 'noop'`,
    );
    const { bad, good } = await submit({ deadlineMs: HOUR_MS });
    await trap.set("job", `failure-of:${bad}`);
    const haveOneHookEach = (ids: readonly string[]) => async () => {
      const tags = ids.map((id) => `failure-of:${id}`);
      const hooks = await db.query(sql`select from baton.job where tags && ${tags}::text[]`);
      return hooks.length === ids.length;
    };

    await engine.skipTime(HOUR_MS);

    await until(haveOneHookEach(good));
    await hasSetAside("start_failure_hooks", bad);
    await heals(haveOneHookEach([bad]));
  });

  it("does not keep other jobs beyond their own retention", async (t) => {
    const { db, engine, operations, trap, submit, hasSetAside, heals } = await aBench(t);
    const { bad, good } = await submit({ retentionMs: HOUR_MS });
    await operations.cancelMany({ task: "noop" }, undefined, undefined);
    await trap.set("job_deleted", bad);
    const areDeleted = (ids: readonly string[]) => async () =>
      (await db.query(sql`select from baton.job_finished where id = any(${ids}::uuid[])`))
        .length === 0;

    await engine.skipTime(HOUR_MS);

    await until(areDeleted(good));
    await hasSetAside("delete_expired_jobs", bad);
    await heals(areDeleted([bad]));
  });

  for (const kind of ["run", "event"])
    it(`does not keep other runs and app events beyond their own retention (${kind})`, async (t) => {
      const { db, engine, operations, trap, hasSetAside, heals } = await aBench(t);
      const definition = { name: "brief", retentionMs: HOUR_MS, steps: { a: { pass: 1 } } };
      for (let count = 0; count < 3; count += 1) {
        await operations.runStart({ definition, input: "null" });
        await operations.appEventEmit({ name: "brief", payload: "null", retentionMs: HOUR_MS });
      }
      await until(async () => (await db.query(sql`select from baton.work_expiry`)).length === 6);
      const [first] = await db.query<{ id: string }>(
        sql`select id from baton.work_expiry where kind = ${kind} order by delete_at limit 1`,
      );
      const bad = first?.id ?? "";
      await trap.set("work_expiry", bad);
      const areLeft = (ids: readonly string[]) => async () => {
        const rows = await db.query<{ id: string }>(
          sql`select id from baton.run_finished union all select uuid from baton.app_event`,
        );
        return rows.map(({ id }) => id).join() === ids.join();
      };

      await engine.skipTime(HOUR_MS);

      await until(areLeft([bad]));
      await hasSetAside("delete_expired_work", bad);
      await heals(areLeft([]));
    });

  for (const code of ["P0001", "22P05", "XX001"])
    it(`does not stop the outcomes of its batch, and its own is not lost (${code})`, async (t) => {
      const { engine, trap, submit, are, hasSetAside, heals } = await aBench(t);
      const worker = await aPlayedWorker(engine);
      const { bad, good } = await submit();
      await until(() => worker.waiting.length === 5);
      await trap.set("job", bad, code);

      const acknowledged = worker.connection.outcomes(
        worker.waiting.map(({ id, attempt }) => ({
          jobId: id,
          attempt,
          kind: "succeeded",
          result: "1",
          durationMs: 1,
        })),
      );

      await until(are(good, "succeeded"));
      await hasSetAside("outcomes", bad);
      await heals(are([bad], "succeeded"));
      assert.deepEqual(await acknowledged, []);
    });

  it("does not keep the other jobs of a lost worker", async (t) => {
    const { db, engine, trap, submit, are, aside } = await aBench(t);
    const worker = await aPlayedWorker(engine);
    const { bad, good } = await submit();
    await until(() => worker.waiting.length === 5);
    await trap.set("job", bad);

    await db.query(
      sql`update baton.worker set lease_ms = 1, detached_at = baton.clock() - interval '1 hour'`,
    );

    await until(async () => !(await are(good, "running")()));
    assert.deepEqual(
      (await aside()).map(({ item }) => item),
      [`job ${bad}`],
    );
    await trap.clear();
    await until(async () => !(await are([bad], "running")()));
  });

  it("does not fail the submits of its batch", async (t) => {
    const { operations, trap } = await aBench(t);
    await trap.set("job", "spoiled");

    for (const key of [undefined, "key"]) {
      const answers = await Promise.allSettled(
        ["1", '"spoiled"', "2"].map((input) =>
          operations.submit([{ task: "noop", input, idempotencyKey: key && key + input }]),
        ),
      );

      assert.deepEqual(
        answers.map(({ status }) => status),
        ["fulfilled", "rejected", "fulfilled"],
      );
    }
  });

  it("does not stop a bulk change", async (t) => {
    const { operations, trap, submit, are, hasSetAside } = await aBench(t);
    const { bad, good } = await submit();
    await trap.set("job", bad);

    const { id } = await operations.bulkCancel({ task: "noop" }, undefined);

    await until(are(good, "cancelled"));
    const change = await operations.bulkGet(id);
    assert.deepEqual(
      [change.state, change.changedIds?.toSorted(), change.skipped],
      ["done", good.toSorted(), [{ jobId: bad, reason: "set_aside" }]],
    );
    await hasSetAside("bulk_changes", bad, false);
  });

  it("does not keep a new limit from the other jobs", async (t) => {
    const { db, operations, trap, submit, hasSetAside } = await aBench(t);
    const { bad, good } = await submit();
    await trap.set("job", bad);

    await operations.limitPut({ name: "one", task: "noop", count: 1 });

    const limited = await db.query<{ id: string }>(
      sql`select id from baton.job where permits is not null order by id`,
    );
    assert.deepEqual(
      limited.map(({ id }) => id),
      good.toSorted(),
    );
    await hasSetAside("apply_limits", bad, false);
  });

  it("does not keep other limit keys closed", async (t) => {
    const { db, operations, trap, hasSetAside, heals } = await aBench(t);
    await operations.limitPut({ name: "one", task: "noop", count: 1 });
    await db.query(sql`
      insert into baton.limit_key (key, limit_id, opens_at)
      select key, id, baton.clock() + interval '1 hour' from baton.job_limit, unnest('{spoiled,good}'::text[]) as key`);
    await trap.set("limit_key", "spoiled");
    const isOpen = (key: string) => async () =>
      (await db.query(sql`select from baton.limit_key where key = ${key} and opens_at is not null`))
        .length === 0;

    await clockSkip(db, HOUR_MS);

    await until(isOpen("good"));
    await hasSetAside("open_keys", "spoiled");
    await heals(isOpen("spoiled"));
  });

  it("does not keep the pauses of other namespaces", async (t) => {
    const { engine, operations, trap, hasSetAside, heals } = await aBench(t);
    const enter = async () => engine.entrance.enterAs(LOCAL_ADMINISTRATOR, "other");
    await (await enter()).taskPut({ name: "noop" });
    const other = await enter();
    await operations.holdSet(
      { kind: "queue", name: "spoiled" },
      { until: new Date(Date.now() + HOUR_MS / 2) },
    );
    await other.holdSet({ kind: "queue", name: "good" }, { until: new Date(Date.now() + HOUR_MS) });
    await trap.set("pause", "spoiled");

    await engine.skipTime(HOUR_MS);

    await until(async () => (await other.holdList()).length === 0);
    await hasSetAside("end_pauses", "default");
    await heals(async () => (await operations.holdList()).length === 0);
  });

  it("does not stop the timers of other runs", async (t) => {
    const { engine, operations, trap, hasSetAside, heals } = await aBench(t);
    const definition = { name: "nap", steps: { nap: { wait: { forMs: HOUR_MS } } } };
    const start = async () => (await operations.runStart({ definition, input: "null" })).runId;
    const [bad, good] = [await start(), await start()];
    await trap.set("timer", bad);
    const hasSucceeded = (id: string) => async () =>
      (await operations.runGet(id)).state === "succeeded";

    await engine.skipTime(HOUR_MS);

    await until(hasSucceeded(good));
    await hasSetAside("timers", bad);
    assert.match((await operations.runExplain(bad)).summary, /quarantined/);
    await heals(hasSucceeded(bad));
  });

  it("does not stop the messages of other functions", async (t) => {
    const { engine, db, trap, hasSetAside, heals } = await aBench(t);
    const [bad, good] = [crypto.randomUUID(), crypto.randomUUID()];
    for (const id of [bad, good])
      await db.query(sql`
        insert into baton.run_outgoing (id, run_id, namespace_id, request, due_at)
        values (${id}, ${id}, 1, ${JSON.stringify({ kind: "join", to: id })}, baton.clock() + interval '1 hour')`);
    await trap.set("run_outgoing", bad);
    const isDone = (id: string) => async () =>
      (await db.query(sql`select from baton.run_outgoing where id = ${id}`)).length === 0;

    await engine.skipTime(HOUR_MS);

    await until(isDone(good));
    await hasSetAside("messages", bad);
    await heals(isDone(bad));
  });

  it("does not stop the rollouts of other functions", async (t) => {
    const { db, hasSetAside, heals } = await aBench(t, async (before, trap) => {
      await before.query(sql`
        insert into baton.function_rollout (namespace_id, workflow, removed_steps, is_mixed)
        values (1, 'bad', '{nap}', true), (1, 'good', '{nap}', true)`);
      await trap.set("function_rollout", "bad");
    });
    const hasEnded = (name: string) => async () =>
      (
        await db.query(
          sql`select from baton.function_rollout where workflow = ${name} and is_mixed`,
        )
      ).length === 0;

    await until(hasEnded("good"));
    await hasSetAside("end_rollouts", "bad");
    await heals(hasEnded("bad"));
  });

  it("does not stop the app events of other runs", async (t) => {
    const [bad, good] = [crypto.randomUUID(), crypto.randomUUID()];
    const { db, hasSetAside, heals } = await aBench(t, async (before, trap) => {
      await before.query(sql`
        with event as (
          insert into baton.app_event (uuid, namespace_id, subscriber_count, name, id, emitted_by, payload)
          values (gen_random_uuid(), 1, 2, 'e', '1', 'test', 'null') returning number, uuid)
        insert into baton.app_delivery (event_number, subscription_id, state, action, run_id)
        select number, uuid, 'pending', 'cancel', unnest(${[bad, good]}::uuid[]) from event`);
      await trap.set("app_delivery", bad);
    });
    const isSettled = (id: string) => async () =>
      (
        await db.query(
          sql`select from baton.app_delivery where run_id = ${id} and state = 'pending'`,
        )
      ).length === 0;

    await until(isSettled(good));
    await hasSetAside("app_events", bad);
    await heals(isSettled(bad));
  });

  describe("of schedules", () => {
    const hourly = (name: string, input = "1") => ({
      name,
      rule: { cron: ["0 * * * *"] },
      job: { task: "noop", input },
    });
    const day = {
      isConfirmed: true,
      from: new Date("2024-01-01T00:00:00Z"),
      to: new Date("2024-01-01T02:30:00Z"),
    };
    const aScheduleBench = async (t: TestContext) => {
      const bench = await aBench(t);
      const ledger = async (schedule: string) =>
        (await bench.operations.tickList({ schedule })).items
          .toReversed()
          .map(({ outcome, reason }) => reason ?? outcome);
      return {
        ...bench,
        ledger,
        hasFired: (name: string) => async () => (await ledger(name)).includes("fired"),
      };
    };

    it("does not stop the ticks of others", async (t) => {
      const { engine, operations, trap, hasFired, hasSetAside, heals } = await aScheduleBench(t);
      const { id } = await operations.schedulePut(hourly("bad"));
      await operations.schedulePut(hourly("good"));
      await trap.set("schedule_due", id);

      await engine.skipTime(HOUR_MS);

      await until(hasFired("good"));
      await hasSetAside("ticks", "schedule bad");
      await heals(hasFired("bad"));
    });

    it("skips a tick whose job cannot be inserted, and says why", async (t) => {
      const { engine, operations, trap, ledger, hasFired, hasSetAside } = await aScheduleBench(t);
      await operations.schedulePut(hourly("bad", '"spoiled"'));
      await operations.schedulePut(hourly("good"));
      await trap.set("job", "spoiled");

      await engine.skipTime(HOUR_MS);

      await until(hasFired("good"));
      await hasSetAside("ticks", "schedule bad", false);
      assert.deepEqual(await ledger("bad"), ["trapped"]);
    });

    it("does not stop other backfills", async (t) => {
      const { operations, trap, hasFired, hasSetAside, heals } = await aScheduleBench(t);
      await operations.schedulePut(hourly("bad"));
      await operations.schedulePut(hourly("good"));
      await trap.set("tick", (await operations.scheduleGet("bad")).id);

      await operations.scheduleBackfill("bad", day);
      await operations.scheduleBackfill("good", day);

      await until(hasFired("good"));
      await hasSetAside("backfills", "backfill of bad");
      await heals(hasFired("bad"));
    });

    it("skips the ticks of a backfill that a limit refuses", async (t) => {
      const { operations, ledger, aside } = await aScheduleBench(t);
      const limit = { count: 1, whenFull: "refuse", key: "connection timeout" };
      await operations.workflowPut({ name: "once", limit, steps: { a: { task: "noop" } } });
      await operations.schedulePut({
        ...hourly("once"),
        job: { task: "workflow:once", input: "null" },
      });

      await operations.scheduleBackfill("once", day);

      await until(async () => (await ledger("once")).length === 3);
      assert.deepEqual(
        (await ledger("once")).map((text) => text === "fired"),
        [true, false, false],
      );
      assert.deepEqual(await aside(), []);
    });

    it("does not pause a schedule because a limit refuses its ticks", async (t) => {
      const { engine, operations, ledger } = await aScheduleBench(t);
      const limit = { count: 1, whenFull: "refuse", key: "connection timeout" };
      await operations.workflowPut({ name: "once", limit, steps: { a: { task: "noop" } } });
      await operations.runStart({ workflow: "once", input: "null" });
      await operations.schedulePut({
        ...hourly("once"),
        policy: { pauseAfterFailures: 1 },
        job: { task: "workflow:once", input: "null" },
      });

      for (const count of [1, 2]) {
        await engine.skipTime(HOUR_MS);
        await until(async () => (await ledger("once")).length === count);
      }

      assert.equal((await operations.scheduleGet("once")).pause, undefined);
    });

    it("bounds batches of ticks and backfills by bytes", async (t) => {
      const { db, engine, operations } = await aScheduleBench(t);
      const input = JSON.stringify("x".repeat(1_000_000));
      for (let index = 0; index < 20; index += 1)
        await operations.schedulePut(hourly(`large${index}`, input));
      const batches = () =>
        db.query<{ count: number }>(
          sql`select count(*) from baton.job group by xmin::text order by 1`,
        );
      const hasJobs = (count: number) => async () =>
        (await batches()).reduce((sum, batch) => sum + batch.count, 0) >= count;

      await engine.skipTime(HOUR_MS);
      await until(hasJobs(20));
      await operations.scheduleBackfill("large0", { ...day, to: new Date("2024-01-01T19:30:00Z") });
      await until(hasJobs(40));

      assert.ok(
        (await batches()).every(({ count }) => count <= 17),
        JSON.stringify(await batches()),
      );
    });
  });

  it("stops the retention only of the tables that depend on it", async (t) => {
    const { db, aside } = await aBench(t, async (before, trap) => {
      await before.query(sql`
      insert into baton.idempotency (namespace_id, key, fingerprint, job_id, expires_at)
      values (1, 'spoiled', 'f', gen_random_uuid(), baton.clock() + interval '1 hour')`);
      await before.query(sql`
      create table baton.tick_20200101 partition of baton.tick for values from ('2020-01-01Z') to ('2020-01-02Z')`);
      await trap.set("idempotency", "spoiled");
      await clockSkip(before, HOUR_MS);
    });

    await until(
      async () =>
        (await db.query(sql`select where to_regclass('baton.tick_20200101') is null`)).length === 1,
    );
    assert.deepEqual(
      (await aside()).map((one) => `${one.item} ${one.loop} ${one.reason} ${one.isRetried}`).sort(),
      [
        "attempt",
        "idempotency",
        "job_dead",
        "job_ended",
        "log_line",
        "run_finished",
        "run_step",
      ].map((item) => `${item} prune trapped true`),
    );
  });
});
