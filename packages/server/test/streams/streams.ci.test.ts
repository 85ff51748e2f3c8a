import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { secret, durable, Fatal, stream, task, type StepContext } from "@baton/sdk";
import { z } from "zod";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { validChunks, valuesOf } from "./events.ts";
import { spell } from "./isolated-task.ts";

const retry = { baseMs: 1 };

describe("streams", () => {
  const baton = new TestedBaton({ BATON_SECRETS_KEY: "7".repeat(64) });
  const api = () => `http://127.0.0.1:${baton.server.httpPort}/api/v1`;

  it("reach a reader that comes first, and resume as server-sent events", async () => {
    const count = task({
      name: "count",
      run: (_: null, ctx) => ctx.stream("out").pipe([1, "a\n\0"]),
    });
    await baton.client.tasks.put(count);
    const job = await baton.client.enqueue(count, null);
    const url = `${api()}/jobs/${job.id}/streams`;
    const early = await fetch(`${url}/out`);
    await baton.worker({ tasks: [count] });

    const whole = await early.text();
    const resumed = await fetch(`${url}/out?after=0`, { headers: { "last-event-id": "1" } });

    const chunk = { kind: "chunk", position: 2, source: job.id, value: "a\n\0" };
    const rest = `event: chunk\nid: 2\ndata: ${JSON.stringify(chunk)}\n\nevent: end\ndata: {"kind":"end","state":"succeeded"}\n\n`;
    assert.ok(whole.endsWith(`"value":1}\n\n${rest}`), whole);
    assert.equal((await resumed.text()).replace(/^retry.*\n\n/, ""), rest);
    const items = [{ name: "out", position: 2, bytes: 12 }];
    assert.deepEqual(await (await fetch(url)).json(), { items });
    assert.deepEqual(await baton.client.streams.list({ jobId: job.id }), items);
    assert.equal((await fetch(`${url}/out?after=3`)).status, 400);
    assert.equal((await fetch(`${url.replace("jobs", "runs")}/out`)).status, 404);
  });

  it("lose the chunks of a job whose retry or redrive writes nothing", async () => {
    const flaky = task({
      ...{ name: "flaky", retry },
      run: async (isFatal: boolean, ctx) => {
        if (ctx.job.attempt > 1) return;
        await ctx.stream("out").write("first");
        throw isFatal ? new Fatal("no") : new Error("no");
      },
    });
    await baton.worker({ tasks: [flaky] });
    const retried = await baton.client.enqueue(flaky, false);
    const dead = await baton.client.enqueue(flaky, true);

    assert.deepEqual(await valuesOf(retried.stream("out")), []);
    assert.deepEqual(await valuesOf(dead.stream("out")), ["first"]);
    await baton.client.redrive(dead.id);
    assert.deepEqual(await valuesOf(dead.stream("out")), []);
  });

  it("keep iterations and items of a graph apart, and void them in a rerun", async () => {
    let isSilent = false;
    const say = task({
      name: "say",
      run: async (_: unknown, ctx) => isSilent || ctx.stream("out").write(1),
    });
    await baton.worker({ tasks: [say] });
    await baton.client.workflows.put({
      name: "graph",
      steps: {
        items: { task: "say", each: "${input}" },
        again: { needs: "items", loop: { items: "${input}" }, steps: { turn: { task: "say" } } },
      },
    });
    const run = await baton.client.runs.start("graph", [1, 2]);
    const sources = async () =>
      validChunks(await Array.fromAsync(run.stream("out")))
        .map(({ source }) => source)
        .sort();

    assert.deepEqual(await sources(), ["items[0]", "items[1]", "turn[0]", "turn[1]"]);
    isSilent = true;
    await baton.client.runs.rerun(run.id, "again", undefined, {
      decisions: [{ step: "*", answer: "happened" }],
    });
    assert.deepEqual(await sources(), ["items[0]", "items[1]"]);
    await baton.client.runs.restart(run.id, undefined, {
      decisions: [{ step: "*", answer: "again" }],
    });
    assert.deepEqual(await sources(), []);
  });

  it("keep earlier generations, and void what a rerun or restart discards", async () => {
    let version = "a";
    const tell = task({ name: "tell", run: (text: string, ctx) => ctx.stream("out").write(text) });
    const turns = durable({
      name: "turns",
      run: async (turn: number, ctx) => {
        await ctx.step("own", (step) => step.stream("out").write(`${version}${turn}`));
        if (turn === 1) return ctx.continueAsNew(2);
        return version === "c" || ctx.call("called", tell, version);
      },
    });
    await baton.worker({ tasks: [tell], workflows: [turns] });
    const run = await baton.client.runs.start(turns, 1);

    assert.deepEqual(await valuesOf(run.stream("out")), ["a1", "a2", "a"]);
    version = "b";
    await baton.client.runs.rerun(run.id, "called", undefined, {
      decisions: [{ step: "*", answer: "happened" }],
    });
    assert.deepEqual(await valuesOf(run.stream("out")), ["a1", "a2", "b"]);
    version = "c";
    await baton.client.runs.restart(run.id, undefined, {
      decisions: [{ step: "*", answer: "again" }],
    });
    assert.deepEqual(await valuesOf(run.stream("out")), ["a1", "c2"]);
  });

  it("ignore steps that write after their timeout", async () => {
    const late: StepContext[] = [];
    const code = async (step: StepContext) => {
      if (step.attempt > 1) await step.stream("out").write(step.attempt);
      for (const old of late) await old.stream("out").write("late");
      if (late.push(step) < 3) await new Promise(() => undefined);
    };
    const slow = durable({
      name: "slow",
      run: (_: null, ctx) => ctx.step("slow", code, { retry, timeoutMs: 200 }),
    });
    await baton.worker({ workflows: [slow] });

    assert.deepEqual(
      await valuesOf((await baton.client.runs.start(slow, null)).stream("out")),
      [3],
    );
  });

  it("show the progress of a step, and end with a cancel", async () => {
    const code = (step: StepContext) => {
      step.progress({ done: 1 });
      void step.stream("out").write(1);
      return new Promise((resolve) => step.signal.addEventListener("abort", resolve));
    };
    const long = durable({ name: "long", run: (_: null, ctx) => ctx.step("work", code) });
    await baton.worker({ workflows: [long] });
    const run = await baton.client.runs.start(long, null);
    const events = Array.fromAsync(run.stream("out"));

    await until(async () => (await run.get()).steps[1]?.progress !== undefined);
    assert.deepEqual((await run.get()).steps[1]?.progress, { done: 1 });
    const overRest = await fetch(`${api()}/runs/${run.id}`);
    assert.match(await overRest.text(), /"progress":{"done":1}/);
    assert.deepEqual(await valuesOf(run.stream("out", { follow: false })), [1]);
    await run.cancel({ force: true });
    assert.deepEqual((await events).at(-1), { kind: "end", state: "cancelled" });
  });

  it("fail an attempt whose unawaited chunk is refused", async () => {
    const checked = stream(
      "out",
      z.unknown().refine(async (value) => value !== "wrong"),
    );
    const cases: [unknown, RegExp][] = [
      ["wrong", /stream "out": chunk/],
      [new Set(), /a Set/],
      ["x".repeat(2 ** 20), /at most 1048576 bytes/],
      [JSON.parse("[".repeat(600) + "]".repeat(600)), /Invalid chunk/],
    ];
    const bad = task({
      ...{ name: "bad", maxAttempts: 1 },
      run: (index: number, ctx) => {
        for (const value of [cases[index]?.[0], "next"]) void ctx.stream(checked).write(value);
      },
    });
    await baton.worker({ tasks: [bad] });

    for (const [index, [, message]] of cases.entries()) {
      const job = await baton.client.enqueue(bad, index);
      await assert.rejects(job.result(), message);
      assert.deepEqual(await valuesOf(job.stream(checked)), []);
    }
  });

  it("mask a secret that an isolated handler spells out", async () => {
    await baton.client.secrets.set("key", "sk-0123456789", { tasks: [] });
    await baton.worker({ tasks: [spell] });
    const job = await baton.client.enqueue(spell, { text: `use ${secret("key")} or sk-0` });

    const chunks = (await valuesOf(job.stream("out"))) as { delta: string }[];

    assert.equal(chunks.map(({ delta }) => delta).join(""), "use ${secret.key} or sk-0");
  });

  it("go on beside a stalled reader and a transaction that locks another job", async () => {
    const values = Array.from({ length: 200 }, (_, index) => String(index).padEnd(50_000));
    const locked = Promise.withResolvers<void>();
    const flood = task({
      name: "flood",
      run: async (count: number, ctx) => {
        await ctx.stream("ready").write(true);
        await locked.promise;
        await ctx.stream("out").pipe(values.slice(0, count));
      },
    });
    await baton.worker({ tasks: [flood], slots: 2 });
    const blocked = await baton.client.enqueue(flood, 1);
    const job = await baton.client.enqueue(flood, values.length);
    await until(async () => (await baton.client.streams.list({ jobId: blocked.id })).length > 0);
    const stalled = await fetch(`${api()}/jobs/${job.id}/streams/out`);
    const tx = await baton.pool.connect();
    await tx.query(`begin; select from baton.job where id = '${blocked.id}' for update`);

    locked.resolve();
    await job.result().finally(() => tx.release(true));

    assert.equal((await stalled.text()).match(/^id: /gm)?.length, values.length);
    assert.deepEqual(await valuesOf(job.stream("out")), values);
    assert.deepEqual(await valuesOf(blocked.stream("out")), values.slice(0, 1));
  });
});
