/** A figure leads to exactly the things that it counts, and a bulk dialog tells which kinds of job it will touch. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createWorker, durable, Fatal, task, type JobFilter } from "@baton/sdk";
import type { Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import type { WorkHealthList } from "../src/gen/api.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

class SmtpError extends Error {
  override readonly name = "SmtpError";
}

const LONG_NAME = "export-".repeat(14);
let isRepaired = false;
const mail = task({
  name: "send-mail",
  maxAttempts: 9,
  retry: { strategy: "fixed", base: "1h", jitter: "none" },
  run(fate: "succeeds" | "fails" | "dies" | "dies once") {
    if (fate === "fails") throw new SmtpError("The server refuses mail");
    if (fate === "dies" || (fate === "dies once" && !isRepaired))
      throw new Fatal("No such mailbox");
  },
});
const order = durable({
  name: "order",
  pin: true,
  async run(fate: "succeeds" | "fails" | "dies" | "waits", ctx) {
    if (fate === "waits") await ctx.waitFor("packed");
    else await ctx.call("confirm", "send-mail", fate);
  },
});

const times = <Input>(length: number, input: Input) => Array.from({ length }, () => input);

const SCREENS = [
  ...["", "jobs", "tasks", "tasks/send-mail", "queues", "queues/default", "queues/held", "errors"],
  ...["workflows", "workflows/order", "runs", "limits", "deployments", "cluster", "paused"],
  ...["app-events", "subscriptions", "schedules", "approvals", "bulk"],
];

/** A number that stands alone, unlike those in ids, versions and names. */
const FIGURE = /(?<=^|\s)\d[\d,]*(?=\+?(\s|$))/;
/** The pages of one thing, whose links have its name or its error as their text. */
const ONE_THING = /^\/ui\/(jobs|runs|bulk|workers|errors|workflows)\/|^\/ui\/app-events\/event/;

async function linkedFigures(page: Page) {
  const links = await page.locator("main a[href]").all();
  const all = await Promise.all(
    links.map(async (link) => ({
      href: (await link.getAttribute("href")) ?? "",
      text: (await link.getAttribute("aria-label")) ?? (await link.textContent()) ?? "",
    })),
  );
  return all.filter(({ href, text }) => FIGURE.test(text) && !ONE_THING.test(href));
}

/** Opens a screen, and waits until it has read all that it shows. */
async function open(page: Page, url: string): Promise<void> {
  const reading = new Set<object>();
  page.on("request", (request) => request.resourceType() === "fetch" && reading.add(request));
  page.on("requestfinished", (request) => reading.delete(request));
  page.on("requestfailed", (request) => reading.delete(request));
  await page.goto(url);
  await page.getByRole("heading", { level: 1 }).waitFor();
  let last = "";
  await until(async () => {
    const [earlier, isQuiet] = [last, reading.size === 0];
    await page.evaluate("new Promise((done) => requestIdleCallback(done))");
    last = JSON.stringify(await linkedFigures(page));
    return isQuiet && reading.size === 0 && last === earlier;
  });
}

async function listedCount(page: Page): Promise<number> {
  const end = page.getByText(/^\d+ (job|run)s? in all$|^No (job|run) matches$/);
  await until(async () => {
    // A list loads its next page when its end comes into view.
    await page.keyboard.press("End");
    return end.isVisible();
  });
  return Number.parseInt(await end.innerText()) || 0;
}

