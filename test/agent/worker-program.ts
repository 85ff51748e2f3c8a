/** A worker in a process that a test kills: of the example agent, or of two releases of it that pay through a ledger. */
import { createWorker } from "@baton/sdk";
import { durableChat, toolStep } from "@baton/sdk/ai";
import { tool } from "ai";
import { z } from "zod";

import { chat, configuredModel, tools } from "../../examples/agent/chat.ts";
import { onParentExit } from "../../packages/server/src/cli/run/parent.ts";

onParentExit(() => process.exit(1));
const [address = "", release, ledgerUrl = ""] = process.argv.slice(2);

async function pay({ order }: { readonly order: string }): Promise<object> {
  const body = JSON.stringify({ order, key: toolStep().idempotencyKey });
  await fetch(ledgerUrl, { method: "POST", body });
  return { refunded: order };
}

const first = durableChat({
  name: "chat",
  model: configuredModel(),
  tools: { ...tools, refund: tool({ inputSchema: tools.refund.inputSchema, execute: pay }) },
  toolApproval: { refund: "user-approval" },
  steps: { refund: { idempotent: true } },
});

/** Each tool has another name or schema, and the opposite rule of approval. */
const second = durableChat({
  name: "chat",
  model: configuredModel(),
  tools: {
    lookUp: tool({ inputSchema: z.object({ id: z.string() }), execute: () => "shipped" }),
    refund: tool({
      inputSchema: z.object({ order: z.string().regex(/^A\d+$/), reason: z.string().optional() }),
      execute: pay,
    }),
    clock: tools.localTime,
  },
  toolApproval: { lookUp: "user-approval", clock: "user-approval" },
  steps: { refund: { idempotent: true } },
  maxAttempts: 2,
});

const workflows = [release === "first" ? first : release === "second" ? second : chat];
await createWorker({ address, leaseMs: 5_000, workflows }).start();
process.send?.("ready");
