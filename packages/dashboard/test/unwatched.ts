/**
 * A page as people open it: nothing looks into the browser until everything is on the screen. While a debugger is connected, V8
 * looks up where each error object was made, and React makes some in advance: that alone takes 80 ms.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import { chromium } from "playwright-core";

const START_MS_MAX = 30_000;
/** The browser has work of its own after its start. */
const SETTLE_MS = 1_500;
const VISIT_MS = 3_000;

/** Milliseconds from the navigation on. */
export interface FirstScreen {
  readonly paintMs: number;
  readonly jobsMs: number;
}

/** Opens a list of jobs in a new browser with an empty cache. @throws Error when no job was shown within 3 s */
export async function openUnwatched(browser: string, url: string): Promise<FirstScreen> {
  const directory = await mkdtemp(join(tmpdir(), "baton-browser-"));
  const own = ["--headless=new", "--remote-debugging-port=0", `--user-data-dir=${directory}`];
  const quiet = ["--disable-background-networking", "--disable-component-update"];
  // As root, as in containers, Chromium refuses to start with its sandbox.
  const sandbox = process.getuid?.() === 0 ? ["--no-sandbox"] : [];
  const child = spawn(browser, [...own, ...quiet, ...sandbox, "about:blank"], {
    stdio: ["ignore", "ignore", "pipe"],
    // The command may be a script whose child is the browser, which must end with it.
    detached: true,
  });
  const exit = once(child, "exit");
  try {
    const address = await addressOf(child.stderr);
    await sleep(SETTLE_MS);
    await fetch(`${address}/json/new?${url}`, { method: "PUT" });
    await sleep(VISIT_MS);
    return await readTimes(address, url);
  } finally {
    if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid);
    await exit;
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function addressOf(stderr: NodeJS.ReadableStream): Promise<string> {
  const signal = AbortSignal.timeout(START_MS_MAX);
  for await (const line of createInterface({ input: stderr, signal })) {
    const [, host] = /^DevTools listening on ws:\/\/([\d.:]+)\//.exec(line) ?? [];
    if (host !== undefined) return `http://${host}`;
  }
  throw new Error("The browser did not start.");
}

/** What the page itself has written down. */
async function readTimes(address: string, url: string): Promise<FirstScreen> {
  const browser = await chromium.connectOverCDP(address);
  const pages = browser.contexts().flatMap((context) => context.pages());
  const times = await pages
    .find((page) => page.url() === url)
    ?.evaluate<readonly (number | undefined)[]>(
      `["first-paint", "jobs shown"].map((name) => performance.getEntriesByName(name)[0]?.startTime)`,
    );
  await browser.close();
  const [paintMs, jobsMs] = times ?? [];
  if (paintMs === undefined || jobsMs === undefined) throw new Error(`${url} showed no jobs.`);
  return { paintMs, jobsMs };
}
