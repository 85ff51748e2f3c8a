/** The screens that tell what is not making progress, on a day with one trouble of each kind. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createWorker, durable, Fatal, task } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";
import type { Locator } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import type { QueueHealthList, WorkHealthList } from "../src/gen/api.ts";
import { isSystemTask } from "../src/system-work.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { questionAbout, untilPlanned } from "./a-question.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const invoice = task({
  name: "send-invoice",
  description: "Mails the invoice of an order.",
  run({ isBounced }: { readonly isBounced?: boolean }) {
    if (isBounced) throw new Fatal("connect ECONNREFUSED smtp.example.com:587");
  },
});
const webhook = task({
  name: "deliver-webhook",
  maxAttempts: 25,
  retry: { strategy: "fixed", base: "1h", jitter: "none" },
  async run(_input: null, ctx) {
    await ctx.saveCheckpoint({ nextPage: 4 });
    throw new Error("The endpoint answered 503");
  },
});
const idle = task({ name: "export-orders", run: () => null });
const checkout = durable({
  name: "checkout",
  async run({ fault }: { readonly fault?: "charge" | "invoice" }, ctx) {
    const charge = () =>
      fault === "charge" ? Promise.reject(new Error("socket hang up")) : "ch_1";
    await ctx.step("charge", charge, { compensate: () => undefined });
    await ctx.call("invoice", "send-invoice", { isBounced: fault === "invoice" });
  },
});

const times = <Input>(length: number, input: Input) => Array.from({ length }, () => input);

async function cellsOf(row: Locator): Promise<readonly string[]> {
  await row.waitFor();
  return (await row.getByRole("cell").allInnerTexts()).map((text) =>
    text.replaceAll(/\s+/g, " ").trim(),
  );
}

it("knows every built-in task by its name", () => {
  assert.deepEqual(
    builtInTasks().filter(({ name }) => !isSystemTask(name)),
    [],
  );
});

describe("a day with troubles", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  let doubtedRunId: string;
  before(async () => {
    site = await aSite(cleanup, [invoice, webhook, idle]);
    const { address, apiKey, client } = site;
    const system = builtInTasks().filter(({ name }) => name === "http");
    for (const options of [
      { workflows: [checkout], slots: 5 },
      { tasks: system, queues: ["system"], slots: 100, name: "system (1)" },
    ]) {
      const worker = createWorker({ address, apiKey, ...options });
      cleanup.after(() => worker.stop());
      await worker.start();
    }
    const runIds = await Promise.all(
      [{ fault: "charge" } as const, { fault: "invoice" } as const, {}, {}].map(
        async (input) => (await client.runs.wait((await client.runs.start(checkout, input)).id)).id,
      ),
    );
    doubtedRunId = runIds[0] ?? "";
    await (
      await client.enqueueMany(invoice, [...times(91, {}), ...times(30, { isBounced: true })])
    ).settled();
    await client.enqueueMany(webhook, times(40, null));
    await client.enqueueMany(invoice, times(25, {}), { queue: "mails" });
    await client.holds.pause("queue", "night", { reason: "The warehouse moves" });
    await until(async () => {
      const { items } = await site.api<QueueHealthList>("GET", "statistics/queues");
      return items[0]?.retrying === 40;
    });
    // Servers write their counts every ten seconds.
    await until(async () => {
      const { items } = await site.api<WorkHealthList>("GET", "statistics/tasks");
      return items.every(({ durationMs }) => durationMs !== null) && items[1]?.succeeded === 93;
    });
  });

  it("ranks the overview's risks by harm, with exact counts, and counts the retrying jobs", async (test) => {
    const page = await site.visit(test, "");
    const risks = page.getByRole("region", { name: "Needs your attention" });
    await risks.getByText("25 waiting").waitFor();

    assert.deepEqual(await risks.getByRole("heading").allInnerTexts(), [
      "Possible wrong effects",
      "Stalled work",
      "Failures",
      "Housekeeping",
    ]);
    assert.doesNotMatch(await risks.innerText(), /at least/);
    await risks
      .getByRole("list", { name: "Possible wrong effects" })
      .getByText("charge of checkout")
      .waitFor();
    await risks.getByRole("list", { name: "Failures" }).getByText("31 jobs").waitFor();
    await page.getByText("40 failed attempts so far").waitFor();
    await page
      .getByRole("figure", { name: "Attempts" })
      .getByText(/[1-9]\d* failed or snoozed/)
      .waitFor();
    await checkScreen(page, "overview");

    await page.getByRole("link", { name: "40 retrying jobs" }).click();
    await page
      .getByRole("row", { name: /Tries again.*The endpoint answered 503/ })
      .first()
      .waitFor();
    await checkScreen(page, "retrying");
    await page.getByRole("link", { name: "deliver-webhook" }).first().click();
    await page.getByRole("heading", { name: "Checkpoint" }).waitFor();
    await page.getByText("nextPage").waitFor();
    await checkScreen(page, "checkpoint");
  });

  it("keeps the system worker apart from the user's workers and slots", async (test) => {
    const { items } = await site.api<{ items: { name: string; slots: number }[] }>(
      "GET",
      "workers",
    );
    const slots = items.reduce((sum, one) => sum + one.slots, 0) - 100;
    await (await site.visit(test, "")).getByText(`of ${slots} slots`).waitFor();

    const page = await site.visit(test, "cluster");
    const section = (name: string) =>
      page.locator("section", { has: page.getByRole("heading", { name, exact: true }) });

    await section("System workers").getByText("system (1)").waitFor();
    assert.equal(await section("Workers").getByText("system (1)").count(), 0);
    await checkScreen(page, "cluster");
  });

  it("shows the figures of each task and workflow, and built-in tasks apart", async (test) => {
    const page = await site.visit(test, "tasks");
    const row = (name: RegExp) => page.getByRole("row", { name });

    assert.deepEqual((await cellsOf(row(/^send-invoice/))).slice(1, 4), [
      "124",
      "25% 31 died still dead",
      "0",
    ]);
    assert.deepEqual((await cellsOf(row(/^deliver-webhook/))).slice(1, 4), [
      "0",
      "–",
      "40 40 failed attempts",
    ]);
    assert.deepEqual((await cellsOf(row(/^checkout/))).slice(1, 4), ["4", "50% 2 failed", "0"]);
    assert.deepEqual(await page.locator("[data-row]:visible").allInnerTexts(), [
      "send-invoice",
      "deliver-webhook",
      "export-orders",
      "checkout",
    ]);
    await page.getByText("2 built-in or internal tasks").click();
    await row(/^function:checkout/).waitFor();
    await checkScreen(page, "tasks");

    await page.getByRole("searchbox", { name: "Find a task or workflow" }).fill("INVOICE");
    await row(/^deliver-webhook/).waitFor({ state: "detached" });
    await page.getByRole("link", { name: "send-invoice" }).click();
    await page.getByText("31 jobs died").waitFor();
    await checkScreen(page, "task");
  });

  it("has the figures of a workflow on its page", async (test) => {
    const page = await site.visit(test, "tasks?period=1h");

    await page.getByRole("link", { name: "checkout", exact: true }).click();

    await page.getByRole("heading", { name: "Last hour" }).waitFor();
    await page.getByText("2 failed runs").waitFor();
    await checkScreen(page, "workflow");
  });

  it("lists the tasks without figures for a key that may not read them", async (test) => {
    await site.client.roles.put({ name: "lister", permissions: ["tasks:read"] });
    const key = await site.aKey({ roles: ["lister"] });

    const page = await site.visit(test, "tasks", { key, tolerated: /403/ });

    assert.deepEqual(await cellsOf(page.getByRole("row", { name: /^export-orders/ })), [
      "export-orders",
    ]);
  });

  it("shows the dead jobs and the missing workers of queues", async (test) => {
    const page = await site.visit(test, "queues");

    await page.getByRole("row", { name: /^mails No worker for send-invoice/ }).waitFor();
    await checkScreen(page, "queues");
    // The jobs of the two failed functions are dead too.
    await page.getByRole("link", { name: "33 dead in default" }).click();
    await page.getByText("smtp.example.com").first().waitFor();
  });

  it("begins a function's timeline with its first step, and names the step in its advice", async (test) => {
    const page = await site.visit(test, `runs/${doubtedRunId}`);
    const rows = page.getByRole("region", { name: "Timeline" }).getByRole("button");

    assert.match(await rows.first().innerText(), /^charge/);
    await page.getByText("Why, and how to prevent it").click();
    await page.getByText(/Baton cannot tell whether step charge took effect/).waitFor();
    await checkScreen(page, "unresolved");
    await page.getByRole("link", { name: "Show the function's own job and log" }).click();
    await page.getByRole("complementary", { name: "Step (function)" }).waitFor();
    await page.getByRole("button", { name: "Retry failed steps" }).click();
    await untilPlanned(page, /Nothing runs yet/);
    await questionAbout(page, "charge").waitFor();
    await checkScreen(page, "retry");
  });

  it("promises as many jobs as a redrive then redrives, and says why it skips the others", async (test) => {
    await site.client.holds.pause("task", "send-invoice");
    test.after(() => site.client.holds.resume("task", "send-invoice"));
    const page = await site.visit(test, "errors");

    await page.getByRole("button", { name: /^Redrive all send-invoice jobs/ }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByText("This will redrive 30 jobs.").waitFor();
    await dialog.getByText("1 job. A job that belongs to a run").waitFor();
    await checkScreen(page, "redrive");
    await dialog.getByRole("button", { name: "Redrive" }).click();

    await page.getByText("30 back in their queues · 1 skipped").waitFor();
  });

  it("dismisses a past failure, and offers that for no trouble that still goes on", async (test) => {
    const page = await site.visit(test, "");
    const stalled = page.getByRole("list", { name: "Stalled work" });
    const dismiss = page.getByRole("button", { name: "Dismiss send-invoice" });
    await stalled.waitFor();
    assert.equal(await stalled.getByRole("button", { name: "Dismiss" }).count(), 0);

    await dismiss.click();
    await checkScreen(page, "dismiss");
    await page.getByRole("dialog").getByRole("button", { name: "Dismiss" }).click();

    await dismiss.waitFor({ state: "detached" });
    const subjects = (await site.client.risks()).flatMap((risk) =>
      risk.subjects.map(({ name }) => `${risk.kind} ${name}`),
    );
    assert.ok(
      !subjects.includes("jobs_dead send-invoice") && subjects.includes("jobs_dead checkout"),
    );
  });

  it("dismisses dead jobs by a filter", async (test) => {
    const page = await site.visit(test, "");
    const entry = page.getByRole("listitem").filter({ hasText: "dead-letter queue" });
    const dismiss = entry.getByRole("button", { name: "Dismiss checkout" });
    await dismiss.waitFor();

    await entry.getByRole("button", { name: "What to do" }).click();
    await entry.getByRole("button", { name: "Dismiss by a filter" }).click();
    await page.getByLabel("Only of this task").fill("checkout");
    await checkScreen(page, "dismiss-many");
    await page.getByRole("dialog").getByRole("button", { name: "Dismiss" }).click();

    await dismiss.waitFor({ state: "detached" });
  });
});
