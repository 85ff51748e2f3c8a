import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { aPlayedWorker, anEngine, type StartedEngine } from "../../test/an-engine.ts";
import { aDatabase } from "../../test/database.ts";
import { suiteCleanup } from "../../test/suite.ts";
import { until } from "../../test/until.ts";
import { CallTally } from "../api/call-tally.ts";
import type { Database } from "../db/db.ts";
import { ClusterFigures } from "./cluster-figures.ts";
import { collectMetrics } from "./collect-metrics.ts";
import { DatabaseMeasure } from "./database-measure.ts";
import { ProcessMeasure } from "./process-measure.ts";

/** What the scheduler had that Baton replaces: dashboards ask for these names. */
const CONDUCTOR_NAMES =
  "jobs_total job_duration_seconds jobs_active job_retries_total job_queue_size jobs_dlq_total workers_registered " +
  "workers_active workers_failed worker_heartbeats_total worker_job_capacity scheduling_attempts_total " +
  "scheduling_latency_seconds assignment_failures_total raft_applies_total raft_apply_latency_seconds raft_snapshots_total " +
  "raft_is_leader rpc_requests_total rpc_latency_seconds rpc_errors_total recovery_attempts_total recovery_successes_total " +
  "recovery_failures_total dlq_movements_total auth_attempts_total rate_limit_hits_total";

