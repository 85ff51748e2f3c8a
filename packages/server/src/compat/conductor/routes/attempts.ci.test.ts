import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aTask,
  type ConductorDoor,
  type Execution,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";

describe("retries and timeouts of Conductor's tasks that are no jobs", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const aChild = (name: string, definition: object) =>
    aTask("sub", {
      type: "SUB_WORKFLOW",
      taskDefinition: { name: "sub", retryDelaySeconds: 0, ...definition },
      subWorkflowParam: { workflowDefinition: { name, tasks: [aTask(name, { retryCount: 0 })] } },
    });

  for (const last of ["COMPLETED", "FAILED"]) {
    it(`start a SUB_WORKFLOW again, whose last attempt is ${last}`, async () => {
      const id = await door.start([aChild("twice", { retryCount: 1 })]);

      await door.update(await door.poll("twice"), "FAILED");
      await door.update(await door.poll("twice"), last);

      const { status, tasks } = await door.ended(id);
      assert.deepEqual([status, tasks.map((task) => task.status)], [last, ["FAILED", last]]);
    });
  }

  it("let an execution be terminated between two attempts, and retried", async () => {
    const id = await door.start([aChild("later", { retryDelaySeconds: 600 })]);
    await door.update(await door.poll("later"), "FAILED");
    await until(
      async () => (await door.json<Execution>("GET", `/workflow/${id}`)).tasks.length === 2,
    );

    await door.call("DELETE", `/workflow/${id}`);

    assert.equal((await door.ended(id)).status, "TERMINATED");
    await door.call("POST", `/workflow/${id}/retry`);
    await door.update(await door.poll("later"), "COMPLETED");
    assert.equal((await door.ended(id)).status, "COMPLETED");
  });

  it("terminate a SUB_WORKFLOW that takes too long", async () => {
    const id = await door.start([aChild("slow", { timeoutSeconds: 1 })]);

    const { status, tasks } = await door.ended(id);

    assert.deepEqual([status, tasks[0]?.status], ["TIMED_OUT", "TIMED_OUT"]);
    assert.equal((await door.ended(tasks[0]?.subWorkflowId ?? "")).status, "TERMINATED");
  });

  for (const [type, timeoutPolicy, expected] of [
    ["WAIT", "TIME_OUT_WF", ["TIMED_OUT", "TIMED_OUT"]],
    ["HUMAN", "RETRY", ["COMPLETED", "COMPLETED_WITH_ERRORS"]],
  ] as const) {
    it(`end an optional ${type} by ${timeoutPolicy}`, async () => {
      const taskDefinition = { name: "ask", timeoutPolicy, timeoutSeconds: 1, retryCount: 0 };
      const id = await door.start([aTask("ask", { type, taskDefinition, optional: true })]);

      const { status, tasks } = await door.ended(id);

      assert.deepEqual([status, tasks[0]?.status], expected);
    });
  }
});
