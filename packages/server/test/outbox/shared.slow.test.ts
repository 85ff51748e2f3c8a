import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { before, describe, it } from "node:test";

import { aesCodec, createClient, OUTBOX_SQL } from "@baton/sdk";

import { aPool } from "../a-pool.ts";
import { aServer, runCli } from "../cli.ts";
import { aDebianPostgres, lacksDebianPostgres } from "../debian-postgres.ts";
import { suiteCleanup, testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSharedOutbox, echo } from "./a-shared-outbox.ts";

describe("an outbox in the server's database", () => {
  const cleanup = suiteCleanup();
  let site: Awaited<ReturnType<typeof aSharedOutbox>>;
  before(async () => {
    site = await aSharedOutbox(cleanup);
  });

  it("gives a job the id and the result of its handle", async () => {
    const handle = await site.inTransaction((tx) => site.client.enqueue(echo, "a", { tx }));

    assert.equal((await site.client.getJob(handle.id)).id, handle.id);
    assert.equal((await handle.result()).toUpperCase(), "A");
    assert.deepEqual(handle, { outboxId: handle.id });
  });

  it("starts and signals a run in one transaction", async () => {
    const { runs } = site.client;
    const run = await site.inTransaction(async (tx) => {
      const started = await runs.start("waits", null, { tx });
      await runs.signal(started.id, { name: "go" }, { tx });
      return started;
    });

    await run.result();
    assert.equal((await runs.get(run.id)).id, run.id);
  });

  it("leads the id of a duplicate to the existing job", async () => {
    const first = await site.client.enqueue(echo, "b", { idempotencyKey: "b" });
    const second = await site.inTransaction((tx) =>
      site.client.enqueue(echo, "b", { tx, idempotencyKey: "b" }),
    );

    assert.equal(await second.result(), "b");
    assert.equal((await site.client.getJob(second.id)).id, first.id);
  });

  it("takes large and encrypted values of another namespace", async (t) => {
    const codec = aesCodec(`one:${randomBytes(32).toString("base64")}`);
    const client = createClient({ ...site.reach, namespace: "other", codec });
    t.after(() => client.close());
    await client.tasks.put(echo);
    const inputs = ["small", randomBytes(1_500_000).toString("hex")];
    const handles = await site.inTransaction((tx) => client.enqueueMany(echo, inputs, { tx }));
    await until(async () => (await site.outbox.list({ state: "pending" })).length === 0);

    for (const [index, { id }] of handles.entries()) {
      assert.ok((await client.getJob(id)).input === inputs[index]);
      await assert.rejects(site.client.getJob(id), { code: "job_not_found" });
    }
  });

  it("ends the wait for a result inside its transaction, and after the rollback", async () => {
    const handle = await site.inTransaction(async (tx) => {
      const written = await site.client.enqueue(echo, "c", { tx });
      await assert.rejects(written.result(), { code: "outbox_pending", message: /not committed/ });
      return written;
    }, "rollback");

    await assert.rejects(handle.result(), { code: "job_not_found", message: /rolled back/ });
  });

  it("reports a refused entry to its handle and to doctor", async (t) => {
    const handle = await site.inTransaction((tx) => site.client.enqueue("strict", "d", { tx }));

    await assert.rejects(handle.result(), { code: "outbox_set_aside", message: /invalid_input/ });
    const { findings } = await site.client.diagnose();
    assert.ok(
      findings.find(({ check }) => check === "risk: outbox_set_aside")?.message.includes(handle.id),
    );
    const { stdout } = await runCli(t, ["doctor", "--address", site.reach.address]);
    assert.match(stdout, /\(risk: outbox_set_aside\): .*Outbox entries/);
  });

  it("gives a new id to an entry whose own is used, old or in the future", async () => {
    const used = await site.inTransaction((tx) => site.client.enqueue(echo, "first", { tx }));
    await used.result();
    const odd = ["00000001", "0fffffff"].map((time) => time + used.id.slice(8));
    await site.pool.query(
      `insert into baton_outbox.entry (id, namespace, kind, name, input, options)
       select unnest($1::uuid[]), 'default', 'job', 'echo', '"odd"', '{"tags": ["odd"]}'`,
      [[used.id, ...odd]],
    );
    const jobs = async () => (await site.client.listJobs({ tag: "odd" })).jobs;
    await until(async () => (await jobs()).length === 3);

    assert.ok((await jobs()).every(({ id }) => ![used.id, ...odd].includes(id)));
    assert.equal(await used.result(), "first");
    for (const id of odd) assert.equal(await site.client.job(id).result(), "odd");
  });

  it("installs again, and finishes jobs and runs, beside an open transaction", async () => {
    await site.inTransaction(async (open) => {
      await site.client.enqueue(echo, "open", { tx: open });
      await site.outbox.install();
      await site.pool.query(`set local lock_timeout = '5s'; ${OUTBOX_SQL}`);
      const job = await site.inTransaction((tx) => site.client.enqueue(echo, "e", { tx }));
      const run = await site.client.runs.start("waits");
      await site.client.runs.signal(run.id, { name: "go" });

      assert.equal(await job.result(), "e");
      await run.result();
    }, "rollback");
  });
});

