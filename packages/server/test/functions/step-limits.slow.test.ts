/** The limits of steps, judged by what their code observes. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import path from "node:path";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, durable, RateLimited, type StepContext, type StepLimit } from "@baton/sdk";
import { testFunction } from "@baton/sdk/testing";

import { randomOf } from "../../../torture/src/random.ts";
import { aServer, runCli, startCli } from "../cli.ts";
import { SEED } from "../seed.ts";
import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

/** How much later than its permit an attempt may start on a busy machine. */
const DELAY_MS_MAX = 200;
const retry = { baseMs: 10, jitter: "none" } as const;

type Code = (input: number, step: StepContext) => Promise<void> | void;

function limited(limit: StepLimit | undefined, code: Code, name: string = randomUUID()) {
  return durable({
    name,
    async run(input: number, ctx) {
      await ctx.step("work", (step) => code(input, step), {
        limit,
        compensate: { byKey: () => null },
      });
    },
  });
}

/** Notes the starts. The step of the run 0 goes on until it is aborted. */
function holding(seen: number[]): Code {
  return async (input, { signal }) => {
    seen.push(input);
    if (input === 0) await sleep(60_000, undefined, { signal });
  };
}

/** Measures the most permits that each key has had in use. */
function aGauge() {
  const [inUse, peaks] = [new Map<string, number>(), new Map<string, number>()];
  const use = async (key: string, permits: number, ms: number): Promise<void> => {
    inUse.set(key, (inUse.get(key) ?? 0) + permits);
    peaks.set(key, Math.max(peaks.get(key) ?? 0, inUse.get(key) ?? 0));
    await sleep(ms);
    inUse.set(key, (inUse.get(key) ?? 0) - permits);
  };
  return { use, peak: (key: string) => peaks.get(key) ?? 0 };
}

