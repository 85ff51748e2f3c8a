/** The example agent in Chromium, with a server and a worker as processes. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { startScriptedModel } from "../../examples/agent/scripted-model.ts";
import { shopScript } from "../../examples/agent/shop-script.ts";
import { startWeb } from "../../examples/agent/web.ts";
import { aBrowser, whyNoBrowser } from "../../packages/dashboard/test/a-browser.ts";
import { aSite } from "../a-site.ts";
import { startProgram, type RunningProgram } from "../child-process.ts";
import { tellLogOnFailure } from "../log-tail.ts";
import { aStage, type Stage } from "../stage.ts";
import { onThisMachine } from "../until.ts";

test("the example agent", { skip: whyNoBrowser() ?? false }, async (t) => {
  const stage = aStage(t);
  const [afterRestart, afterReload] = [
    Promise.withResolvers<void>(),
    Promise.withResolvers<void>(),
  ];
  /** The number of messages in each request. */
  const asked: number[] = [];
  using model = await startScriptedModel(async function* (request) {
    const count = asked.push(request.messages.length);
    // Instructions, question, tool call and result.
    if (request.messages.length !== 4) return yield* shopScript(request);
    yield count === 2 ? "A draft " : "Your lamp ";
    await afterRestart.promise;
    yield "arrives ";
    await afterReload.promise;
    yield "on Friday.";
  });
  const { server, client, address } = await aSite(stage);
  const worker = await aWorker(stage, address, model.url, 7_000);
  using web = await startWeb(client, server.origin);
  const browser = await aBrowser();
  stage.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(onThisMachine(20_000));
  const errors: Error[] = [];
  page.on("pageerror", (error) => errors.push(error));
  const seen = (text: string) => page.getByRole("log").getByText(text, { exact: true }).waitFor();
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  await page.goto(web.url);

  await t.test("shows its answer once after kills of worker and server and a reload", async () => {
    await page.getByLabel("Message").fill("Where is order B2?");
    await press("Send");
    await seen("A draft");

    await worker.end("SIGKILL");
    // Its lease outlasts the server's restart.
    await aWorker(stage, address, model.url, 120_000);
    await seen("Your lamp");

    await server.kill();
    await server.start();
    afterRestart.resolve();
    await seen("Your lamp arrives");

    await page.reload();
    await seen("Your lamp arrives");
    afterReload.resolve();
    await page.locator('[aria-busy="false"]').waitFor();

    assert.deepEqual(await page.locator(".entry").allTextContents(), [
      "Where is order B2?",
      "Tool: findOrder",
      "Your lamp arrives on Friday.",
    ]);
    assert.deepEqual(asked, [2, 4, 4]);
  });

  await t.test("refunds only after an approval, and repeats no earlier call", async () => {
    const before = asked.length;
    await press("Refund order A17");
    await press("Reject");
    await seen("The refund was not approved, so order A17 stays as it is.");
    await press("Refund order A17");
    await press("Approve");
    await seen("Done. I have refunded $49 for order A17.");

    assert.deepEqual(asked.slice(before), [6, 8, 10, 12]);
    assert.deepEqual(errors, []);
  });
});

async function aWorker(
  stage: Stage,
  address: string,
  modelUrl: string,
  leaseMs: number,
): Promise<RunningProgram> {
  const directory = await mkdtemp(path.join(os.tmpdir(), "baton-agent-"));
  const logFile = path.join(directory, "worker.log");
  const worker = startProgram({
    program: path.join(import.meta.dirname, "worker-program.ts"),
    arguments: [address, String(leaseMs)],
    environment: { MODEL_URL: modelUrl },
    logFile,
  });
  stage.after(async () => {
    await worker.end("SIGKILL");
    await tellLogOnFailure(stage, logFile);
    await rm(directory, { recursive: true, force: true });
  });
  await worker.message();
  return worker;
}
