import assert from "node:assert/strict";
import { before, beforeEach, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { Database } from "../../src/db/db.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";

describe("a limit that was defined after a job died", () => {
  const cleanup = suiteCleanup();
  let db: Database;
  let engine: StartedEngine;
  let operations: Operations;
  let namespace: string;
  let number = 0;
  before(async () => {
    db = await aDatabase(cleanup);
    engine = await anEngine(db, cleanup);
  });
  beforeEach(async () => {
    number += 1;
    namespace = `n${number}`;
    await (await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace)).taskPut({ name: "t" });
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR, namespace);
  });

  const job = { task: "t", input: '"a"' };
  const stateOf = async (id: string) => (await operations.jobGet(id)).state;
  const aDeadJob = async () => {
    const worker = await aPlayedWorker(engine, { namespace, slots: 5, tasks: [{ name: "t" }] });
    await operations.submit([job]);
    const attempt = refOf(await worker.job());
    await worker.connection.outcomes([{ ...attempt, kind: "failed", durationMs: 1 }]);
    return { worker, id: attempt.jobId };
  };

  const redrives: Readonly<Record<string, (id: string) => Promise<unknown>>> = {
    alone: (id) => operations.redrive(id),
    "by a filter": () => operations.redriveMany({ task: "t" }, undefined),
    "in the background": () => operations.bulkRedrive({ task: "t" }, undefined),
  };
  for (const [how, redrive] of Object.entries(redrives)) {
    it(`holds when the job is redriven ${how}`, async () => {
      const { worker, id } = await aDeadJob();
      await operations.limitPut({ name: "shops", key: "${input}", count: 1 });
      await operations.submit([job]);
      const running = await worker.job();

      await redrive(id);

      await until(async () => !["dead", "queued"].includes(await stateOf(id)));
      assert.equal(await stateOf(id), "waiting");
      await worker.succeed(running);
      assert.equal((await worker.job()).id, id);
    });
  }

  it("counts the redriven job when it refuses new ones", async () => {
    const { id } = await aDeadJob();
    await operations.limitPut({ name: "one", count: 1, whenFull: "refuse" });

    await operations.redrive(id);

    await assert.rejects(operations.submit([job]), { code: "job_limit_reached" });
  });
});
