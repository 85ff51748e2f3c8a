/** Code versions and overrides in the dashboard. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createWorker, durable, task, type WorkflowContext } from "@baton/sdk";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

describe("deployments in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [task({ name: "mail", run: () => null })]);
  });

  const deploy = async (version: number) => {
    const charge = task({
      name: "charge",
      maxAttempts: version,
      limits: [{ count: 2 }],
      on: "placed",
      run: () => null,
    });
    const order = durable({
      name: "order",
      pin: true,
      async run({ isLarge }: { isLarge: boolean }, ctx) {
        await ctx.step(isLarge ? `review ${version}` : "book", () => 1);
        await ctx.waitFor("packed");
      },
    });
    const worker = createWorker({
      ...{ address: site.address, apiKey: site.apiKey, name: `shop-${version}`, source: "shop" },
      version: `1.${version}`,
      codeVersion: `commit-${version}`,
      restartGraceMs: 0,
      tasks: [
        charge.schedule({ cron: "0 3 29 2 *" }),
        ...(version === 1 ? [task({ name: "fax", run: () => null })] : []),
      ],
      workflows: [order],
    });
    cleanup.after(() => worker.stop());
    await worker.start();
    return worker;
  };

  it("shows versions, moves the runs of one without a worker, and resets an override", async (test) => {
    const { client } = site;
    const first = await deploy(1);
    const runs = await Promise.all(
      [false, false, true].map((isLarge) => client.runs.start("order", { isLarge })),
    );
    const views = () => Promise.all(runs.map(({ id }) => client.runs.get(id)));
    const pins = async () =>
      (await views()).map(({ pinnedVersion }) => pinnedVersion?.at(-1)).join();
    await until(async () => (await views()).every(({ steps }) => steps.length === 3));
    await first.drain();
    await deploy(2);
    await deploy(3);
    await client.limits.set({ name: "charge/limit", task: "charge", count: 9 });

    const page = await site.visit(test, "deployments");
    const dialog = page.getByRole("dialog");
    const press = (name: string) => dialog.getByRole("button", { name }).click();
    await page.getByText("baton tasks delete fax").waitFor();
    await page.getByRole("article", { name: "shop 1.2" }).getByText("2 differences").click();
    await page.getByText("maxAttempts: 2 here, 3 in force").waitFor();
    await checkScreen(page, "deployments");

    await page
      .getByRole("row", { name: /commit-1 no worker 3 pinned/ })
      .getByRole("button")
      .click();
    await press("Dry run");
    await dialog.getByText("2 would move, 1 would stay.", { exact: true }).waitFor();
    await dialog.getByText(/review 3/).waitFor();
    assert.equal(await pins(), "1,1,1");
    await checkScreen(page, "move");
    await press("Move");
    await dialog.getByText("2 moved, 1 stayed.").waitFor();
    assert.equal(await pins(), "3,3,1");
    await press("Close");

    await page.getByRole("button", { name: "Reset the limit charge/limit" }).click();
    await press("Reset");
    await page.getByRole("heading", { name: "Overrides" }).waitFor({ state: "detached" });
    assert.equal((await client.limits.list())[0]?.count, 2);
  });

  it("sets a version as current, shows what has left the code, and follows the newest again", async (test) => {
    const { client, address, apiKey } = site;
    const remind = (maxAttempts: number) => task({ name: "remind", maxAttempts, run: () => null });
    const tasks = [remind(1).schedule({ cron: "0 3 29 2 *" }), remind(2)];
    for (const [index, one] of tasks.entries()) {
      const code = { source: "crm", version: `${index + 1}`, prune: true, tasks: [one] };
      const worker = createWorker({ address, apiKey, ...code });
      cleanup.after(() => worker.stop());
      await worker.start();
    }
    const attempts = async () => (await client.tasks.get("remind")).maxAttempts;

    const page = await site.visit(test, "deployments");
    const dialog = page.getByRole("dialog");
    const note = page.getByText("Version 1 of crm is set as current");
    await page.getByRole("article", { name: "crm 1" }).getByText("Set as current").click();
    await dialog.getByRole("button", { name: "Set as current" }).click();
    await note.waitFor();
    assert.equal(await attempts(), 1);
    await checkScreen(page, "current-version");

    await page.getByRole("button", { name: "Follow the newest version" }).click();
    await dialog.getByRole("button", { name: "Follow" }).click();
    await note.waitFor({ state: "detached" });
    assert.equal(await attempts(), 2);
    await client.deployments.setCurrent("crm", "2");
    await page.getByRole("heading", { name: /Inactive/ }).waitFor();
    await checkScreen(page, "inactive");
  });

  it("releases a canary, compares it, aborts it, and promotes it", async (test) => {
    const { client, address, apiKey } = site;
    const start = async (version: string) => {
      const tasks = [task({ name: "quote", run: () => version })];
      const workflows = [durable({ name: "offer", run: (_: unknown, ctx) => ctx.waitFor("go") })];
      const worker = createWorker({ address, apiKey, source: "sales", version, tasks, workflows });
      cleanup.after(() => worker.stop());
      await worker.start();
    };
    const quote = async () => (await client.enqueue("quote", null)).result();
    await start("1");
    const page = await site.visit(test, "deployments");
    const dialog = page.getByRole("dialog");
    const confirm = async (name: string) => {
      await page.getByRole("button", { name }).click();
      await dialog.getByRole("button", { name }).click();
      await dialog.waitFor({ state: "detached" });
    };

    await page.getByRole("article", { name: "sales 1" }).getByText("Release a canary").click();
    await dialog.getByLabel("New version").fill("2");
    await dialog.getByLabel("Percent").fill("100");
    await dialog.getByRole("button", { name: "Set the share" }).click();
    await page.getByText("Version 2 gets 100% of the new work").waitFor();
    assert.equal(await quote(), "1");
    await start("2");
    assert.equal(await quote(), "2");
    const run = await client.runs.start("offer", null);
    await page.reload();
    await page.getByRole("row", { name: /quote 2 1 attempt 0 failed/ }).waitFor();
    await checkScreen(page, "canary");

    await confirm("Abort");
    await page.getByRole("link", { name: run.id }).waitFor();
    assert.equal(await quote(), "1");
    await checkScreen(page, "aborted");

    await client.deployments.share("sales", "2", 0);
    await page.reload();
    await confirm("Promote");
    assert.equal(await quote(), "2");
  });

  it("moves the runs that a rolled back version has kept to the current version", async (test) => {
    const { client, address, apiKey } = site;
    const start = async (version: string) => {
      const run = (_: unknown, ctx: WorkflowContext) => ctx.waitFor("go").then(() => version);
      const workflows = [durable({ name: "trip", run })];
      const worker = createWorker({ address, apiKey, source: "travel", version, workflows });
      cleanup.after(() => worker.stop());
      await worker.start();
      return worker;
    };
    await start("1");
    await client.deployments.share("travel", "2", 100);
    const newer = await start("2");
    await client.deployments.promote("travel", "2");
    const run = await client.runs.start("trip", null);
    await client.deployments.setCurrent("travel", "1");
    await newer.stop();
    await client.runs.signal(run.id, { name: "go" });

    const page = await site.visit(test, "deployments");
    const dialog = page.getByRole("dialog");
    await page.getByRole("button", { name: "Move the runs to version 1" }).waitFor();
    await checkScreen(page, "rolled-back");
    await page.getByRole("button", { name: "Move the runs to version 1" }).click();
    await dialog.getByText("A run that this code cannot continue pauses").waitFor();
    await checkScreen(page, "move-kept-runs");
    await dialog.getByRole("button", { name: "Move the runs" }).click();

    await page.getByText("Version 2 of travel gets no new work").waitFor({ state: "detached" });
    assert.equal((await client.runs.wait(run.id)).output, "1");
  });

  it("marks overrides where the things themselves are shown", async (test) => {
    const { client, api } = site;
    await deploy(3);
    await api("PUT", "tasks/charge", { maxAttempts: 9 });
    await client.limits.set({ name: "charge/limit", task: "charge", count: 9 });
    await api("PUT", "app-subscriptions", { event: "placed", task: "charge", filter: "false" });
    await client.schedules.put({ name: "charge", task: "charge", cron: "0 4 29 2 *" });
    await client.workflows.put({ name: "order", steps: { one: { pass: 1 } } });

    const page = await site.visit(test, "deployments");
    for (const path of [
      "tasks",
      "tasks/charge",
      "subscriptions",
      "schedules",
      "schedules/charge",
      "workflows",
      "workflows/order",
      "limits",
    ]) {
      await page.goto(`${site.origin}/ui/${path}`);
      await page.getByText("overridden by ada").waitFor();
    }
    await checkScreen(page, "overridden");
  });
});
