/** Middleware in the SDK and in a server, against a real server. */
import assert from "node:assert/strict";
import { after, before, describe, it, type TestContext } from "node:test";

import {
  createClient,
  createWorker,
  definePlugin,
  Fatal,
  task,
  type EnqueueMiddleware,
  type RunMiddleware,
} from "@baton/sdk";
import { z } from "zod";

import { startBaton, type TestBaton } from "../../src/testing.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";
import { anEngineWith } from "./a-plugin.ts";
import { doubleApart } from "./isolated-task.ts";

const never = () => new Promise(() => undefined);
const silent = { debug() {}, info() {}, warn() {}, error() {} };

describe("enqueue middleware of a plugin", () => {
  const start = async (t: TestContext, ...layers: EnqueueMiddleware[]) => {
    const cleanup = testCleanup(t);
    const middleware = layers.map((enqueue) => ({ enqueue }));
    const plugin = definePlugin({ name: "p", timeoutMs: 500, setup: () => ({ middleware }) });
    const { operations, db } = await anEngineWith(await aDatabase(cleanup), cleanup, plugin);
    await operations.taskPut({ name: "pay" });
    const stored = async () =>
      (await operations.jobList({ filter: {}, includePayloads: true })).items.toSorted(
        (a, b) => b.priority - a.priority,
      );
    const submit = (input = "1") => operations.submit([{ task: "pay", input }]);
    return { operations, db, stored, submit };
  };

  it("changes jobs in the order of the list, and keeps all digits and bytes", async (t) => {
    const tag =
      (name: string): EnqueueMiddleware =>
      (jobs, _, next) =>
        next(
          jobs.map((job) => ({
            ...job,
            options: { ...job.options, tags: [[...(job.options.tags ?? []), name].join("-")] },
          })),
        );
    const { operations, stored } = await start(t, tag("outer"), tag("inner"));

    await operations.submit([
      { task: "pay", input: '{"cents":12345678901234567890}', priority: 3 },
      { task: "pay", input: "AP8=", inputContentType: "application/octet-stream" },
    ]);

    assert.deepEqual(
      (await stored()).map(({ input, tags, priority }) => [input, tags, priority]),
      [
        ['{"cents":12345678901234567890}', ["outer-inner"], 3],
        ["AP8=", ["outer-inner"], 0],
      ],
    );
  });

  it("keeps the options that it leaves out, so that no job runs twice", async (t) => {
    const { operations, stored } = await start(t, (jobs, _, next) =>
      next(jobs.map((job) => ({ ...job, options: { tags: ["x"], priority: undefined } }))),
    );
    const job = { task: "pay", input: "1", idempotencyKey: "k", priority: 3 };

    await operations.submit([job]);
    await operations.submit([job]);

    assert.deepEqual(
      (await stored()).map(({ tags, priority }) => [tags, priority]),
      [[["x"], 0]],
    );
  });

  it("keeps the retry defaults of a compatibility API", async (t) => {
    const { operations, stored } = await start(t, (jobs, _, next) =>
      next(jobs.map((job) => ({ ...job, input: 2 }))),
    );

    await operations.submit([{ task: "pay", input: "1", fallback: { maxAttempts: 7 } }]);

    assert.equal((await stored())[0]?.maxAttempts, 7);
  });

  it("sees a change that was made in place", async (t) => {
    const { submit, stored } = await start(t, (jobs, { namespace }, next) => {
      Object.assign(Object(jobs[0]?.input), { namespace });
      return next();
    });

    await submit("{}");

    assert.equal((await stored())[0]?.input, '{"namespace":"default"}');
  });

  const refusing: Record<string, [EnqueueMiddleware, string, RegExp]> = {
    "throws Fatal": [
      () => Promise.reject(new Fatal("over budget")),
      "plugin_refused",
      /over budget/,
    ],
    throws: [() => assert.fail("boom"), "plugin_failed", /Plugin "p", enqueue middleware: boom/],
    "never answers": [never, "plugin_failed", /no answer within 500 ms/],
    "does not call next": [() => [{ jobId: "x" }], "plugin_failed", /without calling next/],
    "drops a job": [(_jobs, _, next) => next([]), "plugin_failed", /array of 1 jobs/],
    "hides the error of next": [
      (jobs, _, next) => next(jobs.map((job) => ({ ...job, task: "nope" }))).catch(() => "fine"),
      "task_not_found",
      /nope/,
    ],
    "sets an option of the wrong type": [
      (jobs, _, next) => next(jobs.map((job) => ({ ...job, options: Object({ tags: "a" }) }))),
      "invalid_argument",
      /tags/,
    ],
  };
  for (const [what, [layer, code, message]] of Object.entries(refusing)) {
    it(`fails the submit and stores nothing when it ${what}`, async (t) => {
      const { submit, stored } = await start(t, layer);

      await assert.rejects(submit(), { code, message });

      assert.deepEqual(await stored(), []);
    });
  }

  const accepting: Record<string, EnqueueMiddleware> = {
    "throws afterwards": (jobs, _, next) => next(jobs).then(() => assert.fail("late")),
    "hangs afterwards": (jobs, _, next) => next(jobs).then(never),
    "does not await next": (jobs, _, next) => void next(jobs),
    "calls next twice": async (jobs, _, next) => [await next(jobs), await next(jobs)],
  };
  for (const [what, layer] of Object.entries(accepting)) {
    it(`answers with the one stored job when it ${what}`, async (t) => {
      const { submit, stored } = await start(t, layer);

      const [submitted] = await submit();

      assert.deepEqual(
        (await stored()).map(({ id }) => id),
        [submitted?.jobId],
      );
    });
  }

  it("cannot submit after its caller was told of a timeout, and holds up no other call", async (t) => {
    const late = Promise.withResolvers<() => Promise<unknown>>();
    const { submit, stored } = await start(t, (jobs, _, next) => {
      if (jobs[0]?.input !== "slow") return next();
      late.resolve(next);
      return never();
    });

    const slow = assert.rejects(submit('"slow"'), { code: "plugin_failed" });
    await submit('"quick"');
    await slow;

    await assert.rejects((await late.promise)(), /must call next once/);
    assert.deepEqual(
      (await stored()).map(({ input }) => input),
      ['"quick"'],
    );
  });
});

