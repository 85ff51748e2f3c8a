/** What the scripted model says in the chat. */
import type { ServerResponse } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

import type { ChatRequest, Delta } from "./scripted-model.ts";

const WORD_MS = 70;
const HELP =
  'I am a scripted model. Try "Where is order A17?", "Refund order A17", "What time is it?" or a photo. ' +
  'To see errors, try "Where is order X1?" or "Simulate an outage".';

export async function* shopScript(
  { messages }: ChatRequest,
  response: ServerResponse,
): AsyncGenerator<Delta> {
  const question = JSON.stringify(messages.findLast(({ role }) => role === "user")?.content);
  const last = messages.at(-1);
  const call = callFor(question);
  if (question.includes('"image_url"')) yield* say("Thank you, the photo has arrived.");
  else if (/outage/i.test(question)) response.writeHead(503).end();
  else if (call === undefined) yield* say(HELP);
  else if (last?.role !== "tool") yield { id: `call_${messages.length}`, ...call };
  else yield* say(answerTo(call, String(last.content)));
}

interface Call {
  readonly tool: "findOrder" | "refund" | "localTime";
  readonly input: { readonly order?: string };
}

function callFor(question: string): Call | undefined {
  const order = /\b[A-Z]\d+\b/i.exec(question)?.[0].toUpperCase();
  if (order !== undefined)
    return { tool: /refund/i.test(question) ? "refund" : "findOrder", input: { order } };
  return /\btime\b/i.test(question) ? { tool: "localTime", input: {} } : undefined;
}

function answerTo({ tool, input: { order } }: Call, result: string): string {
  switch (tool) {
    case "localTime":
      return `Your browser says that it is ${/"time":"(.*?)"/.exec(result)?.[1] ?? "late"}.`;
    case "refund":
      return result.includes("refunded")
        ? `Done. I have refunded $49 for order ${order}.`
        : `The refund was not approved, so order ${order} stays as it is.`;
    case "findOrder":
      return result.includes("desk lamp")
        ? `Order ${order}, a desk lamp for $49, has shipped and arrives on Friday. ` +
            "Try reloading this page while I am writing. Every word is stored in a stream of this conversation's run, " +
            "so the page catches up, and the answer goes on without a second call to the model."
        : `I cannot find order ${order}. Please check its number.`;
  }
}

async function* say(text: string): AsyncGenerator<string> {
  for (const word of text.split(/(?<= )/)) yield await sleep(WORD_MS, word);
}
