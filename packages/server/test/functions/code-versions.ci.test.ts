/** Code versions of workers and runs: pins, moves, and versions without a worker. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it } from "node:test";

import { durable, type DurableSettings, type WorkflowContext } from "@baton/sdk";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

type Code = (ctx: WorkflowContext<unknown>, version: string, input: unknown) => Promise<unknown>;

/** Returns the versions that have run its two steps. */
const order: Code = async (ctx, version) => {
  const first = await ctx.step("charge", () => version);
  await ctx.waitFor("go");
  return [first, await ctx.step("ship", () => version)];
};

describe("the code version of a run", () => {
  const baton = new TestedBaton();
  const aFunction = (usual: Code = order) => {
    const name = randomUUID();
    const deploy = (
      codeVersion: string,
      code = usual,
      settings: Omit<DurableSettings, "name"> = { pin: true },
      options: { readonly version?: string; readonly queues?: string[] } = {},
    ) => {
      const run = (input: unknown, ctx: WorkflowContext<unknown>) => code(ctx, codeVersion, input);
      const workflows = [durable({ name, ...settings, run })];
      return baton.worker({ workflows, codeVersion, ...options });
    };
    const start = async (input: unknown = null) => (await baton.client.runs.start(name, input)).id;
    const suspended = async (input: unknown = null) => {
      const id = await start(input);
      await baton.suspendedAt(id, "signal:go");
      return id;
    };
    return { name, deploy, start, suspended };
  };
  const get = (id: string) => baton.client.runs.get(id);
  const go = (id: string) => baton.client.runs.signal(id, { name: "go" });
  const outputOf = async (id: string) => (await baton.client.runs.wait(id)).output;
  const waitsForVersion = (id: string) =>
    until(async () =>
      JSON.stringify(await baton.client.explain("run", id)).includes("code_version_missing"),
    );

  it("is listed for each worker that has added to an unpinned run", async () => {
    const { name, deploy, suspended } = aFunction();
    const first = await deploy("1", order, {});
    const id = await suspended();
    await first.drain();
    await deploy("2", order, {});

    await go(id);

    const { output, codeVersions, pinnedVersion } = await baton.client.runs.wait(id);
    assert.deepEqual([output, codeVersions, pinnedVersion], [["1", "2"], ["1", "2"], undefined]);
    const { codeVersions: own, labels } = (await baton.client.workers()).findLast(
      ({ state }) => state === "active",
    ) ?? { labels: {} };
    assert.deepEqual([own, labels], [{ [name]: "2" }, {}]);
    await assert.rejects(baton.client.runs.move(id, { to: "2" }), /already finished/);
  });

  it("keeps a pinned run waiting for its version, and says so", async () => {
    const { name, deploy, suspended } = aFunction();
    const first = await deploy(">=1");
    const id = await suspended();
    await first.drain();
    await deploy("2");
    const other = await suspended();

    assert.match((await get(id)).warnings.join(), /No connected worker has the code version ">=1"/);
    const { findings } = await baton.client.diagnose();
    const finding = findings.find(({ message }) => message.includes(name));
    assert.match(finding?.message ?? "", /^1 run .* pinned to the code version ">=1"/);
    const listed = await Array.fromAsync(baton.client.runs.list({ pinnedVersion: "2" }));
    assert.deepEqual(
      listed.map((run) => [run.id, run.pinnedVersion]),
      [[other, "2"]],
    );
    await go(id);
    await waitsForVersion(id);

    await deploy(">=1");
    const { output, warnings, pinnedVersion } = await baton.client.runs.wait(id);
    assert.deepEqual([output, warnings, pinnedVersion], [[">=1", ">=1"], [], ">=1"]);
  });

  it("stays when the first job is lost after a plain record", async () => {
    const reached = Promise.withResolvers<void>();
    const { deploy, start } = aFunction();
    const first = await deploy("1", async (ctx) => {
      await ctx.step("charge", () => "1");
      await ctx.step("hang", () => (reached.resolve(), new Promise(() => undefined)));
    });
    const id = await start();
    await reached.promise;
    await deploy("2");

    await first.stop();

    await waitsForVersion(id);
    assert.deepEqual((await get(id)).codeVersions, ["1"]);
    await baton.client.runs.cancel(id, { force: true });
  });

  it("is open again in a new generation and after a restart, but not in a retry", async () => {
    const { deploy, suspended } = aFunction(async (ctx, version, input) => {
      await ctx.waitFor("go");
      if (input === "loop") return ctx.continueAsNew(null);
      throw new Error(version);
    });
    const first = await deploy("1");
    const [looping, restarted, failed] = [
      await suspended("loop"),
      await suspended(),
      await suspended(),
    ];
    await go(failed);
    await baton.client.runs.wait(failed);
    await deploy("2", undefined, { pin: true, requires: { version: ">=2" } }, { version: "2" });

    await go(looping);
    await until(async () => (await get(looping)).pinnedVersion === "2");
    await first.drain();
    await baton.client.runs.restart(restarted);
    await baton.client.runs.retry(failed);

    await until(async () => (await get(restarted)).pinnedVersion === "2");
    await waitsForVersion(failed);
    await baton.client.runs.move(failed, { to: "2" });
    assert.equal((await baton.client.runs.wait(failed)).error?.message, "2");
  });

  it("moves the runs that fit, and leaves the others with their reasons", async () => {
    const { name, deploy, suspended } = aFunction();
    const first = await deploy("1", async (ctx, version, input) => {
      if (input === "odd") await ctx.step("hold", () => 1, { compensate: () => 0 });
      return order(ctx, version, input);
    });
    const [idle, odd, queued] = [await suspended(), await suspended("odd"), await suspended()];
    await first.drain();
    await deploy("2");
    await Promise.all([go(queued), go(odd)]);
    const filter = { workflow: name, pinnedVersion: "1" };

    const planned = await baton.client.runs.moveMany(filter, { to: "2", isDryRun: true });
    assert.equal((await baton.client.runs.count(filter)).counts?.running, 3);
    const moves = await baton.client.runs.moveMany(filter, { to: "2" });

    assert.deepEqual(moves, planned);
    assert.deepEqual(
      moves.map(({ runId, refusal }) => [runId, refusal?.includes("hold")]),
      [
        [queued, undefined],
        [odd, true],
        [idle, undefined],
      ],
    );
    await go(idle);
    assert.deepEqual(await Promise.all([idle, queued].map(outputOf)), [
      ["1", "2"],
      ["1", "2"],
    ]);
    const { items } = await baton.client.runs.history(idle);
    assert.deepEqual(
      items.map(({ kind, reason }) => [kind, reason]),
      [["moved", "from 1 to 2"]],
    );
    assert.equal((await get(odd)).pause, undefined);
    await deploy("1", async (ctx, version, input) => {
      await ctx.step("hold", () => 1, { compensate: () => 0 });
      return order(ctx, version, input);
    });
    assert.deepEqual(await outputOf(odd), ["1", "1"]);
  });

  it("checks the records that the old version adds while the move waits for it", async () => {
    const [reached, release] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const { deploy, start } = aFunction();
    await deploy("1", async (ctx) => {
      await ctx.step("charge", () => "1");
      await ctx.step("late", () => (reached.resolve(), release.promise), { compensate: () => 0 });
      await ctx.waitFor("go");
    });
    const id = await start();
    await reached.promise;
    await deploy("2");

    const moved = baton.client.runs.move(id, { to: "2" });
    release.resolve();

    await assert.rejects(moved, { code: "change_refused", message: /late/ });
    assert.equal((await get(id)).pinnedVersion, "1");
  });

  it("moves a cancelled run, whose compensations then run, to another queue", async () => {
    const refunds: string[] = [];
    const { deploy, suspended } = aFunction(async (ctx, version) => {
      await ctx.step("charge", () => 1, { compensate: () => refunds.push(version) });
      await ctx.waitFor("go");
    });
    const first = await deploy("1");
    const [kept, id] = [await suspended(), await suspended()];
    await deploy("2", undefined, { pin: true, queue: "fast" }, { queues: ["fast"] });
    await go(kept);
    await baton.client.runs.wait(kept);
    await first.drain();
    await baton.client.runs.cancel(id);
    await waitsForVersion(id);

    await baton.client.runs.move(id, { to: "2" });

    assert.deepEqual([(await baton.client.runs.wait(id)).state, refunds], ["cancelled", ["2"]]);
  });

  it("leaves a paused run paused when it moves", async () => {
    const { deploy, suspended } = aFunction();
    await deploy("1");
    const id = await suspended();
    await deploy("2");
    await baton.client.runs.pause(id);
    await go(id);

    await baton.client.runs.move(id, { to: "2" });

    assert.deepEqual(
      [(await get(id)).activity, await baton.steps(id)],
      ["paused", ["charge succeeded", "signal:go succeeded"]],
    );
    await baton.client.runs.resume(id);
    assert.deepEqual(await outputOf(id), ["1", "2"]);
  });

  it("refuses moves that name no runs, or a version without a worker", async () => {
    const { name, deploy, suspended } = aFunction();
    await deploy("1");
    const id = await suspended();
    const { runs } = baton.client;

    await assert.rejects(runs.move(id, { to: "typo" }), /No connected worker has .*"typo"/);
    await assert.rejects(runs.move(id, { to: "" }), { code: "invalid_argument" });
    await assert.rejects(runs.move(randomUUID(), { to: "1" }), { code: "run_not_found" });
    await assert.rejects(runs.moveMany({ workflow: name }, { to: "1" }), /pinnedVersion/);
    await runs.move(id, { to: "1" });
    assert.deepEqual((await runs.history(id)).items, []);
  });

  it("pins as the running code declares, also after a rollback", async () => {
    const { name, deploy } = aFunction();
    const pins = [];
    for (const settings of [{}, { pin: true }, {}, { pin: false }, { pin: true }]) {
      await (await deploy("1", order, settings)).drain();
      pins.push((await baton.client.workflows.get(name)).definition.pin);
    }

    assert.deepEqual(pins, [undefined, true, undefined, false, true]);
  });

  it("is not pinned by a graph", async () => {
    const { workflows } = baton.client;
    const graph = { name: "g", pin: true, steps: { one: { pass: 1 } } };
    await assert.rejects(workflows.put(graph), /pin is only for a workflow with function/);
  });
});
