import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { BatonError, createOutbox, createWorker, durable, secret, task } from "@baton/sdk";
import {
  ClientValues,
  entryClaim,
  entryDelete,
  Line,
  loadOutboxDelivery,
} from "@baton/sdk/internal";
import type pg from "pg";

import type { Barrier } from "../../src/outbox/dispatch/barrier.ts";
import { holdCall } from "../../src/outbox/dispatch/hold-call.ts";
import { aPool } from "../a-pool.ts";
import { anEmptyDatabaseConnection } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSharedOutbox, echo } from "./a-shared-outbox.ts";
import { logger } from "./an-outbox.ts";

describe("a server that takes entries", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aSharedOutbox>>;
  const book = task({
    name: "book",
    on: "booked",
    limits: [{ key: "${input}", ordered: true }],
    run: (account: string) => account,
  });
  before(async () => {
    site = await aSharedOutbox(cleanup);
    const worker = createWorker({ ...site.reach, tasks: [book] });
    cleanup.after(() => worker.stop());
    await worker.start();
  });
  /** As if Baton had refused the entries of this transaction. */
  const REFUSE = `update baton_outbox.entry set attempts = 1, error_code = 'resource_exhausted', due_at = now() + interval '1 hour'
    where created_at >= now()`;
  const isSo = async (query: string) => (await site.pool.query(query)).rowCount === 1;

  it("refuses a call behind a refused entry until that is discarded, and no call beside it", async () => {
    const slow = await site.inTransaction(async (tx) => {
      const written = await site.client.enqueue(book, "slow", { tx });
      await tx.query(REFUSE.replace("resource_exhausted", "internal"));
      return written;
    });
    const patient = site.client.enqueue(book, "slow");
    const { outboxId: entryId } = await site.inTransaction(async (tx) => {
      const written = await site.client.emit("booked", "held", { tx });
      await tx.query(REFUSE);
      return written;
    });

    const early = { code: "order_required", message: new RegExp(`outbox discard ${entryId}`) };
    await Promise.all([
      ...["a", "b", "c"].map((account) => site.client.enqueue(book, account)),
      assert.rejects(site.client.enqueue(book, "held"), early),
      ...["a", "b", "c"].map((account) => site.client.emit("booked", account)),
      assert.rejects(site.client.emit("booked", "held"), early),
    ]);

    assert.equal(await site.outbox.discard([entryId, slow.id]), 2);
    assert.equal(await (await patient).result(), "slow");
    assert.equal(await (await site.client.enqueue(book, "held")).result(), "held");
    await assert.rejects(site.client.getJob(slow.id), { code: "job_not_found" });
  });

  it("gives a secret to a built-in task, as a direct call does without access control", async () => {
    await site.client.secrets.set("key", "tangerine-value", { tasks: ["echo"] });

    const job = await site.inTransaction((tx) => site.client.enqueue(echo, secret("key"), { tx }));

    assert.match(await job.result(), /secret\.key/);
  });

  it("does not count a delivered entry as discarded", async () => {
    const job = await site.inTransaction(async (tx) => {
      const written = await site.client.enqueue(book, "lost answer", { tx });
      await tx.query(
        "create table sent as select * from baton_outbox.entry where created_at >= now()",
      );
      return written;
    });
    await job.result();
    const columns = "id, namespace, kind, name, input, options, request_id";
    await site.pool.query(
      `insert into baton_outbox.entry (${columns}) select ${columns} from sent; ${REFUSE}`,
    );

    assert.equal(await site.outbox.discard([job.id]), 0);
    assert.equal(await isSo("select from baton_outbox.entry join sent using (id)"), false);
  });

  it("lets other tasks of an ordered queue pass the jobs of an unknown task", async () => {
    await site.client.limits.set({ name: "line", queue: "line", ordered: true });
    await site.pool
      .query(`select baton_outbox.enqueue('job', name, '"x"'::json, '{"queue": "line"}')
      from unnest('{ecoh,ecoh,echo}'::text[]) as name`);

    await site.client.enqueue("echo", "y", { queue: "line" });

    const codes = async () => (await site.outbox.list()).map(({ error }) => error?.code).join();
    await until(async () => (await codes()) === "task_not_found,waiting");
  });

  it("answers a signal to a refused start with outbox_pending", async () => {
    const { runs } = site.client;
    const { id } = await site.inTransaction((tx) => runs.start("undeployed", null, { tx }));

    await assert.rejects(runs.signal(id, { name: "go" }), { code: "outbox_pending" });
  });

  it("holds only so many calls, and fewer large ones", async () => {
    const scope = {
      namespace: "default",
      namespaceId: 1,
      caller: { name: "a", permissions: new Set<never>() },
    };
    const countHeld = async (payload: string) => {
      const taken = Promise.withResolvers<undefined>();
      const calls = [];
      const line = { isFull: false };
      const pass: Barrier["pass"] = (_scope, _intents, waitsFor) => {
        line.isFull = !waitsFor({ id: "e" });
        return line.isFull ? Promise.resolve({ id: "e" }) : taken.promise;
      };
      while (!line.isFull && calls.length < 100_000)
        calls.push(holdCall({ pass }, scope, [], [{ payload }]));
      taken.resolve(undefined);
      await assert.rejects(Promise.all(calls), { code: "unavailable" });
      await Promise.allSettled(calls);
      return calls.length;
    };

    assert.ok(10 * (await countHeld("x".repeat(1_000_000))) < (await countHeld("")));
  });

  it("gives up a loose key only after a real refusal", async () => {
    const pool = aPool(cleanup, await anEmptyDatabaseConnection(cleanup));
    await createOutbox(pool).install();
    const deliverDue = await loadOutboxDelivery();
    const unused = () => assert.fail();
    const keys = { holds: ["~s"], awaits: ["~s"], isOrdered: false };
    for (const [error, expected] of [
      [new BatonError("internal", ""), ["1"]],
      [new BatonError("resource_exhausted", "", { perSecond: 1 }), ["1"]],
      [new BatonError("resource_exhausted", "", { quota: "1 job", isRate: true }), ["1"]],
      [new BatonError("resource_exhausted", "", { quota: "1 job" }), ["1", "2"]],
    ] as const) {
      await pool.query(
        "delete from baton_outbox.entry; select baton_outbox.emit('e', n) from generate_series(1, 2) as n",
      );
      const sent: string[] = [];
      await deliverDue({
        pool,
        logger,
        values: new ClientValues({ limits: unused, childInput: unused, store: unused }, undefined),
        line: new Line({
          pool,
          namespace: "default",
          keysOf: async (entries) => ({ entries: entries.map(() => keys), version: "" }),
        }),
        claim: () => entryClaim(pool, "default", 30_000),
        send: async (_, { input }) => {
          sent.push(input);
          throw error;
        },
        recover: unused,
        finish: (ids) => entryDelete(pool, ids),
      });

      assert.deepEqual(sent, expected);
    }
  });

  it("cancels an order while the event of another is refused", async () => {
    const cancelOn = [{ event: "cancelled", key: "${payload}", runKey: "${input}" }];
    await site.client.workflows.put({
      name: "ships",
      cancelOn,
      steps: { a: { wait: { signal: "go" } } },
    });
    await site.client.appEvents.subscribe({ event: "placed", workflow: "ships" });
    const { id } = await site.client.runs.start("ships", 2);

    await site.inTransaction(async (tx) => {
      await tx.query(`select baton_outbox.emit('placed', 1); ${REFUSE}`);
      await tx.query(
        "select baton_outbox.emit('cancelled', n, id => n::text) from generate_series(1, 2) as n",
      );
    });

    assert.equal((await site.client.runs.wait(id)).state, "cancelled");
    await until(() =>
      isSo("select from baton_outbox.entry where input = '1' and error_code = 'waiting'"),
    );
  });

  const aCustomersRun = async (customer: string) => {
    const cancelOn = [{ event: "left", key: "${payload}", runKey: "${input}" }];
    const steps = { a: { wait: { signal: "go" } } };
    await site.client.workflows.put({ name: "serves", cancelOn, steps });
    return site.client.runs.start("serves", customer);
  };

  it("signals a run while the start of another with its key for events is refused", async () => {
    const { runs } = site.client;
    const { id } = await aCustomersRun("ann");
    await site.inTransaction(async (tx) => {
      await runs.start("serves", "ann", { tx });
      await tx.query(REFUSE);
    });

    await runs.signal(id, { name: "go" });

    assert.equal((await runs.wait(id)).state, "succeeded");
  });

  it("lets an event end the run for which a limit refuses a start with the same key", async () => {
    const { runs } = site.client;
    await aCustomersRun("other");
    const start = (tx: pg.PoolClient) =>
      runs.start("serves", "cy", { tx, limit: { key: "cy", count: 1 }, whenFull: "refuse" });
    const [first, second] = await site.inTransaction(async (tx) => {
      const both = [await start(tx), await start(tx)] as const;
      await site.client.emit("left", "cy", { tx });
      return both;
    });

    // Either start can get the limit.
    for (const { id } of [first, second]) assert.equal((await runs.wait(id)).state, "cancelled");
  });

  for (const way of ["start", "message", "event"])
    it(`gives the run of a refused ${way} the events that have passed it, and no earlier one`, async (t) => {
      const { client, pool } = site;
      const name = `hears-${way}`;
      const hears = durable({
        name,
        on: `${name}.opened`,
        signalOn: { event: name, key: "${tags.key}", runKey: "${input}", signal: "told" },
        run: async (_: string, ctx) => [
          await ctx.waitFor("told"),
          await ctx.waitFor("told"),
          await ctx.waitFor("told"),
        ],
      });
      const worker = createWorker({ ...site.reach, workflows: [hears] });
      t.after(() => worker.stop());
      await worker.start();
      const first = await client.runs.start(hears, name);
      const tags = [`key:${name}`];
      const isStart = `name like '${name}%' or input = '"${name}"'`;
      await site.inTransaction(async (tx) => {
        await client.emit(name, 1, { tx, tags });
        if (way === "start") await client.runs.start(hears, name, { tx });
        else if (way === "event") await client.emit(`${name}.opened`, name, { tx });
        else
          await client.runs.send(
            { workflow: name, key: "k", start: { input: name } },
            { name: "other" },
            { tx },
          );
        await tx.query(`${REFUSE} and (${isStart})`);
        await tx.query("select baton_outbox.emit($1, 2, tags => $2)", [name, tags]);
      });
      await client.emit(name, 3, { tags });
      assert.deepEqual(await first.result(), [1, 2, 3]);

      await pool.query(
        `update baton_outbox.entry set due_at = now(), error_code = null where ${isStart}`,
      );
      await client.emit(name, 4, { tags, id: "last" });

      const [last] = (await client.appEvents.get(name, "last")).deliveries;
      assert.deepEqual((await client.runs.wait(last?.runId ?? "")).output, [2, 3, 4]);
    });

  it("cancels a run whose signal and event are refused", async () => {
    const { runs } = site.client;
    const { id } = await aCustomersRun("bob");
    await site.inTransaction(async (tx) => {
      await runs.signal(id, { name: "go" }, { tx });
      await site.client.emit("left", "bob", { tx });
      await tx.query(REFUSE);
    });

    await runs.cancel(id);

    assert.equal((await runs.wait(id)).state, "cancelled");
  });

  it("keeps a message until a later entry or call has started its run", async () => {
    const { runs } = site.client;
    const toKey = (key: string) => ({ workflow: "waits", key });
    const started = await site.inTransaction(async (tx) => {
      for (const key of ["entry", "call"]) await runs.send(toKey(key), { name: "go" }, { tx });
      return runs.start("waits", null, { tx, uniqueKey: "entry" });
    });

    const { runId } = await runs.send(
      { ...toKey("call"), start: { input: null } },
      { name: "other" },
    );

    for (const id of [started.id, runId]) assert.equal((await runs.wait(id)).state, "succeeded");
  });

  it("lets a call pass the entries of its caller's open transaction", async () => {
    await site.inTransaction(async (tx) => {
      await site.client.enqueue(book, "open", { tx });

      assert.equal(await (await site.client.enqueue(book, "open")).result(), "open");
    });
  });

  it("takes the ordered jobs of different keys in shared commits", async () => {
    await site.pool
      .query(`select baton_outbox.enqueue('job', 'book', to_json('k' || n), '{"queue": "idle", "delay": "1h", "tags": ["shared"]}')
      from generate_series(1, 60) as n`);

    await until(() =>
      isSo("select from baton.job where 'shared' = any(tags) having count(*) = 60"),
    );
    assert.ok(
      await isSo(
        "select from baton.job where 'shared' = any(tags) having count(distinct xmin::text) <= 6",
      ),
    );
  });

  for (const bad of [0, 7])
    it(`takes the events of one subscriber in order, ${bad ? "beside an invalid one" : "in shared commits"}`, async () => {
      const event = `logged-${bad}`;
      await site.client.appEvents.subscribe({ event, task: "echo", queue: "idle" });

      await site.pool.query(
        "select baton_outbox.emit($1, n, id => case n when $2::int then '..' end, tags => array[$1]) from generate_series(1, 30) as n",
        [event, bad],
      );

      const numbers = Array.from({ length: 30 }, (_, n) => n + 1).filter((n) => n !== bad);
      const jobs = `select from baton.job where '${event}' = any(tags) having`;
      await until(() => isSo(`${jobs} count(*) >= ${numbers.length}`));
      assert.ok(
        await isSo(
          `${jobs} string_agg(input::text, ',' order by queue_position) = '${numbers.join()}'`,
        ),
      );
      assert.ok(bad > 0 || (await isSo(`${jobs} count(distinct xmin::text) <= 3`)));
    });

  it("has producers stop notifying while it is busy, and only then", async () => {
    await site.pool.query(`
      create table mutes (until timestamptz);
      create rule note as on update to baton_outbox.watch where new.until < now() do also insert into mutes values (new.until);
      select baton_outbox.enqueue('job', 'echo', 1, '{"delay": "1h"}') from generate_series(1, 50)`);

    await until(() => isSo("select from mutes limit 1"));
    await until(() => isSo("select from baton_outbox.watch where until > now()"));
  });

  it("postpones the upgrade of a working outbox while a transaction is in its way", async () => {
    const isCurrent = () => isSo("select where to_regclass('baton_outbox.entry_line') is not null");
    await site.pool.query("drop index baton_outbox.entry_line");

    await site.inTransaction(async (tx) => {
      await site.client.enqueue(book, "a", { tx });
      await site.outbox.install();
      assert.equal(await isCurrent(), false);
    });

    await until(() => site.outbox.install().then(isCurrent));
  });
});
