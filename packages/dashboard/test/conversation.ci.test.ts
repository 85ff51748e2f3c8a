/** The conversation of a chat in the dashboard: a real server, a real worker, and a real browser. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { before, describe, it } from "node:test";

import { aesCodec, createClient, createWorker, durable, task } from "@baton/sdk";
import { durableChat } from "@baton/sdk/ai";
import type { Locator, Page } from "playwright-core";
import { z } from "zod";

import { type Asked, Provider, type Said } from "../../../test/chat/providers.ts";
import { suiteCleanup } from "../../server/test/suite.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, assertAccessible, type Site } from "./a-site.ts";

const MARKUP = "<img src=x onerror=alert(1)> Refund order 7";
const FILE = { type: "file", filename: "bill.txt", mediaType: "text/plain" };
/** Spinners would take most of the CPU time. */
const CALM = { reducedMotion: "reduce" } as const;

function script({ items }: Asked): Said {
  const last = items.at(-1);
  if (last?.kind === "result") return { text: "The refund is on its way." };
  if (last?.kind === "user" && last.text === "Fail") return { status: 401 };
  if (last?.kind === "user" && last.text === "Go on") return { text: "So far", breaks: "hang" };
  const calls = [
    { id: "a", name: "find", input: { order: "seven" } },
    { id: "b", name: "erase", input: { order: 7 } },
    { id: "c", name: "refund", input: { order: 7 } },
  ];
  return { text: "Let me look.", calls };
}

const turn = (page: Page, number: number): Locator =>
  page.getByRole("article", { name: `Turn ${number}`, exact: true });
const shows = (within: Locator, hasText: string | RegExp): Promise<void> =>
  within.filter({ hasText }).waitFor();

describe("a conversation in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  const forged = durable({
    name: "forged",
    run: (_input, ctx) =>
      ctx.step("write", async (step) => {
        const turns = Array.from({ length: 500 }, (_, index) => ({
          turn: `1-${index + 1}`,
          state: "done",
          question: { parts: [null, { type: "text", text: `Question ${index + 1}` }] },
        }));
        await step.stream("chat:turns").pipe([null, { type: "data-piece" }, ...turns]);
      }),
  });
  let site: Site;
  let instructions = "Help the customers.";

  before(async () => {
    site = await aSite(cleanup, [task({ name: "idle", run: () => null })]);
    const provider = await Provider.start();
    cleanup.after(() => provider[Symbol.dispose]());
    provider.script = script;
    const tool = { inputSchema: z.object({ order: z.number() }), execute: () => ({ paid: 12 }) };
    const support = durableChat({
      name: "support",
      model: provider.model("anthropic"),
      tools: { find: tool, erase: tool, refund: tool },
      toolApproval: { erase: "denied", refund: "user-approval" },
      prepare: () => ({ instructions }),
    });
    const { address, apiKey } = site;
    const worker = createWorker({ address, apiKey, workflows: [support, forged] });
    cleanup.after(() => worker.stop());
    await worker.start();
  });

  it("follows its turns, takes an approval, and is hidden without payloads:read", async (test) => {
    const say = (payload: unknown) =>
      site.client.runs.send({ workflow: "support", key: "k", start: {} }, { name: "say", payload });
    const ask = (id: string, text: string, ...files: readonly object[]) =>
      say({ message: { id, role: "user", parts: [...files, { type: "text", text }] } });
    const { runId } = await ask("one", MARKUP, { ...FILE, url: "data:text/plain;base64,aGk=" });
    const page = await site.visit(test, `runs/${runId}`, CALM);
    const call = (name: string): Locator => page.getByRole("group", { name: `Call of ${name}` });

    await shows(turn(page, 1), MARKUP);
    await shows(turn(page, 1), "bill.txt text/plain · 2 B");
    await shows(call("find"), /^findinvalid/);
    await shows(call("erase"), /^erasedenied/);
    await call("refund").getByRole("button", { name: "Approve" }).waitFor();
    assert.equal(await page.getByRole("button", { name: "Approve" }).count(), 1);
    await assertAccessible(page);
    await page.getByRole("button", { name: "Approve" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Approve" }).click();
    await shows(call("refund"), /^refundrun.*"paid": 12/s);
    await shows(turn(page, 1), /doneclaude-sonnet-5-522 tokens in.*on its way/s);

    instructions = "Be brief.";
    await ask("two", "Fail");
    await shows(turn(page, 2), /The turn has failed.*status 401/);
    await turn(page, 2).getByText("Instructions changed").click();
    await shows(turn(page, 2), "Be brief.");
    await ask("two", "Go on");
    await shows(turn(page, 2), "replaced by turn 3");
    await shows(turn(page, 3), /running.*So far/);
    await say({ stop: "1-3" });
    await shows(turn(page, 3), /stopped.*So far/);
    await page.getByText(/^3 turns · 22 tokens in/).waitFor();

    await page.getByRole("button", { name: "Table" }).click();
    const streams = page.getByRole("combobox", { name: "Shown stream" });
    await streams.waitFor();
    assert.deepEqual(await streams.locator("option").allInnerTexts(), ["chat:calls", "chat:turns"]);

    await site.api("PUT", "roles/watcher", { permissions: ["runs:read"] });
    const key = await site.aKey({ roles: ["watcher"] });
    // A request for a stream would be refused, and so fail the visit.
    const other = await site.visit(test, `runs/${runId}`, { key, ...CALM });
    await other.getByText("The conversation is hidden").waitFor();
    await other.getByText("The input and the output are hidden").waitFor();
    assert.doesNotMatch(await other.content(), /Refund order/);
  });

  it("opens at the newest of 500 turns, and leaves out malformed chunks", async (test) => {
    const { id } = await site.client.runs.start(forged, null);
    const page = await site.visit(test, `runs/${id}`, CALM);

    await page.getByText("2 malformed chunks are left out").waitFor();
    await shows(turn(page, 500), "Question 500");
    const { y = Infinity, height = 0 } = (await turn(page, 500).boundingBox()) ?? {};
    const bottom = y + height;
    assert.ok(bottom <= (page.viewportSize()?.height ?? 0), `its bottom is at ${bottom}`);
    assert.equal(await page.getByRole("article").count(), 20);
    await page.getByRole("button", { name: "Show earlier turns (480)" }).click();
    await shows(turn(page, 461), "Question 461");
  });

  it("says that it is encrypted", async (test) => {
    const codec = aesCodec(`key-1:${randomBytes(32).toString("base64")}`);
    const options = { address: site.address, apiKey: site.apiKey, codec };
    const secret = durable({
      name: "secret",
      run: (_input, ctx) =>
        ctx.step("write", (step) => step.stream("chat:turns").write({ turn: "1-1" })),
    });
    const worker = createWorker({ ...options, workflows: [secret] });
    test.after(() => worker.stop());
    await worker.start();
    const client = createClient(options);
    test.after(() => client.close());
    const { id } = await client.runs.start(secret, null);

    const page = await site.visit(test, `runs/${id}`, CALM);

    await page.getByText("with the key key-1 can read it").waitFor();
  });
});
