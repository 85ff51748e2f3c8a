/** Workflows through the SDK, on a real server with a real worker. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  createClient,
  createWorker,
  task,
  workflow,
  type Client,
  type RunContext,
  type WorkerLogger,
  type WorkerOptions,
} from "@baton/sdk";
import { z } from "zod";

import * as example from "../../../../examples/workflows/order.ts";

import { aServer } from "../cli.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

const quiet = (): void => undefined;
const logger: WorkerLogger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

describe("a client", () => {
  const cleanup = suiteCleanup();
  let client: Client;
  let connect: (options: WorkerOptions) => Promise<void>;
  let isBroken = false;
  const double = task({ name: "double", run: (n: number) => 2 * n });
  const fragile = task({
    name: "fragile",
    maxAttempts: 1,
    run() {
      if (isBroken) throw new Error("out of order");
      return "done";
    },
  });
  before(async () => {
    const { address } = await aServer(cleanup);
    client = createClient({ address, logger });
    cleanup.after(() => client.close());
    connect = async (options) => {
      const worker = createWorker({ address, logger, ...options });
      cleanup.after(() => worker.stop());
      await worker.start();
    };
    await connect({ tasks: [double, fragile] });
  });

  it("keeps versions of a workflow, and runs the latest", async () => {
    const steps = { twice: { task: "double", input: "${input.n}" } };
    const first = await client.workflows.put({ name: "math", steps });
    const same = await client.workflows.put({ name: "math", steps });
    const second = await client.workflows.put({
      name: "math",
      steps: { ...steps, again: { task: "double", input: "${twice.output}" } },
    });

    const run = await client.runs.start<number>("math", { n: 3 }, { correlationId: "order-1" });

    assert.deepEqual([first.version, first.isNew], [1, true]);
    assert.deepEqual([same.version, same.isNew], [1, false]);
    assert.deepEqual([second.version, second.isNew], [2, true]);
    assert.equal(await run.result(), 12);
    assert.deepEqual((await client.workflows.get("math", 1)).definition.steps, steps);
    const [found] = await Array.fromAsync(client.runs.list({ correlationId: "order-1" }));
    assert.deepEqual([found?.id, found?.workflowVersion], [run.id, 2]);
  });

  it("runs a definition for this run alone, whose output may be nothing", async () => {
    const definition = { name: "once", steps: { nothing: { pass: null } } };

    const run = await client.runs.start({ definition });

    assert.equal(await run.result(), null);
    await assert.rejects(client.workflows.get("once"), { code: "workflow_not_found" });
  });

  it("refuses an input that does not fit the schema of the workflow", async () => {
    const inputSchema = { type: "object", properties: { n: { type: "integer" } }, required: ["n"] };
    await client.workflows.put({ name: "strict", inputSchema, steps: { a: { pass: 1 } } });

    const message = "input.n is required";
    await assert.rejects(client.runs.start("strict", {}), { code: "invalid_input", message });
    assert.equal(await (await client.runs.start("strict", { n: 1 })).result(), 1);
  });

  it("tells why a run failed, and retries it", async () => {
    isBroken = true;
    const definition = { name: "unlucky", steps: { only: { task: "fragile" } } };
    const run = await client.runs.start({ definition });

    await assert.rejects(run.result(), { code: "run_failed", message: /out of order/ });
    isBroken = false;
    await client.runs.retry(run.id);

    assert.equal(await run.result(), "done");
  });

  it("signals, pauses and resumes a run, and waits for it no longer than it is told", async () => {
    const definition = {
      name: "patient",
      steps: {
        answer: { wait: { signal: "answer" } },
        twice: { task: "double", input: "${answer.output}" },
      },
    };
    const { id } = await client.runs.start({ definition });
    await assert.rejects(client.runs.wait(id, { timeoutMs: 1 }), { code: "deadline_exceeded" });
    await client.runs.pause(id, "lunch");
    const paused = await client.runs.get(id);

    await client.runs.signal(id, { name: "answer", payload: 21, id: "1" });
    await client.runs.resume(id);

    assert.equal(paused.pause?.reason, "lunch");
    assert.equal((await client.runs.wait(id)).output, 42);
  });

  it("runs a typed workflow that the server did not know, and checks its input", async () => {
    const sum = workflow({
      name: "typed",
      steps(flow, { input }: RunContext<{ readonly n: number }>) {
        return flow.task("twice", double, input.n).output;
      },
    });

    const run = await client.runs.start(sum, { n: 4 });

    assert.equal((await run.result()) + 1, 9);
    assert.equal((await client.workflows.get("typed")).version, 1);
  });

  it("starts many runs of a workflow that the server did not know, and awaits each", async () => {
    const many = workflow({
      name: "many",
      steps(flow, { input }: RunContext<{ readonly n: number }>) {
        return flow.task("twice", double, input.n).output;
      },
    });
    const runs = await client.runs.startMany(many, [{ n: 1 }, { n: 2 }], ({ n }) => ({
      idempotencyKey: `many-${n}`,
    }));
    assert.deepEqual(await Promise.all(runs.map((run) => run.result())), [2, 4]);
  });

  it("gets workflows from workers, of which an old one does not replace a newer one", async () => {
    const version = (output: number) =>
      workflow({ name: "rollout", steps: (flow) => flow.pass("a", output).output });
    const latest = async () =>
      (await client.workflows.get("rollout").catch(() => undefined))?.version;

    await connect({ tasks: [double], workflows: [version(1)] });
    await until(async () => (await latest()) === 1);
    await connect({ tasks: [double], workflows: [version(2)] });
    await until(async () => (await latest()) === 2);
    const old = await client.workflows.put(version(1), { isNewOnly: true });

    assert.deepEqual([old.version, old.isNew], [2, false]);
  });

  it("gives steps the input with its defaults, as its validator normalises it", async () => {
    const input = z.object({
      id: z
        .string()
        .trim()
        .refine((id) => id !== "A1", "not A1"),
      currency: z.string().default("EUR"),
    });
    const tidy = workflow({
      name: "tidy",
      input,
      steps: (flow, run) => flow.pass("a", run.input).output,
    });
    const cents = workflow({
      name: "cents",
      input: z.number().transform((euros) => euros * 100),
      steps: (flow, run) => flow.pass("a", run.input).output,
    });

    const tidied = await client.runs.start(tidy, { id: " A2 " });

    assert.deepEqual(await tidied.result(), { id: "A2", currency: "EUR" });
    await assert.rejects(client.runs.start(tidy, { id: " A1" }), { message: /not A1/ });
    await assert.rejects(client.runs.start(cents, 5), { message: /its validator computes/ });
  });

  it("refuses the starts that would skip a validator", async () => {
    const refined = workflow({
      name: "refined",
      input: z.string().refine((id) => id !== "A1"),
      steps: (flow, run) => flow.pass("a", run.input).output,
    });
    const parent = workflow({
      name: "parent-of-refined",
      steps: (flow) => flow.workflow("child", refined, "A1").output,
    });
    const refusal = { code: "invalid_input", message: /validator that the server cannot run/ };

    const accepted = await client.runs.start(refined, "A2");
    const byParent = await client.runs.start(parent, null);

    assert.equal(await accepted.result(), "A2");
    await assert.rejects(client.runs.start("refined", "A1"), refusal);
    await assert.rejects(
      client.runs.send({ workflow: "refined", key: "k", start: { input: "A1" } }, { name: "m" }),
      refusal,
    );
    await assert.rejects(
      client.runs.send({ workflow: refined, key: "k", start: { input: "A2" } }, { name: "m" }),
      /would end before it reads a message/,
    );
    assert.equal((await client.runs.wait(byParent.id)).state, "failed");
  });

  it("starts a graph by name if its first task has the validator", async () => {
    const input = z.number().transform((euros) => euros * 100);
    const toCents = task({ name: "to-cents", input, run: (cents) => cents });
    const checked = workflow({
      name: "checked",
      input,
      steps: (flow, run) => flow.task("check", toCents, run.input).output,
    });
    await connect({ tasks: [toCents], workflows: [checked] });

    const byObject = await client.runs.start(checked, 5);
    const byName = await client.runs.start("checked", 5);

    assert.deepEqual([await byObject.result(), await byName.result()], [500, 500]);
  });

  it("has the schedules of a worker's workflows", async () => {
    const nightly = workflow({
      name: "nightly",
      steps: (flow, { input }) => flow.pass("a", input).output,
    }).schedule({ cron: "30 0 * * *", timeZone: "Europe/Berlin", input: "${tick.localDate}" });
    await connect({ tasks: [task({ name: "idle", run: () => 1 })], workflows: [nightly] });
    await until(async () => (await Array.fromAsync(client.schedules.list())).length > 0);

    const { id } = await client.schedules.run("nightly");

    assert.match(String((await client.runs.wait(id)).output), /^\d{4}-\d\d-\d\d$/);
  });

  it("runs the example of an order", async () => {
    const { order, checkOrder, charge, printLabel, ship, refund } = example;
    await connect({ tasks: [checkOrder, charge, printLabel, ship, refund], workflows: [order] });
    const items = [
      { sku: "tea", cents: 900 },
      { sku: "cup", cents: 1_200 },
    ];

    const run = await client.runs.start(order, { id: "A1", items });

    assert.deepEqual(await run.result(), { payment: "payment-A1", labels: ["A1/tea", "A1/cup"] });
    // @ts-expect-error an order has items
    await assert.rejects(client.runs.start(order, { id: "A1" }), { code: "invalid_input" });
  });

  it("is told everything that is wrong with a definition", async () => {
    const steps = { a: { needs: "b", pass: 1 }, c: { task: "double", input: "${missing.output}" } };

    const put = client.workflows.put({ name: "wrong", steps });

    await assert.rejects(put, ({ code, details }) => {
      assert.equal(code, "invalid_workflow");
      assert.equal(details.problems.length, 2);
      return true;
    });
  });
});
