/** From an address to the first jobs on the screen, in a browser that was never here. */
import { join } from "node:path";

import { writeHistory } from "../finished-jobs.ts";
import { openStage } from "../parties.ts";
import type { Scenario } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { startCrew, submit } from "../throughput.ts";

const ROOT = join(import.meta.dirname, "../../..");
/** Of `--jobs`: 1 M finished ones by default. */
const FINISHED_TIMES = 10;
const MODEL_JOBS = 1_000;
const VISITS = 5;

export const FIRST_SCREEN: Scenario = {
  name: "first-screen",
  summary: "from an address to the first jobs in a browser, on 1 M finished jobs",
  systems: [BATON_SYSTEM],
  quickSystems: [BATON_SYSTEM],
  roundsDefault: 1,
  async run(turn) {
    // Loaded here, so that revisions without a dashboard can be measured.
    const { findBrowser } = await import("../../../packages/dashboard/test/a-browser.ts");
    const { openUnwatched } = await import("../../../packages/dashboard/test/unwatched.ts");
    const { ensureDashboard } = await import("../../../scripts/launch/dashboard.mjs");
    await ensureDashboard(ROOT);
    const browser = findBrowser();
    if (browser === undefined) {
      turn.say("SKIPPED: there is no Chromium here");
      return;
    }
    await using stage = await openStage(turn);
    await startCrew(stage);
    await submit(turn, stage, { jobs: MODEL_JOBS });
    await stage.crew.finished(MODEL_JOBS);
    await writeHistory(stage, turn.options.jobs * FINISHED_TIMES, (count) => {
      turn.say(`${count.toLocaleString("en")} finished jobs are written`);
    });
    for (let visit = 0; visit < (turn.options.isQuick ? 1 : VISITS); visit += 1) {
      const url = `${stage.site.baton?.origin}/ui/jobs`;
      const { paintMs, jobsMs } = await openUnwatched(browser, url);
      turn.record({ name: "first paint", unit: "ms", isLessBetter: true }, paintMs);
      turn.record({ name: "jobs on the screen", unit: "ms", isLessBetter: true }, jobsMs);
    }
  },
};
