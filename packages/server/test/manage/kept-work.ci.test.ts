/** How long jobs, runs and keys live, with a real server whose clock is moved ahead. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it, type TestContext } from "node:test";

import { durable, Fatal, task, type HandlerContext } from "@baton/sdk";

import { clockSkip } from "../../src/db/clock.ts";
import { openDatabase } from "../../src/db/db.ts";
import { pruneJobs } from "../../src/engine/prune-jobs.ts";
import { dismissalPrune } from "../../src/engine/risks/store/dismissal.ts";
import { pruneRuns } from "../../src/workflows/module.ts";
import { testCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aSigningKey, signed } from "../webhooks/senders.ts";
import { aManagedServer } from "./a-managed-server.ts";

const HOUR_MS = 3_600_000;

async function aServer(t: TestContext) {
  const cleanup = testCleanup(t);
  const baton = await aManagedServer(cleanup, { BATON_SECRETS_KEY: "ab".repeat(32) });
  const db = openDatabase({
    connection: { connectionString: baton.server.databaseUrl },
    connectionsMax: 1,
    applicationName: "test",
    onError: assert.ifError,
  });
  cleanup.after(() => db.close());
  const prune = async (isDeadDaysSet = false) => {
    const retention = { finishedDays: 7, deadDays: 30, isDeadDaysSet };
    const steps = { ...pruneJobs(db, retention), ...pruneRuns(db, retention) };
    for (const step of Object.values(steps)) await step();
  };
  const skip = (hours: number) => clockSkip(db, hours * HOUR_MS);
  const valuesOf = async (text: string) =>
    (await baton.pool.query({ text, rowMode: "array" })).rows.flat();
  return {
    ...baton,
    ...{ db, prune, skip, valuesOf },
    passDays: (days: number, isDeadDaysSet = false) =>
      skip(days * 24).then(() => prune(isDeadDaysSet)),
    kinds: async () => (await baton.client.risks()).map(({ kind }) => kind),
    async stored(work: Record<string, { id: string }>) {
      const ids = await valuesOf(
        "select id from baton.job_finished union all select id from baton.run_finished",
      );
      return Object.keys(work).filter((name) => ids.includes(work[name]?.id));
    },
  };
}

const fail = (): never => {
  throw new Fatal("no");
};

async function someFailures(baton: Awaited<ReturnType<typeof aServer>>) {
  const { client } = baton;
  const invoice = task({
    name: "invoice",
    maxAttempts: 2,
    retry: { baseMs: 1 },
    async run(_input, ctx) {
      ctx.log.info("trying");
      await ctx.saveCheckpoint("half");
      if (ctx.job.attempt < 3) throw new Error("no");
    },
  });
  const payout = task({
    name: "payout",
    idempotent: false,
    run: () => Promise.reject(new Error("timeout")),
  });
  const charge = durable({ name: "charge", run: (_input, ctx) => ctx.step("card", () => 1) });
  const order = durable({
    name: "order",
    async run(_input, ctx) {
      await ctx.call("pay", charge, null);
      await ctx.step("ship", fail);
    },
  });
  const fine = task({ name: "fine", run: () => null });
  await baton.worker({ tasks: [invoice, payout, fine], workflows: [order, charge] });
  const steps = { end: { end: { state: "failed", reason: "r" } } } as const;
  const handles = {
    dead: await client.enqueue("invoice", null),
    inDoubt: await client.enqueue("payout", null),
    run: await client.runs.start("order", null),
    graph: await client.runs.start({ definition: { name: "graph", steps } }, null),
    fine: await client.enqueue("fine", null),
  };
  await Promise.allSettled(Object.values(handles).map((one) => one.result()));
  await until(async () => (await baton.valuesOf("select 1 from baton.log_line")).length === 2);
  const [id] = await baton.valuesOf("select id from baton.run_finished where workflow = 'charge'");
  return { ...handles, child: { id: String(id) } };
}

describe("work that needs a person", () => {
  it("outlasts its partitions unchanged, and can still be repaired", async (t) => {
    const baton = await aServer(t);
    const work = await someFailures(baton);
    const views = async () => [
      await work.dead.get(),
      await Array.fromAsync(work.dead.logs()),
      await baton.valuesOf(
        "select to_json(step) from baton.run_step as step order by run_id, revision",
      ),
      await baton.valuesOf("select finished_at from baton.run_finished order by id"),
    ];
    const before = await views();

    await baton.passDays(32);
    await baton.passDays(32);

    assert.deepEqual(await baton.stored(work), ["dead", "inDoubt", "run", "graph", "child"]);
    assert.deepEqual(await views(), before);
    assert.deepEqual(
      await baton.valuesOf(`
        select distinct tableoid::regclass::text from baton.job_finished
        union select tableoid::regclass::text from baton.log_line order by 1`),
      ["job_dead_default", "log_line_default"],
    );
    for (const kind of ["jobs_dead", "jobs_in_doubt", "runs_failed"])
      assert.ok((await baton.kinds()).includes(kind), kind);
    await baton.client.redrive(work.dead.id);
    await work.dead.result();
  });

  it("expires a retention after its dismissal by task, workflow or kind", async (t) => {
    const baton = await aServer(t);
    const work = await someFailures(baton);
    await baton.passDays(20);

    await baton.client.dismissRisk("jobs_dead", { name: "order" });
    await baton.client.dismissRisk("runs_failed", { name: "graph" });
    await baton.passDays(20);
    assert.deepEqual(await baton.stored(work), ["dead", "inDoubt", "run", "graph", "child"]);
    await baton.client.dismissRisk("jobs_dead");
    assert.deepEqual(
      (await baton.client.risks()).filter(({ kind }) =>
        ["jobs_dead", "runs_failed"].includes(kind),
      ),
      [],
    );

    await baton.passDays(12);
    assert.deepEqual(await baton.stored(work), ["dead", "inDoubt"]);
    await baton.passDays(20);
    assert.deepEqual(await baton.stored(work), ["inDoubt"]);
    const left = "select 1 from baton.log_line union all select 1 from baton.run_step";
    assert.deepEqual(await baton.valuesOf(left), []);
  });

  it("stays dismissed if the dismissal arrives in the middle of a retention pass", async (t) => {
    const baton = await aServer(t);
    await someFailures(baton);
    await baton.passDays(40);

    await baton.client.dismissRisk("runs_failed", { name: "graph" });
    await dismissalPrune(baton.db, 30);

    assert.ok(!(await baton.kinds()).includes("runs_failed"));
  });

  it("expires if the user has set the retention", async (t) => {
    const baton = await aServer(t);
    const work = await someFailures(baton);
    await baton.passDays(32);

    await baton.prune(true);

    assert.deepEqual(await baton.stored(work), []);
  });

  it("expires if it is an execution of Conductor", async (t) => {
    const baton = await aServer(t);
    const inputParameters = { terminationStatus: "FAILED" };
    const tasks = [{ name: "a", taskReferenceName: "a", type: "TERMINATE", inputParameters }];
    const response = await fetch(`${baton.url}/api/workflow`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ name: "one", workflowDef: { name: "one", tasks } }),
    });
    const run = await baton.client.runs.wait(await response.text());

    await baton.passDays(32);

    assert.deepEqual([run.state, await baton.stored({ run })], ["failed", []]);
    assert.deepEqual(
      await baton.valuesOf("select 1 from baton.incident where kind = 'runs_failed'"),
      [],
    );
  });

  it("stays in its partition if it is too large to move, while the rest of that day is deleted", async (t) => {
    const baton = await aServer(t);
    const work = await someFailures(baton);
    await baton.pool.query(
      `insert into baton.log_line (job_id, at, attempt, level, message)
       select case when n = 1 then $2::uuid else $1 end, now(), 1, 'info', 'x' from generate_series(1, 65000) as n`,
      [work.dead.id, work.fine.id],
    );

    await baton.passDays(32);

    assert.deepEqual(
      await baton.valuesOf("select count(*)::integer from baton.log_line group by job_id"),
      [65_001],
    );
    assert.deepEqual(await baton.valuesOf("select 1 from baton.log_line_default"), []);
  });
});

describe("the log lines of a tagged job", () => {
  it("expire with their job, because an erasure could not find them afterwards", async (t) => {
    const baton = await aServer(t);
    await baton.worker({
      tasks: [task({ name: "mail", run: (to: string, ctx) => ctx.log.info(to) })],
    });
    await (await baton.client.enqueue("mail", "ada", { tags: ["customer:1"] })).result();
    const messages = () => baton.valuesOf("select message from baton.log_line");
    await until(async () => (await messages()).length === 1);

    await baton.passDays(9);

    assert.deepEqual(await messages(), []);
  });
});

describe("the unique key of a live run", () => {
  it("outlasts the retention of a cancelled run that has waited behind it", async (t) => {
    const baton = await aServer(t);
    const { runs, workflows } = baton.client;
    await workflows.put({ name: "w", steps: { a: { wait: { signal: "go" } } } });
    const holder = await runs.start("w", 1, { uniqueKey: "k" });
    const queued = await runs.start("w", 2, { uniqueKey: "k", onConflict: "start_after" });
    await queued.cancel();
    await runs.wait(queued.id);

    await baton.passDays(32);
    await baton.passDays(32);

    assert.equal((await runs.start("w", 1, { uniqueKey: "k" })).id, holder.id);
    await holder.cancel();
    await runs.wait(holder.id);
    await baton.passDays(32);
    assert.deepEqual(await baton.stored({ holder, queued }), []);
  });
});

describe("an idempotency key", () => {
  it("lasts while its work is unfinished or dead, and for a day after its end", async (t) => {
    const baton = await aServer(t);
    const { client } = baton;
    await baton.worker({ tasks: [task({ name: "dies", run: fail })] });
    const idle = await baton.aTask({ retention: "1m" });
    await client.workflows.put({ name: "w", steps: { a: { wait: { signal: "go" } } } });
    const submit = async () =>
      [
        await client.enqueue(idle, 1, { idempotencyKey: "waits" }),
        await client.runs.start("w", 1, { idempotencyKey: "waits" }),
        await client.enqueue("dies", 1, { idempotencyKey: "dies" }),
      ] as const;
    const duplicates = async () => (await submit()).map(({ isDuplicate }) => isDuplicate);
    const [job, run, dead] = await submit();
    await baton.reaches(dead.id, "dead");

    await baton.skip(25);
    assert.deepEqual(await duplicates(), [true, true, true]);
    await baton.prune();
    await baton.skip(20);
    await Promise.all([job.cancel(), run.cancel()]);
    await job.delete();
    await baton.skip(23);
    assert.deepEqual(await duplicates(), [true, true, true]);
    await baton.prune();
    assert.deepEqual(await duplicates(), [true, true, true]);
    await baton.skip(2);
    assert.deepEqual(await duplicates(), [false, false, true]);
  });

  it("of a deleted run lasts for its window", async (t) => {
    const baton = await aServer(t);
    const { runs, workflows } = baton.client;
    await workflows.put({ name: "w", steps: { a: { wait: { signal: "go" } } } });
    const start = () => runs.start("w", 1, { idempotencyKey: "once" });
    const run = await start();
    await baton.skip(23);
    await run.cancel();
    await runs.delete(run.id);

    await baton.skip(2);

    assert.equal((await start()).isDuplicate, true);
  });

  it("that the server has made up does not last as long as an endless run", async (t) => {
    const baton = await aServer(t);
    await baton.client.workflows.put({ name: "w", steps: { a: { wait: { signal: "go" } } } });
    for (const input of [1, 2]) await baton.client.runs.start("w", input, { uniqueKey: "one" });

    await baton.passDays(2);

    assert.deepEqual(await baton.valuesOf("select key from baton.idempotency"), []);
  });

  for (const end of ["failed", "cancelled"])
    it(`of a cancelled step's follow-up lasts while its ${end} run can be retried, beyond the step's job`, async (t) => {
      const baton = await aServer(t);
      const payout = task({ name: "payout", run: () => null });
      const ids: string[] = [];
      const settle = task({
        name: "settle",
        async run(_input, ctx) {
          const { id } = await ctx.enqueue(payout, undefined);
          if (ids.length === 0) await baton.reaches(id, "succeeded");
          if (ids.push(id) === 1) throw (await once(ctx.signal, "abort"), ctx.signal.reason);
        },
      });
      const check = task({
        name: "check",
        run: () => until(() => ids.length > 0).then(() => isDown && fail()),
      });
      let isDown = end === "failed";
      await baton.worker({ tasks: [payout, settle, check] });
      const { runs, workflows } = baton.client;
      await workflows.put({
        name: "w",
        failFast: true,
        steps: { a: { task: "settle" }, b: { task: "check" } },
      });
      const { id } = await runs.start("w", null);
      await until(() => ids.length > 0);
      if (end === "cancelled") await runs.cancel(id);
      await runs.wait(id);
      await until(async () => (await baton.valuesOf("select 1 from baton.job")).length === 0);
      // The machine is suspended for nine days in a pass of retention: after the keys are pruned, and before the step's job is deleted.
      const steps = pruneJobs(baton.db, { finishedDays: 7, deadDays: 30 });
      for (const [name, step] of Object.entries(steps)) {
        if (name === "job_ended") await baton.skip(9 * 24);
        await step();
      }
      await baton.passDays(9);
      await baton.passDays(1);
      assert.deepEqual(await baton.valuesOf("select 1 from baton.job_ended"), []);
      isDown = false;

      await runs.retry(id);

      assert.deepEqual([(await runs.wait(id)).state, ids], ["succeeded", [ids[0], ids[0]]]);
      await baton.passDays(2);
      assert.deepEqual(await baton.valuesOf("select key from baton.idempotency"), []);
    });

  it("of a follow-up job lasts while its parent can be redriven", async (t) => {
    const baton = await aServer(t);
    const child = task({ name: "child", run: () => null });
    const ids: string[] = [];
    const run = async (_input: unknown, ctx: HandlerContext) => {
      const next = await ctx.enqueue(child, undefined);
      ids.push(next.id);
      await baton.reaches(next.id, "succeeded");
      if (ctx.job.attempt === 1) fail();
    };
    await baton.worker({ tasks: [child, task({ name: "parent", run })] });
    const parent = await baton.client.enqueue("parent", null);
    await baton.reaches(parent.id, "dead");
    await baton.passDays(3);

    await baton.client.redrive(parent.id);
    await parent.result();

    assert.deepEqual(ids, [ids[0], ids[0]]);
    await baton.passDays(2);
    assert.deepEqual(await baton.valuesOf("select key from baton.idempotency"), []);
  });
});

describe("a webhook's signal for a run that has ended", () => {
  it("is listed until it is resent, and then has one effect", async (t) => {
    const baton = await aServer(t);
    const { client } = baton;
    const key = aSigningKey("key");
    await client.secrets.set("key", key, { tasks: ["webhook:pay"] });
    await client.webhooks.put({
      name: "pay",
      scheme: "github",
      secrets: ["key"],
      signal: "paid",
      runId: "${body.run}",
    });
    await client.workflows.put({ name: "w", steps: { a: { wait: { signal: "paid" } } } });
    const run = await client.runs.start("w", null);
    await run.cancel();
    const text = JSON.stringify({ run: run.id, cents: 900 });
    const deliver = async () =>
      (
        await fetch(`${baton.url}/webhooks/default/pay`, {
          method: "POST",
          ...(await signed("github", key, { id: "1", text })),
        })
      ).text();
    const items = () => Array.fromAsync(client.undelivered.list());

    for (let count = 0; count < 2; count += 1) assert.match(await deliver(), /"discarded"/);
    const [item, ...others] = await items();
    assert.deepEqual([item?.preview, others, await baton.kinds()], [text, [], ["undelivered"]]);

    await client.runs.retry(run.id);
    await client.undelivered.resend([item?.id ?? ""]);

    assert.equal((await client.runs.wait(run.id)).state, "succeeded");
    await until(async () => (await items()).length === 0);
    assert.match(await deliver(), /"duplicate"/);
  });
});
