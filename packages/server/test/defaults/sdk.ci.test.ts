/** What the TypeScript SDK refuses, and the second names of its entry points. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { createClient, createWorker, durable, task } from "@baton/sdk";
import { createFetchClient } from "@baton/sdk/fetch";
import { embedBaton } from "@baton/server";

import { startBaton, type TestBaton } from "../../src/testing.ts";

const run = (text: string) => text.length;
const lossy = task({ name: "lossy", run: () => ({ total: NaN }) });
const publishing = durable({ name: "publishing", run: (_input, ctx) => ctx.publish("total", NaN) });

let baton: TestBaton;
before(async () => {
  baton = await startBaton({ tasks: [lossy], workflows: [publishing] });
});
after(() => baton.stop());

test("unknown options are refused", () => {
  const connection = { address: baton.address, pool: 3 };

  for (const options of [{ retries: 10 }, { retry: { baseMs: 1, factor: 2 } }])
    assert.throws(() => task({ name: "mail", run, ...options }), /unknown option/);
  assert.throws(() => createClient(connection), /unknown option "pool"/);
  assert.throws(() => createWorker({ ...connection, tasks: [lossy] }), /unknown option "pool"/);
});

test("startBaton refuses an unknown option, also when it starts no worker", async () => {
  const misspelt = { namespace: undefined, task: [lossy] };

  await assert.rejects(
    startBaton(misspelt).then((started) => started.stop()),
    /unknown option "task"/,
  );
});

test("clients refuse a value that JSON would lose", async () => {
  await using embedded = await embedBaton({ address: baton.address });
  const { client } = baton;
  const web = createFetchClient({ url: baton.url });

  for (const call of [
    () => client.enqueue("lossy", NaN),
    () => client.enqueueMany("lossy", [1, NaN]),
    () => client.submitStream([{ task: "lossy", input: NaN }]),
    () => client.runs.startMany(publishing, [1, NaN]),
    () => client.emit("paid", NaN),
    () => client.schedules.put({ name: "daily", task: "lossy", every: "1d", input: NaN }),
    () => embedded.enqueue("lossy", NaN),
    () => web.enqueue("lossy", NaN),
    () => web.runs.start("publishing", NaN),
  ])
    await assert.rejects(call, { code: "invalid_argument", message: /NaN/ }, String(call));
});

test("a job or run fails if JSON would lose a value that its code gives", async () => {
  await assert.rejects((await baton.client.enqueue(lossy, null)).result(), /NaN/);
  await assert.rejects((await baton.client.runs.start(publishing, null)).result(), /NaN/);
});
