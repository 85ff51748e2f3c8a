/** Workflows on a real engine: steps are jobs of a worker that the test plays. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createHttpApp } from "../../src/api/http/http.ts";
import { AppError } from "../../src/base/errors.ts";
import { COMPATIBILITY_APIS } from "../../src/compat/apis.ts";
import type { RunView } from "../../src/workflows/runs/domain/run-view.ts";
import { anEngine, aPlayedWorker, type PlayedWorker, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { runEnd } from "./run-end.ts";

let engine: StartedEngine;
let worker: PlayedWorker;

describe("workflows", () => {
  const cleanup = suiteCleanup();
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    worker = await aPlayedWorker(engine, { tasks: [{ name: "a" }, { name: "b" }] });
  });

  const over = (runId: string): Promise<RunView> => runEnd(engine.operations, runId);

  it("runs steps one after another, and gives the output of the last one", async () => {
    const definition = {
      name: "order",
      steps: { first: { task: "a" }, second: { task: "b", input: "${first.output.id}" } },
    };
    const { version } = await engine.operations.workflowPut(definition);
    const { runId } = await engine.operations.runStart({ workflow: "order", input: "{}" });
    const first = await worker.job();
    assert.equal(first.lane.task, "a");
    await worker.succeed(first, { id: 7 });
    const second = await worker.job();
    assert.equal(second.input, "7");
    await worker.succeed(second, "done");
    const run = await over(runId);
    assert.equal(run.state, "succeeded");
    assert.equal(run.output, '"done"');
    assert.equal(run.workflowVersion, version);
    assert.deepEqual(
      run.steps.map(({ name, state, jobId }) => [name, state, jobId]),
      [
        ["first", "succeeded", first.id],
        ["second", "succeeded", second.id],
      ],
    );
  });

  it("says of a job which step of which run it is, and of a step how its job and its wait stand", async () => {
    const { operations } = engine;
    const steps = {
      work: { task: "a", each: "${input}", input: "${item}" },
      wait: { wait: { forMs: 60_000, signal: "go" }, needs: "work" },
    };
    const { runId } = await operations.runStart({ definition: { name: "x", steps }, input: "[1]" });
    const job = await worker.job();
    const { runId: ofRun, step } = await operations.jobGet(job.id);
    assert.deepEqual([ofRun, step], [runId, { name: "work", branch: 0 }]);
    await worker.succeed(job);
    const wait = async () =>
      (await operations.runGet(runId)).steps.find(({ name }) => name === "wait");
    await until(async () => (await wait())?.state === "running");
    assert.equal((await wait())?.signal, "go");
    assert((await wait())?.dueAt !== undefined);
    await operations.runCancel(runId, undefined);
    assert.equal((await wait())?.dueAt, undefined);
  });

  for (const version of [2 ** 31, 2 ** 53, -(2 ** 63), 1e308]) {
    it(`finds no version ${version}`, async () => {
      const { operations } = engine;
      await operations.workflowPut({ name: "single", steps: { a: { pass: 1 } } });

      for (const call of [
        () => operations.workflowGet("single", version),
        () => operations.workflowDelete("single", version),
        () => operations.runStart({ workflow: "single", version, input: "null" }),
      ]) {
        await assert.rejects(call, { code: "workflow_not_found" });
      }
    });
  }

  it("shows the steps of a workflow with what they need because they refer to it", async () => {
    const steps = { first: { task: "a" }, second: { task: "b", input: "${first.output}" } };
    await engine.operations.workflowPut({ name: "shown", steps });
    const shown = await engine.operations.workflowGet("shown");
    assert.deepEqual(
      shown.steps.map(({ name, needs, state }) => [name, needs, state]),
      [
        ["first", [], "pending"],
        ["second", ["first"], "pending"],
      ],
    );
  });

  it("runs another workflow as a step", async () => {
    await engine.operations.workflowPut({
      name: "child",
      steps: { only: { task: "a", input: "${input}" } },
    });
    const { runId } = await engine.operations.runStart({
      definition: { name: "parent", steps: { call: { workflow: "child", input: "${input.id}" } } },
      input: '{"id":3}',
    });
    const job = await worker.job();
    assert.equal(job.input, "3");
    await worker.succeed(job, { paid: true });
    assert.equal((await over(runId)).output, '{"paid":true}');
  });

  it("starts the workflow for failures with what failed", async () => {
    await engine.operations.workflowPut({
      name: "refund",
      steps: { refund: { task: "a", input: "${input.error.message}" } },
    });
    const steps = { charge: { task: "b", maxAttempts: 1 } };
    const definition = { name: "charging", steps, onFailure: "refund" };
    const { runId } = await engine.operations.runStart({ definition, input: "{}" });
    const job = await worker.job();
    const error = { code: "Error", message: "no money" };
    await worker.connection.outcomes([
      { jobId: job.id, attempt: job.attempt, kind: "failed", error, durationMs: 1 },
    ]);
    assert.equal((await over(runId)).state, "failed");
    const refund = await worker.job();
    assert.equal(refund.input, '"Step charge failed: no money"');
    await worker.succeed(refund);
  });

  it("waits for a time, and goes on when it has come", async () => {
    const steps = { pause: { wait: { forMs: 5 } }, after: { task: "a", needs: "pause" } };
    const { runId } = await engine.operations.runStart({
      definition: { name: "waiting", steps },
      input: "{}",
    });
    await worker.succeed(await worker.job());
    assert.equal((await over(runId)).state, "succeeded");
  });

  it("runs 100 branches at once, and ends with their outputs", async () => {
    const steps = { all: { task: "a", each: "${input}", input: "${item}" } };
    const input = JSON.stringify(Array.from({ length: 100 }, (_, index) => index));
    const definition = { name: "wide", steps };
    const { runId } = await engine.operations.runStart({ definition, input });
    for (let count = 0; count < 100; count += 1) {
      const job = await worker.job();
      await worker.succeed(job, Number(job.input) * 2);
    }
    const { output = "" } = await over(runId);
    assert.deepEqual(JSON.parse(output).slice(0, 3), [0, 2, 4]);
  });

  it("stops running steps of a cancelled run, runs the steps for the end, and can be retried", async () => {
    const definition = {
      name: "cancelled",
      steps: { long: { task: "a" } },
      finally: { unlock: { task: "b" } },
    };
    const { runId } = await engine.operations.runStart({ definition, input: "{}" });
    const long = await worker.job();
    await engine.operations.runCancel(runId, "not needed");
    const { jobId, attempt } = await worker.stop();
    assert.equal(jobId, long.id);
    await worker.connection.outcomes([{ jobId, attempt, kind: "cancelled", durationMs: 1 }]);
    await worker.succeed(await worker.job());
    assert.equal((await over(runId)).error?.message, "not needed");
    await engine.operations.runRetry(runId, [{ step: "*", answer: "again" }]);
    for (const task of ["a", "b"]) {
      const job = await worker.job();
      assert.equal(job.lane.task, task);
      await worker.succeed(job);
    }
    assert.equal((await over(runId)).state, "succeeded");
  });

  it("starts a run once for one idempotency key", async () => {
    const request = { definition: WAITING, input: "1", idempotencyKey: "once" };
    const first = await engine.operations.runStart(request);
    const second = await engine.operations.runStart(request);
    assert.deepEqual(second, { runId: first.runId, isDuplicate: true });
    await assert.rejects(engine.operations.runStart({ ...request, input: "2" }), {
      code: "idempotency_conflict",
    });
    await engine.operations.runCancel(first.runId, undefined);
  });

  it("starts many runs in one call, in order, and each once for its idempotency key", async () => {
    const { operations } = engine;
    const requests = ["a", "b", "c"].map((input) => ({
      definition: WAITING,
      input: JSON.stringify(input),
      idempotencyKey: `many ${input}`,
      ...(input === "c" && { limit: { key: "many", count: 1 } }),
    }));
    const [b] = await operations.runStartMany(requests.slice(1, 2));
    const started = await operations.runStartMany(requests);

    const runs = await Promise.all(started.map(({ runId }) => operations.runGet(runId)));
    assert.deepEqual(
      runs.map(({ input, state }) => [input, state]),
      [
        ['"a"', "running"],
        ['"b"', "running"],
        ['"c"', "running"],
      ],
    );
    assert.deepEqual(
      started.map(({ isDuplicate }) => isDuplicate),
      [false, true, false],
    );
    assert.equal(started[1]?.runId, b?.runId);
    for (const { runId } of started) await operations.runCancel(runId, undefined);
  });

  it("starts none of many runs when one is bad, and names each bad one", async () => {
    const { operations } = engine;
    const good = { definition: WAITING, input: "1", tags: ["none of these"] };
    const twin = { ...good, idempotencyKey: "twin" };
    await assert.rejects(
      operations.runStartMany([good, { workflow: "missing", input: "1" }, twin, twin]),
      {
        code: "bulk_rejected",
        message:
          "2 of 4 runs are invalid, so no run was accepted. First, at index 1: Workflow missing not found.",
      },
    );
    const unread = [{ index: 0, error: new AppError("invalid_argument", "not a run") }];
    await assert.rejects(operations.runStartMany([good, twin, twin], unread), {
      code: "bulk_rejected",
      message: /^2 of 4 runs are invalid.* at index 0: not a run$/,
    });
    const { items } = await operations.runList({ filter: { tag: "none of these" } });
    assert.deepEqual(items, []);
    await assert.rejects(operations.runStartMany([]), { code: "invalid_argument" });
  });

  it("lets runs beyond a limit wait, refuses or cancels them, or replaces the others", async () => {
    const { operations } = engine;
    const limit = { key: "customer 7", count: 1 };
    const request = { definition: WAITING, input: "1", limit };
    const first = await operations.runStart(request);
    const second = await operations.runStart(request);
    assert.equal((await operations.runGet(second.runId)).isWaiting, true);
    await assert.rejects(operations.runStart({ ...request, whenFull: "refuse" }), {
      code: "run_limit_reached",
    });
    const dropped = await operations.runStart({ ...request, whenFull: "drop" });
    assert.equal((await over(dropped.runId)).state, "cancelled");
    await operations.runSignal(first.runId, { name: "go", payload: "null" });
    await over(first.runId);
    await until(async () => !(await operations.runGet(second.runId)).isWaiting);
    const third = await operations.runStart({ ...request, whenFull: "replace" });
    assert.equal((await over(second.runId)).state, "cancelled");
    await until(async () => !(await operations.runGet(third.runId)).isWaiting);
    await operations.runSignal(third.runId, { name: "go", payload: "null" });
    assert.equal((await over(third.runId)).state, "succeeded");
  });

  it("holds runs to the limit of their workflow, however they are started", async () => {
    const { operations } = engine;
    const limit = { count: 1, key: "${input.customer}", whenFull: "refuse" };
    await operations.workflowPut({ ...WAITING, name: "limited", limit });
    const steps = { inner: { workflow: "limited", input: "${input}" } };
    const start = (customer: number) =>
      operations.runStart({ workflow: "limited", input: JSON.stringify({ customer }) });
    const first = await start(1);
    const other = await start(2);

    await assert.rejects(start(1), { code: "run_limit_reached" });
    const { runId: parentId } = await operations.runStart({
      definition: { name: "parent", steps },
      input: '{"customer":1}',
    });
    const childOf = async () => (await operations.runGet(parentId)).steps[0]?.childId ?? "";
    await until(async () => (await childOf()) !== "");
    const child = await childOf();
    assert.equal((await operations.runGet(child)).isWaiting, true);
    await operations.runSignal(first.runId, { name: "go", payload: "null" });
    await until(async () => !(await operations.runGet(child)).isWaiting);
    await operations.runSignal(child, { name: "go", payload: "null" });

    assert.equal((await over(parentId)).state, "succeeded");
    await operations.runCancel(other.runId, undefined);
  });

  it("fails a step whose run would wait for the runs that wait for it", async () => {
    const { operations } = engine;
    const limit = { count: 1 };
    const outer = { name: "outer", limit, steps: { inner: { workflow: "between" } } };
    const between = { name: "between", steps: { again: { workflow: "outer" } } };
    await operations.workflowPut({ name: "outer", steps: { first: { pass: 1 } } });
    await operations.workflowPut(between);
    await operations.workflowPut(outer);

    const { runId } = await operations.runStart({ workflow: "outer", input: "null" });

    const { state, steps } = await over(runId);
    const inner = await operations.runGet(steps[0]?.childId ?? "");
    assert.deepEqual([state, inner.steps[0]?.error?.code], ["failed", "run_limit_reached"]);
  });

  it("refuses a workflow whose limit makes no sense", async () => {
    for (const [limit, field] of [
      [{ count: 0 }, "limit.count"],
      [{ key: "${input.customer}" }, "limit.count"],
      [{ count: 1, key: "${customer}" }, "limit.key"],
      [{ count: 1, whenFull: "explode" }, "limit.whenFull"],
    ] as const) {
      await assert.rejects(
        engine.operations.workflowPut({ ...WAITING, name: "bad", limit }),
        (error: unknown) => JSON.stringify(error).includes(`"${field}"`),
      );
    }
  });

  it("shows a run to those who watch it, up to its end", async () => {
    const { operations } = engine;
    const { runId } = await operations.runStart({ definition: WAITING, input: "1" });
    const states: string[] = [];
    for await (const run of operations.watchRun(runId, new AbortController().signal)) {
      states.push(run.state);
      if (run.state !== "running") continue;
      await operations.runSignal(runId, { name: "go", payload: "null" });
    }
    assert.deepEqual(states, ["running", "succeeded"]);
  });

  it("begins a run anew with another input", async () => {
    const { operations } = engine;
    const steps = { say: { task: "a", input: "${input}" } };
    const { runId } = await operations.runStart({ definition: { name: "say", steps }, input: "1" });
    await worker.succeed(await worker.job());
    await over(runId);
    await operations.runRestart(runId, "2", { decisions: [{ step: "say", answer: "again" }] });
    const job = await worker.job();
    assert.equal(job.input, "2");
    await worker.succeed(job);
    assert.equal((await over(runId)).generation, 2);
  });

  it("revives the run of a dead job that is redriven", async () => {
    const { operations } = engine;
    const steps = { charge: { task: "a", maxAttempts: 1 } };
    const { runId } = await operations.runStart({ definition: { name: "x", steps }, input: "1" });
    const dead = await worker.job();
    const error = { code: "Error", message: "no money" };
    const fence = { jobId: dead.id, attempt: dead.attempt };
    await worker.connection.outcomes([{ ...fence, kind: "failed", error, durationMs: 1 }]);
    await over(runId);
    await operations.redrive(dead.id);
    await worker.succeed(await worker.job());
    assert.equal((await over(runId)).state, "succeeded");
  });

  it("refuses to run a step alone whose block has not run", async () => {
    const { operations } = engine;
    const steps = {
      first: { wait: { signal: "go" } },
      block: { needs: "first", steps: { inner: { pass: 1 } } },
    };
    const { runId } = await operations.runStart({ definition: { name: "x", steps }, input: "1" });
    await assert.rejects(operations.runRerun(runId, "inner", undefined), {
      code: "change_refused",
      message: "Step inner is in block, which has not run.",
    });
    await operations.runCancel(runId, undefined);
  });

  it("starts a run at each tick of a schedule, which waits for its end", async () => {
    const { operations } = engine;
    await operations.workflowPut({
      name: "close",
      steps: { book: { task: "a", input: "${input}" } },
    });
    await operations.schedulePut({
      name: "close",
      rule: { cron: "0 0 1 1 *" },
      job: { task: "workflow:close", input: '"${tick.nominalTime}"' },
    });
    const { jobId: runId } = await operations.scheduleRun("close");
    const job = await worker.job();
    assert.equal((await operations.scheduleGet("close")).runningCount, 1);
    await worker.succeed(job);
    assert.equal((await over(runId)).workflow, "close");
    const { runningCount, lastSuccessAt } = await operations.scheduleGet("close");
    assert.equal(runningCount, 0);
    assert.notEqual(lastSuccessAt, undefined);
    const { items } = await operations.tickList({ schedule: "close" });
    assert.deepEqual(
      items.map((tick) => [tick.jobId, tick.jobState]),
      [[runId, "succeeded"]],
    );
  });

  it("lets anyone who has its link approve a step, once", async () => {
    const { operations } = engine;
    const steps = { approve: { approval: {} } };
    const { runId } = await operations.runStart({ definition: { name: "x", steps }, input: "1" });
    const { url } = await operations.runApprovalLink(runId, "approve");
    const app = createHttpApp({
      compat: COMPATIBILITY_APIS,
      entrance: engine.entrance,
      version: "1",
    });
    const page = await app.inject(url);
    assert.match(page.body, /Approve this step\?/);
    const headers = { "content-type": "application/x-www-form-urlencoded" };
    const payload = "decision=approve&comment=fine";
    const answer = await app.inject({ method: "POST", url, headers, payload });
    assert.match(answer.body, /was approved/);
    const { output } = await over(runId);
    assert.equal(output, '{"isApproved":true,"comment":"fine"}');
    assert.match((await app.inject(url)).body, /This link does not work/);
    // Its run is asked once more, and so are the people.
    await operations.runRerun(runId, "approve", undefined);
    const again = await app.inject({ method: "POST", url, headers, payload });
    assert.match(again.body, /This approval link has already been used/);
    const { url: newUrl } = await operations.runApprovalLink(runId, "approve");
    const typo = { method: "POST", url: newUrl, headers, payload: "decision=aprove" } as const;
    assert.equal((await app.inject(typo)).statusCode, 400);
    await app.inject({ method: "POST", url: newUrl, headers, payload });
    assert.equal((await over(runId)).state, "succeeded");
    await app.close();
  });
});

const WAITING = { name: "waiting", steps: { wait: { wait: { signal: "go" } } } };