describe("middleware of the SDK", () => {
  let baton: TestBaton;
  let number = 0;
  before(async () => {
    baton = await startBaton();
  });
  after(() => baton.stop());

  it("wraps every way to submit", async (t) => {
    const sizes: number[] = [];
    const enqueue: EnqueueMiddleware = (jobs, _, next) => {
      sizes.push(jobs.length);
      return next(jobs.map((job) => ({ ...job, input: [job.input] })));
    };
    const client = createClient({
      address: baton.address,
      middleware: [{ enqueue }],
      logger: silent,
    });
    t.after(() => client.close());
    const plain = task({ name: "wrapped", queue: "own", run: () => null });

    await client.enqueue(plain, 1);
    await client.enqueueMany(plain, [2, 3]);
    await client.submitStream([4, 5, 6].map((input) => ({ task: plain, input })));

    const { jobs } = await client.listJobs({ task: "wrapped" }, { includePayloads: true });
    assert.deepEqual(
      jobs
        .map(({ input }) => JSON.stringify(input))
        .toSorted()
        .join(""),
      "[1][2][3][4][5][6]",
    );
    assert.deepEqual(sizes, [1, 2, 3]);
  });

  /** Runs one job through the middleware. @returns its result, or the code of its error */
  const outcomeOf = async (
    t: TestContext,
    run: RunMiddleware,
    input: unknown,
    isIsolated: boolean,
  ) => {
    const queue = `q${(number += 1)}`;
    const double = task({
      name: "double",
      input: z.number(),
      run: (n, ctx) => doubleApart.run(n, ctx),
    });
    const chosen = isIsolated ? doubleApart : double;
    const options = { address: baton.address, queues: [queue], logger: silent };
    const worker = createWorker({ ...options, tasks: [chosen], middleware: [{ run }] });
    t.after(() => worker.stop());
    await worker.start();
    const job = await baton.client.enqueue(chosen.name, input, { queue, maxAttempts: 1 });
    return job.result().catch(async () => (await baton.client.getJob(job.id)).error?.code);
  };

  const cases: [what: string, run: RunMiddleware, input: number, expected: unknown][] = [
    ["changes input and result", async (n, _, next) => [await next(Number(n) + 1)], 1, [4]],
    ["forgets to return the result", async (_n, _, next) => void (await next()), 1, 2],
    ["does not await a handler that fails", (_n, _, next) => (void next(), "ok"), -1, "negative"],
    [
      "swallows the error without a result",
      (_n, _, next) => next().catch(() => undefined),
      -1,
      "negative",
    ],
    ["passes the error on", (_n, _, next) => next(), -1, "negative"],
    [
      "replaces the error with a result",
      (_n, _, next) => next().catch(() => "fallback"),
      -1,
      "fallback",
    ],
    ["answers in place of the handler", () => "cached", -1, "cached"],
    ["does nothing", () => undefined, 1, "middleware_failed"],
    [
      "calls next twice",
      async (_n, _, next) => [await next(), await next()],
      1,
      "middleware_failed",
    ],
    ["passes on an invalid input", (_n, _, next) => next("one"), 1, "invalid_input"],
  ];
  for (const [index, [what, run, input, expected]] of cases.entries()) {
    for (const isIsolated of [0, 4].includes(index) ? [false, true] : [false]) {
      it(`ends ${isIsolated ? "an isolated" : "a"} job rightly when run middleware ${what}`, async (t) => {
        assert.deepEqual(await outcomeOf(t, run, input, isIsolated), expected);
      });
    }
  }
});
