import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aDynamicFork,
  aTask,
  type ConductorDoor,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";

describe("outputs that Conductor's tasks see of each other", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });
  const reading = (seen: string) => ({ outputParameters: { seen } });

  for (const [status, shown] of [
    ["COMPLETED", "COMPLETED"],
    ["FAILED", "COMPLETED_WITH_ERRORS"],
  ]) {
    it(`have the id of a workflow that is ${status}`, async () => {
      const inputParameters = { terminationStatus: status, workflowOutput: { count: 1 } };
      const workflowDefinition = {
        name: "child",
        tasks: [aTask("end", { type: "TERMINATE", inputParameters })],
      };
      const sub = aTask("sub", {
        type: "SUB_WORKFLOW",
        optional: true,
        subWorkflowParam: { workflowDefinition },
      });

      const { output, tasks } = await door.ended(await door.start([sub], reading("${sub.output}")));

      assert.deepEqual(output, { seen: { count: 1, subWorkflowId: tasks[0]?.subWorkflowId } });
      assert.equal(tasks[0]?.status, shown);
    });
  }

  for (const length of [5, 5_000]) {
    it(`have the ${length} characters of an optional task that failed`, async () => {
      const outputData = { why: "x".repeat(length) };
      const next = aTask("next", { inputParameters: { why: "${try.output.why}" } });
      await door.start([aTask("try", { retryCount: 0, optional: true }), aTask("between"), next]);

      await door.update(await door.poll("try"), "FAILED", { outputData });

      await door.update(await door.poll("between"), "COMPLETED");
      assert.deepEqual((await door.poll("next")).inputData, outputData);
    });
  }

  it("have what an optional branch gave that failed", async () => {
    const id = await door.start(
      aDynamicFork([aTask("branch", { optional: true })]),
      reading("${join.output.branch.why}"),
    );

    await door.update(await door.poll("branch"), "FAILED_WITH_TERMINAL_ERROR", {
      outputData: { why: "no" },
    });

    assert.deepEqual((await door.ended(id)).output, { seen: "no" });
  });

  it("have what an optional HUMAN task was failed with", async () => {
    const id = await door.start(
      [aTask("ask", { type: "HUMAN", optional: true })],
      reading("${ask.output.why}"),
    );

    await door.call("POST", `/tasks/${id}/ask/FAILED`, { why: "no" });

    assert.deepEqual((await door.ended(id)).output, { seen: "no" });
  });

  it("have nothing of an earlier iteration when a task fails without an output", async () => {
    const loopOver = [aTask("body", { retryCount: 0, optional: true })];
    const loop = aTask("loop", {
      type: "DO_WHILE",
      loopCondition: "$.loop.iteration < 2",
      loopOver,
    });
    const id = await door.start([loop], reading("${body.output.count}"));
    await door.update(await door.poll("body"), "COMPLETED", { outputData: { count: 1 } });

    await door.update(await door.poll("body"), "FAILED");

    assert.deepEqual((await door.ended(id)).output, { seen: null });
  });

  for (const [type, inputParameters, seen] of [
    ["HTTP", { uri: "http://localhost/" }, { response: "no" }],
    ["INLINE", { expression: "fail()" }, { error: "no" }],
  ] as const) {
    it(`have the reason why an optional ${type} task failed`, async () => {
      const call = aTask("call", { type, inputParameters, optional: true });
      const id = await door.start([call], reading("${call.output}"));
      const [step] = (await door.operations.runGet(id)).steps;

      await door.call("POST", "/tasks", {
        taskId: `${step?.jobId}.1`,
        status: "FAILED",
        reasonForIncompletion: "no",
      });

      assert.deepEqual((await door.ended(id)).output, { seen });
    });
  }

  it("have what a WAIT was completed with before its time", async () => {
    const wait = aTask("wait", { type: "WAIT", inputParameters: { duration: "1h" } });
    const id = await door.start([wait], reading("${wait.output.early}"));

    await door.call("POST", `/tasks/${id}/wait/COMPLETED`, { early: true });

    assert.deepEqual((await door.ended(id)).output, { seen: true });
  });

  it("are those of a TERMINATE at the end, whatever outputParameters name", async () => {
    const end = aTask("end", {
      type: "TERMINATE",
      inputParameters: { terminationStatus: "COMPLETED" },
    });

    const id = await door.start([end], reading("${workflow.input.all[*].id}"));

    assert.deepEqual((await door.ended(id)).output, {});
  });

  it("have the caseOutput of a DECISION", async () => {
    const choice = aTask("choice", {
      type: "DECISION",
      inputParameters: { size: "big" },
      caseValueParam: "size",
      decisionCases: { big: [aTask("none", { type: "NOOP" })] },
    });

    const { output, tasks } = await door.ended(
      await door.start([choice], reading("${choice.output}")),
    );

    const seen = { caseOutput: ["big"] };
    assert.deepEqual([output, tasks[0]?.outputData], [{ seen }, seen]);
  });

  it("have what a permissive task gave that failed", async () => {
    const next = aTask("after", { inputParameters: { why: "${lenient.output.why}" } });
    await door.start([aTask("lenient", { permissive: true, retryCount: 0 }), next]);

    await door.update(await door.poll("lenient"), "FAILED", { outputData: { why: "no" } });

    assert.deepEqual((await door.poll("after")).inputData, { why: "no" });
  });
});
