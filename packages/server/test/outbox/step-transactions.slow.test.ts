import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { before, describe, it, type TestContext } from "node:test";

import { createClient, createWorker, durable, type WorkflowContext } from "@baton/sdk";
import pg from "pg";

import { aPool } from "../a-pool.ts";
import { runCli } from "../cli.ts";
import { databaseUrl } from "../database.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { anOutbox, logger } from "./an-outbox.ts";
import { drizzleOver, lacksLibraries, LIBRARIES } from "./libraries.ts";

type Work = (tx: pg.PoolClient) => Promise<unknown>;

const retry = { baseMs: 1 };
const NOT_COMMITTED = /did not commit/;
/** A row whose mark begins with `fail` or `kill` ends its transaction at the commit. */
const LEDGER = `create table ledger (mark text);
  create function at_commit() returns trigger language plpgsql as $$ begin
    if new.mark like 'fail%' then raise 'refused at the commit'; end if;
    if new.mark like 'kill%' then perform pg_terminate_backend(pg_backend_pid()), pg_sleep(60); end if;
    return null;
  end $$;
  create constraint trigger at_commit after insert on ledger initially deferred
    for each row execute function at_commit()`;

describe("ctx.transaction", { skip: lacksLibraries() }, () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof anOutbox>>;
  let prisma: pg.Pool;
  before(async () => {
    site = await anOutbox(cleanup, { BATON_CLUSTER_WORKER_LEASE_MS: "3000" });
    await site.pool.query(LEDGER);
    const library = await LIBRARIES["Prisma"]?.(site.pool, site.connection);
    assert.ok(library);
    prisma = library.db;
    cleanup.after(async () => void (await library.close?.()));
  });
  const insert = (mark: string): string => `insert into ledger values ('${mark}')`;
  const takeLedger = async (): Promise<string[]> =>
    (await site.pool.query("delete from ledger returning mark")).rows.map(({ mark }) => mark);
  const start = async (t: TestContext, run: (ctx: WorkflowContext) => Promise<unknown>) => {
    const own = durable({ name: `own-${randomUUID()}`, run: (_: null, ctx) => run(ctx) });
    const worker = createWorker({ address: site.server.address, logger, workflows: [own] });
    t.after(() => worker.stop());
    await worker.start();
    return site.client.runs.start(own, null);
  };
  const resultOf = async (...given: Parameters<typeof start>) => (await start(...given)).result();

  for (const fault of ["fail", "kill"]) {
    it(`runs again when Prisma's commit is lost in silence: ${fault}`, async (t) => {
      const hiding = (work: Work) => Object(prisma).$transaction(work).catch(String);

      const result = await resultOf(t, (ctx) =>
        ctx.transaction(
          "book",
          hiding,
          async (tx, { attempt }) => {
            await Object(tx).$executeRawUnsafe(insert(attempt === 1 ? fault : "kept"));
            return attempt;
          },
          { retry },
        ),
      );

      assert.deepEqual([result, await takeLedger()], [2, ["kept"]]);
    });
  }

  it("writes once when its worker is killed before the commit, and then after it", async (t) => {
    const script = new URL("killed-worker.ts", import.meta.url).pathname;
    const startWorker = (moment: string) => {
      const given = [script, site.server.address, JSON.stringify(site.connection), moment];
      const child = spawn(process.execPath, ["--conditions=source", ...given], {
        stdio: "inherit",
      });
      t.after(() => child.kill("SIGKILL"));
      return child;
    };
    const run = await site.client.runs.start(durable({ name: "pay", run: async () => 0 }), null);

    assert.deepEqual(await once(startWorker("before"), "exit"), [null, "SIGKILL"]);
    assert.deepEqual(await once(startWorker("after"), "exit"), [null, "SIGKILL"]);
    startWorker("never");

    assert.deepEqual([await run.result(), await takeLedger()], ["after", ["after"]]);
  });

  it("fails when its function rolls back, wholly or to a savepoint", async (t) => {
    const sources = [
      (work: Work) => site.inTransaction(work, "rollback"),
      (work: Work) =>
        site.inTransaction(async (tx) => {
          await tx.query("savepoint own");
          await work(tx);
          await tx.query("rollback to own");
        }),
    ];
    for (const source of sources) {
      const result = resultOf(t, (ctx) =>
        ctx.transaction("book", source, (tx) => tx.query(insert("lost")).then(() => 1), { retry }),
      );

      await assert.rejects(result, NOT_COMMITTED);
    }
    assert.deepEqual(await takeLedger(), []);
  });

  it("is unresolved when its code commits by itself", async (t) => {
    const run = await start(t, (ctx) =>
      ctx.transaction(
        "book",
        site.pool,
        (tx) => tx.query(`${insert("early")}; commit`).then(() => 1),
        {
          retry,
          compensate: () => undefined,
        },
      ),
    );

    const { unresolved } = await site.client.runs.wait(run.id);

    assert.deepEqual(
      [await takeLedger(), unresolved.map(({ step }) => step)],
      [["early"], ["book"]],
    );
  });

  it("fails inside an outer transaction, which can still roll back", async (t) => {
    await site.inTransaction(async (outer) => {
      const inside = (work: Work) => work(outer);

      await assert.rejects(
        resultOf(t, (ctx) => ctx.transaction("book", inside, () => 1, { retry })),
        NOT_COMMITTED,
      );
    }, "rollback");
  });

  it("succeeds in its only attempt when the connection is lost after the commit", async (t) => {
    let count = 0;
    const source = (work: Work) =>
      (count += 1) === 2 ? Promise.reject(new Error("lost")) : site.inTransaction(work);

    const result = await resultOf(t, (ctx) =>
      ctx.transaction("book", source, (tx) => tx.query(insert("kept")).then(() => 1), {
        maxAttempts: 1,
      }),
    );

    assert.deepEqual([result, await takeLedger()], [1, ["kept"]]);
  });

  it("commits durably where the database's default is not to", async (t) => {
    const pool = aPool(t, { ...site.connection, options: "-c synchronous_commit=off" });

    const rows = await resultOf(t, (ctx) =>
      ctx.transaction("book", pool, async (tx) => (await tx.query("show synchronous_commit")).rows),
    );

    assert.deepEqual(rows, [{ synchronous_commit: "on" }]);
  });

  it("refuses Drizzle over one connection, where steps would share a transaction", async (t) => {
    const client = new pg.Client(site.connection);
    await client.connect();
    t.after(() => client.end());
    const db = drizzleOver(client);

    const result = resultOf(t, (ctx) =>
      ctx.transaction("book", db, (tx) => Object(tx).execute(insert("lost")), { maxAttempts: 1 }),
    );

    await assert.rejects(result, /needs Drizzle over a pool/);
    assert.deepEqual(await takeLedger(), []);
  });

  it("ends Prisma's transaction at the step's timeout, and not at Prisma's own", async (t) => {
    const hasty = await LIBRARIES["Prisma"]?.(site.pool, site.connection, { timeout: 1 });
    assert.ok(hasty);
    t.after(() => hasty.close?.());

    const result = await resultOf(t, (ctx) =>
      ctx.transaction(
        "book",
        hasty.db,
        async (tx, { attempt }) => {
          await Object(tx).$executeRawUnsafe(insert(`attempt ${attempt}`));
          await Object(tx).$executeRawUnsafe("select pg_sleep(0.05)");
          return attempt === 1 ? new Promise(() => undefined) : attempt;
        },
        { retry, timeout: "3s" },
      ),
    );

    assert.deepEqual([result, await takeLedger()], [2, ["attempt 2"]]);
  });

  it("has its old results pruned, except those of runs that Baton has in any namespace", async (t) => {
    const address = site.server.address;
    const live = await site.client.runs.start("waits", null);
    const other = createClient({ address, namespace: "other" });
    t.after(() => other.close());
    const ended = await other.runs.start({
      definition: { name: "ends", steps: { a: { pass: 1 } } },
    });
    await ended.result();
    const kept = [live.id, ended.id, "young"].map((id) => `${id}:1:0:a`).sort();
    await site.pool.query("truncate baton_outbox.step_result");
    await site.pool.query(
      `insert into baton_outbox.step_result (key, created_at)
       select key, now() - case when key like 'young%' then interval '29 days' else '31 days' end
         from unnest($1::text[] || array(select gen_random_uuid() || ':1:0:a' from generate_series(1, 1200))) as key`,
      [[...kept, "test:1:0:a"]],
    );
    const url = databaseUrl(site.connection);

    const { stdout } = await runCli(t, [
      ...["outbox", "prune", "--database-url", url, "--address", address],
    ]);

    const { rows } = await site.pool.query("select key from baton_outbox.step_result");
    assert.deepEqual([stdout, rows.map(({ key }) => String(key)).sort()], ["Pruned: 1201\n", kept]);
  });

  it("has nothing pruned by a key that cannot see all runs", async (t) => {
    const admin = "an-administrator's-key-that-is-long-enough";
    const guarded = await anOutbox(testCleanup(t), { BATON_ACCESS: "on", BATON_ADMIN_KEY: admin });
    const grant = { name: "narrow", roles: ["admin"], namespaces: ["default"] };
    const { key: apiKey } = await guarded.client.keys.create(grant);

    await assert.rejects(guarded.outbox.prune({ address: guarded.server.address, apiKey }), {
      code: "permission_denied",
    });
  });
});
