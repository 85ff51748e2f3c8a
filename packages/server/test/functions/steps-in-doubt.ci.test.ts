import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { describe, it } from "node:test";

import { durable, Fatal, task, type WorkerOptions, type WorkflowContext } from "@baton/sdk";
import { z } from "zod";

import { TestedBaton } from "./a-baton.ts";

type Code = (ctx: WorkflowContext) => Promise<unknown>;

class Declined extends Error {}

const lose = () => Promise.reject(new Error("the response was lost"));
const refuse = () => Promise.reject(new Fatal("no"));
const hang = (signal: AbortSignal) => (signal.aborted ? lose() : once(signal, "abort").then(lose));
const compensate = () => 0;

describe("a step with a compensation", () => {
  const baton = new TestedBaton();
  const deploy = (name: string, code: Code, options: Partial<WorkerOptions> = {}) =>
    baton.worker({ ...options, workflows: [durable({ name, run: (_input, ctx) => code(ctx) })] });
  const endOf = async (code: Code, options?: Partial<WorkerOptions>) => {
    const name = randomUUID();
    await deploy(name, code, options);
    return baton.client.runs.wait((await baton.client.runs.start(name, null)).id);
  };
  const recoverable = { idempotent: true, maxAttempts: 1, compensate };

  it("is settled by a refused recovery if its attempts have ended", async () => {
    let count = 0;
    const charge = () => ((count += 1) > 1 ? refuse() : lose());

    const { unresolved } = await endOf((ctx) => ctx.step("charge", charge, recoverable));

    assert.deepEqual([unresolved, count], [[], 2]);
  });

  it("stays in doubt after a timeout, although its recovery is refused", async () => {
    let count = 0;
    const charge = () => ((count += 1) > 1 ? refuse() : new Promise<never>(() => 0));

    const { unresolved } = await endOf((ctx) =>
      ctx.step("charge", charge, { ...recoverable, timeoutMs: 50 }),
    );

    assert.equal(unresolved[0]?.reason, "in_doubt");
  });

  for (const kind of ["step", "call"])
    for (const [late, first] of [
      ["attempt", [hang]],
      ["recovery", [lose, hang]],
    ] as const)
      it(`stays in doubt after a retry if the ${late} of its ${kind} had timed out`, async () => {
        const answers = [...first];
        const charge = ({ signal }: { signal: AbortSignal }) => (answers.shift() ?? refuse)(signal);
        const pay = task({ name: randomUUID(), run: (_input, job) => charge(job) });
        const { id } = await endOf(
          (ctx) =>
            kind === "step"
              ? ctx.step("charge", charge, { ...recoverable, timeoutMs: 50 })
              : ctx.call("charge", pay, null, { ...recoverable, attemptTimeoutMs: 200 }),
          { tasks: [pay] },
        );

        await baton.client.runs.retry(id);

        assert.equal((await baton.client.runs.wait(id)).unresolved[0]?.reason, "in_doubt");
      });

  for (const repair of ["retry", "undo"])
    it(`does not reuse a refunded key after a forced cancel has cut its ${repair} short`, async () => {
      const { runs } = baton.client;
      const [name, charged, refunded] = [randomUUID(), [] as string[], [] as string[]];
      const byKey = (key: string) => (refunded.push(key) === 1 ? lose() : { settled: true });
      const code: Code = (ctx) =>
        ctx.step("charge", (step) => charged.push(step.idempotencyKey) === 1 && lose(), {
          maxAttempts: 1,
          compensate: { byKey },
        });
      const worker = await deploy(name, code);
      const { id } = await runs.start(name, null);
      await runs.wait(id);
      await worker.stop();
      await (repair === "retry" ? runs.retry(id) : runs.undo(id, "charge"));
      await runs.cancel(id, { force: true });
      await runs.wait(id);
      await deploy(name, code);

      await runs.retry(id);
      await runs.wait(id);
      await runs.retry(id);

      assert.equal((await runs.wait(id)).state, "succeeded");
      assert.deepEqual(
        charged.map((key) => refunded.includes(key)),
        [true, false],
      );
    });

  it("stays in doubt if middleware prevents its recovery", async () => {
    const { unresolved } = await endOf((ctx) => ctx.step("charge", lose, recoverable), {
      middleware: [{ step: ({ name }, next) => (name === "charge.recover" ? lose() : next()) }],
    });

    assert.equal(unresolved[0]?.reason, "in_doubt");
  });

  for (const error of [new Declined("no"), new Fatal("no")])
    it(`is not retried after a ${error.constructor.name} that middleware has wrapped`, async () => {
      let count = 0;
      const charge = () => ((count += 1), Promise.reject(error));
      const options = { idempotent: true, fatal: Declined, retry: { baseMs: 0 }, compensate };

      const { unresolved } = await endOf((ctx) => ctx.step("charge", charge, options), {
        middleware: [{ step: (_step, next) => next().catch(lose) }],
      });

      assert.deepEqual([unresolved, count], [[], 1]);
    });

  it("stays in doubt if it has returned, and its stream fails with a fatal error", async () => {
    const { unresolved } = await endOf((ctx) =>
      ctx.step("charge", (step) => void step.stream("notes").write("x".repeat(2 ** 20)), {
        fatal: () => true,
        compensate,
      }),
    );

    assert.equal(unresolved[0]?.reason, "in_doubt");
  });

  it("stays in doubt if a later attempt of its job does not accept the input", async () => {
    let hasRun = false;
    const pay = task({
      name: randomUUID(),
      input: z.number().refine(() => !hasRun),
      retry: { baseMs: 1 },
      run: () => ((hasRun = true), lose()),
    });

    const { unresolved } = await endOf(
      (ctx) => ctx.call("charge", pay, 5, { idempotent: true, compensate }),
      { tasks: [pay] },
    );

    assert.equal(unresolved[0]?.reason, "in_doubt");
  });

  for (const maxAttempts of [1, 2])
    it(`stays in doubt if the first of ${maxAttempts} attempts of its job has timed out`, async () => {
      let count = 0;
      const pay = task({
        name: randomUUID(),
        run: (_input, { signal }) => ((count += 1) > 1 ? refuse() : hang(signal)),
      });
      const options = { ...recoverable, maxAttempts, attemptTimeoutMs: 200, retry: { baseMs: 1 } };

      const { unresolved } = await endOf((ctx) => ctx.call("charge", pay, null, options), {
        tasks: [pay],
      });

      assert.equal(unresolved[0]?.reason, "in_doubt");
    });

  it("is undone by its key if its job is refused after a lost response", async () => {
    const keys: string[] = [];
    const pay = task({
      name: randomUUID(),
      retry: { baseMs: 1 },
      run: (_input, { job }) => (job.attempt > 1 ? refuse() : lose()),
    });
    const byKey = (key: string) => (keys.push(key), { settled: true });

    const { unresolved } = await endOf(
      (ctx) => ctx.call("charge", pay, null, { idempotent: true, compensate: { byKey } }),
      { tasks: [pay] },
    );

    assert.deepEqual([unresolved, keys.length], [[], 1]);
  });

  for (const idempotent of [true, false])
    it(`is not repeated if a deployment cuts it off and sets idempotent to ${idempotent}`, async () => {
      const [name, begun] = [randomUUID(), Promise.withResolvers<void>()];
      const old = await deploy(name, (ctx) =>
        ctx.step("charge", ({ signal }) => (begun.resolve(), hang(signal)), {
          idempotent: !idempotent,
          compensate,
        }),
      );
      const { id } = await baton.client.runs.start(name, null);
      await begun.promise;
      await old.stop();
      let count = 0;

      await deploy(name, (ctx) =>
        ctx.step("charge", () => (count += 1), { idempotent, compensate }),
      );

      const { unresolved } = await baton.client.runs.wait(id);
      assert.deepEqual([unresolved[0]?.reason, count], ["in_doubt", 0]);
    });
});
