/** A link leads to the thing that it names, and a time says which zone it is in. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, task } from "@baton/sdk";
import type { Locator, Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { signed } from "../../server/test/webhooks/senders.ts";
import type { Schedule } from "../src/gen/api.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";
import { typeOver } from "./a-visit.ts";

const echo = task({ name: "echo", run: (input: unknown) => input });
const broken = task({
  name: "broken",
  run: (_input: unknown, { log }) => {
    log.info("connecting");
    throw new Fatal("The ledger is closed");
  },
});

const NEW_YORK = { timezoneId: "America/New_York" };
const KEY = "the signing key";
/** It ticks on New Year's Day, at 08:00 UTC. */
const YEARLY = {
  rule: { cron: ["0 9 1 1 *"], timeZone: "Europe/Berlin" },
  job: { task: "echo", input: "first" },
};
/** A time of day, with the word after it. */
const CLOCK = /\d\d:\d\d(?::\d\d(?:\.\d+)?)?\s*\S*/g;
const ZONED = /\d (?:UTC|E[SD]T|GMT[+-]\d)/;

const row = (page: Page, name: RegExp) => page.getByRole("row", { name });
const link = (within: Page | Locator, name: string) =>
  within.getByRole("link", { name, exact: true });
const click = (within: Page | Locator, name: string) =>
  within.getByRole("button", { name, exact: true }).click();
const heading = (page: Page, name: string) =>
  page.getByRole("heading", { name, exact: true }).waitFor();

