/** Decisions in retries, through the SDK, REST and the CLI of a real server. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createClient, durable, Fatal, task, type WorkflowContext } from "@baton/sdk";

import { runCli } from "../../packages/server/test/cli.ts";
import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { deciding, heldSteps } from "./a-shop.ts";

const effects = new Map<string, string[]>();
const failedOnce = new Set<string>();
const book = (order: string, effect: string) =>
  void effects.set(order, [...(effects.get(order) ?? []), effect]);
const isFirst = (order: string) => !failedOnce.has(order) && Boolean(failedOnce.add(order));
const act = (ctx: WorkflowContext, order: string, name: string, options = {}) =>
  ctx.step(name, () => book(order, name), options);
const ship = (ctx: WorkflowContext, order: string) =>
  ctx.step("ship", () => {
    if (isFirst(order)) throw new Fatal("The carrier is down.");
    book(order, "ship");
  });
const reserve = (ctx: WorkflowContext, order: string) =>
  ctx.step("reserve", () => (book(order, "reserve"), failedOnce.has(order) ? "Paris" : "Rome"), {
    compensate: () => book(order, "release"),
  });

const pay = durable({
  name: "pay",
  run: (order: string, ctx) =>
    ctx.step(
      "charge",
      (): unknown => {
        if (order.startsWith("declined") && isFirst(order)) throw new Fatal("Declined.");
        book(order, "charge");
        if (isFirst(order)) throw new Error("The response was lost.");
        return "second";
      },
      { compensate: () => book(order, "refund") },
    ),
});
const parent = durable({
  name: "parent",
  run: (order: string, ctx) => reserve(ctx, order).then(() => ctx.call("payment", pay, order)),
});
const locked = durable({
  name: "locked",
  async run(order: string, ctx) {
    try {
      await act(ctx, order, "lock");
      await ship(ctx, order);
    } finally {
      await ctx.cleanup(() => act(ctx, order, "unlock"));
    }
  },
});
const routed = durable({
  name: "routed",
  async run(order: string, ctx) {
    await act(ctx, order, `pay ${await reserve(ctx, order)}`, { idempotent: true });
    await ship(ctx, order);
  },
});

describe("a retry that could repeat or lose an effect", () => {
  const baton = new TestedBaton();
  const REFUSED = { code: "change_refused", message: /could repeat or lose/ };
  before(() => baton.worker({ workflows: [pay, parent, locked, routed] }));

  const failed = async (workflow: string, order: string, tags: string[] = []) =>
    (await baton.client.runs.wait((await baton.client.runs.start(workflow, order, { tags })).id))
      .id;

  it("takes the result of a charge that has happened over REST, as data", async () => {
    const [{ runs }, id] = [baton.client, await failed("pay", "rest")];
    const result = { $baton: "encoded:k::", $batonq: { value: 1 } };
    await assert.rejects(runs.retry(id), REFUSED);

    const response = await fetch(
      `http://127.0.0.1:${baton.server.httpPort}/api/v1/runs/${id}/retry`,
      {
        ...{ method: "POST", headers: { "content-type": "application/json" } },
        body: JSON.stringify({ decisions: [{ step: "charge", answer: "happened", result }] }),
      },
    );

    assert.equal(await response.text(), "");
    const { output, unresolved } = await runs.wait(id);
    assert.deepEqual([output, unresolved, effects.get("rest")], [result, [], ["charge"]]);
    assert.match(JSON.stringify(await runs.history(id)), /charge: happened/);
  });

  it("keeps the doubt of a charge that is run again", async () => {
    const [{ runs }, id] = [baton.client, await failed("pay", "again")];

    await runs.retry(id, { decisions: [{ step: "charge", answer: "again" }] });

    const { output, unresolved } = await runs.wait(id);
    assert.deepEqual([output, unresolved.map(({ reason }) => reason)], ["second", ["in_doubt"]]);
  });

  it("explains a released lock in the CLI, and locks again", async (t) => {
    const id = await failed("locked", "cli");
    const retry = (...flags: string[]) =>
      runCli(testCleanup(t), ["runs", "retry", id, ...flags, "--address", baton.server.address]);

    assert.match(
      (await retry("--dry-run")).stdout,
      /lock +decide: maybe_reversed[^]*unlock +decide: reaction[^]*--happened STEP/,
    );
    assert.equal((await retry("--not-happened", "lock", "--again", "unlock")).exitCode, 0);

    await baton.client.runs.wait(id);
    assert.deepEqual(effects.get("cli"), ["lock", "unlock", "lock", "ship", "unlock"]);
  });

  it("refuses answers that cannot be right, and asks about the later steps of a rerun", async () => {
    const [{ runs }, id] = [baton.client, await failed("locked", "wrong")];
    const lock = { step: "lock", answer: "again" } as const;
    for (const [other, message] of [
      [{ step: "unlok", answer: "again" }, /no decision about "unlok"/],
      [{ step: "unlock", answer: "again", result: 1 }, /only if it has happened/],
      [lock, /two decisions/],
    ] as const)
      await assert.rejects(runs.retry(id, { decisions: [lock, other] }), message);
    const decisions = [{ step: "*", answer: "not_happened" }] as const;
    const [bulk] = await runs.changeMany("retry", { workflow: "locked" }, { decisions });
    assert.ok(bulk?.refusal);
    await assert.rejects(runs.skip(id, "ship"), REFUSED);
    await assert.rejects(runs.rerun(id, "lock"), REFUSED);

    await runs.rerun(id, "lock", undefined, deciding({ unlock: "again" }));

    assert.deepEqual((await runs.wait(id)).warnings, []);
    assert.deepEqual(effects.get("wrong"), ["lock", "unlock", "lock", "ship", "unlock"]);
  });

  it("does the safe runs of many without answers, and only the runs that ask with them", async () => {
    const { runs } = baton.client;
    const filter = { tag: "bulk" };
    const ids = [
      await failed("pay", "lost", [filter.tag]),
      await failed("pay", "declined", [filter.tag]),
    ];
    for (const isDryRun of [true, false]) {
      const changes = await runs.changeMany("retry", filter, { isDryRun });
      assert.deepEqual(
        changes.flatMap((one) => (one.refusal ? one.runId : [])),
        [ids[0]],
      );
    }
    ids.push(await failed("pay", "declined too", [filter.tag]));

    await runs.changeMany("retry", filter, {
      decisions: [{ step: "charge", answer: "happened", result: null }],
    });

    assert.equal((await runs.wait(ids[2] ?? "")).state, "failed");
    await runs.wait(ids[0] ?? "");
    await runs.changeMany("retry", filter);
    for (const id of ids) assert.equal((await runs.wait(id)).state, "succeeded");
    for (const order of ["lost", "declined", "declined too"])
      assert.deepEqual(effects.get(order), ["charge"]);
  });

  for (const top of ["function", "graph"])
    it(`asks about a child's step before a ${top} above it repeats anything`, async () => {
      const { runs } = baton.client;
      const definition = { name: "top", steps: { only: { workflow: "parent", input: top } } };
      const { id } = await runs.start(top === "graph" ? { definition } : "parent", top);
      await runs.wait(id);
      await assert.rejects(runs.retry(id), REFUSED);
      const { step = "" } = (await runs.planRetry(id)).steps[0] ?? {};

      await runs.retry(id, { decisions: [{ step, answer: "happened", result: "first" }] });
      const [held = ""] = await heldSteps(runs, id);
      await runs.retry(id, deciding({ [held]: "happened" }));

      assert.equal((await runs.wait(id)).state, "succeeded");
      assert.deepEqual(effects.get(top), ["reserve", "charge", "release", "reserve"]);
    });

  it("asks before a graph goes on behind its finally steps", async () => {
    const { runs } = baton.client;
    const free = { workflow: "pay", input: "free" };
    failedOnce.add(free.input);
    const steps = {
      lock: free,
      work: { workflow: "pay", input: "declined in a graph", needs: ["lock"] },
    };
    const { id } = await runs.start(
      { definition: { name: "g", steps, finally: { unlock: free } } },
      null,
    );
    await runs.wait(id);

    await assert.rejects(
      runs.retry(id),
      /charge@\S+: Baton cannot tell.*charge@\S+: The step began after/,
    );
  });

  it("pauses before another path passes an effect, and goes on without a deployment", async () => {
    const [{ runs }, id] = [baton.client, await failed("routed", "path")];
    await runs.retry(id, deciding({ "pay Rome": "happened" }));
    await until(async () => (await runs.get(id)).pause !== undefined);
    assert.deepEqual(effects.get("path"), ["reserve", "pay Rome", "release", "reserve"]);
    const command = `: baton runs retry ${id} --happened 'pay Rome' --repair-count 1`;
    assert.match((await runs.get(id)).pause?.reason ?? "", new RegExp(`${command}$`));
    const { rows } = await baton.pool.query(
      `select result::json -> 'accept' ->> 'step' as step from baton.job_finished where run_id = $1`,
      [id],
    );
    assert.ok(rows.some(({ step }) => step === "pay Rome"));

    await runs.retry(id, { decisions: [{ step: "pay Rome", answer: "happened" }] });

    assert.equal((await runs.wait(id)).state, "succeeded");
    assert.deepEqual(effects.get("path")?.slice(4), ["pay Paris", "ship"]);
  });
});

describe("a given result that the function cannot read", () => {
  const baton = new TestedBaton();
  const charge = (order: string): { id: string } => {
    book(order, "charge");
    throw new Error("The response was lost.");
  };
  const chargeTask = task({ name: "charge", run: charge });
  const checkout = durable({
    name: "checkout",
    async run(order: string, ctx) {
      const options = { idempotent: false, compensate: () => book(order, "refund") };
      const receipt = await (order === "a call"
        ? ctx.call("charge", chargeTask, order, options)
        : ctx.step("charge", () => charge(order), options));
      await act(ctx, order, `ship ${receipt.id.trim()}`);
    },
  });
  before(() => baton.worker({ tasks: [chargeTask], workflows: [checkout] }));

  for (const [order, codec, reason] of [
    ["a step", undefined, /given for charge/],
    ["a call", undefined, /given for charge/],
    ["an unknown key", `staging:${Buffer.alloc(32, 1).toString("base64")}`, /key "staging"/],
  ] as const)
    it(`pauses the run until it is corrected, with ${order}`, async (t) => {
      const { runs } = baton.client;
      const operator = createClient({ address: baton.server.address, codec });
      t.after(() => operator.close());
      const happened = (result: unknown) =>
        ({ decisions: [{ step: "charge", answer: "happened", result }] }) as const;
      const { id } = await runs.start(checkout, order);
      const pauseOrEnd = async () => {
        await until(() => runs.get(id).then((run) => run.state !== "running" || !!run.pause));
        const { pause, state } = await runs.get(id);
        return pause?.reason ?? state;
      };
      await runs.wait(id);
      for (const wrong of [{ ID: "ch_1" }, null]) {
        await operator.runs.retry(id, happened(wrong));
        assert.match(await pauseOrEnd(), reason);
      }

      await runs.retry(id, happened({ id: "ch_1" }));

      assert.equal(await pauseOrEnd(), "succeeded");
      assert.deepEqual(effects.get(order), ["charge", "ship ch_1"]);
    });
});
