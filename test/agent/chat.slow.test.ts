/** The example agent in Chromium, with a server and workers as processes. `next dev` runs it in React's StrictMode. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import path from "node:path";
import { test } from "node:test";

import { startWeb, WEB_DIRECTORY } from "../../examples/agent/start-web.ts";
import { aBrowser, whyNoBrowser } from "../../packages/dashboard/test/a-browser.ts";
import { runTool } from "../../scripts/gates/run-tool.ts";
import { ensureInstalled, LaunchError } from "../../scripts/launch/install.mjs";
import { aSite } from "../a-site.ts";
import { aStage } from "../stage.ts";
import { within } from "../until.ts";
import { ChatPage } from "./chat-page.ts";
import { aDeployer, aLedger, aModel, call, FOREVER } from "./surroundings.ts";

const ROOT = path.join(import.meta.dirname, "../..");
const WAIT_MS = 150_000;

test("the example agent", async (t) => {
  const obstacle = whyNoBrowser() ?? (await whyNoPackages());
  if (obstacle !== undefined) return t.skip(obstacle);
  const stage = aStage(t);
  const [model, ledger] = [await aModel(stage), await aLedger(stage)];
  const { server, address } = await aSite(stage);
  const deploy = await aDeployer(stage, { address, model, ledger });
  await deploy("example");
  const web = await startWeb(server.origin);
  stage.after(() => web[Symbol.asyncDispose]());
  const browser = await aBrowser();
  stage.after(() => browser.close());
  // Its tabs share six connections to a host.
  const context = await browser.newContext();
  context.setDefaultTimeout(WAIT_MS);
  const errors: string[] = [];
  context.on("weberror", (error) => errors.push(error.error().message));
  const open = async (conversation: string): Promise<ChatPage> => {
    const page = await context.newPage();
    await page.goto(`${web.url}/?c=${conversation}`);
    return new ChatPage(page);
  };
  const lastPrompt = (): string => JSON.stringify(model.requests.at(-1)?.messages);
  t.afterEach(async () => {
    for (const page of context.pages()) await page.close();
    assert.deepEqual(errors.splice(0), []);
  });

  await t.test("has no type errors", async () => {
    const result = await runTool(ROOT, ["tsc", "--noEmit", "-p", WEB_DIRECTORY]);

    assert.equal(result.output, "");
  });

  await t.test("gives the model a photo of 2.5 MB, also after an edit", async () => {
    const chat = await open("photo");
    const buffer = randomBytes(2_500_000);
    const photo = { name: "lamp.jpg", mimeType: "image/jpeg", buffer };
    const url = `data:image/jpeg;base64,${buffer.toString("base64")}`;
    model.will(["A lamp."], ["It is red."]);
    await chat.idle();

    await chat.page.getByLabel("Attach a photo").setInputFiles(photo);
    await chat.page.getByLabel("Remove lamp.jpg").waitFor();
    await chat.say("What is this?");
    await chat.sees("A lamp.");
    assert(lastPrompt().includes(url));
    await chat.press("Edit");
    await chat.page.getByLabel("Edited message").fill("Which colour?");
    await chat.press("Save");
    await chat.sees("It is red.");

    assert(lastPrompt().includes(url));
    assert(!lastPrompt().includes("A lamp."));
    await chat.shows(["Which colour?", "It is red."]);
    assert((await chat.page.getByAltText("lamp.jpg").getAttribute("src")) === url);
  });

  await t.test("runs a tool of the browser once, also across reloads", async () => {
    const chat = await open("clock");
    const [called, rest] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const clock = { id: "call_0", tool: "localTime", input: {} };
    model.will(["One moment.", called.promise, clock], ["It is ", rest.promise, "noon."]);
    let count = 0;
    await chat.page.exposeFunction("countCall", () => (count += 1));
    await chat.page.addInitScript(
      `Date.prototype.toLocaleTimeString = () => (countCall(), "12:00")`,
    );

    await chat.say("What time is it?");
    await chat.sees("One moment.");
    await chat.page.reload();
    await chat.sees("One moment.");
    called.resolve();
    await chat.sees("It is");
    await chat.page.reload();
    await chat.sees("It is");
    rest.resolve();

    await chat.shows(["What time is it?", "One moment.", "localTime: Done", "It is noon."]);
    assert.match(lastPrompt(), /12:00/);
    assert.equal(count, 1);
  });

  await t.test("removes the buttons of an approval that a new message withdraws", async () => {
    const chat = await open("withdrawn");
    model.will(call("refund", { order: "A1" }), call("findOrder", { order: "X1" }), [
      "No",
      FOREVER,
    ]);
    await chat.say("Refund A1");
    await chat.sees("Approve");

    await chat.say("Find X1 instead");

    await chat.sees("No");
    await chat.page.getByRole("button", { name: "Approve" }).waitFor({ state: "detached" });
    await chat.sees("Stopped");
    await chat.sees("Failed");
    await chat.press("Stop");
    await chat.page.getByText("Stopped").nth(1).waitFor();
  });

  await t.test("shows with its answer what another tab has said before", async () => {
    const [first, second] = [await open("behind"), await open("behind")];
    for (const tab of [first, second]) await tab.idle();
    model.will(["One."], ["Two."]);
    await first.say("First");
    await first.sees("One.");

    await second.say("Second");

    for (const text of ["One.", "Two."]) await second.sees(text);
    assert.deepEqual(await second.transcript(), ["First", "One.", "Second", "Two."]);
  });

  await t.test("stops and sends while seven tabs follow a turn", async () => {
    const first = await open("tabs");
    model.will(["Once upon", FOREVER], ["Open."], ["Hello."]);
    await first.say("Tell a story");
    await first.sees("Once upon");
    const tabs = [first];
    while (tabs.length < 7) tabs.push(await open("tabs"));
    for (const tab of tabs) await tab.sees("Once upon");
    const last = tabs.at(-1) ?? first;

    // A tab that follows a turn has no button to send.
    const other = await open("other");
    await other.say("Are you open?");
    await other.sees("Open.");
    await last.press("Stop");
    for (const tab of tabs) await tab.sees("Stopped");
    await last.say("Say hello");

    await last.sees("Hello.");
    assert.deepEqual(await last.transcript(), [
      ...["Tell a story", "Once upon", "Stopped"],
      ...["Say hello", "Hello."],
    ]);
  });

  await t.test("pays each refund once and shows each answer once in ten turns", async () => {
    await deploy("first");
    const chat = await open("ten");
    const requestsBefore = model.requests.length;

    // 1 to 3: turns that the second release would decide differently.
    model.will(call("findOrder", { order: "A1" }), ["It comes on Friday."]);
    await chat.say("Where is A1?");
    await chat.sees("It comes on Friday.");
    model.will(call("refund", { order: "A2" }), ["A2 stays."]);
    await chat.say("Refund A2");
    await chat.press("Reject");
    await chat.sees("A2 stays.");
    model.will(call("refund", { order: "B3" }), ["B3 is refunded."]);
    await chat.say("Refund B3");
    await chat.press("Approve");
    await chat.sees("B3 is refunded.");

    // 4: a deployment while an approval is open.
    model.will(call("refund", { order: "A4" }), ["A4 is refunded."]);
    await chat.say("Refund A4");
    await chat.sees("Approve");
    await deploy("second");
    await chat.page.reload();
    await chat.sees("Approve");
    assert.deepEqual(ledger.paid(), ["B3"]);
    await chat.press("Approve");
    await chat.sees("A4 is refunded.");

    // 5: a stop.
    model.will(["Our lamps are", FOREVER]);
    await chat.say("Describe your lamps");
    await chat.sees("Our lamps are");
    await chat.press("Stop");

    // 6: an outage after a paid refund, and regenerate.
    const outage = Promise.withResolvers<void>();
    model.will(
      call("refund", { order: "A6" }),
      503,
      outage.promise.then(() => 503),
    );
    await chat.say("Refund A6");
    await chat.sees(/Retrying/);
    outage.resolve();
    await chat.page.getByRole("log").getByRole("alert").waitFor();
    model.will(["A6 is refunded."]);
    await chat.press("Regenerate");
    await chat.sees("A6 is refunded.");
    assert.match(lastPrompt(), /Our lamps are.*refunded\\":\\"A6/);

    // 7: a kill in mid-answer.
    model.will(["A draft", FOREVER], ["We open at nine."]);
    await chat.say("When do you open?");
    await chat.sees("A draft");
    await deploy("second", "SIGKILL");
    await chat.sees("We open at nine.");

    // 8: a kill in mid-refund.
    model.will(call("refund", { order: "A8" }), ["A8 is refunded."]);
    const booked = ledger.hold(FOREVER);
    await chat.say("Refund A8");
    await within(WAIT_MS, "the refund", booked);
    await deploy("second", "SIGKILL");
    await chat.sees("A8 is refunded.");

    // 9: a reload in mid-answer. StrictMode unmounts the page once, which must not stop the turn.
    const rest = Promise.withResolvers<void>();
    model.will(call("lookUp", { id: "A9" }), ["A9 has ", rest.promise, "shipped."]);
    await chat.say("Where is A9?");
    await chat.press("Approve");
    await chat.sees("A9 has");
    await chat.page.reload();
    await chat.sees("A9 has");
    rest.resolve();
    await chat.sees("A9 has shipped.");

    // 10: a stop in mid-refund, which finishes.
    const paying = Promise.withResolvers<void>();
    model.will(call("refund", { order: "A10" }), [FOREVER]);
    const begun = ledger.hold(paying.promise);
    await chat.say("Refund A10");
    await within(WAIT_MS, "the refund", begun);
    await chat.sees("Running");
    const stopTaken = chat.page.waitForResponse(
      (response) => response.request().postData()?.includes('"stop"') === true,
    );
    await chat.press("Stop");
    await stopTaken;
    paying.resolve();
    await chat.page.getByText("Stopped").nth(1).waitFor();

    await chat.shows([
      ...["Where is A1?", "findOrder: Done", "It comes on Friday."],
      ...["Refund A2", "refund: Not approved", "A2 stays."],
      ...["Refund B3", "refund: Done", "B3 is refunded."],
      ...["Refund A4", "refund: Done", "A4 is refunded."],
      ...["Describe your lamps", "Our lamps are", "Stopped"],
      ...["Refund A6", "refund: Done", "A6 is refunded."],
      ...["When do you open?", "We open at nine."],
      ...["Refund A8", "refund: Done", "A8 is refunded."],
      ...["Where is A9?", "lookUp: Done", "A9 has shipped."],
      ...["Refund A10", "refund: Done", "Stopped"],
    ]);
    assert.deepEqual(ledger.paid(), ["B3", "A4", "A6", "A8", "A10"]);
    assert.deepEqual(ledger.requested, ["B3", "A4", "A6", "A8", "A8", "A10"]);
    assert.equal(model.requests.length - requestsBefore, 20);
  });
});

/** Installs the example's packages. @throws LaunchError in CI, when that fails */
async function whyNoPackages(): Promise<string | undefined> {
  try {
    await ensureInstalled(WEB_DIRECTORY);
    return undefined;
  } catch (error) {
    if (!(error instanceof LaunchError) || process.env["CI"] === "true") throw error;
    return error.message.split("\n")[0];
  }
}
