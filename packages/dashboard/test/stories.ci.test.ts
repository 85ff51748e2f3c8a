/** Three stories from their first message to their end: a real server, a real worker, a real browser. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { task } from "@baton/sdk";
import type { Page } from "playwright-core";
import { z } from "zod";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { answerAbout } from "./a-question.ts";
import { aSite, assertAccessible, type Site } from "./a-site.ts";
import { aVisit, typeOver } from "./a-visit.ts";

const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

/** What the worker has run, such as `pay 4711`. */
const ran: string[] = [];
const ranFor = (orderId: number) => ran.filter((one) => one.endsWith(` ${orderId}`));
const tasks = ["reserve", "pay", "ship", "pay-back"].map((name) =>
  task({
    name,
    maxAttempts: 1,
    input: z.object({ orderId: z.number(), fault: z.string().optional() }),
    run: ({ orderId, fault }, ctx) => {
      ran.push(`${name} ${orderId}`);
      ctx.log.info("asking the \u001B[32mprovider\u001B[0m");
      if (name === "pay" && fault !== undefined) throw new Error(fault);
    },
  }),
);

describe("stories", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, tasks);
    const input = "${input}";
    await site.api("PUT", "workflows/order", {
      steps: {
        reserve: { task: "reserve", input },
        pay: { task: "pay", input, needs: "reserve" },
        ship: { task: "ship", input, needs: "pay" },
      },
    });
    const approval = {
      title: "Refund order ${input.orderId}",
      details: { Customer: "${input.customer}", Amount: "${input.amount}" },
    };
    await site.api("PUT", "workflows/refund", {
      steps: { approve: { approval }, "pay-back": { task: "pay-back", input, needs: "approve" } },
    });
  });

  const start = async (workflow: string, input: object): Promise<string> =>
    (await site.client.runs.start(workflow, input)).id;
  const untilState = (page: Page, state: string): Promise<void> =>
    page.getByRole("main").locator("> header").getByText(state, { exact: true }).waitFor();

  it("leads from an alert to a repaired run", async (test) => {
    const rules = [{ name: "dead", events: ["job_dead"], channels: ["ops"], groupMs: 0 }];
    await site.api("PUT", "channels", { channels: [site.webhook.channel], rules });
    await start("order", { orderId: 1001, fault: "The card has expired" });
    await until(() => site.webhook.bodies.length > 0);
    const alert = JSON.parse(site.webhook.bodies[0] ?? "") as { data: { jobs: [{ url: string }] } };
    const [{ url }] = alert.data.jobs;

    // Browsers report every answer of 401 as an error.
    const page = await aVisit(test, site.browser, url, { tolerated: /401/ });
    await page.getByLabel("API key").fill(site.apiKey);
    await page.getByRole("button", { name: "Sign in" }).click();
    await untilState(page, "dead");
    const errors = page.getByRole("navigation").getByRole("link", { name: "Errors" });
    await errors.click();
    await page.getByRole("link", { name: "The card has expired" }).waitFor();
    await page.goBack();
    await page.getByRole("link", { name: "Repair in its run" }).click();
    const panel = page.getByRole("complementary", { name: "Step pay" });
    await panel.getByRole("button", { name: "Run again from here" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByRole("status", { name: "Faults" }).waitFor({ state: "attached" });
    await typeOver(dialog.getByRole("textbox", { name: "Input" }), '{"orderId":1001}');
    await answerAbout(dialog, "reserve", "It stands").check();
    await answerAbout(dialog, "pay", "It never happened").check();
    await dialog.getByRole("button", { name: "Run again" }).click();

    await untilState(page, "succeeded");
    await page.getByRole("row", { name: /Failure of step pay The card has expired/ }).waitFor();
    await page.getByRole("row", { name: /from step pay, with another input.* ada / }).waitFor();
    assert.deepEqual(ranFor(1001), ["reserve 1001", "pay 1001", "pay 1001", "ship 1001"]);
    await errors.click();
    await page.getByText("No job died in the last 24 hours").waitFor();
    await page.goto(url);
    await page.getByText("Repaired by ada").waitFor();
    assert.equal(await page.getByRole("button", { name: "Redrive" }).count(), 0);
  });

  it("leads from the dead step of a child workflow to the repair of its parent", async (test) => {
    const steps = { sub: { workflow: "order", input: "${input}" } };
    await site.api("PUT", "workflows/outer", { steps });
    const id = await start("outer", { orderId: 3001, fault: "The account is frozen" });
    await site.client.runs.wait(id);
    const [job] = (await site.client.search("3001 frozen", { kind: "job" })).items;
    const page = await site.visit(test, `jobs/${job?.id}`);

    await page.getByText("The parent run has failed").waitFor();
    await page.getByRole("link", { name: "the parent run" }).click();
    await page.waitForURL(`${site.origin}/ui/runs/${id}`);
    const decisions = [{ step: "*", answer: "again" }] as const;
    await site.client.runs.restart(id, { orderId: 3001 }, { decisions });
    await site.client.runs.wait(id);
    await page.goto(`${site.origin}/ui/jobs/${job?.id}`);

    await page.getByText("If you rerun or restart this run, the work may be done twice.").waitFor();
    assert.equal(await page.getByRole("button", { name: "Redrive" }).count(), 0);
  });

  it("leads from an order number to the cause", async (test) => {
    // The number is in the input alone.
    const ids = [
      await start("order", { orderId: 4711, fault: "The bank is closed" }),
      await start("order", { orderId: 47_110 }),
    ];
    await Promise.all(ids.map((id) => site.client.runs.wait(id)));
    const page = await site.visit(test, "queues");
    await page.getByRole("heading", { name: "Queues" }).waitFor();
    const find = async () => {
      await page.keyboard.press("Control+k");
      await page.getByRole("dialog").getByRole("combobox").fill("4711");
    };

    await find();
    await page.getByRole("option", { name: /^run order · failed/ }).click();

    await page.waitForURL(`${site.origin}/ui/runs/${ids[0]}`);
    await page.getByText("Step pay failed: The bank is closed").waitFor();
    await find();
    await page.keyboard.press("Enter");
    await page.getByText("Search complete.").waitFor();
    const names = await page.getByRole("table").getByRole("link").allInnerTexts();
    assert.deepEqual(names, ["order", "pay", "reserve"]);
    await page.getByRole("link", { name: "pay", exact: true }).click();
    await untilState(page, "dead");
    await page.getByText("asking the provider").waitFor();
  });

  it("approves on a phone, in the inbox", async (test) => {
    const id = await start("refund", { orderId: 2001, customer: "Grace", amount: "€129.00" });
    const page = await site.visit(test, "", PHONE);

    await page.getByRole("link", { name: / of refund$/ }).tap();
    const card = page.getByRole("listitem").filter({ hasText: "Refund order 2001" });
    await card.waitFor();
    assert.deepEqual(await card.getByRole("definition").allInnerTexts(), ["Grace", "€129.00"]);
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
    await card.getByRole("button", { name: "Approve" }).tap();
    await page.getByLabel("Comment").fill("It was broken");
    await page.getByRole("dialog").getByRole("button", { name: "Approve" }).tap();

    await page.getByText("Nothing waits for a decision").waitFor();
    await page.goto(`${site.origin}/ui/runs/${id}`);
    await untilState(page, "succeeded");
    await page.getByRole("row", { name: /Approved.*It was broken.* ada / }).waitFor();
    assert.deepEqual(ranFor(2001), ["pay-back 2001"]);
  });

  it("approves on a phone, by a link and without a key", async (test) => {
    const id = await start("refund", { orderId: 2002, customer: "<b>Al</b>", amount: "€18.90" });
    const path = `runs/${id}/steps/approve/approval-link`;
    const { url } = await site.api<{ readonly url: string }>("GET", path);
    const page = await aVisit(test, site.browser, url, PHONE);

    await page.getByRole("heading", { name: "Refund order 2002" }).waitFor();
    assert.deepEqual(await page.getByRole("definition").allInnerTexts(), ["<b>Al</b>", "€18.90"]);
    assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
    await assertAccessible(page);
    await page.getByRole("button", { name: "Approve" }).tap();

    await page.getByText("The step was approved.").waitFor();
    await site.client.runs.wait(id);
    assert.deepEqual(ranFor(2002), ["pay-back 2002"]);
  });
});
