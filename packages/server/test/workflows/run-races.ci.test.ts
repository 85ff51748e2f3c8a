/** Runs when two things happen at once, or something goes wrong: none may be lost, stuck or started twice. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { DEFAULT_NAMESPACE } from "../../src/base/scope.ts";
import type { Database, Db } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { JobDelivery } from "../../src/engine/workers/dispatch/worker-session.ts";
import type { RunView } from "../../src/workflows/runs/domain/run-view.ts";
import { runFinish, runLock } from "../../src/workflows/runs/store/run.ts";
import { pauseRun } from "../../src/workflows/decisions/transactions/change-runs.ts";
import { anEngine, aPlayedWorker, type PlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aroundQueries } from "../around-queries.ts";
import { aDatabase } from "../database.ts";
import { untilLockWaits } from "../lock-waits.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { runEnd } from "./run-end.ts";
import { NO_PARTS } from "./no-parts.ts";

let database: Database;
let engine: StartedEngine;
let worker: PlayedWorker;

/** Larger than what the state of a run keeps. */
const LARGE = "x".repeat(2_000);
/** An output with which the database refuses the state of a run, as no decision of today does by itself. */
const BREAKING = "breaks the run";
const REFUSING = sql`
  alter table baton.run add constraint refuses check (state::text not like '%breaks the run%')`;
const BREAKABLE = {
  first: { task: "a" },
  pause: { wait: { forMs: 1 }, needs: "first" },
  last: { pass: "${first.output}", needs: "pause" },
};
const ONE_AT_A_TIME = { count: 1 };

