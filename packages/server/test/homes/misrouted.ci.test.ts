import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { before, describe, it } from "node:test";

import { createOutbox, createWorker, task } from "@baton/sdk";

import { freePort } from "../../src/local-cluster/free-ports.ts";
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

  it("a key is not created if it could use no namespace", async () => {
    const { keys } = site.clientOf({ ...at("east"), namespace: "default" });
    const key = { name: "worker", roles: ["worker"] };

    await assert.rejects(keys.create({ ...key, namespaces: ["shop"] }), {
      code: "wrong_home",
      message: /--namespace west/,
    });
    await keys.create({ ...key, namespaces: ["shop", "default"] });
  });

  it("the homes can be read for a new proxy, and a call without a namespace is about this installation", async () => {
    assert.notDeepEqual(await site.clientOf(at("east")).homes.list(), []);
    assert.deepEqual(await site.clientOf({ ...at("west"), namespace: "default" }).keys.list(), []);
  });

  it("a client with a URL reaches its home once the proxy is updated", async () => {
    // Like a reloaded proxy, it routes only new connections differently.
    let target = site.east.httpPort;
    const proxy = createServer((socket) =>
      pipeline(socket, connect(target, "127.0.0.1"), socket, () => undefined),
    );
    const port = await freePort();
    await once(proxy.listen(port, "127.0.0.1"), "listening");
    cleanup.after(() => void proxy.close());
    const late = { ...at("west"), namespace: "late" };
    const client = site.clientOf({ ...late, address: `http://127.0.0.1:${port}` });
    await assert.rejects(client.enqueue(pay, 1), { code: "unauthenticated" });

    await site.clientOf(late).tasks.put(pay);
    target = site.west.httpPort;

    await until(() => client.enqueue(pay, 1).then(Boolean, () => false));
    assert.equal((await client.listJobs({})).jobs.length, 1);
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
