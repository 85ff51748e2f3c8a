/** With servers that are killed, claims that end early and a relay beside them, each committed entry has one effect, and no other has any. */
import assert from "node:assert/strict";
import { it } from "node:test";

import * as fc from "fast-check";
import type pg from "pg";

import { startCli } from "../cli.ts";
import { SEED, sized } from "../seed.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSharedOutbox, echo } from "./a-shared-outbox.ts";

const KINDS = ["job", "idempotent job", "unique job", "run", "unique run", "message"] as const;
const transaction = fc.record({
  writes: fc.array(
    fc.record({ kind: fc.constantFrom(...KINDS), isUndone: fc.constantFrom(false, false, true) }),
  ),
  end: fc.constantFrom("commit", "commit", "rollback"),
});
const round = fc.array(transaction, { minLength: 20, maxLength: 30 });

const EFFECTS = ["job", "job_finished", "run", "run_finished"]
  .map((table) => `select id, input from baton.${table}`)
  .join(" union all ");

it("replaces each committed entry by its effect, atomically and once", async (t) => {
  const cleanup = testCleanup(t);
  const { client, pool, outbox, reach, url, inTransaction } = await aSharedOutbox(cleanup);
  const writers = {
    job: (tx, mark) => client.enqueue(echo, mark, { tx }),
    "idempotent job": (tx, mark) => client.enqueue(echo, mark, { tx, idempotencyKey: mark }),
    "unique job": (tx, mark) =>
      client.enqueue(echo, mark, { tx, uniqueKey: mark, onConflict: "reject" }),
    run: (tx, mark) => client.runs.start("waits", mark, { tx }),
    "unique run": (tx, mark) => client.runs.start("waits", mark, { tx, uniqueKey: mark }),
    // It starts and ends a run, so a second delivery would start another.
    message: (tx, mark) =>
      client.runs.send(
        { workflow: "waits", key: mark, start: { input: mark } },
        { name: "go", payload: mark },
        { tx },
      ),
  } satisfies Record<string, (tx: pg.PoolClient, mark: string) => unknown>;
  const inputs: string[] = [];
  const ids: string[] = [];
  let count = 0;
  /** In one snapshot, each committed input is either an entry or an effect. */
  const check = async (): Promise<void> => {
    const { rows } = await pool.query<{ input: string }>(
      `${EFFECTS} union all select id, input from baton_outbox.entry`,
    );
    assert.deepEqual(rows.map(({ input }) => input).sort(), inputs.toSorted());
  };
  const stop = new AbortController();
  const relay = outbox.relay({ ...reach, pollIntervalMs: 20, signal: stop.signal });
  cleanup.after(() => {
    stop.abort();
    return relay;
  });

  for (const transactions of await fc.sample(round, {
    seed: SEED,
    numRuns: sized({ usual: 2, full: 8 }),
  })) {
    const env = { DATABASE_URL: url, BATON_HTTP_PORT: "0", BATON_GRPC_PORT: "0" };
    const victim = startCli(cleanup, ["server"], { env });
    await victim.line(/\bready\b/i);
    for (const { writes, end } of transactions) {
      await pool.query(`
        update baton_outbox.entry set due_at = now()
         where id in (select id from baton_outbox.entry where due_at > now() for update skip locked)`);
      await inTransaction(async (tx) => {
        for (const { kind, isUndone } of writes) {
          const mark = `mark-${(count += 1)}`;
          await tx.query("savepoint a");
          const { outboxId } = await writers[kind](tx, mark);
          if (isUndone) await tx.query("rollback to a");
          if (isUndone || end === "rollback") continue;
          inputs.push(JSON.stringify(mark));
          if (kind !== "message") ids.push(outboxId);
        }
      }, end);
      await check();
    }
    victim.child.kill("SIGKILL");
    await until(async () => {
      await check();
      return (await outbox.list({ state: "pending" })).length === 0;
    });
  }

  assert.deepEqual(await outbox.list(), []);
  const { rows } = await pool.query<{ id: string }>(EFFECTS);
  assert.equal(rows.length, inputs.length);
  assert.deepEqual(new Set(ids).difference(new Set(rows.map(({ id }) => id))), new Set());
});
