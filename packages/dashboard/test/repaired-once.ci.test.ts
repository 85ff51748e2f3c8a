/** Work that a copy has repaired is not repeated with its group. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, task } from "@baton/sdk";
import type { Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const sent: string[] = [];
let isDown = true;
const slowMail = Promise.withResolvers<void>();
const mail = task({
  name: "mail",
  async run(to: string) {
    if (isDown) throw new Fatal("The provider is down");
    sent.push(to);
    if (to === "slow") await slowMail.promise;
  },
});

describe("work that a copy has repaired", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [mail]);
    cleanup.after(() => slowMail.resolve());
  });

  async function duringOutage(fail: () => Promise<string[]>): Promise<string[]> {
    [isDown, sent.length] = [true, 0];
    const ids = await fail();
    isDown = false;
    return ids;
  }
  const deadJobs = (inputs: readonly string[], tags: readonly string[] = []) =>
    duringOutage(() =>
      Array.fromAsync(inputs, async (to) => {
        const job = await site.client.enqueue(mail, to, { tags });
        await assert.rejects(job.result());
        return job.id;
      }),
    );
  const go = (page: Page, path: string) => page.goto(`${site.origin}/ui/${path}`);
  const press = (page: Page, name: string) =>
    page.getByRole("button", { name, exact: true }).click();
  async function openCopy(page: Page, path: string): Promise<void> {
    await go(page, path);
    await page.getByRole("link", { name: "Run a copy" }).click();
    await page.getByRole("checkbox", { name: /replaces the original/, checked: true }).waitFor();
  }

  it("is skipped by the redrive of its group, also while the copy runs, and is no failure any more", async (test) => {
    const [, quick, slow] = await deadJobs(["first", "quick", "slow", "last"]);
    const page = await site.visit(test, "");
    const dialog = page.getByRole("dialog");
    for (const [id, state] of [
      [quick, "succeeded"],
      [slow, "running"],
    ] as const) {
      await openCopy(page, `jobs/${id}`);
      await checkScreen(page, "copy");
      await press(page, "Run");
      await page.getByRole("link", { name: /^copy of/ }).waitFor();
      await page.getByText(state).first().waitFor();
    }

    await go(page, `jobs/${slow}`);
    await page.getByText("Repaired by a copy").waitFor();
    assert.equal(await page.getByRole("button", { name: "Redrive" }).count(), 0);
    await checkScreen(page, "repaired");
    await go(page, "");
    await page.getByRole("list", { name: "Failures" }).getByText("2 jobs").waitFor();
    await page.getByRole("button", { name: /^Redrive all mail jobs/ }).click();
    await dialog.getByText("This will redrive 2 jobs").waitFor();
    await dialog.getByText("2 jobs. A copy has taken over the work").waitFor();
    await checkScreen(page, "redrive");
    await dialog.getByRole("button", { name: "Redrive" }).click();
    await page.getByText("A copy has taken over the job's work").nth(1).waitFor();
    await until(() => sent.length === 4);
    slowMail.resolve();

    assert.deepEqual(sent.toSorted(), ["first", "last", "quick", "slow"]);
    await go(page, "");
    await page.getByText("Nothing needs your attention").waitFor();
    assert.equal(await page.getByRole("heading", { name: "What failed" }).count(), 0);
    await go(page, "jobs?state=dead");
    await press(page, "Redrive all dead ones");
    await dialog.getByText("None of these jobs can be redriven here.").waitFor();
  });

  it("is skipped if the copy was made while the dialog was open", async (test) => {
    const [copied] = await deadJobs(["copied", "other"], ["late"]);
    const page = await site.visit(test, "jobs?tag=late");
    await press(page, "Redrive all dead ones");
    await page.getByText("This will redrive 2 jobs").waitFor();

    await (await site.client.enqueue(mail, "copied", { tags: [`copy-of:${copied}`] })).result();
    await press(page, "Redrive");

    await page.getByText("A copy has taken over the job's work").waitFor();
    await until(() => sent.length === 2);
    assert.deepEqual(sent, ["copied", "other"]);
  });

  it("asks before a copy repeats an original that has failed again while its form was open", async (test) => {
    const [id = ""] = await deadJobs(["ada"]);
    const page = await site.visit(test, "");
    await openCopy(page, `jobs/${id}`);

    isDown = true;
    await site.client.redrive(id);

    await page.getByText("The original has been redriven since").waitFor();
  });

  it("is copied once if two tabs submit at the same moment, and again only on purpose", async (test) => {
    const [id = ""] = await deadJobs(["eve"]);
    const visit = () => site.visit(test, "", { tolerated: /status of 409/ });
    const pages = [await visit(), await visit()];
    for (const page of pages) await openCopy(page, `jobs/${id}`);

    await Promise.all(pages.map((page) => press(page, "Run")));

    const refused = await Promise.any(
      pages.map((page) =>
        page
          .getByText("so the work might be done twice")
          .waitFor()
          .then(() => page),
      ),
    );
    await checkScreen(refused, "copy-refused");
    assert.equal((await Array.fromAsync(site.client.jobs({ tag: `copy-of:${id}` }))).length, 1);
    await refused.getByRole("checkbox", { name: /replaces the original/ }).uncheck();
    await press(refused, "Run");
    await until(() => sent.filter((to) => to === "eve").length === 2);
  });

  it("stays linked to an original with the most tags, and not to one that the copy does not replace", async (test) => {
    const tags = Array.from({ length: 16 }, (_, index) => `tag-${index}`);
    const [full, template] = await deadJobs(["full", "template"], tags);
    const page = await site.visit(test, "");

    await openCopy(page, `jobs/${full}`);
    await page.getByRole("combobox", { name: /^Tag to leave out/ }).selectOption("tag-3");
    await press(page, "Run");
    await page.getByText("succeeded").first().waitFor();
    await openCopy(page, `jobs/${template}`);
    await page.getByRole("checkbox", { name: /replaces the original/ }).uncheck();
    await press(page, "Run");
    await page.getByText("succeeded").first().waitFor();

    assert.deepEqual(await site.client.redriveMany({ tag: "tag-0" }), {
      ...{ redrivenCount: 1, hasMore: false, repairedCount: 1 },
    });
    await until(() => sent.length === 3);
    assert.deepEqual(sent, ["full", "template", "template"]);
  });

  it("is left out of the retry of many runs, and of the overview's failed runs", async (test) => {
    const { client } = site;
    await site.api("PUT", "workflows/order", {
      name: "order",
      steps: { confirm: { task: "mail", input: "${input}" } },
    });
    const [copied = "", rerun = "", plain = ""] = await duringOutage(() =>
      Array.fromAsync(
        ["copied", "rerun", "plain"],
        async (to) => (await client.runs.wait((await client.runs.start("order", to)).id)).id,
      ),
    );
    const page = await site.visit(test, "");
    await openCopy(page, `runs/${copied}`);
    await checkScreen(page, "copy-run");
    await press(page, "Start");
    await until(() => sent.length === 1);
    await client.runs.rerun(rerun, "confirm");
    await client.runs.wait(rerun);

    await go(page, "");
    const failed = page.locator("section", {
      has: page.getByRole("heading", { name: "Failed runs" }),
    });
    await failed.waitFor();
    assert.equal(await failed.locator("[data-row]").count(), 1);
    await page.getByRole("link", { name: "1 failed runs" }).click();
    await page.getByText("1 run in all").waitFor();
    await checkScreen(page, "unrepaired-runs");
    await go(page, "runs?workflow=order");
    await press(page, "Retry all failed ones");
    await page.getByText("1 run cannot be retried here").click();
    await page
      .getByRole("dialog")
      .getByText(/has taken over its work/)
      .waitFor();
    await checkScreen(page, "retry-runs");
    await page
      .getByRole("dialog")
      .getByRole("button", { name: /^Retry/ })
      .click();
    await until(async () => (await client.runs.get(plain)).state === "succeeded");

    assert.deepEqual(sent, ["copied", "rerun", "plain"]);
    assert.equal((await client.runs.get(copied)).state, "failed");
  });
});
