/** Whatever the network does to a call, the caller is told of exactly the jobs and runs that exist. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { createClient, task, type Client } from "@baton/sdk";
import * as fc from "fast-check";

import { aLossyProxy, FAULTS, type Fault } from "../a-lossy-proxy.ts";
import { aServer, type TestServer } from "../cli.ts";
import { onServer } from "../run-postgres.ts";
import { suiteCleanup } from "../suite.ts";

const ADMIN_KEY = "a-key-of-the-administrator-that-is-long-enough";
const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

type Handles = { id: string } | readonly { id: string }[];

/** Each way into the database. All inputs are the mark. */
const CALLS: Record<string, (client: Client, mark: string) => Promise<Handles>> = {
  "a job": (c, mark) => c.enqueue("plain", mark),
  "a job with options": (c, mark) => c.enqueue("plain", mark, { delayMs: 60_000 }),
  "a job with a limit": (c, mark) => c.enqueue("limited", mark),
  "a unique job": (c, mark) => c.enqueue("plain", mark, { uniqueKey: mark, onConflict: "reject" }),
  "a job with a key": (c, mark) => c.enqueue("plain", mark, { idempotencyKey: mark }),
  "a debounced job": (c, mark) =>
    c.enqueue("plain", mark, { debounce: { key: "one", delay: "1h" } }),
  "a bulk": (c, mark) => c.enqueueMany("plain", Array(120).fill(mark)),
  "a bulk with one key": (c, mark) =>
    c.enqueueMany("plain", [mark, mark], (_, n) => (n === 0 ? { idempotencyKey: mark } : {})),
  "a run": (c, mark) => c.runs.start("waits", mark),
  "a run that ends at once": (c, mark) => c.runs.start("ends", mark),
  "a run with a limit": (c, mark) =>
    c.runs.start("waits", mark, { limit: { key: mark, count: 1 } }),
  "a run with a key": (c, mark) => c.runs.start("waits", mark, { idempotencyKey: mark }),
  "a debounced run": (c, mark) =>
    c.runs.start("waits", mark, { debounce: { key: "one", delay: "1h" } }),
  "a bulk of runs": (c, mark) => c.runs.startMany("waits", [mark, mark, mark]),
};

describe("a client on a lossy network", () => {
  const cleanup = suiteCleanup();
  let server: TestServer;
  let proxy: Awaited<ReturnType<typeof aLossyProxy>>;
  let client: Client;
  const aClient = (apiKey: string, address = proxy.address) => {
    const made = createClient({ address, apiKey, logger });
    cleanup.after(() => made.close());
    return made;
  };
  const query = async (text: string, values: unknown[] = []) => {
    let rows: { id: string }[] = [];
    await onServer(
      { connectionString: server.databaseUrl },
      async (db) => ({ rows } = await db.query(text, values)),
    );
    return rows;
  };
  const storedIds = async (mark: string) => {
    await proxy.settle();
    const tables = ["job", "job_finished", "run", "run_finished"];
    const text = tables
      .map((table) => `select id from baton.${table} where input = $1`)
      .join(" union all ");
    return idsOf(await query(text, [JSON.stringify(mark)]));
  };
  before(async () => {
    server = await aServer(cleanup, { BATON_ACCESS: "on", BATON_ADMIN_KEY: ADMIN_KEY });
    proxy = await aLossyProxy(cleanup, server.address);
    client = aClient(ADMIN_KEY);
    await client.tasks.put(task({ name: "plain", run: quiet }));
    await client.tasks.put(task({ name: "limited", limits: [{ count: 1 }], run: quiet }));
    await client.workflows.put({ name: "waits", steps: { a: { wait: { forMs: 3_600_000 } } } });
    await client.workflows.put({ name: "ends", steps: { a: { pass: 1 } } });
  });

  for (const [name, call] of Object.entries(CALLS)) {
    it(`creates ${name} exactly once`, async (t) => {
      t.mock.method(Math, "random", () => 0);
      const plans = fc.array(fc.constantFrom(...FAULTS, "none"), { minLength: 2, maxLength: 5 });
      await fc.assert(
        fc.property(plans, async (faults) => {
          const mark = randomUUID();
          proxy.faults.push(...faults);

          const told = await call(client, mark);

          assert.deepEqual(await storedIds(mark), idsOf(told));
        }),
        { examples: FAULTS.map((fault): [Fault[]] => [[fault]]), numRuns: 10, endOnFailure: true },
      );
    });
  }

  it("gives each of many concurrent calls its own job", async () => {
    const mark = randomUUID();
    for (let n = 0; n < 10; n += 1) proxy.faults.push("lose_answer", "race", "none", "double");

    const told = await Promise.all(
      Array.from({ length: 40 }, (_, n) =>
        client.enqueue("plain", mark, n % 3 === 0 ? { uniqueKey: `${mark} ${n}` } : {}),
      ),
    );

    assert.deepEqual(await storedIds(mark), idsOf(told));
  });

  it("submits each batch of a stream once", async () => {
    const mark = randomUUID();
    proxy.faults.push(...FAULTS.flatMap((fault) => [fault, "none" as const]));

    const { acceptedCount } = await client.submitStream(
      Array.from({ length: 20 }, () => ({ task: "plain", input: mark })),
      { batchJobs: 2 },
    );

    assert.deepEqual([acceptedCount, (await storedIds(mark)).length], [20, 20]);
  });

  it("still learns that a job was a duplicate", async () => {
    const first = await client.enqueue("plain", 1, { uniqueKey: "held" });
    proxy.faults.push("lose_answer");

    const second = await client.enqueue("plain", 2, { uniqueKey: "held" });

    assert.deepEqual([second.id, second.isDuplicate], [first.id, true]);
  });

  it("recovers with a key that may only submit one task", async () => {
    const { key } = await client.keys.create({ name: "k", roles: ["submitter"], tasks: ["plain"] });
    const mark = randomUUID();
    proxy.faults.push("lose_answer");

    const told = await aClient(key).enqueue("plain", mark);

    assert.deepEqual(await storedIds(mark), [told.id]);
  });
});

function idsOf(handles: Handles) {
  return [handles]
    .flat()
    .map(({ id }) => id)
    .sort();
}
