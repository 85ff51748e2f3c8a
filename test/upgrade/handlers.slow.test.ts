/** Servers are rolled back to a release without failure hooks, checkpoints and transactions of jobs. None may be lost in silence. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import path from "node:path";
import { it, type TestContext } from "node:test";
import { promisify } from "node:util";

import {
  createClient,
  createOutbox,
  createWorker,
  Fatal,
  task,
  type JobLimit,
  type Task,
} from "@baton/sdk";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { anEmptyDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import { until } from "../../packages/server/test/until.ts";
import { missingHistory } from "../../scripts/revisions.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { Release, TODAY } from "./release.ts";

const commit = "60945079";
const skip = await missingHistory(TODAY, commit);
const HIGHEST_ID = "ffffffff-ffff-ffff-ffff-ffffffffffff";

it(`hooks and checkpoints outlast a rollback to ${commit}`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" }, TODAY);
  const client = createClient({ address: server.origin });
  stage.after(() => client.close());
  const told: string[] = [];
  const hooked = task({
    name: "hooked",
    run: () => null,
    onFailure: ({ error }) => void told.push(error.code),
  });
  const resuming = task({
    name: "resuming",
    maxAttempts: 1,
    run: async (_input: null, ctx) => {
      const saved = await ctx.loadCheckpoint();
      if (saved !== undefined) return saved;
      await ctx.saveCheckpoint("half");
      throw new Error("interrupted");
    },
  });
  const start = async (one: typeof resuming) => {
    const worker = createWorker({ address: server.origin, tasks: [one] });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  await (await start(hooked)).drain();
  await start(resuming);
  const job = await client.enqueue(resuming, null);
  await assert.rejects(job.result(), /interrupted/);

  await server.replace(release.directory);
  await assert.rejects(start(hooked), /too old to run failure hooks/);
  await assert.rejects((await client.enqueue(hooked, null, { queueTimeoutMs: 1 })).result());
  await client.redrive(job.id);
  await assert.rejects(client.job(job.id).result(), /too old for the checkpoints/);
  await server.replace(TODAY);

  await start(hooked);
  await client.redrive(job.id);
  assert.equal(await client.job(job.id).result(), "half");
  await until(() => told.length > 0);
  assert.deepEqual(told, ["queue_timed_out"]);
  assert.equal((await client.tasks.get("hooked")).hasFailureHook, true);
});

it(`Python's outlast a rollback to ${commit} too`, { skip: skip || lacksPython() }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" }, TODAY);
  const run = (...phase: string[]) => runPython(server.origin, ...phase);
  const jobId = (await run("before")).trim();

  await server.replace(release.directory);
  const refusals = await run("rolled-back", jobId);
  await server.replace(TODAY);

  assert.match(refusals, /^worker: .*too old.*hook/m);
  assert.match(refusals, /^checkpoint: .*too old.*checkpoint/m);
  assert.equal(await run("after", jobId), "half queue_timed_out\n");
});

it(`the prune of ${commit} keeps the transactions of jobs`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const { address, origin } = await release.server(
    { DATABASE_URL, BATON_METRICS_PORT: "off" },
    TODAY,
  );
  const client = createClient({ address });
  stage.after(() => client.close());
  const pool = aPool(stage, { connectionString: DATABASE_URL });
  await createOutbox(pool).install();
  await pool.query("create table ledger (sdk text)");
  const booking = task({
    name: "booking",
    maxAttempts: 1,
    run: async (_input: null, ctx) => {
      await ctx.transaction("book", pool, async (tx) => {
        await tx.query("insert into ledger values ('typescript')");
      });
      if (ctx.job.attempt === 1) throw new Error("after the commit");
      return null;
    },
  });
  const worker = createWorker({ address, tasks: [booking] });
  stage.after(() => worker.stop());
  await worker.start();
  const job = await client.enqueue(booking, null);
  await assert.rejects(job.result(), /after the commit/);
  const pythonIds = lacksPython() ? [] : [(await runPython(origin, "book", DATABASE_URL)).trim()];
  const everything = { address, olderThanMs: 0 };

  await release.sdk.createOutbox(pool).prune(everything);

  await client.redrive(job.id);
  await client.job(job.id).result();
  for (const id of pythonIds) await runPython(origin, "book", DATABASE_URL, id);
  const { rows } = await pool.query("select sdk from ledger order by sdk desc");
  assert.deepEqual(rows, [{ sdk: "typescript" }, ...pythonIds.map(() => ({ sdk: "python" }))]);
  assert.equal(await createOutbox(pool).prune(everything), 0);
  for (const id of [job.id, ...pythonIds]) await client.job(id).delete();
  assert.equal(await createOutbox(pool).prune({ address, olderThan: "1h" }), 0);
  assert.equal(await createOutbox(pool).prune(everything), rows.length);
});

it(`the retention of ${commit} keeps the large input of a pending hook`, { skip }, async (t) => {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" }, TODAY);
  const client = createClient({ address: server.address });
  stage.after(() => client.close());
  const pool = aPool(stage, { connectionString: DATABASE_URL });
  const lengths: number[] = [];
  const scan = task({
    name: "scan",
    run: (_photo: string) => null,
    onFailure: ({ input }) => void lengths.push(input.length),
  });
  const start = async () => {
    const worker = createWorker({ address: server.address, tasks: [scan] });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  /** Ages all values beyond their grace period, and waits until a new server has swept them up to the highest id. */
  const sweepWith = async (tree: string) => {
    await pool.query(`
      insert into baton.stored_value (id, namespace_id, object_count) values ('${HIGHEST_ID}', 1, 0);
      update baton.stored_value set written_at = written_at - interval '2 hours';
      update baton.value_owner set since = since - interval '2 hours'`);
    await server.replace(tree);
    const last = `select from baton.stored_value where id = '${HIGHEST_ID}'`;
    await until(async () => (await pool.query(last)).rowCount === 0);
  };
  await (await start()).drain();
  await server.replace(release.directory);
  const photo = "x".repeat(2 << 20);
  const dead = await client.enqueue(scan, photo, { queueTimeoutMs: 1 });
  await assert.rejects(dead.result(), /queue/);
  // The sweep reads 200 values at a time. It must get past whole pages of values that it may not delete.
  await pool.query(
    `with added as (insert into baton.stored_value (id, namespace_id, object_count)
                    select gen_random_uuid(), 1, 0 from generate_series(1, 450) returning id)
     insert into baton.value_owner (value_id, owner_id) select id, $1 from added`,
    [dead.id],
  );
  // The rollback outlasts the retention of dead jobs.
  await pool.query("delete from baton.job_dead");

  await sweepWith(release.directory);

  assert.equal((await pool.query("select from baton.stored_value")).rowCount, 451);
  await server.replace(TODAY);
  await start();
  await until(async () => (await client.listJobs({})).jobs[0]?.state === "succeeded");
  assert.deepEqual(lengths, [photo.length]);
  // Once the hook's job is gone too, nothing keeps the values.
  await pool.query("delete from baton.job_finished");
  await sweepWith(TODAY);
  await until(async () => (await pool.query("select from baton.stored_value")).rowCount === 0);
});

