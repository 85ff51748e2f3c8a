import assert from "node:assert/strict";
import { before, beforeEach, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { JobLimit } from "../../src/engine/limits/domain/limit-view.ts";
import {
  forgetUnusedKeys,
  wakeWaitingJobs,
} from "../../src/engine/limits/transactions/wake-keys.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { anHttpApp, send } from "../http-app.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

/** Of these jobs, those with a limit that have this value of its key. */
async function limitedCount(db: Database, ids: readonly string[], value = ""): Promise<number> {
  const [row] = await db.query<{ count: number }>(sql`
    select count(*)::integer as count
      from baton.job
     cross join lateral json_object_keys(job.permits) as taken(key)
     where job.id = any(${ids}::uuid[]) and split_part(taken.key, ':', 2) = ${value}`);
  return row?.count ?? 0;
}

describe("a limit of jobs", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let operations: Operations;
  let namespace: string;
  let count = 0;
  let db: Database;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
  });
  beforeEach(async () => {
    count += 1;
    namespace = `n${count}`;
    await (await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace)).taskPut({ name: "t" });
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
  });

  const submit = async (...inputs: readonly unknown[]): Promise<readonly string[]> => {
    const specs = inputs.map((input) => ({ task: "t", input: JSON.stringify(input) }));
    return (await operations.submit(specs)).map(({ jobId }) => jobId);
  };
  const worker = (slots = 10) =>
    aPlayedWorker(engine, { namespace, slots, tasks: [{ name: "t" }] });
  const stateOf = async (id: string) => (await operations.jobGet(id)).state;

  it("lets as many jobs run as it has permits, and the next one when one ends", async () => {
    await operations.limitPut({ name: "two", count: 2 });
    const played = await worker();
    const [, , third = ""] = await submit(1, 2, 3);

    const first = await played.job();
    await played.job();
    await until(async () => (await stateOf(third)) === "waiting");
    await played.succeed(first);

    assert.equal((await played.job()).id, third);
  });

  it("counts jobs with different keys apart, and leaves those without one alone", async () => {
    await operations.limitPut({ name: "customers", key: "${input.customer}", count: 1 });
    const played = await worker();
    await submit({ customer: "a" }, { customer: "a" }, { customer: "b" }, {}, {});

    const jobs = [await played.job(), await played.job(), await played.job(), await played.job()];

    assert.deepEqual(jobs.map(({ input }) => input).sort(), [
      '{"customer":"a"}',
      '{"customer":"b"}',
      "{}",
      "{}",
    ]);
    assert.deepEqual((await operations.limitList())[0]?.keys, [
      { key: "a", inUse: 1, waitingCount: 1 },
      { key: "b", inUse: 1, waitingCount: 0 },
    ]);
  });

  it("is why a job waits, which names what is in use", async () => {
    await operations.limitPut({ name: "api", key: "${input}", count: 1 });
    const played = await worker();
    const [, second = ""] = await submit("a", "a");
    await played.job();
    await until(async () => (await stateOf(second)) === "waiting");

    const { holds } = await operations.jobGet(second);
    const explanation = await operations.jobExplain(second);

    assert.deepEqual(explanation.holds, holds);
    assert.deepEqual(
      holds?.map(({ kind, message }) => [kind, message]),
      [
        [
          "limit_reached",
          'The limit "api" is reached for "a": 1 of 1 in use. The job starts when others end. ' +
            `To raise the limit: baton limits set api <count> --key '\${input}' --namespace ${namespace}`,
        ],
      ],
    );
  });

  it("lets the jobs go on that wait for it when it is raised, and when it is deleted", async () => {
    await operations.limitPut({ name: "api", count: 1 });
    const played = await worker();
    const ids = await submit(1, 2, 3, 4);
    await played.job();
    await until(async () => (await stateOf(ids[3] ?? "")) === "waiting");

    await operations.limitPut({ name: "api", count: 2 });
    assert.equal((await played.job()).id, ids[1]);
    assert.equal(await stateOf(ids[2] ?? ""), "waiting");
    await operations.limitDelete("api");

    assert.deepEqual([(await played.job()).id, (await played.job()).id], ids.slice(2));
  });

  it("holds for jobs that wait already when it is defined, and when its key changes", async () => {
    const waiting = await submit({ shop: "a" }, { shop: "a" }, { shop: "b" });
    await operations.limitPut({ name: "shops", count: 1 });
    await until(async () => (await limitedCount(db, waiting)) === 3);
    await operations.limitPut({ name: "shops", key: "${input.shop}", count: 1 });
    await until(async () => (await limitedCount(db, waiting, "a")) === 2);

    const played = await worker();
    const first = await played.job();
    const second = await played.job();
    await until(async () => (await stateOf(waiting[1] ?? "")) === "waiting");
    await played.succeed(first);

    assert.deepEqual(
      [first.id, second.id, (await played.job()).id],
      [waiting[0], waiting[2], waiting[1]],
    );
  });

  it("counts the jobs that ran before it was defined, until they end", async () => {
    const played = await worker();
    const ids = await submit("a", "a", "b");
    const running = [await played.job(), await played.job(), await played.job()];
    await operations.limitPut({ name: "late", key: "${input}", count: 1 });

    const [next = ""] = await submit("a");
    await until(async () => (await stateOf(next)) === "waiting");
    await played.succeed(running[0] ?? assert.fail());
    await until(async () => (await stateOf(ids[0] ?? "")) === "succeeded");
    assert.equal(await stateOf(next), "waiting");
    await played.succeed(running[1] ?? assert.fail());

    assert.equal((await played.job()).id, next);
  });

  it("counts them also when it does not let new jobs wait any more, and gives back all that they took", async () => {
    await operations.limitPut({ name: "all", count: 5 });
    const played = await worker();
    await submit("a");
    const first = await played.job();
    await operations.limitPut({ name: "one", key: "${input}", count: 1 });
    await operations.limitPut({ name: "one", key: "${input}", count: 1, whenFull: "refuse" });
    await assert.rejects(submit("a"), { code: "job_limit_reached" });

    await played.succeed(first);
    await until(async () => (await operations.limitList()).every(({ keys }) => keys.length === 0));

    await submit("a");
    assert.equal((await played.job()).input, '"a"');
  });

  it("forgets keys that no job uses, and no others", async () => {
    const rate = { count: 1, perMs: 86_400_000, isWindowed: true };
    await operations.limitPut({ name: "users", key: "${input.user}", count: 1, weight: "1" });
    await operations.limitPut({ name: "days", key: "${input.day}", rate });
    const played = await worker();
    const [, , , next = ""] = await submit({ user: 1 }, { user: 2 }, { day: 1 }, { user: 2 });
    const jobs = [await played.job(), await played.job(), await played.job()];
    await until(async () => (await stateOf(next)) === "waiting");
    await played.succeed(jobs.find(({ input }) => input === '{"user":1}') ?? assert.fail());
    await played.succeed(jobs.find(({ input }) => input === '{"day":1}') ?? assert.fail());
    const keys = async () => {
      const rows = await db.query<{ key: string }>(sql`
        select job_limit.name || split_part(key, ':', 2) as key
          from baton.limit_key
          join baton.job_limit on job_limit.id = limit_id
          join baton.namespace on namespace.id = namespace_id and namespace.name = ${namespace}
         order by 1`);
      return rows.map(({ key }) => key);
    };
    await until(async () => (await operations.limitList()).at(-1)?.keys.length === 1);

    await forgetUnusedKeys(db);

    assert.deepEqual(await keys(), ["days1", "users2"]);
  });

  it("stays with its task when a REST client leaves the limits out", async () => {
    await operations.taskPut({ name: "sync", limits: [{ name: "shops", count: 1 }] });
    const app = anHttpApp(operations);
    const limitsAfter = async (body: object): Promise<number> => {
      await send(app, "PUT", "/api/v1/tasks/sync", body);
      return (await operations.limitList()).length;
    };

    assert.equal(await limitsAfter({ maxAttempts: 2 }), 1);
    assert.equal(await limitsAfter({ limits: [] }), 0);
  });

  it("comes with the task that defines it, and goes with it", async () => {
    const limits = [{ name: "shops", key: "${input}", count: 1 }];
    await operations.taskPut({ name: "sync", limits });
    const [limit] = await operations.limitList();
    assert.deepEqual([limit?.name, limit?.task, limit?.count], ["sync/shops", "sync", 1]);
    assert.deepEqual((await operations.taskGet("sync")).limits, limits);

    await operations.taskPut({ name: "sync" });

    assert.deepEqual(await operations.limitList(), []);
  });

  it("refuses a caller's job that lacks the key of its task's limit", async () => {
    await operations.taskPut({
      name: "sync",
      limits: [{ name: "shops", key: "${input.shop}", count: 1 }],
    });
    const job = { task: "sync", input: '{"shop_id":7}', delayMs: 3_600_000 };

    await assert.rejects(operations.submit([job]), /this job has no value for the key/);
    const [fromOutbox] = await operations.submit([{ ...job, waitedMs: 1 }]);

    assert.equal(fromOutbox?.state, "scheduled");
    await operations.taskPut({ name: "sync" });
  });

  it("leaves a dead job that runs again its permits", async () => {
    await operations.limitPut({ name: "api", count: 1 });
    const played = await worker();
    const [dead = "", next = ""] = await submit(1, 2);
    const { id: jobId, attempt } = await played.job();
    await played.connection.outcomes([{ jobId, attempt, kind: "failed", durationMs: 1 }]);
    const running = await played.job();
    assert.equal(running.id, next);

    await operations.redrive(dead);
    await until(async () => (await stateOf(dead)) === "waiting");
    await played.succeed(running);

    assert.equal((await played.job()).id, dead);
  });

  it("spreads starts over time by its rate", async () => {
    await operations.limitPut({ name: "api", rate: { count: 10, perMs: 1_000 } });
    const played = await worker();
    const startMs = performance.now();
    await submit(1, 2, 3, 4, 5);

    for (let n = 0; n < 5; n += 1) await played.succeed(await played.job());

    assert.ok(performance.now() - startMs >= 390);
  });

  it("lets no job with its key start while an API asks for a rest", async () => {
    await operations.limitPut({ name: "api", key: "${input}", count: 1 });
    const played = await worker();
    const [, second = ""] = await submit("a", "a", "b");
    const jobs = [await played.job(), await played.job()];
    const [limited = assert.fail()] = jobs.filter(({ input }) => input === '"a"');
    await played.connection.outcomes([
      { jobId: limited.id, attempt: 1, kind: "snoozed", delayMs: 3_600_000, closesLimits: true },
    ]);
    await until(async () => (await operations.jobGet(second)).holds?.[0]?.kind === "rate_limited");

    await engine.skipTime(3_600_000);

    assert.deepEqual([(await played.job()).input], ['"a"']);
  });

  it("lets other keys go on below an outer limit while one API asks for a rest", async () => {
    await operations.limitPut({ name: "all", count: 100 });
    await operations.limitPut({ name: "api", key: "${input}", count: 1 });
    const played = await worker();
    await submit("a");
    const { id: jobId } = await played.job();
    await played.connection.outcomes([
      { jobId, attempt: 1, kind: "snoozed", delayMs: 3_600_000, closesLimits: true },
    ]);

    const [other = ""] = await submit("b");

    await until(async () => (await stateOf(other)) !== "queued");
    assert.equal(await stateOf(other), "running");
  });

  it("leaves jobs alone until the rate that they wait for lets one start", async () => {
    await operations.limitPut({ name: "api", rate: { count: 1, perMs: 86_400_000 } });
    const played = await worker();
    const [, second = ""] = await submit(1, 2);
    await played.job();
    await until(async () => (await stateOf(second)) === "waiting");
    const version = () => db.query(sql`select xmin::text from baton.job where id = ${second}`);
    const written = await version();

    await wakeWaitingJobs(db);

    assert.deepEqual(await version(), written);
  });

  it("refuses a job that needs more than a window of its rate has", async () => {
    const rate = { count: 10, perMs: 60_000, isWindowed: true };
    await operations.limitPut({ name: "cores", count: 64, rate, permits: "${input}" });

    await assert.rejects(submit(20), /permits must be a whole number from 1 to 10/);
  });

  it("shares a queue by weight, and lets a key that comes late begin at once", async () => {
    await operations.limitPut({
      name: "customers",
      key: "${input.who}",
      weight: "${input.weight}",
    });
    const many = (who: string, weight: number) =>
      Array.from({ length: 500 }, () => ({ who, weight }));
    await submit(...many("a", 1), ...many("b", 2), ...many("c", 4));
    const played = await worker(70);
    const next = async (wanted: number): Promise<readonly string[]> => {
      const keys: string[] = [];
      while (keys.length < wanted) {
        const jobs = [];
        while (jobs.length < 70) jobs.push(await played.job());
        await Promise.all(jobs.map((job) => played.succeed(job)));
        keys.push(...jobs.map(({ input }) => input.slice(8, 9)));
      }
      return keys;
    };

    const first = await next(350);
    await submit({ who: "d", weight: 1 });
    // The first 70 may have been leased before.
    const later = await next(140);

    const counts = Map.groupBy(first, (who) => who);
    const shares = ["a", "b", "c"].map((who) => (counts.get(who)?.length ?? 0) / 350);
    const expected = [1 / 7, 2 / 7, 4 / 7];
    assert.ok(
      shares.every((share, index) => Math.abs(share / (expected[index] ?? 0) - 1) <= 0.05),
      shares.join(),
    );
    assert.ok(later.includes("d"), later.join(""));
  });

  describe("that does not let jobs wait", () => {
    const shops = { name: "shops", key: "${input}", count: 2 } as const;

    it("refuses a job while as many with its key have not ended, whether they run or not", async () => {
      await operations.limitPut({ ...shops, whenFull: "refuse" });
      await submit("a", "a");

      await assert.rejects(submit("a"), {
        code: "job_limit_reached",
        message: /^The limit "shops" is reached for "a": unfinished jobs take 2 of 2\. /,
      });
      await submit("b");
      const played = await worker();
      await played.succeed(await played.job());
      await played.succeed(await played.job());

      await submit("a");
    });

    it("refuses a bulk whole, and answers a repeated call with the job that it has", async () => {
      await operations.limitPut({ ...shops, whenFull: "refuse" });
      const spec = { task: "t", input: '"a"', idempotencyKey: "once" };
      const [first] = await operations.submit([spec]);

      await assert.rejects(submit("a", "a"), { code: "bulk_rejected" });
      await submit("a");
      const [again] = await operations.submit([spec]);

      assert.deepEqual([again?.jobId, again?.isDuplicate], [first?.jobId, true]);
    });

    it("counts jobs that waited before it refused any", async () => {
      await operations.limitPut(shops);
      const [first = ""] = await submit("a", "a");
      await operations.limitPut({ ...shops, whenFull: "refuse" });
      const isCounted = sql`select from baton.limit_member where job_id = ${first}`;
      await until(async () => (await db.query(isCounted)).length > 0);

      await assert.rejects(submit("a"), { code: "job_limit_reached" });
    });

    it("cancels the new job, with the reason", async () => {
      await operations.limitPut({ ...shops, whenFull: "drop" });

      const ids = await submit("a", "a", "a");

      assert.deepEqual(await Promise.all(ids.map(stateOf)), ["queued", "queued", "cancelled"]);
      const { cancelReason } = await operations.jobGet(ids[2] ?? "");
      assert.match(cancelReason ?? "", /^The limit "shops" is reached for "a"/);
    });

    it("cancels the oldest job, and starts the new one when that has ended", async () => {
      await operations.limitPut({ ...shops, whenFull: "replace" });
      const played = await worker();
      // The order of ids made in one millisecond is random.
      const [first = "", second = ""] = (await submit("a", "a")).toSorted();
      await played.job();
      await played.job();

      const [third = ""] = await submit("a");
      const stop = await played.stop();
      await until(async () => (await stateOf(third)) === "waiting");
      await played.connection.outcomes([{ ...refOf(stop), kind: "cancelled", durationMs: 1 }]);

      assert.equal((await played.job()).id, third);
      assert.equal(stop.jobId, first);
      assert.deepEqual([await stateOf(first), await stateOf(second)], ["cancelled", "running"]);
    });

    it("needs a count", async () => {
      const limit = { name: "api", rate: { count: 1, perMs: 1_000 }, whenFull: "refuse" } as const;

      await assert.rejects(operations.limitPut(limit), /only for a limit with a count/);
    });
  });

  const bad: Readonly<Record<string, Partial<JobLimit>>> = {
    "no permits": { count: 0 },
    "half a permit": { count: 1.5 },
    "an empty key": { key: "" },
    "a key of an unknown name": { key: "${customer}" },
    "a key that is no template": { key: "${input." },
    "jobs that take more than there is": { permits: "2" },
    "a name with spaces": { name: "my limit" },
  };
  for (const [what, different] of Object.entries(bad)) {
    it(`is refused with ${what}`, async () => {
      await assert.rejects(operations.limitPut({ name: "limit", count: 1, ...different }), {
        code: "invalid_argument",
      });
    });
  }

  const manyLimits = (length: number) =>
    Array.from({ length }, (_, number) => ({ name: `limit${number}`, count: 1 }));

  it("is refused when the namespace has 1,000, also when a task brings it", async () => {
    await db.query(sql`
      insert into baton.job_limit (namespace_id, name, count, definition)
      select id, 'other' || number, 1, '{}' from baton.namespace, generate_series(1, 998) as number where name = ${namespace}`);
    await operations.quotaPut({ runningMax: 1 });
    await operations.limitPut({ name: "last", count: 1 });
    await operations.taskPut({ name: "t", limits: manyLimits(1) });
    const refusal = { code: "resource_exhausted", message: /1000 limits in a namespace/ };

    await assert.rejects(operations.limitPut({ name: "more", count: 1 }), refusal);
    await assert.rejects(operations.taskPut({ name: "t", limits: manyLimits(2) }), refusal);
    await operations.taskPut({ name: "t", limits: [{ name: "renamed", count: 2 }] });
  });

  it("is refused when a task brings too many, or two with one name", async () => {
    const twins = [...manyLimits(1), ...manyLimits(1)];

    await assert.rejects(
      operations.taskPut({ name: "t", limits: manyLimits(33) }),
      /at most 32 limits, got 33/,
    );
    await assert.rejects(operations.taskPut({ name: "t", limits: twins }), /names must differ/);
  });

  it("refuses a job that has too many limits", async () => {
    await operations.quotaPut({ runningMax: 1 });
    await operations.taskPut({ name: "t", limits: manyLimits(32) });
    await operations.limitPut({ name: "shops", key: "${input.shop}", count: 1 });

    await assert.rejects(submit({ shop: "a" }), /at most 32 limits, got 33/);
    await submit({});
  });

  it("refuses a job that needs more permits than there are, and one whose key is too long", async () => {
    await operations.limitPut({
      name: "cores",
      key: "${input.host}",
      count: 4,
      permits: "${input.cores}",
    });

    await assert.rejects(submit({ host: "a", cores: 5 }), /limit "cores": permits must be .* 4/);
    await assert.rejects(submit({ host: "a".repeat(300), cores: 1 }), /the key must be at most/);
    await submit({ host: "a", cores: 4 });
  });
});
