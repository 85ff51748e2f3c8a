/** Trouble is visible within minutes: a task whose attempts all fail, a stalled task, a paused one, and jobs at a limit. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, task } from "@baton/sdk";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import type { QueueHealthList } from "../src/gen/api.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const webhook = task({
  name: "deliver-webhook",
  maxAttempts: 25,
  retry: { strategy: "fixed", base: "1h", jitter: "none" },
  run: (_input: null) => Promise.reject(new Error("The endpoint answered 503")),
});
const invoice = task({ name: "invoice", run: (_input: null) => Promise.reject(new Fatal("No")) });
const report = task({ name: "report", run: (_input: null) => null });
const sync = task({ name: "sync", run: (_input: null) => null });
const limited = task({ name: "limited", run: (_input: null) => null });

const nulls = (length: number) => Array.from({ length }, () => null);

describe("trouble in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [webhook, invoice, report, sync, limited]);
    const { client } = site;
    await client.enqueueMany(webhook, nulls(30));
    await until(async () => {
      const { items } = await site.api<QueueHealthList>("GET", "statistics/queues");
      return items[0]?.retrying === 30;
    });
    await site.skipTime(60_000);
    await (await client.enqueueMany(invoice, nulls(1))).settled();
    await client.enqueueMany(report, nulls(4), { queue: "misspelt" });
    await client.holds.pause("task", "sync", { reason: "The partner moves" });
  });

  it("lists a task with hourly retries above a newer dead job, and links to all its jobs", async (test) => {
    const page = await site.visit(test, "");
    const failures = page.getByRole("list", { name: "Failures" });
    await failures.getByText(/30 jobs.*The endpoint answered 503/).waitFor();

    assert.deepEqual(await failures.getByRole("link").allInnerTexts(), [
      "deliver-webhook",
      "invoice",
    ]);
    await checkScreen(page, "failing-overview");
    await failures.getByRole("link", { name: "deliver-webhook" }).click();
    await page.getByText("30 jobs in all").waitFor();
  });

  it("marks the stalled and the paused task, and puts them first", async (test) => {
    const page = await site.visit(test, "tasks");

    await page.getByRole("row", { name: /^report stalled 4 jobs/ }).waitFor();
    await page.getByRole("row", { name: /^sync paused/ }).waitFor();

    const names = await page.locator("[data-row]:visible").allInnerTexts();
    assert.deepEqual(names.slice(0, 3), ["report", "sync", "deliver-webhook"]);
    await checkScreen(page, "troubled-tasks");
  });

  it("says on a stalled task's page that its worker cannot take its jobs", async (test) => {
    const page = await site.visit(test, "tasks/report");

    await page.getByText("Jobs have no worker: 4 jobs in the queue misspelt.").waitFor();
    await page.getByText("1, but none for its jobs in misspelt").waitFor();
    await checkScreen(page, "stalled-task");
  });

  it("resumes and pauses a task on its page", async (test) => {
    const page = await site.visit(test, "tasks/sync");
    const note = page.getByText("This task is paused");
    await page.getByText("The partner moves").waitFor();
    await checkScreen(page, "paused-task");

    await page.getByRole("button", { name: "Resume sync" }).click();
    await note.waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Pause" }).click();

    await note.waitFor();
  });

  it("leads from a queue whose jobs wait at a limit to Limits, which a phone can show", async (test) => {
    const rate = { count: 1, perMs: 3_600_000 };
    await site.api("PUT", "limits/partner", { task: "limited", count: 10, rate });
    await site.client.enqueueMany(limited, nulls(3));
    const page = await site.visit(test, "queues/default", {
      viewport: { width: 390, height: 900 },
    });
    const link = page.getByRole("link", { name: "Open the limits" }).first();
    await link.waitFor();

    await link.click();

    await page.getByRole("cell", { name: /10 at a time ?, 1 in/ }).waitFor();
    await checkScreen(page, "limits");
    await page.goBack();
    await link.waitFor();
    await checkScreen(page, "limited-queue");
  });

  it("shows a tripped breaker with its last error and its next probe", async (test) => {
    const breaker = { failures: 1, probeMs: 600_000 };
    const key = "${tags.customer?}";
    await site.api("PUT", "limits/endpoints", { task: "deliver-webhook", key, breaker });
    await site.client.enqueue(webhook, null, { tags: ["customer:acme"] });

    const page = await site.visit(test, "limits");

    const row = page.getByRole("row", { name: /endpoints for acme/ });
    assert.match(await row.innerText(), /The endpoint answered 503[^]*in \d+ m/);
    await checkScreen(page, "breakers");
    await page.getByRole("button", { name: "Edit endpoints" }).click();
    assert(await page.getByRole("checkbox", { name: /Circuit breaker/ }).isChecked());
    await checkScreen(page, "breaker-dialog");
  });
});