describe("links and times in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [echo, broken]);
    await site.client.secrets.set("key", KEY, { tasks: [] });
    await putWorkflow("order", "any");
  });

  const putWorkflow = (name: string, input: string) =>
    site.api("PUT", `workflows/${name}`, { steps: { book: { task: "echo", input } } });
  const startRun = async (workflow: string) =>
    (await site.api<{ runId: string }>("POST", "runs", { workflow, input: null })).runId;
  const runNow = async (schedule: string) =>
    (await site.api<{ jobId: string }>("POST", `schedules/${schedule}/run`, {})).jobId;

  /** Saves a webhook, and sends it one delivery with this id. */
  async function deliver(name: string, target: object, id: string): Promise<void> {
    const { url } = await site.client.webhooks.put({
      ...{ name, scheme: "stripe", secrets: ["key"] },
      ...target,
    });
    const text = JSON.stringify({ id });
    const { headers } = await signed("stripe", KEY, { id: "", text });
    await fetch(url, { method: "POST", headers, body: text });
  }

  it("says that the version of a run was deleted, and gives its number to no other", async (test) => {
    for (const input of ["train", "bus", "ship"]) await putWorkflow("travel", input);
    const runId = await startRun("travel");
    const page = await site.visit(test, `runs/${runId}`, { tolerated: /status of 404/ });
    await link(page, "version 3").click();
    await page.getByText("input: ship").waitFor();

    await site.api("DELETE", "workflows/travel?version=3");
    await putWorkflow("travel", "plane");

    await page.reload();
    await page.getByText("Version 3 was deleted").waitFor();
    await link(page, "Show the latest version").click();
    await page.getByLabel("Compare with").selectOption("1");
    await page.getByText("− input: train").waitFor();
    const versions = page.getByLabel("Version of travel").getByRole("option");
    assert.deepEqual(await versions.allTextContents(), [
      "version 4, the latest",
      "version 2",
      "version 1",
    ]);
    await checkScreen(page, "versions-compared");
    await page.goto(`${site.origin}/ui/runs/${runId}`);
    await page.getByText("version 3, which was deleted").waitFor();
    await checkScreen(page, "run-of-deleted-version");
  });

  it("edits the version that is shown, and saves it as the latest", async (test) => {
    for (const input of ["old", "new"]) await putWorkflow("edited", input);
    const page = await site.visit(test, "workflows/edited?version=1");

    await link(page, "Edit").click();
    await page.getByText("This text is that of version 1").waitFor();
    await checkScreen(page, "editor-of-earlier-version");
    await click(page, "Save as a new version");

    await heading(page, "edited");
    const saved = await site.api<{ version: number }>("GET", "workflows/edited");
    assert.equal(saved.version, 3);
    assert.match(JSON.stringify(saved), /"input":"old"/);
  });

  for (const [kind, target, title] of [
    ["Job", { task: "echo" }, "echo"],
    ["Run", { workflow: "order" }, "order"],
  ] as const) {
    it(`leads from a delivery to its ${kind.toLowerCase()}, and back`, async (test) => {
      await deliver(`starts-${title}`, target, "evt_1");
      const page = await site.visit(test, `webhooks/starts-${title}`);

      await row(page, /evt_1 accepted/)
        .getByRole("link", { name: kind })
        .click();
      await heading(page, title);
      await page.getByText('Started by the delivery "evt_1" to the webhook').waitFor();
      await checkScreen(page, `${title}-of-webhook`);
      await link(page, `starts-${title}`).click();

      await row(page, /evt_1 accepted/).waitFor();
    });

    it(`leads from the ${kind.toLowerCase()} of a schedule to that schedule, until it is deleted`, async (test) => {
      const job = { task: kind === "Job" ? "echo" : "workflow:order" };
      await site.api("PUT", `schedules/of-${title}`, { ...YEARLY, job });
      const path = `${kind.toLowerCase()}s/${await runNow(`of-${title}`)}`;
      const page = await site.visit(test, path);

      await link(page, `of-${title}`).click();
      await row(page, /manual succeeded/).waitFor();
      await page.goto("about:blank");
      await site.api("DELETE", `schedules/of-${title}`);
      await page.goto(`${site.origin}/ui/${path}`);

      await page.getByText("Started by a schedule that was deleted").waitFor();
    });
  }

  it("leads from a delivery through its app event to a run, and back", async (test) => {
    await site.api("PUT", "app-subscriptions", { event: "order.paid", workflow: "order" });
    await deliver("emits", { emit: "order.paid" }, "evt_2");
    const page = await site.visit(test, "webhooks/emits");

    await link(page, "App event order.paid").click();
    await row(page, /delivered/)
      .getByRole("link")
      .click();
    await heading(page, "order");
    await link(page, "order.paid").click();
    await checkScreen(page, "event-of-webhook");
    await link(page, "the webhook emits").click();

    await row(page, /evt_2 accepted/).waitFor();
  });

  it("shows that the event of a delivery is quarantined, and who must repeat a failed delivery", async (test) => {
    const subscription = { event: "order.sent", task: "echo", filter: "payload.total > 0" };
    await site.api("PUT", "app-subscriptions", subscription);
    await deliver("troubled", { emit: "order.sent" }, "evt_3");
    await deliver("troubled", { task: "echo", idempotencyKey: "${body.missing}" }, "evt_4");

    const page = await site.visit(test, "webhooks/troubled");

    await row(page, /evt_3 accepted App event order.sent quarantined/).waitFor();
    await row(page, /evt_4 .* failed Nothing. The sender must send it again/).waitFor();
    await checkScreen(page, "deliveries");
  });

  it("shows the ticks of a backfill in the schedule's zone before it runs exactly those", async (test) => {
    await site.api("PUT", "schedules/closing", YEARLY);
    const page = await site.visit(test, "schedules/closing", NEW_YORK);
    const backfill = async (from: string) => {
      await click(page, "Backfill");
      await page.getByLabel("From (Europe/Berlin)").fill(from);
      // In New York, this range would also have the tick of 2025.
      await page.getByLabel("To, not included (Europe/Berlin)").fill("2025-01-01T08:00");
    };
    const ticks = page.getByRole("list", { name: "Ticks that will run" }).getByRole("listitem");

    await backfill("2024-01-01T09:00");
    await page.getByText("1 tick will run.").waitFor();
    await click(page, "Run the ticks");
    await row(page, /2024-01-01 09:00:00 GMT\+1 backfill succeeded/).waitFor();
    await backfill("2022-06-01T00:00");

    await page.getByText("Left out as not missing: 1.").waitFor();
    assert.deepEqual(await ticks.allInnerTexts(), ["Sun 2023-01-01 09:00:00 GMT+1"]);
    await checkScreen(page, "backfill");
    const { items } = await site.api<{ items: object[] }>("GET", "schedules/closing/ticks");
    assert.equal(items.length, 1);
    await click(page, "Run the ticks");
    await row(page, /2023-01-01 09:00:00 GMT\+1 backfill succeeded/).waitFor();
    await checkScreen(page, "schedule-ticks");
  });

  it("names the zone of every exact time", async (test) => {
    const job = await site.client.enqueue(broken, null);
    await assert.rejects(job.result());
    const runId = await startRun("order");
    await site.api("PUT", "schedules/timed", YEARLY);
    await runNow("timed");
    await site.api("POST", "app-events", { name: "timed", id: "1", payload: {} });
    const until = new Date(Date.now() + 3_600_000);
    await site.client.holds.pause("queue", "timed", { until });
    const errors = await site.api<{ items: { fingerprint: string }[] }>("GET", "jobs/errors");
    const page = await site.visit(test, "settings", NEW_YORK);
    // Each with a text that appears with the last of its times.
    const screens = {
      [`jobs/${job.id}`]: "connecting",
      [`jobs?finishedBefore=${until.toISOString()}`]: "Took",
      [`compare?a=${job.id}&b=${job.id}`]: "Worked",
      [`errors/${errors.items[0]?.fingerprint}`]: "First seen",
      [`runs/${runId}?view=table&step=book`]: /\d\d:\d\d:\d\d\.\d{3}/,
      "workflows/order": "since",
      "schedules/timed": "manual",
      "schedules/timed/edit": "Up to",
      "schedule-editor": "every weekday",
      "app-events/event?name=timed&id=1": "Emitted",
      "tasks/broken": "Finished per",
      "queues/default": "Finished per",
      paused: "timed",
      audit: "ada",
    };

    for (const [path, last] of Object.entries(screens)) {
      await page.goto(`${site.origin}/ui/${path}`);
      const main = page.getByRole("main");
      await main.getByText(last).first().waitFor();
      await main
        .getByText(/\d\d:\d\d/)
        .first()
        .waitFor();
      // The summary of a rule, such as "at 09:00", is no instant.
      const text = (await main.innerText()).replaceAll(/\bat \d\d:\d\d(?!:)/gi, "");
      const bare = (text.match(CLOCK) ?? []).filter((time) => !ZONED.test(time));
      assert.deepEqual(bare, [], path);
    }
  });

  it("opens, edits and deletes a schedule that is called new", async (test) => {
    const rule = { ...YEARLY.rule, calendars: { leaveOut: ["closed"], isMovedToNextDay: true } };
    await site.api("PUT", "calendars/closed", { yearlyDates: ["12-25"] });
    await site.api("PUT", "schedules/new", { ...YEARLY, rule });
    const page = await site.visit(test, "schedules", { tolerated: /status of 404/ });
    const stored = async () => (await site.api<Schedule>("GET", "schedules/new")).rule;
    const save = async () => {
      await click(page, "Save");
      await heading(page, "new");
    };

    await link(page, "new").click();
    await link(page, "Edit").click();
    await page.getByRole("textbox", { name: "Cron lines" }).fill("0 10 1 1 *\n");
    await save();
    assert.deepEqual((await stored()).cron, ["0 10 1 1 *"]);
    await link(page, "Edit").click();
    await page.getByRole("combobox", { name: "Runs" }).selectOption("every");
    await save();
    assert.equal((await stored()).every?.intervalMs, 3_600_000);
    await click(page, "Delete new");
    await click(page.getByRole("dialog"), "Delete");

    await heading(page, "Schedules");
    await assert.rejects(stored(), /schedule_not_found/);
  });

  it("follows another person's change of a schedule, and keeps an edit that comes too late", async (test) => {
    const change = (cron: string, input: string) =>
      site.api("PUT", "schedules/shared", { rule: { cron: [cron] }, job: { task: "echo", input } });
    await change("0 1 1 1 *", "first");
    const page = await site.visit(test, "schedules/shared", { tolerated: /status of 412/ });
    await page.getByText('"first"').waitFor();
    await change("0 2 1 1 *", "second");
    await page.getByText('"second"').waitFor();
    await link(page, "Edit").click();
    const cron = page.getByRole("textbox", { name: "Cron lines" });
    assert.equal(await cron.inputValue(), "0 2 1 1 *");
    await cron.fill("0 3 1 1 *");
    await page.route("**/api/v1/schedules/shared", async (route) => {
      if (route.request().method() === "PUT") await change("0 4 1 1 *", "third");
      await route.continue();
    });

    await click(page, "Save");
    await page.getByText("Your edit is kept").waitFor();
    await page.unrouteAll({ behavior: "wait" });
    await page.getByLabel("Replace that change with mine").check();
    await checkScreen(page, "schedule-conflict");
    await click(page, "Save");

    await heading(page, "shared");
    const { rule, job } = await site.api<Schedule>("GET", "schedules/shared");
    assert.deepEqual([rule.cron, job.input], [["0 3 1 1 *"], "third"]);
  });

  it("does not copy a calendar whose name is edited", async (test) => {
    await site.api("PUT", "calendars/feasts", { yearlyDates: ["12-25"] });
    const page = await site.visit(test, "calendars");

    await click(page, "Edit feasts");
    await page.getByRole("status", { name: "Faults" }).waitFor({ state: "attached" });
    const definition = page.getByRole("textbox", { name: "Definition" });
    await typeOver(definition, "name: parties\nyearlyDates: [12-25]");
    await click(page, "Save");

    await page.getByText("A calendar cannot be renamed").waitFor();
    await assert.rejects(site.api("GET", "calendars/parties"), /calendar_not_found/);
  });

  it("notices the line break of a pasted secret, and names its users before it is deleted", async (test) => {
    const page = await site.visit(test, "secrets");
    await click(page, "New secret");
    await page.getByRole("textbox", { name: "Name" }).fill("signing");
    await page.getByLabel("Value").fill(`${site.webhook.channel.secret}\n`);
    await page.getByLabel("Allow all tasks").check();
    await page.getByText("The value ends with a line break").waitFor();
    await checkScreen(page, "secret-line-break");
    await click(page, "Remove the line break");
    await click(page, "Save");
    await row(page, /signing/).waitFor();
    const channels = [{ ...site.webhook.channel, secret: "${secret.signing}" }];
    await site.api("PUT", "channels", { channels, rules: [] });
    await site.client.webhooks.put({
      ...{ name: "signed", scheme: "standard" },
      ...{ secrets: ["signing"], task: "echo" },
    });

    await page.reload();
    await click(page, "Delete signing");

    await page.getByText("It is used by the channel ops, the webhook signed").waitFor();
    await checkScreen(page, "secret-users");
  });

  it("tells a tenant that another namespace is not theirs, and keeps Sign out in view", async (test) => {
    const key = await site.aKey({ roles: ["admin"], namespaces: ["billing"] });
    const options = { key, tolerated: /status of 404/, viewport: { width: 1280, height: 800 } };

    const page = await site.visit(test, "schedules?namespace=default", options);

    await page.getByText("You have no access to this namespace").waitFor();
    await page.getByLabel("Namespace").waitFor();
    const box = await page.getByTitle("Sign out").boundingBox();
    assert(box !== null && box.y + box.height <= 800);
    await checkScreen(page, "foreign-namespace");
  });
});
