/** The jobs of a function repeat the input and output of its run. */
import assert from "node:assert/strict";
import { it } from "node:test";

import type { Permission } from "../../src/base/scope.ts";
import { anEngine, aPlayedWorker } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { testCleanup } from "../suite.ts";

it("shows the payloads of a function's jobs only to readers of runs", async (t) => {
  const cleanup = testCleanup(t);
  const engine = await anEngine(await aDatabase(cleanup), cleanup);
  const task = "function:pay";
  const worker = await aPlayedWorker(engine, { tasks: [{ name: task }] });
  await engine.operations.workflowPut({ name: "pay", steps: {}, function: { task } });
  await engine.operations.runStart({ workflow: "pay", input: '"salary"' });
  const { id } = await worker.job();
  const seenBy = async (...more: Permission[]) => {
    const permissions = new Set<Permission>(["jobs:read", "payloads:read", ...more]);
    const operations = await engine.entrance.enterAs({ name: "reader", permissions });
    const watch = operations.watchJob(id, t.signal)[Symbol.asyncIterator]();
    const answers = [
      await operations.jobGet(id),
      await operations.jobList({ includePayloads: true }),
      await operations.jobSpecGet(id).catch(String),
      (await operations.search({ query: "salary function:pay" })).items,
      await watch.next(),
    ];
    await watch.return?.();
    return answers.map((answer) => JSON.stringify(answer).includes("salary"));
  };

  assert.deepEqual(await seenBy(), [false, false, false, false, false]);
  assert.deepEqual(await seenBy("runs:read"), [true, true, true, true, true]);
});
