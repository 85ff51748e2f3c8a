/** An agent with a scripted model, and its user, for the scenario `agent`: `agent-process.ts <address>`. */
import assert from "node:assert/strict";
import { hash } from "node:crypto";

import { createClient, createWorker, durable } from "@baton/sdk";
import { durableModel, durableTools } from "@baton/sdk/ai";
import { generateText, isStepCount, jsonSchema, tool, type ModelMessage } from "ai";
import { convertArrayToReadableStream, MockLanguageModelV4 } from "ai/test";

import { serveCommands } from "./party.ts";

type Streamed = Awaited<ReturnType<MockLanguageModelV4["doStream"]>>["stream"];
type Part = Streamed extends ReadableStream<infer Item> ? Item : never;

const DELTAS = 20;
const USAGE = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};

const [address = ""] = process.argv.slice(2);

const scripted = new MockLanguageModelV4({
  doStream: ({ prompt }) => {
    const turn = prompt.filter(({ role }) => role === "user").length;
    const parts = prompt.at(-1)?.role === "user" ? callParts(turn) : answerParts(turn);
    // As real providers do, it returns the request, which has the whole conversation.
    const request = { body: prompt };
    return Promise.resolve({ request, stream: convertArrayToReadableStream(parts) });
  },
});

const lookUp = tool({
  inputSchema: jsonSchema<{ readonly turn: number }>({ type: "object" }),
  execute: ({ turn }) => wordsOf(`document ${turn}`),
});

const chat = durable({
  name: "chat",
  async run(turns: number, ctx) {
    const model = durableModel(ctx, scripted, { stream: "answer" });
    const tools = durableTools(ctx, { lookUp }, { steps: { lookUp: { readOnly: true } } });
    const messages: ModelMessage[] = [];
    for (let turn = 1; turn <= turns; turn += 1) {
      const { payload, reply } = await ctx.receive<string>("say");
      messages.push({ role: "user", content: payload });
      const result = await generateText({ model, tools, messages, stopWhen: isStepCount(2) });
      messages.push(...result.responseMessages);
      await reply(result.text);
    }
  },
});

serveCommands({
  work: () => createWorker({ address, workflows: [chat] }).start(),
  async converse({ turns = 1 }) {
    const client = createClient({ address });
    const run = await client.runs.start(chat, turns);
    for (let turn = 1; turn <= turns; turn += 1) {
      const answer = await client.runs.ask(run.id, { name: "say", payload: `question ${turn}` });
      assert.equal(answer, wordsOf(`answer ${turn}`).join(""));
    }
    await run.result();
    assert.equal(scripted.doStreamCalls.length, 2 * turns);
    const events = await Array.fromAsync(client.streams.read({ runId: run.id }, "answer"));
    assert.equal(events.filter(({ kind }) => kind === "chunk").length, turns * (DELTAS + 1));
  },
});

function callParts(turn: number): Part[] {
  const input = JSON.stringify({ turn });
  return [
    { type: "tool-call", toolCallId: `call-${turn}`, toolName: "lookUp", input },
    { type: "finish", finishReason: { unified: "tool-calls", raw: undefined }, usage: USAGE },
  ];
}

function answerParts(turn: number): Part[] {
  const id = "text";
  return [
    { type: "text-start", id },
    ...wordsOf(`answer ${turn}`).map((delta): Part => ({ type: "text-delta", id, delta })),
    { type: "text-end", id },
    { type: "finish", finishReason: { unified: "stop", raw: undefined }, usage: USAGE },
  ];
}

/** Incompressible, so that compression cannot hide a conversation that is stored again in each turn. */
function wordsOf(seed: string): readonly string[] {
  return Array.from({ length: DELTAS }, (_, index) => hash("sha512", `${seed} ${index}`, "base64"));
}
