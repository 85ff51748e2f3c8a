/** Generated functions whose worker dies at every await give what plain JavaScript gives. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { durable, Snooze, task, type HandlerContext } from "@baton/sdk";
import * as fc from "fast-check";

import { ACTIVATION, activationOf, type Activation } from "../../../sdk/src/worker/checkpoints.ts";
import { extrasOf } from "../../../sdk/src/workflows/workflow-builder.ts";
import { present } from "../engine/a-job.ts";
import { SEED, sized } from "../seed.ts";
import { TestedBaton } from "./a-baton.ts";
import {
  child,
  expected,
  programReport,
  interpret,
  mixer,
  programs,
  stepOfKey,
  type Statement,
} from "./generated-functions.ts";

const FAULTS = ["none", "killed", "repeated"] as const;

describe("generated functions", () => {
  const baton = new TestedBaton();
  /** By run. */
  const effects = new Map<string, Set<string>>();
  /** `run name` of the steps whose results are committed. */
  const recorded = new Set<string>();
  const ranAgain: string[] = [];
  const seen = new Set<string>();
  let killCount = 0;

  const generated = durable({
    name: "generated",
    run: ({ program }: { program: Statement[]; fault: string }, ctx) => {
      const effect = (key: string): void => {
        if (recorded.has(`${ctx.run.id} ${stepOfKey(key)}`)) ranAgain.push(key);
        effects.set(ctx.run.id, (effects.get(ctx.run.id) ?? new Set<string>()).add(stepOfKey(key)));
      };
      return interpret(ctx, { effect }, program);
    },
  });

  /** Runs the function's job with another connection. A kill abandons the function's memory, as the end of its process would. */
  const unreliable = task({
    name: "function:generated",
    run(told: { input: { fault: (typeof FAULTS)[number] } }, context: HandlerContext) {
      const real = present(activationOf(context));
      const { fault } = told.input;
      const killed = Promise.withResolvers<never>();
      const kill = () => {
        killCount += 1;
        killed.reject(new Snooze(0));
        return new Promise<never>(() => undefined);
      };
      const checkpoint: Activation["checkpoint"] = async (
        revision,
        records,
        _isIdle,
        _awaitsCall,
        plan,
      ) => {
        const keys = records.map(
          ({ record }) => `${real.runId} ${record?.name} ${record?.state} ${record?.attempts}`,
        );
        const isNew = keys.some((key) => !seen.has(key));
        for (const key of keys) seen.add(key);
        if (fault === "killed" && isNew) return kill();
        if (fault === "repeated") await real.checkpoint(revision, records);
        const ack = await real.checkpoint(revision, records, undefined, undefined, plan);
        for (const { name, state } of ack.records)
          if (["succeeded", "failed"].includes(state)) recorded.add(`${real.runId} ${name}`);
        return fault === "killed" && records.length > 0 ? kill() : ack;
      };
      const { job, signal, log } = context;
      const activation = { ...real, checkpoint, ...(fault === "killed" && { worker: {} }) };
      const own = { job, signal, log, [ACTIVATION]: activation } as unknown as HandlerContext;
      return Promise.race([
        killed.promise,
        present(extrasOf(generated).function).task.run(told as never, own),
      ]);
    },
  });

  it("end as plain JavaScript does, and run no recorded step again", async () => {
    await baton.client.workflows.put(generated);
    await baton.worker({ tasks: [mixer, unreliable], workflows: [child], slots: 200 });
    const cases = (
      await fc.sample(programs, { seed: SEED, numRuns: sized({ usual: 20, full: 40 }) })
    ).flatMap((program) => FAULTS.map((fault) => ({ program, fault })));

    const results = await Promise.all(
      cases.map(async (input) => {
        const wanted = await expected(input.program);
        const { id } = await baton.client.runs.start(generated, input);
        for (const signal of wanted.signals) await baton.client.runs.signal(id, signal);
        return { id, input, wanted, run: await baton.client.runs.wait(id) };
      }),
    );

    for (const { id, input, wanted, run } of results) {
      const end =
        run.state === "succeeded" ? { output: run.output } : { error: run.error?.message };
      const got = { end, effects: [...(effects.get(id) ?? [])].toSorted() };
      assert.deepEqual(
        got,
        { end: wanted.end, effects: wanted.effects },
        programReport(input.program, `Workers were killed, with seed ${SEED}.`),
      );
    }
    assert.deepEqual(ranAgain, []);
    assert.deepEqual(await baton.doubledSteps(results.map(({ id }) => id)), []);
    assert.ok(killCount > 200, `only ${killCount} kills`);
    assert.ok(
      results.some(({ wanted }) => wanted.effects.some((name) => name.endsWith(".compensate"))),
    );
  });

  it("undo exactly what has succeeded when they are cancelled at any effect, and end as usual after a retry", async () => {
    const cancelled = new Set<string>();
    const interrupted = durable({
      name: "interrupted",
      run({ program, point }: { program: Statement[]; point: string }, ctx) {
        const effect = async (key: string) => {
          if (stepOfKey(key) !== point || cancelled.has(ctx.run.id)) return;
          cancelled.add(ctx.run.id);
          await baton.client.runs.cancel(ctx.run.id);
        };
        return interpret(ctx, { effect }, program);
      },
    });
    await baton.worker({ tasks: [mixer], workflows: [interrupted, child], slots: 200 });
    const cases = [];
    for (const sample of await fc.sample(programs, {
      seed: SEED,
      numRuns: sized({ usual: 7, full: 15 }),
    })) {
      // A retry waits for signals again, and refuses to renumber unnamed values.
      const program = JSON.parse(
        JSON.stringify(sample).replaceAll(/"signal"|"random"/g, '"sleep"'),
      ) as Statement[];
      const wanted = await expected(program);
      cases.push(...wanted.effects.map((point) => ({ program, point, wanted })));
    }

    await Promise.all(
      cases.map(async ({ wanted, ...input }) => {
        const { id } = await baton.client.runs.start(interrupted, input);
        const stopped = await baton.client.runs.wait(id);
        const done = new Set(
          stopped.steps.filter(({ state }) => state === "succeeded").map(({ name }) => name),
        );
        const { rows } = await baton.pool.query<{ name: string }>(
          `select head::json ->> 'name' as name from baton.function_record where run_id = $1 and head like '%"isUndoable":true%'`,
          [id],
        );
        // These steps only compute.
        const { questions } = await baton.client.runs.planRetry(id);
        const decisions = questions
          .filter(({ isRequired }) => isRequired)
          .map(
            ({ step, hasSucceeded, isDiscarded }) =>
              ({ step, answer: hasSucceeded && !isDiscarded ? "keep" : "never_happened" }) as const,
          );
        await baton.client.runs.retry(id, { decisions });
        const { state, output, error } = await baton.client.runs.wait(id);

        const about = `seed ${SEED}: ${JSON.stringify(input)}`;
        const undoable = new Set(rows.map(({ name }) => name)).intersection(done);
        assert.notEqual(stopped.state, "succeeded", about);
        assert.deepEqual(
          new Set(stopped.steps.flatMap(({ compensates }) => compensates ?? [])),
          undoable,
          about,
        );
        assert.deepEqual(
          state === "succeeded" ? { output } : { error: error?.message },
          wanted.end,
          about,
        );
      }),
    );
    assert.ok(
      cancelled.size > 5 && cancelled.size === cases.length,
      `${cancelled.size} of ${cases.length}`,
    );
  });
});
