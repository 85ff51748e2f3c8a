import { recordSpeed } from "../meter.ts";
import { openStage } from "../parties.ts";
import type { Scenario } from "../scenario.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { PG_BOSS } from "../systems/pg-boss.ts";
import { burnDown, jobsOf } from "../throughput.ts";

/** As many at a time as a default worker has slots, which allows 50,000 jobs a second. */
const BATCH = { batchSize: 100, batchMs: 20, slots: 10 };

export const BATCHES: Scenario = {
  name: "batches",
  summary: "batches of 100 whose handler takes 20 ms",
  systems: [BATON_SYSTEM, PG_BOSS],
  async run(turn) {
    await using stage = await openStage(turn);
    recordSpeed(turn, await burnDown(turn, stage, { jobs: jobsOf(turn), batch: BATCH }));
  },
};