it("leaves entries to relays under access control, until a server turns it on for all", async (t) => {
  const cleanup = testCleanup(t);
  const access = { BATON_ACCESS: "on", BATON_ADMIN_KEY: randomBytes(24).toString("hex") };
  const { client, outbox, pool, reach, url, inTransaction } = await aSharedOutbox(cleanup, access);
  const relayed = await inTransaction((tx) => client.enqueue(echo, "a", { tx }));
  await assert.rejects(client.getJob(relayed.id), { code: "outbox_pending", message: /relay/ });
  assert.equal(
    (await pool.query("select from baton_outbox.watch where until > now()")).rowCount,
    0,
  );
  const stop = new AbortController();
  await Promise.all([
    outbox.relay({ ...reach, signal: stop.signal }),
    relayed.result().finally(() => stop.abort()),
  ]);
  assert.equal((await client.getJob(relayed.id)).id, relayed.id);

  await t.test("with a role", async (inner) => {
    await aServer(testCleanup(inner), {
      ...access,
      DATABASE_URL: url,
      BATON_SERVER_NAME: "other",
      BATON_OUTBOX: "on",
      BATON_OUTBOX_ROLE: "intake",
    });
  });
  const taken = await inTransaction((tx) => client.enqueue(echo, "b", { tx }));
  await until(async () => (await outbox.list())[0]?.error?.code === "permission_denied");
  await client.roles.put({ name: "intake", permissions: ["jobs:submit"] });
  assert.equal(await taken.result(), "b");
});

it(
  "takes a prepared transaction's entry, once the server's role may",
  { skip: lacksDebianPostgres() },
  async (t) => {
    const cleanup = testCleanup(t);
    const postgres = await aDebianPostgres(cleanup);
    const app = aPool(cleanup, { connectionString: postgres.url });
    await app.query(`create user own; create schema baton authorization own; ${OUTBOX_SQL}`);
    const { address } = await aServer(cleanup, {
      DATABASE_URL: `postgres://own@127.0.0.1:${postgres.port}/postgres`,
    });
    const client = createClient({ address });
    cleanup.after(() => client.close());
    await client.enqueue(echo, "plain");
    await client.diagnose();

    await app.query(
      "grant usage on schema baton_outbox to own; grant all on all tables in schema baton_outbox to own",
    );
    const tx = await app.connect();
    cleanup.after(() => tx.release());
    await tx.query("begin");
    const { id } = await client.enqueue(echo, "a", { tx });
    await tx.query("prepare transaction 'order'");
    await assert.rejects(client.getJob(id), { message: /not committed/ });
    assert.match(JSON.stringify(await client.diagnose()), /order \(user postgres/);
    await tx.query("commit prepared 'order'");

    await until(async () => (await app.query("table baton_outbox.entry")).rowCount === 0);
    assert.equal((await client.getJob(id)).input, "a");
  },
);
