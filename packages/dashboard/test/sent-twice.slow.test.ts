/** Every change can be sent twice: a lost response, a double click or a second press has one effect. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { before, describe, it, type TestContext } from "node:test";

import { task } from "@baton/sdk";
import type { Locator, Page, Route } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aNamespace } from "./a-namespace.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";
import { buttonIn, ENTRIES, fieldIn, openEntry, typeInto, type Entry } from "./every-form.ts";

const UNKNOWN = "The outcome is unknown";
const CLAIMS = /was not|did not|not all|(?<!so far: )\b0 (?:changed|retried|moved)/i;

describe("the table of forms", () => {
  it("has every form and changing button of the dashboard", () => {
    const screens = join(import.meta.dirname, "../src/screens");
    const USES =
      /<(?:(?:Form|Reason|Yaml)Dialog|(?:Delete|Change)Button)\b|\buse(?:Form|Change)\(/g;

    const missing = globSync("**/*.{ts,tsx}", { cwd: screens }).filter((file) => {
      const useCount = readFileSync(join(screens, file), "utf8").match(USES)?.length ?? 0;
      return ENTRIES.filter(({ source }) => source === file).length < useCount;
    });

    assert.deepEqual(missing, [], "Add the forms of these files to every-form.ts");
  });
});

/** Two clicks in one task of the page, before it can draw anything. */
async function clickTwice(button: Locator): Promise<void> {
  await button.click({ trial: true });
  await button.evaluate((element: { click: () => void }) => {
    element.click();
    element.click();
  });
}

/** Lets the server carry out the first change, and loses its response. @returns the id of each change that the page has sent */
async function loseFirstResponse(page: Page, lose = (route: Route) => route.abort()) {
  const ids: string[] = [];
  await page.route("**/api/v1/**", async (route) => {
    const id = route.request().headers()["baton-request-id"];
    if (id === undefined || ids.push(id) > 1) return route.fallback();
    await route.fetch();
    return lose(route);
  });
  return ids;
}

/** Delays all reads. A page that reads what its change has done may remove the button that a test wants to press again. */
async function holdReads(page: Page): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route("**/api/v1/**", async (route) => {
    const isRead = route.request().headers()["baton-request-id"] === undefined;
    if (isRead && !route.request().url().includes("redrive-plan")) await promise;
    await route.fallback();
  });
  return resolve;
}

