import assert from "node:assert/strict";
import { before, beforeEach, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { pruneJobs } from "../../src/engine/prune-jobs.ts";
import type { JobDelivery } from "../../src/engine/workers/dispatch/worker-session.ts";
import type { JobSpec } from "../../src/engine/jobs/domain/job-spec.ts";
import type { JobLimit } from "../../src/engine/limits/domain/limit-view.ts";
import {
  anEngine,
  aPlayedWorker,
  refOf,
  type PlayedWorker,
  type StartedEngine,
} from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const ORDER = { name: "order", task: "t", key: "${input.key}", ordered: true };
const error = { code: "broken", message: "broken" };
const spec = (key: string, more: Partial<JobSpec> = {}) => ({
  task: "t",
  input: JSON.stringify({ key }),
  ...more,
});
const end = (
  played: PlayedWorker,
  job: JobDelivery,
  kind: "retry" | "failed" | "snoozed" | "lost",
) => played.connection.outcomes([{ ...refOf(job), kind, error, delayMs: 20, durationMs: 1 }]);

/** Lets so many jobs succeed. @returns their ids */
async function work(played: PlayedWorker, count: number) {
  const ids = [];
  while (ids.length < count) {
    const job = await played.job();
    ids.push(job.id);
    await played.succeed(job);
  }
  return ids;
}

describe("an ordered limit", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  let operations: Operations;
  let namespace = "n";
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
  });
  beforeEach(async () => {
    namespace += "n";
    await (await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace)).taskPut({ name: "t" });
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
  });

  const submit = async (...specs: JobSpec[]) =>
    (await operations.submit(specs)).map(({ jobId }) => jobId);
  const worker = (...limits: JobLimit[]) =>
    aPlayedWorker(engine, { namespace, tasks: [{ name: "t", limits }] });
  const holdOf = async (id: string) => (await operations.jobExplain(id)).holds[0];

  async function aBlockedKey(limit: JobLimit = ORDER) {
    await operations.limitPut(limit);
    const played = await worker();
    const [dead = "", ...later] = await submit(spec("a"), spec("a"), spec("a"));
    await end(played, await played.job(), "failed");
    return { played, dead, later };
  }

  for (const kind of ["retry", "snoozed", "lost"] as const) {
    it(`lets no job overtake one whose attempt has ended as ${kind}`, async () => {
      const played = await worker(ORDER);
      const ids = await submit(spec("a"), spec("a", { priority: 9 }));
      await end(played, await played.job(), kind);
      ids.push(...(await submit(spec("a"))), ...(await submit(spec("a", { idempotencyKey: "k" }))));

      assert.deepEqual(await work(played, 4), ids);
    });
  }

  it("names the dead job that blocks a key, runs other keys, and resumes with its redrive", async () => {
    const { played, dead, later } = await aBlockedKey();
    const others = await submit(spec("b"), spec("b"));
    assert.deepEqual(await work(played, 2), others);
    assert.partialDeepStrictEqual(await holdOf(later[1] ?? ""), {
      kind: "key_blocked",
      command: `baton dlq redrive ${dead} --namespace ${namespace}`,
    });
    assert.deepEqual((await operations.limitList())[0]?.keys, [
      { key: "a", inUse: 0, waitingCount: 2, blockedBy: dead },
    ]);
    assert.equal((await operations.queueExplain("default")).forecast?.kind, "unknown");
    assert.match(JSON.stringify(await operations.riskList()), new RegExp(`key_blocked.*${dead}`));

    await operations.redrive(dead);

    assert.deepEqual(await work(played, 3), [dead, ...later]);
  });

  const repairs: Record<string, (runId: string, dead: string) => Promise<unknown>> = {
    redrive: (_, dead) => operations.redrive(dead),
    retry: (runId) => operations.runRetry(runId),
    rerun: (runId) =>
      operations.runRerun(runId, "s", '{"key":"a","isFixed":true}', [
        { step: "*", answer: "never_happened" },
      ]),
    restart: (runId) =>
      operations.runRestart(runId, undefined, {
        decisions: [{ step: "*", answer: "never_happened" }],
      }),
  };
  for (const [name, repair] of Object.entries(repairs)) {
    it(`keeps the place of a graph's dead step through a ${name}`, async () => {
      const played = await worker(ORDER);
      await operations.workflowPut({ name: "w", steps: { s: { task: "t", input: { key: "a" } } } });
      const { runId } = await operations.runStart({ workflow: "w", input: "null" });
      const dead = await played.job();
      await end(played, dead, "failed");
      const [later] = await submit(spec("a"));

      await repair(runId, dead.id);

      assert.equal((await work(played, 2))[1], later);
    });
  }

  it("is free when a graph ignores its dead step, although the run goes on", async () => {
    const played = await worker(ORDER);
    const steps = {
      s: { task: "t", input: { key: "a" }, optional: true },
      rest: { wait: { signal: "go" } },
    };
    await operations.workflowPut({ name: "w", steps });
    await operations.runStart({ workflow: "w", input: "null" });
    const dead = await played.job();
    const later = await submit(spec("a"));
    await end(played, dead, "failed");
    assert.deepEqual(await work(played, 1), later);
  });

  it("lets a graph compensate before the jobs that its dead step blocks", async () => {
    const played = await worker(ORDER);
    const step = { task: "t", input: { key: "a" } };
    await operations.workflowPut({
      name: "w",
      steps: { debit: { ...step, compensate: step }, fee: { ...step, needs: ["debit"] } },
    });
    const { runId } = await operations.runStart({ workflow: "w", input: "null" });
    await work(played, 1);
    const [later = ""] = await submit(spec("a"));
    await end(played, await played.job(), "failed");
    await work(played, 1);
    assert.equal(
      (await holdOf(later))?.command,
      `baton runs retry ${runId} --repair-count 0 --namespace ${namespace}`,
    );
    await operations.runRetry(runId);
    assert.equal((await work(played, 3))[2], later);
  });

  it("keeps a blocker beyond retention, so that it can still run", async () => {
    const { played, dead, later } = await aBlockedKey();
    await db.query(
      sql`create table baton.job_dead_20200101 partition of baton.job_dead for values from ('2020-01-01Z') to ('2020-01-02Z')`,
    );
    await db.query(sql`update baton.job_dead set finished_at = '2020-01-01Z' where id = ${dead}`);
    await pruneJobs(db, { finishedDays: 1, deadDays: 1, isDeadDaysSet: true })["job_dead"]?.();
    await operations.redrive(dead);
    assert.deepEqual(await work(played, 3), [dead, ...later]);
  });

  it("takes a list as one key, and reports that", async () => {
    const { played } = await aBlockedKey();

    const ids = await submit({ task: "t", input: '{"key":["a","b"]}' });

    assert.deepEqual(await work(played, 1), ids);
    await until(async () =>
      (await operations.riskList()).some(({ kind }) => kind === "order_list_key"),
    );
  });

  it("says that a job waits for a member of its list", async () => {
    await aBlockedKey();
    await operations.limitPut({ ...ORDER, sharedAs: "members" });
    const [id = ""] = await submit({ task: "t", input: '{"key":["a","b"]}' });
    assert.match((await holdOf(id))?.message ?? "", /for "a" \(the key \["a","b"\] is a list/);
    await operations.limitDelete(ORDER.name);
  });

  it("names the quarantined app event that has the turn", async () => {
    const { dead, later } = await aBlockedKey();
    await db.query(sql`
      with gone as (delete from baton.job_dead where id = ${dead}),
      event as (
        insert into baton.app_event (uuid, namespace_id, subscriber_count, name, id, emitted_by, payload)
        values (gen_random_uuid(), 1, 1, 'paid', 'order 1', '', 'null') returning number, uuid)
      insert into baton.app_delivery (event_number, subscription_id, job_id, state, action)
      select number, uuid, ${dead}, 'quarantined', 'start' from event`);
    assert.equal(
      (await holdOf(later[0] ?? ""))?.command,
      `baton app-events retry paid 'order 1' --namespace ${namespace}`,
    );
  });

  it("keeps one order for the accounts of several tasks, fields and lists, also beside older code", async () => {
    const fields = { t: ["from", "to"], close: ["all"], book: ["from"] };
    const declare = (queue: string, sharedAs?: string) => {
      const tasks = Object.entries(fields).map(([task, names]) => ({
        name: task,
        limits: names.map((name) => ({ name, key: `\${input.${name}}`, ordered: true, sharedAs })),
      }));
      return aPlayedWorker(engine, { namespace, tasks, queues: [queue], slots: 1 });
    };
    const isWarned = async () =>
      (await operations.riskList()).some(({ subjects }) =>
        subjects.some(({ limit }) => limit === "book/from"),
      );
    await declare("other");
    assert.ok(await isWarned());
    await declare("other", "accounts");
    const jobs = Array.from({ length: 18 }, (_, n) => {
      const [task = "", from, to] = [Object.keys(fields)[n % 3], n % 5, n % 7];
      const input = JSON.stringify({ from, to, all: [from, to] });
      return {
        accounts: task === "book" ? [from] : [from, to],
        spec: { task, input, priority: n },
      };
    });
    const ids = await submit(...jobs.map((job) => job.spec));

    const ran = await work(await declare("default"), ids.length);

    for (let account = 0; account < 7; account += 1) {
      const own = ids.filter((_, n) => jobs[n]?.accounts.includes(account));
      assert.deepEqual(
        ran.filter((id) => own.includes(id)),
        own,
      );
    }
    assert.notDeepEqual(ran, ids);
    assert.ok(!(await isWarned()));
    await assert.rejects(operations.limitDelete("accounts (shared order)"), /last limit/);
    const restricted = await engine.entrance.enterAs(
      { ...LOCAL_ADMINISTRATOR, tasks: new Set(["own"]) },
      namespace,
    );
    await assert.rejects(
      restricted.taskPut({ name: "own", limits: [{ ...ORDER, sharedAs: "accounts" }] }),
      /cannot join/,
    );
    for (const { name, sharedAs } of await operations.limitList())
      if (sharedAs) await operations.limitDelete(name);
    assert.deepEqual(await operations.limitList(), []);
  });

  const releases = {
    "is skipped": (dead: string) => operations.jobSkip(dead),
    "is under a limit that now skips": () => operations.limitPut({ ...ORDER, whenDead: "skip" }),
    "is under a limit that has lost its order": () =>
      operations.limitPut({ ...ORDER, count: 1, ordered: false }),
    "has lost its limit": () => operations.limitDelete("order"),
    "is skipped after retention has deleted it": async (dead: string) => {
      await db.query(sql`delete from baton.job_dead where id = ${dead}`);
      await operations.jobSkip(dead);
    },
  };
  for (const [name, release] of Object.entries(releases)) {
    it(`goes on when the dead job ${name}`, async () => {
      const { played, dead, later } = await aBlockedKey();
      await release(dead);
      assert.deepEqual(await work(played, 2), later);
    });
  }

  for (const key of ["${input.renamed}", "eu-${input.key}"]) {
    it(`stays blocked when its key becomes ${key}`, async () => {
      const { played, dead, later } = await aBlockedKey();
      await operations.limitPut({ ...ORDER, key });
      later.push(...(await submit({ task: "t", input: '{"key":"a","renamed":"a"}' })));
      assert.equal((await holdOf(later[0] ?? ""))?.kind, "key_blocked");
      await operations.redrive(dead);
      assert.deepEqual(await work(played, 4), [dead, ...later]);
    });
  }

  it("puts a skipped job last when it is redriven", async () => {
    const { played, dead, later } = await aBlockedKey({ ...ORDER, whenDead: "skip" });
    await operations.redrive(dead);
    assert.deepEqual(await work(played, 3), [...later, dead]);
  });

  it("waits for a delayed job until it is cancelled", async () => {
    const played = await worker(ORDER);
    const [delayed = "", next = ""] = await submit(spec("a", { delayMs: 3_600_000 }), spec("a"));
    assert.match(
      (await holdOf(next))?.message ?? "",
      new RegExp(`${delayed} comes first. It is scheduled`),
    );
    await assert.rejects(operations.jobSkip(delayed), { code: "job_not_dead" });
    await operations.cancel(delayed, undefined);
    assert.deepEqual(await work(played, 1), [next]);
  });

  it("is blocked by a job that has expired while it waited", async () => {
    const played = await worker(ORDER);
    const [, expired = "", last = ""] = await submit(
      spec("a"),
      spec("a", { queueTimeoutMs: 1 }),
      spec("a"),
    );
    await work(played, 1);
    await until(async () => (await holdOf(last))?.kind === "key_blocked");
    await operations.redrive(expired);
    assert.deepEqual(await work(played, 2), [expired, last]);
  });

  it("keeps a started job first when a concurrent submit commits an earlier position", async () => {
    const played = await worker(ORDER);
    const ids = await submit(spec("a"));
    const started = await played.job();
    ids.push(...(await submit(spec("a"))));
    await db.query(sql`update baton.job_turn set position = 1 where job_id = ${ids[1] ?? ""}`);
    await end(played, started, "retry");
    assert.deepEqual(await work(played, 2), ids);
  });

  it("sorts the backlog when it is added, and outlasts a worker with older code", async () => {
    const ids = await submit(...[1, 2, 3].map((priority) => spec("a", { priority })));
    await aPlayedWorker(engine, {
      namespace,
      queues: ["other"],
      tasks: [{ name: "t", limits: [ORDER] }],
    });
    const older = await worker();
    await end(older, await older.job(), "retry");

    assert.deepEqual(await work(older, 3), ids);
    assert.match(JSON.stringify(await operations.riskList()), /order_undeclared.*t\/order/);
    await worker({ ...ORDER, count: 1, ordered: false });
    assert.doesNotMatch(JSON.stringify(await operations.riskList()), /order_undeclared/);
  });

  it("keeps the order of each of a job's keys under concurrent submits", async () => {
    const played = await worker(ORDER, { name: "tag", key: "${tags.x}", ordered: true });
    const bulks = await Promise.all(
      [2, 3, 4].map(async (step) => {
        const specs = Array.from({ length: 12 }, (_, n) =>
          spec(`k${n % step}`, { tags: [`x:${n % 5}`] }),
        );
        return { step, ids: await submit(...specs) };
      }),
    );
    const ran = await work(played, 36);
    for (const { step, ids } of bulks) {
      const places = ids.map((id) => ran.indexOf(id));
      assert.ok(
        places.every((place, n) => place > Math.max(places[n - step] ?? -1, places[n - 5] ?? -1)),
      );
    }
  });

  it("takes a relay's job only in order, and counts it once for a quota", async () => {
    await operations.limitPut(ORDER);
    await operations.quotaPut({ submitsPerSecond: 1 });
    for (const early of [{ waitedMs: 0 }, { isInOrder: false }])
      await assert.rejects(submit(spec("a", early)), { code: "order_required" });
    assert.equal((await submit(spec("a", { waitedMs: 0, isInOrder: true }))).length, 1);
  });

  it("refuses what would break the order", async () => {
    await operations.limitPut(ORDER);
    await assert.rejects(
      submit({ task: "t", input: "{}" }),
      /ordered by \$\{input.key\}, which this job lacks/,
    );
    await assert.rejects(
      submit(spec("a", { debounce: { key: "k", delayMs: 5 } })),
      /cannot be debounced/,
    );
    const refusal = await submit(spec("a"), { task: "t", input: "{}" }).catch(
      (thrown: unknown) => thrown,
    );
    assert.match(JSON.stringify(refusal), /"isOrdered":true/);
    await assert.rejects(operations.limitPut({ name: "order", count: 5 }), /is ordered/);
    await assert.rejects(worker({ ...ORDER, count: 2 }), /task "t".*Remove: count: 2/);
    await assert.rejects(worker({ ...ORDER, key: "account" }), /Write a template/);
    await assert.rejects(worker({ name: "l", count: 1, whenDead: "skip" }), /Add: ordered: true/);
  });
});
