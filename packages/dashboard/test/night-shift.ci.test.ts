/** Four troubles at once. Each is repaired from the overview, in at most four clicks. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { createWorker, durable, Fatal, task } from "@baton/sdk";
import type { Locator, Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const effects: string[] = [];
const outages = new Set(["ledger", "bank"]);

const book = task({
  name: "book",
  limits: [{ name: "accounts", key: "${input.account}", ordered: true }],
  run: ({ entry }: { account: string; entry: number }) => {
    if (outages.has("ledger")) throw new Fatal("The period is closed");
    effects.push(`entry ${entry}`);
  },
});
const mail = task({
  name: "mail",
  run: ({ id }: { id: number }) => void effects.push(`mail ${id}`),
});
const index = task({
  name: "index",
  batch: { size: 4, wait: "1m" },
  maxAttempts: 1,
  retry: { baseMs: 1 },
  run(items) {
    if (items.some(({ input }) => input === "bad")) throw new Error("Cannot parse a document");
    for (const item of items) item.succeed(null);
  },
});
const pay = durable({
  name: "pay",
  async run(_: null, ctx) {
    const compensate = () => {
      if (outages.has("bank")) throw new Fatal("The bank has refused the refund");
      effects.push("refund");
    };
    await ctx.step("charge", () => 30, { compensate });
    throw new Fatal("Out of stock");
  },
});
const ship = durable({
  name: "ship",
  pin: true,
  on: "order.placed",
  run: (_: unknown, ctx) => ctx.waitFor("packed"),
});

type Click = (page: Page) => Locator;
const link =
  (name: string | RegExp): Click =>
  (page) =>
    page.getByRole("link", { name }).first();
const button =
  (name: string): Click =>
  (page) =>
    page.getByRole("button", { name });
const inDialog =
  (name: string): Click =>
  (page) =>
    page.getByRole("dialog").getByRole("button", { name });

describe("a night shift in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  let ids: Readonly<Record<"dead" | "behind" | "item" | "payment" | "shipment", string>>;
  const subscribe = (filter: string) =>
    site.client.appEvents.subscribe({ event: "order.placed", task: "mail", filter });
  const hasRisk = async (kind: string) =>
    (await site.client.risks()).some((one) => one.kind === kind);

  before(async () => {
    site = await aSite(cleanup, [book, mail, index]);
    const { client, address, apiKey } = site;
    const deploy = async (codeVersion: string) => {
      const worker = createWorker({
        address,
        apiKey,
        codeVersion,
        source: "shop",
        restartGraceMs: 0,
        workflows: [pay, ship],
      });
      cleanup.after(() => worker.stop());
      await worker.start();
      return worker;
    };
    const old = await deploy("v1");
    await client.limits.set({ name: "orders", task: "mail", key: "${input.id}", ordered: true });
    await subscribe("payload.total > 0");
    await client.emit("order.placed", { id: 4725, sum: 30 }, { id: "order-4725" });
    const { deliveries } = await client.appEvents.get("order.placed", "order-4725");
    const shipment = deliveries.find(({ runId }) => runId)?.runId ?? "";
    const dead = await client.enqueue(book, { account: "ACME", entry: 1 });
    const behind = await client.enqueue(book, { account: "ACME", entry: 2 });
    const items = await Array.fromAsync(["a", "b", "bad", "c"], (one) =>
      client.enqueue(index, one),
    );
    const payment = await client.runs.start(pay, null);
    await Promise.allSettled([dead, payment, ...items].map((one) => one.result()));
    await until(async () => {
      const { steps } = await client.runs.get(shipment);
      return steps.length > 1 && steps[0]?.state === "pending";
    });
    await old.drain();
    await deploy("v2");
    await until(() => hasRisk("code_version_missing"));
    ids = {
      dead: dead.id,
      behind: behind.id,
      item: items[0]?.id ?? "",
      payment: payment.id,
      shipment,
    };
  });

  async function repair(test: TestContext, ...clicks: readonly Click[]): Promise<Page> {
    assert(clicks.length <= 4);
    effects.length = 0;
    const page = await site.visit(test, "", { tolerated: /status of 404/ });
    for (const click of clicks) await click(page).click();
    return page;
  }

  it("shows each trouble on the pages of all that it concerns", async (test) => {
    const page = await site.visit(test, "");
    for (const [name, path, shown] of [
      ["overview", "", link("ACME of book/accounts")],
      ["blocking-job", `jobs/${ids.dead}`, link("ACME of book/accounts")],
      ["blocked-job", `jobs/${ids.behind}`, link("comes first")],
      ["item", `jobs/${ids.item}`, () => page.getByText("Its whole batch of 4 failed")],
      ["pinned-run", `runs/${ids.shipment}`, link("order.placed")],
      [
        "blocking-event",
        "app-events/event?name=order.placed&id=order-4725",
        link("4725 of orders"),
      ],
      ["search", "search?q=4725", () => page.getByText("Search complete.")],
      ["jobs", "jobs", link("book")],
    ] as const) {
      await page.goto(`${site.origin}/ui/${path}`);
      await shown(page).waitFor();
      await checkScreen(page, name);
    }
    assert.equal(await page.getByRole("row", { name: "function:ship" }).count(), 0);
    await page.goto(`${site.origin}/ui/jobs?task=function:ship`);
    await page.getByRole("row", { name: "function:ship" }).first().waitFor();
    await page.goto(`${site.origin}/ui/`);
    await button("What to do")(page).first().click();
    await checkScreen(page, "overview-expanded");
  });

  it("unblocks an account", async (test) => {
    outages.delete("ledger");

    await repair(
      test,
      link("ACME of book/accounts"),
      (page) => page.getByRole("group", { name: "ACME is blocked" }).getByText("Redrive"),
      inDialog("Redrive"),
    );

    await until(() => effects.length === 2);
    assert.deepEqual(effects, ["entry 1", "entry 2"]);
  });

  it("finds the missing mail of an order, and sends it", async (test) => {
    await subscribe("payload.sum > 0");

    const page = await repair(test, button("Find"));
    await page.getByRole("dialog").getByRole("combobox").fill("4725");
    await page.getByRole("option", { name: /order.placed · quarantined/ }).click();
    await button("Retry")(page).click();

    await until(() => effects.length > 0);
    assert.deepEqual(effects, ["mail 4725"]);
    await link(/^Job /)(page).click();
    await page.getByText("Started by the app event").waitFor();
  });

  it("rescues pinned runs", async (test) => {
    await repair(test, link("ship v1"), button("Move"), inDialog("Dry run"), inDialog("Move"));

    await until(async () => (await site.client.runs.get(ids.shipment)).pinnedVersion === "v2");
    await site.client.runs.signal(ids.shipment, { name: "packed" });
    await until(async () => (await site.client.runs.get(ids.shipment)).state === "succeeded");
  });

  it("settles a charge", async (test) => {
    outages.delete("bank");

    await repair(
      test,
      link("charge of pay"),
      (page) => page.getByLabel("Undo charge", { exact: true }),
      inDialog("Undo the step"),
    );

    await until(async () => effects.length > 0 && !(await hasRisk("step_unresolved")));
    assert.deepEqual(effects, ["refund"]);
  });
});
