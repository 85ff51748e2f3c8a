import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aDynamicFork,
  aTask,
  type ConductorDoor,
  type Execution,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { clockSkip } from "../../../db/clock.ts";

const ONE_RETRY = { retryCount: 1, retryDelaySeconds: 0 };

describe("timeouts of Conductor's tasks", { concurrency: true }, () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });
  const define = (name: string, more: object, at = door) =>
    at.json("POST", "/metadata/taskdefs", [{ name, ...ONE_RETRY, ...more }]);
  /** Polls until the execution ends, and answers no task. */
  const neglect = async (id: string, name: string) => {
    await until(async () => {
      await door.json("GET", `/tasks/poll/batch/${name}`);
      return (await door.operations.runGet(id)).state !== "running";
    });
    const { status, tasks } = await door.ended(id);
    const attempts = tasks.filter(({ taskType }) => taskType === name).map((task) => task.status);
    return { status, attempts };
  };

  for (const [name, tasksOf] of Object.entries({
    plain: (task: string) => [aTask(task)],
    optional: (task: string) => [aTask(task, { optional: true })],
    forked: (task: string) => aDynamicFork([aTask(task, { optional: true })]),
  })) {
    it(`TIME_OUT_WF ends the workflow without a retry of the ${name} task`, async () => {
      await define(name, { timeoutSeconds: 1 });
      const id = await door.start(tasksOf(name));

      const { status, attempts } = await neglect(id, name);

      assert.deepEqual([status, attempts.length], ["TIMED_OUT", 1]);
    });

    it(`times out when the ${name} task is not polled, and goes on after a retry`, async () => {
      const unpolled = `unpolled_${name}`;
      await define(unpolled, { pollTimeoutSeconds: 1 });
      const id = await door.start(tasksOf(unpolled));
      assert.equal((await door.ended(id)).status, "TIMED_OUT");
      await define(unpolled, {});

      await door.call("POST", `/workflow/${id}/retry`);

      await door.update(await door.poll(unpolled), "COMPLETED");
      assert.equal((await door.ended(id)).status, "COMPLETED");
    });
  }

  it("follows the policy of a definition inside of the workflow", async () => {
    const taskDefinition = { name: "inner", ...ONE_RETRY, timeoutSeconds: 1 };
    const id = await door.start([aTask("inner", { taskDefinition })]);

    assert.deepEqual(await neglect(id, "inner"), {
      status: "TIMED_OUT",

      attempts: ["TIMED_OUT"],
    });
  });

  for (const [name, definition] of Object.entries({
    slow: { timeoutPolicy: "RETRY", timeoutSeconds: 1 },
    silent: { timeoutPolicy: "TIME_OUT_WF", timeoutSeconds: 600, responseTimeoutSeconds: 1 },
  })) {
    it(`retries a ${name} task with ${definition.timeoutPolicy}, and then times out`, async () => {
      await define(name, definition);
      const id = await door.start(aDynamicFork([aTask(name)]));

      assert.deepEqual(await neglect(id, name), {
        status: "TIMED_OUT",

        attempts: ["TIMED_OUT", "TIMED_OUT"],
      });
    });
  }

  it("ALERT_ONLY sets no limit", async () => {
    await define("alert", {
      timeoutPolicy: "ALERT_ONLY",
      timeoutSeconds: 1,
      pollTimeoutSeconds: 1,
    });

    const { attemptTimeoutMs, queueTimeoutMs } = await door.operations.taskGet("alert");

    assert.deepEqual([attemptTimeoutMs, queueTimeoutMs], [0, undefined]);
  });

  it("RETRY waits for a poll as long as all attempts would", async () => {
    await define("unpolled", {
      timeoutPolicy: "RETRY",
      pollTimeoutSeconds: 10,
      retryDelaySeconds: 5,
    });

    assert.equal((await door.operations.taskGet("unpolled")).queueTimeoutMs, 25_000);
  });

  it("counts the time of a task that was put off from its first poll", async () => {
    const own = await aConductorDoor(cleanup);
    await define("long", { timeoutSeconds: 600 }, own);
    const id = await own.start([aTask("long")]);
    await own.update(await own.poll("long"), "IN_PROGRESS");
    await clockSkip(own.db, 301_000);
    await own.update(await own.poll("long"), "IN_PROGRESS");
    await clockSkip(own.db, 301_000);

    assert.equal((await own.ended(id)).status, "TIMED_OUT");
    assert.deepEqual(await own.json("GET", "/tasks/poll/batch/long"), []);
  });

  for (const [name, tasks, isRetried] of [
    ["named", [aTask("named")], true],
    ["dynamic", aDynamicFork([aTask("dynamic")]), false],
  ] as const) {
    it(`gives a ${name} task without a definition ${isRetried ? "retries" : "one attempt"}, and an hour to respond`, async () => {
      // Its worker has polled before the second one starts.
      for (const round of ["first", "second"]) {
        const id = await door.start(tasks);

        const task = await door.poll(name);

        const { attemptTimeoutMs, heartbeatTimeoutMs } = await door.operations.taskGet(name);
        assert.deepEqual([attemptTimeoutMs, heartbeatTimeoutMs], [0, 3_600_000], round);
        await door.update(task, "FAILED");
        const { tasks: shown } = await door.json<Execution>("GET", `/workflow/${id}`);
        const attempts = shown.filter(({ taskType }) => taskType === name);
        assert.equal(attempts.length, isRetried ? 2 : 1, round);
      }
    });
  }
});
