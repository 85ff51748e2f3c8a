/** Pinned runs and bulk dismissals as operators meet them: through the CLI, in numbers, and under stress. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it, type TestContext } from "node:test";

import { durable, task, type DurableSettings, type WorkflowContext } from "@baton/sdk";

import { LANES_MAX } from "../../src/base/limits.ts";
import { runCli } from "../cli.ts";
import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

type Code = (ctx: WorkflowContext<unknown>, version: string) => Promise<unknown>;

const order: Code = async (ctx, version) => {
  await ctx.step("charge", () => version, { compensate: () => 0 });
  await ctx.waitFor("go");
  return ctx.step("ship", () => version);
};

describe("pinned runs in operation", () => {
  const baton = new TestedBaton();
  const aFunction = (code = order, settings: Omit<DurableSettings, "name"> = {}) => {
    const name = randomUUID();
    const deploy = (codeVersion: string) => {
      const run = (_input: unknown, ctx: WorkflowContext<unknown>) => code(ctx, codeVersion);
      const workflows = [durable({ name, pin: true, ...settings, run })];
      return baton.worker({ workflows, codeVersion, name: `${name}-${codeVersion}` });
    };
    const start = async () => (await baton.client.runs.start(name, null)).id;
    const suspended = async () => {
      const id = await start();
      await baton.suspendedAt(id, "signal:go");
      return id;
    };
    return { name, deploy, start, suspended };
  };
  const cli = async (t: TestContext, line: string) => {
    const env = { BATON_ADDRESS: baton.server.address, COLUMNS: "250" };
    const { exitCode, stdout, stderr } = await runCli(t, line.split(" "), { env });
    return `${stdout}${stderr}exit ${exitCode}`;
  };
  const get = (id: string) => baton.client.runs.get(id);
  const go = (id: string) => baton.client.runs.signal(id, { name: "go" });

  it("are shown, counted and moved", async (t) => {
    const counted = async () =>
      (await baton.client.risks()).find(({ kind }) => kind === "code_version_missing")?.count ?? 0;
    const { name, deploy, suspended } = aFunction();
    const first = await deploy("v1");
    const [id, other] = [await suspended(), await suspended()];
    await first.drain();
    await deploy("v2");
    await go(id);
    const move = `runs move --workflow ${name} --from v1 --to`;

    assert.equal(await counted(), 2);
    assert.match(await cli(t, "workers"), /active .* v2 /);
    assert.match(await cli(t, `runs status ${other}`), /pinned to +v1\n[^]*No connected worker/);
    assert.match(await cli(t, `explain ${id}`), /The run is pinned/);
    assert.match(await cli(t, "runs list --pinned-version v1"), /PINNED TO/);
    assert.match(await cli(t, "doctor"), /2 runs .* are pinned/);
    assert.match(
      await cli(t, `${move} v3`),
      /No connected worker[^]*2 runs cannot move[^]*exit [^0]/,
    );
    assert.match(await cli(t, `runs move ${id} --from v1 --to v2`), /Expected either/);
    assert.match(await cli(t, `${move} v2 --dry-run`), /2 runs can move.\nexit 0/);
    assert.match(await cli(t, `runs move ${other} --to v2`), /is pinned to v2.\nexit 0/);
    assert.match(await cli(t, `${move} v2`), /Moved: 1 run.\nexit 0/);
    assert.deepEqual([(await baton.client.runs.wait(id)).output, await counted()], ["v2", 0]);
  });

  it("are dismissed from the CLI only as the dry run has shown them", async (t) => {
    const { name, deploy, suspended } = aFunction();
    await deploy("1");
    const abandon = async () => baton.client.runs.cancel(await suspended(), { force: true });
    const dismiss = `runs dismiss --workflow ${name} --step charge`;
    const preview = async () => /--confirm (\w+)/.exec(await cli(t, dismiss))?.[1];
    await abandon();
    const stale = await preview();
    await abandon();

    assert.match(await cli(t, `${dismiss} --confirm ${stale}`), /none was dismissed/);
    assert.match(await cli(t, "runs dismiss --yes"), /Expected either/);
    assert.match(await cli(t, `runs dismiss --tag= --yes`), /empty/);
    assert.match(await cli(t, `${dismiss} --confirm ${await preview()}`), /Dismissed: 2 steps/);
    assert.match(await cli(t, `${dismiss} --yes`), /No unresolved step matches/);
  });

  it("move, change and are dismissed beyond one page", async () => {
    const { runs } = baton.client;
    const { name, deploy, start } = aFunction();
    const first = await deploy("1");
    await Promise.all(Array.from({ length: 130 }, start));
    const on = (pinnedVersion: string) => ({ workflow: name, pinnedVersion });
    await until(async () => (await runs.count(on("1"))).activities?.waiting === 130);
    await first.drain();
    await deploy("2");

    const moves = await runs.moveMany(on("1"), { to: "2" });

    assert.deepEqual([moves.length, moves.filter(({ refusal }) => refusal)], [130, []]);
    assert.deepEqual(await runs.changeMany("cancel", on("1")), []);
    await Promise.all(moves.map(({ runId }) => runs.cancel(runId, { force: true })));
    const steps = await Array.fromAsync(runs.unresolved({ workflow: name }));
    const dismissals = await runs.dismissMany(steps);
    assert.deepEqual(
      dismissals.map(({ runId, refusal }) => refusal ?? runId),
      moves.map(({ runId }) => runId),
    );
  });

  it("run each step once while they are moved back and forth", async () => {
    const effects: string[] = [];
    const { name, deploy, start } = aFunction(async (ctx) => {
      for (let round = 0; round < 15; round += 1) {
        await ctx.step("pay", ({ idempotencyKey }) => effects.push(idempotencyKey));
        await ctx.sleep("rest", 40);
      }
    });
    await Promise.all([deploy("1"), deploy("2")]);
    const ids = await Promise.all(Array.from({ length: 8 }, start));
    const ended = Promise.all(ids.map((id) => baton.client.runs.wait(id)));
    const shuttle = (pinnedVersion: string, to: string) =>
      until(async () => {
        await baton.client.runs.moveMany({ workflow: name, pinnedVersion }, { to });
        return (await baton.client.runs.count({ workflow: name })).counts?.running === 0;
      });

    await Promise.all([shuttle("1", "2"), shuttle("2", "1")]);

    const runs = await ended;
    assert.deepEqual(new Set(runs.map(({ state }) => state)), new Set(["succeeded"]));
    assert.deepEqual([effects.length, new Set(effects).size], [120, 120]);
    assert.ok(runs.some(({ codeVersions }) => codeVersions.length === 2));
  });

  it("stay and go on if the check is never taken, or the run is cancelled during it", async () => {
    const { name, deploy, suspended } = aFunction();
    await deploy("1");
    const [id, cancelled] = [await suspended(), await suspended()];
    await deploy("2");
    await baton.client.holds.pause("worker", `${name}-2`);
    const moves = Promise.allSettled(
      [id, cancelled].map((one) => baton.client.runs.move(one, { to: "2" })),
    );
    for (const one of [id, cancelled])
      await until(async () => (await get(one)).activity === "active");

    await go(id);
    await baton.client.runs.cancel(cancelled);
    const { state, unresolved } = await baton.client.runs.wait(cancelled);
    await baton.server.skipTime(21_000);

    assert.deepEqual([state, unresolved], ["cancelled", []]);
    assert.equal((await baton.client.runs.wait(id)).output, "1");
    const [first, second] = (await moves).map((one) =>
      one.status === "rejected" ? String(one.reason) : "",
    );
    assert.match(first ?? "", /has completed the check/);
    assert.match(second ?? "", /cancelled/);
  });

  it("time out, sleep and undo on their own version", async () => {
    const undone: string[] = [];
    const { deploy, suspended } = aFunction(
      async (ctx, version) => {
        await ctx.step("charge", () => 1, { compensate: () => undone.push(version) });
        await Promise.all([ctx.waitFor("go"), ctx.sleep("nap", "10m")]);
      },
      { timeout: "1h" },
    );
    const first = await deploy("1");
    const [id, forced] = [await suspended(), await suspended()];
    await first.drain();
    await deploy("2");
    await baton.client.runs.cancel(forced, { force: true });

    await baton.client.runs.undo(forced, "charge");
    await baton.server.skipTime(3_700_000);

    await until(async () => (await get(id)).activity === "stopping");
    assert.deepEqual([undone, (await get(forced)).warnings.length], [[], 1]);
    await baton.client.runs.move(forced, { to: "2" });
    assert.equal((await baton.client.runs.wait(forced)).unresolvedCount, 0);
    await deploy("1");
    assert.equal((await baton.client.runs.wait(id)).error?.code, "run_timed_out");
    assert.deepEqual(undone, ["2", "1"]);
  });

  it("call tasks and children of any version, and keep theirs after a limited first step", async () => {
    const child = aFunction((ctx, version) => ctx.step("own", () => version));
    await Promise.all([
      child.deploy("7"),
      baton.worker({ tasks: [task({ name: "any", run: () => "task" })] }),
    ]);
    const { deploy, suspended } = aFunction(async (ctx, version) => {
      await ctx.step("limited", () => 0, { limit: { count: 1 } });
      await ctx.waitFor("go");
      return [await ctx.call("a", "any"), await ctx.call("b", { workflow: child.name }), version];
    });
    await deploy("1");
    const id = await suspended();
    await deploy("2");

    await go(id);

    assert.deepEqual((await baton.client.runs.wait(id)).output, ["task", "7", "1"]);
  });

  it("refuse conditions that would match more than was meant", async () => {
    const { runs } = baton.client;
    const filters: object[] = [{ reason: "doubt" }, { reason: "" }, { step: "" }, { setp: "a" }];
    for (const filter of filters)
      await assert.rejects(Array.fromAsync(runs.unresolved(filter)), { code: "invalid_argument" });
    for (const pinnedVersion of ["", "\0"])
      await assert.rejects(runs.changeMany("cancel", { pinnedVersion }), {
        code: "invalid_argument",
      });
  });

  it("resume when a move cures their mismatch", async () => {
    let isBroken = false;
    const { deploy, suspended } = aFunction(async (ctx, version) =>
      isBroken && version === "1" ? ctx.step("other", () => 0) : order(ctx, version),
    );
    await deploy("1");
    const id = await suspended();
    await deploy("2");
    isBroken = true;
    await go(id);
    await until(async () => (await get(id)).pause !== undefined);

    await baton.client.runs.move(id, { to: "2" });

    assert.equal((await baton.client.runs.wait(id)).output, "2");
  });

  it("are pinned by the first worker that has a version, with a warning", async () => {
    const { name, deploy, suspended } = aFunction();
    const first = await deploy("1");
    await baton.pool.query("update baton.worker set labels = labels - $1", [`baton.code:${name}`]);
    const id = await suspended();
    await assert.rejects(baton.client.runs.move(id, { to: "1" }), /not pinned/);
    await first.drain();
    await deploy("2");

    await go(id);

    const { pinnedVersion, warnings } = await baton.client.runs.wait(id);
    assert.equal(pinnedVersion, "2");
    assert.match(warnings.join(), /without a code version/);
  });

  it("fail before their first effect when the namespace has no room for their version", async () => {
    const effects: number[] = [];
    const { deploy, start } = aFunction((ctx) =>
      ctx.step("charge", () => effects.push(1), { compensate: () => 0 }),
    );
    await deploy("1");
    await baton.pool.query(
      `insert into baton.lane (namespace_id, queue, task)
       select 1, 'default', 't' || n from generate_series(1, $1::integer) as n`,
      [LANES_MAX],
    );

    const { error } = await baton.client.runs.wait(await start());

    assert.match(error?.message ?? "", /the limit is/);
    assert.deepEqual(effects, []);
  });
});
