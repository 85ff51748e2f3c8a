/** Jobs as the manual recommends them: each row adds one feature to the plain job of `defaults`. */
import pg from "pg";

import { withEnvironment } from "../environment.ts";
import { rowSecondsOf, shownSpeed } from "../meter.ts";
import { openStage } from "../parties.ts";
import type { Scenario } from "../scenario.ts";
import { complete, SLOTS } from "../single-calls.ts";
import { BATON_SYSTEM } from "../systems/baton.ts";
import { BULLMQ_REDIS, BULLMQ_REDIS_ALWAYS } from "../systems/bullmq-redis.ts";
import { GRAPHILE_WORKER } from "../systems/graphile-worker.ts";
import type { House, Site } from "../systems/system.ts";
import { DATABASE_VARIABLE, FEATURES } from "./feature.ts";

export const FEATURES_SCENARIO: Scenario = {
  name: "features",
  summary: "one call a job with a key, a limit, an order, a large input, a transaction or an event",
  systems: [BATON_SYSTEM, GRAPHILE_WORKER, BULLMQ_REDIS_ALWAYS, BULLMQ_REDIS],
  roundsDefault: 3,
  async run(turn) {
    const { system } = turn;
    using stack = new DisposableStack();
    const start = async (house: House): Promise<Site> => {
      const site = await system.start(house);
      if (site.baton === undefined) return site;
      stack.use(withEnvironment({ [DATABASE_VARIABLE]: site.baton.databaseUrl }));
      await installOutbox(site.baton.databaseUrl);
      return site;
    };
    await using stage = await openStage({ ...turn, system: { ...system, start } });
    await stage.crew.program.ask("start", { slots: SLOTS, hasFeatures: 1 });
    const seconds = rowSecondsOf(turn);
    // Otherwise the first row would pay for the compiler, and flatter the others.
    await complete(stage, { seconds: 2 * seconds });
    for (const feature of (await stage.load.ask("features")).get("features") ?? []) {
      const name = FEATURES[feature] ?? "";
      await complete(stage, { feature, seconds });
      const speed = await complete(stage, { feature, seconds: 1.5 * seconds });
      turn.record({ name, unit: "jobs/s" }, speed.jobsPerSecond);
      turn.say(`${name}: ${shownSpeed(speed)}`);
    }
  },
};

async function installOutbox(connectionString: string): Promise<void> {
  // Not a named import: the SDK of a baseline may lack it.
  const { OUTBOX_SQL } = await import("@baton/sdk");
  const client = new pg.Client({ connectionString });
  await client.connect();
  await client.query(OUTBOX_SQL);
  await client.end();
}
