/** Whatever happens to transactions, relays and the network, the jobs and runs are exactly the committed good entries. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { it } from "node:test";

import { createOutbox, type OutboxPool } from "@baton/sdk";
import * as fc from "fast-check";
import type pg from "pg";

import { aLossyProxy, FAULTS } from "../a-lossy-proxy.ts";
import { SEED } from "../seed.ts";
import { testCleanup } from "../suite.ts";
import { anOutbox, logger } from "./an-outbox.ts";

const GOOD = ["job", "sql job", "idempotent job", "unique job", "run", "idempotent run"] as const;
const BAD = ["bad input", "bad option", "bad run"] as const;
type Kind = (typeof GOOD)[number] | (typeof BAD)[number];

const write = fc.record({ kind: fc.constantFrom(...GOOD, ...BAD), isUndone: fc.boolean() });
/** A relay dies before or after one of its statements. */
const crash = fc.record({ statement: fc.integer({ min: 1, max: 4 }), isAfter: fc.boolean() });
const round = fc.record({
  transactions: fc.array(
    fc.record({
      writes: fc.array(write, { maxLength: 5 }),
      end: fc.constantFrom("commit", "commit", "rollback"),
    }),
    { minLength: 1, maxLength: 3 },
  ),
  relays: fc.array(crash, { minLength: 1, maxLength: 2 }),
  faults: fc.array(fc.constantFrom(...FAULTS, "none"), { maxLength: 4 }),
  isMuchLater: fc.boolean(),
});

it("creates exactly the committed good entries, once each", async (t) => {
  const cleanup = testCleanup(t);
  const site = await anOutbox(cleanup);
  const { client, pool, baton, outbox } = site;
  const proxy = await aLossyProxy(cleanup, site.server.address);
  const viaSql = (tx: pg.PoolClient, ...values: string[]) =>
    tx.query("select baton_outbox.enqueue($1, $2, $3, $4)", values);
  const writers: Record<Kind, (tx: pg.PoolClient, mark: string) => Promise<unknown>> = {
    job: (tx, mark) => client.enqueue("plain", mark, { tx }),
    "sql job": (tx, mark) => viaSql(tx, "job", "plain", `"${mark}"`, '{"delay":"1h"}'),
    "idempotent job": (tx, mark) =>
      client.enqueue("plain", mark, { tx, idempotencyKey: mark, delay: "1h" }),
    "unique job": (tx, mark) =>
      client.enqueue("plain", mark, { tx, uniqueKey: mark, onConflict: "reject" }),
    run: (tx, mark) => client.runs.start("waits", mark, { tx }),
    "idempotent run": (tx, mark) => client.runs.start("waits", mark, { tx, idempotencyKey: mark }),
    "bad input": (tx, mark) => client.enqueue("strict", mark, { tx }),
    "bad option": (tx, mark) => viaSql(tx, "job", "plain", `"${mark}"`, '{"prioirty":1}'),
    "bad run": (tx, mark) => viaSql(tx, "run", "waits", `"${mark}"`, '{"tags":"a"}'),
  };
  const relayUntilCrash = (statement: number, isAfter: boolean, faults: typeof proxy.faults) => {
    const death = new AbortController();
    let count = 0;
    const dying: OutboxPool = {
      query: async (text, values) => {
        count += 1;
        if (count === 1) proxy.faults.push(...faults);
        if (count < statement) return pool.query(text, values);
        death.abort();
        if (isAfter) await pool.query(text, values);
        throw new Error("died");
      },
    };
    return createOutbox(dying).relay({
      address: proxy.address,
      signal: death.signal,
      pollIntervalMs: 1,
      logger,
    });
  };

  await fc.assert(
    fc.property(fc.array(round, { minLength: 1, maxLength: 3 }), async (rounds) => {
      const history = randomUUID();
      const good: string[] = [];
      let badCount = 0;
      for (const { transactions, relays, faults, isMuchLater } of rounds) {
        for (const { writes, end } of transactions) {
          await site.inTransaction(async (tx) => {
            for (const { kind, isUndone } of writes) {
              const mark = `${history} ${randomUUID()}`;
              await tx.query("savepoint a");
              await writers[kind](tx, mark);
              if (isUndone) await tx.query("rollback to a");
              if (isUndone || end === "rollback") continue;
              if (kind.startsWith("bad")) badCount += 1;
              else good.push(JSON.stringify(mark));
            }
          }, end);
        }
        await Promise.all([
          ...relays.map(({ statement, isAfter }, n) =>
            relayUntilCrash(statement, isAfter, n === 0 ? faults : []),
          ),
          // Leases end early, so that two relays can hold one entry.
          site.makeDue(),
        ]);
        await proxy.settle();
        proxy.faults.length = 0;
        await site.makeDue();
        if (!isMuchLater) continue;
        await client.cancelMany({ task: "plain" });
        for (const table of ["receipt", "idempotency"]) {
          await baton.query(
            `delete from baton.${table} where expires_at < now() + interval '5 years'`,
          );
        }
      }
      await Promise.all([site.relayUntil(), site.relayUntil()]);

      assert.deepEqual(await site.inputs(history), good.sort());
      assert.equal(await outbox.discard("all"), badCount);
    }),
    { seed: SEED, numRuns: 10, endOnFailure: true },
  );
});
