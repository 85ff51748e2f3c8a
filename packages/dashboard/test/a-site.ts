/** A server with access control, a worker, a webhook receiver and a browser, for one suite. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";

import { createClient, createWorker, type Task } from "@baton/sdk";
import type { Page } from "playwright-core";

import { ensureDashboard } from "../../../scripts/launch/dashboard.mjs";
import { aServer } from "../../server/test/cli.ts";
import type { suiteCleanup } from "../../server/test/suite.ts";
import { aBrowser } from "./a-browser.ts";
import { aVisit } from "./a-visit.ts";
import { violationsOf } from "./accessibility.ts";

const ROOT = join(import.meta.dirname, "../../..");

export type Site = Awaited<ReturnType<typeof aSite>>;

/** The default caller is the administrator `ada`. */
export async function aSite(cleanup: ReturnType<typeof suiteCleanup>, tasks: readonly Task[]) {
  await ensureDashboard(ROOT);
  let apiKey = randomBytes(32).toString("hex");
  const settings = {
    BATON_ACCESS: "on",
    BATON_ADMIN_KEY: apiKey,
    BATON_SECRETS_KEY: randomBytes(32).toString("hex"),
    BATON_METRICS_PORT: "off",
    BATON_SYSTEM_WORKER: "off",
  };
  const { address, httpPort, databaseUrl, skipTime } = await aServer(cleanup, settings);
  const origin = `http://127.0.0.1:${httpPort}`;
  const api = async <Answer>(method: string, path: string, body?: object): Promise<Answer> => {
    const response = await fetch(`${origin}/api/v1/${path}`, {
      method,
      headers: { authorization: `Bearer ${apiKey}`, "content-type": "application/json" },
      body: JSON.stringify(body) ?? null,
    });
    const answer = await response.text();
    assert(response.ok, answer);
    return JSON.parse(answer || "null") as Answer;
  };
  const aKey = async (rights: object): Promise<string> =>
    (await api<{ readonly key: string }>("POST", "keys", { name: "bo", ...rights })).key;
  apiKey = await aKey({ name: "ada", roles: ["admin"] });
  const client = createClient({ address, apiKey });
  cleanup.after(() => client.close());
  const worker = createWorker({ address, apiKey, tasks });
  cleanup.after(() => worker.stop());
  await worker.start();
  const webhook = await aWebhook(cleanup);
  const browser = await aBrowser();
  cleanup.after(() => browser.close());

  /** Opens a page below `/ui/` with a session. */
  const visit = async (
    test: Parameters<typeof aVisit>[0],
    path: string,
    { key = apiKey, ...options }: Parameters<typeof aVisit>[3] & { readonly key?: string } = {},
  ): Promise<Page> => {
    const session = await fetch(`${origin}/api/v1/session`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ apiKey: key }),
    });
    const [name = "", value = ""] = session.headers.get("set-cookie")?.split(/[=;]/) ?? [];
    const scope = { domain: "127.0.0.1", path: "/", expires: -1, sameSite: "Strict" } as const;
    const cookies = [{ name, value, httpOnly: true, secure: false, ...scope }];
    const storageState = { cookies, origins: [] };
    return aVisit(test, browser, `${origin}/ui/${path}`, { storageState, ...options });
  };
  return {
    ...{ address, origin, settings, databaseUrl, skipTime, apiKey },
    ...{ api, aKey, client, webhook, browser, visit },
  };
}

/** A channel on this machine, and the bodies that it has received. */
async function aWebhook(cleanup: ReturnType<typeof suiteCleanup>) {
  const bodies: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => response.end(void bodies.push(body)));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  cleanup.after(() => server.close().closeAllConnections());
  const address = server.address();
  assert(address !== null && typeof address === "object");
  const url = `http://127.0.0.1:${address.port}/`;
  const secret = `whsec_${randomBytes(32).toString("base64")}`;
  return { bodies, channel: { name: "ops", kind: "webhook", url, secret } };
}

export async function assertAccessible(page: Page): Promise<void> {
  assert.deepEqual(await violationsOf(page), []);
}

/** With SCREENSHOTS=folder, it also saves pictures of the screen. */
export async function checkScreen(page: Page, name: string): Promise<void> {
  await assertAccessible(page);
  const folder = process.env["SCREENSHOTS"];
  if (folder === undefined) return;
  for (const colorScheme of ["dark", "light"] as const)
    for (const width of [390, 1280]) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 900 });
      await page.screenshot({
        path: join(folder, `${name}-${colorScheme}-${width}.png`),
        fullPage: true,
      });
    }
}