describe("limited steps", () => {
  const baton = new TestedBaton();
  const start = async (name: string, input: number) =>
    (await baton.client.runs.start(name, input)).id;
  const ends = (ids: readonly string[]) =>
    Promise.all(ids.map(async (id) => (await baton.client.runs.wait(id)).state));
  const startWaiting = async (name: string, input: number) => {
    const id = await start(name, input);
    await baton.suspendedAt(id, "work");
    return id;
  };

  it("stay within their counts across workflows and workers, through retries, timeouts, races and cancels", async () => {
    const gauge = aGauge();
    const workflows = ["first", "second"].map((name) =>
      durable({
        name,
        async run(input: number, ctx) {
          const random = randomOf(SEED, input);
          const draw = (count: number): number => Math.floor(random() * count);
          const steps = ["a", "b", "c"].map((step) => {
            const [key, permits, ms, fate] = [String(draw(2)), 1 + draw(2), 10 + draw(30), draw(5)];
            const limits = [
              { name: "tenant", key, count: 2, permits },
              { name: "all", count: 3 },
            ];
            const code = async ({ attempt }: StepContext): Promise<void> => {
              await Promise.all([gauge.use(key, permits, ms), gauge.use("all", 1, ms)]);
              if (fate === 0 && attempt === 1) throw new Error("once");
            };
            const work = ctx.step(step, code, {
              limits,
              retry,
              maxAttempts: 2,
              timeoutMs: fate === 1 ? 5 : 0,
            });
            return fate === 2
              ? ctx.race(`${step} race`, { work, late: ctx.sleep(`${step} late`, 20) })
              : work;
          });
          await Promise.allSettled(steps);
        },
      }),
    );
    await baton.worker({ workflows, slots: 4 });
    await baton.worker({ workflows, slots: 4 });

    const ids = await Promise.all(
      Array.from({ length: 16 }, (_, input) => start(input % 2 === 0 ? "first" : "second", input)),
    );
    await until(() => gauge.peak("all") > 1);
    await Promise.allSettled(
      ids.slice(0, 4).map((id, index) => baton.client.runs.cancel(id, { force: index < 2 })),
    );

    assert.deepEqual(new Set((await ends(ids)).slice(4)), new Set(["succeeded"]));
    assert.ok(gauge.peak("all") <= 3, `${gauge.peak("all")} ran at once`);
    assert.equal(Math.max(gauge.peak("0"), gauge.peak("1")), 2);
  });

  it("keep their rate, also after a time without workers", async () => {
    const starts: number[] = [];
    const made = limited(
      { rate: { count: 1, perMs: 300, burst: 2 } },
      () => void starts.push(performance.now()),
    );
    const first = await baton.worker({ workflows: [made] });
    const ids = await Promise.all(Array.from({ length: 9 }, (_, input) => start(made.name, input)));
    await until(() => starts.length >= 3);

    await first.stop();
    // The time in which five more could have started.
    await sleep(1_500);
    await Promise.all([baton.worker({ workflows: [made] }), baton.worker({ workflows: [made] })]);
    await ends(ids);

    assert.equal(starts.length, 9);
    for (const [from, earlier] of starts.entries())
      for (const [more, later] of starts.slice(from).entries())
        assert.ok(later - earlier >= (more - 1) * 300 - DELAY_MS_MAX, starts.join());
  });

  it("wait in order without a slot, an attempt or a doubt, and pass a paused run", async (t) => {
    const { runs } = baton.client;
    const seen: number[] = [];
    const made = limited({ name: "line", key: 7, count: 1 }, holding(seen));
    await baton.worker({ workflows: [made], slots: 2 });
    const holder = await start(made.name, 0);
    await until(() => seen.length === 1);
    const ids: string[] = [];
    for (const input of [1, 2, 3, 4, 5, 6]) ids.push(await startWaiting(made.name, input));
    const [paused = "", cancelled = "", skipped = "", ...others] = ids;
    const explained = await runCli(t, ["explain", paused, "--address", baton.server.address]);

    await runs.pause(paused);
    await runs.cancel(cancelled, { force: true });
    await runs.skip(skipped, "work", { decisions: [{ step: "work", answer: "never_happened" }] });
    await runs.cancel(holder, { force: true });
    await ends(others);
    await runs.resume(paused);

    assert.equal((await runs.wait(paused)).steps[1]?.attempt, 1);
    assert.deepEqual(seen, [0, 4, 5, 6, 1]);
    assert.deepEqual((await runs.wait(cancelled)).unresolved, []);
    assert.match(explained.stdout, /waits for the limit "line" for "7"/);
  });

  it("hold back their key after RateLimited", async () => {
    const starts: number[] = [];
    const made = limited({ count: 5 }, () => {
      if (starts.push(performance.now()) === 1) throw new RateLimited(1_500);
    });
    await baton.worker({ workflows: [made] });

    await ends([await startWaiting(made.name, 0), await start(made.name, 1)]);

    const [first = 0, second = 0] = starts;
    assert.ok(second - first >= 1_490, starts.join());
  });

  for (const [change, count] of [
    ["removes", undefined],
    ["raises", 2],
  ] as const) {
    it(`go on before their turn when a deployment ${change} their limit`, async () => {
      const seen: number[] = [];
      const limit = { name: change, count: 1 };
      const [holder, made] = [limited(limit, holding(seen)), limited(limit, holding(seen))];
      await baton.worker({ workflows: [holder] });
      const old = await baton.worker({ workflows: [made] });
      const held = await start(holder.name, 0);
      await until(() => seen.length === 1);
      const ids = [await startWaiting(made.name, 1), await startWaiting(made.name, 2)];

      await old.stop();
      const changed = count === undefined ? undefined : { ...limit, count };
      await baton.worker({ workflows: [limited(changed, holding(seen), made.name)] });

      assert.deepEqual(await ends(ids), ["succeeded", "succeeded"]);
      assert.deepEqual(await baton.steps(held), ["work running"]);
      await baton.client.runs.cancel(held);
    });
  }

  it("get the permit of a worker that was killed", async (t) => {
    const file = path.join(import.meta.dirname, "hoarding-program.ts");
    const address = ["--address", baton.server.address];
    const options = ["--no-built-in", "--lease-ms", "5000", "--metrics-port", "off"];
    const made = limited({ name: "scarce", count: 1 }, () => undefined);
    await baton.worker({ workflows: [made] });
    await runCli(t, ["workflows", "apply", file, ...address]);
    const doomed = startCli(t, ["worker", "--tasks", file, ...address, ...options]);
    const held = await start("hoarding", 0);
    await until(async () => (await baton.steps(held)).includes("hold running"));
    const id = await startWaiting(made.name, 1);

    doomed.child.kill("SIGKILL");

    assert.deepEqual(await ends([id]), ["succeeded"]);
  });

  it("are listed, shown as waiting, and explained beside steps that ask and join", async (t) => {
    const seen: number[] = [];
    const limit = {
      name: "explained",
      key: "k",
      count: 3,
      permits: 2,
      rate: { count: 9, perMs: 1_000, burst: 9 },
    };
    const holder = limited(limit, holding(seen));
    const made = durable({
      name: "curious",
      async run(other: string, ctx) {
        await Promise.all([
          ctx.step("work", () => null, { limit }),
          ctx.ask("ask", other, { name: "status" }),
          ctx.join("join", other),
        ]);
      },
    });
    await baton.worker({ workflows: [holder, made], slots: 2 });
    const held = await start(holder.name, 0);
    await until(() => seen.length === 1);
    const { id } = await baton.client.runs.start("curious", held);
    await baton.suspendedAt(id, "join");

    const cli = async (...words: string[]) =>
      (await runCli(t, [...words, "--address", baton.server.address])).stdout;
    const [stdout, listed, shown, step] = await Promise.all([
      cli("explain", id),
      cli("limits"),
      cli("runs", "status", id),
      cli("runs", "step", id, "work"),
    ]);
    const stranger = createClient({ address: baton.server.address, namespace: "other" });
    t.after(() => stranger.close());
    await stranger.tasks.put({ name: "t" });
    assert.deepEqual(await stranger.limits.listSteps(), []);
    await baton.client.runs.cancel(held);

    assert.match(step, /waiting\s+waits for +the limit "explained"/);
    assert.match(listed, /explained +3 at the same time, 9 in 1.*s +k +2 +1$/m);
    assert.match(shown, /work: for the limit "explained" for "k".*work +waiting/s);
    assert.match(stdout, /"work" waits for the limit "explained"/);
    assert.match(stdout, /"ask" waits for the reply to "status" from the run/);
    assert.match(stdout, new RegExp(`"join" waits for the end of the run\\s+${held}`));
  });

  it("stay within their count on two servers, through restarts and continueAsNew", async () => {
    const gauge = aGauge();
    const seen: number[] = [];
    const limit = { name: "renewed", count: 2 };
    const holder = limited({ ...limit, permits: 2 }, holding(seen));
    const made = durable({
      name: "renewing",
      async run(left: number, ctx): Promise<void> {
        await ctx.step("work", () => gauge.use("", 1, 50), { limit });
        if (left > 0) await ctx.continueAsNew(left - 1);
      },
    });
    const other = await aServer(baton.cleanup, { DATABASE_URL: baton.server.databaseUrl });
    for (const { address } of [baton.server, other])
      await baton.worker({ address, workflows: [holder, made], slots: 2 });
    const held = await start(holder.name, 0);
    await until(() => seen.length === 1);
    const ids = await Promise.all([2, 2, 2, 2, 2].map((left) => startWaiting(made.name, left)));

    const again = { decisions: [{ step: "*", answer: "again" }] } as const;
    await Promise.all(ids.slice(0, 2).map((id) => baton.client.runs.restart(id, undefined, again)));
    await baton.client.runs.cancel(held);

    assert.deepEqual(new Set(await ends(ids)), new Set(["succeeded"]));
    assert.ok(gauge.peak("") <= 2, `${gauge.peak("")} ran at once`);
    const claims = "select step from baton.step_claim where run_id = any($1)";
    assert.deepEqual((await baton.pool.query(claims, [ids])).rows, []);
  });

  it("fail without running if their limit is invalid", async () => {
    const seen: number[] = [];
    const made = limited({ count: 2, permits: 3 }, holding(seen));
    await baton.worker({ workflows: [made] });

    const run = await baton.client.runs.wait(await start(made.name, 1));

    assert.match(run.error?.message ?? "", /permits must be a whole number from 1 to 2/);
    assert.deepEqual(seen, []);
  });

  it("stay within their count in testFunction", async () => {
    const gauge = aGauge();
    const made = durable({
      name: "tested",
      async run(names: string[], ctx) {
        const limit = { count: 2 };
        await Promise.all(
          names.map((name) => ctx.step(name, () => gauge.use("", 1, 5), { limit })),
        );
      },
    });

    const run = await testFunction(made, ["a", "b", "c", "d", "e"]);

    assert.deepEqual([run.state, gauge.peak("")], ["succeeded", 2]);
  });
});
