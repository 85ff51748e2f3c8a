import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { Cancelled, LeaseLost, TimedOut, WorkerStopped } from "./jobs/control-errors.ts";
import { task } from "./jobs/task.ts";
import { testContext } from "./testing.ts";

describe("testContext", () => {
  it("describes the first attempt of a job, or the one that it is told", () => {
    const first = testContext();
    const third = testContext({ id: "job-1", attempt: 3, tags: ["a"] });

    assert.deepEqual([first.job.attempt, first.job.failureCount], [1, 0]);
    assert.deepEqual([third.job.attempt, third.job.failureCount], [3, 2]);
    assert.deepEqual(third.job.tags, ["a"]);
    assert.deepEqual(third.fence, { jobId: "job-1", attempt: 3 });
  });

  it("records logs and progress of a task that runs without a server", async () => {
    const ctx = testContext();
    const greet = task({
      name: "greet",
      run: (name: string, { log, progress, heartbeat }) => {
        log.info("greeting", { name });
        log.warn("done");
        heartbeat();
        progress({ at: new Date(0) });
        return `Hello, ${name}!`;
      },
    });

    assert.equal(await greet.run("Ada", ctx), "Hello, Ada!");

    assert.deepEqual(ctx.logs, [
      { level: "info", message: "greeting", fields: { name: "Ada" } },
      { level: "warn", message: "done" },
    ]);
    assert.deepEqual(ctx.progressValues, [{ at: "1970-01-01T00:00:00.000Z" }]);
  });

  it("records the jobs that the handler submits, with what they take over", async () => {
    const ctx = testContext({ priority: 5, tags: ["order-1"] });

    const job = await ctx.enqueue("mail", { to: "Ada" }, { keepTags: true });

    assert.equal(job.state, "queued");
    assert.deepEqual(ctx.enqueued, [
      { task: "mail", input: { to: "Ada" }, options: { priority: 5, tags: ["order-1"] } },
    ]);
  });

  it("rejects a checkpoint that a retry would not get back, and logs that", async () => {
    const ctx = testContext();
    const cases = [
      [{ mean: Number.NaN }, /^checkpoint.mean must be JSON, got NaN/],
      [{ seen: new Map() }, /^checkpoint.seen must be JSON, got a Map/],
      [{ pages: [{ at: new Date(0) }] }, /^checkpoint.pages\[0\].at must be plain JSON/],
      [{ offset: 5n }, /^checkpoint.offset must be JSON, got a BigInt/],
      ["x".repeat(100_000), /^checkpoint must be at most/],
    ] as const;

    for (const [value, message] of cases)
      await assert.rejects(ctx.saveCheckpoint(value), { message });

    assert.deepEqual([ctx.checkpoints, ctx.logs.length], [[], cases.length]);
  });

  it("refuses the progress that a worker refuses", () => {
    const { progress } = testContext();

    assert.throws(() => progress("x".repeat(20_000)), { code: "payload_too_large" });
    assert.throws(() => progress(Symbol("x")), { code: "invalid_argument" });
  });

  for (const [reason, expected] of [
    [undefined, Cancelled],
    ["timed_out", TimedOut],
    ["lease_lost", LeaseLost],
    ["worker_stopped", WorkerStopped],
  ] as const) {
    it(`aborts the signal with ${expected.name} for stop(${reason ?? ""})`, () => {
      const ctx = testContext();
      const { signal } = ctx;

      assert.equal(signal.aborted, false);
      ctx.stop(reason);

      assert(signal.reason instanceof expected);
    });
  }

  it("refuses an option that does not exist", () => {
    assert.throws(() => Reflect.apply(testContext, undefined, [{ attempts: 2 }]), {
      code: "invalid_argument",
      message: /unknown option "attempts"; options are id, namespace/,
    });
  });
});
