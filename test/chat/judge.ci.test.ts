/** The laws of docs/chat-reference.md, over generated conversations. See "Judge of chats" in test/README.md. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durableChat } from "@baton/sdk/ai";
import {
  convertToModelMessages,
  streamText,
  toUIMessageStream,
  type ChatTransport,
  type ModelMessage,
  type ToolContent,
  type UIMessage,
} from "ai";

import { randomOf } from "../../packages/torture/src/random.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { MemoryChat } from "./memory-chat.ts";
import { EDITS, PageStory } from "./page-story.ts";
import { openPage, Page } from "./page.ts";
import { Provider, PROVIDERS } from "./providers.ts";
import { anAgent, aQuestion, Bank, shopScript, type Draw } from "./shop.ts";
import { Story } from "./story.ts";

const CASES = Number(process.env["BATON_TEST_CASES"] || sized({ usual: 16, full: 400 }));
const timeout = 120_000 + 5_000 * CASES;

function drawOf(number: number): Draw {
  const random = randomOf(SEED, number);
  return (count) => Math.floor(random() * count);
}

describe("generated conversations", () => {
  it(
    "keep the bank's books right through kills, stops, outages and deployments",
    { timeout },
    async () => {
      const unseen = new Set([
        "kill",
        "deployment",
        "stop",
        "model failed",
        "paid",
        "approved",
        "rejected",
        "regenerate",
        "edit",
        "continued",
        "doubt",
      ]);

      for (let number = 0; number < CASES; number += 1) {
        using provider = await Provider.start();
        const { faults, events } = await new Story(drawOf(number), provider).play();
        assert.deepEqual({ number, faults }, { number, faults: [] });
        for (const event of events) unseen.delete(event);
      }

      assert.deepEqual([...unseen], []);
    },
  );

  it(
    "give the model what the page shows, whatever the page changes and the provider refuses",
    { timeout },
    async () => {
      const unseen = new Set<string>([...EDITS, "omitted"]);

      for (let number = 0; number < CASES / 2; number += 1) {
        using provider = await Provider.start();
        for (const event of await new PageStory(drawOf(number), provider).play())
          unseen.delete(event);
      }

      assert.deepEqual([...unseen], []);
    },
  );

  it(
    "send the requests, show the parts and report the calls of the library alone",
    { timeout },
    async () => {
      for (let number = 0; number < CASES / 2; number += 1) {
        const [alone, durable] = [await converse(number, false), await converse(number, true)];
        assert.deepEqual({ number, ...durable }, { number, ...alone });
      }
    },
  );
});

async function converse(number: number, isDurable: boolean) {
  using provider = await Provider.start();
  const [draw, bank] = [drawOf(number), new Bank()];
  let [callCount, reportCount] = [0, 0];
  provider.script = (asked) => shopScript(asked, () => (callCount += 1), false);
  const { steps, ...agent } = {
    ...anAgent(draw, bank, false),
    model: provider.model(PROVIDERS[number % 2] ?? "openai"),
    telemetry: { integrations: { onLanguageModelCallEnd: () => void (reportCount += 1) } },
  };
  const history: ModelMessage[] = [];
  const transport: ChatTransport<UIMessage> = {
    reconnectToStream: async () => null,
    sendMessages: async ({ messages }) => {
      history.push(
        ...(messages.at(-1)?.role === "user"
          ? await convertToModelMessages(messages.slice(-1))
          : [answersOf(page)]),
      );
      const { stream } = streamText({
        ...agent,
        messages: [...history],
        onEnd: ({ responseMessages }) => void history.push(...responseMessages),
      });
      return toUIMessageStream({ stream, tools: agent.tools, originalMessages: messages });
    },
  };
  const answersOf = ({ calls }: Page): ModelMessage => ({
    role: "tool",
    content: calls.flatMap(({ type, state, toolCallId, approval }): ToolContent => {
      if (state === "approval-responded")
        return [{ ...approval, type: "tool-approval-response", approvalId: approval.id }];
      const isNew =
        type === "tool-paint" &&
        !JSON.stringify(history).includes(`"tool-result","toolCallId":"${toolCallId}"`);
      return isNew
        ? [
            {
              type: "tool-result",
              toolCallId,
              toolName: "paint",
              output: { type: "text", value: "painted" },
            },
          ]
        : [];
    }),
  });
  const { fetch } = new MemoryChat(durableChat({ name: "shop", steps, ...agent }));
  const { page }: { page: Page } = isDurable
    ? await openPage({ url: "http://baton.test", token: "run_0", fetch })
    : { page: new Page({ transport }) };

  for (let turn = 0; turn < 4; turn += 1) {
    const photo = {
      type: "file",
      mediaType: "image/png",
      url: "data:image/png;base64,iVBORw0KGgo=",
    } as const;
    await page.sendMessage({ text: aQuestion(draw), files: draw(3) === 0 ? [photo] : [] });
    const openCalls = () =>
      page.calls.filter(
        ({ state }) => state === "approval-requested" || state === "input-available",
      );
    for (let open = openCalls(); open.length > 0; open = openCalls()) {
      for (const { approval, toolCallId } of open)
        if (approval === undefined)
          await page.addToolOutput({ tool: "paint", toolCallId, output: "painted" });
        else
          await page.addToolApprovalResponse({
            id: approval.id,
            approved: draw(3) > 0,
            reason: "I say so.",
          });
      await page.sendMessage();
    }
  }

  const requests = provider.requests.map(({ body }) => body);
  return {
    requests,
    reportCount,
    payments: bank.payments,
    shown: page.shown,
    error: page.error,
    faults: provider.faults,
  };
}
