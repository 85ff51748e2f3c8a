/**
 * Two servers and two workers run workflows while one process after the other is killed. Generated workflows must do what the
 * reference interpreter does, and generated functions must keep the bank's books right.
 * Beside them run the shapes with timers, limits and `onFailure`, which the generator does not make.
 *
 * BATON_TORTURE_RUNS  generated runs (default 80, or 300 at full size)
 */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { aClient, aSite } from "../a-site.ts";
import { aServer } from "../server-process.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { driveOrders } from "../../packages/torture/src/effects/order-runs.ts";
import { Failures } from "../../packages/torture/src/failures.ts";
import { JournalReader } from "../../packages/torture/src/journal.ts";
import { driveModelRuns } from "../../packages/torture/src/model-runs.ts";
import { runFaults } from "../../packages/torture/src/run-faults.ts";
import { TorturedRuns } from "../../packages/torture/src/tortured-runs.ts";
import { sized, TORTURE_SEED } from "../../packages/server/test/seed.ts";
import { readRunTables } from "./run-tables.ts";
import { aWorker } from "./worker-process.ts";

const RUNS = Number(process.env["BATON_TORTURE_RUNS"] ?? sized({ usual: 80, full: 300 }));
const RUNS_AT_ONCE = 40;
const SHAPES_PER_SECOND = 1.5;
const KILL_INTERVAL_MS = 3_000;
const LEASE_MS = 2_000;
/** A run that has not ended by then is stuck. */
const END_MS_MAX = 5 * 60_000 + RUNS * 2_500;
/** What a call gets when its server is killed or starts. */
const EXPECTED = new Set(["connection_failed", "deadline_exceeded", "unavailable"]);

test("workflows do what the reference does while their servers and workers are killed", async (t) => {
  const stage = aStage(t);
  const site = await aSite(stage);
  const servers = [site.server, await aServer(stage, site.url, { name: "second" })];
  const address = servers.map((server) => server.address).join(",");
  const client = aClient(stage, address);
  const journals = await mkdtemp(path.join(os.tmpdir(), "baton-workflows-"));
  stage.after(() => rm(journals, { recursive: true, force: true }));
  const workers = await Promise.all(
    servers.map((_, index) =>
      aWorker(stage, { address, name: `worker-${index}`, slots: 50, leaseMs: LEASE_MS, journals }),
    ),
  );
  await Promise.all(workers.map((worker) => worker.connected()));
  const shapes = new TorturedRuns({ client, tag: "shape", ratePerSecond: SHAPES_PER_SECOND });
  await shapes.start();
  stage.after(() => shapes.stop());

  const over = new AbortController();
  const failures = new Failures();
  let killCount = 0;
  const kill = async (): Promise<void> => {
    for (; !over.signal.aborted; killCount += 1) {
      await sleep(KILL_INTERVAL_MS);
      const [server, worker] = [servers[killCount % 2], workers[killCount % 2]];
      assert.ok(server !== undefined && worker !== undefined);
      const hasWorker = killCount % 3 === 2;
      await Promise.all([server.kill(), hasWorker && worker.end("SIGKILL")]);
      await server.start();
      if (!hasWorker) continue;
      worker.start();
      await worker.connected();
    }
  };
  const driving = {
    ...{ client, failures, directory: journals, seed: TORTURE_SEED, tag: "model" },
    concurrency: RUNS_AT_ONCE,
    hasMore: (number: number) => number < RUNS,
    signal: AbortSignal.timeout(END_MS_MAX),
  };
  const [[model, orders]] = await Promise.all([
    Promise.all([
      driveModelRuns(driving),
      // Their signals and cancels can come too late.
      driveOrders({
        ...driving,
        failures: new Failures(),
        concurrency: RUNS_AT_ONCE / 4,
        hasMore: (number) => number < RUNS / 4,
      }),
    ]).finally(() => over.abort()),
    kill(),
  ]);
  await shapes.stop();

  const failed = Object.fromEntries(failures.counts);
  t.diagnostic(
    `seed ${TORTURE_SEED}: ${killCount} servers killed, ${model.runCount} generated runs, ${model.roundCount} ends compared, ` +
      `${model.abandonedCount} runs abandoned, ${model.askedCount} stopped at questions, ${shapes.accepted.length} shapes; failed calls: ${JSON.stringify(failed)}`,
  );
  assert.deepEqual([...model.violations, ...orders.violations], []);
  assert.deepEqual(
    Object.keys(failed).filter((code) => !EXPECTED.has(code)),
    [],
  );
  const quiet = await until("all runs to end", END_MS_MAX, async () => {
    await shapes.finish();
    const tables = await readRunTables(site.database);
    return tables.live.length === 0 && tables.timerCount === 0 ? tables : undefined;
  }).catch(async (error: unknown) => {
    const { live, timerCount } = await readRunTables(site.database);
    throw new Error(`${timerCount} timers, and stuck: ${live.join("\n")}`, { cause: error });
  });
  const ids = quiet.runs.map(({ id }) => id);
  assert.equal(new Set(ids).size, ids.length, "a run has two ends");
  const journal = new JournalReader(journals);
  stage.after(() => journal.close());
  const runs = quiet.runs.filter(({ workflow }) => workflow.startsWith("torture-"));
  assert.deepEqual(runFaults({ ...quiet, runs }, shapes.accepted, journal.read()), []);
});
