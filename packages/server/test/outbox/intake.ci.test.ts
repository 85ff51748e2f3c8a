import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createWorker, task } from "@baton/sdk";

import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSharedOutbox } from "./a-shared-outbox.ts";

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

  it("refuses a call behind a refused entry of its key, and takes the calls beside it", async () => {
    const { outboxId: entryId } = await site.inTransaction(async (tx) => {
      const written = await site.client.emit("booked", "held", { tx });
      await tx.query(REFUSE);
      return written;
    });

    const early = { code: "order_required", message: new RegExp(entryId) };
    await Promise.all([
      ...["a", "b", "c"].map((account) => site.client.enqueue(book, account)),
      assert.rejects(site.client.enqueue(book, "held"), early),
      ...["a", "b", "c"].map((account) => site.client.emit("booked", account)),
      assert.rejects(site.client.emit("booked", "held"), early),
    ]);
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
