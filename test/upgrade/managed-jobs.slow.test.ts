/** Unique keys of tasks, retentions, and the later kinds of bulk change, across an upgrade from 0.4 and a rollback to it. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { createClient, createOutbox } from "@baton/sdk/v2";
import { createFetchClient } from "@baton/sdk/v2/fetch";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY } from "./release.ts";

const commit = "60945079";
const skip = await missingHistory(TODAY, commit);

it(
  `a server of ${commit} doubles no keyed job, and takes no deletion for a redrive`,
  { skip },
  async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" });
    const old = release.client({ address: server.address });
    const client = createClient({ address: server.address });
    stage.after(() => client.close());
    const key = { uniqueKey: "asset-1", delay: "1h" } as const;
    for (const name of ["thumbnail", "metadata"]) await old.tasks.put({ name });
    const backlog = await old.enqueue("thumbnail", 1, key);

    // The old server must not answer with the thumbnail's job.
    const tooOld = { code: "route_not_found", message: /too old for unique keys/ };
    await assert.rejects(client.enqueue("metadata", 1, key), tooOld);
    await assert.rejects(client.enqueueMany("metadata", [1, 2], key), tooOld);
    await Promise.all(
      ["a", "b", "c"].map((uniqueKey) =>
        assert.rejects(client.enqueue("metadata", 1, { uniqueKey }), tooOld),
      ),
    );
    await assert.rejects(
      createFetchClient({ url: server.origin }).enqueue("metadata", 1, key),
      /uniqueScope/,
    );
    await assert.rejects(
      client.appEvents.subscribe({ event: "added", task: "metadata", uniqueKey: "a" }),
      /uniqueScope/,
    );
    await assert.rejects(client.job(backlog.id).change({ delay: 0 }), { code: "route_not_found" });
    await assert.rejects(client.bulkChanges.delete({ all: true }), { code: "invalid_argument" });

    await server.replace(TODAY);
    assert.equal((await client.enqueue("thumbnail", 1, key)).id, backlog.id);
    const metadata = await client.enqueue("metadata", 1, key);
    assert.equal(metadata.isDuplicate, false);
    await client.job(backlog.id).cancel();

    await server.replace(release.directory);
    assert.equal((await old.enqueue("metadata", 1, key)).id, metadata.id);
    assert.equal((await old.getJob(metadata.id)).uniqueKey, "asset-1");
    // A deletion that was in progress at the rollback. It is older than the cancel, so the old server would take it first.
    const id = crypto.randomUUID();
    await aPool(stage, { connectionString: DATABASE_URL }).query(
      `insert into baton.bulk_change (id, namespace_id, kind, state, filter, by, matched_count, is_partial)
     select $1, id, 'delete', 'pending', '{}', 'test', 1, false from baton.namespace where name = 'default'`,
      [id],
    );
    const cancel = await old.bulkChanges.cancel({ task: "metadata" });
    await until(async () => (await old.bulkChanges.get(cancel.id)).state === "done");
    assert.equal((await old.bulkChanges.get(id)).state, "pending");

    await server.replace(TODAY);
    assert.deepEqual((await client.bulkChanges.wait(id)).changedIds, [backlog.id]);
  },
);

it(
  `the options of subscriptions lose no job and no retention beside a server of ${commit}`,
  { skip },
  async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const settings = { DATABASE_URL, BATON_METRICS_PORT: "off" };
    const client = createClient({ address: (await release.server(settings, TODAY)).address });
    stage.after(() => client.close());
    const oldServer = await release.server(settings);
    const old = release.client({ address: oldServer.address });
    const tasks = ["metadata", "thumbnail"];
    for (const task of tasks) {
      await old.tasks.put({ name: task });
      await client.appEvents.subscribe({ event: "added", task, uniqueKey: "asset-1" });
    }
    const short = { event: "reset", task: "metadata", retention: "1h" } as const;

    await assert.rejects(
      client.appEvents.subscribe(short),
      /with a retention while a server of an older/,
    );
    await old.emit("added", 1, { id: "first" });

    // The old server shares the key between the tasks. It must not take the second job for a duplicate of the first.
    const { deliveries } = await old.appEvents.get("added", "first");
    assert.deepEqual(deliveries.map(({ state }) => state).sort(), ["delivered", "quarantined"]);
    await oldServer.stop();
    await client.appEvents.retry("added", "first");
    assert.deepEqual((await client.listJobs({})).jobs.map(({ task }) => task).sort(), tasks);
    await client.appEvents.subscribe(short);
  },
);

it(
  `a job that ${commit} creates without its task's retention can be deleted`,
  { skip },
  async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" }, TODAY);
    const client = createClient({ address: server.address });
    stage.after(() => client.close());
    await client.tasks.put({ name: "reset", retentionMs: 60_000 });
    await server.replace(release.directory);
    const job = await client.enqueue("reset", "ada@example.com");
    await server.replace(TODAY);

    await job.cancel();

    const pool = aPool(stage, { connectionString: DATABASE_URL });
    assert.equal((await pool.query("select from baton.job_expiry")).rowCount, 0);
    const { id } = await client.bulkChanges.delete({ task: "reset" });
    assert.deepEqual((await client.bulkChanges.wait(id)).changedIds, [job.id]);
  },
);

it(`a server of ${commit} accepts no job whose retention it would ignore`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" });
  const client = createClient({ address: server.address });
  stage.after(() => client.close());
  await client.tasks.put({ name: "mail" });
  const short = { retention: "1h" } as const;
  const keyed = { ...short, uniqueKey: "a", onConflict: "return_existing" } as const;
  const tooOld = { code: "route_not_found", message: /too old for .*retention/ };

  await assert.rejects(client.enqueue("mail", 1, short), tooOld);
  await assert.rejects(client.enqueue("mail", 1, { deadRetention: "1h" }), tooOld);
  await assert.rejects(client.enqueue("mail", 1, keyed), tooOld);
  await assert.rejects(client.enqueueMany("mail", [1, 2], short), tooOld);
  await Promise.all([1, 2, 3].map((n) => assert.rejects(client.enqueue("mail", n, short), tooOld)));
  await assert.rejects(
    client.tasks.put({ name: "reset", retentionMs: 60_000 }),
    /too old for .*retention/,
  );
  await assert.rejects(
    createFetchClient({ url: server.origin }).enqueue("mail", 1, short),
    /retentionMs/,
  );

  // The Python SDK defines tasks through REST.
  const put = await fetch(`${server.origin}/api/v1/tasks/reset`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ retentionMs: 60_000 }),
  });
  assert.match(`${put.status} ${await put.text()}`, /^400 .*retentionMs/);

  // An old relay quarantines the entry of an outbox. A current relay keeps it until the upgrade.
  const pool = aPool(stage, {
    connectionString: databaseUrl(await anEmptyDatabaseConnection(stage)),
  });
  const outbox = createOutbox(pool);
  await outbox.install();
  await pool.query(
    `select baton_outbox.enqueue('job', 'mail', '1'::text, '{"retentionMs": 3600000}')`,
  );
  const stopOld = new AbortController();
  const oldRelaying = release.sdk
    .createOutbox(pool)
    .relay({ address: server.address, signal: stopOld.signal });
  stage.after(() => (stopOld.abort(), oldRelaying));
  await until(async () => (await outbox.list())[0]?.state === "set_aside");
  stopOld.abort();
  await oldRelaying;
  await outbox.retry((await outbox.list()).map(({ id }) => id));
  const stop = new AbortController();
  const relaying = outbox.relay({ address: server.address, signal: stop.signal });
  stage.after(() => (stop.abort(), relaying));
  await until(async () => (await outbox.list())[0]?.error?.code === tooOld.code);
  assert.partialDeepStrictEqual(await outbox.list(), [
    { state: "pending", error: { code: tooOld.code } },
  ]);
  assert.deepEqual((await client.listJobs({})).jobs, []);

  await server.replace(TODAY);
  await client.enqueue("mail", 1, keyed);
  await until(async () => (await outbox.list()).length === 0);
  const { rows } = await aPool(stage, { connectionString: DATABASE_URL }).query(
    "select options->'retentionMs' as ms from baton.job",
  );
  assert.deepEqual(rows, [{ ms: 3_600_000 }, { ms: 3_600_000 }]);
});
