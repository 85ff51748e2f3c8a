/** `runs.retry(id)` as programs of 0.3 call it. Each harmless function has a harmful twin, which must not go through. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Fatal, workflow, type WorkflowContext } from "@baton/sdk";
import { createClient } from "@baton/sdk/v2";

import { runCli } from "../../packages/server/test/cli.ts";
import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";

type Code = (ctx: WorkflowContext) => Promise<unknown>;

describe("a retry without decisions", () => {
  const baton = new TestedBaton();
  const REFUSED = { code: "change_refused" };
  /** By idempotency key: the service applies each once. */
  const effects = new Map<string, string>();
  let [isDown, count] = [true, 0];
  const act =
    (name: string, options = {}): Code =>
    (ctx) =>
      ctx.step(name, ({ idempotencyKey }) => (effects.set(idempotencyKey, name), name), options);
  const failing =
    (name: string, error: Error): Code =>
    (ctx) =>
      ctx.step(
        name,
        ({ idempotencyKey }) =>
          isDown ? Promise.reject(error) : void effects.set(idempotencyKey, name),
        { maxAttempts: 1 },
      );
  const inDoubt = (name: string) => failing(name, new Error("The response was lost."));
  const declined = (name: string) => failing(name, new Fatal("Declined."));
  const inTurn =
    (...codes: Code[]): Code =>
    async (ctx) => {
      for (const code of codes) await code(ctx);
    };
  const orElse =
    (work: Code, reaction: Code): Code =>
    (ctx) =>
      work(ctx).catch(async (error: unknown) => {
        await reaction(ctx);
        throw error;
      });
  const cleaning =
    (work: Code, name: string): Code =>
    async (ctx) => {
      try {
        await work(ctx);
      } finally {
        await ctx.cleanup(() => act(name)(ctx));
      }
    };
  const charge = act("charge", { compensate: () => void effects.set("undo", "refund") });
  const callChild: Code = (ctx) => ctx.call("child", { workflow: `child-${count}` }, null);
  const alerting = orElse(inDoubt("ship"), act("alert"));

  async function failed(parent: Code, child = parent, isDurable = true): Promise<string> {
    [isDown, count] = [true, count + 1];
    effects.clear();
    const workflows = Object.entries({ parent, child }).map(([name, code]) => {
      const options = {
        name: `${name}-${count}`,
        run: (_: unknown, ctx: WorkflowContext) => code(ctx),
      };
      return isDurable ? durable(options) : workflow(options);
    });
    await baton.worker({ workflows });
    const { id } = await baton.client.runs.start(`parent-${count}`, null);
    await baton.client.runs.wait(id);
    isDown = false;
    return id;
  }

  async function retried(id: string): Promise<string> {
    const { runs } = baton.client;
    await runs.retry(id);
    await until(() => runs.get(id).then((run) => run.state !== "running" || !!run.pause));
    const { state, pause } = await runs.get(id);
    return `${pause ? "paused" : state}: ${[...effects.values()].join()}`;
  }

  for (const [title, [code, expected]] of Object.entries<[Code, string]>({
    "an alert": [alerting, "alert,ship"],
    "an alert and a refunded charge": [inTurn(charge, alerting), "charge,alert,refund,charge,ship"],
    "an alert about a refusal, and on to new work": [
      inTurn(orElse(declined("ship"), act("alert")), act("mail")),
      "alert,ship,mail",
    ],
    "a clean-up": [inTurn(cleaning(inDoubt("ship"), "tidy"), act("mail")), "tidy,ship,mail"],
    "a step that has followed a refunded charge": [
      inTurn(charge, act("read"), inDoubt("ship")),
      "charge,read,refund,charge,ship",
    ],
  }))
    it(`goes through with a warning after ${title}`, async () => {
      const id = await failed(code);

      assert.equal(await retried(id), `succeeded: ${expected}`);
      assert.match((await baton.client.runs.get(id)).warnings.join(), /idempotency keys/);
    });

  it("goes through in the older form, and in a child run", async () => {
    assert.equal(await retried(await failed(alerting, alerting, false)), "succeeded: alert,ship");
    const id = await failed(callChild, inTurn(charge, act("read"), declined("ship")));
    assert.equal(await retried(id), "succeeded: charge,read,refund,charge,ship");
  });

  const refunding = orElse(inDoubt("pay"), act("refund"));
  for (const [title, codes] of Object.entries<[Code, Code?]>({
    "a payment may have been refunded": [
      inTurn(act("pay"), orElse(declined("ship"), act("refund"))),
    ],
    "a payment may have been refunded, and both steps are idempotent": [
      inTurn(
        act("pay", { idempotent: true }),
        orElse(declined("ship"), act("refund", { idempotent: true })),
      ),
    ],
    "a step is not idempotent": [
      inTurn(charge, act("wire", { idempotent: false }), declined("ship")),
    ],
    "a shorter list could give a key to another payee": [
      inTurn(charge, (ctx) => ctx.step("unpaid", () => ["ann", "bob"]), inDoubt("pay")),
    ],
    "a reaction is not idempotent": [orElse(declined("ship"), act("wire", { idempotent: false }))],
    "a parent would ship what its child has refunded": [inTurn(callChild, act("ship")), refunding],
    "a parent has refunded what its child may have paid": [
      orElse(callChild, act("refund")),
      inDoubt("pay"),
    ],
  }))
    it(`is refused if ${title}`, async () => {
      await assert.rejects(baton.client.runs.retry(await failed(...codes)), REFUSED);
    });

  it("pauses before it ships, if a payment in doubt may have been refunded", async () => {
    const code = inTurn(refunding, act("ship"));
    for (const isDurable of [true, false])
      assert.equal(await retried(await failed(code, code, isDurable)), "paused: refund,pay");
  });

  it("pauses before work outside of its lock", async () => {
    const id = await failed(cleaning(inTurn(inDoubt("lock"), act("ship")), "unlock"));

    assert.equal(await retried(id), "paused: unlock,lock");
  });

  it("is refused where a worker of 0.3 would not pause", async () => {
    const id = await failed(inTurn(refunding, act("ship")));
    await baton.pool.query("update baton.worker set sdk = 'baton-sdk-js/0.3.0'");

    await assert.rejects(baton.client.runs.retry(id), REFUSED);
  });

  it("is refused under the current defaults, whose programs can decide", async (t) => {
    const client = createClient({ address: baton.server.address });
    t.after(() => client.close());
    const id = await failed(alerting);
    const filter = { workflow: `parent-${count}` };

    await assert.rejects(client.runs.retry(id), REFUSED);
    assert.match((await client.runs.changeMany("retry", filter))[0]?.refusal ?? "", /could repeat/);
    assert.deepEqual(await client.runs.changeMany("cancel", filter), []);
  });

  it("has a plan that still offers the decisions, and no refusal in a bulk dry run", async () => {
    const [{ runs }, id] = [baton.client, await failed(alerting)];

    const { steps, warnings } = await runs.planRetry(id);
    const changes = await runs.changeMany(
      "retry",
      { workflow: `parent-${count}` },
      { isDryRun: true },
    );

    assert.deepEqual(
      steps.map(({ action }) => action),
      ["decide", "decide"],
    );
    assert.match(warnings.join(), /without decisions goes through/);
    assert.deepEqual(
      changes.map(({ refusal }) => refusal),
      [undefined],
    );
  });

  it("pauses with a command whose step the worker sends as a field", async () => {
    const { client } = baton;
    const id = await failed(inTurn(alerting, act("bill")));

    await client.runs.retry(id);

    await until(async () => (await client.runs.get(id)).pause !== undefined);
    const { pause } = await client.runs.get(id);
    const { rows } = await baton.pool.query(
      `select result::json -> 'accept' ->> 'step' as step from baton.job_finished where run_id = $1`,
      [id],
    );
    assert.match(
      pause?.reason ?? "",
      new RegExp(`: baton runs retry ${id} --happened alert --repair-count 1$`),
    );
    assert.ok(rows.some(({ step }) => step === "alert"));
  });

  it("is refused by the CLI with --require-decisions, alone and in bulk", async (t) => {
    const id = await failed(alerting);
    const flags = ["--require-decisions", "--address", baton.server.address];
    const bulk = ["change", "retry", "--workflow", `parent-${count}`];

    for (const command of [["retry", id], bulk, [...bulk, "--yes"]]) {
      const { exitCode, stdout, stderr } = await runCli(testCleanup(t), [
        "runs",
        ...command,
        ...flags,
      ]);

      assert.notEqual(exitCode, 0);
      assert.match(stdout + stderr, /\bship\b/);
    }
    assert.equal((await baton.client.runs.get(id)).state, "failed");
  });

  it("prints its warning in a bulk retry, and in the dry run before it", async (t) => {
    const id = await failed(alerting);
    const bulk = ["runs", "change", "retry", "--workflow", `parent-${count}`];

    for (const flags of [[], ["--yes"]]) {
      const { exitCode, stderr } = await runCli(testCleanup(t), [
        ...bulk,
        ...flags,
        "--address",
        baton.server.address,
      ]);

      assert.equal(exitCode, 0);
      assert.match(
        stderr,
        new RegExp(`warning: run ${id}: .*idempotency keys[^]*--require-decisions`),
      );
    }
  });
});
