/** Managing Baton in the dashboard, and the traps on the way: a real server with access control, and a real browser. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createWorker, durable, task } from "@baton/sdk";
import type { Locator, Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import type { Limit, Schedule } from "../src/gen/api.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, assertAccessible, type Site } from "./a-site.ts";
import { typeOver } from "./a-visit.ts";

/** Browsers report every refusal as an error. */
const CONFLICT = { tolerated: /status of 412/ };
/** The server has the overview's first reads made before it is known who asks. */
const PRELOADS = {
  tolerated:
    /status of 40[034].*v1\/(queues|workers|jobs|jobs\/errors)\?batonValues=references(&hideEndedFunctions=true&limit=6&searchMs=150|&finishedAfter=24h&limit=200)?$/,
};
const YEARLY = { rule: { cron: ["0 3 1 1 *"] }, job: { task: "echo" } };

const echo = task({ name: "echo", run: (input) => input });
const seen = new Set<unknown>();
/** Fails once for each input, which is its message. */
const flaky = task({
  name: "flaky",
  maxAttempts: 1,
  run: (input) => {
    if (seen.has(input)) return;
    seen.add(input);
    throw new Error(String(input));
  },
});

const click = (scope: Page | Locator, name: string): Promise<void> =>
  scope.getByRole("button", { name, exact: true }).click();
const field = (page: Page, name: string): Locator => page.getByRole("textbox", { name });
const confirm = (page: Page, name: string): Promise<void> => click(page.getByRole("dialog"), name);
const untilRow = (page: Page, name: RegExp): Promise<void> =>
  page.getByRole("row", { name }).first().waitFor();
const untilAlert = (page: Page, text: string): Promise<void> =>
  page.getByRole("alert").getByText(text).waitFor();

async function define(page: Page, yaml: string): Promise<void> {
  const editor = page.getByRole("textbox", { name: "Definition" });
  // A textarea is the fallback until the editor has loaded.
  await typeOver(editor.and(page.locator("[contenteditable]")), yaml);
}

