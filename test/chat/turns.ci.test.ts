/** The rules of docs/chat-reference.md that generated conversations do not reach. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durableChat, type ChatAgent } from "@baton/sdk/ai";
import { simulateReadableStream, tool } from "ai";
import { MockLanguageModelV4 } from "ai/test";
import { z } from "zod";

import { until } from "../../packages/server/test/until.ts";
import { aChat, aTool, call, type Options } from "./a-chat.ts";
import type { Said } from "./providers.ts";

describe("a turn", () => {
  it("keeps its partial text at a stop, which the next turn does not get", async (t) => {
    const { page, site, prompt, transport } = await aChat(t, [{ text: "Half an", breaks: "hang" }]);
    const sent = page.sendMessage({ text: "one" });
    await until(() => page.shown[1] === "Half an");

    await Promise.all([page.stop(), sent]);
    await until(async () => (await transport.history()).length === 2);
    await site.ask({ stop: "1-1" });
    await page.sendMessage({ text: "two" });

    assert.deepEqual(
      [prompt(), page.shown],
      [
        ["one", "Half an", "two"],
        ["one", "Half an", "two", "Done."],
      ],
    );
  });

  it("ends when its model stalls, and tells the page while it waits", async (t) => {
    const stalls: Said[] = [1, 2].map((n) => ({ text: `Try ${n}`, breaks: "hang" }));
    const { page, site } = await aChat(t, stalls, { maxAttempts: 2, timeout: { chunkMs: 300 } });

    await page.sendMessage({ text: "one" });

    assert.deepEqual(
      [page.error?.message, page.shown[1]],
      ["The model is not available.", "Try 2"],
    );
    assert.match(JSON.stringify(site.chunks("chat:turn:1-1")), /"retrying"/);
    assert.match(JSON.stringify(site.chunks("chat:calls")), /not answered in time/);
  });

  it("repeats a response that has broken off", async (t) => {
    const { page } = await aChat(t, [{ text: "Half an", breaks: "close" }]);

    await page.sendMessage({ text: "one" });

    assert.deepEqual(page.shown, ["one", "Done."]);
  });

  it("that is queued is in the history, and its stop reaches the running one", async (t) => {
    const { page, open, site, provider } = await aChat(t, [{ text: "Half an", breaks: "hang" }]);
    const sent = page.sendMessage({ text: "one" });
    await until(() => page.shown[1] === "Half an");
    await site.ask("two");
    await until(async () => (await open()).page.shown.includes("two"));

    const other = await open();
    await other.transport.reconnectToStream({ chatId: "" }).then((stream) => stream?.cancel());
    await Promise.all([other.transport.stop(), sent]);
    await site.idle();

    assert.deepEqual(
      [(await open()).page.shown, provider.requests.length],
      [["one", "Half an", "two", ""], 1],
    );
  });

  it("fails at once for a wait that is too long, and keeps its message", async (t) => {
    const { page, prompt, provider } = await aChat(t, [
      { status: 429, headers: { "retry-after": "3600" } },
    ]);

    for (const text of ["one", "two"]) await page.sendMessage({ text });

    assert.deepEqual([provider.requests.length, prompt()], [2, ["one", "two"]]);
  });

  it("asks the provider only once to check signatures from before a new prompt", async (t) => {
    const { page, site, version, provider } = await aChat(t, [], { instructions: "Be brief." });
    await page.sendMessage({ text: "one" });

    site.deploy(version({ instructions: "Be kind." }));
    for (const text of ["two", "three"]) await page.sendMessage({ text });

    assert.equal(page.shown.at(-1), "Done.");
    assert.deepEqual(
      provider.requests.map(({ body }) => JSON.stringify(body).includes("drop_block")),
      [false, true, true],
    );
    assert.deepEqual(
      site.chunks("chat:calls").map((one) => Object(one).instructions),
      ["Be brief.", "Be kind.", undefined],
    );
  });

  it("downloads a link once, and gives its bytes back in later generations", async (t) => {
    let count = 0;
    const download: ChatAgent["download"] = async (links) =>
      links.map(
        () => ((count += 1), { data: Buffer.from("%PDF-1"), mediaType: "application/pdf" }),
      );
    const { page, site, provider } = await aChat(t, [], { download });
    await page.sendMessage({
      text: "read",
      files: [{ type: "file", mediaType: "application/pdf", url: "https://files.invalid/a" }],
    });

    for (let turn = 0; turn < 13; turn += 1) await page.sendMessage({ text: "more" });
    await page.sendMessage({ text: "last" });

    assert.deepEqual([count, site.generation, page.error], [1, 2, undefined]);
    assert.match(JSON.stringify(provider.requests.at(-1)?.body), new RegExp(btoa("%PDF-1")));
  });

  it("waits for the approval of a tool that the provider runs", async (t) => {
    const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } };
    const hosted = {
      toolCallId: "c",
      toolName: "mcp.refund",
      providerExecuted: true,
      dynamic: true,
    };
    const responses = [
      [
        { ...hosted, type: "tool-call", input: "{}" },
        { type: "tool-approval-request", approvalId: "theirs", toolCallId: "c" },
      ],
      [
        { ...hosted, type: "tool-call", input: "{}" },
        { ...hosted, type: "tool-result", result: "paid" },
      ],
    ];
    const finish = { type: "finish", usage, finishReason: { unified: "stop", raw: "stop" } };
    const model = new MockLanguageModelV4({
      doStream: async () => ({
        stream: simulateReadableStream({ chunks: Object([...(responses.shift() ?? []), finish]) }),
      }),
    });
    const { page } = await aChat(t, [], { model });
    await page.sendMessage({ text: "refund" });

    await page.addToolApprovalResponse({ id: page.calls[0]?.approval?.id ?? "", approved: true });
    await page.answer();

    assert.match(
      JSON.stringify(model.doStreamCalls[1]?.prompt.at(-1)),
      /"approvalId":"theirs","approved":true/,
    );
    assert.deepEqual([page.calls.at(-1)?.output, page.error], ["paid", undefined]);
  });
});

describe("a call", () => {
  const toolApproval = { refund: "user-approval" } as const;

  it("does not run if a deployment would read its approved input as another", async (t) => {
    const paid: unknown[] = [];
    const tools = (amount: z.ZodType) => ({
      refund: aTool((input) => paid.push(input), Object(z.object({ amount }))),
    });
    const { page, site, version, prompt } = await aChat(t, [call("refund", { amount: 5 })], {
      tools: tools(z.number()),
      toolApproval,
    });
    await page.sendMessage({ text: "refund" });

    site.deploy(
      version({ tools: tools(z.number().transform((dollars) => dollars * 100)), toolApproval }),
    );
    await page.addToolApprovalResponse({ id: page.calls[0]?.approval?.id ?? "", approved: true });
    await page.answer();

    assert.deepEqual(
      [paid, prompt()?.at(-1)],
      [[], "The tool has changed since this call, which was not run."],
    );
  });

  it("does not run if a deployment denies it before its approval", async (t) => {
    const tools = { refund: aTool(() => assert.fail()) };
    const { page, site, version, prompt } = await aChat(t, [call("refund")], {
      tools,
      toolApproval,
    });
    await page.sendMessage({ text: "refund" });

    site.deploy(version({ tools, toolApproval: { refund: "denied" } }));
    await page.addToolApprovalResponse({ id: page.calls[0]?.approval?.id ?? "", approved: true });
    await page.answer();

    assert.match(prompt()?.at(-1) ?? "", /^A rule has denied/);
  });

  it("gets an id of its own beside another with the same, and outlasts an error of prepare", async (t) => {
    let [count, prepared] = [0, 0];
    const twice = { calls: [1, 2].map(() => ({ id: "c", name: "count", input: {} })) };
    const prepare = () => ((prepared += 1) === 2 ? Promise.reject(new Error("reset")) : {});
    const { page, provider } = await aChat(t, [twice], {
      tools: { count: aTool(() => (count += 1)) },
      prepare,
    });

    await page.sendMessage({ text: "count" });

    assert.deepEqual(
      [page.shown[1], count, provider.faults],
      ["[output-available] [output-available] Done.", 2, []],
    );
  });

  it("is not in doubt when prepare fails in its last attempt", async (t) => {
    let prepared = 0;
    const prepare = () => ((prepared += 1) === 2 ? Promise.reject(new Error("reset")) : {});
    const { page, site, prompt } = await aChat(t, [call("pay")], {
      tools: { pay: aTool(() => assert.fail("It has run.")) },
      steps: { pay: { maxAttempts: 1 } },
      prepare,
    });

    await page.sendMessage({ text: "pay" });

    assert.match(prompt()?.at(-1) ?? "", /not available: reset$/);
    assert.deepEqual(site.unresolved, []);
  });

  it("runs with the computed defaults that were shown", async (t) => {
    const paid: unknown[] = [];
    const refund = aTool(
      (input) => paid.push(input),
      Object(z.object({ id: z.string().transform(() => crypto.randomUUID()) })),
    );
    const { page } = await aChat(t, [call("refund", { id: "" })], {
      tools: { refund },
      toolApproval,
    });
    await page.sendMessage({ text: "refund" });
    const [{ input, approval } = assert.fail()] = page.calls;

    await page.addToolApprovalResponse({ id: approval?.id ?? "", approved: true });
    await page.answer();

    assert.deepEqual(paid, [input]);
  });

  it("with approvers cannot be decided by the page, and its response stays open for them", async (t) => {
    const steps = { refund: { approval: { approvers: { roles: ["finance"] } } } };
    const { page, site } = await aChat(t, [call("refund")], {
      tools: { refund: aTool(() => "paid") },
      toolApproval,
      steps,
    });
    const sent = page.sendMessage({ text: "refund" });
    await until(() => page.calls[0]?.approval !== undefined);
    const id = page.calls[0]?.approval?.id ?? "";

    const { error } = await site.ask({ turn: "1-1", approvals: [{ id, approved: true }] });
    site.decide(id, true);
    await sent;

    assert.deepEqual(
      [Object(error).code, page.shown[1]],
      ["permission_denied", "[output-available] Done."],
    );
  });

  it("of the page runs after its approval, and its output is validated", async (t) => {
    const refund = tool({ inputSchema: z.object({}), outputSchema: z.number() });
    const { page, prompt } = await aChat(t, [call("refund")], { tools: { refund }, toolApproval });
    await page.sendMessage({ text: "refund" });

    await page.addToolApprovalResponse({ id: page.calls[0]?.approval?.id ?? "", approved: true });
    await page.answer();
    assert.equal(page.shown[1], "[input-available]");
    await page.addToolOutput({ tool: "refund", toolCallId: "call_0", output: "many" });
    await page.answer();

    assert.match(prompt()?.at(-1) ?? "", /^The page has given an invalid result/);
  });

  it("reaches the page and its history with megabytes of output", async (t) => {
    const output = '"😀\\'.repeat(500_000);
    const { page, open } = await aChat(t, [call("read")], { tools: { read: aTool(() => output) } });

    await page.sendMessage({ text: "read" });

    assert.ok([page, (await open()).page].every(({ calls }) => calls[0]?.output === output));
  });

  it("is not repeated for a result that cannot be stored", async (t) => {
    let count = 0;
    const tools = { pay: aTool(() => BigInt((count += 1))) };
    const { page, prompt } = await aChat(t, [call("pay")], {
      tools,
      steps: { pay: { idempotent: true } },
    });

    await page.sendMessage({ text: "pay" });

    assert.equal(count, 1);
    assert.match(prompt()?.at(-1) ?? "", /^The tool has run/);
  });

  it("gets the tools of prepare, which closes each client that it opens", async (t) => {
    const events: string[] = [];
    const prepare: Options["prepare"] = ({ key, context }) => ({
      tools: { who: aTool(() => `${key} ${Object(context).user}`) },
      close: (events.push("open"), () => events.push("close")),
    });
    const { page, site, prompt } = await aChat(t, [call("who")], { prepare });

    await page.sendMessage({ text: "who" });
    site.deploy();
    await site.idle();

    assert.deepEqual(
      [prompt()?.at(-1), events.join()],
      ["7 ada", "open,close,open,close,open,close"],
    );
  });
});

describe("a chat", () => {
  it("refuses what a page must not send, and goes on", async (t) => {
    const { site, page, prompt } = await aChat(t, []);
    const file = { type: "file", mediaType: "text/plain", url: "file:///etc/hostname" };
    const deep = JSON.parse(`${"[".repeat(150)}${"]".repeat(150)}`);
    const parts = [{ type: "text", text: "hi" }];
    const messages = [
      { role: "system", parts },
      { parts: [file] },
      { parts: [{ type: "tool-refund" }] },
      { parts: [] },
      { parts, metadata: deep },
    ];

    for (const payload of [
      null,
      " ",
      7,
      { turn: "1-1", approvals: [7] },
      ...messages.map((one) => ({ message: { id: "1", role: "user", ...one } })),
    ])
      assert.equal(Object((await site.ask(payload))["error"]).code, "invalid_input");
    await page.sendMessage({ text: "one" });

    assert.deepEqual(prompt(), ["one"]);
  });

  it("ends after its idle timeout, also at an open approval", async (t) => {
    const options = {
      tools: { refund: aTool(() => assert.fail()) },
      toolApproval: { refund: "user-approval" },
      idleTimeout: "1d",
    } as const;
    const { site, page } = await aChat(t, [call("refund")], options);
    await page.sendMessage({ text: "refund" });
    await site.idle();

    await site.skipTime(86_400_000);

    assert.match(site.ends.join(), /"returned"/);
  });

  it("names a wrong option", () => {
    assert.throws(() => durableChat(Object({ name: "chat", model: "m", system: "" })), /system/);
    assert.throws(() => durableChat({ name: "chat" }), /needs a model/);
    assert.throws(() => durableChat({ name: "chat", model: "m", maxAttempts: 0 }), /maxAttempts/);
  });
});
