/** The ways of a user through the dashboard: a real server, a real worker, a real browser. */
import assert from "node:assert/strict";
import { createServer, request as httpRequest } from "node:http";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { task } from "@baton/sdk";
import type { Browser, Page } from "playwright-core";
import { z } from "zod";

import { ensureDashboard } from "../../../scripts/launch/dashboard.mjs";
import { startBaton, type TestBaton } from "../../server/src/testing.ts";
import { aBrowser, whyNoBrowser } from "./a-browser.ts";
import { aVisit, typeOver } from "./a-visit.ts";
import { violationsOf } from "./accessibility.ts";

const ROOT = join(import.meta.dirname, "../../..");
const SCRIPT_BYTES_MAX = 150_000;

const echo = task({ name: "echo", description: "Returns its input.", run: (input) => input });
const mail = task({
  name: "mail",
  input: z.object({ to: z.string().describe("Address of the recipient.") }),
  maxAttempts: 1,
  run: ({ to }, ctx) => {
    ctx.log.info("connecting", { to });
    if (!to.includes("@")) throw new Error(`No such mailbox: ${to}`);
    return { sent: true };
  },
});
const refund = task({
  name: "refund",
  maxAttempts: 1,
  run: () => {
    throw new Error("The account is closed");
  },
});
const endless = task({
  name: "endless",
  run: async (_input, ctx) => sleep(600_000, undefined, { signal: ctx.signal }),
});