describe("figures in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  const count = async (filter: JobFilter) =>
    Object.values((await site.client.countJobs(filter)).counts).reduce((sum, one) => sum + one);

  before(async () => {
    site = await aSite(cleanup, [mail, task({ name: LONG_NAME, run: () => null })]);
    const { address, apiKey, client } = site;
    const code = { workflows: [order], tasks: [mail], codeVersion: "v1" };
    const worker = createWorker({ address, apiKey, queues: ["default", "held"], ...code });
    cleanup.after(() => worker.stop());
    await worker.start();

    const ended = [
      ...times(4, "succeeds" as const),
      ...times(3, "dies" as const),
      ...times(5, "dies once" as const),
    ];
    await (await client.enqueueMany(mail, ended)).settled();
    isRepaired = true;
    for await (const { id, input } of client.jobs({ states: ["dead"] }, { includePayloads: true }))
      if (input === "dies once") await client.redrive(id);
    const original = await client.enqueue(mail, "dies");
    await assert.rejects(original.result());
    await (await client.enqueue(mail, "succeeds", { tags: [`copy-of:${original.id}`] })).result();
    await assert.rejects((await client.enqueue(mail, "fails", { maxAttempts: 1 })).result());

    await client.enqueueMany(mail, times(6, "fails" as const));
    await client.enqueueMany(mail, times(3, "fails" as const), { queue: "held" });
    await client.enqueueMany(mail, times(2, "succeeds" as const), { delay: "3d" });
    await (await client.enqueue(mail, "succeeds", { delay: "3d" })).cancel();
    for (const fate of ["succeeds", "dies", "dies"] as const)
      await client.runs.wait((await client.runs.start(order, fate)).id);
    await client.runs.start(order, "fails");
    await client.runs.start(order, "waits");
    const paused = await client.runs.start(order, "waits");
    await until(async () => (await client.runs.get(paused.id)).activity === "waiting");
    await client.runs.pause(paused.id);
    await until(async () => (await count({ isRetrying: true, states: ["scheduled"] })) === 10);

    // Retries that are due, but held by a pause, are queued. So are the new jobs beside them.
    await client.queues.pause("held");
    await client.bulkChanges.change({ queue: "held" }, { delay: 0 });
    await until(async () => (await count({ queue: "held", states: ["queued"] })) === 3);
    await client.enqueueMany(mail, times(160, "succeeds" as const), {
      queue: "held",
      tags: ["new"],
    });
    await client.limits.set({ name: "mails", task: "send-mail", count: 500 });
    await client.emit("left", {});
    await until(async () => {
      const { items } = await site.api<WorkHealthList>("GET", "statistics/tasks?name=send-mail");
      return items[0]?.failed === 12;
    });
  });

  it("lead to lists with as many jobs or runs, on every screen", async (test) => {
    const { groups } = await site.client.errors();
    const errorPages = groups.map(({ fingerprint }) => `errors/${fingerprint}`);
    const page = await site.visit(test, "");
    const list = await page.context().newPage();
    const followed = new Set<string>();

    for (const screen of [...SCREENS, ...errorPages]) {
      await open(page, `${site.origin}/ui/${screen}`);
      for (const { href, text } of await linkedFigures(page)) {
        const where = `"${text}" on /${screen} leads to ${href}`;
        assert.match(href, /^\/ui\/(jobs|runs)\?/, where);
        await list.goto(site.origin + href);
        const listed = await listedCount(list);
        // A bar counts deaths, and its link says that it shows only the jobs that were not redriven.
        const died = /(\d+) died\. Show those that are still dead$/.exec(text)?.[1];
        const figure = Number(died ?? FIGURE.exec(text)?.[0]);
        assert.equal(listed, died === undefined ? figure : Math.min(listed, figure), where);
        followed.add(`/${screen.replace(/err_.*/, "")} ${text}`);
      }
    }

    const expected = [
      ...["/ 10 retrying jobs", "/ 2 failed runs", "/ 1 paused runs", "/tasks 10 retrying"],
      ...[
        "/tasks 2 failed",
        "/tasks/send-mail 10",
        "/queues 3 retrying",
        "/queues 9 dead in default",
      ],
      ...[
        "/queues/held 3 retrying",
        "/deployments 3 pinned",
        "/errors/ 5",
        "/errors/ 10 retrying jobs",
      ],
    ];
    assert.deepEqual(
      expected.filter((one) => !followed.has(one)),
      [],
      [...followed].join("\n"),
    );
  });

  it("tell the deaths of a period from the jobs that are still dead", async (test) => {
    const page = await site.visit(test, "tasks");
    const row = page.getByRole("row", { name: /^send-mail/ });
    await row.getByText("12 died").waitFor();
    await checkScreen(page, "tasks");

    await row.getByRole("link", { name: "still dead" }).click();

    assert.equal(await listedCount(page), 7);
    await open(page, `${site.origin}/ui/queues/held`);
    await checkScreen(page, "queue");
  });

  it("find a job's like from its error, and from the search box", async (test) => {
    const page = await site.visit(test, "errors");
    await page.getByRole("link", { name: "SmtpError" }).click();
    await page.getByRole("link", { name: "10 retrying jobs" }).waitFor();
    await checkScreen(page, "error");
    await page.getByRole("link", { name: "send-mail", exact: true }).click();

    await page.getByRole("link", { name: "All jobs of this task with this error code" }).click();
    assert.equal(await listedCount(page), 11);

    await page.goto(`${site.origin}/ui/jobs`);
    for (const [typed, option] of [
      ["SmtpError", /^error/],
      ["retry", /^state/],
    ] as const) {
      await page.getByRole("combobox", { name: /^Search by/ }).fill(typed);
      await page.getByRole("option", { name: option }).click();
    }
    await page.waitForURL(/(?=.*errorCode=SmtpError)(?=.*isRetrying=true)/);
    await page.getByText("10 jobs in all").waitFor();
    await page.getByRole("button", { name: "retrying 10", pressed: true }).waitFor();
    await checkScreen(page, "retrying");
  });

  it("say that choosing all takes only the loaded jobs, and offer the rest", async (test) => {
    const page = await site.visit(test, "jobs?tag=new");
    const bar = page.getByRole("group", { name: "Chosen jobs" });
    const dialog = page.getByRole("dialog");

    await page.getByRole("checkbox", { name: "Choose the jobs that are loaded" }).check();
    await bar.getByText(/^1?50 chosen, only those that were loaded$/).waitFor();
    await checkScreen(page, "chosen");
    await bar.getByRole("button", { name: "Choose all that match" }).click();
    await bar.getByRole("button", { name: "Cancel" }).click();
    await dialog.getByText("This will cancel 160 jobs").waitFor();

    await page.reload();
    assert.equal(await listedCount(page), 160);
    await page.getByRole("checkbox", { name: "Choose the jobs that are loaded" }).check();
    await bar.getByText("160 chosen", { exact: true }).waitFor();
    await bar.getByRole("button", { name: "Cancel" }).click();
    await dialog
      .getByRole("listitem")
      .filter({ hasText: /^160\s*send-mail: queued$/ })
      .waitFor();
  });

  it("leave room for the match of a search, and do not blame another Baton for a deleted job", async (test) => {
    const job = await site.client.enqueue(LONG_NAME, null, { tags: ["customer-4711"] });
    await job.result();
    const page = await site.visit(test, "search?q=customer-4711");

    const match = await page.getByRole("cell", { name: /customer-4711/ }).boundingBox();
    assert((match?.width ?? 0) > 200);
    await checkScreen(page, "search");

    await job.delete();
    const gone = await site.visit(test, `jobs/${job.id}`, { tolerated: /status of 404/ });
    await gone.getByText("It has been deleted").waitFor();
  });

  it("show delayed jobs apart in a bulk dialog, and start only the retrying ones from their figure", async (test) => {
    const page = await site.visit(test, "jobs?state=scheduled");
    const dialog = page.getByRole("dialog");
    const kinds = dialog.getByRole("list", { name: "The kinds of job that match" });
    await page.getByRole("button", { name: "Change all waiting ones" }).click();
    await kinds.waitFor();

    assert.match(
      await kinds.innerText(),
      /^7\s+send-mail: retrying, due in .*\s+2\s+send-mail: delayed on purpose, due in /,
    );
    assert.equal(await dialog.getByText(/^starts in /).count(), 4);
    await checkScreen(page, "bulk-kinds");

    await page.goto(`${site.origin}/ui/`);
    await page.getByRole("link", { name: "10 retrying jobs" }).click();
    await page.getByRole("button", { name: "Change all waiting ones" }).click();
    await dialog.getByText("This will change 10 jobs").waitFor();
    await dialog.getByRole("textbox", { name: /^Start/ }).fill("now");
    await dialog.getByRole("button", { name: "Change them" }).click();
    await page.waitForURL(/\/bulk\//);

    const change = await site.client.bulkChanges.wait(page.url().split("/").at(-1) ?? "");
    assert.equal(change.changedCount, 10);
    assert.equal(await count({ task: "send-mail", states: ["scheduled"], isRetrying: false }), 2);
  });
});
