/** The dashboard as people use it: in a real browser, on a server that works meanwhile. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import type { aBrowser as ABrowser } from "../../../packages/dashboard/test/a-browser.ts";
import { cpuSince, cpuUsed } from "../cpu.ts";
import type { Figure } from "../figures.ts";
import { openStage, type Stage } from "../parties.ts";
import type { Scenario, Turn } from "../scenario.ts";
import { percentile } from "../statistics.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { startCrew, submit } from "../throughput.ts";

const ROOT = join(import.meta.dirname, "../../..");
const ROWS = 100_000;
const ROWS_QUICK = 2_000;
const VIEWERS = 20;
const VIEWERS_QUICK = 2;
const WATCH_SECONDS = 60;
const WATCH_SECONDS_QUICK = 5;
const SETTLE_MS = 10_000;
/** Jobs change all the time, and cost little themselves. */
const JOBS_PER_SECOND = 5;
const KEYS = 100;
const KEY_PAUSE_MS = 40;
/** The shortest that browsers tell, and what a faster key counts as. */
const EVENT_MS_MIN = 16;
const PATHS = ["/ui/", "/ui/jobs"] as const;

const milliseconds = (name: string): Figure => ({ name, unit: "ms", isLessBetter: true });

type Browser = Awaited<ReturnType<typeof ABrowser>>;

export const DASHBOARD: Scenario = {
  name: "dashboard",
  summary: "a list of 100,000 jobs in a browser, and what 20 viewers cost the server",
  systems: [BATON_SYSTEM],
  quickSystems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    // Loaded here, so that revisions without a dashboard can be measured.
    const { aBrowser, whyNoBrowser } =
      await import("../../../packages/dashboard/test/a-browser.ts");
    const { ensureDashboard } = await import("../../../scripts/launch/dashboard.mjs");
    await ensureDashboard(ROOT);
    const reason = whyNoBrowser();
    if (reason !== undefined) {
      turn.say(`SKIPPED: ${reason}`);
      return;
    }
    const browser = await aBrowser();
    try {
      await using stage = await openStage(turn);
      const jobs = turn.options.isQuick ? ROWS_QUICK : ROWS;
      await startCrew(stage);
      await submit(turn, stage, { jobs });
      await stage.crew.finished(jobs);
      turn.say("the jobs are there");
      await recordList(turn, browser, stage, jobs);
      turn.say("the list is measured");
      await recordViewers(turn, browser, stage);
    } finally {
      await browser.close();
    }
  },
};

/** From a key to the picture with all jobs in the list. */
async function recordList(turn: Turn, browser: Browser, stage: Stage, jobs: number): Promise<void> {
  const page = await browser.newPage();
  await page.goto(`${stage.site.baton?.origin}/ui/jobs`);
  await page.locator("[data-row]").first().waitFor();

  const count = page.getByText(`${jobs} jobs in all`);
  while ((await count.count()) === 0) await page.keyboard.press("End");
  await page.evaluate(`
    window.scrollTo(0, document.body.scrollHeight / 2);
    window.keyMs = [];
    new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) if (entry.name === "keydown") keyMs.push(entry.duration);
    }).observe({ type: "event", durationThreshold: ${EVENT_MS_MIN} });`);
  for (let key = 0; key < KEYS; key += 1) {
    await page.keyboard.press("j");
    await sleep(KEY_PAUSE_MS);
  }
  const slow = await page.evaluate<number[]>("keyMs");
  const fast = Array.from({ length: Math.max(0, KEYS - slow.length) }, () => EVENT_MS_MIN);
  turn.record(milliseconds("key to paint, p50"), percentile([...slow, ...fast], 50));
  turn.record(milliseconds("key to paint, p95"), percentile([...slow, ...fast], 95));
  const nodes = await page.evaluate<number>(`document.querySelectorAll("*").length`);
  turn.record({ name: "page size", unit: "elements", isLessBetter: true }, nodes);
  await page.close();
}

/** CPU time of server and database with viewers, less that without, while a few jobs run. */
async function recordViewers(turn: Turn, browser: Browser, stage: Stage): Promise<void> {
  const { isQuick } = turn.options;
  const seconds = isQuick ? WATCH_SECONDS_QUICK : WATCH_SECONDS;
  const share = async (): Promise<number> => {
    const before = await cpuUsed(stage);
    await stage.load.ask("pace", { perSecond: JOBS_PER_SECOND, seconds });
    const { server = 0, database = 0 } = await cpuSince(stage, before);
    return ((server + database) / seconds) * 100;
  };
  await share();
  const without = await share();
  const viewers = isQuick ? VIEWERS_QUICK : VIEWERS;
  for (let viewer = 0; viewer < viewers; viewer += 1) {
    // A context is a browser of its own: nothing is shared with the others.
    const context = await browser.newContext();
    const page = await context.newPage();
    await page.goto(`${stage.site.baton?.origin}${PATHS[viewer % PATHS.length]}`);
    await page.locator("[data-row]").first().waitFor();
  }
  await sleep(isQuick ? 0 : SETTLE_MS);
  const cost = (await share()) - without;
  turn.record({ name: "20 viewers", unit: "% of a core", isLessBetter: true }, cost);
}