describe("runs", () => {
  const cleanup = suiteCleanup();
  before(async () => {
    database = await aDatabase(cleanup);
    await database.query(REFUSING);
    engine = await anEngine(database, cleanup);
    worker = await aPlayedWorker(engine, { tasks: [{ name: "a" }, { name: "b" }] });
  });

  const start = async (steps: object, different: object = {}, input = "1"): Promise<string> => {
    const definition = { name: "x", steps, ...different };
    return (await engine.operations.runStart({ definition, input })).runId;
  };
  const over = (runId: string): Promise<RunView> => runEnd(engine.operations, runId);
  const fail = async (): Promise<void> => {
    const { id: jobId, attempt } = await worker.job();
    const error = { code: "Error", message: "no money" };
    await worker.connection.outcomes([{ jobId, attempt, kind: "failed", error, durationMs: 1 }]);
  };
  /** Holds a run, as another server does that decides about it. */
  const holding = async (runId: string, work: () => Promise<void>): Promise<void> =>
    database.transaction(async (tx) => {
      await runLock(tx, [runId]);
      await work();
    });

  it("are found by one operator while another one restarts them", async () => {
    const { operations } = engine;
    const runId = await start({ only: { wait: { signal: "go" } } });
    await operations.runCancel(runId, undefined);
    let restarting: Promise<void> | undefined;
    const restartAfterFirst =
      (on: Db): Db["query"] =>
      (statement, name) =>
        on.query<never>(statement, name).then(async (rows) => {
          await (restarting ??= operations.runRestart(runId, undefined));
          return rows;
        });
    const raced: Database = {
      ...database,
      transaction: (work) =>
        database.transaction((tx) => work(aroundQueries(tx, restartAfterFirst))),
    };

    const run = {
      db: raced,
      dependencies: NO_PARTS,
      namespaceId: DEFAULT_NAMESPACE.namespaceId,
      runId,
    };
    await pauseRun(run, {
      by: "ada",
      reason: undefined,
    });

    assert.equal((await operations.runGet(runId)).pause?.by, "ada");
  });

  it("keep the last output of a step that a loop repeats within one decision", async () => {
    const large = { pass: "${input}" };
    const loop = { loop: { items: [1, 2] }, steps: { large, size: { pass: "${large.output}" } } };
    const run = await over(await start({ loop }, {}, JSON.stringify(LARGE)));
    assert.deepEqual([run.state, run.error], ["succeeded", undefined]);
  });

  it("read a large output in the decision that keeps it, behind a workflow that is not there", async () => {
    const steps = {
      first: { task: "a" },
      gone: { workflow: "not-there", needs: "first", optional: true },
      last: { task: "b", input: "${first.output}", needs: "gone" },
    };
    const runId = await start(steps);
    await worker.succeed(await worker.job(), LARGE);
    const last = await worker.job();
    assert.equal(last.input, JSON.stringify(LARGE));
    await worker.succeed(last);
    await over(runId);
  });

  it("do not wait for a run that waits for them and is locked elsewhere", async () => {
    const { operations } = engine;
    const limit = { key: "locked", ...ONE_AT_A_TIME };
    const definition = { name: "x", steps: { only: { task: "a" } } };
    const first = await operations.runStart({ definition, input: "1", limit });
    const second = await operations.runStart({ definition, input: "2", limit });
    const job = await worker.job();
    await holding(second.runId, async () => {
      await worker.succeed(job);
      await over(first.runId);
    });
    const next = await worker.job();
    assert.equal(next.lane.task, "a");
    await worker.succeed(next);
    await over(second.runId);
  });

  it("start the next one of their limit when they cannot go on", async () => {
    const { operations } = engine;
    const limit = { key: "broken", ...ONE_AT_A_TIME };
    const definition = { name: "x", steps: BREAKABLE };
    const broken = await operations.runStart({ definition, input: "1", limit });
    const next = await operations.runStart({ definition, input: "1", limit });
    await worker.succeed(await worker.job(), BREAKING);
    assert.equal((await over(broken.runId)).error?.code, "owner_failed");
    await worker.succeed(await worker.job(), "small");
    assert.equal((await over(next.runId)).state, "succeeded");
  });

  it("can be retried when they could not go on: what ran then runs again", async () => {
    const branches = { each: [1, 2], task: "b" };
    const runId = await start({ branches, ...BREAKABLE });
    const jobs = [await worker.job(), await worker.job(), await worker.job()];
    const isFirst = ({ lane }: JobDelivery): boolean => lane.task === "a";
    for (const job of jobs.filter(isFirst)) await worker.succeed(job, BREAKING);
    await over(runId);
    for (const job of jobs.filter((one) => !isFirst(one))) await worker.succeed(job);
    await engine.operations.runRetry(runId);
    for (const _ of jobs) await worker.succeed(await worker.job(), "small");
    assert.equal((await over(runId)).state, "succeeded");
  });

  it("stop their children when they cannot go on", async () => {
    const { operations } = engine;
    await operations.workflowPut({ name: "patient", steps: { wait: { wait: { signal: "go" } } } });
    const runId = await start({ child: { workflow: "patient" }, ...BREAKABLE });
    await worker.succeed(await worker.job(), BREAKING);
    await over(runId);
    const { items } = await operations.runList({ filter: { parentId: runId } });
    assert.equal(items.length, 1);
    for (const { id } of items) assert.equal((await over(id)).state, "cancelled");
  });

  it("do nothing while they wait for their limit: not for a signal, and not when they are cancelled", async () => {
    const { operations } = engine;
    const limit = { key: "waiting", ...ONE_AT_A_TIME };
    const definition = {
      name: "x",
      steps: { only: { task: "a" }, go: { wait: { signal: "go" }, needs: "only" } },
      finally: { clean: { task: "b" } },
    };
    const first = await operations.runStart({ definition, input: "1", limit });
    const second = await operations.runStart({ definition, input: "1", limit });
    const third = await operations.runStart({ definition, input: "1", limit });
    const signal = { name: "go", payload: "null" };
    await operations.runSignal(second.runId, signal);
    await operations.runCancel(third.runId, "not needed");
    assert.equal((await over(third.runId)).error?.message, "not needed");
    const job = await worker.job();
    assert.deepEqual(worker.waiting, []);
    // The signal that came early is kept.
    await worker.succeed(job);
    await operations.runSignal(first.runId, signal);
    for (const task of ["b", "a", "b"]) {
      const next = await worker.job();
      assert.equal(next.lane.task, task);
      await worker.succeed(next);
    }
    assert.equal((await over(second.runId)).state, "succeeded");
  });

  it("start when they are resumed, if they were paused before", async () => {
    const { operations } = engine;
    const limit = { key: "paused", ...ONE_AT_A_TIME };
    const definition = { name: "x", steps: { only: { task: "a" } } };
    await operations.runStart({ definition, input: "1", limit });
    const { runId } = await operations.runStart({ definition, input: "2", limit });
    await operations.runPause(runId, "for the test");
    await worker.succeed(await worker.job());
    await until(async () => !(await operations.runGet(runId)).isWaiting);
    assert.deepEqual(worker.waiting, []);
    assert.equal((await operations.runGet(runId)).steps[0]?.state, "pending");
    await operations.runResume(runId);
    await worker.succeed(await worker.job());
    assert.equal((await over(runId)).state, "succeeded");
  });

  it("go on by hand only while their limit has room for them", async () => {
    const { operations } = engine;
    const limit = { key: "retried", ...ONE_AT_A_TIME };
    const definition = { name: "x", steps: { charge: { task: "a", maxAttempts: 1 } } };
    const failed = await operations.runStart({ definition, input: "1", limit });
    await fail();
    await over(failed.runId);
    const other = await operations.runStart({ definition, input: "1", limit });
    await assert.rejects(operations.runRetry(failed.runId), { code: "run_limit_reached" });
    await worker.succeed(await worker.job());
    await over(other.runId);
    await operations.runRetry(failed.runId);
    await worker.succeed(await worker.job());
    assert.equal((await over(failed.runId)).state, "succeeded");
  });

  describe("that restart with another input", () => {
    const steps = { pause: { wait: { signal: "go" } } };
    const limit = { key: "${input}", ...ONE_AT_A_TIME };
    const startFor = (input: string) => start(steps, { limit }, input);
    const hasStarted = async (runId: string): Promise<boolean> => {
      const [row] = await runLock(database, [runId]);
      return row?.state.isStarted === true;
    };

    it("take its limit key, and leave the old one to the next run", async () => {
      const [first, next] = [await startFor("10"), await startFor("10")];

      await engine.operations.runRestart(first, "11");

      assert.equal(await hasStarted(await startFor("11")), false);
      await until(() => hasStarted(next));
    });

    it("need room for the new key, and none for the old one", async () => {
      const ended = await startFor("20");
      await engine.operations.runCancel(ended, undefined);
      await over(ended);
      await Promise.all([startFor("20"), startFor("21")]);

      await assert.rejects(engine.operations.runRestart(ended, "21"), /limit key "x 21"/);
      await engine.operations.runRestart(ended, "22");
    });

    it("no longer wait for the old key", async () => {
      await startFor("30");
      const waiting = await startFor("30");

      await engine.operations.runRestart(waiting, "null");

      assert.equal(await hasStarted(waiting), true);
    });

    it("keep a limit that their call brought", async () => {
      const definition = { name: "x", steps, limit };
      const call = { definition, input: "40", limit: { key: "own", ...ONE_AT_A_TIME } };
      const { runId } = await engine.operations.runStart(call);

      await engine.operations.runRestart(runId, "41");

      assert.equal(await hasStarted((await engine.operations.runStart(call)).runId), false);
    });
  });

  it("can be retried at the moment at which they end", async () => {
    const runId = await start({ only: { task: "b" } });
    const job = await worker.job();
    let retried: Promise<void> | undefined;
    const outcome = "failed" as const;
    const end = { id: runId, state: "{}", outcome, output: undefined, error: undefined };
    await database.transaction(async (tx) => {
      await runFinish(tx, [end]);
      retried = engine.operations.runRetry(runId);
      await untilLockWaits(database);
    });
    await retried;
    await worker.succeed(job);
    await worker.succeed(await worker.job());
    assert.equal((await over(runId)).state, "succeeded");
  });

  it("have the whole of their time again after a restart", async () => {
    const runId = await start({ wait: { wait: { signal: "go" } } }, { timeoutMs: 60_000 });
    await engine.operations.runRestart(runId, undefined);
    const timers = await database.query(sql`select from baton.timer where run_id = ${runId}`);
    assert.equal(timers.length, 1);
    await engine.operations.runCancel(runId, undefined);
  });

  it("tell their parents of their end once, also when they are tried again by hand", async () => {
    const { operations } = engine;
    await operations.workflowPut({ name: "pays", steps: { pay: { task: "a", maxAttempts: 1 } } });
    const runId = await start({
      all: { workflow: "pays", each: [1, 2], parallelMax: 1, failuresMax: 1 },
      after: { task: "b", needs: "all" },
    });
    await fail();
    const second = await worker.job();
    const { items } = await operations.runList({ filter: { parentId: runId, states: ["failed"] } });
    const [failed] = items;
    assert(failed !== undefined);
    await operations.runRetry(failed.id);
    await worker.succeed(await worker.job());
    await over(failed.id);
    const timers = async () =>
      (await database.query(sql`select from baton.timer where run_id = ${runId}`)).length;
    await until(async () => (await timers()) === 0);
    assert.deepEqual(worker.waiting, []);
    await worker.succeed(second);
    const after = await worker.job();
    assert.equal(after.lane.task, "b");
    await worker.succeed(after);
    assert.equal((await over(runId)).state, "succeeded");
  });

  it("tell their parents of their last end, when they go on before these hear of the first", async () => {
    const { operations } = engine;
    await operations.workflowPut({ name: "pays", steps: { pay: { task: "a", maxAttempts: 1 } } });
    const runId = await start({ call: { workflow: "pays" } });
    const failing = await worker.job();
    const { items } = await operations.runList({ filter: { parentId: runId } });
    const [child] = items;
    assert(child !== undefined);
    await holding(runId, async () => {
      const error = { code: "Error", message: "no money" };
      const fence = { jobId: failing.id, attempt: failing.attempt };
      await worker.connection.outcomes([{ ...fence, kind: "failed", error, durationMs: 1 }]);
      await over(child.id);
      await operations.runRetry(child.id);
    });
    await worker.succeed(await worker.job(), "paid");
    assert.equal((await over(runId)).output, '"paid"');
  });

  it("settle the tick that starts them when they end at once", async () => {
    const { operations } = engine;
    await operations.workflowPut({ name: "instant", steps: { only: { pass: 1 } } });
    const job = { task: "workflow:instant", input: "1" };
    await operations.schedulePut({ name: "instant", rule: { cron: "0 0 1 1 *" }, job });
    const { jobId: runId } = await operations.scheduleRun("instant");
    await over(runId);
    assert.equal((await operations.scheduleGet("instant")).runningCount, 0);
  });
});
