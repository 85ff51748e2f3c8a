/** The agent: one run for each conversation. It needs no worker while it waits for a message or an approval. */
import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { durable, StepFailed, stream } from "@baton/sdk";
import { durableModel, durableTools, toolStep } from "@baton/sdk/ai";
import { generateText, isStepCount, tool, type LanguageModel, type ModelMessage } from "ai";
import { z } from "zod";

import type { ChatEvent } from "./page/transcript.ts";

/** Keeps replays short. */
const TURNS_PER_GENERATION = 50;
const Question = z.string().min(1).max(4_000);
const events = stream<ChatEvent>("chat");

const shopTools = {
  findOrder: tool({
    description: "Looks up an order.",
    inputSchema: z.object({ order: z.string() }),
    execute: ({ order }) => ({ order, item: "desk lamp", dollars: 49, arrives: "Friday" }),
  }),
  refund: tool({
    description: "Refunds an order.",
    inputSchema: z.object({ order: z.string() }),
    // A real tool passes the key to its payment provider.
    execute: ({ order }) => ({ refunded: order, receipt: toolStep().idempotencyKey }),
  }),
};

export const chat = durable({
  name: "chat",
  async run(input: { readonly messages: readonly ModelMessage[] }, ctx) {
    const messages = [...input.messages];
    const show = (event: ChatEvent) =>
      ctx.step(`show ${event.type}`, (step) => step.stream(events).write(event));
    const model = durableModel(ctx, configuredModel(), { stream: events, timeout: "5m" });
    const tools = durableTools(ctx, shopTools, {
      stream: events,
      steps: { refund: { approval: { timeout: "1d" } } },
    });

    for (let turn = 0; turn < TURNS_PER_GENERATION; turn += 1) {
      // A browser can send anything, and the message that opens a conversation is empty.
      const { data: text } = Question.safeParse(await ctx.waitFor("say"));
      if (text === undefined) continue;
      messages.push({ role: "user", content: text });
      await show({ type: "question", text });
      try {
        const { responseMessages } = await generateText({
          model,
          tools,
          messages,
          instructions: "You help the customers of a shop. Answer briefly, in plain text.",
          stopWhen: isStepCount(10),
        });
        messages.push(...responseMessages);
      } catch (error) {
        if (!(error instanceof StepFailed)) throw error;
        await show({ type: "failure", text: error.message });
      }
      await show({ type: "done" });
    }
    return ctx.continueAsNew({ messages });
  },
});

function configuredModel(): LanguageModel {
  const { MODEL_URL: baseURL = "", MODEL_KEY: apiKey = "", MODEL = "scripted" } = process.env;
  return createOpenAICompatible({ name: "model", baseURL, apiKey })(MODEL);
}
