/** Equivalents for flows and functions. */
import assert from "node:assert/strict";

import { durable, task } from "@baton/sdk";

import { fail, type Case, type Scene } from "./a-scene.ts";

const byId = { key: "${payload.id}", runKey: "${input.id}" };

/** Starts a worker with a function that waits for the signal "go", and returns its payload. */
async function aWaitingFunction(s: Scene, options: object) {
  const waiting = durable({
    name: "waiting",
    ...options,
    run: (_: { id: number }, ctx) => ctx.waitFor("go"),
  });
  await s.worker({ workflows: [waiting] });
  return (id: number, more = {}) => s.client.runs.start(waiting, { id }, more);
}

const GO = { name: "go", payload: "went" };

export const FUNCTION_CASES = {
  async "ctx.call"(s) {
    await s.serve((n) => 2 * Number(n ?? fail()), { maxAttempts: 1 });
    const parent = durable({
      name: "parent",
      run: (inputs: unknown[], ctx) =>
        Promise.all(inputs.map((n, index) => ctx.call(`child ${index}`, "work", n))),
    });
    await s.worker({ workflows: [parent] });
    assert.deepEqual(await (await s.client.runs.start(parent, [1, 2])).result(), [2, 4]);
    await assert.rejects((await s.client.runs.start(parent, [1, null])).result(), /no good/);
  },
  async "Promise.allSettled"(s) {
    await s.serve((n) => n ?? fail(), { maxAttempts: 1 });
    const parent = durable({
      name: "parent",
      async run(_: null, ctx) {
        const calls = [ctx.call("good", "work", 1), ctx.call("bad", "work", null)];
        return (await Promise.allSettled(calls)).map(({ status }) => status);
      },
    });
    await s.worker({ workflows: [parent] });
    const run = await s.client.runs.start(parent, null);
    assert.deepEqual(await run.result(), ["fulfilled", "rejected"]);
  },
  async catch(s) {
    await s.serve((n, ctx) => (n === null ? fail() : s.hold(n, ctx)), { maxAttempts: 1 });
    const parent = durable({
      name: "parent",
      async run(_: null, ctx) {
        try {
          await Promise.all([ctx.call("slow", "work", 1), ctx.call("bad", "work", null)]);
        } catch {
          await ctx.step("continue", () => s.started.push("parent"));
        }
      },
    });
    await s.worker({ workflows: [parent] });
    const run = await s.client.runs.start(parent, null);
    await s.until("the parent", () => s.started.includes("parent"));
    assert.equal((await run.get()).state, "running");
    s.release();
    await run.result();
    assert.equal((await s.client.countJobs({ task: "work" })).counts.succeeded, 1);
  },
  async "ctx.step"(s) {
    const steps = durable({
      name: "steps",
      async run(_: null, ctx) {
        const first = await ctx.step("first", () => s.started.push("first"));
        const options = { maxAttempts: 5, retry: { baseMs: 1 } };
        const flaky = ({ attempt }: { attempt: number }) => (attempt < 5 ? fail() : attempt);
        return [first, await ctx.step("second", flaky, options)];
      },
    });
    await s.worker({ workflows: [steps] });
    assert.deepEqual(await (await s.client.runs.start(steps, null)).result(), [1, 5]);
    assert.deepEqual(s.started, ["first"]);
  },
  async "ctx.sleep"(s) {
    const sleeper = durable({
      name: "sleeper",
      async run(untilMs: number, ctx) {
        await ctx.sleep("until", new Date(untilMs));
        await ctx.sleep("for", "300ms");
        return ctx.step("time", () => Date.now());
      },
    });
    await s.worker({ workflows: [sleeper] });
    const untilMs = Date.now() + 500;
    assert.ok((await (await s.client.runs.start(sleeper, untilMs)).result()) >= untilMs + 300);
  },
  async "ctx.race"(s) {
    const racing = durable({
      name: "racing",
      run: async (_: null, ctx) =>
        (await ctx.race("first", { slow: ctx.sleep("slow", "1h"), fast: ctx.sleep("fast", 1) }))
          .winner,
    });
    await s.worker({ workflows: [racing] });
    assert.equal(await (await s.client.runs.start(racing, null)).result(), "fast");
  },
  async filter(s) {
    await s.serve(undefined, { on: [{ event: "placed", filter: "payload.total > 0" }, "moved"] });
    assert.equal((await s.client.emit("placed", { total: 0 })).subscriberCount, 0);
    await s.client.emit("placed", { total: 1 });
    await s.client.emit("moved", { total: 0 });
    await s.until("two jobs", () => s.started.length === 2);
  },
  async "idempotencyKey in on"(s) {
    await s.serve(undefined, { on: { event: "placed", idempotencyKey: "mail-${payload.id}" } });
    await s.client.emit("placed", { id: 1 });
    assert.equal((await s.client.emit("placed", { id: 1 })).quarantinedCount, 0);
    assert.equal((await s.client.emit("placed", { id: 1, more: 1 })).quarantinedCount, 1);
    assert.equal((await s.client.listJobs({})).jobs.length, 1);
  },
  async "debounce in on"(s) {
    const debounce = { key: "${payload.id}", delay: "1h", maxDelay: "2h" };
    await s.serve(undefined, { on: { event: "edited", debounce } });
    for (const edit of [1, 2]) await s.client.emit("edited", { id: "page", edit });
    const { jobs } = await s.client.listJobs({}, { includePayloads: true });
    assert.deepEqual(
      jobs.map(({ input, state }) => [input, state]),
      [[{ id: "page", edit: 2 }, "scheduled"]],
    );
  },
  async signalOn(s) {
    const start = await aWaitingFunction(s, { signalOn: { event: "paid", signal: "go", ...byId } });
    const run = await start(1, { delay: "300ms" });
    for (const id of [2, 1]) await s.client.emit("paid", { id });
    assert.deepEqual(await run.result(), { id: 1 });
  },
  async "runs.signal"(s) {
    const run = await (await aWaitingFunction(s, {}))(1);
    await s.client.runs.signal(run.id, GO);
    assert.equal(await run.result(), "went");
  },
  async cancelOn(s) {
    const start = await aWaitingFunction(s, { cancelOn: { event: "withdrawn", ...byId } });
    const [cancelled, other] = [await start(1), await start(2)];
    await s.client.emit("withdrawn", { id: 1 });
    assert.equal((await s.client.runs.wait(cancelled.id)).state, "cancelled");
    await s.client.runs.signal(other.id, GO);
    assert.equal(await other.result(), "went");
  },
  async 'whenFull: "drop"'(s) {
    const limit = { count: 1, key: "${input.id}", whenFull: "drop" };
    const start = await aWaitingFunction(s, { limit });
    const [first, second] = [await start(1), await start(1)];
    assert.equal((await s.client.runs.wait(second.id)).state, "cancelled");
    await s.client.runs.signal(first.id, GO);
    assert.equal(await first.result(), "went");
  },
  async 'whenFull: "replace"'(s) {
    const limit = { count: 1, key: "${input.id}", whenFull: "replace" };
    const start = await aWaitingFunction(s, { limit });
    const [first, second] = [await start(1), await start(1)];
    assert.equal((await s.client.runs.wait(first.id)).state, "cancelled");
    await s.client.runs.signal(second.id, GO);
    assert.equal(await second.result(), "went");
  },
  async "limit of a step"(s) {
    let [active, activeMax] = [0, 0];
    const count = async () => {
      activeMax = Math.max(activeMax, (active += 1));
      await s.server.pool.query("select pg_sleep(0.1)");
      active -= 1;
    };
    const limited = durable({
      name: "limited",
      run: (key: string, ctx) => ctx.step("one", count, { limit: { name: "api", key, count: 1 } }),
    });
    await s.worker({ workflows: [limited] });
    for (const run of await s.client.runs.startMany(limited, ["a", "a", "a"])) await run.result();
    assert.equal(activeMax, 1);
  },
  async "timeout of a function"(s) {
    const run = await (await aWaitingFunction(s, { timeout: "300ms" }))(1);
    assert.equal((await s.client.runs.wait(run.id)).state, "failed");
  },
  async "onFailure of a function"(s) {
    const report = durable({
      name: "report",
      run: ({ input }: { input: unknown }, ctx) => ctx.step("note", () => s.started.push(input)),
    });
    const failing = durable({ name: "failing", onFailure: "report", run: () => fail() });
    await s.worker({ workflows: [report, failing] });
    await s.client.runs.start(failing, 7);
    await s.until("the report", () => s.started.length > 0);
    assert.deepEqual(s.started, [7]);
  },
  async "runs.changeMany"(s) {
    const run = await (await aWaitingFunction(s, {}))(1);
    await s.client.runs.changeMany("cancel", { workflow: "waiting" });
    assert.equal((await s.client.runs.wait(run.id)).state, "cancelled");
  },
  async "runs.retry"(s) {
    const once = task({
      name: "work",
      maxAttempts: 1,
      run: () => (s.started.push("second") === 2 ? fail() : "repaired"),
    });
    const steps = durable({
      name: "steps",
      async run(_: null, ctx) {
        await ctx.step("first", () => s.started.push("first"));
        return ctx.call("second", once, null);
      },
    });
    await s.worker({ tasks: [once], workflows: [steps] });
    const run = await s.client.runs.start(steps, null);
    await s.client.runs.wait(run.id);
    await s.client.runs.retry(run.id);
    assert.equal((await s.client.runs.wait(run.id)).state, "succeeded");
    assert.deepEqual(s.started, ["first", "second", "second"]);
  },
  async 'holds.pause("workflow"'(s) {
    const start = await aWaitingFunction(s, {});
    await s.client.holds.pause("workflow", "waiting");
    const run = await start(1);
    await s.client.runs.signal(run.id, GO);
    await assert.rejects(run.result({ timeout: "500ms" }), { code: "deadline_exceeded" });
    await s.client.holds.resume("workflow", "waiting");
    assert.equal(await run.result(), "went");
  },
} satisfies Record<string, Case>;
