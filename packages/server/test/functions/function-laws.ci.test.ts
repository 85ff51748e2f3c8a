/** The laws of functions where they need a real server, worker and PostgreSQL. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import { durable, Fatal, OUTBOX_SQL, task, type WorkflowContext } from "@baton/sdk";
import { Kysely, PostgresDialect } from "kysely";
import type pg from "pg";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

describe("a durable function on a server", () => {
  const baton = new TestedBaton();
  const start = async (
    code: (ctx: WorkflowContext) => Promise<unknown>,
    name: string = randomUUID(),
  ) => {
    const made = durable({ name, run: (_input, ctx) => code(ctx) });
    const worker = await baton.worker({ workflows: [made] });
    return { made, worker, id: (await baton.client.runs.start(made, null)).id };
  };
  const endOf = async (id: string) => {
    const { state, error, unresolved } = await baton.client.runs.wait(id);
    return [state, error?.code, ...unresolved.map(({ step, reason }) => `${step} ${reason}`)];
  };
  const lose = () => Promise.reject(new Error("the response was lost"));

  it("keeps keys, results, ids, signals and decisions in a retry, as its dry run says", async () => {
    const [paid, seen]: [string[], string[]] = [[], []];
    const pay = task({ name: "pay", run: (id: string) => void paid.push(id) });
    await baton.worker({ tasks: [pay] });
    const { id } = await start(async (ctx) => {
      await ctx.step("reserve", () => 1, { compensate: () => 0 });
      const uuid = await ctx.uuid();
      await ctx.call("pay", pay, uuid, { idempotent: true });
      const approved = ctx.approval("review");
      await ctx.step(
        "link",
        async () => void (await baton.client.runs.approvalLink(ctx.run.id, "review")),
        { idempotent: true },
      );
      const received = [(await approved).comment, await ctx.waitFor("paid")];
      return ctx.step(
        "ship",
        ({ idempotencyKey }) => (seen.push(`${idempotencyKey} ${uuid}`) > 1 ? received : lose()),
        { maxAttempts: 1 },
      );
    });
    await baton.suspendedAt(id, "review");
    await baton.client.runs.signal(id, { name: "paid", payload: 5 });
    await baton.client.runs.approve(id, "review", { comment: "fine" });
    await endOf(id);

    const answers = {
      decisions: [
        { step: "ship", answer: "never_happened" },
        { step: "*", answer: "keep" },
      ],
    } as const;
    const plan = await baton.client.runs.planRetry(id, answers);
    await baton.client.runs.retry(id, answers);

    assert.deepEqual((await baton.client.runs.wait(id)).output, ["fine", 5]);
    const shipped = `${plan.steps.at(-1)?.idempotencyKey} ${paid.join()}`;
    assert.deepEqual(seen, [shipped, shipped]);
    assert.equal(
      plan.steps
        .map(({ step, action, isNewKey }) => `${action} ${step}${isNewKey ? " anew" : ""}`)
        .join(),
      "keep pay,keep link,keep uuid,run reserve anew,redeliver review,redeliver signal:paid,run ship",
    );
  });

  it("names what a forced cancel leaves, for an operator to undo or dismiss", async () => {
    const undone: string[] = [];
    const { id } = await start(async (ctx) => {
      for (const name of ["a", "b"])
        await ctx.step(name, () => name, { compensate: (own) => undone.push(own) });
      await ctx.sleep("long", "1d").catch(() => ctx.step("last", () => undone.push("last")));
    });
    await baton.suspendedAt(id, "long");

    await baton.client.runs.cancel(id, { force: true });
    assert.deepEqual(await endOf(id), [
      "cancelled",
      "run_cancelled",
      "a not_compensated",
      "b not_compensated",
    ]);
    await baton.client.runs.undo(id, "a");
    await endOf(id);
    await baton.client.runs.dismiss(id, "b");

    assert.deepEqual([await endOf(id), undone], [["cancelled", "run_cancelled"], ["a"]]);
  });

  it("keeps its output when a step in doubt is undone after its success", async () => {
    const calls: string[] = [];
    const { id } = await start((ctx) =>
      ctx
        .step("charge", () => calls.push("charge") > 1 || lose(), {
          maxAttempts: 1,
          idempotent: true,
          compensate: () => calls.push("refund"),
        })
        .catch(() => "invoice"),
    );
    assert.deepEqual(await endOf(id), ["succeeded", undefined, "charge in_doubt"]);

    await baton.client.runs.undo(id, "charge");

    assert.deepEqual(
      [await endOf(id), calls],
      [
        ["succeeded", undefined],
        ["charge", "charge", "refund"],
      ],
    );
    assert.equal((await baton.client.runs.get(id)).output, "invoice");
  });

  for (const [command, round] of [
    ["dismiss", 0],
    ["skip", 1],
  ] as const)
    it(`retries a step in doubt in round ${round} after a ${command}`, async () => {
      const { id } = await start((ctx) =>
        ctx.step("charge", lose, { maxAttempts: 1, compensate: () => 0 }),
      );
      await endOf(id);

      await baton.client.runs[command](id, command === "skip" ? "charge.compensate" : "charge");

      assert.deepEqual(await endOf(id), ["failed", "Error"]);
      const [planned] = (await baton.client.runs.planRetry(id)).steps;
      assert.equal(planned?.idempotencyKey, `${id}:1:${round}:charge`);
    });

  it("names what a restart leaves", async () => {
    const { id } = await start(async (ctx) => {
      await ctx.step("charge", () => 1, { compensate: () => 0 });
      if (ctx.run.generation === 1) await ctx.sleep("long", "1d");
    });
    await baton.suspendedAt(id, "long");

    await baton.client.runs.restart(id, undefined, {
      decisions: [{ step: "charge", answer: "again" }],
    });

    assert.deepEqual(await endOf(id), [
      "succeeded",
      undefined,
      "charge (generation 1) not_compensated",
    ]);
  });

  it("compensates when its own result cannot be stored, and when a compensation's input throws", async () => {
    const { id } = await start(async (ctx) => {
      await ctx.step("reserve", () => 1, { compensate: () => 0 });
      await ctx.step("charge", () => "{", { compensate: { call: "pay", input: JSON.parse } });
      return 5n;
    });
    assert.deepEqual(await endOf(id), [
      "failed",
      "compensation_failed",
      "charge compensation_failed",
    ]);

    await baton.client.runs.skip(id, "charge.compensate");

    assert.deepEqual(await endOf(id), ["failed", "invalid_result"]);
  });

  it("retries a child that has a step in doubt under that step's key, with the child's new input", async () => {
    const seen: [number, string][] = [];
    let count = 0;
    const child = durable({
      name: "doubting child",
      run: (n: number, ctx) =>
        ctx.step("charge", (step) => seen.push([n, step.idempotencyKey]) > 1 || lose(), {
          maxAttempts: 1,
          compensate: () => 0,
        }),
    });
    await baton.worker({ workflows: [child] });
    const { id } = await start(async (ctx) =>
      ctx.call(
        "child",
        child,
        await ctx.step("reserve", () => (count += 1), { compensate: () => 0 }),
      ),
    );
    await endOf(id);

    const { steps } = await baton.client.runs.planRetry(id);
    const decisions = steps.flatMap(({ step, danger }) =>
      danger ? { step, answer: "not_happened" as const } : [],
    );

    await baton.client.runs.retry(id, { decisions });

    assert.deepEqual(await endOf(id), ["succeeded", undefined]);
    assert.deepEqual(
      seen,
      [1, 2].map((n) => [n, seen[0]?.[1]]),
    );
  });

  it("pauses a retry whose code has renamed a step that was not undone", async () => {
    const keys = new Set<string>();
    const version = (name: string) => async (_input: unknown, ctx: WorkflowContext) => {
      await ctx.step("reserve", () => 1, { compensate: () => 0 });
      await ctx.step(name, ({ idempotencyKey }) => keys.add(idempotencyKey).size, {
        idempotent: true,
      });
      if (name === "charge") throw new Fatal("a bug");
    };
    const { id, made, worker } = await start((ctx) => version("charge")(null, ctx));
    await endOf(id);
    await worker.drain();
    const fixed = { name: made.name, run: version("pay") };
    const second = await baton.worker({ workflows: [durable(fixed)] });

    await baton.client.runs.retry(id, { decisions: [{ step: "charge", answer: "keep" }] });
    await until(async () => keys.size > 1 || (await baton.client.runs.get(id)).pause !== undefined);
    await second.drain();
    await baton.worker({ workflows: [durable({ ...fixed, renamed: { charge: "pay" } })] });

    assert.deepEqual([await endOf(id), keys.size], [["succeeded", undefined], 1]);
  });

  for (const winner of ["failed", "was undone"])
    it(`retries a race whose winner ${winner} while a loser was on its second step`, async () => {
      const advanced = Promise.withResolvers<void>();
      let isBroken = true;
      const check = () => assert.ok(!isBroken);
      const { id } = await start(async (ctx) => {
        const charge = () => advanced.promise.then(() => winner === "failed" && check());
        await ctx.race("race", {
          charge: ctx.step("charge", charge, {
            maxAttempts: 1,
            compensate: { byKey: () => ({ settled: true }) },
          }),
          async remind() {
            await ctx.step("mail", () => 1);
            const wait = ctx.sleep("wait", "1h");
            advanced.resolve();
            await wait;
          },
        });
        await ctx.step("ship", check, { maxAttempts: 1 });
      });
      assert.equal((await endOf(id))[0], "failed");
      isBroken = false;

      await baton.client.runs.retry(id);

      assert.deepEqual(await endOf(id), ["succeeded", undefined]);
    });

  it("refuses a retry that would repeat nothing, and names rerun", async () => {
    const { id } = await start(async (ctx) => {
      await ctx.step("charge", lose, { maxAttempts: 1 }).catch(() => ctx.step("notify", () => 1));
      throw new Fatal("no payment");
    });
    await endOf(id);

    await assert.rejects(baton.client.runs.retry(id), /repeat nothing.*charge.*rerun/);
  });

  it("retries without repeating a step once the code is fixed", async () => {
    const charge = (ctx: WorkflowContext) =>
      ctx.step("charge", lose, { maxAttempts: 1 }).catch(() => ctx.step("notify", () => 1));
    const { id, made, worker } = await start(async (ctx) => {
      await charge(ctx);
      throw new Fatal("no payment");
    });
    await endOf(id);
    await worker.drain();
    await baton.worker({
      workflows: [durable({ name: made.name, run: (_input, ctx) => charge(ctx) })],
    });

    await baton.client.runs.retry(id);

    const { state, warnings } = await baton.client.runs.wait(id);
    assert.equal(state, "succeeded");
    assert.match(warnings.join(), /repeated no step.*charge.*rerun/);
  });

  for (const [change, versions, end] of [
    ["a restart", [undefined, undefined], "RangeError"],
    ["a restart with a declared version", ["1", "1"], "RangeError"],
    ["a deployment", ["1", "2"], "paused"],
  ] as const)
    it(`ends with ${end} when it throws a RangeError after ${change}`, async () => {
      const [name, refunds] = [randomUUID(), [] as number[]];
      const deploy = (codeVersion: string | undefined) => {
        const run = async (_input: unknown, ctx: WorkflowContext) => {
          await ctx.step("charge", () => 5, { compensate: (cents) => refunds.push(cents) });
          await ctx.waitFor("go");
          throw new RangeError("too many items");
        };
        return baton.worker({ workflows: [durable({ name, run })], codeVersion });
      };
      const first = await deploy(versions[0]);
      const { id } = await baton.client.runs.start(name, null);
      await baton.suspendedAt(id, "signal:go");
      await first.drain();
      await deploy(versions[1]);

      await baton.client.runs.signal(id, { name: "go" });

      const outcome = async () => {
        const { pause, error } = await baton.client.runs.get(id);
        return pause === undefined ? error?.code : "paused";
      };
      await until(async () => (await outcome()) !== undefined);
      assert.deepEqual([await outcome(), refunds], [end, end === "paused" ? [] : [5]]);
    });

  it("lets an open step finish after a throw, and does not run it again after a cancel", async () => {
    let count = 0;
    const { id } = await start((ctx) =>
      Promise.all([
        ctx.step("mail", ({ signal }) => delay(3_600_000, (count += 1), { signal })),
        ctx.step("invalid", lose, { maxAttempts: 1 }),
      ]),
    );
    await until(async () => (await baton.steps(id)).includes("mail running"));

    await baton.client.runs.cancel(id);

    await endOf(id);
    assert.deepEqual([count, (await baton.steps(id)).includes("mail cancelled")], [1, true]);
  });

  it("compensates after two cancels without a worker", async () => {
    const { id, made, worker } = await start(async (ctx) => {
      await ctx.step("charge", () => 1, { compensate: () => 0 });
      try {
        await ctx.sleep("long", "1d");
      } finally {
        await ctx.cleanup(() => ctx.step("unlock", () => 1));
      }
    });
    await baton.suspendedAt(id, "long");
    await worker.drain();

    await Promise.all([baton.client.runs.cancel(id), baton.client.runs.cancel(id)]);
    await baton.worker({ workflows: [made] });

    assert.deepEqual(await endOf(id), ["cancelled", "run_cancelled"]);
    assert.deepEqual((await baton.steps(id)).slice(2), [
      "unlock succeeded",
      "charge.compensate succeeded",
    ]);
  });

  it("ends a child that swallows its stop", async () => {
    const child = durable({
      name: "stubborn",
      async run(_input, ctx) {
        for (;;) await ctx.sleep("poll", "1m").catch(() => 0);
      },
    });
    await baton.worker({ workflows: [child] });
    const { id } = await start((ctx) => ctx.call("child", child, null));
    await baton.suspendedAt(id, "child");
    const childId = (await baton.client.runs.get(id)).steps[1]?.childId ?? "";
    await baton.suspendedAt(childId, "poll");

    await baton.client.runs.cancel(id);

    assert.deepEqual(await endOf(id), ["cancelled", "run_cancelled"]);
    assert.deepEqual(await endOf(childId), ["cancelled", "run_cancelled", "poll~2 not_run"]);
  });

  it("goes on after an await that is no step, while another branch waits", async () => {
    const { id } = await start((ctx) =>
      Promise.all([ctx.waitFor("go"), delay(200).then(() => ctx.step("send", () => 1))]),
    );
    await until(async () => (await baton.steps(id)).includes("send succeeded"));

    await baton.client.runs.signal(id, { name: "go", payload: 0 });

    assert.deepEqual((await baton.client.runs.wait(id)).output, [0, 1]);
  });

  it("writes once in a transaction, although its commit is not acknowledged or its code throws", async () => {
    const { pool } = baton;
    await pool.query(`${OUTBOX_SQL} create table books (n serial, entry text)`);
    const db = new Kysely<{ books: { entry: string } }>({ dialect: new PostgresDialect({ pool }) });
    let commitCount = 0;
    const flaky = async (work: (tx: typeof db) => Promise<unknown>) => {
      await db.transaction().execute(work);
      if ((commitCount += 1) % 2 === 1) await lose();
    };
    const book = async (tx: typeof db, entry: string) => (
      await tx.insertInto("books").values({ entry }).execute(),
      entry
    );
    const retry = { baseMs: 1 };
    const { id } = await start(async (ctx) => {
      await ctx.transaction("a", flaky, (tx) => book(tx, "a'$1"), {
        retry,
        compensate: (entry, tx) => book(tx, `undo ${entry}`),
      });
      await ctx.transaction("b", db, (tx) => book(tx, "b"));
      await ctx.transaction(
        "c",
        pool,
        async (tx, { attempt }) => {
          await (tx satisfies pg.PoolClient).query("insert into books (entry) values ($1)", [
            `c${attempt}`,
          ]);
          if (attempt === 1) await lose();
        },
        { retry },
      );
      await ctx.transaction("d", db, (tx) => book(tx, "d").then(lose), {
        maxAttempts: 1,
        compensate: (_result, tx) => book(tx, "undo d"),
      });
    });

    assert.deepEqual(await endOf(id), ["failed", "Error"]);

    const { rows } = await pool.query("select entry from books order by n");
    assert.deepEqual(
      rows.map(({ entry }) => entry),
      ["a'$1", "b", "c2", "undo a'$1"],
    );
  });
});
