/** What the wrappers keep of finished calls when tools, rules or `stopWhen` change under a conversation. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import {
  generateText,
  isStepCount,
  Output,
  registerTelemetry,
  streamText,
  tool,
  type ModelMessage,
  type ToolApprovalConfiguration,
} from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { z } from "zod";

import { anAgent } from "../../test/agent-fixture.ts";
import { failureOf } from "../functions/core/failure.ts";
import { testFunction } from "../functions/testing/test-function.ts";
import { durable } from "../workflows/durable.ts";
import { durableApproval } from "./durable-approval.ts";
import { durableModel } from "./durable-model.ts";
import { durableTools } from "./durable-tools.ts";
import type { ModelRequest, ModelResponse } from "./model-interface.ts";

interface Version {
  readonly schema?: z.ZodType<{ dollars: number }>;
  readonly name?: string;
  readonly above?: number;
  readonly count?: number;
  readonly rule?: "approved" | "denied" | "user-approval";
}

const Dollars = z.object({ dollars: z.number() });
const say = (...content: ModelResponse["content"]): ModelResponse => ({
  content,
  warnings: [],
  finishReason: { unified: "stop", raw: "stop" },
  usage: Object({ inputTokens: {}, outputTokens: {} }),
});
const text = (words: string) => say({ type: "text", text: words });
const refundOf = (dollars: unknown, toolName = "refund") =>
  say({ type: "tool-call", toolName, toolCallId: "call_0", input: JSON.stringify({ dollars }) });
const modelOf = (respond: (prompt: ModelRequest["prompt"]) => ModelResponse) =>
  new MockLanguageModelV4({ doGenerate: async ({ prompt }) => respond(prompt) });

describe("a finished turn", () => {
  const changes: Record<
    string,
    [amounts: unknown[], before: Version, after: Version, durablePauses?: true]
  > = {
    "a higher threshold": [[80], { above: 50 }, { above: 100 }],
    "a lower threshold": [[80], {}, { above: 50 }],
    "a rule that no longer denies": [[80], { rule: "denied" }, { rule: "approved" }],
    "a rule that no longer asks": [[80], { rule: "user-approval" }, { rule: "approved" }],
    "a rule that now denies": [[80], {}, { rule: "denied" }],
    "a looser schema": [["80", 80], {}, { schema: z.object({ dollars: z.coerce.number() }) }],
    "a tool that the model had guessed": [[80], { name: "find" }, {}],
    "a new required field": [[80], {}, { schema: Dollars.extend({ reason: z.string() }) }, true],
    "a renamed tool": [[80], {}, { name: "payBack" }, true],
    "a higher stopWhen": [[1, 2, 3, 4], { count: 2 }, {}, true],
    "a lower stopWhen": [[1, 2, 3, 4], {}, { count: 2 }, true],
  };
  for (const [change, [amounts, before, after, durablePauses = false]] of Object.entries(changes))
    it(`repeats and forgets no call after ${change}`, async () => {
      const paid: number[] = [];
      let remembered = 0;
      const model = modelOf((prompt) => {
        const round = (prompt.length - 1 - prompt.findLastIndex(({ role }) => role === "user")) / 2;
        const isAgain = JSON.stringify(prompt).includes("again");
        remembered = JSON.stringify(prompt).split("paid back").length - 1;
        const amount = (isAgain ? [7] : amounts)[round];
        return amount === undefined ? text("ok") : refundOf(amount, isAgain ? "tip" : "refund");
      });
      const version = ({
        schema = Dollars,
        name = "refund",
        above = Infinity,
        count = 9,
        rule,
      }: Version) =>
        durable({
          name: "chat",
          async run(_input: null, ctx: Parameters<typeof durableModel>[0]) {
            const execute = ({ dollars }: { dollars: number }) => (paid.push(dollars), "paid back");
            const own = {
              [name]: tool({ inputSchema: schema, execute }),
              tip: tool({ inputSchema: Dollars, execute }),
            };
            const tools = durableTools(ctx, own, {
              steps: {
                [name]: ({ dollars }: { dollars: number }) => ({ approval: dollars > above }),
              },
            });
            const toolApproval =
              rule &&
              durableApproval<ToolApprovalConfiguration<typeof own, unknown>>(ctx, {
                [name]: rule,
              });
            for (const messages: ModelMessage[] = []; ;) {
              messages.push({ role: "user", content: await ctx.waitFor<string>("say") });
              const settings = {
                tools,
                messages,
                stopWhen: isStepCount(count),
                ...(toolApproval && { toolApproval }),
              };
              messages.push(
                ...(await generateText({ model: durableModel(ctx, model), ...settings }))
                  .responseMessages,
              );
            }
          },
        });
      const run = await testFunction(version(before), null);
      await run.signal("say", "refund");
      for (const { name, state } of run.steps)
        if (state === "waiting" && name.startsWith("a")) await run.reject(name);
      const earlier = [...paid];

      await run.deploy(version(after));
      await run.signal("say", "again");

      if (durablePauses) assert.deepEqual([run.state, paid], ["paused", earlier]);
      else
        assert.deepEqual(
          [run.state, paid, remembered],
          ["running", [...earlier, 7], earlier.length + 1],
        );
    });
});

describe("the wrappers", () => {
  it("report each model call and each end once, and none without its start", async () => {
    const events: string[] = [];
    const note =
      (name: string) =>
      ({ functionId }: { functionId?: string | undefined }) =>
        void (functionId === "once" && events.push(name));
    registerTelemetry({ onStart: note("start"), onLanguageModelCallEnd: note("call") });
    const model = modelOf(() => text("ok"));
    const run = await testFunction(
      anAgent(async (ctx) => {
        await generateText({
          model: durableModel(ctx, model),
          prompt: "?",
          telemetry: { functionId: "once" },
        });
        for (;;) await ctx.waitFor("go");
      }),
      null,
    );
    const first = events.length;

    for (let count = 0; count < 3; count += 1) await run.signal("go");

    assert.deepEqual([events.slice(-2), events.length], [["start", "call"], first]);
  });

  it("give an approval a new name in each generation, keep bytes, and close it at a stop", async () => {
    const model = modelOf((prompt) => (prompt.at(-1)?.role === "user" ? refundOf(5) : text("ok")));
    const refund = tool({ inputSchema: Dollars, execute: () => "paid" });
    const photo = {
      role: "user",
      // This is how release 0.5 has stored a Uint8Array.
      content: [{ type: "file", mediaType: "image/png", data: { 0: 1, 1: 2 } }],
    };
    const chat = durable({
      name: "chat",
      async run(past: ModelMessage[] | null, ctx) {
        const messages = past ?? [Object(photo)];
        await generateText({
          model: durableModel(ctx, model),
          tools: durableTools(
            ctx,
            { refund },
            { stream: "chat", steps: { refund: { approval: true } } },
          ),
          messages,
        });
        return ctx.continueAsNew(messages);
      },
    });
    const run = await testFunction(chat, null);
    await run.approve("approve refund call_0");

    await assert.rejects(run.approve("approve refund call_0"), /not awaiting approval/);
    await run.cancel();

    assert.deepEqual(run.chunks("chat").at(-1), {
      type: "approval-response",
      step: "approve refund call_0 in 2",
      isApproved: false,
    });
    assert.deepEqual(Object(model.doGenerateCalls.at(-1)?.prompt[0]?.content[0]).data, {
      type: "data",
      data: new Uint8Array([1, 2]),
    });
  });

  it("fail a stalled stream at chunkMs", async () => {
    const model = new MockLanguageModelV4({
      doStream: async ({ abortSignal }) => ({
        stream: new ReadableStream({
          start(controller) {
            controller.enqueue({ type: "text-delta", id: "0", delta: "Hel" });
            abortSignal?.addEventListener("abort", () => controller.error(abortSignal.reason));
          },
        }),
      }),
    });
    const settings = { prompt: "?", timeout: { chunkMs: 20 }, onError: () => undefined };

    const run = await testFunction(
      anAgent(
        async (ctx) =>
          streamText({ model: durableModel(ctx, model, { maxAttempts: 1 }), ...settings }).text,
      ),
      null,
    );

    assert.match(run.error?.message ?? "", /has sent nothing for 20 ms/);
  });

  it("name the step of an output that cannot be parsed, for a retry", async () => {
    const output = Output.object({ schema: Dollars });
    const agent = anAgent((ctx) =>
      generateText({
        model: durableModel(
          ctx,
          modelOf(() => text("{")),
          { name: "ask" },
        ),
        prompt: "?",
        output,
      }).then(
        () => [],
        (error: unknown) => failureOf(error).causes,
      ),
    );

    assert.deepEqual(await (await testFunction(agent, null)).result(), ["ask"]);
  });

  it("fail a run that neither answers a provider's request for approval nor passes it on", async () => {
    const model = modelOf(() =>
      say(
        {
          type: "tool-call",
          toolCallId: "c",
          toolName: "mcp.refund",
          input: "{}",
          providerExecuted: true,
          dynamic: true,
        },
        { type: "tool-approval-request", approvalId: "theirs", toolCallId: "c" },
      ),
    );
    const stateOf = async (part: "text" | "responseMessages") =>
      (
        await testFunction(
          anAgent(
            async (ctx) =>
              (await generateText({ model: durableModel(ctx, model), prompt: "?" }))[part],
          ),
          null,
        )
      ).state;

    assert.deepEqual(
      [await stateOf("text"), await stateOf("responseMessages")],
      ["failed", "succeeded"],
    );
  });
});
