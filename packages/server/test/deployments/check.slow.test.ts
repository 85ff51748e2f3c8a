/** The check of a deployment, judged by what the deployment then does. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { durable, Fatal, type Client, type Worker, type WorkerOptions } from "@baton/sdk";
import * as fc from "fast-check";
import { z } from "zod";

import { PERMISSIONS } from "../../src/base/scope.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { aShop, aTask, RARELY, WITH_ACCESS } from "./a-shop.ts";

const ORDER = { key: "${input.account}", ordered: true };
const READS = PERMISSIONS.filter((one) => one.endsWith(":read"));

const someTask = (name: string) =>
  fc
    .record({
      maxAttempts: fc.constantFrom(undefined, 2),
      limits: fc.constantFrom(
        [],
        [{ count: 2 }],
        [ORDER],
        [{ name: "pace", rate: { count: 1, perMs: 1_000 } }],
      ),
      on: fc.constantFrom(undefined, "placed", "paid", { event: "placed", input: { n: 1 } }),
      rule: fc.constantFrom(undefined, RARELY, { cron: "0 4 29 2 *" }),
    })
    .map(({ rule, ...options }) =>
      rule ? aTask(name, options).schedule(rule) : aTask(name, options),
    );
const someCode = fc.record({
  tasks: fc
    .tuple(someTask("a"), someTask("b"), someTask("c"))
    .chain((all) => fc.subarray(all, { minLength: 1 })),
  workflows: fc
    .constantFrom<z.ZodType>(z.object({}), z.string())
    .map((input) => [durable({ name: "f", input, run: () => Promise.resolve(1) })]),
  prune: fc.boolean(),
});

/** By kind and name, as the lists of each kind give them. */
async function storedIn(client: Client): Promise<ReadonlyMap<string, string>> {
  const rows: (readonly [string, unknown])[] = [
    ...(await client.tasks.list()).map((one) => [`task ${one.name}`, [one.maxAttempts]] as const),
    ...(await client.limits.list()).map(
      (one) => [`limit ${one.name}`, [one.count, one.key, one.rate]] as const,
    ),
    ...(await client.appEvents.subscriptions()).map(
      (one) => [`subscription ${one.id}`, [one.input, one.filter]] as const,
    ),
    ...(await Array.fromAsync(client.schedules.list())).map(
      (one) => [`schedule ${one.name}`, one.summary] as const,
    ),
    ...(await Array.fromAsync(client.workflows.list())).map(
      (one) => [`workflow ${one.name}`, one.definition] as const,
    ),
  ];
  return new Map(rows.map(([key, value]) => [key, JSON.stringify(value)]));
}

