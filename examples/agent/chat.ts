/** The agent: one run for each conversation. It needs no worker while it waits for a message or an approval. */
import { createOpenAICompatible } from "@ai-sdk/openai-compatible";
import { durableChat, toolStep } from "@baton/sdk/ai";
import { tool, type LanguageModel } from "ai";
import { z } from "zod";

const Order = z.object({ order: z.string() });

export const tools = {
  findOrder: tool({
    description: "Looks up an order.",
    inputSchema: Order,
    execute({ order }) {
      if (order.startsWith("X")) throw new Error(`There is no order ${order}.`);
      return { item: "desk lamp", dollars: 49, arrives: "Friday" };
    },
  }),
  refund: tool({
    description: "Refunds an order.",
    inputSchema: Order,
    // A real tool passes the key to its payment provider.
    execute: ({ order }) => ({ refunded: order, receipt: toolStep().idempotencyKey }),
  }),
  // Without `execute`, it runs in the browser.
  localTime: tool({
    description: "Reads the customer's clock.",
    inputSchema: z.object({}),
    outputSchema: z.object({ time: z.string().max(40) }),
  }),
};

export const chat = durableChat({
  name: "chat",
  instructions: "You help the customers of a shop. Answer briefly, in plain text.",
  tools,
  toolApproval: { refund: "user-approval" },
  steps: {
    findOrder: { readOnly: true, maxAttempts: 1 },
    refund: { idempotent: true },
    localTime: { readOnly: true },
  },
  prepare: () => ({ model: configuredModel() }),
});

export function configuredModel(): LanguageModel {
  const { MODEL_URL: baseURL = "", MODEL_KEY: apiKey = "", MODEL = "scripted" } = process.env;
  return createOpenAICompatible({ name: "model", baseURL, apiKey })(MODEL);
}
