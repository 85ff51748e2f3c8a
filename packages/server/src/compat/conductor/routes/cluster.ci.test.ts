import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";

import {
  aConductorDoor,
  aTask,
  type ConductorDoor,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { readSecretKeys } from "../../../engine/secrets/domain/sealed-secret.ts";
import { jobHeard } from "../../../engine/outcomes/store/job-notes.ts";
import { PulledJobs } from "../../master/pulled-jobs.ts";

describe("Conductor's workers behind a load balancer", () => {
  const cleanup = suiteCleanup();
  let one: ConductorDoor;
  let other: ConductorDoor;
  before(async () => {
    const secretKeys = async () => readSecretKeys("ab".repeat(32)) ?? [];
    one = await aConductorDoor(cleanup, { secretKeys });
    other = await aConductorDoor(cleanup, { secretKeys, db: one.db, name: "other" });
  });

  it("extend a lease through another server, and get no error when the task is over", async () => {
    const id = await one.start([aTask("long")]);
    const task = await one.poll("long");

    await other.update(task, "IN_PROGRESS", { extendLease: true });

    const fence = { id: await one.jobOf(task), attempt: 1 };
    assert.equal((await jobHeard(one.db, [fence])).length, 1);
    await other.update(task, "COMPLETED");
    await other.update(task, "IN_PROGRESS", { extendLease: true });
    assert.equal((await one.ended(id)).status, "COMPLETED");
  });

  it("write logs and outputs through another server, without the values of secrets", async () => {
    await one.text("PUT", "/secrets/bank", "open-sesame");
    const inputParameters = { password: "${workflow.secrets.bank}" };
    const id = await one.start([aTask("pay", { inputParameters })]);
    const task = await one.poll("pay");
    assert.deepEqual(task.inputData, { password: "open-sesame" });

    await other.text("POST", `/tasks/${task.taskId}/log`, "first open-sesame");
    await other.update(task, "COMPLETED", { outputData: task.inputData, logs: [{ log: "last" }] });

    const logs = await one.call("GET", `/tasks/${task.taskId}/log`);
    assert.doesNotMatch(logs.text + JSON.stringify(await one.ended(id)), /open-sesame/);
    assert.match(logs.text, /first.*last/);
  });

  it("end a task on their own server right after another one put it off", async () => {
    const id = await one.start([aTask("quick")]);
    const task = await one.poll("quick");

    await other.update(task, "IN_PROGRESS", { callbackAfterSeconds: 600 });
    await one.update(task, "COMPLETED");

    assert.equal((await one.operations.runGet(id)).state, "succeeded");
  });

  /** A server abandons its database some seconds after its stop. The others still use this one. */
  const aLeavingServer = (t: TestContext, name: string) =>
    aConductorDoor(t, { db: { ...one.db, abandon: () => undefined }, name });

  /** Polls a task from a server that stops then, and waits until another one has taken it over. */
  const polledFromStopped = async (t: TestContext, name: string) => {
    const leaving = await aLeavingServer(t, name);
    const id = await leaving.start([aTask(name)]);
    const task = await leaving.poll(name);
    await leaving.stop();
    const holder = async () =>
      (await one.operations.workerList()).find(
        ({ tasks, name: own }) => own === "w" && tasks.includes(name),
      );
    await until(async () => (await holder())?.state === "draining");
    return { id, task, holder };
  };

  it("keep a task when the server stops that they polled it from", async (t) => {
    const { id, task, holder } = await polledFromStopped(t, "kept");

    await other.update(task, "COMPLETED");

    assert.deepEqual(
      (await one.ended(id)).tasks.map(({ status }) => status),
      ["COMPLETED"],
    );
    await until(async () => (await holder())?.state !== "draining");
  });

  it("are taken over, unlike workers that only the stopped server watched", async (t) => {
    const leaving = await aLeavingServer(t, "watching");
    await leaving.operations.taskPut({ name: "pushed" });
    await leaving.operations.submit([{ task: "pushed", input: "null" }]);
    const pull = { worker: "pushed", tasks: ["pushed"], count: 1, waitMs: 60_000 };
    await new PulledJobs().pull(leaving.operations, pull, t.signal);

    await leaving.stop();

    // Workers are taken over in the order in which they lost their servers.
    await polledFromStopped(t, "later");
    const worker = (await one.operations.workerList()).find(({ name }) => name === "pushed");
    assert.doesNotMatch(worker?.state ?? assert.fail(), /active|draining/);
  });

  it("lose a task of a stopped server when its workflow is terminated", async (t) => {
    const { id, task } = await polledFromStopped(t, "ended");

    await one.json("DELETE", `/workflow/${id}`);

    await until(
      async () => (await one.operations.jobGet(await one.jobOf(task))).state === "cancelled",
    );
  });

  for (const [state, callbackAfterSeconds] of [
    ["scheduled", 600],
    ["waiting", 1],
  ] as const) {
    it(`complete a task that is ${state} again, and leave the permit of another one alone`, async () => {
      const name = `single-${state}`;
      const limitTo = (concurrentExecLimit: number) =>
        one.json("POST", "/metadata/taskdefs", [{ name, concurrentExecLimit }]);
      await limitTo(2);
      const id = await one.start([aTask(name)]);
      const task = await one.poll(name);
      await one.start([aTask(name)]);
      await one.poll(name);
      await limitTo(1);
      await one.update(task, "IN_PROGRESS", { callbackAfterSeconds });
      await until(async () => {
        await one.call("GET", `/tasks/poll/batch/${name}?timeout=50`);
        return (await one.operations.jobGet(await one.jobOf(task))).state === state;
      });

      await one.update(task, "COMPLETED");

      const limit = (await one.operations.limitList()).find((own) => own.task === name);
      assert.equal((await one.operations.runGet(id)).state, "succeeded");
      assert.deepEqual(limit?.keys, [{ key: "", inUse: 1, waitingCount: 0 }]);
    });
  }

  it("cannot put a task off for longer than a job can wait", async () => {
    await one.start([aTask("never")]);
    const { taskId } = await one.poll("never");

    const answer = await other.call("POST", "/tasks", { taskId, callbackAfterSeconds: 1e18 });

    assert.equal(answer.status, 400);
  });

  it("put a task off again and again under its first id", async () => {
    await one.start([aTask("slow")]);
    const task = await one.poll("slow");

    for (const [done, door] of [other, one, other].entries()) {
      await door.update(task, "IN_PROGRESS", { callbackAfterSeconds: 600, outputData: { done } });

      const { text } = await one.call("GET", `/workflow/${task.workflowInstanceId}`);
      assert.deepEqual(JSON.parse(text).tasks[0].outputData, { done });
    }
  });
});
