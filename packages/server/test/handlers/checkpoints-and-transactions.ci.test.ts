/** What an attempt leaves for the next one, with a real server and SDK workers. */
import assert from "node:assert/strict";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { before, describe, it } from "node:test";

import { createOutbox, durable, Fatal, secret, task, type HandlerContext } from "@baton/sdk";
import { testContext } from "@baton/sdk/testing";

import { aTappedServer, type TappedServer } from "../combinations/a-tapped-server.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { crashing } from "./isolated-task.ts";

const cleanup = suiteCleanup();
let baton: TappedServer;
before(async () => {
  baton = await aTappedServer(cleanup, { BATON_SECRETS_KEY: randomBytes(32).toString("hex") });
  await baton.pool.query("create table ledger (mark text)");
});

async function aTask<Input>(
  run: (input: Input, ctx: HandlerContext) => unknown,
  worker: object = {},
) {
  const made = task({ name: randomUUID(), maxAttempts: 3, retry: { baseMs: 1 }, run });
  await baton.worker({ tasks: [made], ...worker });
  return made;
}
const resultOf = async (run: Parameters<typeof aTask>[0], input: unknown = null) =>
  (await baton.client.enqueue(await aTask(run), input)).result();
const codeOf = (call: () => unknown) =>
  Promise.try(call).then(
    () => "ok",
    (error: { code?: string; name: string }) => error.code ?? error.name,
  );

describe("a checkpoint", () => {
  it("reaches the next attempt, an operator, and a redrive", async () => {
    const looksOpaque = { $baton: "encoded:key::AAAA" };
    const one = await aTask(async (_: null, ctx) => {
      const { count = 0, data } =
        (await ctx.loadCheckpoint<{ count: number; data: object }>()) ?? {};
      if (count === 3) return data;
      await ctx.saveCheckpoint({ count: count + 1, data: looksOpaque });
      throw new Error("again");
    });
    const job = await baton.client.enqueue(one, null);
    await assert.rejects(job.result(), /again/);
    const response = await fetch(`http://127.0.0.1:${baton.server.httpPort}/api/v1/jobs/${job.id}`);
    const saved = { count: 3, data: looksOpaque };
    assert.deepEqual(
      [(await job.get()).checkpoint, Object(await response.json()).checkpoint],
      [saved, saved],
    );

    await baton.client.redrive(job.id);

    assert.deepEqual(await baton.client.job(job.id).result(), looksOpaque);
  });

  it("is the last of several saves that were not awaited", async () => {
    const result = await resultOf((_, ctx) => {
      for (let n = 1; n <= 20; n += 1) void ctx.saveCheckpoint(n);
      return ctx.loadCheckpoint();
    });

    assert.equal(result, 20);
  });

  it("is encrypted by the worker's codec", async () => {
    const one = await aTask(
      async (_: null, ctx) => {
        await ctx.saveCheckpoint("private".repeat(9_000));
        const { rows } = await baton.pool.query(
          "select value from baton.job_checkpoint where job_id = $1",
          [ctx.job.id],
        );
        seen.push(
          String(rows[0].value).startsWith('{"$baton":"encoded:one:'),
          (await ctx.loadCheckpoint()) === "private".repeat(9_000),
        );
      },
      { codec: `one:${randomBytes(32).toString("base64")}` },
    );
    const seen: boolean[] = [];

    await baton.client.enqueue(one, null);

    await until(() => seen.length > 0);
    assert.deepEqual(seen, [true, true]);
  });

  it("stays as it was when a value is too large, no JSON or a secret", async () => {
    await baton.client.secrets.set("token", "a-very-secret-value", { tasks: [] });

    const result = await resultOf(async (token, ctx) => {
      await ctx.saveCheckpoint(1);
      const codes = ["x".repeat(64 * 1024), 1n, undefined, { token }].map((bad) =>
        codeOf(() => ctx.saveCheckpoint(bad)),
      );
      return [...(await Promise.all(codes)), await ctx.loadCheckpoint()];
    }, secret("token"));

    assert.deepEqual(result, [
      "payload_too_large",
      "invalid_argument",
      "invalid_argument",
      "invalid_argument",
      1,
    ]);
  });

  it("can be saved during the grace period of a timeout, but not after the attempt", async () => {
    let first: HandlerContext | undefined;
    const one = await aTask(async (_: null, ctx) => {
      if (first !== undefined)
        return [await codeOf(() => first?.saveCheckpoint("late")), await ctx.loadCheckpoint()];
      first = ctx;
      await once(ctx.signal, "abort");
      await ctx.saveCheckpoint("stopped");
      throw ctx.signal.reason;
    });

    const job = await baton.client.enqueue(one, null, { attemptTimeout: "1s" });

    assert.deepEqual(await job.result(), ["LeaseLost", "stopped"]);
  });

  it("is saved although the response to its commit is lost", async (t) => {
    let lostCount = 0;
    t.after(() => void (baton.tap.see = () => undefined));
    baton.tap.see = ({ text }) =>
      text.includes("insert into baton.job_checkpoint") && lostCount++ === 0
        ? "lose_answer"
        : undefined;

    const result = await resultOf(
      async (_, ctx) => (
        await ctx.saveCheckpoint(7),
        [ctx.job.attempt, await ctx.loadCheckpoint()]
      ),
    );

    assert.deepEqual([result, lostCount], [[1, 7], 2]);
  });

  it("outlasts the crash of an isolated task's process", async () => {
    await baton.worker({ tasks: [crashing] });

    assert.equal(await (await baton.client.enqueue(crashing, null)).result(), 2);
  });

  it("is in memory in a test", async () => {
    const ctx = testContext({ checkpoint: { at: new Date(0) } });
    assert.deepEqual(await ctx.loadCheckpoint(), { at: "1970-01-01T00:00:00.000Z" });

    await ctx.saveCheckpoint(null);

    assert.deepEqual([ctx.checkpoints, await ctx.loadCheckpoint()], [[null], null]);
  });
});

