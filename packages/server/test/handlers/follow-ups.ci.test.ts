/** The jobs that a retried handler submits, with a real server and SDK workers. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { task, type HandlerContext } from "@baton/sdk";

import { aTappedServer, type TappedServer } from "../combinations/a-tapped-server.ts";
import { suiteCleanup } from "../suite.ts";
import { resuming } from "./isolated-follow-ups.ts";

const cleanup = suiteCleanup();
let baton: TappedServer;
before(async () => {
  baton = await aTappedServer(cleanup);
});

async function aTask<Input>(run: (input: Input, ctx: HandlerContext) => unknown) {
  const made = task({ name: randomUUID(), maxAttempts: 3, retry: { baseMs: 1 }, run });
  await baton.worker({ tasks: [made] });
  return made;
}
const resultOf = async (run: Parameters<typeof aTask>[0]) =>
  (await baton.client.enqueue(await aTask(run), null)).result();
const idOrCode = (submit: Promise<{ id: string }>) =>
  submit.then(
    ({ id }) => id,
    (error: { code: string }) => error.code,
  );

describe("a follow-up job", () => {
  it("is created once for each call, however often the handler is retried", async () => {
    const child = await aTask((cents: number) => cents);
    const ids: string[] = [];

    await resultOf(async (_input, ctx) => {
      const runAt = new Date(Date.now() + ctx.job.attempt * 60_000);
      for (const cents of [900, 900, 5]) ids.push((await ctx.enqueue(child, cents, { runAt })).id);
      if (ctx.job.attempt < 3) throw new Error("again");
    });

    assert.deepEqual([ids.length, new Set(ids).size], [9, 3]);
  });

  it("is created once by a branch that runs on after its handler has failed", async () => {
    const child = await aTask((cents: number) => cents);
    const retried = Promise.withResolvers<void>();
    const branches: Promise<string>[] = [];

    await resultOf(async (_input, ctx) => {
      const branch = retried.promise.then(async () => (await ctx.enqueue(child, 900)).id);
      branches.push(branch);
      if (ctx.job.attempt === 1) throw new Error("another branch has failed");
      retried.resolve();
      await branch;
    });

    const ids = await Promise.all(branches);
    assert.deepEqual([ids.length, new Set(ids).size], [2, 1]);
  });

  it("is created once if the handler repeats a failed call", async () => {
    const child = task({ name: randomUUID(), run: () => null });
    const answers: string[][] = [];

    await resultOf(async (_input, ctx) => {
      const twice = () => Promise.all([1, 2].map(() => idOrCode(ctx.enqueue(child.name, null))));
      if (ctx.job.attempt === 1) {
        answers.push(await twice());
        await baton.client.tasks.put(child);
      }
      answers.push((await twice()).toSorted());
      if (ctx.job.attempt === 1) throw new Error("again");
    });

    const [refused, first, second] = answers;
    assert.deepEqual(refused, ["task_not_found", "task_not_found"]);
    assert.deepEqual([second, new Set(first).size], [first, 2]);
  });

  it("is refused in each retry that has loaded a checkpoint from after an equal call", async () => {
    const child = await aTask((cents: number) => cents);
    const answers: string[] = [];

    await resultOf(async (_input, ctx) => {
      await ctx.loadCheckpoint();
      await ctx.saveCheckpoint("before");
      await ctx.loadCheckpoint();
      for (let call = 0; call < 2; call += 1) answers.push(await idOrCode(ctx.enqueue(child, 9)));
      await ctx.saveCheckpoint("after");
      if (ctx.job.attempt < 3) throw new Error("again");
    });

    assert.deepEqual(answers.slice(2), Array(4).fill("idempotency_conflict"));
  });

  it("is found again before the load, and if it is younger than the loaded checkpoint", async () => {
    const child = await aTask((cents: number) => cents);
    const debounce = { key: "one", delayMs: 60_000 };
    await baton.client.enqueue(child, 0, { debounce });
    const ids: string[] = [];

    await resultOf(async (_input, ctx) => {
      ids.push((await ctx.enqueue(child, 9)).id);
      await ctx.loadCheckpoint();
      await ctx.saveCheckpoint(1);
      await ctx.loadCheckpoint();
      ids.push((await ctx.enqueue(child, 9)).id, (await ctx.enqueue(child, 9, { debounce })).id);
      if (ctx.job.attempt < 2) throw new Error("again");
    });

    assert.deepEqual([ids.slice(3), new Set(ids).size], [ids.slice(0, 3), 3]);
  });

  it("is refused in an isolated process too, with the existing job and what to do", async () => {
    const child = await aTask(() => null);
    await baton.worker({ tasks: [resuming] });

    const job = await baton.client.enqueue(resuming, child.name);

    await assert.rejects(job.result(), /idempotencyKey that has the position/);
    const { checkpoint } = await job.get();
    await assert.rejects(job.result(), new RegExp(`job ${String(checkpoint)}`));
  });
});
