import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createOutbox, createWorker, task } from "@baton/sdk";

import { aPool } from "../a-pool.ts";
import { logger } from "../outbox/an-outbox.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { twoInstallations } from "./installations.ts";

const pay = task({ name: "pay", run: (amount: number) => amount });
const keyOf = (name: string): string => name.repeat(16);

describe("at the wrong installation", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof twoInstallations>>;
  const at = (name: "east" | "west") => ({
    address: site[name].address,
    apiKey: keyOf(name),
    namespace: "shop",
    logger,
  });
  before(async () => {
    site = await twoInstallations(cleanup, (name) => ({
      BATON_ACCESS: "on",
      BATON_ADMIN_KEY: keyOf(name),
      BATON_OUTBOX: "on",
    }));
    await site.clientOf(at("east")).homes.assign("shop", "west");
    await site.clientOf(at("west")).tasks.put(pay);
  });

  it("a worker does not start", async () => {
    await assert.rejects(createWorker({ ...at("east"), tasks: [pay] }).start(), {
      code: "wrong_home",
      details: { namespace: "shop", home: "west", installation: "east" },
    });
  });

  it("a call with a key of the home is told the home", async () => {
    const client = site.clientOf({ ...at("east"), apiKey: keyOf("west") });

    await assert.rejects(client.enqueue(pay, 1), {
      code: "unauthenticated",
      message: /installation "west"/,
    });
  });

  it("outbox entries name the home, and wait for a relay to it", async () => {
    const pool = aPool(cleanup, { connectionString: site.east.databaseUrl });
    const outbox = createOutbox(pool);
    await outbox.install();
    const client = site.clientOf(at("west"));
    const tx = await pool.connect();
    await tx.query("begin");
    for (const amount of [1, 2, 3]) await client.enqueue(pay, amount, { tx });
    await tx.query("commit").finally(() => tx.release());
    const count = async (where: string) =>
      (await pool.query(`select from baton_outbox.entry where ${where}`)).rowCount;
    let log = "";
    const warn = (...line: unknown[]) => void (log += JSON.stringify(line));
    const relayUntil = async (name: "east" | "west", isSo: () => Promise<boolean>) => {
      const stop = new AbortController();
      await Promise.all([
        outbox.relay({ ...at(name), logger: { ...logger, warn }, signal: stop.signal }),
        until(isSo).finally(() => stop.abort()),
      ]);
    };

    await until(async () => (await count(`error like '%"west"%' and attempts = 0`)) === 3);
    await relayUntil("east", async () => log.includes("west"));
    await relayUntil("west", async () => (await count("true")) === 0);

    const { jobs } = await client.listJobs({}, { includePayloads: true });
    assert.deepEqual(
      jobs.map(({ input }) => Number(input)).sort((a, b) => a - b),
      [1, 2, 3],
    );
  });
});