describe("the check of a deployment", () => {
  const baton = new TestedBaton(WITH_ACCESS);
  const aCheckedShop = (t: TestContext) => {
    const shop = aShop(baton, t);
    const check = (tasks: WorkerOptions["tasks"], options: Partial<WorkerOptions> = {}) =>
      shop.client.deployments.check({ source: "shop", tasks, ...options });
    const dangers = async (...given: Parameters<typeof check>) =>
      (await check(...given)).dangers.map(({ kind }) => kind).join();
    return { ...shop, check, dangers };
  };

  it("names exactly what generated deployments then change, with a key that only reads", async (t) => {
    const { client, clientOf, aKey, deploy } = aShop(baton, t);
    const reader = clientOf(await aKey(READS));
    const manifestCount = async () =>
      (await baton.pool.query("select from baton.manifest")).rowCount;
    let running: Worker = await deploy([aTask("a")]);
    for (const [step, code] of (await fc.sample(someCode, { seed: 1, numRuns: 25 })).entries()) {
      const [limit] = await client.limits.list();
      if (limit && step % 4 === 3) await client.limits.delete(limit.name);
      const [before, count] = [await storedIn(client), await manifestCount()];
      const { changes, dangers } = await reader.deployments.check({ source: "shop", ...code });
      assert.deepEqual([await storedIn(client), await manifestCount()], [before, count]);
      // Such a worker does not start.
      if (dangers.some(({ kind }) => kind === "probable_rename")) continue;

      const next = await deploy(code.tasks, code);
      await running.drain();
      running = next;
      const after = await storedIn(client);
      const happened = [...new Set([...before.keys(), ...after.keys()])]
        .filter((key) => before.get(key) !== after.get(key))
        .map(
          (key) => `${before.has(key) ? (after.has(key) ? "changed" : "removed") : "added"} ${key}`,
        );
      assert.deepEqual(
        [step, changes.map(({ action, kind, name }) => `${action} ${kind} ${name}`).sort()],
        [step, happened.sort()],
      );
    }
  });

  it("finds no change in what was stored without a manifest", async (t) => {
    const { deploy, check } = aCheckedShop(t);
    const limits = [ORDER, { name: "pace", rate: { count: 1, perMs: 1_000 } }];
    const tasks = [
      aTask("a", {
        input: z.object({}),
        limits,
        on: { event: "placed", input: {}, priority: 1 },
      }).schedule({ every: "100d", input: {} }),
    ];
    const workflows = [
      durable({ name: "f", on: "paid", run: () => Promise.resolve(1) }).schedule(RARELY),
    ];
    await (await deploy(tasks, { workflows })).drain();
    await baton.pool.query("delete from baton.manifest_target");
    assert.deepEqual((await check(tasks, { workflows })).changes, []);
  });

  it("says that older code waits, by version and for a rollback", async (t) => {
    const { deploy, check } = aCheckedShop(t);
    const code = (maxAttempts: number) => [aTask("a", { maxAttempts })];
    for (const n of [1, 2]) await deploy(code(n), { version: "5" });
    const older = await check(code(3), { version: "4" });
    assert.deepEqual(older.changes[0]?.fields, [{ path: "maxAttempts", before: "2", after: "3" }]);
    assert.match(older.notices.join(), /older than the running version "5"/);
    assert.match((await check(code(1), { version: "5" })).notices.join(), /only after/);
    assert.deepEqual((await check(code(3), { version: "5" })).notices, []);
  });

  for (const order of [ORDER, { ...ORDER, sharedAs: "accounts" }])
    it(`fails for the end of an order only while it holds jobs: ${Object.keys(order).join()}`, async (t) => {
      const { client, deploy, dangers } = aCheckedShop(t);
      const code = (...limits: object[]) => [
        aTask("a", { limits, run: () => Promise.reject(new Fatal("closed")) }),
      ];
      await deploy(code(order));
      assert.equal(await dangers(code()), "");
      await assert.rejects((await client.enqueue("a", { account: 1 })).result());
      assert.equal(await dangers(code()), "order_ends");
      assert.equal(await dangers(code({ ...order, whenDead: "skip" })), "order_ends");
      assert.equal(await dangers(code({ ...order, name: "renamed" })), "");
    });

  it("fails for a probable rename, but not for some of a worker's files", async (t) => {
    const { deploy, dangers } = aCheckedShop(t);
    const code = (...names: string[]) => names.map((name) => aTask(name, { on: "placed" }));
    await deploy(code("a", "b"));
    assert.equal(await dangers(code("a", "c")), "probable_rename");
    assert.equal(await dangers(code("a", "c"), { prune: true }), "");
    assert.equal(await dangers(code("a", "c"), { source: undefined }), "");
    assert.equal(await dangers(code("c")), "probable_rename,probable_rename");
    for (const names of [["a"], ["a", "b", "c"]]) assert.equal(await dangers(code(...names)), "");
    await deploy([aTask("d").schedule(RARELY)]);
    assert.equal(
      await dangers([aTask("d").schedule({ ...RARELY, name: "other" })]),
      "probable_rename",
    );
  });

  it("fails for work that the code no longer serves", async (t) => {
    const { client, deploy, dangers } = aCheckedShop(t);
    const workflows = [durable({ name: "f", run: () => Promise.resolve(1) })];
    await (
      await deploy([aTask("a", { on: { event: "placed", input: { n: 1 } } })], { workflows })
    ).drain();
    assert.equal(await dangers([aTask("b")], { prune: true }), "");
    await client.enqueue("a", {});
    assert.equal(await dangers([aTask("b")], { prune: true }), "work_left");
    await client.runs.start("f", {});
    assert.equal(await dangers([aTask("a")], { prune: true }), "work_left");
    assert.equal(await dangers([aTask("a")]), "");
    await client.emit("placed", {});
    assert.equal(await dangers([aTask("a")]), "work_left");
    assert.equal(await dangers([aTask("a", { on: { event: "paid", input: { n: 1 } } })]), "");
  });

  it("replays a run with the input that the new template makes", async (t) => {
    const { client, deploy, dangers } = aCheckedShop(t);
    const recorded = Promise.withResolvers<void>();
    const code = (field: string, template: string, event = "placed") =>
      durable({
        name: "f",
        on: { event, input: { [field]: template } },
        async run(input: Record<string, string>, ctx) {
          await ctx.step(input[field] ?? "none", () => 1);
          await ctx.step("next", () => recorded.resolve());
          await ctx.waitFor("go");
        },
      });
    const mismatch = async (field: string, template: string) =>
      (await Array.fromAsync(client.workflows.check(code(field, template))))
        .map((one) => one.mismatch ?? "fits")
        .join();
    await deploy([], { workflows: [code("step", "${payload.a}")] });
    await client.emit("placed", { a: "book", b: "ship" });
    await recorded.promise;

    assert.equal(await mismatch("renamed", "${payload.a}"), "fits");
    assert.match(await mismatch("step", "${payload.b}"), /ship/);
    for (const bad of ["${payload.c.d}", "${1 +}"])
      assert.match(await mismatch("step", bad), /would wait/);
    assert.equal(await dangers([], { workflows: [code("step", "book", "paid")] }), "work_left");
  });

  it("fails for refusals, a lost override and another application's task", async (t) => {
    const { client, deploy, dangers } = aCheckedShop(t);
    const code = (count: number) => [aTask("a", { limits: [{ count }] })];
    await deploy(code(1));
    assert.equal(
      await dangers([aTask("b", { on: { event: "placed", filter: "1 ==" } })]),
      "refused",
    );
    await client.appEvents.subscribe({ event: "placed", task: "b", filter: "false" });
    assert.equal(await dangers([aTask("b", { on: "placed" })]), "refused");
    assert.equal(await dangers(code(1), { source: "blog" }), "other_application");
    await client.limits.set({ name: "a/limit", task: "a", count: 9 });
    assert.deepEqual(await Promise.all([1, 2, 9].map((count) => dangers(code(count)))), [
      "",
      "override_ends",
      "",
    ]);
  });

  it("says which changes of a function cannot be rolled back", async (t) => {
    const { deploy, run, namespace } = aShop(baton, t);
    await deploy([aTask("send")]);

    const { exitCode, stdout } = await run(
      `baton workflows check --namespace ${namespace} ${import.meta.dirname}/shop-changes.ts`,
    );

    assert.equal(exitCode, 0);
    assert.match(stdout, /rolled back: ctx.patched\("tax"\), renamed "pay", removed "hold"/);
  });

  it("is one command, which checks only the runs with a key of before", async (t) => {
    const { deploy, run, aKey, namespace } = aShop(baton, t);
    const check = (rest: string, key?: string) =>
      run(`baton workflows check --namespace ${namespace} ${import.meta.dirname}/${rest}`, key);
    await deploy([aTask("send", { on: "placed" })]);

    const renamed = await check("shop-tasks.ts --source shop");
    assert.equal(renamed.exitCode, 2, renamed.stderr);
    assert.match(
      renamed.stdout,
      /added: task "ship"\n {2}maxAttempts: 2\n.*danger: The subscription/s,
    );
    const pruned = await check("shop-tasks.ts --source shop --source-version 2 --prune --built-in");
    assert.equal(pruned.exitCode, 0, pruned.stderr);
    assert.match(pruned.stdout, /added: task "http".*removed: task "send"/s);
    const skipped = await check(
      "shop-functions.ts --json",
      await aKey(["runs:read", "payloads:read"]),
    );
    assert.deepEqual(
      [skipped.exitCode, JSON.parse(skipped.stdout)],
      [0, { runCount: 0, items: [], deployment: null }],
    );
    assert.match(skipped.stderr, /Only the runs are checked/);
  });
});
