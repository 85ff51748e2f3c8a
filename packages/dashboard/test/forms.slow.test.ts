/** A form saves what was typed, or says why not. */
import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import { task } from "@baton/sdk";
import type { Locator, Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import type { Job, Limit, Schedule } from "../src/gen/api.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aNamespace } from "./a-namespace.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";
import { buttonIn, ENTRIES, fieldIn, openEntry, typeInto } from "./every-form.ts";

const START = "Start: now";

/** The text that an element names as its description, as far as it is visible. */
async function descriptionOf(element: Locator): Promise<string> {
  const id = await element.getAttribute("aria-describedby");
  const text = element.page().locator(`[id="${id}"]:visible`);
  return (await text.allInnerTexts()).join("");
}

/** Does something that would lose text, and answers the browser's question with No. */
async function assertAsks(page: Page, act: () => Promise<unknown>): Promise<void> {
  const asked = page.waitForEvent("dialog").then((question) => question.dismiss());
  await Promise.all([asked, act()]);
}

/** Selects text from inside an element to beyond its dialog. */
async function dragOutOf(element: Locator): Promise<void> {
  const { mouse } = element.page();
  await element.hover();
  await mouse.down();
  await mouse.move(2, 2, { steps: 3 });
  await mouse.up();
}

async function textOf(field: Locator): Promise<string> {
  const isEditor = (await field.getAttribute("contenteditable")) !== null;
  return isEditor ? field.innerText() : field.inputValue();
}

describe("the forms of the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [task({ name: "idle", run: () => null })]);
  });

  const open = (test: TestContext, name: string, isBlank = false) =>
    openEntry(test, site, ENTRIES.find((one) => one.name === name) ?? assert.fail(name), isBlank);

  for (const entry of ENTRIES.filter(({ opens, types }) => opens ?? types))
    it(`says why it is disabled, and keeps unsaved text: ${entry.name}`, async (test) => {
      const { page, scope } = await openEntry(test, site, entry, true);
      const submit = scope.locator("[type=submit]");
      await submit.waitFor();
      const isSilent = (button: {
        disabled: boolean;
        parentElement: { querySelector: (selector: string) => { innerText: string } | null } | null;
      }) => button.disabled && !button.parentElement?.querySelector("[aria-live]")?.innerText;
      assert.equal(await submit.evaluate(isSilent), false);
      const typed = Object.entries(entry.types ?? {});
      for (const [label, text] of typed) await typeInto(fieldIn(scope, label), text);
      const [label] = typed[0] ?? [];
      if (label === undefined) {
        await submit.and(page.locator(":not(:text('Sending'))")).waitFor();
        await page.keyboard.press("Escape");
        return scope.waitFor({ state: "detached" });
      }

      if (entry.opens === undefined)
        await assertAsks(page, () => page.getByRole("link", { name: "Baton, overview" }).click());
      else {
        await dragOutOf(scope.getByRole("heading").first());
        for (let count = 0; count < 3; count++)
          await assertAsks(page, () => page.keyboard.press("Escape"));
        await assertAsks(page, () => page.mouse.click(2, 2));
        await assertAsks(page, () => buttonIn(scope, "Back").click());
      }
      await assertAsks(page, () => page.close({ runBeforeUnload: true }));

      for (const [name, text] of typed) {
        assert(await fieldIn(scope, name).isVisible());
        assert.equal(await textOf(fieldIn(scope, name)), text);
      }
    });

  it("closes over unsaved text once the user agrees", async (test) => {
    const { page, scope } = await open(test, "a limit");
    page.once("dialog", (question) => void question.accept());

    await page.keyboard.press("Escape");

    await scope.waitFor({ state: "detached" });
  });

  it("keeps its text when someone else removes its row, and says that the page is old", async (test) => {
    const { own, page, scope, button, withId } = await open(test, "an approval");
    const payload = { isApproved: false };
    await own.api("POST", withId("runs/ID/signals/approval:ask"), { payload });

    await button.click();

    await scope.getByRole("alert").waitFor();
    const strip = scope.getByText("may be out of date");
    await strip.waitFor();
    await page.setViewportSize({ width: 390, height: 700 });
    const [box, pressed] = [await strip.boundingBox(), await button.boundingBox()];
    assert.ok(box && pressed && box.y >= pressed.y + pressed.height && box.width < 390);
    await checkScreen(page, "held-page");
    assert.equal(await fieldIn(scope, "Comment").inputValue(), "Checked");
    page.once("dialog", (question) => void question.accept());
    await buttonIn(scope, "Back").click();
    await page.getByText("Nothing waits for a decision").waitFor();
  });

  it("keeps its text while the user signs in again", async (test) => {
    const own = await aNamespace(test, site);
    const page = await site.visit(test, own.within("limits"), { tolerated: /401/ });
    await buttonIn(page, "New limit").click();
    await fieldIn(page.getByRole("dialog"), "Name").fill("shops");
    await page.context().clearCookies();
    await buttonIn(page, "Save").click();

    await page.getByLabel("API key").fill(site.apiKey);
    assert.equal(await page.getByRole("heading", { name: "Limits" }).count(), 0);
    await checkScreen(page, "sign in again");
    await buttonIn(page, "Sign in").click();
    await buttonIn(page, "Save").click();

    await buttonIn(page, "Delete shops").waitFor();
  });

  it("asks before the browser's Back leaves a form", async (test) => {
    const { page } = await open(test, "Run now");
    await page.getByRole("link", { name: "Edit" }).click();
    await fieldIn(page, "Cron lines").fill("0 4 1 1 *");

    await assertAsks(page, () => page.evaluate("history.back()"));

    await page.waitForURL(/\/edit/);
    assert.equal(await fieldIn(page, "Cron lines").inputValue(), "0 4 1 1 *");
  });

  it("stays open while its change is under way", async (test) => {
    const { page, scope, button } = await open(test, "the deletion of a limit");
    const { promise, resolve } = Promise.withResolvers<void>();
    await page.route("**/limits/shops*", (route) => promise.then(() => route.continue()));
    await button.click();

    for (let count = 0; count < 3; count++) await page.keyboard.press("Escape");
    await page.mouse.click(2, 2);

    await scope.getByText("Sending …").waitFor();
    resolve();
    await page.getByText("No limits yet").waitFor();
  });

  it("keeps a new key on the screen until the user is done", async (test) => {
    const { page, scope, button } = await open(test, "an API key");
    await button.click();
    const key = scope.getByRole("code");

    await dragOutOf(key);
    await assertAsks(page, () => page.mouse.click(2, 2));
    await assertAsks(page, () => page.keyboard.press("Escape"));

    assert(await key.isVisible());
    await buttonIn(scope, "Done").click();
    await scope.waitFor({ state: "detached" });
  });

  for (const [name, label, texts] of [
    ["a limit", "Jobs that start", ["0.5", "2.5", "-1", "1,000", "1e3", "5x"]],
    ["a limit", "Jobs at the same time", ["0", "1.5", "1 0"]],
    ["a new job", "Priority", ["0.5", "101", "high"]],
    ["the change of a job", "Priority", ["0.5", "-101"]],
    ["the change of a job", START, ["soon", "-5m", "1.5", "3M"]],
    ["an API key", "Expires after", ["0", "-1", "1,5"]],
    ["the dismissal of many risks", "Only if older", ["-1", "7d"]],
  ] as const)
    it(`refuses a wrong number with a message, and keeps its text: ${label} of ${name}`, async (test) => {
      const { page, scope, button } = await open(test, name);
      const field = fieldIn(scope, label);

      for (const text of texts) {
        await field.clear();
        await field.pressSequentially(text);

        assert.equal(await field.inputValue(), text);
        assert.match(await descriptionOf(field), /^Enter /);
        assert(await button.isDisabled());
        assert.match(await descriptionOf(button), /^Correct the field/);
      }
      await checkScreen(page, `refused ${label} of ${name}`);
    });

  it("saves the numbers and the key of a limit as they were typed", async (test) => {
    const { own, scope, button } = await open(test, "a limit");
    await fieldIn(scope, "Jobs that start").fill("25");
    await scope.getByRole("combobox", { name: "Time" }).selectOption("in a second");
    await fieldIn(scope, "For each").pressSequentially("${input.a} ${input.b}");

    await button.click();

    await scope.waitFor({ state: "detached" });
    const [limit] = (await own.api<{ items: Limit[] }>("GET", "limits")).items;
    assert.deepEqual(
      [limit?.rate?.count, limit?.rate?.perMs, limit?.key],
      [25, 1_000, "${input.a} ${input.b}"],
    );
  });

  it("reads durations as the CLI does", async (test) => {
    const { page, scope, button } = await open(test, "the change of a job");

    for (const [text, meaning] of Object.entries({
      "15 m": "15 minutes",
      "2 hours": "2 hours",
      "1H": "1 hour",
      PT5M: "5 minutes",
      1500: "1 second 500 milliseconds",
      "1.5h": "1 hour 30 minutes",
    })) {
      await fieldIn(scope, START).fill(text);
      assert.equal(await descriptionOf(fieldIn(scope, START)), `That is ${meaning}.`);
    }
    const [request] = await Promise.all([page.waitForRequest("**/change?*"), button.click()]);

    assert.equal(request.postDataJSON().delayMs, 5_400_000);
    await scope.waitFor({ state: "detached" });
  });

  it("saves the interval of a schedule as it was typed, and shows it again", async (test) => {
    const { own, page, button } = await open(test, "a schedule");
    await page.getByRole("combobox", { name: "Runs" }).selectOption("every");
    await fieldIn(page, "Every").clear();
    await fieldIn(page, "Every").pressSequentially("605");
    assert.match(await descriptionOf(fieldIn(page, "Every")), /at least 1 second/);
    await fieldIn(page, "Every").pressSequentially(" seconds");

    await button.click();

    await page.getByRole("link", { name: "Edit" }).click();
    assert.equal(await fieldIn(page, "Every").inputValue(), "10 minutes 5 seconds");
    const { rule } = await own.api<Schedule>("GET", "schedules/report");
    assert.equal(rule.every?.intervalMs, 605_000);
  });

  for (const [name, label, kind] of [
    ["a limit", "Only this queue", "queue"],
    ["a limit", "Only this task", "task"],
    ["a new job", "Queue", "queue"],
    ["the change of a job", "New queue", "queue"],
    ["a secret", "Only these tasks", "task"],
    ["an API key", "Only these tasks", "task"],
  ] as const)
    it(`asks before it uses a ${kind} that does not exist: ${name}`, async (test) => {
      const { page, scope, button } = await open(test, name);

      await fieldIn(scope, label).fill("defualt");

      await scope.getByText(`No ${kind} is called “defualt”`).waitFor();
      assert(await button.isDisabled());
      await checkScreen(page, `unknown ${kind} of ${name}`);
      await scope.getByLabel("Use it anyway").check();
      assert(await button.isEnabled());
      await fieldIn(scope, label).fill("exprots");
      assert(await button.isDisabled());
      await fieldIn(scope, label).fill(kind === "task" ? "echo" : "default");
      assert(await button.isEnabled());
    });

  it("moves a job to a new queue once the user agrees", async (test) => {
    const { own, scope, button, withId } = await open(test, "the change of a job");
    await fieldIn(scope, "New queue").fill("night");
    await scope.getByLabel("Use it anyway").check();

    await button.click();

    await scope.waitFor({ state: "detached" });
    assert.equal((await own.api<Job>("GET", withId("jobs/ID"))).queue, "night");
  });

  it("cuts no pasted text", async (test) => {
    const { page, scope, button } = await open(test, "an approval", true);
    const comment = "long ".repeat(400).trim();
    await fieldIn(scope, "Comment").focus();
    await page.keyboard.insertText(comment);

    const [request] = await Promise.all([page.waitForRequest("**/signals/**"), button.click()]);

    assert.equal(request.postDataJSON().payload.comment, comment);
  });

  for (const [name, yaml] of Object.entries({
    "a workflow": "name: order # Of the shop\nsteps: { one: { pass: 1 } }",
    "a calendar": "# Of the shop\nname: feasts\nyearlyDates: [12-25]",
  }))
    it(`asks before it drops a comment: ${name}`, async (test) => {
      const { scope, button } = await open(test, name, true);

      await typeInto(fieldIn(scope, "Definition"), yaml);

      await scope.getByText("Baton does not store comments").waitFor();
      assert(await button.isDisabled());
      await scope.getByLabel("Drop the comments").check();
      await button.click();
      await button.waitFor({ state: "detached" });
    });
});
