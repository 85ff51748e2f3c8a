/** App events and ordered limits in the dashboard. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, task } from "@baton/sdk";
import type { Locator, Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import type { Limit } from "../src/gen/api.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const mail = task({ name: "mail", run: () => null });
const refused = new Set(["A1", "B1"]);
const booked: string[] = [];
const book = task({
  name: "book",
  run: ({ account, entry }: { account: string; entry: number }) => {
    if (refused.delete(`${account}${entry}`)) throw new Fatal("The ledger is closed");
    booked.push(`${account}${entry}`);
  },
});

const row = (page: Page, name: RegExp) => page.getByRole("row", { name });
const click = (within: Page | Locator, name: string) =>
  within.getByRole("button", { name }).click();

async function confirm(page: Page, name: string): Promise<void> {
  await click(page.getByRole("dialog"), name);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

describe("app events and ordered limits in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [mail, book]);
  });

  it("shows what events caused, retries and dismisses them, and unsubscribes", async (test) => {
    const subscribe = (filter: string) =>
      site.api("PUT", "app-subscriptions", { event: "order.placed", task: "mail", filter });
    const page = await site.visit(test, "app-events");
    await page.getByText("No app events yet").waitFor();
    await checkScreen(page, "no-events");
    await subscribe("payload.total > 0");
    for (const [name, id, payload] of [
      ["order.placed", "good", { total: 30 }],
      ["order.placed", "<b>5%</b>", { sum: 5 }],
      ["order.placed", "empty", {}],
      ["order.plcaed", "typo", {}],
    ] as const) {
      await site.api("POST", "app-events", { name, id, payload });
    }

    await page.reload();
    await row(page, /good Started mail/).waitFor();
    await row(page, /typo Matched nothing untaken/).waitFor();
    await checkScreen(page, "events");
    await page.getByLabel("Event name").fill("order.placed");
    await page.keyboard.press("Enter");
    await row(page, /typo/).waitFor({ state: "detached" });
    await page.getByLabel("State").selectOption("quarantined");
    await page.waitForURL(/name=order.placed&only=quarantined/);
    await page.reload();
    await row(page, /empty/).waitFor();
    assert.equal(await row(page, /order/).count(), 2);

    await row(page, /empty/).getByRole("link").click();
    await click(page, "Dismiss");
    await confirm(page, "Dismiss");
    await row(page, /Start mail.* dismissed/).waitFor();

    await page.goBack();
    await row(page, /<b>5%/).getByRole("link").click();
    await page.getByRole("region", { name: "payload" }).getByText('"sum"').waitFor();
    await click(page, "Retry");
    await page.getByText("The retry was refused too.").waitFor();
    await checkScreen(page, "event");
    await subscribe("payload.sum > 0");
    await click(page, "Retry");
    await row(page, /delivered/)
      .getByRole("link")
      .click();
    await page.getByRole("heading", { name: "mail" }).waitFor();

    await page.goto(`${site.origin}/ui/subscriptions`);
    await row(page, /order.placed Start mail payload.sum > 0/).waitFor();
    await checkScreen(page, "subscriptions");
    await click(page, "Delete");
    await confirm(page, "Delete");
    await page.getByText("No subscriptions yet").waitFor();
  });

  it("orders a limit, unblocks its keys, and ends the order", async (test) => {
    const page = await site.visit(test, "limits");
    const blocked = (key: string) => page.getByRole("group", { name: `${key} is blocked` });
    const enqueue = (account: string, entry: number) =>
      site.client.enqueue(book, { account, entry });
    await click(page, "New limit");
    await page.getByRole("textbox", { name: "Name" }).fill("accounts");
    await page.getByLabel("Only this task").fill("book");
    await page.getByLabel("For each").fill("${input.account}");
    await page.getByLabel("Ordered").check();
    await checkScreen(page, "limit-form");
    await confirm(page, "Save");
    const [deadA, deadB] = [await enqueue("A", 1), await enqueue("B", 1)];
    const [nextA, nextB] = [await enqueue("A", 2), await enqueue("B", 2)];
    for (const dead of [deadA, deadB]) await assert.rejects(dead.result());

    await page.goto(`${site.origin}/ui/jobs/${nextA.id}`);
    await page.getByRole("link", { name: "comes first" }).click();
    await page.waitForURL(new RegExp(deadA.id));
    await page.goto(`${site.origin}/ui/limits`);
    await blocked("A").getByTitle(deadA.id).waitFor();
    await checkScreen(page, "blocked-keys");
    await click(blocked("A"), "Redrive");
    await confirm(page, "Redrive");
    await nextA.result();
    await click(blocked("B"), "Skip");
    await confirm(page, "Skip");
    await nextB.result();
    assert.deepEqual(booked, ["A1", "A2", "B2"]);

    await click(page, "Delete accounts");
    await page.getByText("The limit stops being ordered").waitFor();
    await confirm(page, "Back");
    await click(page, "Edit accounts");
    await page.getByLabel("A dead job").selectOption("skip");
    await page.getByLabel("Ordered").uncheck();
    await page.getByLabel("For batch handlers").selectOption("batches");
    await confirm(page, "Save");
    const [limit] = (await site.api<{ items: Limit[] }>("GET", "limits")).items;
    assert.deepEqual([limit?.ordered, limit?.whenDead, limit?.counts], [null, null, "batches"]);
  });

  it("leads from a shared order to the app event that blocks it", async (test) => {
    const { client } = site;
    await client.limits.set({ name: "mails", task: "mail", ordered: true, sharedAs: "users" });
    await client.appEvents.subscribe({ event: "left", task: "mail", filter: "payload.age > 0" });
    await client.emit("left", {}, { id: "ageless" });

    const page = await site.visit(test, "limits", { tolerated: /status of 404/ });

    const shared = row(page, /shared order/).filter({ hasText: "quarantined app event" });
    await shared.waitFor();
    assert.deepEqual(await shared.getByRole("button").allInnerTexts(), ["Skip"]);
    await checkScreen(page, "shared-order");
    await shared.getByRole("link").click();
    await row(page, /ageless/).waitFor();
  });

  it("replays an event that nothing took", async (test) => {
    await site.api("POST", "app-events", { name: "early", id: "before-all", payload: {} });
    await site.api("PUT", "app-subscriptions", { event: "early", task: "mail" });
    const page = await site.visit(test, "app-events");
    await row(page, /before-all/)
      .getByRole("link")
      .click();
    await click(page, "Replay");
    await row(page, /Start mail.* delivered/).waitFor();
  });
});
