/** Workflows with limits that start each other. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { RunView } from "../../src/workflows/runs/domain/run-view.ts";
import { anEngine, aPlayedWorker, type PlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { runEnd } from "./run-end.ts";

describe("runs that wait for each other", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let worker: PlayedWorker;

  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    worker = await aPlayedWorker(engine, { tasks: [{ name: "work" }] });
  });

  /** Workflows whose runs work, and then start one of another workflow and wait for it. */
  const defineAll = async (nexts: Readonly<Record<string, string>>, count = 1) => {
    const work = { task: "work" };
    for (const name of Object.keys(nexts)) {
      await engine.operations.workflowPut({ name, steps: { work } });
    }
    for (const [name, workflow] of Object.entries(nexts)) {
      const next = { if: "input.isFirst", workflow, input: { isFirst: false }, needs: "work" };
      await engine.operations.workflowPut({ name, limit: { count }, steps: { work, next } });
    }
  };

  const over = (runId: string): Promise<RunView> => runEnd(engine.operations, runId);

  /** Starts runs, and lets them all come to their second step at once. */
  const startAll = async (...workflows: readonly string[]): Promise<readonly string[]> => {
    const runIds: string[] = [];
    const jobs = [];
    for (const workflow of workflows) {
      const { runId } = await engine.operations.runStart({ workflow, input: '{"isFirst":true}' });
      runIds.push(runId);
      jobs.push(await worker.job());
    }
    await Promise.all(jobs.map((job) => worker.succeed(job)));
    return runIds;
  };

  it("fail one step with the reason, and all others go on", async () => {
    await defineAll({ ping: "pong", pong: "ping" });

    const runIds = await startAll("ping", "pong");
    await worker.succeed(await worker.job());
    const runs = await Promise.all(runIds.map(over));

    assert.deepEqual(runs.map(({ state }) => state).toSorted(), ["failed", "succeeded"]);
    const failed = runs.find(({ state }) => state === "failed");
    assert.equal(failed?.error?.code, "run_limit_reached");
  });

  it("are found in larger circles, and where a limit lets several run", async () => {
    await defineAll({ red: "green", green: "blue", blue: "red" }, 2);

    const runIds = await startAll("red", "red", "green", "green", "blue", "blue");
    // Where one failed, those that waited for it go on, one after another.
    for (let left = 5; left > 0; left -= 1) await worker.succeed(await worker.job());
    const runs = await Promise.all(runIds.map(over));

    const failed = runs.filter(({ state }) => state === "failed");
    assert.deepEqual(
      failed.map(({ error }) => error?.code),
      ["run_limit_reached"],
    );
  });

  it("are left alone while one of them can end", async () => {
    await defineAll({ left: "right", right: "left" }, 2);
    const { runId: free } = await engine.operations.runStart({
      workflow: "left",
      input: '{"isFirst":false}',
    });
    const job = await worker.job();

    const runIds = await startAll("left", "right", "right");
    const isWaiting = async (runId: string): Promise<boolean> => {
      const { steps } = await engine.operations.runGet(runId);
      const childId = steps.find(({ name }) => name === "next")?.childId;
      return childId !== undefined && (await engine.operations.runGet(childId)).isWaiting;
    };
    for (const runId of runIds) await until(() => isWaiting(runId));
    await worker.succeed(job);
    for (let left = 3; left > 0; left -= 1) await worker.succeed(await worker.job());

    const runs = await Promise.all([free, ...runIds].map(over));
    assert.deepEqual(new Set(runs.map(({ state }) => state)), new Set(["succeeded"]));
  });
});
