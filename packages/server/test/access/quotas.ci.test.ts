import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("the quotas of a namespace", () => {
  const cleanup = suiteCleanup();
  let engine: StartedEngine;
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
  });

  const aNamespace = async (name: string) => {
    await (await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, name)).taskPut({ name: "t" });
    return engine.entrance.enterAs(LOCAL_ADMINISTRATOR, name);
  };
  const job = { task: "t", input: "1" };

  it("bound how many jobs wait, there and nowhere else", async () => {
    const [limited, free] = [await aNamespace("limited"), await aNamespace("free")];
    await limited.quotaPut({ queuedMax: 3 });

    await limited.submit([job, job]);
    await assert.rejects(limited.submit([job, job]), { code: "resource_exhausted" });
    await limited.submit([job]);
    await assert.rejects(limited.submit([job]), /quota of 3 waiting jobs/);
    await free.submit([job, job, job, job]);

    await limited.quotaPut({});
    assert.equal((await limited.submit([job])).length, 1);
  });

  it("count no job that is over", async () => {
    const limited = await aNamespace("quick");
    await limited.quotaPut({ queuedMax: 1 });

    for (let jobs = 0; jobs < 3; jobs += 1) {
      const [{ jobId } = { jobId: "" }] = await limited.submit([job]);
      await limited.cancel(jobId, undefined);
    }

    assert.equal((await limited.submit([job])).length, 1);
    await assert.rejects(limited.submit([job]), { code: "resource_exhausted" });
  });

  it("hold when queues are counted while jobs are submitted", async () => {
    const limited = await aNamespace("busy");
    await limited.quotaPut({ queuedMax: 2 });

    const submits = Array.from({ length: 10 }, async (_, index) => {
      if (index % 2 === 1) await limited.quotaPut({ queuedMax: 2 });
      return limited.submit([job]);
    });
    const answers = await Promise.allSettled(submits);

    assert.equal(answers.filter(({ status }) => status === "fulfilled").length, 2);
  });

  it("bound how many jobs are submitted in a second", async () => {
    const limited = await aNamespace("slow");
    await limited.quotaPut({ submitsPerSecond: 1 });

    // More than a second's worth at once is taken from the seconds to come.
    await limited.submit([job, job, job, job, job, job, job, job, job, job]);

    await assert.rejects(limited.submit([job]), /quota of 1 submitted jobs per second/);
  });

  describe("of running jobs", () => {
    /** The first of two jobs runs, and the second one waits. */
    const aFullNamespace = async (namespace: string) => {
      const operations = await aNamespace(namespace);
      const [, { jobId } = assert.fail()] = await operations.submit([job, job]);
      await operations.quotaPut({ runningMax: 1 });
      const worker = await aPlayedWorker(engine, { namespace, slots: 5, tasks: [{ name: "t" }] });
      const running = await worker.job();
      await until(async () => (await operations.jobGet(jobId)).state !== "queued");
      assert.equal((await operations.jobGet(jobId)).state, "waiting");
      return { operations, worker, running, jobId };
    };

    it("let a job wait until another one ends, and say so", async () => {
      const { operations, worker, running, jobId } = await aFullNamespace("full");

      const { holds } = await operations.jobExplain(jobId);
      await worker.succeed(running);

      assert.match(holds[0]?.message ?? "", /quota of running jobs is reached: 1 of 1/);
      assert.equal((await worker.job()).id, jobId);
    });

    for (const [how, quota] of Object.entries({ raised: { runningMax: 2 }, lifted: {} })) {
      it(`let it start when they are ${how}`, async () => {
        const { operations, worker, jobId } = await aFullNamespace(how);

        await operations.quotaPut(quota);

        assert.equal((await worker.job()).id, jobId);
      });
    }

    it("leave the jobs that wait for them in the quota of waiting jobs", async () => {
      const { operations } = await aFullNamespace("both");

      await operations.quotaPut({ runningMax: 1, queuedMax: 1 });

      await assert.rejects(operations.submit([job]), /quota of 1 waiting jobs/);
    });

    it("cannot be changed as a limit", async () => {
      const { operations } = await aFullNamespace("tenant");
      const name = "(quota)";

      assert.deepEqual(await operations.limitList(), []);
      await assert.rejects(operations.limitPut({ name, count: 9 }), { code: "invalid_argument" });
      await assert.rejects(operations.limitDelete(name), { code: "limit_not_found" });
      await assert.rejects(operations.holdSet({ kind: "key", name }, {}), {
        code: "limit_not_found",
      });
    });

    it("do not stop the namespace when an API asks one job for a rest", async () => {
      const { worker, running, jobId } = await aFullNamespace("resting");

      await worker.connection.outcomes([
        { ...refOf(running), kind: "snoozed", delayMs: 3_600_000, closesLimits: true },
      ]);

      assert.equal((await worker.job()).id, jobId);
    });
  });

  it("are not for those whom they bind to change", async () => {
    await aNamespace("bound");
    const caller = { ...LOCAL_ADMINISTRATOR, namespaces: new Set(["bound"]) };
    const bound = await engine.entrance.enterAs(caller, "bound");

    await assert.rejects(bound.quotaPut({}), { code: "permission_denied" });
  });

  it("are at least 1", async () => {
    const operations = await aNamespace("wrong");

    for (const value of [0, -1, 1.5]) {
      await assert.rejects(operations.quotaPut({ queuedMax: value }), { code: "invalid_argument" });
      await assert.rejects(operations.quotaPut({ runningMax: value }), {
        code: "invalid_argument",
      });
    }
  });
});
