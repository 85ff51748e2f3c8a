import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import type { Operations } from "../../src/app/operations.ts";
import type { App } from "../../src/app/start-app.ts";
import { LOCAL_ADMINISTRATOR } from "../../src/base/scope.ts";
import type { JobFilter } from "../../src/engine/jobs/domain/job-filter.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";

describe("jobs of many kinds", () => {
  const cleanup = suiteCleanup();
  let engine: App;
  let operations: Operations;
  let deadIds: readonly string[];
  before(async () => {
    engine = await anEngine(await aDatabase(cleanup), cleanup);
    operations = await engine.entrance.enterAs(LOCAL_ADMINISTRATOR);
    const worker = await aPlayedWorker(engine, { tasks: [{ name: "mail" }, { name: "resize" }] });
    const errors = [
      ["mail", "SmtpError", "no \u0000 connection 1"],
      ["mail", "SmtpError", "no \u0000 connection 2"],
      ["mail", 'odd "code"', "odd"],
      ["resize", "SmtpError", "what?"],
    ] as const;
    const ids: string[] = [];
    for (const [task, code, message] of errors) {
      const [job] = await operations.submit([{ task, input: "1", tags: ["import", task] }]);
      ids.push(job?.jobId ?? "");
      const { id, attempt } = await worker.job();
      await worker.connection.outcomes([
        { jobId: id, attempt, kind: "failed", error: { code, message }, durationMs: 1 },
      ]);
    }
    deadIds = ids;
    const [done] = await operations.submit([{ task: "mail", input: "1", tags: ["import"] }]);
    assert.ok(done);
    await worker.succeed(await worker.job());
    await operations.submit([
      { task: "mail", input: "1", tags: ["import"], delayMs: 60_000 },
      { task: "mail", input: "1", tags: ["other"], delayMs: 60_000 },
    ]);
  });

  async function counted(filter: JobFilter): Promise<unknown> {
    const { counts, isPartial } = await operations.jobCount(filter);
    assert.equal(isPartial, false);
    return Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));
  }

  it("are counted by state: all, of a tag, by id, and with an error", async () => {
    const [first = "", second = ""] = deadIds;

    assert.deepEqual(await counted({}), { scheduled: 2, succeeded: 1, dead: 4 });
    assert.deepEqual(await counted({ tag: "import" }), { scheduled: 1, succeeded: 1, dead: 4 });
    assert.deepEqual(await counted({ tag: "import", states: ["dead"] }), { dead: 4 });
    assert.deepEqual(await counted({ jobIds: [first, second] }), { dead: 2 });
    assert.deepEqual(await counted({ errorCode: "SmtpError" }), { dead: 3 });
    assert.deepEqual(await counted({ errorCode: 'odd "code"' }), { dead: 1 });
    assert.deepEqual(await counted({ finishedBefore: new Date(0) }), {});
    assert.deepEqual(await counted({ finishedAfter: new Date(0) }), { succeeded: 1, dead: 4 });
  });

  it("are grouped by what they died of, the largest group first", async () => {
    const { groups, isPartial } = await operations.errorList({ tag: "import" }, undefined);

    assert.equal(isPartial, false);
    assert.deepEqual(
      groups.map(({ task, code, count, message, jobId }) => [task, code, count, message, jobId]),
      [
        ["mail", "SmtpError", 2, "no \u0000 connection 2", deadIds[1]],
        ["resize", "SmtpError", 1, "what?", deadIds[3]],
        ["mail", 'odd "code"', 1, "odd", deadIds[2]],
      ],
    );
  });

  it("are refused as a filter when ids are none, or not ids", async () => {
    await assert.rejects(operations.jobCount({ jobIds: [] }), { code: "invalid_argument" });
    await assert.rejects(operations.jobCount({ jobIds: ["1"] }), { code: "invalid_argument" });
  });

  it("are redriven by the code of their error and by when they died", async () => {
    const none = await operations.redriveMany({ finishedBefore: new Date(0) }, undefined);
    const odd = await operations.redriveMany({ errorCode: 'odd "code"' }, undefined);

    assert.deepEqual([none.redrivenCount, odd.redrivenCount], [0, 1]);
    assert.equal((await operations.jobGet(deadIds[0] ?? "")).state, "dead");
    assert.notEqual((await operations.jobGet(deadIds[2] ?? "")).state, "dead");
  });
});
