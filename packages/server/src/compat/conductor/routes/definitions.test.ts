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
import { retryDelayMs } from "../../../engine/jobs/domain/retry.ts";

describe("definitions of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  it("scale a linear back-off, also beyond an hour", async () => {
    const backOff = { retryLogic: "LINEAR_BACKOFF", retryDelaySeconds: 600, backoffScaleFactor: 3 };
    await door.json("POST", "/metadata/taskdefs", [{ name: "linear", ...backOff }]);

    const { retry = {} } = await door.operations.taskGet("linear");

    assert.equal(retryDelayMs(retry, 3, 0), 5_400_000);
  });

  it("can forbid the restart of an execution that completed", async () => {
    const id = await door.start([aTask("once", { type: "NOOP" })], { restartable: false });
    await door.ended(id);

    assert.equal((await door.call("POST", `/workflow/${id}/restart`)).status, 404);
  });

  it("give an HTTP task the request of its inputTemplate", async () => {
    const inputTemplate = { http_request: { uri: "http://localhost/${workflow.version}" } };
    await door.json("POST", "/metadata/taskdefs", [{ name: "fetch", inputTemplate }]);

    const id = await door.start([aTask("fetch", { type: "HTTP" })]);

    const [step] = (await door.operations.runGet(id)).steps;
    const { input = "{}" } = await door.operations.jobGet(step?.jobId ?? "");
    assert.equal(JSON.parse(input).url, "http://localhost/1");
  });

  it("let an EVENT with asyncComplete wait for its output", async () => {
    const event = aTask("ask", { type: "EVENT", sink: "conductor", asyncComplete: true });
    const id = await door.start([event], { outputParameters: { seen: "${ask.output.answer}" } });
    await until(async () =>
      (
        await door.operations.jobList({
          filter: { task: "conductor-event", states: ["succeeded"] },
        })
      ).items.some(({ runId }) => runId === id),
    );

    await door.call("POST", `/tasks/${id}/ask/COMPLETED`, { answer: 42 });

    const { output, tasks } = await door.ended(id);
    assert.deepEqual(
      [output, tasks[0]?.outputData],
      [{ seen: 42 }, { ...tasks[0]?.outputData, answer: 42, sink: "conductor" }],
    );
  });

  it("let an HTTP task with asyncComplete be completed before its call has ended", async () => {
    const call = aTask("call", {
      type: "HTTP",
      asyncComplete: true,
      inputParameters: { uri: "http://localhost/early" },
    });
    const id = await door.start([call], { outputParameters: { seen: "${call.output.answer}" } });

    const { text } = await door.call("POST", `/tasks/${id}/call/COMPLETED`, { answer: 42 });

    assert.notEqual(text, "");
    assert.deepEqual((await door.ended(id)).output, { seen: 42 });
  });

  it("fill in the references of an inputTemplate, and use it for what is null", async () => {
    const inputTemplate = { of: "${workflow.workflowType}", size: 1, color: "red" };
    await door.json("POST", "/metadata/taskdefs", [{ name: "paint", inputTemplate }]);

    await door.start([
      aTask("paint", { inputParameters: { size: 2, color: "${workflow.input.color}" } }),
    ]);

    assert.deepEqual((await door.poll("paint")).inputData, { of: "inline", size: 2, color: "red" });
  });

  it("of tasks apply to workflows that were registered before them", async () => {
    await door.json("POST", "/metadata/workflow", { name: "early", tasks: [aTask("late")] });
    const inputTemplate = { id: "${workflow.input.id}" };

    await door.json("POST", "/metadata/taskdefs", [{ name: "late", inputTemplate }]);

    await door.call("POST", "/workflow/early", { id: 7 });
    assert.deepEqual((await door.poll("late")).inputData, { id: 7 });
  });

  it("give a SUB_WORKFLOW its own domains", async () => {
    const workflowDefinition = { name: "child", tasks: [aTask("local")] };
    const subWorkflowParam = { workflowDefinition, taskToDomain: { local: "eu" } };

    await door.start([aTask("sub", { type: "SUB_WORKFLOW", subWorkflowParam })]);

    await until(async () => (await door.call("GET", "/tasks/poll/local?domain=eu")).status === 200);
  });

  for (const [name, own] of Object.entries({
    retryCount: 6,
    taskDefinition: { name: "own", retryCount: 6 },
  })) {
    it(`give a task in a dynamic fork its own ${name}`, async () => {
      await door.start(aDynamicFork([aTask(name, { [name]: own })]));

      const task = await door.poll(name);
      await door.update(task, "FAILED");

      const { tasks } = await door.json<Execution>("GET", `/workflow/${task.workflowInstanceId}`);
      assert.deepEqual(
        tasks.filter((one) => one.taskType === name).map(({ status }) => status),
        ["FAILED", "SCHEDULED"],
      );
    });
  }
});
