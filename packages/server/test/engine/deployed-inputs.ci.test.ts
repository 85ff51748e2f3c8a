/** New code beside the unfinished work of old code: what the check finds, and where jobs go during a rollout. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, Fatal, task, type WorkerOptions } from "@baton/sdk";
import { z } from "zod";

import { aNamespace } from "../deployments/a-namespace.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

const OLD = z.object({ to: z.string() });
const STRICT = z.object({ to: z.string(), locale: z.string() });
const LOOSE = z.object({ to: z.string(), locale: z.string().optional() });
const LATER = { delayMs: 3_600_000 };

const code = (version: string, options: object = {}, define = task) => ({
  source: "shop",
  version,
  tasks: [
    define({
      name: "mail",
      run: (input: { readonly isBad?: boolean }) => {
        if (input.isBad) throw new Fatal("The ledger is closed.");
        return version;
      },
      ...options,
    }),
  ],
});
const flow = (version: string, options: object = {}) => ({
  source: "shop",
  version,
  workflows: [
    durable({
      name: "remind",
      run: async (input: { readonly to: string }, ctx) => {
        if (input.to === "later") await ctx.waitFor("go");
        return version;
      },
      ...options,
    }),
  ],
});

describe("new code and unfinished work", () => {
  const baton = new TestedBaton();
  const aShop = (t: TestContext) => {
    const place = aNamespace(baton, t);
    const dangers = async (options: Parameters<typeof place.client.deployments.check>[0]) =>
      (await place.client.deployments.check(options)).dangers.map(({ kind }) => kind);
    const untilWaiting = (id: string) =>
      until(async () =>
        (await place.client.runs.get(id)).steps.some(({ name }) => name.includes("go")),
      );
    const untilMismatched = (id: string) =>
      until(async () => (await place.client.getJob(id)).error?.code === "schema_mismatch");
    return { ...place, dangers, untilWaiting, untilMismatched };
  };

  it("is a danger if a delayed job would stay in a queue without workers", async (t) => {
    const { declare, client, dangers } = aShop(t);
    await declare(code("1", { queue: "mail" }));
    const moved: WorkerOptions = code("2", { queue: "email" });
    assert.deepEqual(await dangers(moved), []);

    await client.enqueue("mail", {}, LATER);

    assert.deepEqual(await dangers(moved), ["queue_unserved"]);
    assert.deepEqual(await dangers({ ...moved, queues: ["mail", "email"] }), []);
    const same = code("2", { queue: "mail" });
    assert.deepEqual(await dangers(same), []);
    assert.deepEqual(await dangers({ ...same, queues: ["other"] }), ["queue_unserved"]);
  });

  it("is no danger if another pool of workers serves the queue", async (t) => {
    const { deploy, client, dangers } = aShop(t);
    await deploy({ ...code("1"), queues: ["default"] });
    await deploy({ ...code("1"), queues: ["bulk"] });
    await client.enqueue("mail", {}, { ...LATER, queue: "bulk" });

    assert.deepEqual(await dangers({ ...code("2"), queues: ["default"] }), []);
  });

  it("is a danger if a sleeping run would lose its queue, or its input is refused", async (t) => {
    const { deploy, client, dangers, untilWaiting } = aShop(t);
    await deploy(flow("1", { queue: "mail", input: OLD }));
    const run = await client.runs.start("remind", { to: "later" });
    await untilWaiting(run.id);

    assert.deepEqual(await dangers(flow("2", { queue: "email", input: OLD })), ["queue_unserved"]);
    assert.deepEqual(await dangers(flow("2", { queue: "mail", input: STRICT })), ["input_refused"]);
    assert.deepEqual(await dangers(flow("2", { queue: "mail", input: LOOSE })), []);
  });

  it("is a danger only if the new schema refuses an unfinished job", async (t) => {
    const { declare, client, dangers } = aShop(t);
    await declare(code("1", { input: OLD }));
    await client.enqueue("mail", { to: "a", locale: "de" });
    assert.deepEqual(await dangers(code("2", { input: STRICT })), []);

    await client.enqueue("mail", { to: "b" }, LATER);

    assert.deepEqual(await dangers(code("2", { input: STRICT })), ["input_refused"]);
    assert.deepEqual(await dangers(code("2", { input: LOOSE })), []);
  });

  it("is a danger only if another ordered key lets jobs pass", async (t) => {
    const { deploy, client, dangers } = aShop(t);
    const by = (key: string) => code("2", { limits: [{ key, ordered: true }] });
    await deploy({ ...by("${input.account}"), version: "1" });
    await client.enqueue("mail", { account: "A", bank: "X", id: "A" }, LATER);
    assert.deepEqual(await dangers(by("${input.bank}/${input.account}")), []);
    assert.deepEqual(await dangers(by("${input.iban}")), ["order_ends"]);

    const dead = await client.enqueue("mail", { account: "B", bank: "X", id: "B", isBad: true });
    await assert.rejects(dead.result());

    assert.deepEqual(await dangers(by("${input.bank}/${input.account}")), ["order_ends"]);
    assert.deepEqual(await dangers(by("${input.id}")), []);
  });

  it("gives each job to a version that accepts it, and refuses what none accepts", async (t) => {
    const { deploy, client } = aShop(t);
    await deploy({ ...code("1", { input: OLD }), slots: 1 });
    await deploy(code("2", { input: z.object({ address: z.string() }) }));

    const inputs = Array.from({ length: 24 }, (_, n) => (n % 2 ? { address: "a" } : { to: "a" }));
    const jobs = await client.enqueueMany(inputs.map((input) => ({ task: "mail", input })));

    const versions = await Promise.all(jobs.map((job) => job.result()));
    assert.deepEqual(
      versions,
      inputs.map(({ to }) => (to ? "1" : "2")),
    );
    await assert.rejects(client.enqueue("mail", {}), { code: "invalid_input" });
  });

  const REFINED = OLD.refine(({ to }) => to.includes("@"), "no address");

  for (const [kind, codeOf] of [
    ["job", code],
    ["run", flow],
  ] as const)
    it(`gives a ${kind} that only a canary's validator refuses to the old version`, async (t) => {
      const { deploy, client } = aShop(t);
      await deploy({ ...codeOf("1", { input: OLD }), name: "old", slots: 1 });
      await client.holds.pause("worker", "old");
      await deploy(codeOf("2", { input: REFINED }));
      const start = (to: string) =>
        kind === "job" ? client.enqueue("mail", { to }) : client.runs.start("remind", { to });

      const [refused, accepted] = [await start("ada"), await start("ada@example.com")];

      assert.equal(await accepted.result(), "2");
      await until(async () =>
        /is paused/.test(JSON.stringify(await client.explain(kind, refused.id))),
      );
      await client.holds.resume("worker", "old");
      assert.equal(await refused.result(), "1");
    });

  it("keeps a job for a paused version if a newer schema and an older validator refuse it", async (t) => {
    const { deploy, client } = aShop(t);
    for (const [version, input] of [
      ["1", REFINED],
      ["2", OLD],
    ] as const) {
      await deploy({ ...code(version, { input }), name: `v${version}` });
      await client.holds.pause("worker", `v${version}`);
    }
    const job = await client.enqueue("mail", { to: "ada" });
    await deploy(code("3", { input: STRICT }));
    await until(async () => (await client.getJob(job.id)).error?.code === "schema_mismatch");

    await client.holds.resume("worker", "v1");
    await until(async () => (await client.getJob(job.id)).error?.code !== "schema_mismatch");
    await client.holds.resume("worker", "v2");

    assert.equal(await job.result(), "2");
  });

  it("fails a job that the validators of all versions refuse", async (t) => {
    const { deploy, client } = aShop(t);
    for (const version of ["1", "2", "3"]) await deploy(code(version, { input: REFINED }));

    const jobs = await client.enqueueMany(
      [1, 2, 3].map(() => ({ task: "mail", input: { to: "" } })),
    );

    for (const job of jobs) {
      await assert.rejects(job.result());
      assert.equal((await client.getJob(job.id)).error?.code, "invalid_input");
    }
  });

  it("does not repeat a handler that has thrown invalid_input", async (t) => {
    const { deploy, client } = aShop(t);
    let callCount = 0;
    const run = () => {
      callCount += 1;
      throw new Fatal("The bank has refused the account.", { code: "invalid_input" });
    };
    for (const version of ["1", "2"]) await deploy(code(version, { run }));

    const job = await client.enqueue("mail", {});

    await assert.rejects(job.result());
    assert.equal(callCount, 1);
  });

  it("keeps an order while its jobs go to different versions", async (t) => {
    const { deploy, client } = aShop(t);
    const done: number[] = [];
    const ordered = {
      limits: [{ key: "${input.key}", ordered: true }],
      run: ({ n }: { n: number }) => void done.push(n),
    };
    const base = { key: z.string(), n: z.number() };
    await deploy(code("1", { ...ordered, input: OLD.extend(base) }));
    await deploy(code("2", { ...ordered, input: z.object({ ...base, address: z.string() }) }));

    const numbers = Array.from({ length: 12 }, (_, n) => n);
    const inputs = numbers.map((n) => ({ key: "A", n, [n % 3 ? "address" : "to"]: "a" }));
    const jobs = await client.enqueueMany(inputs.map((input) => ({ task: "mail", input })));

    await Promise.all(jobs.map((job) => job.result()));
    assert.deepEqual(done, numbers);
  });

  it("starts the runs of old callers on the old version", async (t) => {
    const { deploy, client } = aShop(t);
    await deploy({ ...flow("1", { input: OLD }), slots: 1 });
    await deploy(flow("2", { input: STRICT }));

    const runs = await Promise.all(
      [1, 2, 3, 4].map(() => client.runs.start("remind", { to: "a" })),
    );

    assert.deepEqual(await Promise.all(runs.map((run) => run.result())), ["1", "1", "1", "1"]);
  });

  it("continues a waiting run on the version that accepts its input", async (t) => {
    const { deploy, client, untilWaiting } = aShop(t);
    await deploy({ ...flow("1", { input: OLD }), slots: 1 });
    const runs = await Promise.all(
      [1, 2, 3, 4].map(() => client.runs.start("remind", { to: "later" })),
    );
    for (const { id } of runs) await untilWaiting(id);
    await deploy(flow("2", { input: STRICT }));

    for (const run of runs) await client.runs.signal(run.id, { name: "go" });

    assert.deepEqual(await Promise.all(runs.map((run) => run.result())), ["1", "1", "1", "1"]);
  });

  it("reads a buffered signal although a later rule has found no key for the run", async (t) => {
    const { deploy, client, start, untilWaiting } = aShop(t);
    const keys = { key: "${payload.id}", runKey: "${input.id}" };
    const on = { event: "placed", input: { id: "${payload.id}" } };
    const cancelOn = { event: "refunded", ...keys };
    const order = (version: string, options: object) =>
      flow(version, {
        signalOn: { event: "settled", signal: "settled", ...keys },
        run: async (_: unknown, ctx: { waitFor(name: string): Promise<unknown> }) => {
          await ctx.waitFor("go");
          await ctx.waitFor("settled");
        },
        ...options,
      });
    const first = await deploy({ ...order("1", { on }), restartGraceMs: 0 });
    const id = await start("placed", { id: 7 });
    await untilWaiting(id);
    await client.emit("settled", { id: 7 });
    await until(async () => (await client.runs.get(id)).unreadCount === 1);
    await first.drain();
    // Without the template of the run's input, this version cannot compute the key of its new rule.
    await (await deploy(order("2", { cancelOn }))).drain();
    await deploy(order("3", { on, cancelOn }));

    await client.runs.signal(id, { name: "go" });

    await until(async () => (await client.runs.get(id)).state === "succeeded");
  });

  it("keeps a job from a canary while the only old worker restarts", async (t) => {
    const { declare, deploy, client, untilMismatched } = aShop(t);
    const old = { ...code("1", { input: OLD }), restartGraceMs: 3_600_000 };
    await declare(old);
    const job = await client.enqueue("mail", { to: "a" });

    await deploy(code("2", { input: STRICT }));

    await untilMismatched(job.id);
    assert.match(
      JSON.stringify(await client.explain("job", job.id)),
      /code_version_missing.*input schema/,
    );
    await deploy(old);
    assert.equal(await job.result(), "1");
  });

  it("passes the jobs of a drained version to a later version that accepts them", async (t) => {
    const { deploy, client, untilMismatched } = aShop(t);
    await deploy({ ...code("1", { input: OLD }), name: "old" });
    await client.holds.pause("worker", "old");
    const onlyOld = await client.enqueue("mail", { to: "a", locale: 1 });
    const job = await client.enqueue("mail", { to: "b" });
    await deploy(code("2", { input: STRICT }));
    await untilMismatched(onlyOld.id);
    await untilMismatched(job.id);

    await deploy(code("3", { input: LOOSE }));

    await until(async () => (await client.getJob(job.id)).state === "succeeded");
    assert.equal(await job.result(), "3");
    await client.holds.resume("worker", "old");
    assert.equal(await onlyOld.result(), "1");
  });

  it("passes a run to a later version without waiting for the grace period", async (t) => {
    const { declare, deploy, client } = aShop(t);
    await declare({ ...flow("1", { input: OLD }), tasks: [], restartGraceMs: 3_600_000 });
    const { id } = await client.runs.start("remind", { to: "a" });
    await deploy(flow("2", { input: STRICT }));
    await until(async () => /input schema/.test(JSON.stringify(await client.explain("run", id))));

    await deploy(flow("3", { input: LOOSE }));

    await until(async () => (await client.runs.get(id)).state === "succeeded");
  });

  it("fails a job with invalid_input once no running version accepts it", async (t) => {
    const { deploy, client, untilMismatched } = aShop(t);
    const old = await deploy({ ...code("1", { input: OLD }), name: "old", restartGraceMs: 200 });
    await client.holds.pause("worker", "old");
    await deploy(code("2", { input: STRICT }));
    const job = await client.enqueue("mail", { to: "a" });
    await untilMismatched(job.id);

    await old.drain();

    await assert.rejects(job.result());
    assert.equal((await client.getJob(job.id)).error?.code, "invalid_input");
    await assert.rejects(client.enqueue("mail", { to: "a" }), { code: "invalid_input" });
  });
});
