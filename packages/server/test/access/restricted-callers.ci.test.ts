import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createHttpApp } from "../../src/api/http/http.ts";
import type { Caller, Permission } from "../../src/base/scope.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { entranceTo } from "../fake-operations.ts";
import { suiteCleanup } from "../suite.ts";

const YEARLY = { cron: "0 0 1 1 *" };
const PLANNER: readonly Permission[] = ["schedules:read", "schedules:change", "tasks:read"];

describe("a restricted caller", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
  });

  const enter = async (permissions: readonly Permission[]) =>
    engine.entrance.enterAs({ name: "ann", permissions: new Set(permissions) });
  const httpAs = async (caller: Caller) => {
    const entrance = entranceTo(await engine.entrance.enterAs(caller));
    const app = createHttpApp({ entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
    return app;
  };

  it("shares no cached list with callers of other tasks, in either order", async () => {
    const tasks = [{ name: "echo" }, { name: "refund" }];
    const worker = await aPlayedWorker(engine, { tasks });
    await engine.operations.submit(
      tasks.map(({ name }) => ({ task: name, input: "1", maxAttempts: 1 })),
    );
    for (const job of [await worker.job(), await worker.job()]) {
      const error = { code: "no", message: "no" };
      await worker.connection.outcomes([{ ...refOf(job), kind: "failed", error, durationMs: 1 }]);
    }
    const admin = await httpAs({ name: "admin", permissions: "all" });
    const limited = await httpAs({ name: "e", permissions: "all", tasks: new Set(["echo"]) });

    for (const path of ["jobs?state=dead&", "jobs/errors?"]) {
      for (const [index, order] of [
        [admin, limited],
        [limited, admin],
      ].entries()) {
        for (const app of order) {
          const url = `/api/v1/${path}limit=${10 + index}`;
          const { body } = await app.inject({ url, headers: { "cache-control": "max-age=60" } });

          assert.deepEqual(
            [body.includes("echo"), body.includes("refund")],
            [true, app === admin],
            url,
          );
        }
      }
    }
  });

  it("reads definitions whole without payloads:read, whatever their steps are called", async () => {
    const steps = { result: { task: "t", input: { a: 1 } }, output: { task: "t" } };
    await engine.operations.workflowPut({ name: "named", steps });

    const seen = await (await enter(["workflows:read"])).workflowGet("named");

    assert.deepEqual(seen.definition, (await engine.operations.workflowGet("named")).definition);
  });

  it("keeps the input of a schedule that it edits without seeing it", async () => {
    const job = { task: "report", input: '{"card":"4111"}' };
    await engine.operations.schedulePut({ name: "kept", rule: YEARLY, job });
    const app = await httpAs({ name: "planner", permissions: new Set(PLANNER) });
    const url = "/api/v1/schedules/kept";
    const inputAfter = async (sent: object): Promise<string> => {
      const saved = await app.inject({ method: "PUT", url, payload: { rule: YEARLY, job: sent } });
      assert.equal(saved.statusCode, 200, saved.body);
      assert.doesNotMatch(saved.body, /4111/);
      return (await engine.operations.scheduleGet("kept")).target.job.input;
    };

    assert.equal(await inputAfter({ task: "report", input: null }), job.input);
    assert.equal(await inputAfter({ task: "report" }), job.input);
    assert.equal(await inputAfter({ task: "another" }), "null");
    assert.equal(await inputAfter({ task: "another", input: 1 }), "1");
  });

  it("reaches the system queue through no task's default", async () => {
    await engine.operations.taskPut({ name: "script", queue: "system" });
    const caller = await enter([...PLANNER, "jobs:submit"]);
    const job = { task: "script", input: "null" };

    await assert.rejects(caller.submit([job]), { code: "permission_denied" });
    await assert.rejects(caller.schedulePut({ name: "s", rule: YEARLY, job }), {
      code: "permission_denied",
    });
    await caller.submit([{ ...job, queue: "own" }]);
  });

  it("continues no run by a redrive when it is restricted to tasks", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "step" }] });
    const definition = { name: "w", steps: { a: { task: "step", maxAttempts: 1 } } };
    await engine.operations.runStart({ definition, input: "null" });
    const job = await worker.job();
    await worker.connection.outcomes([{ ...refOf(job), kind: "failed", durationMs: 1 }]);
    const caller = { name: "s", permissions: "all", tasks: new Set(["step"]) } as const;

    await assert.rejects((await engine.entrance.enterAs(caller)).redrive(job.id), {
      code: "permission_denied",
    });
    await (await enter(["jobs:redrive"])).redrive(job.id);
  });

  it("starts through a schedule nothing that it could not start directly", async () => {
    await engine.operations.workflowPut({ name: "pay", steps: { a: { task: "t" } } });
    const planner = await enter(PLANNER);
    const range = { from: new Date("2020-01-01"), to: new Date("2020-01-02"), isConfirmed: true };

    for (const target of [{ task: "workflow:pay" }, { task: "script", queue: "system" }]) {
      const schedule = { name: "pay", rule: YEARLY, job: { ...target, input: "null" } };
      await engine.operations.schedulePut(schedule);

      for (const call of [
        () => planner.schedulePut(schedule),
        () =>
          planner.scheduleApply({
            source: "s",
            version: "1",
            schedules: [schedule],
            isPruning: false,
          }),
        () => planner.scheduleRun("pay"),
        () => planner.scheduleBackfill("pay", range),
      ]) {
        await assert.rejects(call, {
          code: "permission_denied",
          details: { permission: "runs:start" },
        });
      }
      await (await enter([...PLANNER, "runs:start", "runs:change"])).scheduleRun("pay");
    }
  });
});
