/** What is paused starts nothing new, and goes on when its pause ends: by a call, or by itself. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import { PAUSABLE_KINDS, type Pausable } from "../../src/engine/pauses/domain/pause.ts";
import { anEngine, aPlayedWorker, refOf } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("a pause", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: App;
  let other: App;
  let operations: Operations;
  let number = 0;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
    other = await anEngine(db, cleanup, { name: "other" });
  });

  /** A namespace of its own, with a worker at another server than the one that is called. */
  async function aNamespace() {
    number += 1;
    const namespace = `n${number}`;
    const worker = await aPlayedWorker(other, { namespace, tasks: [{ name: "t" }], queues: ["q"] });
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
    const submit = async (): Promise<string> => {
      const [job] = await operations.submit([{ task: "t", queue: "q", input: "1" }]);
      return job?.jobId ?? assert.fail("no job was submitted");
    };
    return { namespace, worker, submit };
  }
  const stateOf = async (id: string) => (await operations.jobGet(id)).state;

  for (const kind of ["queue", "task", "namespace", "worker"] as const) {
    it(`of a ${kind} keeps jobs from starting until it is resumed`, async () => {
      const { namespace, worker, submit } = await aNamespace();
      const names = { queue: "q", task: "t", namespace, worker: worker.instance };
      const target: Pausable = { kind, name: names[kind] };

      await operations.holdSet(target, { reason: "why" });
      // Servers hear of pauses of workers; those of lanes stand in the table.
      if (kind === "worker") {
        const hasHeard = async () => [...other.counting.workers.all()].some((one) => one.isPaused);
        await until(hasHeard);
      }
      const id = await submit();
      await until(async () => ((await operations.jobGet(id)).holds ?? []).length === 1);
      const held = await operations.jobGet(id);
      await operations.holdLift(target);

      assert.equal(held.state, "queued");
      assert.deepEqual(
        held.holds?.map((hold) => hold.kind),
        [kind === "worker" ? "workers_paused" : `${kind}_paused`],
      );
      assert.equal(refOf(await worker.job()).jobId, id);
    });
  }

  it("of a queue goes on while its task is paused, too", async () => {
    const { worker, submit } = await aNamespace();
    await operations.holdSet({ kind: "queue", name: "q" }, {});
    await operations.holdSet({ kind: "task", name: "t" }, {});
    const id = await submit();

    await operations.holdLift({ kind: "task", name: "t" });
    await until(async () => (await operations.jobGet(id)).holds?.length === 1);
    assert.equal(await stateOf(id), "queued");
    await operations.holdLift({ kind: "queue", name: "q" });

    assert.equal(refOf(await worker.job()).jobId, id);
  });

  it("holds queues and tasks that are new, too", async () => {
    const { namespace } = await aNamespace();
    await operations.holdSet({ kind: "namespace", name: namespace }, {});
    await operations.taskPut({ name: "new" });

    await operations.submit([{ task: "new", queue: "new", input: "1" }]);

    const lanes = await db.query(sql`
      select lane.queue, is_held from baton.lane
        join baton.namespace on namespace.id = namespace_id and namespace.name = ${namespace}
       where lane.queue = 'new'`);
    assert.deepEqual(lanes, [{ queue: "new", is_held: true }]);
  });

  it("ends by itself when its time is over", async () => {
    const { worker, submit } = await aNamespace();
    const end = new Date(Date.now() + 3_600_000);
    await operations.holdSet({ kind: "queue", name: "q" }, { until: end });
    const id = await submit();

    assert.equal(await stateOf(id), "queued");
    await engine.skipTime(3_600_000);

    assert.equal(refOf(await worker.job()).jobId, id);
    assert.deepEqual(await operations.holdList(), []);
  });

  it("of a workflow keeps its runs from starting steps, whether they are new or wait", async () => {
    await aNamespace();
    const steps = {
      wait: { wait: { signal: "go" } },
      after: { needs: "wait", end: { state: "succeeded" } },
    };
    await operations.workflowPut({ name: "w", steps });
    const start = async () => (await operations.runStart({ workflow: "w", input: "1" })).runId;
    const waiting = await start();

    await operations.holdSet({ kind: "workflow", name: "w" }, {});
    const fresh = await start();
    await operations.runSignal(waiting, { name: "go", payload: "1" });
    const held = [await operations.runGet(waiting), await operations.runGet(fresh)];
    await operations.holdLift({ kind: "workflow", name: "w" });
    await operations.runSignal(fresh, { name: "go", payload: "1" });

    assert.deepEqual(
      held.map(({ state }) => state),
      ["running", "running"],
    );
    for (const id of [waiting, fresh]) {
      await until(async () => (await operations.runGet(id)).state === "succeeded");
    }
  });

  it("is in one list, whatever is paused", async () => {
    const { namespace, worker } = await aNamespace();
    await operations.workflowPut({ name: "w", steps: { wait: { wait: { signal: "go" } } } });
    const { runId } = await operations.runStart({ workflow: "w", input: "1" });
    const rule = { cron: "0 0 1 1 *", startAt: "2090-01-01T00:00:00Z" };
    await operations.schedulePut({ name: "s", rule, job: { task: "t", input: "1" } });
    const names = {
      ...{ namespace, queue: "q", task: "t", workflow: "w", run: runId, schedule: "s" },
      ...{ worker: worker.instance, key: "customers=42" },
    };
    await operations.limitPut({ name: "customers", key: "${input}", count: 9 });

    for (const kind of PAUSABLE_KINDS) {
      await operations.holdSet({ kind, name: names[kind] }, { reason: `the ${kind}` });
    }
    const list = await operations.holdList();
    for (const { kind, name } of list) await operations.holdLift({ kind, name });

    assert.deepEqual(
      list.map(({ kind, name, by, reason }) => [kind, name, by, reason]),
      PAUSABLE_KINDS.toReversed().map((kind) => [
        kind,
        names[kind],
        LOCAL_ADMINISTRATOR.name,
        `the ${kind}`,
      ]),
    );
    assert.deepEqual(await operations.holdList(), []);
  });

  it("of a key of a limit keeps its jobs from starting, and no others", async () => {
    const { worker } = await aNamespace();
    await operations.limitPut({ name: "customers", key: "${input}", count: 9 });
    const submit = async (input: string) =>
      (await operations.submit([{ task: "t", queue: "q", input }]))[0]?.jobId ?? "";
    await operations.holdSet({ kind: "key", name: "customers=42" }, { reason: "unpaid" });
    const held = await submit("42");
    const free = await submit("7");

    const started = await worker.job();
    await until(async () => (await operations.jobGet(held)).state === "waiting");
    const { holds } = await operations.jobGet(held);
    const queue = await operations.queueExplain("q");
    await operations.holdLift({ kind: "key", name: "customers=42" });

    assert.equal(started.id, free);
    const message = `The key "customers=42" is paused by the administrator (unpaid). Resume it: baton resume key customers=42 --namespace n${number}`;
    assert.deepEqual(
      holds?.map((hold) => [hold.kind, hold.message]),
      [["key_paused", message.replace("the administrator", LOCAL_ADMINISTRATOR.name)]],
    );
    assert.ok(queue.holds.some(({ kind }) => kind === "key_paused"));
    assert.equal((await worker.job()).id, held);
  });

  it("of a key ends with its limit", async () => {
    await aNamespace();
    await operations.limitPut({ name: "customers", key: "${input}", count: 9 });
    await operations.holdSet({ kind: "key", name: "customers=42" }, {});

    await operations.limitDelete("customers");

    assert.deepEqual(await operations.holdList(), []);
  });

  it("is refused for what does not exist, and for a time that is over", async () => {
    await aNamespace();
    const codeOf = async (target: Pausable, end?: Date): Promise<unknown> =>
      operations.holdSet(target, { until: end }).then(
        () => "ok",
        (error: { code?: unknown }) => error.code,
      );

    assert.deepEqual(
      [
        await codeOf({ kind: "task", name: "typo" }),
        await codeOf({ kind: "workflow", name: "typo" }),
        await codeOf({ kind: "worker", name: "typo" }),
        await codeOf({ kind: "namespace", name: "typo" }),
        await codeOf({ kind: "key", name: "typo=1" }),
        await codeOf({ kind: "queue", name: "not a name" }),
        await codeOf({ kind: "queue", name: "q" }, new Date(0)),
      ],
      [
        "task_not_found",
        "workflow_not_found",
        "worker_not_found",
        "invalid_argument",
        "limit_not_found",
        "invalid_argument",
        "invalid_argument",
      ],
    );
    await assert.rejects(operations.holdLift({ kind: "queue", name: "q" }), { code: "not_paused" });
  });
});