describe("managing in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [echo, flaky]);
    await site.client.enqueue(echo, 1);
  });

  const cronOf = async (name: string) =>
    (await site.api<Schedule>("GET", `schedules/${name}`)).rule.cron;

  it("overwrites neither an existing schedule nor a concurrent edit", async (test) => {
    await site.api("PUT", "schedules/report", YEARLY);
    const page = await site.visit(test, "schedule-editor?task=echo", CONFLICT);

    await field(page, "Name").fill("report");
    await click(page, "Save");
    await untilAlert(page, 'Schedule "report" already exists');
    assert.deepEqual(await cronOf("report"), YEARLY.rule.cron);

    await page.goto(`${site.origin}/ui/schedules/report/edit`);
    await field(page, "Cron lines").fill("0 4 1 1 *");
    await site.api("PUT", "schedules/report", { ...YEARLY, rule: { cron: ["0 5 1 1 *"] } });
    await page.getByText("The stored rule changed during your edit").waitFor();
    await page.getByRole("button", { name: "Save", disabled: true }).waitFor();
    assert.deepEqual(await cronOf("report"), ["0 5 1 1 *"]);
  });

  it("overwrites neither an existing limit nor a concurrent edit", async (test) => {
    const put = (count: number) => site.api("PUT", "limits/shops", { task: "sync", count });
    const counts = async () =>
      (await site.api<{ items: Limit[] }>("GET", "limits")).items.map(({ count }) => count);
    await put(3);
    const page = await site.visit(test, "limits", CONFLICT);

    await click(page, "New limit");
    await field(page, "Name").fill("shops");
    await confirm(page, "Save");
    await untilAlert(page, 'Limit "shops" already exists');
    assert.deepEqual(await counts(), [3]);

    page.once("dialog", (question) => void question.accept());
    await confirm(page, "Back");
    await click(page, "Edit shops");
    await put(4);
    await confirm(page, "Save");
    await untilAlert(page, "was changed after you read it");
    await confirm(page, "Back");
    await untilRow(page, /4 at a time/);
    await click(page, "Edit shops");
    await page.getByLabel("Jobs at the same time").fill("5");
    await confirm(page, "Save");
    await untilRow(page, /5 at a time/);
  });

  it("opens the namespace of a tenant, also before its first use", async (test) => {
    const key = await site.aKey({ roles: ["operator"], namespaces: ["billing"] });
    const page = await site.visit(test, "", { key, tolerated: /status of 404/ });
    await page.getByText("This namespace is not in use yet").waitFor();

    await site.api("PUT", "tasks/invoice?namespace=billing", {});
    await site.api("POST", "jobs?namespace=billing", { task: "invoice" });
    await page.goto(`${site.origin}/ui/`);

    await untilRow(page, /queued invoice/);
    assert.equal(await page.getByLabel("Namespace").inputValue(), "billing");
  });

  for (const [who, rights] of Object.entries({
    "a submitter": { roles: ["submitter"] },
    "a key for one task": { roles: ["operator"], tasks: ["echo"] },
    "a key for two tasks": { roles: ["operator"], tasks: ["echo", "flaky"] },
  })) {
    it(`shows ${who} its jobs first, and only places that it may see`, async (test) => {
      const page = await site.visit(test, "", { key: await site.aKey(rights), ...PRELOADS });

      await untilRow(page, /succeeded echo/);

      const places = await page.getByRole("navigation").getByRole("link").allInnerTexts();
      assert.deepEqual(places, ["Jobs", "Errors", "Tasks", "Settings", "Manual"]);
      await page.getByRole("link", { name: "Errors" }).click();
      await page.getByText("No job died").waitFor();
    });
  }

  it("disables for a viewer all buttons that change something", async (test) => {
    await site.api("PUT", "schedules/seen", YEARLY);
    await site.api("PUT", "workflows/seen", { steps: { ask: { approval: {} } } });
    const { id } = await site.client.runs.start("seen", null);
    const page = await site.visit(test, "", { key: await site.aKey({ roles: ["viewer"] }) });

    for (const [path, names] of Object.entries({
      jobs: ["New job"],
      approvals: ["Approve", "Reject"],
      [`runs/${id}`]: ["Pause", "Restart", "Run a copy", "Cancel", "Approve"],
      "workflows/seen": ["Edit", "Schedule", "Delete version 1", "Start a run"],
      "schedules/seen": ["Run now", "Edit", "Pause", "Backfill", "Delete seen"],
      secrets: ["New secret"],
      channels: ["Edit channels and rules"],
    })) {
      await page.goto(`${site.origin}/ui/${path}`);
      for (const name of names)
        await page.getByRole("button", { name, exact: true, disabled: true }).waitFor();
    }
  });

  it("shows a workflow's error by its line, runs it as a test, and saves it", async (test) => {
    const yaml = (needs: string) =>
      `name: greet\nsteps:\n  hello: { task: echo }\n  bye: { task: echo, input: "\${input.name}", needs: ${needs} }\n`;
    const page = await site.visit(test, "workflow-editor", CONFLICT);

    await define(page, yaml("helo"));
    await page.getByText(/^Line 4: .*helo/).waitFor();
    assert(await page.getByRole("button", { name: "Save" }).isDisabled());
    await define(page, yaml("hello"));
    await page.getByRole("button", { name: /bye/ }).waitFor();
    await click(page, "Test run");
    await page.getByRole("region", { name: "Test run" }).getByText('"Ada"').waitFor();
    await click(page, "Save");
    await page.getByRole("heading", { name: "greet", exact: true }).waitFor();

    await page.getByRole("link", { name: "Edit" }).click();
    await page.getByRole("heading", { name: "Edit greet" }).waitFor();
    await define(page, yaml("[]"));
    await site.api("PUT", "workflows/greet", { steps: { other: { pass: 1 } } });
    await click(page, "Save as a new version");
    await untilAlert(page, "was changed after you read it");
  });

  it("schedules a workflow, backfills it, and deletes the schedule", async (test) => {
    await site.api("PUT", "workflows/close", { steps: { books: { task: "echo" } } });
    const page = await site.visit(test, "workflows/close", { timezoneId: "UTC" });

    await page.getByRole("link", { name: "Schedule", exact: true }).click();
    await field(page, "Name").fill("closing");
    await field(page, "Cron lines").fill("0 3 1 1 *");
    await click(page, "Save");
    await click(page, "Backfill");
    await page.getByLabel("From").fill("2023-01-01T00:00");
    await page.getByLabel("To, not included").fill("2025-01-01T00:00");
    await confirm(page, "Run the ticks");
    await page.getByText("Backfill of 2 ticks started.").waitFor();
    await untilRow(page, /2023-01-01 03:00:00 UTC backfill succeeded/);
    await untilRow(page, /2024-01-01 03:00:00 UTC backfill succeeded/);
    await click(page, "Delete closing");
    await confirm(page, "Delete");

    await page.getByRole("heading", { name: "Schedules" }).waitFor();
    await page.getByRole("link", { name: "closing" }).waitFor({ state: "detached" });
    await assert.rejects(cronOf("closing"), /schedule_not_found/);
  });

  it("creates a calendar, lets a schedule skip it, and keeps it while it is used", async (test) => {
    await site.api("PUT", "schedules/daily", { ...YEARLY, rule: { cron: ["0 3 1 1,2 *"] } });
    const page = await site.visit(test, "calendars", { tolerated: /status of 409/ });

    await click(page, "New calendar");
    await define(page, "name: holidays\nyearlyDates: [12-25]");
    await confirm(page, "Save");
    await untilRow(page, /holidays 12-25/);
    await click(page, "Edit holidays");
    await define(page, "name: holidays\nyearlyDates: [01-01]");
    await confirm(page, "Save");
    await untilRow(page, /holidays 01-01/);
    await page.goto(`${site.origin}/ui/schedules/daily/edit`);
    await page.getByLabel("holidays").check();
    await click(page, "Save");
    await page.getByRole("link", { name: "Edit" }).waitFor();
    await page.getByText("except holidays").waitFor();

    await page.goto(`${site.origin}/ui/calendars`);
    await click(page, "Delete holidays");
    await confirm(page, "Delete");
    await untilAlert(page, "daily");
  });

  it("creates a key that works, and revokes it", async (test) => {
    const page = await site.visit(test, "keys");

    await click(page, "New key");
    await page.getByLabel("Person or service").fill("carla");
    await page.getByLabel("viewer").check();
    await assertAccessible(page);
    await confirm(page, "Create");
    const key = await page.getByRole("dialog").getByRole("code").innerText();
    const headers = { authorization: `Bearer ${key}` };
    const status = async () => (await fetch(`${site.origin}/api/v1/jobs`, { headers })).status;
    assert.equal(await status(), 200);
    await confirm(page, "Done");
    await click(page, "Revoke carla");
    await confirm(page, "Revoke");

    await untilRow(page, /carla.*revoked/);
    await until(async () => (await status()) === 401);
  });

  it("creates, replaces and deletes a secret", async (test) => {
    const page = await site.visit(test, "secrets", CONFLICT);
    const create = async () => {
      await click(page, "New secret");
      await field(page, "Name").fill("token");
      await page.getByLabel("Value").fill("the first made-up value");
      await page.getByLabel("Allow all tasks").check();
      await confirm(page, "Save");
    };

    await create();
    await untilRow(page, /token all tasks.*by ada/);
    await create();
    await untilAlert(page, 'Secret "token" already exists');
    page.once("dialog", (question) => void question.accept());
    await confirm(page, "Back");
    await click(page, "Replace token");
    await page.getByLabel("Value").fill("the second made-up value");
    await page.getByLabel("Allow all tasks").uncheck();
    await page.getByLabel("Only these tasks").fill("echo");
    await confirm(page, "Save");
    await untilRow(page, /token echo/);
    await click(page, "Delete token");
    await confirm(page, "Delete");

    await page.getByText("No secrets yet").waitFor();
  });

  it("defines a channel, keeps its secret in an edit, and lists its deliveries", async (test) => {
    const { secret, ...channel } = site.webhook.channel;
    const rules = [{ name: "lost", events: ["worker_lost"], channels: ["ops"] }];
    const page = await site.visit(test, "channels");

    await click(page, "Edit channels and rules");
    await define(page, JSON.stringify({ channels: [{ ...channel, secret }], rules: [] }));
    await confirm(page, "Save");
    await untilRow(page, /ops webhook no rule/);
    await click(page, "Edit channels and rules");
    await define(page, JSON.stringify({ channels: [channel], rules }));
    await confirm(page, "Save");
    await untilRow(page, /ops webhook lost/);
    await click(page, "Send a test to ops");

    await untilRow(page, /ops delivered/);
    assert.equal(site.webhook.bodies.length, 1);
    await assertAccessible(page);
  });

  it("shows two errors of one task apart, and redrives exactly one", async (test) => {
    const messages = ["SMTP 451 for order 17", "SMTP 451 for order 18", "The template is missing"];
    const jobs = await Promise.all(messages.map((message) => site.client.enqueue(flaky, message)));
    const states = () =>
      Promise.all(jobs.map(async ({ id }) => (await site.client.getJob(id)).state));
    await Promise.allSettled(jobs.map((job) => job.result()));
    const page = await site.visit(test, "errors");
    await untilRow(page, /^The template is missing flaky .* 1 /);

    await page
      .getByRole("row", { name: /^SMTP 451.* flaky .* 2 / })
      .getByRole("button")
      .click();
    await page.getByText("This will redrive 2 jobs").waitFor();
    await confirm(page, "Redrive");
    await page.getByText("2 back in their queues").waitFor();
    await Promise.all(jobs.slice(0, 2).map(({ id }) => site.client.job(id).result()));
    assert.deepEqual(await states(), ["succeeded", "succeeded", "dead"]);

    await page.getByRole("navigation").getByRole("link", { name: "Errors" }).click();
    await page.getByRole("link", { name: "The template is missing" }).click();
    await click(page, "Mark as known");
    await confirm(page, "Mark it");
    await page.getByText("Marked as known by ada").waitFor();
    await page.goBack();
    await page.getByText("Only known errors").waitFor();
  });

  it("cancels the runs of a filter after a dry run, and no others", async (test) => {
    const start = async (name: string) => {
      const definition = { name, steps: { paid: { wait: { signal: "paid" } } } };
      return (await site.client.runs.start({ definition }, null)).id;
    };
    const ids = await Promise.all(["old", "old", "new"].map(start));
    const states = () => Promise.all(ids.map(async (id) => (await site.client.runs.get(id)).state));
    const page = await site.visit(test, "runs");

    await page.getByLabel("Workflow").selectOption("old");
    await click(page, "Cancel all unfinished ones");
    await page.getByText("This will cancel 2 runs").waitFor();
    assert.deepEqual(await states(), ["running", "running", "running"]);
    await confirm(page, "Cancel them");

    await page.getByText("2 changed, 0 refused.").waitFor();
    assert.deepEqual(await states(), ["cancelled", "cancelled", "running"]);
  });

  it("goes on with a run when its dead step is redriven", async (test) => {
    const steps = { pay: { task: "flaky", input: "Busy" }, ship: { task: "echo", needs: "pay" } };
    const { id } = await site.client.runs.start({ definition: { name: "pay", steps } }, null);
    await site.client.runs.wait(id);
    const page = await site.visit(test, `runs/${id}?step=pay`);

    await page.getByRole("link", { name: "Open the job" }).click();
    await click(page, "Redrive");
    await page.getByRole("link", { name: "Open its run" }).click();

    await untilRow(page, /Redrove step pay ada/);
    assert.equal((await site.client.runs.wait(id)).state, "succeeded");
  });

  it("retries the runs whose step died of one error", async (test) => {
    const start = async (input: string) => {
      const definition = { name: "pay", steps: { pay: { task: "flaky", input } } };
      const { id } = await site.client.runs.start({ definition }, null);
      await site.client.runs.wait(id);
      return id;
    };
    const ids = await Promise.all(["No money", "No bank"].map(start));
    const page = await site.visit(test, "errors");

    await click(page.getByRole("row", { name: /^No money/ }), "Retry runs");
    await page.getByText("This will retry 1 run.").waitFor();
    await confirm(page, "Retry them");

    await page.getByText("1 retried, 0 left out.").waitFor();
    const runs = await Promise.all(ids.map((id) => site.client.runs.wait(id)));
    assert.deepEqual(
      runs.map(({ state }) => state),
      ["succeeded", "failed"],
    );
  });

  it("erases a tag after a dry run, and warns of what it has kept", async (test) => {
    const tags = ["customer:42"];
    await (await site.client.enqueue(echo, 1, { tags })).result();
    await site.client.enqueue(echo, 2, { tags, delay: "1d" });
    const page = await site.visit(test, "bulk");

    await click(page, "Erase a tag");
    await field(page, "Tag").fill("customer:42");
    await confirm(page, "Show what would be erased");
    await page.getByText("1 would be erased · 1 would be kept").waitFor();
    await click(page, "Erase");
    await confirm(page, "Erase it");

    await page.getByText("The erasure has kept 1 item").waitFor();
    await untilRow(page, /It has not finished/);
    await assertAccessible(page);
  });

  it("lists a limit that steps wait for", async (test) => {
    const limit = { name: "bank", key: "eu", rate: { count: 1, perMs: 3_600_000 } };
    const pay = durable({
      name: "limited",
      run: (_input: null, ctx) =>
        Promise.all(["a", "b", "c"].map((name) => ctx.step(name, () => null, { limit }))),
    });
    const worker = createWorker({ address: site.address, apiKey: site.apiKey, workflows: [pay] });
    test.after(() => worker.stop());
    await worker.start();
    const run = await site.client.runs.start(pay, null);

    const page = await site.visit(test, "limits");

    await untilRow(page, /^bank for eu.*2 waiting/);
    await run.cancel({ force: true });
  });
});
