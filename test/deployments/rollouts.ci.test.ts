import { before, describe, it } from "node:test";

import { createWorker } from "@baton/sdk";

import { aServer } from "../../packages/server/test/cli.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { judge, plans, type Start } from "./judge.ts";
import { shop } from "./shop.ts";

const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

const start: Start = async (place, code, book, age) => {
  const worker = createWorker({ ...place, ...shop(code, book), logger, codeVersion: `c${age}` });
  await worker.start();
  return () => worker.drain();
};

describe("generated deployments on two servers", () => {
  const cleanup = suiteCleanup();
  const addresses: string[] = [];
  before(async () => {
    const first = await aServer(cleanup);
    const second = await aServer(cleanup, { DATABASE_URL: first.databaseUrl });
    addresses.push(first.address, second.address);
  });

  for (const [index, plan] of plans(SEED, sized({ usual: 6, full: 100 })).entries())
    it(`end with the declarations of the last version, and pay each order once (${index})`, () =>
      judge(addresses, start, plan));
});
