/** The real AI SDK and a real provider, on a scripted model. */
import type { TestContext } from "node:test";

import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import {
  generateText,
  isStepCount,
  streamText,
  tool,
  ToolLoopAgent,
  type LanguageModel,
  type ModelMessage,
  type ToolSet,
} from "ai";
import { z } from "zod";

import {
  startScriptedModel,
  type ChatRequest,
  type Script,
} from "../../../examples/agent/scripted-model.ts";
import type { WorkflowContext } from "../src/functions/workflow-context.ts";
import { durable } from "../src/workflows/durable.ts";

type Ask = (model: LanguageModel, tools?: ToolSet) => Promise<readonly ModelMessage[]>;
const [prompt, stopWhen] = ["Hello", isStepCount(50)];

/** The ways to call the library. Each returns its transcript. */
export const ASK = {
  generateText: async (model, tools = {}) =>
    (await generateText({ model, tools, prompt, stopWhen })).responseMessages,
  streamText: async (model, tools = {}) =>
    streamText({ model, tools, prompt, stopWhen }).responseMessages,
  "agent.generate": async (model, tools = {}) =>
    (await new ToolLoopAgent({ model, tools }).generate({ prompt })).responseMessages,
  "agent.stream": async (model, tools = {}) =>
    (await new ToolLoopAgent({ model, tools }).stream({ prompt })).responseMessages,
} satisfies Record<string, Ask>;

export async function aModel(t: TestContext, script: Script) {
  const requests: ChatRequest[] = [];
  const server = await startScriptedModel((request, response) => {
    requests.push(request);
    return script(request, response);
  });
  t.after(() => server[Symbol.dispose]());
  return { requests, model: createOpenAICompatible({ name: "test", baseURL: server.url })("test") };
}

/** Calls the tool `work` with the ids of each round, and then answers. Each call has its own `n`. */
export function calling(...rounds: readonly (readonly string[])[]): Script {
  return ({ messages }) => {
    const round = messages.filter(({ role }) => role === "assistant").length;
    const calls = rounds[round]?.map((id, at) => ({
      id,
      tool: "work",
      input: { n: round * 10 + at },
    }));
    return calls === undefined ? ["All ", "done."] : ["One ", "moment.", ...calls];
  };
}

export function toolsOf(work: (n: number) => unknown) {
  const inputSchema = z.object({ n: z.number() });
  return { work: tool({ inputSchema, execute: ({ n }) => work(n) }) };
}

export function anAgent<Output>(run: (ctx: WorkflowContext) => Promise<Output>) {
  return durable({ name: "agent", run: (_input: null, ctx) => run(ctx) });
}
