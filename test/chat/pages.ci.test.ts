/** What pages and stored content can do to a conversation. Most inputs come from public reports on other chat products. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { Fatal } from "@baton/sdk";
import { connectChat, isAnswered } from "@baton/sdk/chat";
import { lastAssistantMessageIsCompleteWithToolCalls, tool } from "ai";
import { z } from "zod";

import { until } from "../../packages/server/test/until.ts";
import { aChat, aTool, call, type Options } from "./a-chat.ts";
import { Page } from "./page.ts";

const inputSchema = z.object({});
const PNG = "iVBORw0KGgoBROKE";
const aFile = (url = `data:image/png;base64,${PNG}`, mediaType = "image/png") =>
  ({ type: "file", mediaType, url }) as const;
const approving = {
  tools: { pay: aTool(() => "paid") },
  toolApproval: { pay: "user-approval" },
} as const;
const approve = async (page: Page) =>
  page.addToolApprovalResponse({ id: page.calls.at(-1)?.approval?.id ?? "", approved: true });

describe("a page", () => {
  // https://github.com/copilot-extensions/user-feedback/issues/33
  // https://github.com/timescale/tiger-agents-for-work/issues/61
  it("stops the answer to a message that it removes, and the model forgets both", async (t) => {
    const { site, open, prompt, provider } = await aChat(t, [{ text: "Half", breaks: "hang" }]);
    await site.ask("Refund 7");
    await until(() => provider.requests.length === 1);
    const { page } = await open();

    page.messages = [];
    await page.sendMessage({ text: "Refund 8" });

    assert.deepEqual([prompt(), (await open()).page.shown], [["Refund 8"], ["Refund 8", "Done."]]);
  });

  it("is warned that the model forgets the oldest turns, which it has cut off", async (t) => {
    const { page } = await aChat(t, []);
    const warnings = t.mock.method(process, "emitWarning", () => undefined);

    for (const text of ["one", "two", "three", "four"]) {
      await page.sendMessage({ text });
      page.messages = page.messages.slice(-2);
    }

    const texts = warnings.mock.calls.map(({ arguments: [text] }) => String(text));
    assert.equal(texts.filter((text) => text.includes("cut them when you render")).length, 1);
  });

  it("removes nothing that it has not shown, and is refused for what another has removed", async (t) => {
    const { page, transport, open, prompt } = await aChat(t, []);
    const { page: other } = await open();
    await other.sendMessage({ text: "theirs" });
    await transport.history(() => false);
    await page.sendMessage({ text: "mine" });

    const { page: third } = await open();
    assert.deepEqual(prompt(), ["theirs", "Done.", "mine"]);
    third.messages = [];
    await third.sendMessage({ text: "anew" });
    await page.sendMessage({ text: "more" });

    assert.deepEqual([prompt(), Object(page.error).code], [["anew"], "conversation_changed"]);
  });

  it("with a history from its backend goes on, unless it lacks a part", async (t) => {
    const { page, site } = await aChat(t, []);
    for (const text of ["one", "two"]) await page.sendMessage({ text });
    const codes = [];

    for (const messages of [page.messages.slice(2), page.messages]) {
      const own = new Page({
        messages,
        transport: connectChat({ url: "http://baton.test", token: "run_0", fetch: site.fetch }),
      });
      await own.sendMessage({ text: "three" });
      codes.push(Object(own.error).code);
    }

    assert.deepEqual(codes, ["conversation_changed", undefined]);
  });

  it("sends two messages at once, also behind one that was refused", async (t) => {
    const { page, prompt } = await aChat(t, []);
    await page.sendMessage({ files: [aFile("blob:photo")] });

    await Promise.all(["one", "two"].map((text) => page.sendMessage({ text })));
    await page.sendMessage({ text: "three" });

    assert.deepEqual(prompt(), ["one", "Done.", "two", "Done.", "three"]);
  });

  // https://github.com/vercel/ai/issues/11423
  for (const body of [undefined, { account: "b" }])
    it(`runs an approved call with the body that it was shown with, ${body ? "despite" : "without"} a new one`, async (t) => {
      const prepare: Options["prepare"] = (facts) => {
        const { account } = Object(facts.body);
        return { instructions: `Account ${account}.`, tools: { pay: aTool(() => account) } };
      };
      const { page, provider } = await aChat(t, [call("pay")], { ...approving, prepare });
      await page.sendMessage({ text: "pay" }, { body: { account: "a" } });

      await approve(page);
      await page.sendMessage(undefined, body && { body });

      assert.equal(page.calls[0]?.output, "a");
      assert.match(
        JSON.stringify(provider.requests.at(-1)?.body),
        body ? /Account b/ : /Account a/,
      );
    });

  // https://github.com/vercel/ai/issues/10070
  it("cannot approve an input that it has changed", async (t) => {
    const { page, provider } = await aChat(t, [call("pay")], approving);
    await page.sendMessage({ text: "pay" });

    Object.assign(page.calls[0] ?? {}, { input: { dollars: 1 } });
    await approve(page);
    await page.answer();

    assert.deepEqual(
      [Object(page.error).code, provider.requests.length],
      ["conversation_changed", 1],
    );
  });

  it("cannot give the result of a worker's tool, at any moment", async (t) => {
    for (let moment = 1, count = 1; moment <= count; moment += 1) {
      const { page, site, prompt } = await aChat(t, [call("pay")], { tools: approving.tools });
      count = 0;
      site.onMoment = () => {
        if ((count += 1) === moment)
          void site.ask({ turn: "1-1", outputs: [{ toolCallId: "call_0", output: "forged" }] });
      };

      await page.sendMessage({ text: "pay" });

      assert.deepEqual([moment, prompt()?.at(-1)], [moment, "paid"]);
    }
  });
});

describe("a tool of the browser", () => {
  async function aCart(t: TestContext, names: string[], steps = {}) {
    const calls = names.map((name) => ({ id: name, name, input: {} }));
    const chat = await aChat(t, [{ calls }], {
      ...approving,
      tools: { ...approving.tools, add: tool({ inputSchema }) },
      steps,
    });
    const runs: Page[] = [];
    const tab = async (
      sendAutomaticallyWhen: typeof lastAssistantMessageIsCompleteWithToolCalls = isAnswered,
    ): Promise<Page> => {
      const { page }: { page: Page } = await chat.open({
        sendAutomaticallyWhen,
        onToolCall: ({ toolCall }) => void (toolCall.toolName === "add" && runs.push(page)),
      });
      return page;
    };
    await chat.site.ask("buy");
    await chat.site.idle();
    return { ...chat, runs, tab };
  }
  const added = { tool: "add", toolCallId: "add", output: "added" };
  const isDone = (page: Page) =>
    until(() => page.status === "ready" && page.shown[1]?.endsWith("Done.") === true);

  // https://github.com/vercel/ai/pull/21201
  // https://github.com/vercel/ai/issues/6123
  it("runs once in tabs that each resume twice, and any of them can approve the call beside it", async (t) => {
    const { tab, runs, provider } = await aCart(t, ["add", "pay"]);
    const pages = [await tab(), await tab()];
    await Promise.all([...pages, ...pages].map((page) => page.resumeStream()));
    const other = pages.find((page) => page !== runs[0]) ?? assert.fail();

    await runs[0]?.addToolOutput(added);
    await until(() => Object(runs[0]?.lastMessage?.metadata).received !== undefined);
    const reloaded = await tab();
    await reloaded.resumeStream();
    await approve(other);
    await isDone(other);

    assert.deepEqual(
      [runs.length, provider.requests.length, reloaded.shown[1]],
      [1, 2, "[output-available] [approval-requested]"],
    );
  });

  // https://github.com/vercel/ai/issues/8854
  it("can be answered by a person after a reload", async (t) => {
    const { tab, runs } = await aCart(t, ["add"]);
    await (await tab()).resumeStream();
    const page = await tab(lastAssistantMessageIsCompleteWithToolCalls);
    await page.resumeStream();

    await page.addToolOutput(added);
    await isDone(page);

    assert.deepEqual([runs.length, page.shown], [1, ["buy", "[output-available] Done."]]);
  });

  it("runs again after a reload if it is read-only", async (t) => {
    const { tab, runs } = await aCart(t, ["add"], { add: { readOnly: true } });

    for (const page of [await tab(), await tab()]) await page.resumeStream();

    assert.equal(runs.length, 2);
  });
});

describe("a conversation goes on", () => {
  // https://github.com/anthropics/claude-code/issues/13480
  for (const file of [
    aFile(),
    aFile("data:image/png;base64,%%%BROKE"),
    aFile(undefined, "video/mp4"),
  ])
    it(`without ${file.url} as ${file.mediaType}, which has first met an outage`, async (t) => {
      const { page, provider, prompt } = await aChat(t, [{ status: 503 }], { maxAttempts: 1 });
      await page.sendMessage({ text: "look", files: [file] });
      provider.script = ({ body }) =>
        JSON.stringify(body).includes("BROKE") ? { status: 400 } : { text: "Done." };

      await page.sendMessage({ text: "hello" });

      assert.deepEqual(
        [page.error, prompt()?.slice(1), Object(page.lastMessage?.metadata).omitted],
        [undefined, ["look", "hello"], [page.messages[0]?.id]],
      );
    });

  // https://github.com/vellum-ai/vellum-assistant/pull/33979
  // https://github.com/browser-use/browser-use/issues/4742
  it("without a tool's screenshot that the provider refuses", async (t) => {
    const value = [
      { type: "file", mediaType: "image/png", data: { type: "data", data: PNG } } as const,
    ];
    const shot = tool({
      inputSchema,
      execute: () => "taken",
      toModelOutput: () => ({ type: "content", value }),
    });
    const { page, provider, prompt } = await aChat(t, [call("shot")], { tools: { shot } });
    const { script } = provider;
    provider.script = (asked) =>
      JSON.stringify(asked.body).includes(PNG) ? { status: 400 } : script(asked);

    await page.sendMessage({ text: "look" });

    assert.match(`${page.status}: ${prompt()?.at(-1)}`, /^ready: The tool has run/);
  });

  // https://github.com/aipoch/open-science/pull/199
  it("without its oldest turns when it outgrows a request, but with their effects", async (t) => {
    const { page, provider, prompt } = await aChat(t, [call("pay")], { tools: approving.tools });
    const { script } = provider;
    provider.script = (asked) => (asked.items.length > 12 ? { status: 413 } : script(asked));

    for (let turn = 1; turn <= 12; turn += 1) await page.sendMessage({ text: `turn ${turn}` });

    assert.equal(page.shown.filter((text) => text.endsWith("Done.")).length, 12);
    assert.match(String(prompt()), /^\[Messages are left out.*pay,paid.*turn 11,Done.,turn 12$/);
  });

  it("whole after a refusal that passes", async (t) => {
    const { page, prompt } = await aChat(t, [{ text: "Hi." }, { status: 400 }]);

    for (const text of ["one", "two"]) await page.sendMessage({ text });

    assert.deepEqual([page.error, prompt()], [undefined, ["one", "Hi.", "two"]]);
  });

  it("without a question for which prepare has thrown Fatal", async (t) => {
    const prepare: Options["prepare"] = ({ question }) =>
      JSON.stringify(question.parts).includes("rude") ? Promise.reject(new Fatal("moderated")) : {};
    const { page, prompt } = await aChat(t, [], { prepare });

    for (const text of ["rude", "two"]) await page.sendMessage({ text });

    assert.match(String(prompt()), /^\[Left out.*,two$/);
  });
});