/** A hook's job waits in a paused queue with this limit, and then the server is rolled back. */
async function aRolledBackHook(t: TestContext, limit: Omit<JobLimit, "name">) {
  const stage = aStage(t);
  const release = await Release.build(stage, commit);
  const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
  const server = await release.server({ DATABASE_URL, BATON_METRICS_PORT: "off" }, TODAY);
  const client = createClient({ address: server.address });
  stage.after(() => client.close());
  const told: string[] = [];
  const pay = task({
    name: "pay",
    run: async (_input: { account: string }) => {
      await client.queues.pause("default");
      throw new Fatal("declined");
    },
    onFailure: ({ jobId }) => void told.push(jobId),
  });
  const start = async (one: Task = pay) => {
    const worker = createWorker({ address: server.address, tasks: [one] });
    stage.after(() => worker.stop());
    await worker.start();
    return worker;
  };
  await client.limits.set({
    name: "accounts",
    queue: "default",
    key: "${input.account}",
    ...limit,
  });
  const worker = await start();
  const dead = await client.enqueue(pay, { account: "A1" });
  await until(async () => (await client.listJobs({ task: "on-failure:pay" })).jobs.length > 0);
  await worker.drain();
  await server.replace(release.directory);
  const old = release.client({ address: server.address });
  // A change of any limit makes the old server compute the limits of all jobs again.
  await old.limits.set({ name: "other", queue: "other", count: 1 });
  await old.tasks.put({ name: "deposit" });
  return {
    old,
    start,
    deadId: dead.id,
    upgradeAndAwaitHook: async () => {
      await server.replace(TODAY);
      await start();
      await client.queues.resume("default");
      await until(() => told.length > 0);
      return told;
    },
  };
}

it(`a server of ${commit} replaces no job of a hook at a full limit`, { skip }, async (t) => {
  const { old, deadId, upgradeAndAwaitHook } = await aRolledBackHook(t, {
    count: 1,
    whenFull: "replace",
  });

  await old.enqueue("deposit", { account: "A1" });

  const { jobs } = await old.listJobs({ task: "on-failure:pay" });
  assert.notEqual(jobs[0]?.state, "cancelled");
  assert.deepEqual(await upgradeAndAwaitHook(), [deadId]);
});

it(`a server of ${commit} orders no job of a hook with other jobs`, { skip }, async (t) => {
  const { old, deadId, start, upgradeAndAwaitHook } = await aRolledBackHook(t, { ordered: true });
  await start(task({ name: "deposit", run: () => "done" }));
  await old.queues.resume("default");
  assert.deepEqual(await old.limits.skip(deadId), { wasBlocking: true });

  // The hook has no worker until the upgrade. With a place in the order, its job would block the key for that long.
  const deposit = await old.enqueue("deposit", { account: "A1" });

  assert.equal(await deposit.result({ timeoutMs: 20_000 }), "done");
  assert.deepEqual(await upgradeAndAwaitHook(), [deadId]);
});