describe("the dashboard", { skip: whyNoBrowser() }, () => {
  let baton: TestBaton;
  let chromium: Browser;
  before(async () => {
    chromium = await aBrowser();
    await ensureDashboard(ROOT);
    const tasks = [echo, mail, refund, endless];
    baton = await startBaton({ tasks, queues: ["default", "back", "single"], slots: 20 });
  });
  after(async () => {
    await chromium.close();
    await baton.stop();
  });

  const visit = (test: TestContext, path: string): Promise<Page> =>
    aVisit(test, chromium, `${baton.url}${path}`);
  const enqueue = async (body: string): Promise<string> => {
    const response = await fetch(`${baton.url}/api/v1/jobs`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body,
    });
    const text = await response.text();
    assert(response.ok, text);
    const { id } = JSON.parse(text) as { readonly id: string };
    return id;
  };
  const untilEnded = (id: string) => fetch(`${baton.url}/api/v1/jobs/${id}/result?waitMs=30000`);
  /** Submits a job, and waits until it has ended. */
  const submit = async (body: string): Promise<string> => {
    const id = await enqueue(body);
    await untilEnded(id);
    return id;
  };
  const cancel = async (id: string): Promise<void> => {
    await baton.client.job(id).cancel();
    await untilEnded(id);
  };

  const itemsOf = async <Item>(path: string): Promise<readonly Item[]> => {
    const response = await fetch(`${baton.url}/api/v1/${path}`);
    return ((await response.json()) as { readonly items: readonly Item[] }).items;
  };
  const aSchedule = (name: string): Promise<Response> =>
    fetch(`${baton.url}/api/v1/schedules/${name}`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ rule: { cron: "0 9 * * 1-5" }, job: { task: "echo" } }),
    });

  it("leads from / to a first job in one click", async (test) => {
    const page = await visit(test, "/");

    await page.getByRole("button", { name: "Run the first job" }).click();

    await page.getByRole("heading", { name: "echo" }).waitFor();
    await page.getByText("succeeded").first().waitFor();
    assert.match(
      await page.getByRole("region", { name: "result", exact: true }).innerText(),
      /"hello": "world"/,
    );
  });

  it("finds a failed job, says why, and runs it again with a repaired input", async (test) => {
    await submit('{"task":"mail","input":{"to":"ada.example.com"}}');
    const page = await visit(test, "/ui/");

    await page.getByText("Jobs have failed for good").waitFor();
    await page.getByRole("link", { name: "All errors" }).click();
    await page.getByRole("heading", { name: "Errors" }).waitFor();
    await page.getByRole("link", { name: "No such mailbox: ada.example.com" }).click();
    await page.getByRole("link", { name: "mail", exact: true }).click();
    await page.getByText("No such mailbox: ada.example.com").first().waitFor();
    await page.getByRole("link", { name: "Run a copy" }).click();
    await page.getByRole("status", { name: "Faults" }).waitFor({ state: "attached" });
    await typeOver(page.getByRole("textbox", { name: "Input" }), '{"to":"ada@example.com"}');
    await page.getByRole("button", { name: "Run" }).click();

    await page.getByText('"sent": true').waitFor();
    await page.getByRole("link", { name: /^copy of/ }).click();
    await page.getByRole("row", { name: /succeeded mail/ }).waitFor();
    await page.getByText("Repaired by a copy").waitFor();
  });

  it("shows on the next screen what failed before the screen was opened", async (test) => {
    // Read for someone else just before the job dies: for some seconds the server gives this answer to every viewer.
    const shared = { headers: { "cache-control": "max-age=4" } };
    await fetch(`${baton.url}/api/v1/jobs/errors?finishedAfter=24h`, shared);
    await submit('{"task":"refund"}');
    const page = await visit(test, "/ui/queues");
    await page.getByRole("row", { name: /default/ }).waitFor();

    await page.getByRole("link", { name: "Overview", exact: true }).click();

    await page.getByText("The account is closed").first().waitFor();
  });

  it("keeps the filter in the address alone", async (test) => {
    await submit('{"task":"echo","input":1,"tags":["customer:42"]}');
    const page = await visit(test, "/ui/jobs");

    await page.getByRole("combobox", { name: /Search/ }).fill("customer:42");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "succeeded" }).click();
    await page.waitForURL(/tag=customer%3A42/);
    await page.waitForURL(/state=succeeded/);
    await page.reload();

    await page.getByText("1 job in all").waitFor();
    await page.goBack();
    await page.waitForURL((url) => !url.search.includes("state"));
  });

  it("keeps a filter under a name, also for the next visit", async (test) => {
    const page = await visit(test, "/ui/jobs?state=dead&finishedAfter=24h");

    await page.getByRole("button", { name: "Save this view" }).click();
    await page.getByLabel("Name").fill("Last night");
    await page.keyboard.press("Enter");
    await page.goto(`${baton.url}/ui/jobs`);
    await page.getByRole("link", { name: "Last night" }).click();
    await page.waitForURL(/finishedAfter=24h/);
    await page.waitForURL(/state=dead/);
    await page.getByRole("button", { name: "Remove this view" }).click();

    await page.getByRole("link", { name: "Last night" }).waitFor({ state: "detached" });
  });

  it("shows 64-bit numbers as they were sent, and sends them on", async (test) => {
    const id = await submit('{"task":"echo","input":{"id":12345678901234567890,"price":1.10}}');
    const page = await visit(test, `/ui/jobs/${id}`);
    const input = page.getByRole("region", { name: "input", exact: true });
    assert.match(await input.innerText(), /"id": 12345678901234567890,\n\s+"price": 1.10/);

    await page.getByRole("link", { name: "Run a copy" }).click();
    await page.getByRole("button", { name: "Run" }).click();

    await page.waitForURL(
      (url) => /jobs\/[0-9a-f-]{36}$/.test(url.pathname) && !url.pathname.endsWith(id),
    );
    assert.match(await input.innerText(), /"id": 12345678901234567890,\n\s+"price": 1.10/);
  });

  it("keeps everything of the original in a copy", async (test) => {
    const options = { priority: 3, maxAttempts: 2, attemptTimeoutMs: 60_000, tags: ["copied"] };
    const id = await submit(JSON.stringify({ task: "echo", input: 1, ...options }));
    const page = await visit(test, `/ui/jobs/${id}`);

    await page.getByRole("link", { name: "Run a copy" }).click();
    await page.getByText("attempt timeout").waitFor();
    await page.getByRole("button", { name: "Run" }).click();
    await page.waitForURL(
      (url) => /jobs\/[0-9a-f-]{36}$/.test(url.pathname) && !url.pathname.endsWith(id),
    );

    const copy = page.url().split("/").at(-1);
    const specs = [id, copy].map(async (one) =>
      (await fetch(`${baton.url}/api/v1/jobs/${one}/spec`)).json(),
    );
    const [original, copied] = await Promise.all(specs);
    assert.deepEqual(copied, original);
  });

  it("runs a copy of an unfinished job beside it, without its unique key", async (test) => {
    const options = { uniqueKey: "the only one", maxAttempts: 2 };
    const { id } = await baton.client.enqueue(endless, null, options);
    const page = await visit(test, `/ui/jobs/${id}`);

    await page.getByRole("link", { name: "Run a copy" }).click();
    await page.getByText("unique key", { exact: false }).waitFor();
    await page.getByRole("button", { name: "Run" }).click();
    await page.waitForURL(
      (url) => /jobs\/[0-9a-f-]{36}$/.test(url.pathname) && !url.pathname.endsWith(id),
    );

    const copy = await baton.client.getJob(page.url().split("/").at(-1) ?? "");
    assert.deepEqual([copy.uniqueKey, copy.maxAttempts], [undefined, 2]);
    await Promise.all([id, copy.id].map(cancel));
  });

  it("shows markup, hidden characters and long lines as text", async (test) => {
    const html = "<img src=x onerror=alert(1)><script>alert(2)</script>";
    const input = { html, name: "user\u202Egnp.exe", long: "x".repeat(900_000) };
    const id = await submit(JSON.stringify({ task: "echo", input, tags: [html] }));

    const page = await visit(test, `/ui/jobs/${id}`);

    const shown = await page.getByRole("region", { name: "input", exact: true }).innerText();
    assert(shown.includes(html));
    assert(shown.includes("user\\u202egnp.exe"));
    await page.getByRole("link", { name: html }).waitFor();
  });

  it("shows 200 levels of nesting, and states that it does not know", async (test) => {
    const nested = `${"[".repeat(199)}"deep"${"]".repeat(199)}`;
    const id = await submit(`{"task":"echo","input":${nested},"tags":["newer"]}`);
    const page = await visit(test, "/ui/queues");
    // As a newer server would say it.
    await page.route(/api\/v1\/jobs/, async (route) => {
      const response = await route.fetch();
      const body = (await response.text()).replaceAll('"succeeded"', '"hibernating"');
      await route.fulfill({ response, body });
    });

    await page.goto(`${baton.url}/ui/jobs?tag=newer`);
    await page.getByRole("cell", { name: "hibernating" }).waitFor();
    await page.getByRole("link", { name: "echo" }).click();

    await page.getByText("hibernating").first().waitFor();
    assert.match(
      await page.getByRole("region", { name: "input", exact: true }).innerText(),
      /"deep"/,
    );
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await page.getByText(id).waitFor();
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  it("cancels a running job and tells the reason", async (test) => {
    const { id } = await baton.client.enqueue(endless, null);
    const page = await visit(test, `/ui/jobs/${id}`);

    await page.getByRole("button", { name: "Cancel" }).click();
    await page.getByLabel("Reason").fill("Wrong region");
    await page.getByRole("button", { name: "Cancel the job" }).click();

    await page.getByText("Cancelled", { exact: true }).waitFor();
    await page.getByText("Wrong region").waitFor();
  });

  it("pauses a queue with a reason that the overview repeats", async (test) => {
    await submit('{"task":"echo"}');
    const page = await visit(test, "/ui/queues");

    await page.getByRole("button", { name: "Pause default" }).click();
    await page.getByLabel("Reason").fill("The warehouse moves");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Resume default" }).waitFor();
    await page.getByRole("link", { name: "Overview", exact: true }).click();
    await page.getByText("The warehouse moves").waitFor();
    await page.goBack();
    await page.getByRole("button", { name: "Resume default" }).click();

    await page.getByRole("button", { name: "Pause default" }).waitFor();
  });

  it("says why a job does not run, and lifts it", async (test) => {
    await baton.client.queues.pause("slow", "Ada is on it");
    const { id } = await baton.client.enqueue(echo, "held", { queue: "slow" });
    const page = await visit(test, `/ui/jobs/${id}`);
    await page.getByText("Why this job is not running").waitFor();
    await page.getByText(/Ada is on it/).waitFor();

    await page.getByRole("button", { name: "Resume slow" }).click();

    await page.getByText(/Ada is on it/).waitFor({ state: "detached" });
  });

  it("tries all jobs of one error again", async (test) => {
    const id = await submit('{"task":"mail","input":{"to":"nobody"}}');
    const page = await visit(test, "/ui/errors");

    await page.getByRole("button", { name: /Redrive all mail jobs with .*nobody/ }).click();
    await page.getByText(/This will redrive \d+ job/).waitFor();
    await page.getByRole("dialog").getByRole("button", { name: "Redrive" }).click();
    await page.getByRole("heading", { name: "Redrive jobs" }).waitFor();
    await page.getByText("done", { exact: true }).waitFor();
    await page.getByText(/\d+ back in their queues/).waitFor();
    await page.goto(`${baton.url}/ui/jobs/${id}`);

    await page.locator("#attempt-2").waitFor();
  });

  it("shows, on the way back from a change of many jobs, what became of them", async (test) => {
    const id = await submit('{"task":"refund","queue":"back"}');
    await baton.client.queues.pause("back", "Not yet");
    const page = await visit(test, "/ui/jobs?queue=back&state=dead");
    await page.getByRole("link", { name: "refund" }).waitFor();
    const ask = page.getByRole("button", { name: "Redrive all dead ones" });

    // A question that was closed can be asked again.
    await ask.click();
    await page.getByText("This will redrive 1 job").waitFor();
    await page.keyboard.press("Escape");
    await ask.click();
    await page.getByRole("dialog").getByRole("button", { name: "Redrive" }).click();
    await page.getByText("done", { exact: true }).waitFor();
    await page.goBack();

    await page.getByText("No job matches").waitFor();
    assert.equal((await baton.client.getJob(id)).state, "queued");
  });

  it("shows, on the way back from a job, that it was redriven", async (test) => {
    await submit('{"task":"refund","queue":"single"}');
    await baton.client.queues.pause("single", "Not yet");
    const page = await visit(test, "/ui/jobs?queue=single");
    await page.getByRole("link", { name: "refund" }).click();

    await page.getByRole("button", { name: "Redrive" }).click();
    await page.getByText("queued", { exact: true }).first().waitFor();
    await page.goBack();

    await page.getByRole("row", { name: /queued.*refund/ }).waitFor();
  });

  it("cancels all jobs of a filter, after it has told how many", async (test) => {
    await baton.client.queues.pause("bulk", "Not yet");
    const jobs = Array.from({ length: 120 }, () => ({ task: "echo", queue: "bulk" }));
    await fetch(`${baton.url}/api/v1/jobs/bulk`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ jobs }),
    });
    const page = await visit(test, "/ui/jobs?queue=bulk");

    await page.getByRole("button", { name: "Cancel all unfinished ones" }).click();
    await page.getByText("This will cancel 120 jobs").waitFor();
    const confirm = page.getByRole("button", { name: "Cancel them" });
    assert(await confirm.isDisabled());
    await page.getByLabel("Type 120").fill("120");
    await confirm.click();
    await page.getByText("done", { exact: true }).waitFor();
    await page.getByText("120 cancelled").waitFor();
    await page.getByRole("link", { name: "Bulk changes" }).click();
    await page.getByRole("row", { name: /done.*Cancel jobs.*queue.*bulk.*120/ }).waitFor();

    const { counts } = await baton.client.countJobs({ queue: "bulk" });
    assert.deepEqual([counts.cancelled, counts.queued], [120, 0]);
  });

  it("changes a waiting job, then all of a filter, and deletes them when they have finished", async (test) => {
    await baton.client.queues.pause("managed", "Not yet");
    const jobs = await baton.client.enqueueMany("echo", [1, 2, 3], {
      queue: "managed",
      delay: "1h",
      tags: ["managed"],
    });
    const page = await visit(test, `/ui/jobs/${jobs[0]?.id}`);

    await page.getByRole("button", { name: "Run now" }).click();
    await page.getByLabel("Priority").fill("7");
    await page.getByRole("button", { name: "Change the job" }).click();
    await page.getByText(/to now, priority from 0 to 7/).waitFor();
    await page.goto(`${baton.url}/ui/jobs?tag=managed`);
    await page.getByRole("button", { name: "Change all waiting ones" }).click();
    await page.getByLabel("Start:").fill("now");
    await page.getByLabel("New queue").fill("default");
    await page.getByRole("button", { name: "Change them" }).click();
    await page.getByText("3 changed").waitFor();
    await jobs.results();
    await page.goto(`${baton.url}/ui/jobs/${jobs[0]?.id}`);
    await page.getByRole("button", { name: "Delete", exact: true }).click();
    await page.getByRole("button", { name: "Delete the job" }).click();
    await page.waitForURL(/\/ui\/jobs$/);
    await page.goto(`${baton.url}/ui/jobs?tag=managed`);
    await page.getByRole("button", { name: "Delete all finished ones" }).click();
    await page.getByRole("button", { name: "Delete them" }).click();
    await page.getByText("2 deleted").waitFor();

    assert.deepEqual((await baton.client.listJobs({ tag: "managed" })).jobs, []);
  });

  it("cancels the jobs that were chosen by keys, and no others", async (test) => {
    await baton.client.queues.pause("chosen", "Not yet");
    const ids = await Promise.all(
      Array.from({ length: 5 }, () => enqueue('{"task":"echo","queue":"chosen"}')),
    );
    const page = await visit(test, "/ui/jobs?queue=chosen");
    await page.getByRole("link", { name: "echo" }).first().waitFor();

    for (const key of ["j", "x", "j", "j", "Shift+X"]) await page.keyboard.press(key);
    const chosen = page.getByRole("group", { name: "Chosen jobs" });
    await chosen.getByText("3 chosen").waitFor();
    await chosen.getByRole("button", { name: "Cancel" }).click();
    await page.getByText("This will cancel 3 jobs").waitFor();
    await page.getByRole("button", { name: "Cancel them" }).click();
    await page.getByText("done", { exact: true }).waitFor();
    await page.getByText("3 cancelled").waitFor();

    const left = await baton.client.listJobs({ queue: "chosen", states: ["queued"] });
    assert.deepEqual(left.jobs.map(({ id }) => id).sort(), ids.sort().slice(0, 2));
  });

  it("cancels on a phone the jobs that were chosen by touch", async (test) => {
    await baton.client.queues.pause("touched", "Not yet");
    for (const input of [1, 2]) await enqueue(`{"task":"echo","queue":"touched","input":${input}}`);
    const phone = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
    const page = await aVisit(test, chromium, `${baton.url}/ui/jobs?queue=touched`, phone);

    await page
      .getByRole("checkbox", { name: /^Choose echo/ })
      .first()
      .tap();
    const chosen = page.getByRole("group", { name: "Chosen jobs" });
    await chosen.getByRole("button", { name: "Cancel" }).tap();
    await page.getByRole("button", { name: "Cancel them" }).tap();
    await page.getByText("done", { exact: true }).waitFor();
    await page.getByText("1 cancelled").waitFor();

    const left = await baton.client.listJobs({ queue: "touched", states: ["queued"] });
    assert.equal(left.jobs.length, 1);
  });

  it("says what holds a job, and lifts it", async (test) => {
    await baton.client.holds.pause("task", "echo", { reason: "Wrong template" });
    const id = await enqueue('{"task":"echo","queue":"held"}');
    const page = await visit(test, `/ui/jobs/${id}`);
    await page.getByText(/The task "echo" is paused by .* \(Wrong template\)/).waitFor();

    await page.getByRole("button", { name: "Resume echo" }).click();

    await page.getByText(/The task "echo" is paused/).waitFor({ state: "detached" });
    await page.getByText(/takes? no jobs from the queue "held"/).waitFor();
  });

  it("pauses a queue for some time, and lists what is paused", async (test) => {
    await baton.client.queues.pause("letters");
    await baton.client.queues.resume("letters");
    const page = await visit(test, "/ui/queues/letters");

    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByLabel("Reason").fill("No paper");
    await page.getByLabel("How long").selectOption("for an hour");
    await page.getByRole("dialog").getByRole("button", { name: "Pause" }).click();
    await page.getByText(/is paused by .* \(No paper\)\. It ends in \d+ min/).waitFor();
    await page.getByRole("main").getByRole("link", { name: "Queues" }).click();
    await page.getByRole("link", { name: "Paused", exact: true }).click();
    const row = page.getByRole("row", { name: /^queue letters/ });
    await row.getByRole("button", { name: "Resume" }).click();

    await row.waitFor({ state: "detached" });
  });

  it("defines a limit, and says which jobs wait for it", async (test) => {
    const page = await visit(test, "/ui/limits");

    await page.getByRole("button", { name: "New limit" }).click();
    await page.getByLabel("Name").fill("shops");
    await page.getByLabel("Jobs at the same time").fill("1");
    await page.getByLabel("Only this task").fill("endless");
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("jobs of the task endless").waitFor();
    const ids = [await enqueue('{"task":"endless"}'), await enqueue('{"task":"endless"}')];
    await page.goto(`${baton.url}/ui/jobs/${ids[1]}`);
    await page.getByText('The limit "shops" is reached: 1 of 1 in use.').waitFor();
    await page.goto(`${baton.url}/ui/`);
    await page.getByText("and 1 at a limit").waitFor();

    await page.goto(`${baton.url}/ui/limits`);
    await page.getByRole("button", { name: "Delete shops" }).click();
    await page.getByRole("button", { name: "Delete the limit" }).click();
    await page.getByText("No limits yet").waitFor();
    await Promise.all(ids.map(cancel));
  });

  it("lets a worker finish its jobs and gives it no others", async (test) => {
    const page = await visit(test, "/ui/cluster");

    await page
      .getByRole("button", { name: /^Drain/ })
      .first()
      .click();
    await page.getByRole("dialog").getByRole("button", { name: "Drain" }).click();
    await page.getByText("paused", { exact: true }).waitFor();
    await page.getByRole("button", { name: /^Resume/ }).click();

    await page.getByText("active", { exact: true }).waitFor();
  });

  it("lists the jobs of a namespace", async (test) => {
    await submit('{"task":"echo"}');

    const page = await visit(test, "/ui/jobs?namespace=default");

    await page.getByRole("link", { name: "echo" }).first().waitFor();
    await page.getByRole("link", { name: "Runs", exact: true }).click();
    await page.getByRole("heading", { name: "Runs" }).waitFor();
    await page.getByText("could not be read").waitFor({ state: "detached" });
  });

  it("compares a dead job with the last one that succeeded", async (test) => {
    await submit('{"task":"mail","input":{"to":"ada@example.com"}}');
    const id = await submit('{"task":"mail","input":{"to":"ada.example.com"}}');
    const page = await visit(test, `/ui/jobs/${id}`);

    await page.getByRole("link", { name: "Compare with last success" }).click();

    await page.getByText('−   "to": "ada.example.com"').waitFor();
    await page.getByText('+   "to": "ada@example.com"').waitFor();
  });

  it("tells what is wrong with an input before it is sent", async (test) => {
    const page = await visit(test, "/ui/jobs/new?task=mail");
    const input = page.getByRole("textbox", { name: "Input" });
    await page.getByRole("status", { name: "Faults" }).waitFor({ state: "attached" });

    await typeOver(input, '{"to": 5}');
    await page.getByRole("status", { name: "Faults" }).getByText(/^to: /).waitFor();
    // Keys that are shortcuts elsewhere.
    await input.press("Control+a");
    await page.keyboard.type('"just a target"');
    assert.equal(await input.innerText(), '"just a target"');
    await typeOver(input, '{"to": ');
    await page
      .getByRole("status", { name: "Faults" })
      .getByText(/^Not JSON/)
      .waitFor();

    assert(await page.getByRole("button", { name: "Run" }).isDisabled());
  });

  it("shows which ticks an edit of a schedule changes, and saves it", async (test) => {
    await aSchedule("weekdays");
    const page = await visit(test, "/ui/schedules/weekdays");

    await page.getByRole("link", { name: "Edit" }).click();
    await page.getByText("The same ticks as now.").waitFor();
    await page.getByRole("textbox", { name: "Cron lines" }).fill("0 9 * * 1-6");
    await page.getByText(/\+ \d added/).waitFor();
    await page.getByText("− 0 removed").waitFor();
    await page.getByRole("button", { name: "Save" }).click();

    await page.getByText(/Saturday/).waitFor();
  });

  it("runs a schedule now and pauses it", async (test) => {
    await aSchedule("nightly");
    const page = await visit(test, "/ui/schedules");
    await page.getByRole("link", { name: "nightly" }).click();
    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByLabel("Reason").fill("Holidays");
    await page.keyboard.press("Enter");
    await page.getByText("Holidays").waitFor();

    await page.getByRole("button", { name: "Run now" }).click();

    await page.getByText("succeeded").first().waitFor();
  });

  it("keeps what was chosen for this browser", async (test) => {
    const page = await visit(test, "/ui/settings");
    const look = () => page.locator("html").getAttribute("data-theme");

    await page.getByRole("group", { name: "Theme" }).getByText("Dark", { exact: true }).click();
    await page.getByRole("group", { name: "Rows" }).getByText("Compact", { exact: true }).click();
    await page.reload();
    await page.getByRole("radio", { name: "Compact", checked: true }).waitFor();

    assert.equal(await look(), "dark");
  });

  it("says of a job that is gone until when it was kept", async (test) => {
    const tolerated = /status of 404/;
    const url = `${baton.url}/ui/jobs/01929ba3-921f-7000-b8fd-4eaaea756aaa`;

    const page = await aVisit(test, chromium, url, { tolerated });

    await page.getByText(/kept until 2024-10-2\d/).waitFor();
  });

  it("works by keyboard alone", async (test) => {
    await submit('{"task":"echo"}');
    const page = await visit(test, "/ui/");
    await page.getByRole("heading", { name: "Overview" }).waitFor();

    await page.keyboard.press("g");
    await page.keyboard.press("j");
    await page.getByRole("link", { name: "echo" }).first().waitFor();
    await page.keyboard.press("j");
    await page.keyboard.press("Enter");

    await page.getByRole("link", { name: "Run a copy" }).waitFor();
  });

  it("has keys for what a screen offers, which can be switched off", async (test) => {
    const id = await submit('{"task":"echo"}');
    const page = await visit(test, `/ui/jobs/${id}`);
    await page.getByRole("link", { name: "Run a copy" }).waitFor();

    await page.keyboard.press("?");
    await page.getByLabel("Single keys are shortcuts").uncheck();
    await page.keyboard.press("Escape");
    await page.keyboard.press("r");
    await page.getByRole("button", { name: "Keyboard shortcuts" }).click();
    await page.getByLabel("Single keys are shortcuts").check();
    await page.keyboard.press("Escape");
    await page.getByRole("link", { name: "Run a copy" }).waitFor();
    await page.keyboard.press("r");

    await page.getByRole("heading", { name: "Run a copy" }).waitFor();
  });

  it("goes to a job by the start of its id, from everywhere", async (test) => {
    const id = await submit('{"task":"echo"}');
    const page = await visit(test, "/ui/queues");
    await page.getByRole("heading", { name: "Queues" }).waitFor();

    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: /go to a place/ }).fill(id.slice(0, 30));
    await page.keyboard.press("Enter");
    await page.getByText("1 job in all").waitFor();
    await page.keyboard.press("j");
    await page.keyboard.press("Enter");

    await page.getByText(id).waitFor();
  });

  it("draws only the rows near the screen, however long the list is", async (test) => {
    const jobs = Array.from({ length: 2_000 }, () => ({ task: "echo", tags: ["long"] }));
    await fetch(`${baton.url}/api/v1/jobs/bulk`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ jobs }),
    });
    const page = await visit(test, "/ui/jobs?tag=long");
    const table = page.getByRole("table");
    await page.getByRole("link", { name: "echo" }).first().waitFor();

    while ((await page.getByText("2000 jobs in all").count()) === 0) {
      await page.keyboard.press("End");
    }

    assert.equal(await table.getAttribute("aria-rowcount"), "2001");
    assert((await page.getByRole("row").count()) < 80);
    await page.keyboard.press("j");
    // The chosen row stays chosen when it leaves the screen.
    await page.evaluate("window.scrollTo(0, 0)");
    await page.locator('[aria-rowindex="2"]').waitFor();
    await page.keyboard.press("Enter");
    await page.getByRole("link", { name: "Run a copy" }).waitFor();
  });

  it("keeps its data while the server is unreachable, and shows how old it is", async (test) => {
    await submit('{"task":"echo"}');
    const tolerated = /ERR_INTERNET_DISCONNECTED/;
    const page = await aVisit(test, chromium, `${baton.url}/ui/queues`, { tolerated });
    const lost = Promise.withResolvers<void>();
    const isCount = /jobs\/count/;
    await page.route(isCount, async (route) => {
      const response = await route.fetch();
      await lost.promise;
      await route.fulfill({ response });
    });
    await page.getByRole("link", { name: "Jobs", exact: true }).click();
    await page.getByRole("link", { name: "echo" }).first().waitFor();

    await page.context().setOffline(true);
    await page.getByText("The server does not answer").waitFor();
    const lateAnswer = page.waitForResponse(isCount);
    lost.resolve();
    await (await lateAnswer).finished();
    await page.getByText(/as of \d\d:\d\d:\d\d/).waitFor();
    assert(await page.getByRole("link", { name: "echo" }).first().isVisible());
    await page.context().setOffline(false);

    await page.getByText("The server does not answer").waitFor({ state: "detached" });
  });

  it("shows in eight tabs at once what happens", async (test) => {
    await submit('{"task":"echo"}');
    const first = await visit(test, "/ui/jobs");
    await first.getByRole("link", { name: "echo" }).first().waitFor();
    const others = await Promise.all(Array.from({ length: 7 }, () => first.context().newPage()));
    await Promise.all(others.map((page) => page.goto(`${baton.url}/ui/jobs?tag=tabs`)));
    await Promise.all(others.map((page) => page.getByText("No job matches").waitFor()));

    await submit('{"task":"echo","tags":["tabs"]}');

    for (const page of others) {
      assert.equal(await page.getByText(/ in all$/).innerText(), "1 job in all");
    }
    await first.getByRole("button", { name: "Show 1 new" }).click();
    await first.getByRole("link", { name: "tabs" }).waitFor();
  });

  it("adds a new job once, also when asked again before the list is drawn", async (test) => {
    await submit('{"task":"echo","tags":["twice"]}');
    const page = await visit(test, "/ui/jobs?tag=twice");
    await page.getByText("1 job in all").waitFor();
    await submit('{"task":"echo","tags":["twice"]}');

    await page.getByRole("button", { name: "Show 1 new" }).evaluate((button: { click(): void }) => {
      button.click();
      button.click();
    });

    assert.equal(await page.getByText("jobs in all").innerText(), "2 jobs in all");
  });

  it("hears of changes by a stream, without asking", async (test) => {
    await baton.client.queues.pause("told", "Nothing starts");
    const page = await visit(test, "/ui/");
    const old = await (await fetch(`${baton.url}/api/v1/queues`)).text();
    await page.route(/api\/v1\/queues/, (route) =>
      route.fulfill({ body: old, contentType: "application/json" }),
    );
    await page.goto(`${baton.url}/ui/queues`);
    const row = page.getByRole("row", { name: /^told/ });
    await row.getByRole("cell", { name: "0" }).first().waitFor();

    await baton.client.enqueue(echo, 1, { queue: "told" });

    await row.getByRole("cell", { name: "1", exact: true }).waitFor();
  });

  it("works below the path of a proxy", async (test) => {
    const id = await submit('{"task":"echo","input":"below"}');
    const proxy = await aProxy("/x/y", baton.url);

    const page = await aVisit(test, chromium, `${proxy.origin}/x/y/`);

    // After the page, which would miss it.
    test.after(() => proxy.close());
    await page.waitForURL(`${proxy.origin}/x/y/ui/`);
    await page.getByRole("link", { name: "Jobs", exact: true }).click();
    await page.getByRole("link", { name: "echo" }).first().click();
    await page.waitForURL(`${proxy.origin}/x/y/ui/jobs/${id}`);
    await page.reload();
    await page.getByText('"below"').first().waitFor();
  });

  for (const [colorScheme, width] of [
    ["light", 1_280],
    ["dark", 390],
  ] as const) {
    it(`is accessible on every screen, ${colorScheme}, ${width} pixels wide`, async (test) => {
      await submit('{"task":"mail","input":{"to":"ada@example.com"}}');
      const id = await submit('{"task":"mail","input":{"to":"nobody"}}');
      await aSchedule("morning");
      const [error] = await itemsOf<{ fingerprint: string }>("jobs/errors?task=mail");
      const [worker] = await itemsOf<{ id: string }>("workers");
      // Each with a text that is there once everything is.
      const screens = {
        "/ui/": "Latest jobs",
        "/ui/jobs": "Took",
        [`/ui/jobs/${id}`]: "connecting",
        "/ui/jobs/new?task=mail": "Address of the recipient.",
        "/ui/bulk": "Bulk changes",
        "/ui/jobs/gone": "There is no job with this id",
        "/ui/nowhere": "There is no page at this address",
        "/ui/errors": "No such mailbox",
        "/ui/schedules": "morning",
        "/ui/schedules/morning": "Next",
        "/ui/schedules/morning/edit": "The same ticks as now.",
        "/ui/schedule-editor": "every weekday",
        [`/ui/compare?a=${id}`]: "Worked",
        "/ui/queues": "Oldest queued",
        "/ui/queues/default": "Latest jobs",
        "/ui/paused": "Pause everything",
        "/ui/limits": "No limits yet",
        "/ui/app-events": "No app events yet",
        "/ui/subscriptions": "No subscriptions yet",
        "/ui/audit": "BATON_CHANNEL_ADDRESSES",
        "/ui/settings": "Dead jobs are kept for",
        "/ui/tasks": "Failure rate",
        "/ui/tasks/mail": "Latest jobs",
        "/ui/cluster": "Servers",
        [`/ui/workers/${worker?.id}`]: "Slots",
        [`/ui/errors/${error?.fingerprint}`]: "Took",
        "/ui/search": "What are you looking for?",
        "/ui/calendars": "No calendars yet",
        "/ui/keys": "No API keys yet",
        "/ui/sessions": "No open sessions",
        "/ui/secrets": "No secrets yet",
        "/ui/channels": "No channels yet",
      };
      const tolerated = /status of 400|status of 404.*runs\/gone\?/;
      const viewport = { width, height: 900 };
      const options = { colorScheme, viewport, tolerated };
      const page = await aVisit(test, chromium, `${baton.url}/ui/`, options);
      const found: string[] = [];
      for (const [path, text] of Object.entries(screens)) {
        await page.goto(`${baton.url}${path}`);
        await page.getByRole("main").getByText(text).first().waitFor();

        const violations = await violationsOf(page);

        found.push(...violations.map((one) => `${path} ${one}`));
      }
      assert.deepEqual(found, []);
    });
  }

  it("takes one of several servers out for maintenance, and back", async (test) => {
    const path = `${baton.url}/api/v1/servers`;
    const items = await itemsOf<object>("servers");
    const second = {
      ...items[0],
      id: "2",
      name: "server-2",
      term: null,
      isDraining: false,
      isDrained: false,
    };
    const page = await visit(test, "/ui/");
    await page.route(path, (route) => route.fulfill({ json: { items: [...items, second] } }));
    await page.route(`${path}/server-2/*`, (route) => {
      second.isDraining = !route.request().url().endsWith("undrain");
      second.isDrained = second.isDraining;
      return route.fulfill({ json: second });
    });
    await page.getByRole("link", { name: "Cluster" }).click();
    const row = page.getByRole("row", { name: /^server-2/ });

    await row.getByRole("button", { name: "Drain" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Drain" }).click();
    await row.getByText("drained").waitFor();
    await row.getByRole("button", { name: "End maintenance" }).click();

    await row.getByText("alive").waitFor();
  });

  for (const path of ["/ui/", "/ui/jobs"]) {
    it(`loads at most ${SCRIPT_BYTES_MAX / 1_000} kB of gzipped scripts for ${path}`, async (test) => {
      await submit('{"task":"echo"}');
      const page = await visit(test, path);
      await page.getByRole("link", { name: "echo" }).first().waitFor();

      const loaded = await page.evaluate<readonly string[]>(
        `performance.getEntriesByType("resource").map(({ name }) => name)`,
      );

      // Browsers accept Brotli, which is smaller, only from HTTPS and from their own machine.
      const headers = { "accept-encoding": "gzip" };
      const scripts = loaded.filter((url) => url.endsWith(".js"));
      const answers = await Promise.all(scripts.map((url) => fetch(url, { headers })));
      const bytes = answers.reduce(
        (sum, one) => sum + Number(one.headers.get("content-length")),
        0,
      );
      test.diagnostic(`${bytes} bytes`);
      assert(bytes > 10_000 && bytes <= SCRIPT_BYTES_MAX, `${bytes} bytes`);
    });
  }
});

interface Proxy {
  readonly origin: string;
  close(): void;
}

/** Serves another server's answers below a path. */
async function aProxy(prefix: string, target: string): Promise<Proxy> {
  const proxy = createServer((incoming, outgoing) => {
    const { method, headers, url = "" } = incoming;
    assert(url.startsWith(prefix));
    const onward = httpRequest(target + url.slice(prefix.length), { method, headers }, (answer) => {
      outgoing.writeHead(answer.statusCode ?? 502, answer.headers);
      answer.pipe(outgoing);
    });
    onward.on("error", () => outgoing.destroy());
    incoming.pipe(onward);
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const address = proxy.address();
  assert(address !== null && typeof address === "object");
  const close = () => {
    proxy.closeAllConnections();
    proxy.close();
  };
  return { origin: `http://127.0.0.1:${address.port}`, close };
}