describe("the transaction of a job", () => {
  const book = (ctx: Pick<HandlerContext, "transaction" | "job">, mark: string, name = "book") =>
    ctx.transaction(name, baton.pool, async (tx) => {
      await tx.query("insert into ledger values ($1)", [mark]);
      return ctx.job.attempt;
    });
  const takeLedger = async () =>
    (await baton.pool.query("delete from ledger returning mark")).rows
      .map(({ mark }) => String(mark))
      .sort();

  it("commits once through retries, a prune and a redrive, and is pruned when its job is gone", async () => {
    const one = await aTask(async (_: null, ctx) => {
      const results = [await book(ctx, "a", "first")];
      if (ctx.job.attempt > 1) results.push(await book(ctx, "b", "second"));
      if (ctx.job.attempt <= 3) throw new Error("after the commit");
      return results;
    });
    const prune = () =>
      createOutbox(baton.pool).prune({
        address: `127.0.0.1:${baton.server.grpcPort}`,
        olderThan: "1d",
      });
    const job = await baton.client.enqueue(one, null);
    await assert.rejects(job.result(), /after the commit/);
    await baton.pool.query(
      "update baton_outbox.step_result set created_at = created_at - interval '2 days'",
    );
    assert.equal(await prune(), 0);
    // The key marks the row of a job, also without the date that release 0.6 needs.
    await baton.pool.query(
      `update baton_outbox.step_result set created_at = now() - interval '2 days'
        where key = (select min(key) from baton_outbox.step_result where key like $1)`,
      [`${job.id}:%`],
    );
    assert.equal(await prune(), 0);

    await baton.client.redrive(job.id);

    assert.deepEqual(
      [await baton.client.job(job.id).result(), await takeLedger()],
      [
        [1, 2],
        ["a", "b"],
      ],
    );
    await baton.pool.query("delete from baton.job_finished where id = $1", [job.id]);
    assert.equal(await prune(), 2);
  });

  it("can be tried again after a rollback, but refuses its name after a commit", async () => {
    const result = await resultOf(async (_, ctx) => {
      const failing = () =>
        ctx.transaction("book", baton.pool, async (tx) => {
          await tx.query("insert into ledger values ('rolled back')");
          throw new RangeError();
        });
      const calls = [
        failing,
        () => book(ctx, "kept"),
        () => book(ctx, "twice"),
        () => book(ctx, "unnamed", ""),
      ];
      const codes = [];
      for (const call of calls) codes.push(await codeOf(call));
      return codes;
    });

    assert.deepEqual(
      [result, await takeLedger()],
      [["RangeError", "ok", "invalid_argument", "invalid_argument"], ["kept"]],
    );
  });

  it("commits once when two attempts overlap", async () => {
    const id = randomUUID();

    const results = await Promise.all(
      [1, 2].map((attempt) => book(testContext({ id, attempt }), "once")),
    );

    assert.deepEqual([new Set(results).size, await takeLedger()], [1, ["once"]]);
  });

  it("commits in each test that names no id", async () => {
    for (const mark of ["a", "b"]) await book(testContext(), mark);

    assert.deepEqual(await takeLedger(), ["a", "b"]);
  });

  it("belongs to one item of a batch, like a checkpoint", async () => {
    const some = task<string>({
      name: randomUUID(),
      batch: { size: 2, wait: "100ms" },
      retry: { baseMs: 1 },
      run: async (items) => {
        for (const item of items) {
          await book(item, item.input);
          if (item.job.attempt > 1) item.succeed(await item.loadCheckpoint());
          else await item.saveCheckpoint(item.input).then(() => item.fail(new Error("again")));
        }
      },
    });
    await baton.worker({ tasks: [some] });

    const jobs = await baton.client.enqueueMany(["a", "b"].map((input) => ({ task: some, input })));

    assert.deepEqual(
      [await Promise.all(jobs.map((job) => job.result())), await takeLedger()],
      [
        ["a", "b"],
        ["a", "b"],
      ],
    );
  });

  it("commits again, without the old checkpoint, when a debounce gives the job another input", async () => {
    const one = await aTask(async (mark: string, ctx) => {
      await book(ctx, mark);
      if (mark === "new") return (await ctx.loadCheckpoint()) ?? "none";
      await ctx.saveCheckpoint("half of the old input");
      throw new Error("again");
    });
    const options = {
      debounce: { key: "k", delayMs: 1 },
      retry: { base: "1h", jitter: "none" },
    } as const;
    const old = await baton.client.enqueue(one, "old", options);
    await until(async () => (await old.get()).failureCount === 1);

    const job = await baton.client.enqueue(one, "new", options);

    assert.deepEqual(
      [job.id, await job.result(), await takeLedger()],
      [old.id, "none", ["new", "old"]],
    );
  });

  it("commits once, and keeps the checkpoint, when the job's run is retried", async () => {
    const one = await aTask(async (_: null, ctx) => {
      await book(ctx, "step");
      if (await ctx.loadCheckpoint()) return "resumed";
      await ctx.saveCheckpoint(true);
      throw new Fatal("for a retry");
    });
    const caller = durable({
      name: randomUUID(),
      run: (_: null, ctx) => ctx.call("one", one, null),
    });
    await baton.worker({ tasks: [], workflows: [caller] });
    const run = await baton.client.runs.start(caller, null);
    await assert.rejects(run.result(), /for a retry/);

    await baton.client.runs.retry(run.id);

    assert.deepEqual([await run.result(), await takeLedger()], ["resumed", ["step"]]);
  });
});
