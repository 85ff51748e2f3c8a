/** Signing in to the dashboard and out of it: a real server that asks who calls, and a real browser. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { before, describe, it } from "node:test";

import type { Browser } from "playwright-core";

import { ensureDashboard } from "../../../scripts/launch/dashboard.mjs";
import { createHttpApp } from "../../server/src/api/http/http.ts";
import { anEngine } from "../../server/test/an-engine.ts";
import { aDatabase } from "../../server/test/database.ts";
import { suiteCleanup } from "../../server/test/suite.ts";
import { aBrowser, whyNoBrowser } from "./a-browser.ts";
import { aVisit } from "./a-visit.ts";
import { violationsOf } from "./accessibility.ts";

const ROOT = join(import.meta.dirname, "../../..");

describe("signing in", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let browser: Browser;
  let origin: string;
  let key: string;
  let plannerKey: string;
  let runId: string;
  before(async () => {
    browser = await aBrowser();
    cleanup.after(() => browser.close());
    await ensureDashboard(ROOT);
    const engine = await anEngine(await aDatabase(cleanup), cleanup, { access: {} });
    ({ key } = await engine.operations.keyCreate({ name: "ada", roles: ["viewer"] }));
    const permissions = ["schedules:read", "schedules:change", "tasks:read", "runs:read"];
    await engine.operations.rolePut({ name: "planner", description: "", permissions });
    plannerKey = (await engine.operations.keyCreate({ name: "bo", roles: ["planner"] })).key;
    await engine.operations.taskPut({ name: "pay" });
    const definition = { name: "w", steps: { pay: { task: "pay" } } };
    ({ runId } = await engine.operations.runStart({ definition, input: "1" }));
    const app = createHttpApp({ entrance: engine.entrance, version: "0.0.0" });
    cleanup.after(() => app.close());
    origin = await app.listen({ host: "127.0.0.1", port: 0 });
  });

  it("takes an API key, shows who is signed in, and ends for good", async (t) => {
    // Browsers report every answer of 401 as an error.
    const page = await aVisit(t, browser, `${origin}/ui/`, { tolerated: /401/ });
    const signIn = async (text: string) => {
      await page.getByLabel("API key").fill(text);
      await page.getByRole("button", { name: "Sign in" }).click();
    };

    await signIn("wrong");
    await page.getByText("Unknown API key or token.").waitFor();
    assert.deepEqual(await violationsOf(page), []);
    await signIn(key);
    await page.getByTitle("Sign out ada (viewer)").waitFor();
    await page.getByRole("link", { name: "Queues", exact: true }).click();
    await page.getByRole("link", { name: "Paused", exact: true }).click();
    // A viewer sees what others may do, and why not they.
    const pause = page.getByRole("button", { name: "Pause everything", disabled: true });
    await pause.and(page.getByTitle("You need the permission holds:change")).waitFor();
    const cookies = await page.context().cookies();
    await page.getByTitle("Sign out ada (viewer)").click();
    await page.getByRole("heading", { name: "Sign in to Baton" }).waitFor();

    const [session] = cookies;
    const headers = { cookie: `${session?.name}=${session?.value}` };
    assert.equal((await fetch(`${origin}/api/v1/jobs`, { headers })).status, 401);
  });

  it("keeps what was typed when it asks again who is signed in", async (t) => {
    const page = await aVisit(t, browser, `${origin}/ui/`, { tolerated: /401/ });
    await page.clock.install();
    await page.reload();
    await page.getByLabel("API key").fill("half a key");

    const asked = page.waitForResponse(/whoami/);
    await page.clock.fastForward("02:00");
    await asked;

    assert.equal(await page.getByLabel("API key").inputValue(), "half a key");
  });

  it("tells a user without payloads:read that the inputs of schedules and runs are hidden", async (t) => {
    const saved = await fetch(`${origin}/api/v1/schedules/nightly`, {
      method: "PUT",
      headers: { authorization: `Bearer ${plannerKey}`, "content-type": "application/json" },
      body: JSON.stringify({ rule: { cron: ["0 3 * * *"] }, job: { task: "pay", input: 1 } }),
    });
    assert.ok(saved.ok, await saved.text());
    const url = `${origin}/ui/schedules/nightly/edit`;
    const page = await aVisit(t, browser, url, { tolerated: /40[13]/ });

    await page.getByLabel("API key").fill(plannerKey);
    await page.getByRole("button", { name: "Sign in" }).click();

    await page.getByText("The stored input is hidden").waitFor();
    await page.goto(`${origin}/ui/runs/${runId}`);
    await page.getByText("The input and the output are hidden").waitFor();
  });
});
