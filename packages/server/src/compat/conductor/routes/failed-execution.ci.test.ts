/** Failure workflows on a real engine. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  type ConductorDoor,
  type PolledTask,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { until } from "../../../../test/until.ts";
import { RUN_DEPTH_MAX } from "../../../base/limits.ts";
import { EVENT_TASK, SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";

interface Execution {
  readonly workflowId: string;
  readonly status: string;
  readonly input: object;
  readonly tasks: readonly { readonly taskId: string; readonly outputData: object }[];
}

const simple = (name: string, inputParameters: object = {}) => ({
  ...{ name, taskReferenceName: name, type: "SIMPLE", inputParameters },
});

describe("a failure workflow of Conductor", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
    const look = simple("look", {
      failed: "${workflow.input.failedWorkflow}",
      taskId: "${workflow.input.failureTaskId}",
      status: "${workflow.input.failureStatus}",
      order: "${workflow.input.order}",
      all: "${workflow.input}",
    });
    await door.json("POST", "/metadata/workflow", { name: "undo", version: 1, tasks: [look] });
  });

  const start = async (workflow: object, input: object): Promise<string> => {
    const workflowDef = { name: "sell", version: 1, failureWorkflow: "undo", ...workflow };
    const { status, text } = await door.call("POST", "/workflow", {
      ...{ name: "sell", workflowDef, input },
    });
    assert.equal(status, 200, text);
    return text;
  };
  const poll = (type: string): Promise<PolledTask> => door.poll(type);
  const end = async (
    { taskId, workflowInstanceId }: PolledTask,
    more: object = {},
  ): Promise<void> => {
    const result = { taskId, workflowInstanceId, status: "COMPLETED", outputData: {}, ...more };
    assert.equal((await door.call("POST", "/tasks", result)).status, 200);
  };
  /** What it was told. */
  const told = async (): Promise<{
    readonly failed: Execution;
    readonly taskId: unknown;
    readonly status: unknown;
    readonly order: unknown;
    readonly all: object;
  }> => {
    const task = await poll("look");
    await end(task);
    return JSON.parse(JSON.stringify(task.inputData));
  };

  it("gets the execution that failed, the task because of which it did, and its input", async () => {
    const id = await start({ tasks: [simple("pack"), simple("pay")] }, { order: 7 });
    await end(await poll("pack"), { outputData: { boxes: 2 } });
    const pay = await poll("pay");
    await end(pay, { status: "FAILED_WITH_TERMINAL_ERROR", reasonForIncompletion: "no money" });
    const { failed, taskId, status, order, all } = await told();
    assert.deepEqual([taskId, status, order], [pay.taskId, "FAILED", 7]);
    const members = ["failedWorkflow", "failureStatus", "failureTaskId", "order", "reason"];
    assert.deepEqual(Object.keys(all).toSorted(), [...members, "workflowId"]);
    assert.deepEqual([failed.workflowId, failed.status], [id, "FAILED"]);
    assert.deepEqual([failed.input, failed.tasks[0]?.outputData], [{ order: 7 }, { boxes: 2 }]);
  });

  it("gets the execution without its payloads when these are too large", async () => {
    const id = await start({ tasks: [simple("pack"), simple("pay")] }, { order: 8 });
    await end(await poll("pack"), { outputData: { text: "x".repeat(3_000_000) } });
    const pay = await poll("pay");
    await end(pay, { status: "FAILED_WITH_TERMINAL_ERROR", reasonForIncompletion: "no money" });
    const { failed, taskId } = await told();
    assert.deepEqual([failed.workflowId, taskId], [id, pay.taskId]);
    assert.deepEqual(
      failed.tasks.map(({ outputData }) => outputData),
      [{}, {}],
    );
  });

  for (const [status, workflow] of [
    [
      "TIMED_OUT",
      { timeoutPolicy: "TIME_OUT_WF", timeoutSeconds: 1, tasks: [simple("never_polled")] },
    ],
    [
      "TERMINATED",
      {
        tasks: [
          {
            ...{ name: "stop", taskReferenceName: "stop", type: "TERMINATE" },
            inputParameters: { terminationStatus: "TERMINATED", terminationReason: "sold out" },
          },
        ],
      },
    ],
  ] as const) {
    it(`is told that the execution is ${status}`, async () => {
      const id = await start(workflow, {});
      const { failed, status: given } = await told();
      assert.deepEqual([failed.workflowId, failed.status, given], [id, status, status]);
    });
  }

  it("does not run when a user terminates the execution", async () => {
    const id = await start({ tasks: [simple("never_ended")] }, {});
    await door.call("DELETE", `/workflow/${id}`);
    const query = encodeURIComponent(`workflowType = undo AND status = RUNNING`);
    const found = await door.json<{ readonly totalHits: number }>(
      "GET",
      `/workflow/search?query=${query}`,
    );
    assert.equal(found.totalHits, 0);
  });

  /** Executions of a workflow. */
  const countOf = async (workflow: string): Promise<number> =>
    (await door.operations.runList({ filter: { workflow } })).items.length;

  it("runs after an execution that could not go on", async () => {
    const again = {
      ...{ name: "again", taskReferenceName: "again", type: "SUB_WORKFLOW" },
      subWorkflowParam: { name: "ring" },
    };
    const ring = { name: "ring", version: 1, failureWorkflow: "undo", tasks: [again] };
    await door.json("POST", "/metadata/workflow", ring);
    const { definition } = await door.operations.workflowGet("ring");
    // The inner execution waits for the outer one, which waits for it.
    await door.operations.workflowPut({ ...definition, limit: { count: 1 } });

    await door.call("POST", "/workflow/ring", {});
    const failed = [(await told()).failed, (await told()).failed];

    const runs = await door.operations.runList({ filter: { workflow: "ring" } });
    assert.deepEqual(
      failed.map(({ workflowId }) => workflowId).toSorted(),
      runs.items.map(({ id }) => id).toSorted(),
    );
  });

  it("starts once for a failure, and not for an execution that has not failed", async () => {
    const failedRunId = await start({ tasks: [simple("pay")] }, {});
    await end(await poll("pay"), { status: "FAILED_WITH_TERMINAL_ERROR" });
    await told();
    const running = await start({ tasks: [simple("never_ended")] }, {});
    const started = await countOf("undo");

    const input = JSON.stringify({ failedRunId, depth: 1 });
    const specs = [input, input.replace(failedRunId, running)].map((again) => {
      return { task: EVENT_TASK, queue: SYSTEM_QUEUE, input: again };
    });
    const jobs = await door.operations.submit(specs);
    const states = async (): Promise<readonly string[]> =>
      Promise.all(jobs.map(async ({ jobId }) => (await door.operations.jobGet(jobId)).state));
    await until(async () => (await states()).every((state) => /succeeded|dead/.test(state)));

    assert.deepEqual(await states(), ["succeeded", "succeeded"]);
    assert.equal(await countOf("undo"), started);
  });

  it("ends a row of failure workflows that fail and name each other", async () => {
    const fail = {
      ...{ name: "fail", taskReferenceName: "fail", type: "TERMINATE" },
      inputParameters: { terminationStatus: "FAILED" },
    };
    for (const [name, failureWorkflow] of [
      ["one", "other"],
      ["other", "one"],
    ]) {
      const definition = { name, version: 1, failureWorkflow, tasks: [fail] };
      await door.json("POST", "/metadata/workflow", definition);
    }

    await door.call("POST", "/workflow/one", {});
    await until(async () => {
      const { items } = await door.operations.runList({ includePayloads: true });
      return items.some(({ output }) => output?.includes("failed to start"));
    });

    assert.equal((await countOf("one")) + (await countOf("other")), RUN_DEPTH_MAX + 1);
  });

  it("gives no execution to those who only name one", async () => {
    const other = { name: "other", version: 1, tasks: [simple("never_taken")] };
    const request = { name: "other", workflowDef: other, input: { secret: 1 } };
    const { text: workflowId } = await door.call("POST", "/workflow", request);
    await door.call("POST", "/workflow/undo", { workflowId });
    assert.equal((await told()).failed, null);
  });
});
