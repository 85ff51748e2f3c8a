/** `@baton/sdk/v2` beside `@baton/sdk` in one process. A job's result is the length of the text that its worker got. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import * as v1 from "@baton/sdk";
import { createFetchClient as createOldFetchClient } from "@baton/sdk/fetch";
import * as v2 from "@baton/sdk/v2";
import { createFetchClient } from "@baton/sdk/v2/fetch";

import { startBaton, type TestBaton } from "../../src/v2-testing.ts";
import { embedBaton } from "../../src/v2.ts";
import { isolatedForward, newForward, oldForward } from "./forwarding-tasks.ts";

const TEXT = "${secret.key}";
const VALUE = "the-value-of-the-secret";
const run = (text: string) => text.length;
const oldTask = v1.task({ name: "old", run });
const newTask = v2.task({ name: "new", run });
const oldLossy = v1.task({ name: "old-lossy", run: () => ({ total: NaN }) });
const newLossy = v2.task({ name: "new-lossy", run: () => ({ total: NaN }) });
const publishNaN = (_input: unknown, ctx: v1.WorkflowContext<unknown>) => ctx.publish("total", NaN);
const oldFunction = v1.durable({ name: "old-function", run: publishNaN });
const newFunction = v2.durable({ name: "new-function", run: publishNaN });

let baton: TestBaton;
let oldClient: v1.Client;
before(async () => {
  baton = await startBaton({
    tasks: [oldTask, newTask, oldLossy, newLossy],
    workflows: [oldFunction, newFunction],
  });
  oldClient = v1.createClient({ address: baton.address, secretsInText: true });
  await oldClient.secrets.set("key", VALUE);
});
after(async () => {
  oldClient.close();
  await baton.stop();
});

async function resultOf(started: Promise<{ result(): Promise<unknown> }>): Promise<unknown> {
  return (await started).result();
}

test("text is text if the client or the task is from v2", async (t) => {
  const { address, url } = baton;
  const renaming = v1.createClient({
    address,
    middleware: [
      { enqueue: (jobs, _context, next) => next(jobs.map((job) => ({ ...job, task: "old" }))) },
    ],
  });
  t.after(() => renaming.close());

  for (const job of [
    baton.client.enqueue("old", TEXT),
    oldClient.enqueue(newTask, TEXT),
    renaming.enqueue(newTask, TEXT),
    createFetchClient({ url }).enqueue("old", TEXT),
    createOldFetchClient({ url }).enqueue(newTask, TEXT),
  ])
    assert.equal(await resultOf(job), TEXT.length);
  assert.equal(await resultOf(baton.client.enqueue(newTask, v2.secret("key"))), VALUE.length);
  assert.equal(await resultOf(oldClient.enqueue(oldTask, TEXT)), VALUE.length);
  assert.throws(() => v2.createClient({ secretsInText: true }), /cannot be true/);
});

test("ctx.enqueue follows the running task in an unversioned worker, such as baton worker", async (t) => {
  const tasks = [oldForward, newForward, isolatedForward];
  const worker = v1.createWorker({ address: baton.address, tasks });
  t.after(() => worker.stop());
  await worker.start();

  const results = await Promise.all(tasks.map((one) => resultOf(oldClient.enqueue(one, "key"))));

  assert.deepEqual(results, [VALUE.length, TEXT.length, TEXT.length]);
});

test("a v2 worker does not guess what text means to an unversioned task", async (t) => {
  const options = { address: baton.address, tasks: [oldForward] };
  const [silent, declaring] = [
    v2.createWorker(options),
    v2.createWorker({ ...options, secretsInText: true }),
  ];
  t.after(() => Promise.all([silent.stop(), declaring.stop()]));

  await silent.start();
  await assert.rejects(resultOf(oldClient.enqueue(oldForward, "key")), /option secretsInText/);
  await silent.stop();
  await declaring.start();
  assert.equal(await resultOf(oldClient.enqueue(oldForward, "key")), VALUE.length);
});

test("v2 refuses unknown options, and the same options still work without it", () => {
  const unknown = { name: "mail", run, retries: 10 };
  const nested = { name: "mail", run, retry: { baseMs: 1, factor: 2 } };
  const connection = { address: baton.address, pool: 3 };

  for (const options of [unknown, nested]) {
    assert.throws(() => v2.task(options), /unknown option/);
    assert.equal(v1.task(options).name, "mail");
  }
  assert.throws(() => v2.createClient(connection), /unknown option "pool"/);
  assert.throws(
    () => v2.createWorker({ ...connection, tasks: [newTask] }),
    /unknown option "pool"/,
  );
  v1.createClient(connection).close();
});

test("startBaton refuses an unknown option, also when it starts no worker", async () => {
  const misspelt = { namespace: undefined, task: [newTask] };

  await assert.rejects(
    startBaton(misspelt).then((started) => started.stop()),
    /unknown option "task"/,
  );
});

test("v2 clients refuse a value that JSON would lose, also after an await", async () => {
  await using embedded = await embedBaton({ address: baton.address });
  const { client } = baton;
  const web = createFetchClient({ url: baton.url });

  for (const call of [
    () => client.enqueue("old-lossy", NaN),
    () => client.enqueueMany("old-lossy", [1, NaN]),
    () => client.submitStream([{ task: "old-lossy", input: NaN }]),
    () => client.runs.startMany(oldFunction, [1, NaN]),
    () => client.emit("paid", NaN),
    () => client.schedules.put({ name: "daily", task: "old-lossy", every: "1d", input: NaN }),
    () => embedded.enqueue("old-lossy", NaN),
    () => web.enqueue("old-lossy", NaN),
    () => web.runs.start("old-function", NaN),
    () => oldClient.runs.start(newFunction, NaN),
  ])
    await assert.rejects(call, { code: "invalid_argument", message: /NaN/ }, String(call));
});

test("tasks and functions in one worker each keep their own defaults", async () => {
  assert.deepEqual(await resultOf(oldClient.enqueue(oldLossy, NaN)), { total: null });
  await assert.rejects(resultOf(oldClient.enqueue(newLossy, null)), /NaN/);
  assert.equal(await resultOf(oldClient.runs.start(oldFunction, null)), null);
  await assert.rejects(resultOf(oldClient.runs.start(newFunction, null)), /NaN/);
});

test("a job of a v2 task gets ten attempts, whichever client enqueues it", async () => {
  const attemptsOf = async (name: string) =>
    (await (await oldClient.enqueue(name, "")).get()).maxAttempts;

  assert.deepEqual([await attemptsOf("old"), await attemptsOf("new")], [3, 10]);
  assert.equal(v2.task({ name: "once", run, maxAttempts: 1 }).maxAttempts, 1);
});

test("v2 has all exports, and its workflow refuses the older function form", () => {
  assert.deepEqual(Object.keys(v2), Object.keys(v1));
  assert.throws(
    () => Reflect.apply(v2.workflow, undefined, [{ name: "order", run }]),
    /use durable/,
  );
});
