/** The ways of a user through runs and workflows: a real server, a real worker, a real browser. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";

import { createWorker, durable, task } from "@baton/sdk";
import type { Browser, Page } from "playwright-core";

import { ensureDashboard } from "../../../scripts/launch/dashboard.mjs";
import { startBaton, type TestBaton } from "../../server/src/testing.ts";
import { aBrowser, whyNoBrowser } from "./a-browser.ts";
import { answerAbout, questionAbout, untilPlanned } from "./a-question.ts";
import { aVisit, typeOver } from "./a-visit.ts";
import { violationsOf } from "./accessibility.ts";

const ROOT = join(import.meta.dirname, "../../..");

const echo = task({ name: "echo", run: (input) => input });
const charge = task({
  name: "charge",
  maxAttempts: 1,
  run: (input) => {
    if (input !== "valid card") throw new Error("Card declined");
    return { paid: true };
  },
});

const refund = durable({
  name: "refund",
  async run(_input, ctx) {
    const order = await ctx.step("look up", () => ({ cents: 500 }));
    await ctx.call("notify", echo, order);
    return ctx.approval("confirm", { title: "Refund 5 €?" });
  },
});

describe("runs in the dashboard", { skip: whyNoBrowser() }, () => {
  let baton: TestBaton;
  let chromium: Browser;
  before(async () => {
    chromium = await aBrowser();
    await ensureDashboard(ROOT);
    baton = await startBaton({ tasks: [echo, charge], slots: 20 });
  });
  after(async () => {
    await chromium.close();
    await baton.stop();
  });

  const visit = (test: TestContext, path: string): Promise<Page> =>
    aVisit(test, chromium, `${baton.url}${path}`);
  /** Starts a run of steps that no workflow has. */
  const start = async (steps: object, input: unknown = null, name = "order"): Promise<string> => {
    const response = await fetch(`${baton.url}/api/v1/runs`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ definition: { name, steps }, input }),
    });
    const { runId } = (await response.json()) as { readonly runId: string };
    return runId;
  };
  /** Runs a workflow to its end. */
  const runOnce = async (name: string, input: unknown): Promise<void> => {
    const run = await baton.client.runs.start(name, input);
    await Promise.allSettled([run.result()]);
  };
  const put = (name: string, definition: object): Promise<Response> =>
    fetch(`${baton.url}/api/v1/workflows/${name}`, {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(definition),
    });
  const heading = (page: Page, name: string, state: string): Promise<void> =>
    page
      .locator("header")
      .filter({ has: page.getByRole("heading", { name, exact: true, level: 1 }) })
      .getByText(state, { exact: true })
      .waitFor();

  it("leads from an empty list to a first run in one click", async (test) => {
    const page = await visit(test, "/ui/runs");

    await page.getByRole("button", { name: "Keep and run this workflow" }).click();

    await heading(page, "hello", "succeeded");
    assert.match(
      await page.getByRole("region", { name: "output", exact: true }).innerText(),
      /"thanks": "Ada"/,
    );
  });

  it("forces a cancel, resolves what is left, and shows a retry before it acts", async (test) => {
    const booking = { task: "echo", compensate: { task: "echo" } };
    const go = { needs: ["hotel", "flight"], approval: {} };
    const id = await start({ hotel: booking, flight: booking, go }, null, "trip");
    const page = await visit(test, `/ui/runs/${id}`);
    const click = (name: string) => page.getByRole("button", { name, exact: true }).click();
    await page.getByRole("list", { name: "Waits for a decision" }).waitFor();

    await click("Cancel");
    await page.getByLabel("Also stop compensations").check();
    await click("Cancel with force");
    await heading(page, "trip", "cancelled");
    await page.goto(`${baton.url}/ui/runs`);
    await click("unresolved");
    await page.getByText("1 run in all").waitFor();
    await page
      .getByRole("row", { name: /2 unresolved/ })
      .getByRole("link")
      .click();
    await page.getByRole("heading", { name: "Unresolved steps" }).waitFor();
    assert.deepEqual(await violationsOf(page), []);
    await click("Dismiss flight");
    await answerAbout(page, "flight", "It stands").check();
    await click("Dismiss the step");
    await click("Undo hotel");
    await click("Undo the step");
    await page.getByText("Asked to undo step hotel").waitFor();
    assert.equal((await baton.client.runs.wait(id)).unresolvedCount, 0);

    await click("Retry failed steps");
    await page.getByRole("row", { name: /hotel.*new key/ }).waitFor();
    assert.equal((await baton.client.runs.get(id)).state, "cancelled");
    await click("Retry the run");
    await heading(page, "trip", "waiting");
    await baton.client.runs.cancel(id);
  });

  it("dismisses the chosen unresolved steps, and none that came after the question", async (test) => {
    const { runs } = baton.client;
    const abandoned = async (): Promise<string> => {
      const booking = { pass: 1, compensate: { task: "echo" } };
      const go = { needs: ["hotel", "flight"], approval: {} };
      const id = await start({ hotel: booking, flight: booking, go }, null, "tour");
      await runs.cancel(id, { force: true });
      return id;
    };
    const [first, second] = [await abandoned(), await abandoned()];
    const page = await visit(test, "/ui/runs?hasUnresolved=true&workflow=tour");
    await page.getByRole("button", { name: "Dismiss unresolved steps" }).click();
    await page.getByLabel("2 × hotel of tour: not compensated").check();
    await answerAbout(page, "the chosen steps", "It stands").check();
    assert.deepEqual(await violationsOf(page), []);
    const later = await abandoned();

    await page.getByRole("button", { name: "Dismiss 2 steps" }).click();

    await page.getByText("2 changed, 0 refused.").waitFor();
    const left = await Array.fromAsync(runs.unresolved({ workflow: "tour" }));
    assert.deepEqual(
      [first, second, later].map((id) => left.filter(({ runId }) => runId === id).length),
      [1, 1, 2],
    );
    await runs.dismissMany(left);
  });

  it("shows the code versions of a worker and of a pinned run, which misses that worker", async (test) => {
    const pinned = durable({
      name: "pinned",
      pin: true,
      run: (_input, ctx) => ctx.approval("go"),
    });
    const worker = createWorker({
      address: baton.address,
      workflows: [pinned],
      codeVersion: "4f2a9c1",
      name: "old",
    });
    test.after(() => worker.stop());
    await worker.start();
    const { id } = await baton.client.runs.start(pinned, null);
    const page = await visit(test, "/ui/cluster");
    await page.getByText("code 4f2a9c1").waitFor();
    await page.getByRole("link", { name: "old", exact: true }).click();
    await page.getByText("4f2a9c1", { exact: true }).waitFor();
    await page.goto(`${baton.url}/ui/runs/${id}`);
    await page.getByRole("link", { name: "pinned to code 4f2a9c1" }).waitFor();

    await worker.drain();
    await baton.client.runs.approve(id, "go");
    await page.reload();

    await page.getByText(/The run is pinned\./).waitFor();
    await page.getByRole("link", { name: "pinned to code 4f2a9c1" }).click();
    await page.getByText("1 run in all").waitFor();
    await baton.client.runs.cancel(id, { force: true });
  });

  it("shows a failed step in all three views, and runs it again with another input", async (test) => {
    const id = await start({
      check: { task: "echo" },
      pay: { task: "charge", input: "expired card", needs: "check" },
      ship: { task: "echo", needs: "pay" },
    });
    const page = await visit(test, "/ui/runs?state=failed");
    await page.getByRole("link", { name: "order" }).first().click();
    await heading(page, "order", "failed");
    await page.waitForURL((url) => url.pathname.endsWith(id));

    await page.getByRole("link", { name: "Show pay" }).click();
    const panel = page.getByRole("complementary", { name: "Step pay" });
    await panel.getByRole("list", { name: "Attempts" }).getByText("Error Card declined").waitFor();
    await panel.getByText("Card declined", { exact: true }).waitFor();
    for (const view of ["Graph", "Table", "Timeline"]) {
      await page.getByRole("button", { name: view, exact: true }).click();
      await page.getByRole("button", { name: /pay/, pressed: true }).waitFor();
    }
    await panel.getByRole("button", { name: "Run again from here" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByRole("status", { name: "Faults" }).waitFor({ state: "attached" });
    await typeOver(dialog.getByRole("textbox", { name: "Input" }), '"valid card"');
    await answerAbout(dialog, "check", "It stands").check();
    await answerAbout(dialog, "pay", "It never happened").check();
    await dialog.getByRole("button", { name: "Run again" }).click();

    await heading(page, "order", "succeeded");
    await panel.getByText('"paid": true').waitFor();
  });

  for (const [button, action] of [
    ["Skip", "Skip the step"],
    ["Run again from here", "Run again"],
  ] as const)
    it(`shows that a refunded step runs again before it confirms "${action}"`, async (test) => {
      const id = await start({
        pay: { task: "echo", compensate: { task: "echo" } },
        ship: { task: "charge", needs: "pay" },
      });
      const failed = await baton.client.runs.wait(id);
      const page = await visit(test, `/ui/runs/${id}?step=ship`);
      const dialog = page.getByRole("dialog");

      await page.getByRole("button", { name: button, exact: true }).click();
      await answerAbout(dialog, "ship", "It never happened").check();

      await dialog.getByRole("row", { name: /pay.*takes effect again/ }).waitFor();
      assert.deepEqual((await baton.client.runs.get(id)).finishedAt, failed.finishedAt);
      await dialog.getByRole("button", { name: action }).click();
      await dialog.waitFor({ state: "detached" });
      assert.notDeepEqual((await baton.client.runs.wait(id)).finishedAt, failed.finishedAt);
    });

  it("words the answers about a refunded charge and its refund by what they do", async (test) => {
    const id = await start({
      pay: { task: "echo" },
      ship: { task: "charge", needs: "pay" },
      refund: { task: "echo", needs: "ship", when: "failed" },
    });
    await baton.client.runs.wait(id);
    const page = await visit(test, `/ui/runs/${id}`);

    await page.getByRole("button", { name: "Retry failed steps" }).click();

    await questionAbout(page, "pay").getByText("It was refunded").waitFor();
    assert.equal(await answerAbout(page, "pay", "Run it again").count(), 0);
    await answerAbout(page, "refund", "Run it again. Only if the run comes to it").waitFor();
    await answerAbout(page, "refund", "Keep its result. It must not run a second time").waitFor();
  });

  it("answers similar questions at once", async (test) => {
    const id = await start(
      Object.fromEntries(["a", "b", "c"].map((name) => [name, { task: "echo" }])),
    );
    await baton.client.runs.wait(id);
    const page = await visit(test, `/ui/runs/${id}`);
    await page.getByRole("button", { name: "Restart" }).click();
    await untilPlanned(page, /Nothing runs yet/);

    await page
      .getByRole("group", { name: "Answer 3 similar questions at once" })
      .getByRole("radio", { name: /^Run it again/ })
      .check();

    await untilPlanned(page, /The run begins anew/);
    assert.equal(await answerAbout(page, "c", "Run it again").isChecked(), true);
  });

  it("leads from a job to its step, and back", async (test) => {
    const id = await start({ greet: { task: "echo", input: "hello" } });
    const page = await visit(test, `/ui/runs/${id}?step=greet`);

    await page.getByRole("link", { name: "Open the job" }).click();
    await page.getByRole("link", { name: "step greet of a run" }).click();

    await page.getByRole("complementary", { name: "Step greet" }).waitFor();
  });

  it("shows the steps of a durable function, and approves one", async (test) => {
    const worker = createWorker({ address: baton.address, workflows: [refund] });
    test.after(() => worker.stop());
    await worker.start();
    const { id } = await baton.client.runs.start(refund, null);
    const page = await visit(test, `/ui/runs/${id}?step=notify`);

    await page.getByRole("link", { name: "Open the job" }).click();
    await page.getByRole("link", { name: "step notify of a run" }).click();
    await page.getByRole("button", { name: /look up/ }).click();
    await page
      .getByRole("complementary", { name: "Step look up" })
      .getByText('"cents": 500')
      .waitFor();
    await page.getByRole("button", { name: "Approve", exact: true }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Approve" }).click();

    await heading(page, "refund", "succeeded");
  });

  it("approves a step with a comment that later steps read", async (test) => {
    const id = await start({
      approve: { approval: {} },
      tell: { task: "echo", input: "${approve.output}" },
    });
    const page = await visit(test, `/ui/runs/${id}`);

    await page.getByRole("button", { name: "Approve", exact: true }).click();
    await page.getByLabel("Comment").fill("Checked with Ada");
    await page.getByRole("dialog").getByRole("button", { name: "Approve" }).click();

    await heading(page, "order", "succeeded");
    await page.getByText('"comment": "Checked with Ada"').waitFor();
  });

  it("approves the steps that wait inside the items of a list", async (test) => {
    const inner = { check: { approval: {} }, ship: { pass: "${item}", needs: "check" } };
    const steps = { all: { each: "${input}", steps: inner } };
    const page = await visit(test, `/ui/runs/${await start(steps, ["tea", "cup"])}`);

    for (const item of ["tea", "cup"]) {
      const row = page.getByRole("listitem").filter({ hasText: item });
      await row.getByRole("button", { name: "Approve", exact: true }).click();
      await page.getByRole("dialog").getByRole("button", { name: "Approve" }).click();
      await row.waitFor({ state: "detached" });
    }

    await heading(page, "order", "succeeded");
  });

  it("shows compensations apart from the other steps", async (test) => {
    const id = await start({
      pay: { task: "echo", compensate: { task: "echo", input: "${pay.output}" } },
      ship: { task: "charge", needs: "pay" },
    });
    const page = await visit(test, `/ui/runs/${id}?view=graph`);

    await heading(page, "order", "failed");
    await page.getByText("After a failure, cancel or timeout").waitFor();
    await page.getByRole("button", { name: "undo pay" }).click();
    await page.getByRole("complementary").getByText("echo, undoes pay").waitFor();
  });

  it("says when a delayed run starts", async (test) => {
    const definition = { name: "later", steps: { only: { pass: 1 } } };
    const { id } = await baton.client.runs.start({ definition }, null, { delayMs: 3_600_000 });

    const page = await visit(test, `/ui/runs/${id}`);

    await page.getByText("The run is delayed.").waitFor();
  });

  it("pauses a run, sends it a signal, resumes it, and restarts it", async (test) => {
    const id = await start({
      paid: { wait: { signal: "paid" } },
      ship: { task: "echo", needs: "paid" },
    });
    const page = await visit(test, `/ui/runs/${id}?step=paid`);

    await page.getByRole("button", { name: "Pause" }).click();
    await page.getByLabel("Reason").fill("Stocktaking");
    await page.keyboard.press("Enter");
    await page.getByRole("cell", { name: "Paused Stocktaking" }).waitFor();
    await page.getByRole("button", { name: "Send the signal" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
    await page.getByRole("complementary").getByText("succeeded").waitFor();
    await page.getByRole("button", { name: "Resume" }).click();
    await heading(page, "order", "succeeded");
    await page.getByRole("button", { name: "Restart" }).click();
    await answerAbout(page, "ship", "Run it again").check();
    await page.getByRole("dialog").getByRole("button", { name: "Restart the run" }).click();
    await heading(page, "order", "waiting");
    await page.getByRole("button", { name: "Cancel" }).click();
    await page.getByRole("button", { name: "Cancel the run" }).click();

    await heading(page, "order", "cancelled");
  });

  it("starts a run of a workflow with an input, and shows the change between two versions", async (test) => {
    const inputSchema = { type: "object", properties: { city: { type: "string" } } };
    await put("travel", { inputSchema, steps: { book: { task: "echo", input: "train" } } });
    await put("travel", { inputSchema, steps: { book: { task: "echo", input: "${input.city}" } } });
    const page = await visit(test, "/ui/workflows");
    await page.getByRole("link", { name: "travel" }).click();
    await page.getByLabel("Compare with").selectOption("1");
    await page.getByText("− input: train").waitFor();

    await page.getByRole("link", { name: "Start a run" }).click();
    await page.getByRole("status", { name: "Faults" }).waitFor({ state: "attached" });
    await typeOver(page.getByRole("textbox", { name: "Input" }), '{"city":"Lisbon"}');
    await page.getByRole("button", { name: "Start" }).click();

    await heading(page, "travel", "succeeded");
    await page.getByRole("region", { name: "output" }).getByText("Lisbon").waitFor();
  });

  it("shows a Conductor workflow as it was written, and offers no edit of its outline", async (test) => {
    const tasks = [{ name: "echo", taskReferenceName: "first", type: "SIMPLE" }];
    await fetch(`${baton.url}/api/metadata/workflow`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ name: "legacy", version: 1, tasks }),
    });

    const page = await visit(test, "/ui/workflows/legacy");

    await page.getByText("taskReferenceName: first").waitFor();
    assert.equal(await page.getByText("needs a newer server").count(), 0);
    assert.equal(await page.getByRole("link", { name: "Edit" }).count(), 0);
  });

  it("shows how each step went in the latest runs", async (test) => {
    await put("shop", {
      steps: { pay: { task: "charge", input: "${input}" }, ship: { task: "echo", needs: "pay" } },
    });
    await runOnce("shop", "valid card");
    await runOnce("shop", "expired card");
    const page = await visit(test, "/ui/workflows/shop");

    const row = page.getByRole("row", { name: /^pay/ });
    await row.getByRole("link", { name: "succeeded" }).waitFor();
    await row.getByRole("link", { name: "failed" }).click();

    await page
      .getByRole("complementary", { name: "Step pay" })
      .getByText("Card declined", { exact: true })
      .waitFor();
  });

  it("shows hostile names as text, and states that it does not know", async (test) => {
    const name = "<img src=x onerror=alert(1)>";
    const id = await start({ only: { task: "echo" } }, { html: "<script>alert(2)</script>" });
    const page = await visit(test, "/ui/queues");
    // As a newer server would say it.
    await page.route(/api\/v1\/runs/, async (route) => {
      const response = await route.fetch();
      const body = (await response.text())
        .replaceAll(/"state":"\w+"/g, '"state":"hibernating"')
        .replaceAll('"kind":"job"', '"kind":"dream"')
        .replaceAll('"order"', JSON.stringify(name));
      await route.fulfill({ response, body });
    });

    for (const view of ["time", "graph", "table"]) {
      await page.goto(`${baton.url}/ui/runs/${id}?view=${view}`);
      await heading(page, name, "hibernating");
      await page.getByRole("button", { name: /only/ }).waitFor();
    }
    await page.getByText("<script>alert(2)</script>").waitFor();
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  it("draws a fork of thousands of branches as one stack, and names those that failed", async (test) => {
    const items = Array.from({ length: 2_000 }, (_, index) => (index === 7 ? "bad" : "valid card"));
    const id = await start(
      { all: { task: "charge", each: "${input}", input: "${item}", failuresMax: 5 } },
      items,
    );
    // How long the jobs take is not what a page is waited for.
    await baton.client.runs.wait(id);
    const page = await visit(test, `/ui/runs/${id}?view=graph&step=all`);
    await heading(page, "order", "succeeded");

    await page.getByText("2,000 × charge · 1 failed").waitFor();
    await page.getByText("1,999 succeeded, 1 failed").waitFor();
    const branch = { name: "branch 8", exact: true };
    await page.getByRole("list", { name: "Executions" }).getByRole("link", branch).waitFor();
    await page.getByRole("list", { name: "Failed" }).getByRole("link", branch).click();

    await page.getByText("Card declined").first().waitFor();
  });

  it("draws only the steps near the screen, however many there are", async (test) => {
    const steps = Array.from({ length: 9_999 }, (_, index) => [
      `s${index}`,
      { pass: index, needs: "a" },
    ]);
    const id = await start({ a: { pass: 1 }, ...Object.fromEntries(steps) });
    await baton.client.runs.wait(id);
    const page = await visit(test, `/ui/runs/${id}`);
    await page.getByRole("button", { name: /^succeeded 10,000/ }).waitFor();

    assert(
      (await page.getByRole("region", { name: "Timeline" }).getByRole("button").count()) < 100,
    );
    await page.getByRole("searchbox", { name: "Find a step" }).fill("s9998");
    await page.getByRole("button", { name: /s9998/ }).click();
    await page.getByRole("complementary", { name: "Step s9998" }).waitFor();
  });

  for (const [colorScheme, width] of [
    ["light", 1_280],
    ["dark", 390],
  ] as const) {
    it(`is accessible on every screen of runs, ${colorScheme}, ${width} pixels wide`, async (test) => {
      await start({ pay: { task: "charge", input: "expired card" } });
      await put("shown", { steps: { a: { task: "echo" }, b: { task: "charge", needs: "a" } } });
      await runOnce("shown", "a");
      await runOnce("shown", "b");
      const approval = { title: "Refund 25 euros", details: { order: 4711 } };
      const id = await start({
        a: { task: "echo" },
        choose: {
          switch: "x",
          needs: "a",
          cases: { x: { ask: { approval } }, default: { other: { task: "echo" } } },
        },
      });
      // Each with a text that is there once everything is.
      const screens = {
        "/ui/": "Failed runs",
        "/ui/runs": "in all",
        "/ui/runs?workflow=none": "No run matches",
        "/ui/runs/gone": "There is no run with this id",
        [`/ui/runs/${id}`]: "Longest path",
        [`/ui/runs/${id}?view=graph&step=ask`]: "default",
        [`/ui/runs/${id}?view=table&step=a`]: "Open the job",
        "/ui/approvals": "Refund 25 euros",
        "/ui/search?q=declined": "Card declined",
        "/ui/workflow-editor": "thank",
        "/ui/workflow-editor?name=shown": "Save as a new version",
        "/ui/workflows": "shown",
        "/ui/workflows/shown": "Definition",
        "/ui/workflows/shown/start": "version 1",
      };
      const tolerated = /status of 40[04]/;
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
});
