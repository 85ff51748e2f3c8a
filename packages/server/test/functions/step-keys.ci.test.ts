/** Steps whose names no HTTP header can carry get short keys, and no key changes once it may have been used. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable, Fatal, task, type WorkflowContext } from "@baton/sdk";
import { formatKey } from "@baton/sdk/internal";
import * as v2 from "@baton/sdk";
import { testFunction } from "@baton/sdk/testing";

import { until } from "../until.ts";
import { TestedBaton } from "./a-baton.ts";

const NAME = "resize Łódź.png";
const short = (runId: string, name = NAME, round = 0) => formatKey(`${runId}:1`, round, name, true);
const long = (runId: string, name = NAME) => `${runId}:1:0:${name}`;

describe("the idempotency key of a step whose name fits no header", () => {
  const baton = new TestedBaton();

  async function started(
    define: typeof durable,
    code: (ctx: WorkflowContext) => Promise<unknown>,
    name = randomUUID(),
  ) {
    const workflow = define({ name, run: (_: unknown, ctx) => code(ctx) });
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

  it("is short for only as many calls as a server of 0.4 keeps, if the marker cannot be set", async () => {
    const name = randomUUID();
    const keys = new Array<string>();
    const called = await aTask(keys);
    const names = Array.from({ length: 1_002 }, (_, index) => `é ${index}`);
    let isReached = false;
    const lost = await started(
      durable,
      (ctx) =>
        ctx.step("plan", async ({ signal }) => {
          isReached = true;
          await once(signal, "abort");
          signal.throwIfAborted();
        }),
      name,
    );
    await until(() => isReached);
    await lost.worker.stop();

    const run = (_: unknown, ctx: WorkflowContext) =>
      Promise.all(names.map((one) => ctx.call(one, called, false)));
    await baton.worker({ workflows: [v2.durable({ name, run })] });

    await until(() => keys.length === names.length);
    const expected = names.map((one, index) => (index < 1_000 ? short : long)(lost.id, one));
    assert.deepEqual(keys.toSorted(), expected.toSorted());
  });

  for (const [form, define, keyOf] of [
    ["long with the original defaults", durable, long],
    ["short with the current defaults", v2.durable, short],
  ] as const) {
    it(`is ${form} for a call, also in a retry`, async () => {
      const keys = new Array<string>();
      const called = await aTask(keys);
      const { id } = await started(define, (ctx) => ctx.call(NAME, called, true));
      await baton.client.runs.wait(id);

      await baton.client.runs.retry(id);

      await until(() => keys.length === 2);
      assert.deepEqual(keys, [keyOf(id), keyOf(id)]);
    });

    it(`is ${form} for inline steps and compensations by key`, async () => {
      const keys = new Array<string>();
      const called = await aTask(keys);
      const { id } = await started(define, async (ctx) => {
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
        ["é", NAME, NAME, `${NAME}.compensate`].map((name) => keyOf(id, name)),
      );
    });
  }

  it("is shown for an unresolved step as the step got it", async () => {
    const { id } = await started(v2.durable, (ctx) =>
      ctx.step(NAME, () => Promise.reject(new Error("lost")), { compensate: () => undefined }),
    );

    const { unresolved } = await baton.client.runs.wait(id);

    assert.deepEqual(
      unresolved?.map(({ idempotencyKey }) => idempotencyKey),
      [short(id)],
    );
  });

  for (const [first, next, keyOf] of [
    [durable, v2.durable, long],
    [v2.durable, durable, short],
  ] as const) {
    const change = first === durable ? "to the current defaults" : "back to the original defaults";

    it(`stays in a retry after a change ${change}`, async () => {
      const [name, keys] = [randomUUID(), new Array<string>()];
      const code = (ctx: WorkflowContext) =>
        ctx.step(NAME, ({ idempotencyKey }) => {
          if (keys.push(idempotencyKey) === 1) throw new Fatal("declined");
        });
      const { id, worker } = await started(first, code, name);
      await baton.client.runs.wait(id);
      await worker.stop();
      await baton.worker({ workflows: [next({ name, run: (_: unknown, ctx) => code(ctx) })] });

      await baton.client.runs.retry(id);

      await until(() => keys.length === 2);
      assert.deepEqual(keys, [keyOf(id), keyOf(id)]);
    });

    it(`stays after an attempt without a record and a change ${change}`, async () => {
      const [name, keys] = [randomUUID(), new Array<string>()];
      const code = (ctx: WorkflowContext) =>
        ctx.step(NAME, async ({ idempotencyKey, signal }) => {
          if (keys.push(idempotencyKey) === 1) await once(signal, "abort");
          signal.throwIfAborted();
        });
      const { id, worker } = await started(first, code, name);
      await until(() => keys.length === 1);

      await worker.stop();
      await baton.worker({ workflows: [next({ name, run: (_: unknown, ctx) => code(ctx) })] });

      await until(() => keys.length === 2);
      assert.deepEqual(keys, [keyOf(id), keyOf(id)]);
    });
  }

  it("is short in testFunction", async () => {
    const workflow = v2.durable({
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
