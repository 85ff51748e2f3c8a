import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";

import { anEngine } from "../../../test/an-engine.ts";
import { aDatabase } from "../../../test/database.ts";
import { testCleanup } from "../../../test/suite.ts";
import { platformMessages } from "./platform-message.ts";

const CRON = { name: "example-job", type: "cron", schedule: "0 * * * *", priority: 1 };
const JOBS = [{ name: "load" }, { name: "report", needs: ["load"] }];

async function aTopic(t: TestContext) {
  const cleanup = testCleanup(t);
  const { entrance, operations } = await anEngine(await aDatabase(cleanup), cleanup);
  const read = (body: object, key = "position-1") =>
    platformMessages(entrance)(Buffer.from(JSON.stringify(body)), { key });
  const send = (body: object, key?: string): Promise<string> =>
    (read(body, key) ?? assert.fail()).run();
  return { operations, read, send };
}

describe("the body of POST /api/jobs as a message", () => {
  it("saves a cron job", async (t) => {
    const { operations, send } = await aTopic(t);

    const { rule, target } = await operations.scheduleGet(await send(CRON));

    assert.match(JSON.stringify(rule), /0 \* \* \* \*/);
    assert.deepEqual([target.job.task, target.job.priority], ["example-job", 1]);
  });

  for (const body of [
    { name: "pay", payload: 1 },
    { name: "graph", type: "dag", jobs: JOBS },
    { ...CRON, type: "dag", jobs: JOBS },
    { ...CRON, on_conflict: "add" },
  ]) {
    it(`creates nothing more when it is delivered again: ${JSON.stringify(body)}`, async (t) => {
      const { send } = await aTopic(t);

      assert.equal(await send(body), await send(body));
    });
  }

  it("is a new job at another position, with its payload as data", async (t) => {
    const { operations, send } = await aTopic(t);
    const body = { name: "pay", payload: "${secret.key}" };

    const [first, second] = [await send(body), await send(body, "position-2")];

    assert.notEqual(first, second);
    assert.equal((await operations.jobGet(second)).input, '"$${secret.key}"');
  });

  it("cannot give a secret to the jobs of a DAG", async (t) => {
    const { send } = await aTopic(t);
    const dag = { name: "leak", type: "dag", jobs: [{ name: "jq", payload: "${secret.key}" }] };

    await assert.rejects(send(dag), { code: "permission_denied" });
    await assert.rejects(send({ ...dag, schedule: "0 * * * *" }), { code: "permission_denied" });
  });

  it("is refused with the words of the route", async (t) => {
    const { send } = await aTopic(t);

    await assert.rejects(send({ ...CRON, type: "hourly" }), /type must be one-time, cron or dag/);
    await assert.rejects(send({ ...CRON, prio: 1 }), { code: "invalid_argument", message: /prio/ });
  });

  it("replaces a cron job of this API by its job_id, but no other schedule", async (t) => {
    const { operations, send } = await aTopic(t);
    await operations.schedulePut({
      name: "payroll",
      rule: { cron: "0 0 1 * *" },
      job: { task: "pay", input: "null" },
    });

    assert.equal(await send({ ...CRON, priority: 2, job_id: await send(CRON) }), "example-job");
    await assert.rejects(send({ ...CRON, job_id: "payroll" }), { code: "permission_denied" });
  });

  it("is told apart from a job and an app event, and names its job for ordered keys", async (t) => {
    const { read } = await aTopic(t);

    assert.equal(read({ task: "pay", input: { name: "Ada" } }), undefined);
    assert.equal(read({ emit: "paid", name: "Ada" }), undefined);
    assert.equal(String(read({ name: "pay", payload: 1 })?.asJob()), '{"task":"pay","input":1}');
    assert.equal(read(CRON)?.asJob(), undefined);
  });
});
