/** Streams, messages and large values in the dashboard: a real server, and a real browser. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { json } from "node:stream/consumers";
import { before, describe, it } from "node:test";

import { aesCodec, createClient, createWorker, durable, task } from "@baton/sdk";
import type { Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, assertAccessible, type Site } from "./a-site.ts";

const region = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const shows = (page: Page, name: string, hasText: RegExp) =>
  region(page, name).filter({ hasText }).waitFor();

describe("live work in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  const [seen, over] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const flaky = task({
    name: "flaky",
    retry: { strategy: "fixed", baseMs: 0 },
    async run(_input, ctx) {
      await ctx.stream("answer").pipe(["<b>attempt ", `${ctx.job.attempt}\u202e`]);
      await seen.promise;
      if (ctx.job.attempt === 1) throw new Error("on purpose");
    },
  });
  const measure = task({ name: "measure", run: ({ text }: { text: string }) => text.length });
  const chat = durable({
    name: "chat",
    async run(_input, ctx) {
      await ctx.publish("topic", "refund");
      await ctx.step("think", async (step) => {
        step.progress({ done: 3 });
        await step.stream("answer").write({ type: "text-delta", text: "Hello" });
        await step.stream("rows").write({ row: 1 });
        await over.promise;
      });
    },
  });
  let site: Site;

  before(async () => {
    site = await aSite(cleanup, [flaky, measure]);
    const worker = createWorker({ address: site.address, apiKey: site.apiKey, workflows: [chat] });
    cleanup.after(() => worker.stop());
    for (const gate of [seen, over]) cleanup.after(() => gate.resolve());
    await worker.start();
  });

  it("follows the stream of a job, and shows only its last attempt", async (test) => {
    const { id } = await site.client.enqueue(flaky, null);
    const page = await site.visit(test, `jobs/${id}`);
    await shows(page, "Chunks", /^<b>attempt 1\\u202e$/);

    seen.resolve();

    await shows(page, "Chunks", /^<b>attempt 2\\u202e$/);
    await page.reload();
    await shows(page, "Chunks", /^<b>attempt 2\\u202e$/);
  });

  it("shows the key, state, unread messages, streams and progress of a run", async (test) => {
    const to = { workflow: "chat", key: "user-7", start: {} };
    const { runId } = await site.client.runs.send(to, { name: "say" });
    const page = await site.visit(test, `runs/${runId}`);

    await page.getByText("key user-7", { exact: true }).waitFor();
    await page.getByText("1 unread message", { exact: true }).waitFor();
    await shows(page, "published state", /"topic": "refund"/);
    await shows(page, "Chunks", /^Hello$/);
    await page.getByRole("combobox", { name: "Shown stream" }).selectOption("rows");
    await shows(page, "Chunks", /^\{"row":1\}$/);
    await assertAccessible(page);
    await page.goto(`${site.origin}/ui/runs/${runId}?step=think&view=table`);
    await page.getByRole("cell", { name: "publishes state", exact: true }).waitFor();
    await shows(page, "progress", /"done": 3/);
  });

  it("shows an open stream in more tabs than the browser has connections", async (test) => {
    const { id } = await site.client.runs.start(chat, null);
    const first = await site.visit(test, `runs/${id}`);

    for (let count = 0; count < 6; count += 1) {
      const page = await first.context().newPage();
      // Six spinners would take most of the CPU time.
      await page.emulateMedia({ reducedMotion: "reduce" });
      await page.goto(first.url());
      await shows(page, "Chunks", /^Hello$/);
    }
  });

  it("offers a nested stored value for download, and runs a copy by reference", async (test) => {
    const text = randomBytes(1_000_000).toString("hex");
    const { id } = await site.client.enqueue(measure, { text });
    const page = await site.visit(test, `jobs/${id}`);
    await shows(page, "input", /"text": Stored value, 2\.0 MB/);

    const [download] = await Promise.all([
      page.waitForEvent("download"),
      region(page, "input").getByRole("link", { name: "Download" }).click(),
    ]);
    assert.ok((await json(await download.createReadStream())) === text);
    assert.equal(await page.getByRole("heading", { name: "Streams" }).count(), 0);
    await page.getByRole("link", { name: "Run a copy" }).click();
    const [submit] = await Promise.all([
      page.waitForRequest((request) => request.method() === "POST"),
      page.getByRole("button", { name: "Run", exact: true }).click(),
    ]);

    assert.match(submit.postData() ?? "", /"stored:/);
    await shows(page, "result", /^2000000$/);
  });

  it("describes stored values in a comparison and in the whole text", async (test) => {
    const submit = (letter: string) =>
      site.client.enqueue(
        "measure",
        { text: letter.repeat(2_000_000), rest: "r".repeat(30_000) },
        { queue: "idle" },
      );
    const [one, other] = [await submit("a"), await submit("b")];
    const page = await site.visit(test, `compare?a=${one.id}&b=${other.id}`);
    const described = page.getByText(/<Stored value, 2\.0 MB \(/);

    await described.nth(1).waitFor();
    await page.goto(`${site.origin}/ui/jobs/${one.id}`);
    await page.getByRole("button", { name: /^Show all/ }).click();
    await described.waitFor();
  });

  it("names the key of an encrypted value of any size", async (test) => {
    const codec = aesCodec(`key-1:${randomBytes(32).toString("base64")}`);
    const client = createClient({ address: site.address, apiKey: site.apiKey, codec });
    test.after(() => client.close());

    for (const length of [50_000, 2_000_000]) {
      const { id } = await client.enqueue(measure, { text: "x".repeat(length) }, { queue: "idle" });
      await shows(await site.visit(test, `jobs/${id}`), "input", /^Encrypted with key key-1$/);
    }
  });
});