it(
  `a server of ${commit} keeps no running hook from its retry, and leaks no permit`,
  { skip },
  async (t) => {
    const stage = aStage(t);
    const release = await Release.build(stage, commit);
    const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
    const settings = { DATABASE_URL, BATON_METRICS_PORT: "off" };
    const { address } = await release.server(settings, TODAY);
    const old = release.client({ address: (await release.server(settings)).address });
    const changed = Promise.withResolvers<void>();
    let callCount = 0;
    const pay = task({
      name: "pay",
      run: ({ amount }: { account: string; amount: number }) => {
        if (amount < 0) throw new Fatal("declined");
        return amount;
      },
      onFailure: {
        retry: { baseMs: 1 },
        run: async () => {
          if ((callCount += 1) > 1) return;
          await changed.promise;
          throw new Error("interrupted");
        },
      },
    });
    const worker = createWorker({ address, tasks: [pay] });
    stage.after(() => (changed.resolve(), worker.stop()));
    await worker.start();
    await old.limits.set({
      name: "accounts",
      queue: "default",
      key: "${input.account}",
      ordered: true,
    });
    const dead = await old.enqueue("pay", { account: "A1", amount: -1 });
    await until(() => callCount === 1);

    await old.limits.set({ name: "other", queue: "other", count: 1 });
    changed.resolve();

    await until(() => callCount === 2);
    assert.deepEqual(await old.limits.skip(dead.id), { wasBlocking: true });
    const next = await old.enqueue("pay", { account: "A1", amount: 5 });
    assert.equal(await next.result({ timeoutMs: 20_000 }), 5);
  },
);

for (const [end, ender] of [
  ["dies", "current"],
  ["waits for its retry", "current"],
  ["dies", "old"],
  ["waits for its retry", "old"],
] as const) {
  it(
    `a hook that ${end} on the ${ender} server blocks no key after ${commit} has changed a limit`,
    { skip },
    async (t) => {
      const stage = aStage(t);
      const release = await Release.build(stage, commit);
      const DATABASE_URL = databaseUrl(await anEmptyDatabaseConnection(stage));
      const settings = { DATABASE_URL, BATON_METRICS_PORT: "off" };
      const { address } = await release.server(settings, TODAY);
      const oldAddress = (await release.server(settings)).address;
      const old = release.client({ address: oldAddress });
      const [started, changed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const amounts: number[] = [];
      const run = ({ amount }: { account: string; amount: number }) => {
        if (amount < 0) throw new Fatal("declined");
        return amounts.push(amount);
      };
      const hook = {
        maxAttempts: end === "dies" ? 1 : 2,
        retry: { baseMs: 3_600_000, jitter: "none" },
        run: async () => {
          started.resolve();
          await changed.promise;
          throw new Error("interrupted");
        },
      } as const;
      const start = async (at: string, one: Task) => {
        const worker = createWorker({ address: at, tasks: [one] });
        stage.after(() => (changed.resolve(), worker.stop()));
        await worker.start();
        return worker;
      };
      const first = await start(address, task({ name: "pay", run, onFailure: hook }));
      await old.limits.set({
        name: "accounts",
        queue: "default",
        key: "${input.account}",
        ordered: true,
      });
      await start(address, task({ name: "deposit", run }));
      if (ender === "old") await old.holds.pause("task", "on-failure:pay");
      const dead = await old.enqueue("pay", { account: "A1", amount: -1 });
      if (ender === "old") {
        // The old server refuses a worker with a hook, but it takes one that has the hook's task as an ordinary task.
        await until(async () => (await old.listJobs({ task: "on-failure:pay" })).jobs.length > 0);
        await first.drain();
        await start(oldAddress, { ...task({ name: "hook", ...hook }), name: "on-failure:pay" });
        await old.holds.resume("task", "on-failure:pay");
      }
      await started.promise;
      await old.limits.set({ name: "other", queue: "other", count: 1 });
      await old.limits.skip(dead.id);
      await old.enqueue("deposit", { account: "A1", amount: 1 });
      const last = await old.enqueue("deposit", { account: "A1", amount: 2 });

      changed.resolve();

      await last.result({ timeoutMs: 15_000 });
      assert.deepEqual(amounts, [1, 2]);
    },
  );
}

async function runPython(origin: string, ...phase: string[]): Promise<string> {
  const program = path.join(import.meta.dirname, "handlers_program.py");
  const options = { env: { BATON_URL: origin, BATON_ADDRESS: origin }, timeout: 60_000 };
  return (await promisify(execFile)(pythonEnvironment(), [program, ...phase], options)).stdout;
}
