import { before, describe, it } from "node:test";

import { createWorker } from "@baton/sdk";

import { aServer } from "../../packages/server/test/cli.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import type { Start } from "./fleet.ts";
import { judge, QUIET } from "./judge.ts";
import { canaryPlans, plans } from "./plans.ts";
import { shop } from "./shop.ts";

const start: Start = async (place, code, book, age) => {
  const worker = createWorker({
    ...place,
    ...shop(code, book),
    logger: QUIET,
    codeVersion: `c${age}`,
  });
  await worker.start();
  return () => worker.drain();
};

// A plan spends most of its time waiting for ticks.
describe("generated deployments on two servers", { concurrency: 3 }, async () => {
  const cleanup = suiteCleanup();
  const addresses: string[] = [];
  before(async () => {
    const first = await aServer(cleanup);
    const second = await aServer(cleanup, { DATABASE_URL: first.databaseUrl });
    addresses.push(first.address, second.address);
  });

  for (const [index, plan] of (await plans(SEED, sized({ usual: 3, full: 48 }))).entries())
    it(`keep each event, period, limit and pause (${index})`, (t) =>
      judge(t, { addresses, start }, plan));

  for (const [index, plan] of (await canaryPlans(SEED, sized({ usual: 2, full: 12 }))).entries())
    it(`keep them through shares, promotions, aborts and rollbacks (${index})`, (t) =>
      judge(t, { addresses, start }, plan));
});
