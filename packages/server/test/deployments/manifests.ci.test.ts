/** The laws of docs/deployments.md that the generated deployments do not reach. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, it, type TestContext } from "node:test";

import { createClient, durable, Fatal, task, type WorkerOptions } from "@baton/sdk";
import { z } from "zod";

import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";

const ORDER = { key: "${input.account}", ordered: true };
const RARELY = { cron: "0 3 29 2 *" };
const aTask = (name: string, options: object = {}) => task({ name, ...options, run: () => name });

describe("manifests", () => {
  const baton = new TestedBaton();
  const aPlace = (t: TestContext) => {
    const namespace = randomUUID();
    const client = createClient({ address: baton.server.address, namespace });
    t.after(() => client.close());
    const warnings: string[] = [];
    const warn = (message: string) => void warnings.push(message);
    const logger = { debug: () => undefined, info: () => undefined, warn, error: warn };
    const deploy = async (tasks: WorkerOptions["tasks"], options: Partial<WorkerOptions> = {}) => {
      const worker = await baton.worker({
        namespace,
        logger,
        tasks,
        restartGraceMs: 0,
        ...options,
      });
      t.after(() => worker.stop());
      return worker;
    };
    const stored = async () =>
      [
        ...(await client.tasks.list()).map(
          ({ name, maxAttempts }) => `${name} ${maxAttempts ?? "-"}`,
        ),
        ...(await client.limits.list()).map(({ name, count }) => `${name} ${count}`),
        ...(await client.appEvents.subscriptions()).map((one) => `${one.task} on ${one.event}`),
        ...(await Array.fromAsync(client.schedules.list())).map(({ name }) => `schedule ${name}`),
      ].join(", ");
    const risks = async () =>
      (await client.diagnose()).findings
        .filter(({ message }) => message.includes(namespace))
        .map(({ check }) => check);
    return { client, deploy, stored, warnings, risks };
  };

  for (const [how, older, newer] of [
    ["versions", "1.9", "1.10"],
    ["the order of first starts", "", ""],
  ])
    it(`follow the newest running code, by ${how}`, async (t) => {
      const { deploy, stored } = aPlace(t);
      const old = () => deploy([aTask("a", { maxAttempts: 1, on: "placed" })], { version: older });
      await (await old()).drain();
      const next = await deploy([aTask("a", { maxAttempts: 2, on: "paid" })], { version: newer });
      const restarted = await old();
      assert.equal(await stored(), "a 2, a on paid");
      await next.drain();
      assert.equal(await stored(), "a 1, a on placed");
      await restarted.drain();
      assert.equal(await stored(), "a 1, a on placed");
    });

  it("remove a limit and a subscription when the last worker that declares them has left", async (t) => {
    const { deploy, stored } = aPlace(t);
    const old = await deploy([aTask("a", { on: "placed", limits: [ORDER] })]);
    await deploy([aTask("a")]);
    assert.equal(await stored(), "a -, a/limit 1, a on placed");
    await old.drain();
    assert.equal(await stored(), "a -");
  });

  it("roll a function's definition back with its code", async (t) => {
    const { client, deploy } = aPlace(t);
    const code = (input: z.ZodType) => ({
      workflows: [durable({ name: "f", input, run: () => Promise.resolve("done") })],
    });
    await (await deploy([], code(z.object({})))).drain();
    await (await deploy([], code(z.object({ currency: z.string() })))).drain();
    await deploy([], code(z.object({})));
    assert.equal(await (await client.runs.start("f", {})).result(), "done");
  });

  for (const [change, limits] of Object.entries({
    "a new name beside a new limit": [{ ...ORDER, name: "account" }, { count: 4 }],
    "a new name and key": [{ ...ORDER, name: "account", key: "bank/${input.account}" }],
    "a shared order": [{ ...ORDER, sharedAs: "accounts" }],
  }))
    it(`keep jobs behind a dead one through ${change}, and its rollback`, async (t) => {
      const { client, deploy } = aPlace(t);
      const booked: number[] = [];
      let isClosed = true;
      const book = (own: readonly object[]) =>
        task({
          name: "book",
          limits: own,
          run({ n }: { n: number }) {
            if (n === 1 && isClosed) throw new Fatal("closed");
            booked.push(n);
          },
        });
      const enqueue = (account: string, n: number) => client.enqueue("book", { account, n });
      await deploy([book([ORDER])]);
      const dead = await enqueue("A", 1);
      await enqueue("A", 2);
      await assert.rejects(dead.result());
      const next = await deploy([book(limits)]);
      await enqueue("A", 3);
      await (await enqueue("B", 0)).result();
      await next.drain();
      const last = await enqueue("A", 4);
      await (await enqueue("B", 0)).result();
      isClosed = false;
      await client.redrive(dead.id);
      await last.result();
      assert.deepEqual(booked, [0, 0, 1, 2, 3, 4]);
    });

  it("keep an operator's change of a task when a newer SDK leaves out the default attempts", async (t) => {
    const { client, deploy, stored } = aPlace(t);
    const code = (options: object) => [aTask("a", options), aTask("b", options)];
    await (await deploy(code({ maxAttempts: 10 }))).drain();
    await client.tasks.put({ name: "b", maxAttempts: 7 });

    await deploy(code({}));

    assert.equal(await stored(), "a -, b 7");
  });

  it("keep an operator's changes through restarts and rollbacks, until newer code changes the same thing", async (t) => {
    const { client, deploy, stored, warnings } = aPlace(t);
    const code = (count: number) => [
      aTask("a", { on: "placed", limits: [{ count }] }).schedule(RARELY),
      aTask("b"),
    ];
    for (const count of [1, 2]) await (await deploy(code(count))).drain();
    await client.limits.set({ name: "a/limit", task: "a", count: 9 });
    await client.tasks.put({ name: "b", maxAttempts: 7 });
    await client.schedules.delete("a");
    for (const { id } of await client.appEvents.subscriptions())
      await client.appEvents.unsubscribe(id);
    for (const count of [2, 1]) await (await deploy(code(count))).drain();
    assert.equal(await stored(), "a -, b 7, a/limit 9");
    assert.equal(new Set(warnings.filter((one) => one.includes("overrides its code"))).size, 4);
    await deploy(code(3));
    assert.equal(await stored(), "a -, b 7, a/limit 3");
  });

  it("restore what a producer has omitted when it put the task", async (t) => {
    const { client, deploy, stored } = aPlace(t);
    const restart = async () =>
      (await deploy([aTask("a", { maxAttempts: 2, limits: [{ count: 1 }] })])).drain();
    await restart();
    for (const maxAttempts of [undefined, 7]) {
      await client.tasks.put({ name: "a", maxAttempts });
      await restart();
      assert.equal(await stored(), `a ${maxAttempts ?? 2}, a/limit 1`);
    }
  });

  it("keep a task's limits when a put does not mention them", async (t) => {
    const { client, deploy } = aPlace(t);
    const counts = async () => (await client.limits.list()).map(({ count }) => count);
    await deploy([aTask("a", { limits: [{ count: 1 }] })]);
    await client.limits.set({ name: "a/limit", task: "a", count: 9 });
    await client.tasks.put({ name: "by-hand", limits: [{ count: 2 }] });

    for (const name of ["a", "by-hand"]) {
      await client.tasks.put({ name });
      await client.tasks.put(aTask(name));
    }
    assert.deepEqual(await counts(), [9, 2]);

    await client.tasks.put({ name: "by-hand", limits: [] });
    assert.deepEqual(await counts(), [9]);
  });

  it("report what has left the code, and remove it only under prune", async (t) => {
    const { deploy, stored, risks } = aPlace(t);
    const code = (name: string) => [aTask(name, { on: "placed" }).schedule(RARELY)];
    await (await deploy(code("a"), { source: "shop" })).drain();
    await deploy([aTask("b")], { source: "shop" });
    assert.equal(await stored(), "a -, b -, a on placed, schedule a");
    assert.deepEqual(
      await risks(),
      ["schedule", "subscription", "task"].map((one) => `risk: ${one}_undeclared`),
    );
    await deploy(code("b"), { source: "shop", prune: true });
    assert.equal(await stored(), "b -, b on placed, schedule b");
    assert.deepEqual(await risks(), []);
  });

  for (const [what, source, code] of [
    ["subscriber", "shop", (name: string) => [aTask(name, { on: "placed" })]],
    ["scheduled task", "shop", (name: string) => [aTask(name).schedule(RARELY)]],
    [
      "unnamed subscriber",
      undefined,
      (name: string) => [aTask("c"), aTask(name, { on: "placed" })],
    ],
    ["schedule", undefined, (name: string) => [aTask("c").schedule({ ...RARELY, name })]],
  ] as const)
    it(`do not start a worker that would run a renamed ${what} under both names`, async (t) => {
      const { deploy, stored, risks } = aPlace(t);
      await deploy(code("a"), { source });
      const before = await stored();

      await assert.rejects(deploy(code("b"), { source }), /If that is a rename/);

      assert.equal(await stored(), before);
      assert.deepEqual(await risks(), ["risk: declaration_refused"]);
    });

  it("start a second subscriber in the same code, another application or another pool", async (t) => {
    const { client, deploy } = aPlace(t);
    const code = (...names: string[]) => names.map((name) => aTask(name, { on: "placed" }));
    const release = { source: "shop", version: "1", codeVersion: "1" };
    await deploy(code("a"), release);

    await deploy(code("b"), release);
    await deploy(code("c"), { source: "blog" });
    await deploy(code("c", "d"), { source: "blog" });

    assert.equal((await client.appEvents.subscriptions()).length, 4);
  });

  it("keep a deleted leftover out through a restart, but not through a rollback", async (t) => {
    const { client, deploy, stored } = aPlace(t);
    const named = (name: string) => deploy([aTask(name, { on: "placed" })]);
    await (await named("a")).drain();
    const next = await named("b");
    const [left] = await client.appEvents.subscriptions();
    await client.appEvents.unsubscribe(left?.id ?? "");
    await named("a");
    assert.equal(await stored(), "a -, b -, b on placed");
    await next.drain();
    assert.match(await stored(), /a on placed/);
  });

  it("undo a rename when only the newer version prunes", async (t) => {
    const { deploy, stored } = aPlace(t);
    await deploy([aTask("a", { on: "placed" })], { source: "shop" });
    const next = await deploy([aTask("b", { on: "placed" })], { source: "shop", prune: true });
    assert.equal(await stored(), "a -, b -, b on placed");
    await next.drain();
    assert.equal(await stored(), "a -, b -, a on placed");
  });

  it("give an event to one name of a task that is renamed under prune", async (t) => {
    const { deploy, stored } = aPlace(t);
    const named = (name: string) =>
      deploy([aTask(name, { on: "placed" })], { source: "shop", prune: true });
    await named("a");
    const next = await named("b");
    await named("a");
    assert.equal(await stored(), "a -, b -, b on placed");
    await next.drain();
    assert.equal(await stored(), "a -, a on placed");
  });

  it("report two applications with one task, and refuse one that has other tables", async (t) => {
    const { deploy, stored, risks, warnings } = aPlace(t);
    await deploy([aTask("a", { maxAttempts: 1 })], { source: "shop", databaseSchema: "shop" });
    const other = await deploy([aTask("a", { maxAttempts: 2 })], { source: "blog", version: "9" });
    assert.equal(await stored(), "a 1");
    assert.deepEqual(await risks(), ["risk: applications_overlap"]);
    assert.match(warnings.join(), /"blog" and "shop" declare the same task "a"/);
    await other.drain();
    await assert.rejects(
      deploy([aTask("a")], { source: "preview", databaseSchema: "preview" }),
      /another schema/,
    );
  });

  it("keep doctor working whatever an application is called", async (t) => {
    const { deploy, risks } = aPlace(t);
    for (const source of ["a\0", "b".repeat(100_000)]) await deploy([aTask("a")], { source });
    assert.deepEqual(await risks(), ["risk: applications_overlap"]);
  });

  it("do not start a worker whose schedule has a bare number as its interval", async (t) => {
    const { deploy } = aPlace(t);
    // @ts-expect-error JavaScript lets a program pass this.
    const tasks = [aTask("a").schedule({ every: 1_000 })];

    await assert.rejects(deploy(tasks), /every must be a duration/);
  });

  it("apply nothing of a worker whose subscription is refused", async (t) => {
    const { deploy, stored } = aPlace(t);
    await (await deploy([aTask("a", { maxAttempts: 1 })])).drain();
    await assert.rejects(
      deploy([aTask("a", { maxAttempts: 2, on: { event: "placed", filter: "nothing ==" } })]),
      { code: "invalid_argument" },
    );
    assert.equal(await stored(), "a 1");
  });

  it("are applied by another server when the one that was applying them has died", async (t) => {
    const { deploy, stored } = aPlace(t);
    await deploy([aTask("a", { maxAttempts: 1 })]);
    await baton.pool.query(`
      with own as (select max(namespace_id) as id from baton.manifest_state),
      half as (update baton.task set definition = '{"maxAttempts":2}' from own where namespace_id = id),
      voided as (update baton.manifest_target set signature = null from own where namespace_id = id)
      update baton.manifest_state set server_id = -1 from own where namespace_id = id`);
    await until(async () => (await stored()) === "a 1");
  });
});
