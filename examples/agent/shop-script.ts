/** What the scripted model says in the chat. */
import { setTimeout as sleep } from "node:timers/promises";

import type { ChatRequest, Delta } from "./scripted-model.ts";

const WORD_MS = 70;

export async function* shopScript({ messages }: ChatRequest): AsyncGenerator<Delta> {
  const question = String(messages.findLast(({ role }) => role === "user")?.content);
  const order = /\b[A-Z]\d+\b/i.exec(question)?.[0].toUpperCase();
  const tool = /refund/i.test(question) ? "refund" : "findOrder";
  const last = messages.at(-1);
  if (order === undefined)
    yield* say('I am a scripted model. Ask me "Where is order A17?" or "Refund order A17".');
  else if (last?.role !== "tool") yield { id: `call_${messages.length}`, tool, input: { order } };
  else if (tool === "findOrder")
    yield* say(
      `Order ${order}, a desk lamp for $49, has shipped and arrives on Friday. ` +
        "Try reloading this page while I am writing. Every word is stored in a stream of this conversation's run, " +
        "so the page catches up, and the answer goes on without a second call to the model.",
    );
  else if (String(last.content).includes("refunded"))
    yield* say(`Done. I have refunded $49 for order ${order}.`);
  else yield* say(`The refund was not approved, so order ${order} stays as it is.`);
}

async function* say(text: string): AsyncGenerator<string> {
  for (const word of text.split(/(?<= )/)) yield await sleep(WORD_MS, word);
}
