/** Tasks that their workers have put off with `IN_PROGRESS`. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aTask,
  type ConductorDoor,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";

describe("a task that was put off", { concurrency: true }, () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });
  const define = (name: string, more: object) =>
    door.json("POST", "/metadata/taskdefs", [{ name, retryCount: 0, ...more }]);

  for (const [name, limits] of Object.entries({
    responseTimeoutSeconds: { responseTimeoutSeconds: 2 },
    timeoutSeconds: { timeoutSeconds: 3 },
    both: { responseTimeoutSeconds: 3, timeoutSeconds: 3 },
  })) {
    it(`keeps its output when ${name} ends its second poll`, async () => {
      await define(name, limits);
      const id = await door.start([aTask(name)]);
      await door.update(await door.poll(name), "IN_PROGRESS", { outputData: { paymentId: 7 } });

      await door.poll(name);

      const [task] = (await door.ended(id)).tasks;
      assert.deepEqual([task?.status, task?.outputData], ["TIMED_OUT", { paymentId: 7 }]);
    });
  }

  /** One task waits for its callback, and a worker has asked for the other one. */
  const twoOf = async (name: string, more: object = {}) => {
    await define(name, { concurrentExecLimit: 1, ...more });
    const id = await door.start([aTask(name)]);
    const first = await door.poll(name);
    await door.update(first, "IN_PROGRESS", { callbackAfterSeconds: 3_600 });
    const workflowDef = { name: "urgent", tasks: [aTask(name)] };
    const { text: otherId } = await door.call("POST", "/workflow", { workflowDef, priority: 9 });
    const jobId = await door.jobOf({ taskId: `${otherId}_w1` });
    await until(async () => {
      assert.deepEqual(await door.json("GET", `/tasks/poll/batch/${name}`), []);
      return (await door.operations.jobGet(jobId)).state === "waiting";
    });
    return { id, first, otherId };
  };

  for (const [name, more] of Object.entries({
    alone: {},
    "beside-a-rate": { rateLimitPerFrequency: 1, rateLimitFrequencyInSeconds: 2 },
  })) {
    it(`keeps its place in concurrentExecLimit ${name}`, async () => {
      const { id, first, otherId } = await twoOf(name, more);

      await door.call("POST", `/workflow/${id}/resetcallbacks`);

      assert.equal((await door.poll(name)).taskId, first.taskId);
      await door.update(first, "COMPLETED");
      assert.equal((await door.poll(name)).workflowInstanceId, otherId);
    });
  }

  for (const end of ["COMPLETED", "FAILED", "terminated"]) {
    it(`frees its place when it is ${end} before its callback`, async () => {
      const { id, first, otherId } = await twoOf(end);

      await (end === "terminated"
        ? door.json("DELETE", `/workflow/${id}`)
        : door.update(first, end));

      assert.equal((await door.poll(end)).workflowInstanceId, otherId);
    });
  }
});
