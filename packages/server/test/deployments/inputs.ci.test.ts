/** No handler gets an input that another version's template has made. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, task, workflow } from "@baton/sdk";

import { eventPrune } from "../../src/app-events/store/app-event.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { until } from "../until.ts";
import { aNamespace } from "./a-namespace.ts";
import type { Db } from "../../src/db/db.ts";

const ORDER = { euros: 5, cents: 500 };
const on = (unit: string, event = "placed") => ({
  event,
  input: { amount: `\${payload.${unit}}` },
});
const pay = (options: object) => task({ name: "pay", ...options, run: (input: unknown) => input });
const code = (options: object) => ({ tasks: [pay(options)] });

describe("inputs across deployments", () => {
  const baton = new TestedBaton();

  for (const [what, before, after, expected] of [
    ["another template", on("cents"), on("euros"), { amount: 5 }],
    ["an added template", "placed", on("euros"), { amount: 5 }],
    ["a removed template", on("cents"), "placed", ORDER],
    ["an equal template on another event", on("cents"), on("cents", "paid"), { amount: 500 }],
    ["no template on either side", "placed", [], ORDER],
  ] as const)
    it(`fit the worker, and show in the job: ${what}`, async (t) => {
      const { client, declare, deploy, start } = aNamespace(baton, t);
      await declare(code({ on: before }));
      const id = await start("placed", ORDER);
      await deploy(code({ on: after }));
      await client.job(id).result();
      const { input, result, attempt } = await client.job(id).get();
      assert.deepEqual([input, result, attempt], [expected, expected, 1]);
    });

  for (const [after, reason] of [
    [on("euros", "paid"), /no template/],
    [on("dollars"), /dollars/],
    [on("euros"), /another ordered key/],
  ] as const)
    it(`wait visibly for a worker that fits: ${reason.source}`, async (t) => {
      const { client, declare, deploy, start } = aNamespace(baton, t);
      const strict = {
        maxAttempts: 1,
        idempotent: false,
        limits: [{ key: "${input.amount}", ordered: true }],
      };
      await declare(code({ ...strict, on: on("cents") }));
      const id = await start("placed", ORDER);
      const isReported = async () =>
        (await client.diagnose()).findings.some(({ message }) => message.includes(id));
      await deploy(code({ ...strict, on: after }));
      await until(async () =>
        (await client.job(id).get()).holds.some(({ message }) => reason.test(message)),
      );
      await until(isReported);
      await deploy(code({ ...strict, on: { ...on("cents"), filter: "false" } }));
      assert.deepEqual(await client.job(id).result(), { amount: 500 });
      assert.equal(await isReported(), false);
    });

  for (const [what, edit, amount] of [
    ["keep an operator's template", { input: { amount: 7 } }, 7],
    ["follow the code under an operator's filter", { filter: "true" }, 5],
  ] as const)
    it(what, async (t) => {
      const { client, declare, deploy, start } = aNamespace(baton, t);
      await declare(code({ on: on("cents") }));
      await client.appEvents.subscribe({ task: "pay", ...on("cents"), ...edit });
      const id = await start("placed", ORDER);
      await deploy(code({ on: on("euros") }));
      assert.deepEqual(await client.job(id).result(), { amount });
    });

  it("are made again for a tick, unless its schedule has left the code", async (t) => {
    const { client, declare, deploy } = aNamespace(baton, t);
    const scheduled = (input: object) => ({
      tasks: [pay({}).schedule({ name: "rent", cron: "0 3 29 2 *", input })],
    });
    const tick = async (next: Parameters<typeof deploy>[0]) => {
      await declare(scheduled({ cents: 500 }));
      const { id } = await client.schedules.run("rent");
      const worker = await deploy(next);
      const result = await client.job(id).result();
      await worker.drain();
      return { id, result };
    };
    const { id, result } = await tick(scheduled({ euros: 5, id: "${tick.id}" }));
    assert.deepEqual(result, { euros: 5, id });
    assert.deepEqual((await tick(code({}))).result, { cents: 500 });
  });

  it("of a function come from its last debounced event, until a restart replaces them", async (t) => {
    const { client, declare, deploy, start } = aNamespace(baton, t);
    const debounce = { key: "all", delay: "1s" };
    const bill = (unit: string) => ({
      tasks: [],
      workflows: [
        durable({
          name: "bill",
          on: { ...on(unit), debounce },
          run: async (input: unknown) => input,
        }),
      ],
    });
    await declare(bill("cents"));
    await start("placed", { euros: 1, cents: 100 });
    const id = await start("placed", ORDER);
    await deploy(bill("euros"));
    assert.deepEqual((await client.runs.wait(id)).output, { amount: 5 });
    await client.runs.restart(id, { amount: 7 });
    assert.deepEqual((await client.runs.wait(id)).output, { amount: 7 });
  });

  it("of a removed subscription start the graph that they were written for", async (t) => {
    const { client, deploy, start } = aNamespace(baton, t);
    const graph = (unit: string, entries: ReturnType<typeof on>[]) => ({
      ...code({}),
      workflows: [
        workflow({
          name: "graph",
          on: entries,
          steps: (flow) => flow.task(unit, "pay", null).output,
        }),
      ],
    });
    const firstStep = async () =>
      (await client.runs.get(await start("placed", ORDER))).steps[0]?.name;
    await deploy(graph("cents", [on("cents")]));
    await deploy(graph("euros", []));
    assert.equal(await firstStep(), "cents");
    await deploy(graph("euros", [on("euros")]));
    assert.equal(await firstStep(), "euros");
  });

  it("keep the order of a batch behind an item that waits", async (t) => {
    const { client, declare, deploy, start } = aNamespace(baton, t);
    const booked: unknown[] = [];
    const book = (unit: string) => ({
      tasks: [
        task({
          name: "book",
          on: on(unit),
          limits: [{ key: "${task}", ordered: true }],
          batch: { size: 3 },
          run: (items: readonly { input: { amount: number }; succeed(count: number): void }[]) =>
            items.forEach((item) => item.succeed(booked.push(item.input.amount))),
        }),
      ],
    });
    await declare(book("cents"));
    const first = await start("placed", { euros: 1, cents: 100 });
    await start("placed", { cents: 200 });
    const last = await start("placed", { euros: 3, cents: 300 });
    const next = await deploy(book("euros"));
    await client.job(first).result();
    await next.drain();
    await deploy(book("cents"));
    await client.job(last).result();
    assert.deepEqual(booked, [1, 200, 300]);
  });

  it("of a tick wait if the worker has another schedule in its place", async (t) => {
    const { client, declare, deploy } = aNamespace(baton, t);
    const scheduled = (name: string, amount: number) => ({
      tasks: [pay({}).schedule({ name, cron: "0 3 29 2 *", input: { amount } })],
      source: "shop",
      prune: true,
    });
    await declare(scheduled("cents", 500));
    const job = await client.schedules.run("cents");
    const { dangers } = await client.deployments.check(scheduled("euros", 5));
    assert.ok(dangers.some(({ kind }) => kind === "work_left"));
    await deploy(scheduled("euros", 5));
    await until(async () =>
      (await job.get()).holds.some(({ message }) => /no template/.test(message)),
    );
    await deploy(scheduled("renamed", 500));
    assert.deepEqual(await job.result(), { amount: 500 });
  });

  it("share a batch only if their new keys are equal", async (t) => {
    const { client, declare, deploy, start } = aNamespace(baton, t);
    const book = (unit: string) => ({
      tasks: [
        task({
          name: "book",
          on: on(unit),
          batch: { size: 4, key: "${input.amount}" },
          run: (items: readonly { input: { amount: number }; succeed(keyCount: number): void }[]) =>
            items.forEach((item) =>
              item.succeed(new Set(items.map(({ input }) => input.amount)).size),
            ),
        }),
      ],
    });
    await declare(book("euros"));
    const ids = [];
    for (const cents of [100, 101, 100, 101]) ids.push(await start("placed", { euros: 1, cents }));
    await deploy(book("cents"));
    for (const id of ids) assert.equal(await client.job(id).result(), 1);
  });

  for (const field of ["amount", "renamed"])
    it(`wait for the limit of their new key: ${field}`, async (t) => {
      const { client, declare, deploy, start } = aNamespace(baton, t);
      const gate = Promise.withResolvers<void>();
      let startCount = 0;
      const limited = (name: string, unit: string) => ({
        tasks: [
          task({
            name: "pay",
            maxAttempts: 1,
            on: { event: "placed", input: { [name]: `\${payload.${unit}}` } },
            limits: [{ key: `\${input.${name}}`, count: 1 }],
            run: () => {
              startCount += 1;
              return gate.promise;
            },
          }),
        ],
      });
      await declare(limited("amount", "cents"));
      const ids = [];
      for (const cents of [100, 101, 102]) ids.push(await start("placed", { euros: 1, cents }));
      await deploy(limited(field, "euros"));
      await until(
        async () =>
          (await client.listJobs({ states: ["waiting"] })).jobs.length + startCount === 3 &&
          startCount > 0,
      );
      gate.resolve();
      assert.equal(startCount, 1);
      for (const id of ids) await client.job(id).result();
    });

  it("keep their event beyond its retention", async (t) => {
    const { client, declare, deploy, start } = aNamespace(baton, t);
    const db: Db = {
      query: async (statement) => {
        const { text, values } = statement.compile();
        return (await baton.pool.query(text, [...values])).rows;
      },
    };
    await declare(code({ on: on("cents") }));
    const id = await start("placed", ORDER);
    await eventPrune(db, 0, 1_000);
    await deploy(code({ on: on("euros") }));
    assert.deepEqual(await client.job(id).result(), { amount: 5 });
    await eventPrune(db, 0, 1_000);
    assert.deepEqual(await Array.fromAsync(client.appEvents.list()), []);
  });
});
