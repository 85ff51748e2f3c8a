/** Steps whose names no HTTP header can carry get short keys, and no key changes once it may have been used. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable, Fatal, task, type WorkflowContext } from "@baton/sdk";
import { formatKey } from "@baton/sdk/internal";
import { testFunction } from "@baton/sdk/testing";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

const NAME = "resize Łódź.png";
const short = (runId: string, name = NAME, round = 0) => formatKey(`${runId}:1`, round, name, true);
const long = (runId: string, name = NAME) => `${runId}:1:0:${name}`;

describe("the idempotency key of a step whose name fits no header", () => {
  const baton = new TestedBaton();

  async function started(code: (ctx: WorkflowContext) => Promise<unknown>, name = randomUUID()) {
    const workflow = durable({ name, run: (_: unknown, ctx) => code(ctx) });
    const worker = await baton.worker({ workflows: [workflow] });
    return { worker, id: (await baton.client.runs.start(name, null)).id };
  }

  /** It notes its keys, and fails for the input true. */
  async function aTask(keys: string[]) {
    const made = task({
      name: randomUUID(),
      run(isFailing: boolean, { idempotencyKey }) {
        keys.push(idempotencyKey);
        if (isFailing) throw new Fatal("declined");
      },
    });
    await baton.worker({ tasks: [made] });
    return made;
  }

  /** A worker loses the first job, so the next one cannot know which steps have run without a record, and under which keys. */
  async function startedAndLost(name: string): Promise<string> {
    let isReached = false;
    const losing = task({
      name: `function:${name}`,
      async run(_: unknown, { signal }) {
        isReached = true;
        await once(signal, "abort");
        signal.throwIfAborted();
      },
    });
    await baton.client.workflows.put(durable({ name, run: async () => undefined }));
    const worker = await baton.worker({ tasks: [losing] });
    const { id } = await baton.client.runs.start(name, null);
    await until(() => isReached);
    await worker.stop();
    return id;
  }

  it("is short for any number of calls, also in a retry, if the marker cannot be set", async () => {
    const [name, keys] = [randomUUID(), new Array<string>()];
    const called = await aTask(keys);
    const names = Array.from({ length: 1_002 }, (_, index) => `é ${index}`);
    const id = await startedAndLost(name);
    const run = async (_: unknown, ctx: WorkflowContext) => {
      const calls = names.map((one) => ctx.call(one, called, one === names.at(-1)));
      await Promise.allSettled(calls);
      return Promise.all(calls);
    };
    await baton.worker({ workflows: [durable({ name, run })] });
    await baton.client.runs.wait(id);

    await baton.client.runs.retry(id);

    await until(() => keys.length === names.length + 1);
    const expected = [...names, "é 1001"].map((one) => short(id, one));
    assert.deepEqual(keys.toSorted(), expected.toSorted());
  });

  it("stays long for an inline step that a lost worker may have run, also in a retry", async () => {
    const [name, keys] = [randomUUID(), new Array<string>()];
    const id = await startedAndLost(name);
    const run = (_: unknown, ctx: WorkflowContext) =>
      ctx.step(NAME, ({ idempotencyKey }) => {
        if (keys.push(idempotencyKey) === 1) throw new Fatal("declined");
      });
    await baton.worker({ workflows: [durable({ name, run })] });
    await baton.client.runs.wait(id);

    await baton.client.runs.retry(id);

    await until(() => keys.length === 2);
    assert.deepEqual(keys, [long(id), long(id)]);
  });

  it("is short for a call, also in a retry", async () => {
    const keys = new Array<string>();
    const called = await aTask(keys);
    const { id } = await started((ctx) => ctx.call(NAME, called, true));
    await baton.client.runs.wait(id);

    await baton.client.runs.retry(id);

    await until(() => keys.length === 2);
    assert.deepEqual(keys, [short(id), short(id)]);
  });

  it("is short for inline steps and compensations by key", async () => {
    const keys = new Array<string>();
    const called = await aTask(keys);
    const { id } = await started(async (ctx) => {
      await ctx.sleep("first", 1);
      await ctx.step("é", ({ idempotencyKey }) => void keys.push(idempotencyKey));
      await ctx.call(NAME, called, false, {
        compensate: { byKey: (key, own) => void keys.push(key, own.idempotencyKey) },
      });
      throw new Fatal("out of stock");
    });

    await baton.client.runs.wait(id);

    assert.deepEqual(
      keys,
      ["é", NAME, NAME, `${NAME}.compensate`].map((name) => short(id, name)),
    );
  });

  it("is shown for an unresolved step as the step got it", async () => {
    const { id } = await started((ctx) =>
      ctx.step(NAME, () => Promise.reject(new Error("lost")), { compensate: () => undefined }),
    );

    const { unresolved } = await baton.client.runs.wait(id);

    assert.deepEqual(
      unresolved?.map(({ idempotencyKey }) => idempotencyKey),
      [short(id)],
    );
  });

  it("stays after an attempt without a record", async () => {
    const [name, keys] = [randomUUID(), new Array<string>()];
    const code = (ctx: WorkflowContext) =>
      ctx.step(NAME, async ({ idempotencyKey, signal }) => {
        if (keys.push(idempotencyKey) === 1) await once(signal, "abort");
        signal.throwIfAborted();
      });
    const { id, worker } = await started(code, name);
    await until(() => keys.length === 1);

    await worker.stop();
    await baton.worker({ workflows: [durable({ name, run: (_: unknown, ctx) => code(ctx) })] });

    await until(() => keys.length === 2);
    assert.deepEqual(keys, [short(id), short(id)]);
  });

  it("is short in testFunction", async () => {
    const workflow = durable({
      name: "album",
      run: (_: null, ctx) => ctx.step(NAME, ({ idempotencyKey }) => idempotencyKey),
    });

    const { id, steps } = await testFunction(workflow, null);

    assert.deepEqual(
      steps.map(({ output }) => output),
      [short(id)],
    );
  });
});
