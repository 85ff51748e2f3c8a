/** A night on call with a durable function: a real server, real workers, a real browser. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { before, describe, it } from "node:test";

import { createWorker, durable, Fatal, task, type Worker, type WorkflowContext } from "@baton/sdk";
import type { Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { answerAbout, questionAbout } from "./a-question.ts";
import { aSite, assertAccessible, type Site } from "./a-site.ts";
import { aVisit, typeOver } from "./a-visit.ts";

const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

interface Payment {
  readonly cents: number;
  readonly total: { readonly cents: number };
}

const effects: string[] = [];
const buggy = (payment: Payment): number => payment.total.cents;
const fixed = (payment: Payment): number => payment.cents;

function anOrder(centsOf: typeof fixed) {
  return durable({
    name: "order",
    run: async (_input: unknown, ctx) => {
      await ctx.step("quote", () => ({ quoteId: "q_Zebra", terms: "x ".repeat(60_000) }));
      await ctx.step("reserve stock in Berlin", () => effects.push("reserve"), {
        compensate: () => effects.push("release"),
      });
      const payment = await ctx.waitFor<Payment>("paid");
      await ctx.step("capture", () => effects.push(`capture ${centsOf(payment)}`), {
        retry: { baseMs: 1 },
      });
    },
  });
}

describe("on call", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  let worker: Worker | undefined;
  before(async () => {
    site = await aSite(cleanup, [task({ name: "idle", run: () => null })]);
    cleanup.after(() => worker?.stop());
  });

  const deploy = async (centsOf: typeof fixed): Promise<void> => {
    await worker?.drain();
    worker = createWorker({
      address: site.address,
      apiKey: site.apiKey,
      workflows: [anOrder(centsOf)],
    });
    await worker.start();
  };
  const aFailedOrder = async (orderId: number): Promise<string> => {
    await deploy(buggy);
    const { id } = await site.client.runs.start(anOrder(buggy), { orderId });
    await site.client.runs.signal(id, { name: "paid", payload: { cents: 900 } });
    return (await site.client.runs.wait(id)).id;
  };
  const untilState = (page: Page, state: string): Promise<void> =>
    page.getByRole("main").locator("> header").getByText(state, { exact: true }).waitFor();

  it("goes from a notification to the failing line, and on to the repaired run", async (test) => {
    const rules = [{ name: "runs", events: ["run_failed"], channels: ["ops"], groupMs: 0 }];
    await site.api("PUT", "channels", { channels: [site.webhook.channel], rules });
    await aFailedOrder(4711);
    await until(() => site.webhook.bodies.length > 0);
    const [, url = ""] = /"url":"([^"]+)"/.exec(site.webhook.bodies[0] ?? "") ?? [];

    // Browsers report every answer of 401 or 404 as an error. A retry discards the failed step, so a refresh of its panel can miss it.
    const tolerated = /401|404 .*\/steps\/capture$/;
    const page = await aVisit(test, site.browser, url, { tolerated });
    await page.getByLabel("API key").fill(site.apiKey);
    await page.getByRole("button", { name: "Sign in" }).click();
    await page.getByRole("link", { name: "Show capture" }).click();
    const panel = page.getByRole("complementary", { name: "Step capture" });
    const frame = await panel.locator("mark").first().innerText();
    const line = Number(/on-call\.ci\.test\.ts:(\d+)/.exec(frame)?.[1]);
    assert.match(
      readFileSync(import.meta.filename, "utf8").split("\n")[line - 1] ?? "",
      /^const buggy/,
    );
    const attempts = panel.getByRole("list", { name: "Attempts" }).getByRole("listitem");
    await attempts.nth(2).getByText("TypeError", { exact: true }).waitFor();
    await assertAccessible(page);

    await deploy(fixed);
    await page.getByRole("button", { name: "Retry failed steps" }).click();
    await page.getByRole("button", { name: "Retry the run" }).click();

    await untilState(page, "succeeded");
    await attempts.first().getByText("succeeded").waitFor();
    assert.deepEqual(effects, ["reserve", "release", "reserve", "capture 900"]);
    assert.deepEqual((await site.client.errors()).groups, []);
  });

  it("goes from an error group to its run on a phone, and shows its compensation whole", async (test) => {
    await aFailedOrder(4712);
    const page = await site.visit(test, "errors", PHONE);

    await page.getByRole("navigation").getByRole("link", { name: "Runs" }).waitFor();
    await page
      .getByRole("row", { name: /workflow order/ })
      .getByRole("link")
      .tap();
    await page.getByRole("link", { name: "order", exact: true }).tap();

    for (const view of ["Timeline", "Graph", "Table"]) {
      await page.getByRole("button", { name: view }).tap();
      const name = page.getByText("undo reserve stock in Berlin");
      const isWhole = (one: Record<`${"scroll" | "client"}${"Width" | "Height"}`, number>) =>
        one.scrollWidth <= one.clientWidth && one.scrollHeight <= one.clientHeight + 1;
      assert.ok(await name.evaluate(isWhole), view);
    }
  });

  it("offers no resume for a run whose code does not fit its history", async (test) => {
    const start = async (step: string) => {
      const run = async (_input: unknown, ctx: WorkflowContext) => {
        await ctx.step(step, () => null);
        await ctx.waitFor("go");
      };
      const workflows = [durable({ name: "renamed", run })];
      const started = createWorker({ address: site.address, apiKey: site.apiKey, workflows });
      test.after(() => started.stop());
      await started.start();
      return started;
    };
    const first = await start("before");
    const run = await site.client.runs.start("renamed");
    await until(async () => (await run.get()).activity === "waiting");
    await first.drain();
    await start("after");
    await site.client.runs.signal(run.id, { name: "go" });

    const page = await site.visit(test, `runs/${run.id}`);

    await page.getByText("Paused by baton").waitFor();
    assert.equal(await page.getByRole("button", { name: /^Resume/ }).count(), 0);
    const paused = await site.visit(test, "paused");
    await paused.getByText("when code that fits is deployed").waitFor();
    assert.equal(await paused.getByRole("button", { name: /^Resume/ }).count(), 0);
  });

  it("goes from a search to a large result, only with payloads:read", async (test) => {
    const id = await aFailedOrder(4713);
    const page = await site.visit(test, "search?q=q_Zebra+4713");

    await page
      .getByRole("row", { name: /result of quote/ })
      .getByRole("link")
      .click();

    await page.getByRole("button", { name: "Show all 120 kB" }).waitFor();
    await site.api("PUT", "roles/blind", { permissions: ["runs:read", "jobs:read"] });
    const headers = { authorization: `Bearer ${await site.aKey({ roles: ["blind"] })}` };
    for (const path of [`runs/${id}/steps/quote`, "search?q=q_Zebra"]) {
      const response = await fetch(`${site.origin}/api/v1/${path}`, { headers });
      assert.equal(response.status, 200);
      assert.doesNotMatch(await response.text(), /Zebra|order/);
    }
  });

  it("counts waiting and paused runs on the overview, and lists them", async (test) => {
    const definition = {
      name: "ship",
      steps: { ask: { approval: { title: "Ship order 4714?" } } },
    };
    const [first] = await site.client.runs.startMany({ definition }, [1, 2, 3]);
    await site.client.runs.pause(first?.id ?? "", "Stocktaking");
    const page = await site.visit(test, "");

    await page.getByText("The run is paused: Stocktaking").waitFor();
    await page.getByRole("link", { name: "2 waiting runs" }).click();
    await page.getByText("2 runs in all").waitFor();
    await page.getByRole("link", { name: "ship" }).first().click();

    await untilState(page, "waiting");
    await page.getByRole("button", { name: "Reject" }).click();
    assert.doesNotMatch(await page.getByRole("dialog").innerText(), /\?”\?|is optional/);
  });

  it("marks the graph as outdated while the YAML has errors", async (test) => {
    const page = await site.visit(test, "workflow-editor");
    await page.getByRole("region", { name: "Graph" }).waitFor();

    await typeOver(page.getByRole("textbox", { name: "Definition" }), "steps: 1");

    await page.getByText("This graph is out of date").waitFor();
  });

  it("asks about a charge in doubt before it retries one run, or many", async (test) => {
    let chargeCount = 0;
    const charge = () => Promise.reject(new Error(`Response ${(chargeCount += 1)} was lost.`));
    const pay = durable({
      name: "pay",
      run: (_: unknown, ctx) => ctx.step("charge", charge, { idempotent: false }),
    });
    const payer = createWorker({ address: site.address, apiKey: site.apiKey, workflows: [pay] });
    test.after(() => payer.stop());
    await payer.start();
    const { runs } = site.client;
    const [one, other] = [await runs.start(pay, 1), await runs.start(pay, 2)];
    await Promise.all([runs.wait(one.id), runs.wait(other.id)]);

    const page = await site.visit(test, `runs/${one.id}`);
    await page.getByRole("button", { name: "Retry failed steps" }).click();
    await questionAbout(page, "charge").getByText("may have taken effect").waitFor();
    assert.equal(await page.getByRole("button", { name: "Retry the run" }).isDisabled(), true);
    await answerAbout(page, "charge", "It stands").check();
    await page.getByLabel("Result of charge").fill('{"id": "ch_1"}');
    await assertAccessible(page);
    await page.getByRole("button", { name: "Retry the run" }).click();
    await untilState(page, "succeeded");
    await page.goto(new URL("../runs?workflow=pay&state=failed", page.url()).href);
    await page.getByRole("button", { name: "Retry all failed ones" }).click();
    await answerAbout(page, "charge", "It stands").check();
    await page.getByRole("button", { name: "Retry them" }).click();
    await page.getByText("1 retried, 0 left out.").waitFor();

    assert.deepEqual((await runs.get(one.id)).output, { id: "ch_1" });
    assert.deepEqual([(await runs.wait(other.id)).state, chargeCount], ["succeeded", 2]);
  });

  it("shows the question that an answer raises", async (test) => {
    const keys: string[] = [];
    const order = durable({
      name: "keyed-order",
      run: async (_: unknown, ctx) => {
        const key = await ctx.uuid("key");
        await ctx.step("charge", () => void keys.push(key));
        try {
          await ctx.step("ship", () => keys.length > 1 || Promise.reject(new Fatal("Closed.")));
        } catch (error) {
          await ctx.step("refund", () => null);
          throw error;
        }
      },
    });
    const shop = createWorker({ address: site.address, apiKey: site.apiKey, workflows: [order] });
    test.after(() => shop.stop());
    await shop.start();
    const { id } = await site.client.runs.start(order, null);
    await site.client.runs.wait(id);

    const page = await site.visit(test, `runs/${id}`);
    await page.getByRole("button", { name: "Retry failed steps" }).click();
    await answerAbout(page, "charge", "It happened, and was reversed").check();
    await answerAbout(page, "refund", "Run it again").check();
    await answerAbout(page, "key", "Make a new value").check();
    await page.getByRole("button", { name: "Retry the run" }).click();

    await untilState(page, "succeeded");
    assert.equal(new Set(keys).size, 2);
  });

  it("asks before a retry of many runs repeats a finished step", async (test) => {
    let wireCount = 0;
    const payOut = durable({
      name: "pay-out",
      run: async (_: unknown, ctx) => {
        await ctx.step("reserve", () => null, { compensate: () => null });
        await ctx.step("wire", () => void (wireCount += 1));
        await ctx.step("mail", () => Promise.reject(new Fatal("No such address.")));
      },
    });
    const payer = createWorker({ address: site.address, apiKey: site.apiKey, workflows: [payOut] });
    test.after(() => payer.stop());
    await payer.start();
    const { runs } = site.client;
    const { id } = await runs.wait((await runs.start(payOut, null)).id);

    const page = await site.visit(test, "runs?workflow=pay-out&state=failed");
    await page.getByRole("button", { name: "Retry all failed ones" }).click();

    await questionAbout(page, "wire").waitFor();
    await page.getByText("This will retry 0 runs. It will leave out 1 run.").waitFor();
    assert.equal(await page.getByRole("button", { name: "Retry them" }).isDisabled(), true);
    await answerAbout(page, "wire", "Keep its result").check();
    await page.getByRole("button", { name: "Retry them" }).click();
    await page.getByText("1 retried, 0 left out.").waitFor();
    assert.equal((await runs.wait(id)).state, "failed");
    assert.equal(wireCount, 1);
  });
});