describe("a change that is sent twice", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [task({ name: "idle", run: () => null })]);
  });

  async function open(test: TestContext, wanted: Entry | string) {
    const entry = ENTRIES.find((one) => one === wanted || one.name === wanted) ?? assert.fail();
    const opened = await openEntry(test, site, entry);
    const { own, withId, button } = opened;
    const [path, pattern, count] = entry.effect ?? assert.fail();
    const matches = async () =>
      JSON.stringify(await own.api("GET", withId(path))).match(RegExp(withId(pattern.source), "g"))
        ?.length ?? 0;
    await button.click({ trial: true });
    assert.notEqual(await matches(), count, "The effect is there before the press");
    const assertOneEffect = async () => {
      await until(async () => (count === 0 ? (await matches()) === 0 : (await matches()) >= count));
      assert.equal(await matches(), count);
    };
    return { ...opened, assertOneEffect, matches };
  }

  for (const entry of ENTRIES.filter(({ effect }) => effect !== undefined))
    it(`has one effect after a lost response and double clicks: ${entry.name}`, async (test) => {
      const { page, scope, button, assertOneEffect } = await open(test, entry);
      const ids = await loseFirstResponse(page);
      const releaseReads = await holdReads(page);

      await clickTwice(button);
      await scope.getByRole("alert").getByText(UNKNOWN).waitFor();
      assert.match(await scope.innerText(), /safe to press the button again/);
      assert.doesNotMatch(await scope.getByRole("alert").innerText(), CLAIMS);
      assert.equal(ids.length, 1);
      const repeated = page.waitForResponse((one) => "baton-request-id" in one.request().headers());
      await clickTwice(button);

      assert.equal((await repeated).ok(), entry.isOnceOnly !== true);
      assert.deepEqual(ids.filter((id) => id === ids[0]).length, 2);
      releaseReads();
      await page.getByText(UNKNOWN).waitFor({ state: "detached" });
      await assertOneEffect();
      assert.equal(await page.getByRole("alert").count(), entry.isOnceOnly ? 1 : 0);
    });

  for (const status of [502, 503, 504])
    it(`claims no outcome when a proxy answers ${status}`, async (test) => {
      const { page, button, assertOneEffect } = await open(test, "the start of a run");
      await loseFirstResponse(page, (route) => route.fulfill({ status, body: "Bad gateway" }));

      await button.click();
      await page.getByText(UNKNOWN).waitFor();
      await button.click();

      await page.waitForURL(/\/runs\//);
      await assertOneEffect();
    });

  for (const name of ["the restart of a run", "the retry of many runs", "the change of many jobs"])
    it(`repeats what was confirmed, although the page has read its effect: ${name}`, async (test) => {
      const { page, scope, button, assertOneEffect } = await open(test, name);
      await loseFirstResponse(page);
      await button.click();
      await page.getByText(UNKNOWN).waitFor();
      await assertOneEffect();
      assert.doesNotMatch(await scope.innerText(), CLAIMS);
      await checkScreen(page, `lost ${name}`);

      await button.click();

      await button.waitFor({ state: "detached" });
      assert.equal(await page.getByRole("alert").count(), 0);
      await assertOneEffect();
    });

  it("sends a form that was edited after a lost response only after a further choice", async (test) => {
    const { page, button, matches } = await open(test, "the start of a run");
    await loseFirstResponse(page);
    await button.click();
    await page.getByText(UNKNOWN).waitFor();

    await typeInto(fieldIn(page, "Input"), '{"cents":1}');
    await button.click();

    await page.getByText("An earlier press has already made a change").waitFor();
    assert.equal(await matches(), 1);
    await page.getByRole("button", { name: "I have checked" }).click();
    await button.click();
    await page.waitForURL(/\/runs\//);
    assert.equal(await matches(), 2);
  });

  const refuse = (route: Route, status: number, code: string) =>
    route.fulfill({
      status,
      contentType: "application/problem+json",
      json: { code, detail: "No." },
    });

  it("keeps the id while the server cannot tell the outcome, until the user has checked", async (test) => {
    const { page, button } = await open(test, "Run now");
    const ids: (string | undefined)[] = [];
    await page.route("**/report/run*", (route) => {
      ids.push(route.request().headers()["baton-request-id"]);
      return refuse(route, 409, "outcome_unknown");
    });
    const press = async () => {
      await Promise.all([page.waitForResponse("**/report/run*"), button.click()]);
      await page.getByText("Check whether the change was made").waitFor();
    };

    await press();
    await press();
    await page.getByRole("button", { name: "I have checked" }).click();
    await press();

    assert.deepEqual(
      ids.map((id) => id === ids[0]),
      [true, true, false],
    );
  });

  it("claims no outcome when the repeat of a lost request is refused", async (test) => {
    const { page, button } = await open(test, "the start of a run");
    await loseFirstResponse(page);
    await button.click();
    await page.getByText(UNKNOWN).waitFor();
    await page.route("**/api/v1/runs?*", (route) => refuse(route, 409, "limit_reached"));

    await button.click();

    await page.getByText("An earlier press got no answer").waitFor();
    assert.doesNotMatch(await page.getByRole("alert").innerText(), CLAIMS);
  });

  /** Makes the two halves of a double click, and lets the page answer the first one in between. */
  async function slowDoubleClick(button: Locator, between: () => Promise<unknown>) {
    const { mouse } = button.page();
    await button.click();
    await between();
    await mouse.down({ clickCount: 2 });
    await mouse.up({ clickCount: 2 });
  }

  it("counts a double click once whose first half has been answered, and a later click again", async (test) => {
    const { page, button, matches } = await open(test, "the test of a channel");
    let sentCount = 0;
    page.on("request", (one) => (sentCount += Number(one.method() === "POST")));
    const untilDelivered = async (count: number) => {
      await page
        .getByText("delivered", { exact: true })
        .nth(count - 1)
        .waitFor();
      await button.and(page.locator(":enabled")).waitFor();
    };

    await slowDoubleClick(button, () => untilDelivered(1));
    assert.equal(await button.isEnabled(), true);
    await button.click();

    await untilDelivered(2);
    assert.deepEqual([sentCount, await matches()], [2, 2]);
  });

  it("keeps a dialog open that the first half of a double click has opened", async (test) => {
    const own = await aNamespace(test, site);
    const page = await site.visit(test, own.within("limits"));

    await slowDoubleClick(buttonIn(page, "New limit"), () => page.getByRole("dialog").waitFor());

    assert.equal(await page.getByRole("dialog").count(), 1);
  });

  it("keeps the result that has appeared under a double click", async (test) => {
    const { page, scope, button } = await open(test, "the retry of many runs");

    await slowDoubleClick(button, () => buttonIn(scope, "Close").hover());

    assert.equal(await page.getByText("1 retried, 0 left out.").count(), 1);
  });

  it("shows no count from before a change on a screen that was left", async (test) => {
    const { page, button } = await open(test, "the change of many jobs");
    const states = page.getByRole("group", { name: "States" });
    await button.click();
    await page.getByText("done", { exact: true }).waitFor();

    await page.goBack();

    await states.getByRole("button", { name: /cancelled\s*1/ }).waitFor({ timeout: 30_000 });
    assert.doesNotMatch(await states.innerText(), /scheduled\s*1/);
  });
});