describe("the metrics of a server", () => {
  let db: Database;
  let engine: StartedEngine;
  const cleanup = suiteCleanup();
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
    await until(() => engine.counting.lease.isLeader);
  });

  it("tell what became of jobs, by task", async (t) => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "mail", maxAttempts: 2 }] });
    await engine.operations.submit([{ task: "mail", input: "1" }]);
    await worker.succeed(await worker.job());
    await engine.operations.submit([{ task: "mail", input: "2", retry: { baseMs: 0 } }]);
    for (const kind of ["retry", "failed"] as const) {
      const { id: jobId, attempt } = await worker.job();
      await worker.connection.outcomes([{ jobId, attempt, kind, durationMs: 20 }]);
    }

    const metrics = await read(t, db, engine);

    assert.deepEqual(
      ["submitted", "succeeded", "dead", "cancelled"].map((status) =>
        metrics.get(`baton_jobs_total{type="mail",status="${status}"}`),
      ),
      [2, 1, 1, 0],
    );
    assert.equal(metrics.get('baton_job_retries_total{type="mail"}'), 1);
    assert.equal(metrics.get("baton_dlq_movements_total"), 1);
    assert.deepEqual(
      [
        metrics.get("baton_scheduling_latency_seconds_count"),
        metrics.get('baton_scheduling_attempts_total{policy="least-loaded",result="assigned"}'),
      ],
      [3, 3],
    );
    assert.equal(metrics.get('baton_job_duration_seconds_count{type="mail",status="dead"}'), 2);
  });

  it("tell how often each background loop has run and failed", async (t) => {
    const failing = engine.counting.loops.measured("broken", () => Promise.reject(new Error("no")));
    await assert.rejects(failing);
    await until(() =>
      engine.counting.loops.figures().some((loop) => loop.name === "ticks" && loop.passCount > 0),
    );

    const metrics = await read(t, db, engine);

    assert.ok((metrics.get('baton_loop_seconds_total{loop="ticks"}') ?? 0) > 0);
    assert.equal(metrics.get('baton_loop_failures_total{loop="ticks"}'), 0);
    assert.equal(metrics.get('baton_loop_passes_total{loop="broken"}'), 1);
    assert.equal(metrics.get('baton_loop_failures_total{loop="broken"}'), 1);
  });

  it("tell what waits in each queue, and for how long", async (t) => {
    await engine.operations.taskPut({ name: "later" });
    await engine.operations.submit([{ task: "later", input: "1", queue: "night" }]);
    await engine.operations.queuePause("night", undefined);

    const metrics = await read(t, db, engine);

    const labels = 'namespace="default",queue="night"';
    assert.equal(metrics.get(`baton_queue_jobs{${labels},state="queued"}`), 1);
    assert.equal(metrics.get(`baton_queue_jobs{${labels},state="running"}`), 0);
    assert.equal(metrics.get(`baton_queue_is_paused{${labels}}`), 1);
    assert.equal(metrics.get('baton_pauses{kind="queue"}'), 1);
    assert.ok((metrics.get(`baton_queue_oldest_age_seconds{${labels}}`) ?? 0) > 0);
  });

  it("tell a queue whose waiting jobs are all paused from one that is stuck", async (t) => {
    const { operations } = engine;
    for (const name of ["paused", "open"]) await operations.taskPut({ name });
    await operations.submit([{ task: "paused", input: "1", queue: "shared" }]);
    await operations.holdSet({ kind: "task", name: "paused" }, {});
    const paused = await read(t, db, engine);
    await operations.submit([{ task: "open", input: "1", queue: "shared" }]);

    const open = await read(t, db, engine);

    const name = 'baton_queue_is_paused{namespace="default",queue="shared"}';
    assert.deepEqual([paused.get(name), open.get(name)], [1, 0]);
  });

  it("tell of outcomes that were refused", async (t) => {
    const worker = await aPlayedWorker(engine);
    const stranger = "01890000-0000-7000-8000-000000000000";
    await worker.succeed({ jobId: stranger, attempt: 1 });

    assert.equal((await read(t, db, engine)).get("baton_stale_writes_total"), 1);
  });

  it("have the names and states of the replaced scheduler on demand", async (t) => {
    const metrics = await read(t, db, engine, "conductor");

    const names = new Set(
      [...metrics.keys()].map((name) => name.replace(/(_bucket|_sum|_count)?(\{.*)?$/, "")),
    );
    assert.deepEqual(
      CONDUCTOR_NAMES.split(" ").filter((name) => !names.has(`conductor_${name}`)),
      [],
    );
    assert.ok(metrics.has('conductor_jobs_total{type="mail",status="completed"}'));
  });

  it("are read again a minute after a read that took long", async () => {
    let nowMs = 0;
    const figures = new ClusterFigures({
      reads: db,
      risks: engine.counting.risks,
      now: () => nowMs,
      onError: rethrow,
    });
    const slow = figures.read();
    nowMs = 10_000;
    await slow;
    nowMs += 60_000;

    await until(async () => (await figures.read())?.atMs === nowMs);
  });

  it("tell figures of the cluster on one server only", async (t) => {
    const second = await anEngine(db, t);

    const [first, other] = [await read(t, db, engine), await read(t, db, second)];

    assert.deepEqual(
      [first, other].map((metrics) => metrics.has("baton_job_queue_size")),
      [true, false],
    );
    assert.equal(first.get("baton_raft_is_leader"), 1);
    assert.equal(other.get("baton_raft_is_leader"), 0);
  });
});

function rethrow(error: unknown): never {
  throw error;
}

/** Scrapes once. @returns values by name and labels */
async function read(
  t: TestContext,
  db: Database,
  engine: StartedEngine,
  prefix = "baton",
): Promise<ReadonlyMap<string, number>> {
  const measure = new ProcessMeasure();
  t.after(() => measure.stop());
  const calls = new CallTally();
  calls.count("GET /", "404", 1);
  const now = (): number => performance.now();
  const text = await collectMetrics({
    prefixes: [prefix],
    sources: {
      ...engine.counting,
      schedulingPolicy: "least-loaded",
      calls,
      databases: { engine: new DatabaseMeasure() },
      process: measure,
      certificate: undefined,
      version: "0.0.0",
    },
    cluster: new ClusterFigures({ reads: db, risks: engine.counting.risks, now, onError: rethrow }),
    now,
  });
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(
    lines.map((line) => {
      const end = line.lastIndexOf(" ");
      return [line.slice(0, end), Number(line.slice(end + 1))];
    }),
  );
}
