/** The Cluster page during drains and outages. Further servers, and errors, are played by the browser's routes. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { task } from "@baton/sdk";

import { suiteCleanup } from "../../server/test/suite.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, assertAccessible, type Site } from "./a-site.ts";

describe("the Cluster page", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [task({ name: "idle", run: () => null })]);
  });

  const firstOf = async (path: string): Promise<{ readonly name: string }> => {
    const { items } = await site.api<{ items: { name: string }[] }>("GET", path);
    return items[0] ?? assert.fail(`no ${path}`);
  };
  /** Opens the page with these lists, whose items are changes to the real server or worker. */
  const visit = async (
    test: TestContext,
    lists: Readonly<Record<string, readonly object[]>>,
    options: Parameters<Site["visit"]>[2] = {},
  ) => {
    const page = await site.visit(test, "calendars", options);
    for (const [path, changes] of Object.entries(lists)) {
      const real = await firstOf(path);
      const items = changes.map((change, index) => ({ ...real, id: String(index), ...change }));
      await page.route(
        ({ pathname }) => pathname === `/api/v1/${path}`,
        (route) => route.fulfill({ json: { items } }),
      );
    }
    await page.goto(`${site.origin}/ui/cluster`);
    return page;
  };
  const DRAINING = { name: "two", term: null, isDraining: true };

  it("names the workers that keep a server from being safe to stop", async (test) => {
    const two = { ...DRAINING, workerCount: 1, dependentWorkers: ["stranded"] };
    const page = await visit(test, { servers: [{ name: "one" }, two] });
    const row = page.getByRole("row", { name: /^two/ });

    await row.getByText("draining", { exact: true }).waitFor();
    await row.getByText(/Not safe to stop.*stranded/).waitFor();

    assert(await page.getByRole("button", { name: "Drain one" }).isDisabled());
    await assertAccessible(page);
  });

  it("names the drain of the last server, and offers to end it", async (test) => {
    const page = await visit(test, { servers: [DRAINING], workers: [] });

    await page.getByText(/A drain of two keeps out/).waitFor();

    assert(await page.getByRole("button", { name: "End maintenance two" }).isEnabled());
  });

  it("shows the drain of a worker that has just reconnected, with its reason", async (test) => {
    const { name } = await firstOf("workers");
    await site.client.holds.pause("worker", name, { reason: "new disk" });
    const workers = [{ state: "draining", health: "recovered" }];
    const row = (await visit(test, { workers })).getByRole("row").filter({ hasText: "idle" });

    await row.getByText("draining", { exact: true }).waitFor();
    await row.getByText(/new disk/).waitFor();

    assert.equal(await row.getByRole("button").count(), 0);
  });

  it("labels the count, and disables Drain, for an administrator of one namespace", async (test) => {
    const key = await site.aKey({ roles: ["admin"], namespaces: ["default"] });
    const page = await visit(test, { servers: [{ name: "one" }, { name: "two" }] }, { key });

    await page.getByRole("columnheader", { name: "Workers of this namespace" }).waitFor();

    assert(await page.getByRole("button", { name: "Drain two" }).isDisabled());
  });

  it("keeps a refusal inside the table", async (test) => {
    const options = { viewport: { width: 1280, height: 800 }, tolerated: /status of 409/ };
    const page = await visit(test, { servers: [{ name: "one" }, { name: "two" }] }, options);
    const detail = "There is no other server that could take over. Start one first. ".repeat(3);
    await page.route(/servers\/two\/drain/, (route) =>
      route.fulfill({
        status: 409,
        contentType: "application/problem+json",
        body: JSON.stringify({ code: "no_other_server", detail }),
      }),
    );

    await page.getByRole("button", { name: "Drain two" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Drain" }).click();
    const box = await page.getByRole("alert").boundingBox();

    assert(box !== null && box.x + box.width <= 1280, JSON.stringify(box));
  });

  it("says that its data is old while refreshes fail", async (test) => {
    const page = await visit(test, {}, { tolerated: /status of 503/ });
    await page.getByRole("heading", { name: "Servers" }).waitFor();
    const path = /api\/v1\/servers/;

    await page.route(path, (route) => route.fulfill({ status: 503, body: "" }));
    await page.getByText(/as of \d\d:\d\d:\d\d/).waitFor();
    assert(await page.getByRole("heading", { name: "Servers" }).isVisible());
    await page.unroute(path);

    await page.getByText("This page is out of date").waitFor({ state: "detached" });
  });
});
