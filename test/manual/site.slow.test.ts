/** The manual's site in Chromium. Each visit fails for a request to another origin, and for any error. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get } from "node:http";
import { join } from "node:path";
import { before, describe, it } from "node:test";

import { load } from "cheerio";

import { whyNoBrowser, aBrowser } from "../../packages/dashboard/test/a-browser.ts";
import { aVisit } from "../../packages/dashboard/test/a-visit.ts";
import { ERRORS } from "../../packages/server/src/base/errors.ts";
import { FINDING_PAGES, HOLDS_PAGE } from "../../packages/server/src/cli/output/manual-link.ts";
import type { Passage } from "../../packages/server/src/manual/search.ts";
import { aServer } from "../../packages/server/test/cli.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { mustRun } from "../../scripts/gates/run-tool.ts";
import { ensureDashboard } from "../../scripts/launch/dashboard.mjs";
import { ensureInstalled } from "../../scripts/launch/install.mjs";
import { ensureSite } from "../../scripts/site/ensure-site.ts";
import { QUESTIONS } from "./questions.ts";

const ROOT = join(import.meta.dirname, "../..");

describe("the manual at /docs/", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let browser: Awaited<ReturnType<typeof aBrowser>>;
  let base: string;
  const textOf = async (path: string): Promise<string> => (await fetch(base + path)).text();

  before(async () => {
    await ensureDashboard(ROOT);
    await ensureSite();
    const { httpPort } = await aServer(cleanup, { BATON_TRUSTED_PROXIES: "127.0.0.1" });
    base = `http://127.0.0.1:${httpPort}/docs/`;
    await until(async () => (await textOf("")).includes("The Baton manual"));
    browser = await aBrowser();
    cleanup.after(() => browser.close());
  });

  it("finds the page for a newcomer's question among the first three hits", async (t) => {
    const page = await aVisit(t, browser, base);
    await searchButton(page).click();

    for (const [question, wanted] of Object.entries(QUESTIONS)) {
      await page.getByRole("combobox").fill(question);
      const links = await Promise.all(
        [0, 1, 2].map((place) => page.getByRole("option").nth(place).getAttribute("href")),
      );
      assert(
        links.some((link) => wanted.test(link?.replace("/docs/", "") ?? "")),
        `${question}: ${links.join()}`,
      );
    }
  });

  it("keeps the search open when a selection ends outside, and closes it by a click there", async (t) => {
    const page = await aVisit(t, browser, base);
    await searchButton(page).click();

    await page.getByRole("combobox").hover();
    await page.mouse.down();
    await page.mouse.move(1, 1);
    await page.mouse.up();
    assert(await page.getByRole("dialog").isVisible());
    await page.mouse.click(1, 1);
    await page.getByRole("dialog").waitFor({ state: "hidden" });
  });

  it("has no broken link or anchor, also from hits, errors, commands and llms.txt", async () => {
    const passages = JSON.parse(await textOf("passages.json")) as readonly Passage[];
    const fromOutside = [
      ...passages.map(({ page, anchor }) => `${page}#${anchor}`),
      ...Object.keys(ERRORS).map((code) => `errors.md#${code}`),
      ...FINDING_PAGES.values(),
      HOLDS_PAGE,
    ].map((page) => page.replace(".md", ".html"));
    const listed = (await textOf("llms.txt")).match(/(?<=\]\()[^#)]+/g) ?? [];

    assert.deepEqual(await brokenLinks(base, ["", ...fromOutside, ...listed]), []);
  });

  it("has tabs for both languages, both themes and both API references", async (t) => {
    const page = await aVisit(t, browser, `${base}jobs.html`, { colorScheme: "dark" });
    await searchButton(page).waitFor();
    const tabs = page.locator(".vp-code-group").first();

    await tabs.getByText("Python", { exact: true }).click();
    assert.match(await tabs.innerText(), /from batonq import/);
    assert.doesNotMatch(await tabs.innerText(), /@baton\/sdk/);
    await page.locator("html.dark").waitFor();
    await page.getByRole("switch").click();
    await page.locator("html:not(.dark)").waitFor();
    assert.match(await textOf("api/typescript/sdk.html"), /id="createclient"/);
    assert.match(await textOf("api/python.html"), /id="clientenqueue"/);
  });

  it("opens from the dashboard and searches by keyboard, below a proxy's path", async (t) => {
    const proxy = createServer(({ url = "", headers }, response) => {
      if (!url.startsWith("/baton/")) return void response.writeHead(404).end();
      const options = { headers: { ...headers, "x-forwarded-prefix": "/baton" } };
      get(new URL(url.replace("/baton", ""), base), options, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    cleanup.after(() => proxy.close().closeAllConnections());
    const { port } = proxy.address() as { port: number };
    const page = await aVisit(t, browser, `http://127.0.0.1:${port}/baton/ui/`);

    await page.getByRole("link", { name: "Manual" }).click();
    await searchButton(page).waitFor();
    await page.keyboard.type("/dashboard");
    await page.getByRole("option").first().waitFor();
    await page.keyboard.press("Enter");
    await page.getByRole("heading", { level: 1, name: "Dashboard" }).waitFor();
    await page.getByRole("banner").getByRole("link", { name: "Dashboard" }).click();
    await page.waitForURL(/baton\/ui\/$/);
  });

  it("is built by tools whose types check", async () => {
    await ensureInstalled(join(ROOT, "site"));
    await mustRun(ROOT, ["tsc", "--noEmit", "-p", "site"]);
  });
});

/** It is enabled once the page is hydrated. Before that, clicks and keys do nothing. */
function searchButton(page: Awaited<ReturnType<typeof aVisit>>) {
  return page.getByRole("button", { name: "Search the manual", disabled: false });
}

/** Follows all links within the site. A picture or script from elsewhere counts as broken. */
async function brokenLinks(base: string, starts: readonly string[]): Promise<readonly string[]> {
  const referrers = new Map(starts.map((start) => [base + start, "outside"]));
  const anchors = new Map<string, ReadonlySet<string | undefined>>();
  const broken: string[] = [];
  for (const [link, referrer] of referrers) {
    const [url = "", anchor = ""] = link.split("#");
    if (!anchors.has(url)) {
      const response = await fetch(url);
      const text = await response.text();
      const select = load(response.headers.get("content-type")?.includes("html") ? text : "");
      const ids = select("[id]")
        .toArray()
        .map(({ attribs }) => attribs["id"]);
      anchors.set(url, new Set(response.ok ? ["", ...ids] : []));
      for (const { tagName, attribs } of url.startsWith(base) ? select("[href], [src]") : []) {
        const { href, origin } = new URL(attribs["href"] ?? attribs["src"] ?? "", url);
        if (origin === new URL(base).origin) referrers.set(href, url);
        else if (tagName !== "a") broken.push(`${url}: ${href}`);
      }
    }
    if (!anchors.get(url)?.has(decodeURIComponent(anchor))) broken.push(`${referrer}: ${link}`);
  }
  return broken;
}
