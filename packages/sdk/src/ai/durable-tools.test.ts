import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { generateText } from "ai";

import { aModel, anAgent, ASK, calling, toolsOf } from "../../test/agent-fixture.ts";
import { testFunction } from "../functions/testing/test-function.ts";
import { durableModel } from "./durable-model.ts";
import { durableTools, type DurableToolsOptions } from "./durable-tools.ts";

type Tools = ReturnType<typeof toolsOf>;

/** The model calls the tool three times at once. */
async function aRun(t: TestContext, tools: Tools, steps: DurableToolsOptions<Tools>["steps"] = {}) {
  const { model, requests } = await aModel(t, calling(["a", "b", "c"]));
  const agent = anAgent((ctx) =>
    ASK.generateText(durableModel(ctx, model), durableTools(ctx, tools, { steps, stream: "chat" })),
  );
  const told = () => requests[1]?.messages.slice(2).map(({ content }) => content);
  return { run: await testFunction(agent, null), told };
}

describe("a durable tool", () => {
  it("runs only when approved, and the model reads a rejection or a timeout", async (t) => {
    const work = t.mock.fn((n: number) => n);
    const { run, told } = await aRun(t, toolsOf(work), { work: { approval: { timeout: "1h" } } });

    await run.approve("approve work b");
    await run.reject("approve work a", "too much");
    await run.skipTime("1h");

    assert.equal(work.mock.callCount(), 1);
    assert.deepEqual(told(), [
      "rejected: It was rejected: too much",
      "1",
      "signal_timed_out: Timed out waiting for approve work c.",
    ]);
  });

  it("is not repeated after an error, and the model reads that it may have taken effect", async (t) => {
    const work = t.mock.fn((): number => {
      throw new Error("504");
    });

    const { told } = await aRun(t, toolsOf(work));

    assert.equal(work.mock.callCount(), 3);
    assert.match(JSON.stringify(told()), /may have taken effect/);
  });

  it("follows its own needsApproval", async (t) => {
    const tools = toolsOf(String);
    Object.assign(tools.work, { needsApproval: async ({ n }: { n: number }) => n === 2 });
    const { run, told } = await aRun(t, tools);

    await run.approve("approve work c");

    assert.deepEqual(told(), ["0", "1", "2"]);
    const step = "approve work c";
    assert.deepEqual(run.chunks("chat"), [
      { type: "approval-request", step, toolName: "work", toolCallId: "c", input: { n: 2 } },
      { type: "approval-response", step, isApproved: true },
    ]);
  });

  it("is compensated with its output as it has returned it", async (t) => {
    const output = {
      values: [new Date(7), new URL("test:a"), 2n ** 70n, Number.NaN, { $ai: "date", value: 1 }],
      bytes: [Buffer.from("abc").subarray(1), Uint8Array.of(255), new ArrayBuffer(2)],
    };
    const undone: unknown[] = [];
    const tools = toolsOf(() => output);
    Object.assign(tools.work, { toModelOutput: () => ({ type: "text", value: "done" }) });
    const { run } = await aRun(t, tools, {
      work: ({ n }) => ({ approval: n > 0, compensate: (result) => undone.push(result) }),
    });

    await run.cancel();

    assert.deepEqual([run.state, undone], ["cancelled", [output]]);
  });

  it("gives the last value that it yields", async (t) => {
    const tools = toolsOf(async function* (n) {
      yield* ["working", n];
    });

    assert.deepEqual((await aRun(t, tools)).told(), ["0", "1", "2"]);
  });

  it("fails the run if its output cannot be stored, and is not repeated", async (t) => {
    const cycle: unknown[] = [];
    cycle.push(cycle);
    const work = t.mock.fn((n: number) => [cycle, new Map(), "fine"][n]);

    const { run, told } = await aRun(t, toolsOf(work));

    assert.deepEqual([run.state, work.mock.callCount(), told()], ["failed", 3, undefined]);
  });

  it("refuses options for a misspelt tool, whose approval would be lost", async (t) => {
    const { run } = await aRun(t, toolsOf(String), { wrok: { approval: true } } as never);

    assert.match(run.error?.message ?? "", /unknown option "wrok"/);
  });

  it("can use ctx inline, and starts no queued call after a stop in the last round", async (t) => {
    const { model } = await aModel(t, calling(["a", "b"]));
    const agent = anAgent(async (ctx) => {
      const waiting = toolsOf((n) => ctx.sleep(`nap ${n}`, "1h"));
      const tools = durableTools(ctx, waiting, { steps: { work: { inline: true } } });
      await generateText({
        model: durableModel(ctx, model),
        tools,
        prompt: "?",
        toolCallConcurrency: 1,
      });
      await ctx.step("afterwards", () => 1);
    });
    const run = await testFunction(agent, null);

    await run.cancel();

    assert.deepEqual(run.steps.slice(1), [{ name: "nap 0", state: "cancelled" }]);
  });
});
