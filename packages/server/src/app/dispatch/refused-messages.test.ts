import assert from "node:assert/strict";
import { it } from "node:test";

import { anEngine, aPlayedWorker } from "../../../test/an-engine.ts";
import { aDatabase } from "../../../test/database.ts";
import { testCleanup } from "../../../test/suite.ts";

it("blocks the ordered key of a refused message until it is resent", async (t) => {
  const cleanup = testCleanup(t);
  const engine = await anEngine(await aDatabase(cleanup), cleanup);
  const limits = [{ name: "order", key: "${input.account}", ordered: true }];
  const worker = await aPlayedWorker(engine, { tasks: [{ name: "book", limits }] });
  const submit = async (account: string, cents: number): Promise<string> => {
    const input = JSON.stringify({ account, cents });
    return (await engine.operations.submit([{ task: "book", input }]))[0]?.jobId ?? "";
  };
  const finishNext = async (): Promise<string> => {
    const job = await worker.job();
    await worker.succeed(job);
    return job.id;
  };
  const body = Buffer.from('{"task":"book","input":{"account":"A"},"priority":"high"}');

  await engine.refusedMessages.block("jobs/0/0", "default", body);
  await engine.refusedMessages.block("jobs/0/0", "default", body);
  const [withdrawal, other] = [await submit("A", -200), await submit("B", 1)];
  assert.equal(await finishNext(), other);
  const deposit = await submit("A", 500);
  await engine.refusedMessages.unblock("jobs/0/0", deposit);

  assert.deepEqual([await finishNext(), await finishNext()], [deposit, withdrawal]);
});
