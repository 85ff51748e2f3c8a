/** An agent as schema 0139 documents it. Each turn calls a tool that needs an approval. */
import { workflow, type Workflow } from "@baton/sdk";
import { durableModel, durableTools } from "@baton/sdk/ai";
import { generateText, isStepCount, tool, type LanguageModel, type ModelMessage } from "ai";
import { z } from "zod";

/** Its output is the conversation. */
export function chatOf(model: LanguageModel, refund: (order: string) => unknown): Workflow {
  const inputSchema = z.object({ order: z.string() });
  const own = { refund: tool({ inputSchema, execute: ({ order }) => refund(order) }) };
  return workflow({
    name: "agent",
    strict: true,
    async run(turnCount: number, ctx) {
      const messages: ModelMessage[] = [];
      const tools = durableTools(ctx, own, { steps: { refund: { approval: true } } });
      const durable = durableModel(ctx, model, { stream: "answer" });
      for (let turn = 0; turn < turnCount; turn += 1) {
        messages.push({ role: "user", content: await ctx.waitFor<string>("say") });
        const options = { model: durable, tools, messages, stopWhen: isStepCount(5) };
        messages.push(...(await generateText(options)).responseMessages);
      }
      return messages;
    },
  });
}
