/** What a caller that is restricted to some tasks can do to the jobs of others through keys and limits. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { AppError } from "../../src/base/errors.ts";
import type { JobSpec, SubmitResult } from "../../src/engine/jobs/domain/job-spec.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { present } from "../engine/a-job.ts";
import { suiteCleanup } from "../suite.ts";

async function submit(
  caller: Operations,
  task: string,
  options: Partial<JobSpec>,
): Promise<SubmitResult> {
  const spec = { task, input: "null", uniqueScope: "namespace", ...options } as const;
  return present((await caller.submit([spec]))[0]);
}

function refusalWithout({ jobId }: SubmitResult, code: string): (error: unknown) => boolean {
  return (error) =>
    error instanceof AppError &&
    error.code === code &&
    !JSON.stringify([error.message, error.details]).includes(jobId);
}

describe("a caller that is restricted to some tasks", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  let administrator: Operations;
  let restricted: Operations;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    administrator = engine.operations;
    for (const name of ["thumb", "resize", "refund", "report"])
      await administrator.taskPut({ name });
    const tasks = new Set(["thumb", "resize"]);
    restricted = await engine.entrance.enterAs({ name: "images", permissions: "all", tasks });
  });

  it("cannot keep another task's job from being created by taking its unique key", async () => {
    await submit(restricted, "thumb", { uniqueKey: "a" });

    await assert.rejects(submit(administrator, "refund", { uniqueKey: "a" }), {
      code: "unique_conflict",
    });
  });

  it("does not use up the idempotency key of a submit that its unique key has kept out", async () => {
    const holder = await submit(restricted, "thumb", { uniqueKey: "h" });
    const refund = () => submit(administrator, "refund", { uniqueKey: "h", idempotencyKey: "h" });
    await assert.rejects(refund(), { code: "unique_conflict" });
    await administrator.cancel(holder.jobId, undefined);

    assert.equal((await refund()).isDuplicate, false);
  });

  for (const [options, code] of [
    [{ uniqueKey: "b" }, "unique_conflict"],
    [{ uniqueKey: "c", onConflict: "reject" }, "unique_conflict"],
    [{ idempotencyKey: "d" }, "idempotency_conflict"],
  ] as const) {
    it(`is not told the id of another task's job with ${JSON.stringify(options)}`, async () => {
      const holder = await submit(administrator, "refund", options);
      const job = { task: "thumb", input: "null", uniqueScope: "namespace" } as const;

      await assert.rejects(submit(restricted, "thumb", options), refusalWithout(holder, code));
      await assert.rejects(
        restricted.submit([job, { ...job, ...options }]),
        refusalWithout(holder, "bulk_rejected"),
      );
    });
  }

  it("is not told that id by a redrive either", async () => {
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "thumb" }], queues: ["dying"] });
    const dead = await submit(restricted, "thumb", { uniqueKey: "e", queue: "dying" });
    const error = { code: "broken", message: "broken" };
    await worker.connection.outcomes([
      { ...refOf(await worker.job()), kind: "failed", error, durationMs: 1 },
    ]);
    const holder = await submit(administrator, "refund", { uniqueKey: "e" });

    await assert.rejects(restricted.redrive(dead.jobId), refusalWithout(holder, "unique_conflict"));
  });

  it("shares a unique key between its own tasks, as other callers do between all", async () => {
    const own = await submit(restricted, "thumb", { uniqueKey: "f" });
    const other = await submit(administrator, "refund", { uniqueKey: "g" });

    assert.equal((await submit(restricted, "resize", { uniqueKey: "f" })).jobId, own.jobId);
    assert.equal((await submit(administrator, "thumb", { uniqueKey: "f" })).jobId, own.jobId);
    assert.equal((await submit(administrator, "report", { uniqueKey: "g" })).jobId, other.jobId);
  });

  it("replaces only jobs of its tasks at a limit", async () => {
    await administrator.limitPut({ name: "one", queue: "full", count: 1, whenFull: "replace" });
    const options = { queue: "full" };
    const jobs = [await submit(administrator, "refund", options)];

    jobs.push(
      await submit(restricted, "thumb", options),
      await submit(restricted, "resize", options),
    );

    const views = await Promise.all(jobs.map(({ jobId }) => administrator.jobGet(jobId)));
    assert.deepEqual(
      views.map(({ state }) => state === "cancelled"),
      [false, true, false],
    );
  });
});
